package environment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/worker"
)

// asksPytest is what an interpreter is asked that is to run tests, as runner/python.go asks it.
const asksPytest = "import pytest; assert int(pytest.__version__.split('.')[0]) >= 6"

// maker makes one environment.
type maker struct {
	*shell
	*plan
	dir string // of the environment
	at  string // where the files of the bundle are

	activation map[string]string // see [record]
}

// make makes the environment of a plan in dir, or has it from another machine. A line of the task's own is tried here first: it may
// change more than its directory, or build for this machine alone.
func (e *Environments) make(ctx context.Context, a worker.Attempt, p *plan, dir string) (r *record, from string, err error) {
	m := &maker{shell: e.shellOf(a), plan: p, dir: dir, at: a.Work()}
	r = &record{Key: p.key, Conda: p.conda != "", Lay: p.setup != ""}
	if p.setup == "" {
		from, err = m.fetch(ctx)
	}
	if from == "" && err == nil {
		err = m.install(ctx)
	}
	if err != nil && p.setup != "" && ctx.Err() == nil {
		if from, _ = m.fetch(ctx); from != "" { // why it failed here says more than why none came
			say(a, "%s; going on with what it left on %s", firstLine(blame(p.want, err)), from)
			err = ctx.Err()
		}
	}
	if err != nil {
		return nil, "", err
	}
	r.Packages, r.Activation = packagesIn(dir), m.activation
	return r, from, r.finish(dir)
}

// packagesIn counts the packages in an environment, without those by which others are installed.
func packagesIn(dir string) int {
	infos, _ := filepath.Glob(filepath.Join(dir, pythonName, "lib", "python*", "site-packages", "*.dist-info"))
	names := map[string]bool{} // conda has that directory under two names
	for _, info := range infos {
		if name, _, _ := strings.Cut(filepath.Base(info), "-"); name != "pip" && name != "setuptools" {
			names[name] = true
		}
	}
	return len(names)
}

func (m *maker) python3() string { return filepath.Join(m.dir, pythonName, "bin", "python") }

// install installs all that the plan names.
func (m *maker) install(ctx context.Context) error {
	if err := errors.Join(removeAll(m.dir), os.Mkdir(m.dir, dirMode), m.e.cfg.Owner.Give(m.dir)); err != nil {
		return err
	}
	if m.copied {
		m.at = filepath.Join(m.dir, filesName)
		if err := ageCompiled(m.a.Work()); err != nil {
			return err
		}
		if err := m.run(ctx, m.dir, nil, "cp", "-a", m.a.Work(), m.at); err != nil {
			return err
		}
	}
	var err error
	switch {
	case m.plan.conda != "":
		err = m.withConda(ctx)
	case m.python != nil && m.base != nil:
		if err = m.bare(ctx); err == nil {
			err = m.besideVirtual(ctx)
		}
	case m.python != nil:
		err = m.withPython(ctx)
	}
	if err == nil && m.setup != "" {
		err = m.setUp(ctx)
	}
	if err == nil && m.python != nil && m.base != nil {
		err = m.wrapScripts(ctx)
	}
	if err == nil && m.python != nil {
		err = m.compile(ctx) // only now: the line may have patched a module
	}
	if err == nil && m.copied {
		if isFile(m.python3()) {
			m.packBuilt(ctx)
		}
		err = m.noteLeft(ctx)
	}
	return err
}

// withPython makes a virtual environment, by uv where that is installed.
func (m *maker) withPython(ctx context.Context) error {
	rounds := byHash(m.lines)
	args, err := m.requirements(rounds[0])
	if err != nil {
		return err
	}
	at, uv := filepath.Join(m.dir, pythonName), m.e.tools.find("uv")
	pip := []string{uv, "pip", "install", "--python", m.python3()}
	if uv != "" {
		err = m.run(ctx, m.dir, nil, append([]string{uv, "venv", "--python", m.python.Path, at}, m.beside()...)...)
	} else {
		pip, err = m.venvIfOnline(ctx, args)
	}
	if err != nil {
		return err
	}
	if err := m.besideVirtual(ctx); err != nil {
		return err
	}
	if m.lock != "" {
		project := filepath.Dir(filepath.Join(m.at, m.lock))
		sync := append([]string{uv, "sync", "--frozen", "--no-install-project", "--python", m.python3()}, m.sync...)
		if err := m.run(ctx, project, []string{"UV_PROJECT_ENVIRONMENT=" + at}, sync...); err != nil {
			return err
		}
	}
	for _, lines := range rounds {
		if args, err = m.requirements(lines); err == nil && len(args) > 0 {
			err = m.run(ctx, m.at, nil, append(pip, args...)...)
		}
		if err != nil {
			return err
		}
	}
	return m.addPytest(ctx, pip)
}

// venvIfOnline is venv, which takes seconds. Where nobody asked for the environment, the machine's pip looks for the
// packages meanwhile: without a network the task then goes on at once.
func (m *maker) venvIfOnline(ctx context.Context, packages []string) (pip []string, err error) {
	if !m.found || len(packages) == 0 {
		return m.venv(ctx)
	}
	both, stop := context.WithCancel(ctx)
	defer stop()
	offline := make(chan error, 1)
	go func() {
		defer close(offline)
		look := []string{m.python.Path, "-m", "pip", "install", "--dry-run", "--no-deps", "--prefix", filepath.Join(m.dir, pythonName)}
		if f, ok := errors.AsType[*failure](m.run(both, m.at, nil, append(look, packages...)...)); ok && f.offline() {
			offline <- f
			stop()
		}
	}()
	pip, err = m.venv(both)
	stop()
	return pip, cmp.Or(<-offline, err)
}

