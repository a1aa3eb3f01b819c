package environment

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

// CondaVariable, in the env of a suite's task, has the variables of the conda environment that was active at the submit, as JSON.
// They hold only on a machine that has it.
const CondaVariable = "MESH_TEST_CONDA"

var (
	variableName = regexp.MustCompile(`\b[A-Z][A-Za-z0-9_]*`)
	plainName    = regexp.MustCompile(`^\w[\w.+-]*$`)
)

// ActiveConda are the variables of the conda environment that is active for a user; nil where there is none. Of those that its
// activation sets, only paths and programs of the environment are taken: people keep passwords there too.
// The base environment is active in each shell, so it counts only where it has pytest.
func ActiveConda(getenv func(string) string) map[string]string {
	at := getenv("CONDA_PREFIX")
	if !isConda(at) || getenv("CONDA_DEFAULT_ENV") == "base" && !HasPytest(at) {
		return nil
	}
	state, _ := os.ReadFile(filepath.Join(at, "conda-meta", "state")) // most have none, and no scripts
	named := "CONDA_PREFIX LD_LIBRARY_PATH " + string(state)
	dir := filepath.Join(at, "etc", "conda", "activate.d")
	scripts, _ := os.ReadDir(dir)
	for _, script := range scripts {
		text, _ := os.ReadFile(filepath.Join(dir, script.Name()))
		named += " " + string(text)
	}
	vars := map[string]string{}
	if name := getenv("CONDA_DEFAULT_ENV"); name != "" {
		vars["CONDA_DEFAULT_ENV"] = name
	}
	for _, name := range variableName.FindAllString(named, -1) {
		if value := getenv(name); activates(name) && (strings.Contains(value, at) || isFile(filepath.Join(at, "bin", value))) {
			vars[name] = value
		}
	}
	return vars
}

// activates reports whether an environment may set a variable for a task.
func activates(name string) bool {
	return name != "" && variableName.FindString(name) == name && name != "PATH" && name != "PWD" && !strings.HasPrefix(name, "LABMESH_")
}

// VirtualOnPath is the virtual environment of the first python3 on a PATH; "" where that is in none.
func VirtualOnPath(path string) string {
	for _, bin := range filepath.SplitList(path) {
		if !filepath.IsAbs(bin) || !isFile(filepath.Join(bin, "python3")) {
			continue
		}
		if at := filepath.Join(bin, ".."); isFile(filepath.Join(at, "pyvenv.cfg")) {
			return at
		}
		break
	}
	return ""
}

// HasPytest reports whether pytest is installed in the environment at a path.
func HasPytest(at string) bool { return at != "" && isFile(filepath.Join(at, "bin", "pytest")) }

func isConda(at string) bool {
	info, err := os.Stat(filepath.Join(at, "conda-meta"))
	return filepath.IsAbs(at) && err == nil && info.IsDir()
}

// KeepsActive reports whether a task that asks for this still runs in the environment that is active: it has a line and no more.
// A command may have an interpreter of its own, which would not find what pip installs there.
func KeepsActive(asked *labmesh.Environment, python bool) bool {
	return asked.Setup != "" && asked.Python == "" && len(asked.Files) == 0 && (python || !runsPip.MatchString(asked.Setup))
}

// onTopOf has programs find in base what they do not find in what was made for them.
func onTopOf(base, made *worker.Installed) {
	if made.Bin == "" || packagesIn(filepath.Join(made.Bin, "..", "..")) == 0 {
		made.Bin, made.Python, made.Env = base.Bin, base.Python, base.Env
		return
	}
	env := maps.Clone(base.Env)
	maps.Copy(env, made.Env)
	made.Env, made.Bin = env, made.Bin+string(filepath.ListSeparator)+base.Bin
}

// startsPython matches the start of a script that pip or conda has written.
var startsPython = regexp.MustCompile(`^#!(/bin/sh\n'''exec' )?[^\n]*/bin/python`)

// wrapScripts has the scripts of the environment below, such as pytest and torchrun, find what was installed on top of it.
func (m *maker) wrapScripts(ctx context.Context) error {
	const write = `form=$1 python=$2 below=$3; shift 3; for name; do
		[ -e "$name" ] || { printf "$form" "$python" "$below'/$name'" "$below'/$name'" >"$name" && chmod +x "$name"; } || exit; done`
	// It is a program of both sh and Python: people also run python $(which pytest).
	const wrapper = `#!/bin/sh\n"""exec" %s %s "$@"\n"""\nimport runpy; runpy.run_path(%s, run_name="__main__")\n`
	args := []string{"/bin/sh", "-c", write, "sh", wrapper, quote(m.python3()), quote(m.base.Bin)}
	scripts, _ := os.ReadDir(m.base.Bin) // its interpreter has just run
	for _, script := range scripts {
		if plainName.MatchString(script.Name()) && startsPython.Match(start(filepath.Join(m.base.Bin, script.Name()))) {
			args = append(args, script.Name())
		}
	}
	return m.run(ctx, filepath.Dir(m.python3()), nil, args...)
}

// start is the beginning of a regular file.
func start(name string) []byte {
	if !isFile(name) {
		return nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 1024))
	return text
}

// active is the environment that was active where a task was submitted; nil where that is not on this machine.
func active(spec *labmesh.Spec) *worker.Installed {
	at := spec.Env["VIRTUAL_ENV"]
	vars := map[string]string{"VIRTUAL_ENV": at}
	if at == "" || !isFile(filepath.Join(at, "pyvenv.cfg")) || !isFile(filepath.Join(at, "bin", "python")) {
		vars = nil
		if json.Unmarshal([]byte(spec.Env[CondaVariable]), &vars) != nil || !isConda(vars["CONDA_PREFIX"]) {
			return nil
		}
		at = vars["CONDA_PREFIX"]
		maps.DeleteFunc(vars, func(name, value string) bool { return !activates(name) || strings.ContainsRune(value, 0) })
	}
	in := &worker.Installed{Bin: filepath.Join(at, "bin"), Env: vars, Release: func() {}}
	if python := filepath.Join(in.Bin, "python"); isFile(python) {
		in.Python = python
	}
	return in
}
