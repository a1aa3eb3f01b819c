package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/node/datadir"
)

// hardlinks says whether users may make hard links to what is not theirs.
const hardlinks = "/proc/sys/fs/protected_hardlinks"

// letPass has the user whom tasks run as, where that is not the node's own, come to where they run: it may
// pass the data dir, and see nothing of it. An older build relied on the directory alone to hide what is in it.
func letPass(cfg Config) error {
	user := cfg.Work.Powers.User
	if user == nil {
		return nil
	}
	if guarded, err := os.ReadFile(hardlinks); err == nil && strings.TrimSpace(string(guarded)) == "0" {
		return labmesh.RefuseField("task-user", "--task-user: on this machine users may link files that they cannot read, and a task could have the node read them for it: sysctl fs.protected_hardlinks=1")
	}
	open := map[string]os.FileMode{datadir.AttemptsDir: 0o711, enginesDir: 0o711}
	err := user.MakeHome()
	for name, mode := range open {
		dir := filepath.Join(cfg.DataDir, name)
		err = errors.Join(err, os.MkdirAll(dir, mode), os.Chmod(dir, mode))
	}
	entries, rerr := os.ReadDir(cfg.DataDir)
	err = errors.Join(err, rerr)
	for _, e := range entries {
		if info, ierr := e.Info(); ierr == nil && open[e.Name()] == 0 && info.Mode()&(os.ModeSymlink|0o077) != 0 {
			if cerr := os.Chmod(filepath.Join(cfg.DataDir, e.Name()), info.Mode().Perm()&0o700); !errors.Is(cerr, os.ErrNotExist) { // a link may lead nowhere
				err = errors.Join(err, cerr)
			}
		}
	}
	if err = errors.Join(err, os.Chmod(cfg.DataDir, 0o711)); err != nil {
		return fmt.Errorf("let the user of tasks pass the data dir: %w", err)
	}
	if err := user.Enters(filepath.Join(cfg.DataDir, datadir.AttemptsDir)); err != nil {
		return labmesh.RefuseField("task-user", "--task-user: %v", err)
	}
	return nil
}
