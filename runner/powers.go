package runner

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Powers are what tasks may do on this machine, as the person at it says. The zero value is: whatever the user
// of this process may.
type Powers struct {
	User  *process.User  // whom programs run as, which their host has to know too; nil means this process's own
	Kinds []labmesh.Kind // that are taken; none means all, or custom alone where Programs are chosen
	// Programs are the paths of those that custom tasks may run; none means all. See [FindPrograms].
	Programs []string
	// HideDevices has tasks see no GPU and the like unless they ask for one.
	HideDevices bool
}

// FindPrograms finds programs that are given by name or by their whole path.
func FindPrograms(names, environ []string) (paths []string, err error) {
	for _, name := range names {
		path, err := lookPath(name, "/", inherit(environ))
		if err != nil || isPath(name) && !filepath.IsAbs(name) {
			return nil, fmt.Errorf("%s is no program on the PATH of this machine, nor the whole path of one", name)
		}
		paths = append(paths, filepath.Clean(path))
	}
	return paths, nil
}

// Owner is whom the work directories of tasks belong to.
func (p Powers) Owner() *worker.Owner {
	if p.User == nil {
		return nil
	}
	return &worker.Owner{UID: int(p.User.UID), GID: int(p.User.GID)}
}

// Grant gives tasks these powers in place of all.
func Grant(p Powers) Option { return func(l *launcher) { l.powers = p } }

// takes reports whether tasks of a kind are taken. Test files and models are programs too: where programs are
// chosen, those kinds are taken only if they are named.
func (p Powers) takes(k labmesh.Kind) bool {
	if !Supports(k) {
		return false
	}
	if len(p.Kinds) == 0 {
		return len(p.Programs) == 0 || k == labmesh.Custom
	}
	return slices.Contains(p.Kinds, k)
}

// limit takes away the runners of kinds that are not taken.
func (p Powers) limit(all map[labmesh.Kind]worker.Runner) map[labmesh.Kind]worker.Runner {
	maps.DeleteFunc(all, func(k labmesh.Kind, _ worker.Runner) bool { return !p.takes(k) })
	return all
}

// Environ is a node's environment as the user finds it whom programs run as: it is its own, and has on its PATH what
// it can get to.
func (p Powers) Environ(environ []string) []string {
	if p.User == nil {
		return environ
	}
	out := slices.DeleteFunc(slices.Clone(environ), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains([]string{"HOME", "USER", "LOGNAME", "XDG_CACHE_HOME"}, name)
	})
	for i, v := range out {
		if path, ok := strings.CutPrefix(v, "PATH="); ok {
			dirs := slices.DeleteFunc(filepath.SplitList(path), func(dir string) bool { return p.User.Enters(dir) != nil })
			out[i] = "PATH=" + strings.Join(dirs, string(filepath.ListSeparator))
		}
	}
	return append(out, "HOME="+p.User.Home, "USER="+p.User.Name, "LOGNAME="+p.User.Name)
}

// Credential is the user as a start of a program takes it; nil for this process's own.
func (p Powers) Credential() *portable.Credential {
	if p.User == nil {
		return nil
	}
	return p.User.Credential()
}

// allow refuses a program of a custom task that is not among those that may be run. A task that chose the
// environment could have any program do anything (LD_PRELOAD), so it chooses none there.
func (l *launcher) allow(a worker.Attempt, p worker.Program) error {
	if len(l.powers.Programs) == 0 {
		return nil
	}
	if len(a.Task.Spec.Env) > 0 {
		return &problem{labmesh.CauseProgram, "this machine runs chosen programs only (--allow-program), and none with an env of the task's"}
	}
	path, err := lookPath(p.Name, "/", l.base)
	if err != nil || isPath(p.Name) && !filepath.IsAbs(p.Name) || !slices.Contains(l.powers.Programs, filepath.Clean(path)) {
		return &problem{labmesh.CauseProgram, fmt.Sprintf("this machine does not run %.200s: its --allow-program names %s", p.Name, strings.Join(l.powers.Programs, ", "))}
	}
	return nil
}
