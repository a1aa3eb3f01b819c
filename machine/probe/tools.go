package probe

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/labmesh/labmesh/internal/portable"
)

// tool is something worth knowing the version of.
type tool struct {
	name    string
	program string
	args    []string
}

// known lists the tools that are looked for.
var known = []tool{
	{"bash", "bash", []string{"--version"}},
	{"cargo", "cargo", []string{"--version"}},
	{"cmake", "cmake", []string{"--version"}},
	{"gcc", "gcc", []string{"--version"}},
	{"git", "git", []string{"--version"}},
	{"go", "go", []string{"version"}},
	{"java", "java", []string{"-version"}},
	{"make", "make", []string{"--version"}},
	{"node", "node", []string{"--version"}},
	{"nvcc", "nvcc", []string{"--version"}},
}

var version = regexp.MustCompile(`\d+(\.\d+)+[0-9A-Za-z.+-]*`)

// tools finds which of the known tools are there, with their version, and which did not answer in time.
func tools(ctx context.Context, environ []string, as *portable.Credential) (found map[string]string, late []string) {
	found = make(map[string]string)
	var mu sync.Mutex
	var asking sync.WaitGroup
	add := func(t tool) bool {
		v, err := ask(ctx, t, environ, as)
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			found[t.name] = v
		} else if errors.Is(err, context.DeadlineExceeded) {
			late = append(late, t.name)
		}
		return err == nil
	}
	for _, t := range known {
		asking.Go(func() { add(t) })
	}
	for name, program := range map[string]string{"python3": asksPython, "pytest": asksPytest} {
		asking.Go(func() {
			for _, python := range pythons(environ) {
				if add(tool{name, python, []string{"-c", program}}) {
					return
				}
			}
		})
	}
	asking.Wait()
	maps.Copy(found, series(found["python3"], environ))
	late = slices.DeleteFunc(late, func(name string) bool { _, ok := found[name]; return ok }) // another interpreter did
	return found, late
}

var pythonSeries = regexp.MustCompile(`^python(3\.\d+)$`)

// series are the versions of Python that a task can ask for, named as python3.12: that of python3, those on PATH, and
// those that pyenv has installed. Its shims on PATH run only the versions that are chosen.
func series(usual string, environ []string) map[string]string {
	found, vars := map[string]string{}, map[string]string{}
	add := func(version string) {
		if parts := strings.SplitN(version, ".", 3); len(parts) > 1 && parts[0] == "3" {
			found["python3."+parts[1]] = version
		}
	}
	for _, v := range environ {
		name, value, _ := strings.Cut(v, "=")
		vars[name] = value
	}
	for _, dir := range filepath.SplitList(vars["PATH"]) {
		files, _ := filepath.Glob(filepath.Join(dir, "python3.*")) // the pattern is good
		for _, file := range files {
			if m := pythonSeries.FindStringSubmatch(filepath.Base(file)); m != nil && filepath.IsAbs(dir) && filepath.Base(dir) != "shims" {
				add(m[1])
			}
		}
	}
	root := vars["PYENV_ROOT"]
	if root == "" {
		root = filepath.Join(vars["HOME"], ".pyenv")
	}
	installed, _ := filepath.Glob(filepath.Join(root, "versions", "3.*", "bin", "python3"))
	for _, file := range installed {
		add(filepath.Base(filepath.Dir(filepath.Dir(file))))
	}
	add(usual)
	return found
}

// What an interpreter is asked. The test runner asks the same of the same ones
// (runner/python.go), so that what is said to be there will run.
const (
	asksPython = "import sys; assert sys.version_info >= (3, 6); print(sys.version.split()[0])"
	asksPytest = "import pytest; assert int(pytest.__version__.split('.')[0]) >= 6; print(pytest.__version__)"
)

// pythons lists the interpreters to ask, in the order in which the test runner does.
func pythons(environ []string) []string {
	var named, virtual []string
	for _, v := range environ {
		if p, ok := strings.CutPrefix(v, "LABMESH_PYTHON="); ok && p != "" {
			named = []string{p}
		}
		if p, ok := strings.CutPrefix(v, "VIRTUAL_ENV="); ok && p != "" {
			virtual = []string{filepath.Join(p, "bin", "python3")}
		}
	}
	if runtime.GOOS == "windows" {
		return append(named, "python")
	}
	return append(append(named, virtual...), "python3", "/usr/bin/python3")
}

// Pythons lists the paths of the interpreters that a node with this environment
// may use, in the order in which they are asked; those that are not there are left out.
func Pythons(environ []string) (paths []string) {
	for _, p := range pythons(environ) {
		if path, err := findTool(p, environ); err == nil && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// ask asks a tool for its version.
func ask(ctx context.Context, t tool, environ []string, as *portable.Credential) (string, error) {
	path, err := findTool(t.program, environ)
	if err != nil {
		return "", err
	}
	out, err := run(ctx, path, t.args, environ, as)
	if err != nil {
		return "", err
	}
	return version.FindString(string(out)), nil
}

// run is what a program says. The error is [context.DeadlineExceeded] when it did not end in time.
func run(ctx context.Context, path string, args, environ []string, as *portable.Credential) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env, cmd.WaitDelay = environ, time.Second
	cmd.SysProcAttr = portable.RunAs(&syscall.SysProcAttr{}, as)
	cmd.Dir = os.TempDir() // no go.mod, .python-version or the like decides
	out, err := cmd.CombinedOutput()
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return out, err
}

// findTool looks for a program on the PATH of environ.
func findTool(name string, environ []string) (string, error) {
	if filepath.Base(name) != name {
		return exec.LookPath(name)
	}
	for _, v := range environ {
		path, ok := strings.CutPrefix(v, "PATH=")
		if !ok {
			continue
		}
		for _, dir := range filepath.SplitList(path) {
			if !filepath.IsAbs(dir) {
				continue
			}
			if file, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
				return file, nil
			}
		}
	}
	return "", &exec.Error{Name: name, Err: exec.ErrNotFound}
}
