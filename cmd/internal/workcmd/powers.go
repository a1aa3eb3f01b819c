package workcmd

import (
	"fmt"
	"os"
	"runtime"
	"slices"

	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/runner"
)

// PowerFlags say what tasks may do on this machine.
type PowerFlags struct {
	user            string
	kinds, programs []string
	unasked         string
}

// Add adds the flags to a set.
func (f *PowerFlags) Add(fl *pflag.FlagSet) {
	fl.StringVar(&f.user, "task-user", "", "`user` whom tasks run as; only root can give another than itself (default who runs this)")
	fl.StringSliceVar(&f.kinds, "allow-tasks", nil, "the `types` of task that this machine takes: custom, test, benchmark (default all)")
	fl.StringSliceVar(&f.programs, "allow-program", nil, "a `program`, by name or whole path, that custom tasks may run here, and no other; may be repeated")
	fl.StringVar(&f.unasked, "unasked-devices", "free", "which GPUs a task sees here that asks for none: `free` (those that no task has), or hide (none)")
}

// Parse finds the user and the programs.
func (f *PowerFlags) Parse() (p runner.Powers, err error) {
	if f.user != "" {
		if p.User, err = process.FindUser(f.user); err != nil {
			return p, fmt.Errorf("--task-user: %w", err)
		}
	}
	for _, k := range f.kinds {
		if !slices.Contains(labmesh.Kinds(), labmesh.Kind(k)) {
			return p, fmt.Errorf("--allow-tasks: %q is none of %v", k, labmesh.Kinds())
		}
		if !runner.Supports(labmesh.Kind(k)) {
			return p, fmt.Errorf("--allow-tasks: tasks of the type %s do not run on %s", k, runtime.GOOS)
		}
		p.Kinds = append(p.Kinds, labmesh.Kind(k))
	}
	if p.Programs, err = runner.FindPrograms(f.programs, os.Environ()); err != nil {
		return p, fmt.Errorf("--allow-program: %w", err)
	}
	if f.unasked != "free" && f.unasked != "hide" {
		return p, fmt.Errorf("--unasked-devices: %q is none of free, hide", f.unasked)
	}
	p.HideDevices = f.unasked == "hide"
	return p, nil
}
