package runner

import (
	"encoding/json"
	"hash/fnv"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/locale"
	"github.com/labmesh/labmesh/internal/zone"
	"github.com/labmesh/labmesh/process/sandbox"
	"github.com/labmesh/labmesh/worker"
)

// ownPrefix begins the names of variables that only the node may set.
const ownPrefix = "LABMESH_"

// PeersVariable names where the machines of an attempt's group are: addresses by rank, with commas between. The node
// enters it in the env of the attempt's task.
const PeersVariable = ownPrefix + "PEERS"

// Ports for the programs of groups: below those that systems give to outgoing connections.
const (
	groupPortMin = 20_000
	groupPorts   = 10_000
)

// inherited lists, sorted, the variables of the node's environment that tasks see.
var inherited = []string{
	"ALL_PROXY", "CARGO_HOME", "CC", "CGO_ENABLED", "CMAKE_PREFIX_PATH", "CONDA_PREFIX", "CPATH", "CPLUS_INCLUDE_PATH", "CUDA_DEVICE_ORDER",
	"CUDA_HOME", "CUDA_PATH", "CUDA_VISIBLE_DEVICES", "CXX", "C_INCLUDE_PATH", "FC", "GOCACHE", "GOENV", "GOFLAGS", "GOMODCACHE", "GONOSUMDB",
	"GOPATH", "GOPRIVATE", "GOPROXY", "GOROOT", "GOSUMDB", "GOTOOLCHAIN", "HF_HOME", "HIP_VISIBLE_DEVICES", "HOME", "HTTPS_PROXY", "HTTP_PROXY",
	"JAVA_HOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "LIBRARY_PATH", "LOGNAME", "NODE_PATH", "NO_PROXY", "NVIDIA_VISIBLE_DEVICES",
	"PATH", "PIP_INDEX_URL", "PKG_CONFIG_PATH", "PYENV_ROOT", "PYENV_VERSION", "PYTHONNOUSERSITE", "PYTHONPATH", "PYTHONUSERBASE",
	"REQUESTS_CA_BUNDLE", "ROCR_VISIBLE_DEVICES", "RUSTUP_HOME", "SHELL", "SSL_CERT_DIR", "SSL_CERT_FILE", "TZ", "USER", "VIRTUAL_ENV",
	"XDG_CACHE_HOME", "all_proxy", "http_proxy", "https_proxy", "no_proxy", "npm_config_cache",
}

// installing matches more variables that programs see which install something for tasks: where packages come from.
var installing = regexp.MustCompile(`^(PIP|UV|CONDA|MAMBA|MICROMAMBA|NPM_CONFIG|npm_config|CARGO|RUSTUP)_`)

// Installing is what programs that install something for tasks see of a node's environment. A Python environment that
// is active for the node is not where they install.
func (p Powers) Installing(environ []string) (env []string) {
	environ = p.Environ(environ)
	for _, v := range inherit(environ) {
		if !strings.HasPrefix(v, "VIRTUAL_ENV=") && !strings.HasPrefix(v, "CONDA_PREFIX=") {
			env = append(env, v)
		}
	}
	for _, v := range environ {
		name, _, _ := strings.Cut(v, "=")
		if _, is := slices.BinarySearch(inherited, name); !is && installing.MatchString(name) && !slices.Contains([]string{"CONDA_DEFAULT_ENV", "CONDA_SHLVL", "UV_PROJECT_ENVIRONMENT"}, name) {
			env = append(env, v)
		}
	}
	return env
}

// installed has programs find what was installed for an attempt: its variables, and its programs before all others.
func installed(a worker.Attempt, env []string) []string {
	in := a.Installed
	if in == nil || in.Bin == "" {
		return env
	}
	for i, v := range env {
		if path, is := strings.CutPrefix(v, "PATH="); is {
			env[i] = "PATH=" + in.Bin + string(filepath.ListSeparator) + path
		}
	}
	return env
}

// Environ is what every task sees of a node's environment.
func Environ(environ []string) []string { return inherit(environ) }

// inherit picks from a node's environment what tasks see of it.
func inherit(environ []string) []string {
	var base []string
	has := make(map[string]bool)
	for _, v := range environ {
		name, _, _ := strings.Cut(v, "=")
		if _, ok := slices.BinarySearch(inherited, name); (ok || ofSystem(name)) && !has[name] {
			has[name] = true
			base = append(base, v)
		}
	}
	name, home := "", ""
	if u, err := user.Current(); err == nil {
		if name = u.Username; runtime.GOOS != "windows" { // which has other variables for it
			home = u.HomeDir
		}
	}
	// What a login shell would have set, and a node that was started as a service has not. No task has a terminal.
	for _, v := range [][2]string{{"PATH", defaultPath}, {"LANG", "C.UTF-8"}, {"HOME", home}, {"USER", name}, {"LOGNAME", name}, {"SHELL", shell}, {"TERM", "dumb"}} {
		if !has[v[0]] && v[1] != "" {
			base = append(base, v[0]+"="+v[1])
		}
	}
	return base
}

