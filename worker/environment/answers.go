package environment

import (
	"bytes"
	"context"
	_ "embed" // of what interpreters are asked by
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/zeebo/blake3"

	"github.com/labmesh/labmesh/internal/disk"
)

//go:embed examine.py
var examine string

const (
	askMax     = 30 * time.Second    // for an interpreter to answer, on a busy machine
	askedAgain = 5 * time.Minute     // until an interpreter is asked again which it is: pyenv may have changed it
	answersMax = 30 * 24 * time.Hour // that an answer is kept
)

// question is what an interpreter is asked, and answer what it says. See examine.py.
type question struct {
	Projects map[string]string `json:"projects,omitempty"` // see [reader.projects]
	Top      string            `json:"top,omitempty"`      // which of them is asked about
	Extras   []string          `json:"extras,omitempty"`
	Others   [][]string        `json:"others,omitempty"` // more of them: a directory, and its extras
	Lists    map[string]string `json:"lists,omitempty"`  // see [reader.listsOf]
	Lines    []string          `json:"lines,omitempty"`
	Check    bool              `json:"check,omitempty"`
	Deep     bool              `json:"deep,omitempty"` // with what the packages need themselves
}

type answer struct {
	About interpreter `json:"about"`
	Lines []string    `json:"lines"` // of pyproject.toml
	Own   []string    `json:"own"`   // directories and archives that it takes packages from, as seen from the bundle
	Lacks string      `json:"lacks"`
	Error string      `json:"error,omitempty"`
}

// interpreter is a Python of this machine.
type interpreter struct {
	Path     string   `json:"path"`
	Version  string   `json:"version"`
	Platform string   `json:"platform"` // what packages must fit
	Sites    []string `json:"sites"`    // where it finds packages
	Virtual  bool     `json:"virtual"`  // it is that of a virtual environment
}

// series is the version without its last part: what packages are made for.
func (i *interpreter) series() string {
	parts := strings.SplitN(i.Version, ".", 3)
	return strings.Join(parts[:min(len(parts), 2)], ".")
}

// program is the file that it is: python3 and python3.12 may be one.
func (i *interpreter) program() string {
	if at, err := filepath.EvalSymlinks(i.Path); err == nil && !i.Virtual {
		return at
	}
	return i.Path
}

// stamp changes when packages may have come or gone.
func (i *interpreter) stamp() string {
	var b strings.Builder
	fmt.Fprintln(&b, i.Path, i.Version)
	for _, dir := range i.Sites {
		if info, err := os.Stat(dir); err == nil {
			fmt.Fprintln(&b, dir, info.ModTime().UnixNano())
		}
	}
	return b.String()
}

// answers asks interpreters, each question once for as long as their packages stay the same.
type answers struct {
	dir     string
	environ []string
	as      *syscall.Credential

	mu    sync.Mutex
	known map[string]known
}

type known struct {
	interpreter
	at time.Time
}

// which is the interpreter at a path.
func (s *answers) which(ctx context.Context, path string) (*interpreter, error) {
	s.mu.Lock()
	k, ok := s.known[path]
	s.mu.Unlock()
	if ok && time.Since(k.at) < askedAgain {
		return &k.interpreter, nil
	}
	said, err := s.run(ctx, path, question{})
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[string]known{}
	}
	s.known[path] = known{said.About, time.Now()}
	return &said.About, nil
}

// ask has an interpreter answer, or finds the answer that it gave.
func (s *answers) ask(ctx context.Context, py *interpreter, q question) (a answer, err error) {
	data, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	sum := blake3.Sum256(append([]byte(examine+py.stamp()), data...))
	file := filepath.Join(s.dir, hex.EncodeToString(sum[:16]))
	if old, err := os.ReadFile(file); err == nil && json.Unmarshal(old, &a) == nil {
		return a, nil
	}
	if a, err = s.run(ctx, py.Path, q); err != nil {
		return a, err
	}
	if data, err = json.Marshal(a); err == nil && os.MkdirAll(s.dir, dirMode) == nil {
		_ = disk.Replace(file, data, 0o600) // else it is asked again
	}
	return a, nil
}

func (s *answers) run(ctx context.Context, path string, q question) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	data, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	cmd := exec.CommandContext(ctx, path, "-c", examine)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.as}
	cmd.Dir, cmd.Env, cmd.WaitDelay = os.TempDir(), s.environ, time.Second // no .python-version or the like decides
	cmd.Stdin = bytes.NewReader(data)
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &a)
	}
	if err == nil && a.Error != "" {
		return a, errors.New(a.Error)
	}
	if err != nil {
		return a, fmt.Errorf("ask %s what it is: %w", path, err)
	}
	return a, nil
}

// sweep removes answers that are old.
func (s *answers) sweep() {
	list, _ := os.ReadDir(s.dir) // there may be none
	for _, f := range list {
		if info, err := f.Info(); err == nil && time.Since(info.ModTime()) > answersMax {
			_ = os.Remove(filepath.Join(s.dir, f.Name()))
		}
	}
}