// venv makes a virtual environment without uv, and returns the command that installs into it.
func (m *maker) venv(ctx context.Context) (pip []string, err error) {
	err = m.run(ctx, m.dir, nil, append([]string{m.python.Path, "-m", "venv", filepath.Join(m.dir, pythonName)}, m.beside()...)...)
	if err == nil {
		return []string{m.python3(), "-m", "pip", "install", "--no-compile"}, nil
	}
	// Debian has what puts pip there in a package of its own.
	if m.bare(ctx) != nil || m.run(ctx, m.dir, nil, m.python.Path, "-m", "pip", "--version") != nil {
		return nil, err
	}
	return []string{m.python.Path, "-m", "pip", "--python", m.python3(), "install", "--no-compile"}, nil
}

// bare makes a virtual environment without pip, also where the packages of one are already.
func (m *maker) bare(ctx context.Context) error {
	return m.run(ctx, m.dir, nil, append([]string{m.python.Path, "-m", "venv", "--without-pip", filepath.Join(m.dir, pythonName)}, m.beside()...)...)
}

// beside are the arguments by which an environment that nobody asked for also has what the machine's interpreter finds:
// the task may rely on packages that no file names.
func (m *maker) beside() []string {
	if (m.found || m.adds) && !m.python.Virtual {
		return []string{"--system-site-packages"}
	}
	return nil
}

// besideVirtual does the same where the machine's interpreter is that of a virtual environment, which venv passes over.
func (m *maker) besideVirtual(ctx context.Context) error {
	if !m.found && !m.adds || !m.python.Virtual {
		return nil
	}
	const script = `for site in "$1"/lib/python*/site-packages; do shift; printf '%s\n' "$@" >"$site/machine.pth"; break; done`
	lines := slices.Clone(m.python.Sites)
	if m.base != nil { // with what is installed there for development
		for _, site := range m.python.Sites {
			lines = append(lines, fmt.Sprintf("import site; site.addsitedir(%+q)", site))
		}
	}
	return m.run(ctx, m.dir, nil, append([]string{"/bin/sh", "-c", script, "sh", filepath.Join(m.dir, pythonName)}, lines...)...)
}

// byHash parts lines where only some packages have hashes: pip takes those alone, and then the others. Both get the options.
func byHash(lines []string) [][]string {
	hashed := func(line string) bool { return strings.Contains(line, " --hash") }
	plain := func(line string) bool { return !hashed(line) && !strings.HasPrefix(line, "-") }
	if !slices.ContainsFunc(lines, hashed) || !slices.ContainsFunc(lines, plain) {
		return [][]string{lines}
	}
	return [][]string{slices.DeleteFunc(slices.Clone(lines), plain), slices.DeleteFunc(slices.Clone(lines), hashed)}
}

// requirements are the arguments of pip that name the files and directories of the plan, and some lines.
func (m *maker) requirements(lines []string) (args []string, err error) {
	for _, name := range m.files {
		args = append(args, "-r", filepath.Join(m.at, name))
	}
	for _, dir := range m.own {
		args = append(args, "-e", from(m.at, dir))
	}
	if len(lines) > 0 {
		file := filepath.Join(m.a.Tmp(), packageName)
		args = append(args, "-r", file)
		here := strings.NewReplacer("file://"+theBundle, fileURL(m.at), theBundle, m.at)
		err = m.a.WriteShared(file, []byte(here.Replace(strings.Join(lines, "\n"))+"\n"))
	}
	return args, err
}

// addPytest sees to it that tests can run where the packages do not bring pytest: with that of the machine, which
// such a project relies on, or else with one that is installed.
func (m *maker) addPytest(ctx context.Context, pip []string) error {
	has := func() bool { return m.run(ctx, m.dir, nil, m.python3(), "-c", asksPytest) == nil }
	if !m.pytest || has() {
		return nil
	}
	const alone, beside = "include-system-site-packages = false", "include-system-site-packages = true"
	if err := m.run(ctx, m.dir, nil, "sed", "-i.alone", "s/"+alone+"/"+beside+"/", filepath.Join(pythonName, "pyvenv.cfg")); err != nil {
		return err
	}
	if has() {
		return nil
	}
	if err := m.run(ctx, m.dir, nil, "mv", filepath.Join(pythonName, "pyvenv.cfg.alone"), filepath.Join(pythonName, "pyvenv.cfg")); err != nil {
		return err
	}
	return m.run(ctx, m.dir, nil, append(pip, "pytest")...)
}

// compile compiles all modules, in a way that does not go by the time of their files: those are others on the machines
// that have the environment from here.
func (m *maker) compile(ctx context.Context) error {
	lib := filepath.Join(m.dir, pythonName, "lib")
	err := m.run(ctx, m.dir, nil, m.python3(), "-m", "compileall", "-q", "-j", "0", "--invalidation-mode", "unchecked-hash", lib)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	_ = err // what does not compile is compiled, or fails, when it is imported
	sites, _ := filepath.Glob(filepath.Join(lib, "python*", "site-packages"))
	for _, site := range sites { // which a later import would make there, and look as if something had been installed
		if err := m.run(ctx, m.dir, nil, "mkdir", "-p", filepath.Join(site, "__pycache__")); err != nil {
			return err
		}
	}
	return nil
}

// platform is what a line for the shell leaves things for.
func platform() string {
	text, _ := os.ReadFile("/etc/os-release") // not all systems have one
	var of []string
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "ID=") || strings.HasPrefix(line, "VERSION_ID=") {
			of = append(of, strings.TrimSpace(line))
		}
	}
	return fmt.Sprint(runtime.GOOS, runtime.GOARCH, of)
}
