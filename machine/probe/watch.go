package probe

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/internal/sleep"
)

// Watch tells, by looks at files that take a millisecond together, whether a machine may offer something else than
// before: other programs, Python packages, devices or drivers. Its methods may be called at the same time.
type Watch struct {
	cfg  Config
	file string
	also func() string

	mu     sync.Mutex // held while interpreters are asked
	read   bool
	places places
	missed int       // times in succession that not all interpreters answered
	next   time.Time // when they are asked again then: asking makes a busy machine busier

	hurry sync.Mutex
	late  int       // looks in succession in which something did not answer in time
	again time.Time // when the next is due for that; zero for none
}

// places are where interpreters look for packages.
type places struct {
	Key   string              `json:"key"`   // of what was there when they were asked; "" when not all answered
	Paths map[string][]string `json:"paths"` // by interpreter
}

// When a change is noticed.
const (
	watchEvery  = 10 * time.Second
	settleEvery = 2 * time.Second // what is being installed changes files again and again
	settleMax   = 10 * time.Second
	lateAgain   = 20 * time.Second // after a look without all answers; doubled each time
	lateMax     = 8
)

// NewWatch readies a watch over what [Probe] finds with cfg, and over whatever else changes what also returns, if that
// is not nil. In file it keeps where interpreters look for packages, for the next life of this program; "" has them asked in each.
func NewWatch(cfg Config, file string, also func() string) *Watch {
	if cfg.Environ == nil {
		cfg.Environ = os.Environ()
	}
	if also == nil {
		also = func() string { return "" }
	}
	return &Watch{cfg: cfg, file: file, also: also}
}

// Stamp changes when anything may have changed.
func (w *Watch) Stamp(ctx context.Context) string {
	return w.Packages(ctx) + w.Devices() + w.also()
}

// Look is the stamp for a look that begins now.
func (w *Watch) Look(ctx context.Context) string {
	w.hurry.Lock()
	if w.again.IsZero() {
		w.late = 0 // all answered the last time
	}
	w.again = time.Time{}
	w.hurry.Unlock()
	return w.Stamp(ctx)
}

// Late notes that something did not answer in time, as on a busy machine: [Watch.Await] then ends after a while
// though nothing changes. It reports whether what was known before is to count until then: who is late in two looks
// is taken for gone.
func (w *Watch) Late() bool {
	if w == nil {
		return false
	}
	w.hurry.Lock()
	defer w.hurry.Unlock()
	if w.again.IsZero() {
		w.again = time.Now().Add(lateAgain << min(w.late, lateMax))
		w.late++
	}
	return w.late == 1
}

func (w *Watch) due() bool {
	w.hurry.Lock()
	defer w.hurry.Unlock()
	return !w.again.IsZero() && time.Now().After(w.again)
}

// Await waits until the stamp is another than seen, and for a moment until it stays the same. It returns false when ctx
// ended before.
func (w *Watch) Await(ctx context.Context, seen string) bool {
	now := seen
	for now == seen && !w.due() {
		if !sleep.For(ctx, labmesh.InStep(time.Now(), watchEvery)) {
			return false
		}
		now = w.Stamp(ctx)
	}
	for began := time.Now(); time.Since(began) < settleMax && sleep.For(ctx, settleEvery); {
		before := now
		if now = w.Stamp(ctx); now == before {
			break
		}
	}
	return ctx.Err() == nil
}

// Packages changes when programs or packages of Python may have come, gone or been replaced. It then
// asks the interpreters where they look for packages.
func (w *Watch) Packages(ctx context.Context) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.read && w.file != "" {
		w.places = recall[places](w.file)
	}
	w.read = true
	programs := Surroundings(w.cfg.Environ, w.cfg.As)
	if w.places.Key != "" && w.places.Key == w.places.now(programs) {
		return w.places.Key
	}
	if w.missed > 0 && time.Now().Before(w.next) {
		return w.places.now(programs)
	}
	anew, whole := w.ask(ctx)
	key := anew.now(programs)
	if anew.Key = key; whole {
		w.missed = 0
	} else if anew.Key = ""; !errors.Is(ctx.Err(), context.Canceled) {
		w.next = time.Now().Add(lateAgain << min(w.missed, lateMax))
		w.missed++
	}
	w.places = anew
	if w.file != "" && whole {
		keep(w.file, anew)
	}
	return key
}

// ask has all interpreters say where they look for packages. Of those that do not answer in time, as on a busy
// machine, it is taken to be as before.
func (w *Watch) ask(ctx context.Context) (p places, whole bool) {
	pythons := Pythons(w.cfg.Environ)
	found, errs := make([][]string, len(pythons)), make([]error, len(pythons))
	var asking sync.WaitGroup
	for i, python := range pythons {
		asking.Go(func() { found[i], errs[i] = packagesOf(ctx, python, w.cfg) })
	}
	asking.Wait()
	p.Paths, whole = map[string][]string{}, ctx.Err() == nil
	for i, python := range pythons {
		if p.Paths[python] = found[i]; errors.Is(errs[i], context.DeadlineExceeded) || ctx.Err() != nil {
			p.Paths[python], whole = w.places.Paths[python], false
		}
	}
	return p, whole
}