// environment is what an attempt sees. What comes later wins: base, more, what the
// task says, over, secrets.
func environment(base []string, a worker.Attempt, more []string, over map[string]string) []string {
	env := make([]string, 0, len(base)+len(a.Task.Spec.Env)+len(more)+len(over)+4)
	set := func(v string) {
		name, _, _ := strings.Cut(v, "=")
		for i := range env {
			if strings.HasPrefix(env[i], name) && len(env[i]) > len(name) && env[i][len(name)] == '=' {
				env[i] = v
				return
			}
		}
		env = append(env, v)
	}
	env = append(env, locale.Put(base, strings.Fields(a.Task.Spec.Env[labmesh.LocaleVariable]), locale.Installed)...)
	for _, name := range tempVariables {
		set(name + "=" + tmpdir(a))
	}
	for _, v := range slices.Concat(zoned(a, base), grouped(a), more) {
		set(v)
	}
	if a.Installed != nil {
		for name, value := range a.Installed.Env {
			set(name + "=" + value)
		}
	}
	for name, value := range a.Task.Spec.Env {
		switch {
		case name == PeersVariable && a.Task.Group == nil:
			continue
		case name == "PYTHONPATH":
			early := withoutLate(value, a.Task.Spec.Env[labmesh.LateVariable])
			if early == "" && value != "" {
				continue
			}
			value = pythonPath(early, a.Work(), base)
		}
		set(name + "=" + value)
	}
	for name, value := range over {
		set(name + "=" + value)
	}
	for name, value := range a.Secrets {
		set(name + "=" + value)
	}
	return append(searched(a, installed(a, env)),
		"LABMESH_TASK_ID="+string(a.Task.ID),
		"LABMESH_ATTEMPT="+strconv.Itoa(a.Number),
		"LABMESH_WORKER_ID="+string(a.Worker))
}

// zoned has programs run in the zone of [labmesh.ZoneVariable]. Where they do anyway they get no TZ, as at home.
func zoned(a worker.Attempt, base []string) []string {
	name := a.Task.Spec.Env[labmesh.ZoneVariable]
	told := slices.ContainsFunc(base, func(v string) bool { return strings.HasPrefix(v, "TZ=") })
	if name == "" || !told && name == zone.System() || !zone.Known(name) {
		return nil
	}
	return []string{"TZ=" + name}
}

// grouped is by what programs that run at the same time on several machines find each other, in the variables of PyTorch.
func grouped(a worker.Attempt) []string {
	g := a.Task.Group
	if g == nil {
		return nil
	}
	first, _, _ := strings.Cut(a.Task.Spec.Env[PeersVariable], ",")
	return []string{
		"MASTER_ADDR=" + first, "MASTER_PORT=" + strconv.Itoa(groupPort(g.ID, a.Number)),
		"RANK=" + strconv.Itoa(g.Rank), "WORLD_SIZE=" + strconv.Itoa(g.Size),
	}
}

// groupPort is the port for an attempt of a group. It follows from both, so that all machines know it; the next attempt
// has another, in case something of the one before still listens.
func groupPort(group labmesh.TaskID, attempt int) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(string(group) + "#" + strconv.Itoa(attempt))) // it never fails
	return groupPortMin + int(h.Sum32()%groupPorts)
}

// withoutLate is a PYTHONPATH without the directories of [labmesh.LateVariable].
func withoutLate(path, late string) string {
	var all []struct{ Dir string }
	_ = json.Unmarshal([]byte(late), &all) // most tasks have none
	list := strings.Split(path, string(filepath.ListSeparator))
	for _, one := range all {
		list = slices.DeleteFunc(list, func(dir string) bool { return dir == one.Dir })
	}
	return strings.Join(list, string(filepath.ListSeparator))
}

// pythonPath is a PYTHONPATH that a task asks for: what is relative in it is below the work directory, wherever a program
// goes from there. One that names nothing else does not take away what the node's has.
func pythonPath(asked, work string, base []string) string {
	list, own := strings.Split(asked, string(filepath.ListSeparator)), asked != ""
	for i, dir := range list {
		if filepath.IsAbs(dir) {
			own = false
		} else if dir != "" {
			list[i] = filepath.Join(work, dir)
		}
	}
	for _, v := range base {
		if value, is := strings.CutPrefix(v, "PYTHONPATH="); is && own && value != "" {
			list = append(list, value)
		}
	}
	return strings.Join(list, string(filepath.ListSeparator))
}

// tmpdir is what the programs of a call the directory for their temporary files.
func tmpdir(a worker.Attempt) string {
	if a.Task.Spec.Requirements.Sandbox == labmesh.SandboxBubble {
		return sandbox.Tmp
	}
	return a.TMPDIR()
}

// checkEnv refuses variables that cannot be set.
func checkEnv(env map[string]string) error {
	for name, value := range env {
		switch {
		case name == "" || strings.ContainsAny(name, "=\x00"):
			return labmesh.RefuseField("env", "env: %q is no name for a variable", name)
		case strings.HasPrefix(name, ownPrefix) && name != PeersVariable:
			return labmesh.RefuseField("env", "env: %s: names that begin with %s are the node's to set", name, ownPrefix)
		case strings.ContainsRune(value, 0):
			return labmesh.RefuseField("env", "env: %s: it holds a NUL byte", name)
		}
	}
	return nil
}

// lookPath finds a program as the shell would: a name with a slash is a path
// from dir, any other is looked for in the PATH of env.
func lookPath(name, dir string, env []string) (string, error) {
	if isPath(name) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		return executable(name)
	}
	path := ""
	for _, v := range env {
		if p, ok := strings.CutPrefix(v, "PATH="); ok {
			path = p
		}
	}
	var denied error
	for _, d := range filepath.SplitList(path) {
		if !filepath.IsAbs(d) {
			continue // where a task runs must not decide what it runs
		}
		file, err := executable(filepath.Join(d, name))
		if err == nil {
			return file, nil
		}
		if os.IsPermission(err) && denied == nil {
			denied = err
		}
	}
	if denied != nil {
		return "", denied
	}
	return "", &os.PathError{Op: "look for", Path: name, Err: os.ErrNotExist}
}

// isPath reports whether a program is named with its directory.
func isPath(name string) bool { return strings.Contains(filepath.ToSlash(name), "/") }
