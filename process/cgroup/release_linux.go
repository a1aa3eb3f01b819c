package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// controlName is the cgroup in which systemd runs the ExecStopPost of a service with Delegate=yes.
const controlName = ".control"

// Release turns off the controllers in the cgroup of the service whose ExecStopPost this process is.
//
// systemd before 254 has no DelegateSubgroup, and starts the node in that cgroup itself. Linux refuses this while
// controllers are on there, as they are when tasks wait for a restart. [Open] turns them on again, and [Pool.Adopt]
// sets the limits of those tasks.
func Release() error {
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	own, ownErr := os.ReadFile("/proc/self/cgroup")
	if err := errors.Join(err, ownErr); err != nil {
		return fmt.Errorf("look for cgroups: %w", err)
	}
	return release(hierarchies(string(mounts), string(own)))
}

func release(all []hierarchy) error {
	for _, h := range all {
		if h.v2 && filepath.Base(h.own) == controlName {
			return disable(filepath.Dir(h.own))
		}
	}
	return errors.New("release cgroups: this is not the ExecStopPost of a service with Delegate=yes")
}

// disable turns off the controllers of dir, and first those below it.
func disable(dir string) (err error) {
	for _, name := range below(dir) {
		err = errors.Join(err, disable(filepath.Join(dir, name)))
	}
	on, _ := os.ReadFile(filepath.Join(dir, subtree)) // a cgroup that is gone has none
	if names := strings.Fields(string(on)); len(names) > 0 {
		err = errors.Join(err, write(dir, setting{file: subtree, value: "-" + strings.Join(names, " -")}))
	}
	return err
}