// now is the key of places as they are, beside these programs.
func (p places) now(programs string) string {
	h := sha256.New()
	fmt.Fprintln(h, programs)
	for _, python := range slices.Sorted(maps.Keys(p.Paths)) {
		for _, path := range p.Paths[python] {
			fmt.Fprintln(h, stamp(path))
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

// asksPackages has an interpreter list the directories in which it looks for packages, also one of the user's that is
// yet to be made, and the file of pytest. It takes it 20 ms.
const asksPackages = `import sys
for path in sys.path: print(path)
try:
    import site
    print(site.getusersitepackages())
    from importlib.util import find_spec
    print(find_spec("pytest").origin)
except Exception: pass`

// placesMax bounds where one interpreter looks.
const placesMax = 100

func packagesOf(ctx context.Context, python string, cfg Config) (paths []string, err error) {
	out, err := run(ctx, python, []string{"-c", asksPackages}, cfg.Environ, cfg.As)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(out)) {
		if path := strings.TrimRight(line, "\r\n"); filepath.IsAbs(path) && !slices.Contains(paths, path) && len(paths) < placesMax {
			paths = append(paths, path)
		}
	}
	return paths, nil
}

// stamp changes when a file, or what a directory lists, is changed, made or removed.
func stamp(path string) string {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return path + " -"
	case info.IsDir():
		return fmt.Sprint(path, " ", info.ModTime().UnixNano())
	}
	return fmt.Sprint(path, " ", info.ModTime().UnixNano(), " ", info.Size())
}

// versionFiles say which versions of programs the shims of version managers start, below the home directory.
var versionFiles = []string{".pyenv/version", ".tool-versions", ".config/mise/config.toml"}

// Surroundings changes when programs may have come, gone or been replaced: with the directories in which
// they are looked for, with those that are known, and with the user who runs them.
func Surroundings(environ []string, as *portable.Credential) string {
	h := sha256.New()
	fmt.Fprintln(h, os.Geteuid(), as != nil)
	if as != nil {
		fmt.Fprintln(h, as.Uid, as.Gid, as.Groups)
	}
	var look []string
	for _, v := range environ {
		name, value, _ := strings.Cut(v, "=")
		switch name {
		case "PATH":
			look = append(look, filepath.SplitList(value)...)
		case "PYENV_ROOT":
			look = append(look, filepath.Join(value, "version"))
		case "HOME":
			for _, file := range versionFiles {
				look = append(look, filepath.Join(value, file))
			}
		}
	}
	for _, python := range pythons(environ) {
		look = append(look, filepath.Dir(python), python)
	}
	look = append(look, Pythons(environ)...)
	for _, t := range known { // a link may lead out of the directories on the PATH
		if path, err := findTool(t.program, environ); err == nil {
			look = append(look, path)
		}
	}
	for i, path := range look {
		if filepath.IsAbs(path) && !slices.Contains(look[:i], path) {
			fmt.Fprintln(h, stamp(path))
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Where devices and their drivers show.
var (
	deviceFiles = []string{
		"dev/nvidia*", "dev/kfd", "dev/dri/*", "dev/accel/*", "dev/fastrpc-*", "proc/driver/nvidia/gpus/*",
		"proc/driver/nvidia/capabilities/gpu*/mig/gi*/ci*",
	}
	driverFiles = []string{
		"etc/ld.so.cache", // is written when libraries come or go
		"usr/lib/wsl/lib", "usr/local/nvidia/lib64", "run/opengl-driver/lib",
	}
)

// Devices changes when devices or their drivers may have come, gone or been replaced. It wakes none.
func (w *Watch) Devices() string {
	h := sha256.New()
	for _, c := range w.cfg.cards() {
		fmt.Fprintln(h, c, w.cfg.lost(c))
	}
	for _, pattern := range deviceFiles {
		for _, path := range w.cfg.glob(pattern) {
			if info, err := os.Stat(w.cfg.at(path)); err == nil {
				fmt.Fprintln(h, path, info.Mode(), owner(info)) // its times change as it is used
			}
		}
	}
	fmt.Fprintln(h, w.cfg.text("proc/driver/nvidia/version"))
	for _, path := range driverFiles {
		fmt.Fprintln(h, stamp(w.cfg.at(path)))
	}
	for _, v := range w.cfg.Environ {
		if dirs, ok := strings.CutPrefix(v, "LD_LIBRARY_PATH="); ok {
			for _, dir := range filepath.SplitList(dirs) {
				fmt.Fprintln(h, stamp(dir))
			}
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

// owner is whose a file is.
func owner(info os.FileInfo) string {
	if st, ok := portable.InodeOf(info); ok {
		return fmt.Sprint(st.UID, " ", st.GID)
	}
	return ""
}
