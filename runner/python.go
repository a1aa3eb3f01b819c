package runner

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

// Limits on looking for an interpreter.
const (
	probeTimeout = 20 * time.Second // for one interpreter to import pytest, on a busy machine
	probeAgain   = time.Minute      // until one without pytest is asked again
	headBytesMax = 1 << 20          // of a Python file, looked at for its imports
)

// What an interpreter is asked, to find out whether it will do. The probe of
// the machine asks the same (machine/probe/tools.go).
const (
	asksPython = "import sys; assert sys.version_info >= (3, 6)"
	asksPytest = "import pytest; assert int(pytest.__version__.split('.')[0]) >= 6"
)

// pythons finds interpreters, and remembers which do.
type pythons struct {
	candidates []string
	env        []string
	as         *portable.Credential // whom they run as; nil for this process's own user

	mu     sync.Mutex
	found  map[string]string    // by what was asked: an interpreter
	asked  map[string]time.Time // when none would do
	active map[string]*pythons  // by the interpreters of virtual environments that were active at a submit
	since  time.Time            // when the programs of such an environment had last changed
}

// newPythons lists the interpreters that a node with this environment may use,
// in order: LABMESH_PYTHON, the virtual environment, python3 on PATH, /usr/bin/python3.
func newPythons(environ []string, as *portable.Credential) *pythons {
	p := &pythons{as: as, env: inherit(environ), found: map[string]string{}, asked: map[string]time.Time{}}
	for _, v := range environ {
		switch name, value, _ := strings.Cut(v, "="); {
		case value == "":
		case name == "LABMESH_PYTHON":
			p.candidates = append([]string{value}, p.candidates...)
		case name == "VIRTUAL_ENV":
			p.candidates = append(p.candidates, filepath.Join(value, "bin", "python3"))
		}
	}
	p.candidates = append(p.candidates, "python3", "/usr/bin/python3")
	return p
}

// of are the interpreters for an attempt: the one of what was installed for it, if that has one. A virtual environment
// that was active at the submit may do without pytest.
func (p *pythons) of(a worker.Attempt) *pythons {
	in := a.Installed
	if in == nil || in.Python == "" {
		return p
	}
	if in.Name != "" {
		return &pythons{found: map[string]string{asksPython: in.Python, asksPytest: in.Python}}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var changed time.Time // pytest may have been installed since, or removed
	if info, err := os.Stat(in.Bin); err == nil {
		changed = info.ModTime()
	}
	own := p.active[in.Python]
	if own == nil || !own.since.Equal(changed) {
		own = &pythons{since: changed, candidates: append([]string{in.Python}, p.candidates...), env: p.env, as: p.as, found: map[string]string{}, asked: map[string]time.Time{}}
		if p.active == nil {
			p.active = map[string]*pythons{}
		}
		p.active[in.Python] = own
	}
	return own
}

// plain is the first interpreter that works.
func (p *pythons) plain(ctx context.Context) (string, error) {
	if py := p.first(ctx, asksPython); py != "" {
		return py, nil
	}
	return "", &problem{labmesh.CauseProgram, "no python3 on this machine: install it, or name one in LABMESH_PYTHON where the node is started"}
}

// withPytest is the first interpreter that has pytest, or "".
func (p *pythons) withPytest(ctx context.Context) string { return p.first(ctx, asksPytest) }

// Python is the interpreter that runs Python programs, or tests by pytest, where nothing is installed for them; "" for none.
func (t *Test) Python(ctx context.Context, pytest bool) string {
	if pytest {
		return t.python.withPytest(ctx)
	}
	return t.python.first(ctx, asksPython)
}

// Python is the same where no tests are run.
func (p Powers) Python(environ []string) func(ctx context.Context, pytest bool) string {
	found := newPythons(p.Environ(environ), p.Credential())
	return func(ctx context.Context, pytest bool) string {
		if pytest {
			return found.withPytest(ctx)
		}
		return found.first(ctx, asksPython)
	}
}

// know says that an interpreter runs this; "" that nothing is known any more, of any of them.
func (p *pythons) know(program, python string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if python == "" {
		clear(p.found)
		clear(p.asked)
		clear(p.active)
		return
	}
	p.found[program] = python
	delete(p.asked, program)
}

// first is the first interpreter that runs this, or "".
func (p *pythons) first(ctx context.Context, program string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if py := p.found[program]; py != "" || time.Since(p.asked[program]) < probeAgain {
		return py
	}
	for _, c := range p.candidates {
		path, err := lookPath(c, "/", p.env)
		if err != nil {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, probeTimeout)
		cmd := exec.CommandContext(bounded, path, "-c", program)
		cmd.SysProcAttr = portable.RunAs(&syscall.SysProcAttr{}, p.as)
		cmd.Dir, cmd.Env, cmd.WaitDelay = os.TempDir(), p.env, time.Second // no .python-version or the like decides
		err = cmd.Run()
		cancel()
		if err == nil {
			p.found[program] = path
			return path
		}
	}
	if ctx.Err() == nil {
		p.asked[program] = time.Now()
	}
	return ""
}

var (
	importsUnittest = regexp.MustCompile(`(?m)^\s*(import|from)\s+unittest\b`)
	wantsPytest     = regexp.MustCompile(`(?m)^\s*(import|from)\s+pytest\b|^(async )?def test|^class Test`)
)

// choose decides how a Python file, or a directory of them, is run. One that is named as a test, or only
// defines tests, needs pytest, or unittest where it is written for that.
func (p *pythons) choose(ctx context.Context, file, node string, args []string) (how, error) {
	info, err := os.Stat(file)
	if err != nil {
		return how{}, err
	}
	dir, base := filepath.Split(file)
	if info.IsDir() {
		dir, base = file, "."
	}
	text := suite.PlainImports(head(file))
	defines := suite.OnlyDefinesTests(text)
	named := defines || node != "" || info.IsDir() || strings.HasPrefix(base, "test_") || strings.HasSuffix(base, "_test.py")
	env := []string{"PYTHONDONTWRITEBYTECODE=1", "PYTHONUNBUFFERED=1"}
	if named {
		if py := p.withPytest(ctx); py != "" {
			target := base
			if node != "" {
				target += "::" + node
			}
			all := append([]string{"-m", "pytest", "-p", "no:cacheprovider", "--color=no"}, args...)
			return how{runner: runnerPytest, program: worker.Program{Name: py, Args: append(all, target), Dir: dir, Env: env}}, nil
		}
	}
	py, err := p.plain(ctx)
	if err != nil {
		return how{}, err
	}
	switch {
	case named && node == "" && !info.IsDir() && !suite.HasTestFunctions(text) && (importsUnittest.Match(text) || defines && !wantsPytest.Match(text)):
		return how{runner: runnerUnittest, program: worker.Program{Name: py, Args: append([]string{"-m", "unittest", base}, args...), Dir: dir, Env: env}}, nil
	case named && (node != "" || info.IsDir() || wantsPytest.Match(text)):
		return how{}, &problem{labmesh.CauseProgram, fmt.Sprintf(
			"%s needs pytest, and no python3 of this machine has it (asked: %s): install it (apt-get install python3-pytest), or name one that has it in LABMESH_PYTHON where the node is started",
			file, strings.Join(p.candidates, ", "))}
	}
	return how{runner: runnerPython, program: worker.Program{Name: py, Args: append([]string{base}, args...), Dir: dir, Env: env}}, nil
}

// head is the beginning of a file.
func head(file string) []byte {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	buf := make([]byte, headBytesMax)
	n, _ := f.Read(buf)
	return buf[:n]
}
