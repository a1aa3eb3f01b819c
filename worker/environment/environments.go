package environment

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Limits on what is kept.
const (
	unusedMax   = 14 * 24 * time.Hour // an environment that nobody has used for longer is removed
	failedFor   = time.Minute         // what could not be installed is not tried again for so long
	foundFor    = 10 * time.Minute    // the same, where nobody asked for it
	settled     = 10 * time.Minute    // after its start a node may not know yet what attempts of its earlier life use
	foundWait   = 25 * time.Second    // that a task waits which has a timeout: the mesh gives it up 30 s after that
	touchedEach = 10 * time.Minute    // how exactly the time of the last use outlives a restart
)

const (
	dirMode  = 0o700
	passMode = 0o711 // where tasks run as another user
	goneName = ".gone"
)

// Config says how environments are made.
type Config struct {
	Dir     string // holds them; nothing else lives there
	Host    *process.Host
	Owner   *worker.Owner       // whom programs run as, where that is not this process's own user
	As      *syscall.Credential // likewise
	Environ []string            // what programs that install something see
	// Python is the interpreter that runs Python programs here, or tests by pytest; "" where there is none.
	Python func(ctx context.Context, pytest bool) string
	Mesh   Mesh // nil where nothing is had from other machines
	Logger *slog.Logger
}

// Mesh finds environments on other machines.
type Mesh interface {
	// Fetch brings what another machine has installed under this key into dir, which is not there. It waits for one
	// that is installing it. It returns whose it is, "" where nobody has it.
	Fetch(ctx context.Context, key, dir string) (from string, err error)
}

// Environments are what is installed on this machine for tasks.
type Environments struct {
	cfg    Config
	opened time.Time
	tools  tools
	asked  answers

	building sync.WaitGroup

	mu  sync.Mutex
	all map[string]*entry // by the names of their directories
}

var _ worker.Installer = (*Environments)(nil)

// Open makes the directory of environments, or finds those of an earlier life in it.
func Open(cfg Config) (*Environments, error) {
	mode := os.FileMode(dirMode)
	if cfg.Owner != nil {
		mode = passMode
	}
	if err := errors.Join(os.MkdirAll(cfg.Dir, mode), os.Chmod(cfg.Dir, mode)); err != nil {
		return nil, err
	}
	e := &Environments{cfg: cfg, opened: time.Now(), all: map[string]*entry{}, tools: tools{environ: cfg.Environ}, asked: answers{dir: filepath.Join(cfg.Dir, ".answers"), as: cfg.As, environ: cfg.Environ}}
	list, err := os.ReadDir(cfg.Dir)
	if err != nil {
		return nil, err
	}
	for _, d := range list {
		dir := filepath.Join(cfg.Dir, d.Name())
		if r, at, err := readRecord(dir); err == nil && r.At == dir { // in another place its scripts would not find it
			e.all[d.Name()] = &entry{dir: dir, record: r, used: at, touched: at}
		}
	}
	return e, nil
}

// Close waits for what is being installed to end, which its attempts have stopped.
func (e *Environments) Close() { e.building.Wait() }

// Install is that of [worker.Installer].
func (e *Environments) Install(ctx context.Context, a worker.Attempt, begins func()) (*worker.Installed, error) {
	return e.provide(ctx, a, e.wantOf(ctx, a), begins)
}

// provide gives an attempt what it wants, or what it can do with.
func (e *Environments) provide(ctx context.Context, a worker.Attempt, w *want, begins func()) (*worker.Installed, error) {
	if w == nil {
		return nil, nil
	}
	if w.active != nil {
		return w.active, nil
	}
	p, err := e.plan(ctx, a, w)
	if err == nil && p == nil {
		return nil, nil
	}
	var in *worker.Installed
	if err == nil {
		in, err = e.within(ctx, a, p, begins)
	}
	if err == nil {
		if w.base != nil {
			onTopOf(w.base, in)
		}
		return in, nil
	}
	if w.doesWithout(err) && ctx.Err() == nil {
		say(a, "%s; going on with what this machine has", firstLine(err))
		return e.provide(ctx, a, w.instead, begins)
	}
	return nil, err
}

