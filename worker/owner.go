package worker

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Owner is a user whom programs run as that is not this process's own. To it belongs the work
// directory of each attempt. The rest is this process's, which is root: the owner may pass there, and put files
// into the one for temporary files, but not take away or replace what is not its own. So a path of this process's
// making leads where it did, whatever programs do. A nil Owner is this process's own user.
type Owner struct{ UID, GID int }

// Modes of directories that are shared with an owner.
const (
	passMode  = 0o711                 // it may pass, and not look
	putMode   = fs.ModeSticky | 0o770 // it may put files there, and take away its own
	shareMode = 0o770                 // it may do anything there
	fileMode  = 0o660
)

// mode is that of the i-th directory of tree.
func (o *Owner) mode(i int) fs.FileMode {
	switch {
	case o == nil || i == workAt:
		return dirMode
	case i == tmpAt:
		return putMode
	}
	return passMode
}

// lend hands over the i-th directory of tree, which was just made.
func (o *Owner) lend(dir string, i int) error {
	if o == nil {
		return nil
	}
	var err error
	switch i {
	case workAt:
		err = os.Lchown(dir, o.UID, o.GID)
	case tmpAt:
		err = os.Lchown(dir, 0, o.GID)
	}
	if err != nil {
		return err
	}
	return os.Chmod(dir, o.mode(i))
}

// pass lets the owner pass a directory.
func (o *Owner) pass(dir string) error {
	if o == nil {
		return nil
	}
	return os.Chmod(dir, passMode)
}

// withhold takes a work directory back, so that nobody is in it while it is filled.
func (o *Owner) withhold(dir string) error {
	if o == nil {
		return nil
	}
	return os.Lchown(dir, 0, 0)
}

// handOver gives a work directory with all that is in it to the owner, itself last.
func (o *Owner) handOver(dir string) error {
	if o == nil {
		return nil
	}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		if info, ierr := e.Info(); ierr == nil && e.Type()&fs.ModeSymlink == 0 {
			err = os.Chmod(path, readable(info.Mode())) // this process's umask leaves nothing to others: they get what they usually have
		}
		return errors.Join(err, os.Lchown(path, o.UID, o.GID))
	})
	if err != nil {
		return err
	}
	return os.Lchown(dir, o.UID, o.GID)
}

// Share makes a directory in that for temporary files, where both this process and the attempt's programs
// may put files.
func (a Attempt) Share(name string) error {
	dir := filepath.Join(a.Tmp(), name)
	if err := os.MkdirAll(dir, dirMode); err != nil || a.Owner == nil {
		return err
	}
	if err := os.Lchown(dir, 0, a.Owner.GID); err != nil {
		return err
	}
	return os.Chmod(dir, shareMode)
}

// OpenShared opens a file of a shared directory. Programs may have put anything in its place: no link is followed
// that leads out of the directory, and nothing is waited for.
func (a Attempt) OpenShared(path string, flag int) (*os.File, error) {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	f, err := dir.OpenFile(filepath.Base(path), flag|syscall.O_NONBLOCK, 0o600)
	if err != nil || a.Owner == nil || flag&os.O_CREATE == 0 {
		return f, err
	}
	if err = f.Chown(0, a.Owner.GID); err == nil {
		err = f.Chmod(fileMode)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// WriteShared writes a file of a shared directory.
func (a Attempt) WriteShared(path string, data []byte) error {
	f, err := a.OpenShared(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// Give gives a directory of this process's, with all that is in it, to the owner.
func (o *Owner) Give(dir string) error { return o.handOver(dir) }
