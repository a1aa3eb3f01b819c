package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/process/keeper"
)

// User is another user than this process's own, whom programs run as.
type User struct {
	Name, Home string
	keeper.User

	lodges bool // Home is not that of the system
}

// FindUser looks a user up by name or number. Only root can run programs as another.
func FindUser(name string) (*User, error) {
	if os.Geteuid() != 0 {
		return nil, fmt.Errorf("only root can start programs as another user: run this as root, or as %s itself", name)
	}
	found, err := user.Lookup(name)
	if err != nil {
		if found, err = user.LookupId(name); err != nil {
			return nil, fmt.Errorf("there is no user %q on this machine", name)
		}
	}
	uid, err := strconv.ParseUint(found.Uid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("user %s has the id %q", name, found.Uid)
	}
	gid, err := strconv.ParseUint(found.Gid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("user %s has the group %q", name, found.Gid)
	}
	if uid == 0 || gid == 0 {
		return nil, fmt.Errorf("%s is root, or of its group: that is no less than what the node may do", name)
	}
	u := &User{Name: found.Username, Home: found.HomeDir, User: keeper.User{UID: uint32(uid), GID: uint32(gid)}}
	groups, _ := found.GroupIds() // without them it is in its own
	for _, g := range groups {
		if n, err := strconv.ParseUint(g, 10, 32); err == nil && n != 0 && !slices.Contains(u.Groups, uint32(n)) {
			u.Groups = append(u.Groups, uint32(n))
		}
	}
	return u, nil
}

// LodgedIn is the user with a home below dir where it has none, as nobody: Go, pip and npm keep their caches there. Nil stays nil.
func (u *User) LodgedIn(dir string) *User {
	if u == nil {
		return nil
	}
	home, err := filepath.Abs(filepath.Join(dir, fmt.Sprint("home-", u.UID)))
	if _, has := os.Stat(u.Home); err != nil || !errors.Is(has, fs.ErrNotExist) {
		return u
	}
	lodger := *u
	lodger.Home, lodger.lodges = home, true
	return &lodger
}

// MakeHome makes the home that [User.LodgedIn] has named, if any.
func (u *User) MakeHome() error {
	if !u.lodges {
		return nil
	}
	return errors.Join(os.MkdirAll(u.Home, 0o700), os.Lchown(u.Home, int(u.UID), int(u.GID)))
}

// Enters says what keeps the user from a directory.
func (u *User) Enters(dir string) error {
	cmd := exec.Command("/bin/true")
	cmd.Dir, cmd.SysProcAttr = dir, portable.RunAs(&syscall.SysProcAttr{}, u.Credential())
	if err := cmd.Run(); err != nil {
		above := dir
		for parent := filepath.Dir(above); parent != above; parent = filepath.Dir(above) {
			cmd := exec.Command("/bin/true")
			cmd.Dir, cmd.SysProcAttr = parent, portable.RunAs(&syscall.SysProcAttr{}, u.Credential())
			if cmd.Run() == nil {
				break
			}
			above = parent
		}
		return fmt.Errorf("%s may not pass %s: choose a data dir that all may pass, such as one in /var/lib", u.Name, above)
	}
	return nil
}