// within is [plan.use], for a bounded time where nobody asked for an environment and the mesh does not know that one is made.
func (e *Environments) within(ctx context.Context, a worker.Attempt, p *plan, begins func()) (*worker.Installed, error) {
	if !p.found || a.Task.Spec.Timeout() == 0 {
		return p.use(ctx, e, a, begins)
	}
	bounded, cancel := context.WithTimeout(ctx, foundWait)
	defer cancel()
	in, err := p.use(bounded, e, a, begins)
	if err == nil || bounded.Err() == nil || ctx.Err() != nil {
		return in, err
	}
	err = fmt.Errorf("%s not installed: it takes longer than a task with a timeout waits for what nobody asked for (--requirements %[1]s asks for it)", p.names())
	e.mu.Lock()
	defer e.mu.Unlock()
	if x := e.all[p.name]; x != nil && x.work == nil && x.record == nil {
		x.failed, x.at = err, time.Now()
	}
	return nil, err
}

// Hold is that of [worker.Installer].
func (e *Environments) Hold(name string) (release func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var releases []func()
	for name := range strings.FieldsSeq(name) { // one may lie on top of another
		if x := e.all[name]; x != nil {
			releases = append(releases, e.hold(x))
		}
	}
	return func() {
		for _, release := range releases {
			release()
		}
	}
}

// hold counts one more attempt that uses x. The caller holds mu.
func (e *Environments) hold(x *entry) (release func()) {
	x.users++
	x.use(time.Now())
	return sync.OnceFunc(func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		x.users--
		x.use(time.Now())
	})
}

// Sweep is that of [worker.Installer].
func (e *Environments) Sweep(ctx context.Context, tight func() bool) error {
	e.asked.sweep()
	for _, dir := range e.leftovers() {
		if ctx.Err() != nil {
			return nil
		}
		if err := removeAll(dir); err != nil {
			return err
		}
	}
	for ctx.Err() == nil {
		dir := e.surplus(tight())
		if dir == "" {
			return nil
		}
		e.cfg.Logger.InfoContext(ctx, "environment removed that no task uses", "dir", dir)
		if err := removeAll(dir + goneName); err != nil {
			return err
		}
	}
	return nil
}

// leftovers puts aside the directories that are no environment and will be none, and returns where they are.
func (e *Environments) leftovers() (dirs []string) {
	list, _ := os.ReadDir(e.cfg.Dir) // what cannot be read is not removed
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, d := range list {
		at, gone := filepath.Join(e.cfg.Dir, d.Name()), strings.HasSuffix(d.Name(), goneName)
		x := e.all[d.Name()]
		switch {
		case gone:
			dirs = append(dirs, at)
		case d.Name()[0] != '.' && (x == nil || x.record == nil && x.work == nil) && os.Rename(at, at+goneName) == nil:
			dirs = append(dirs, at+goneName)
		}
	}
	return dirs
}

// surplus takes away the environment that was not used for longest, if it is to go, and returns where it was.
func (e *Environments) surplus(tight bool) (dir string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var oldest *entry
	for _, x := range e.all {
		if x.record != nil && x.users == 0 && x.work == nil && (oldest == nil || x.used.Before(oldest.used)) {
			oldest = x
		}
	}
	if oldest == nil {
		return ""
	}
	unused := time.Since(oldest.used)
	if unused < unusedMax && (!tight || time.Since(e.opened) < settled && unused < settled) {
		return ""
	}
	delete(e.all, filepath.Base(oldest.dir))
	if os.Rename(oldest.dir, oldest.dir+goneName) != nil {
		return ""
	}
	return oldest.dir
}

// removeAll removes a directory, whatever the modes of what programs have put there.
func removeAll(dir string) error {
	err := os.RemoveAll(dir)
	if !errors.Is(err, os.ErrPermission) {
		return err
	}
	_ = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if d != nil && d.IsDir() {
			_ = os.Chmod(path, dirMode)
		}
		return nil
	})
	return os.RemoveAll(dir)
}
