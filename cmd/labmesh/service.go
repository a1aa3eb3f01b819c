package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/cmd/labmesh/service"
	"github.com/labmesh/labmesh/internal/disk"
	"github.com/labmesh/labmesh/node"
	"github.com/labmesh/labmesh/process"
)

// serviceReady is how long the node of a service may take to answer, before it is said where to look.
const serviceReady = 20 * time.Second

func newServiceCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "service",
		Short: "Have this machine's node run always",
		Example: `  labmesh service install
  labmesh service uninstall`,
		Args: noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var join []string
	var as string
	var later bool
	install := &cobra.Command{
		Use:   "install [flags] [-- FLAGS of labmesh up]",
		Short: "Install this machine's node as a service, and start it",
		Long: `Install this machine's node as a service of systemd, or of launchd on macOS, and start it.
It starts with the machine, and again when it fails.

Root installs it for the machine: it runs as the user labmesh, who is made if need be, with its
data in ` + client.MachineDataDir + `. Anybody else installs it for themselves: it runs as they do,
with the data dir of labmesh up.

What follows -- is for labmesh up. Installed again, the service takes the new flags; its
data stays.`,
		Example: `  labmesh service install
  sudo labmesh service install --join -                 # asks for the invite of a mesh
  sudo labmesh service install -- --slots 4 --tag site=lab-2`,
		RunE: func(cmd *cobra.Command, words []string) error {
			if n := cmd.ArgsLenAtDash(); n > 0 || n < 0 && len(words) > 0 {
				return usagef("labmesh service install: flags for labmesh up follow --, e.g. -- --slots 4")
			}
			s, err := serviceHere(a, as)
			if err != nil {
				return err
			}
			cli.WarnShown(a.err, "join", join...)
			return s.install(cmd.Context(), a, join, words, !later)
		},
	}
	install.Flags().StringArrayVar(&join, "join", nil, "`invite` into a mesh; - reads it from stdin, @FILE from a file")
	install.Flags().StringVar(&as, "as", "", "the `USER` that the node and its tasks run as; only root may say (default "+service.Name+")")
	install.Flags().BoolVar(&later, "no-start", false, "install it, and start nothing")
	uninstall := &cobra.Command{
		Use:     "uninstall",
		Short:   "Stop the service and take it away; its data stays",
		Example: "  labmesh service uninstall",
		Args:    args(cobra.NoArgs, "it takes no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := serviceHere(a, "")
			if err != nil {
				return err
			}
			return s.uninstall(cmd.Context(), a)
		},
	}
	cmd.AddCommand(install, uninstall)
	return cmd
}

// machineService is the node of this machine as a service, and the program that starts those.
type machineService struct {
	file    string // that describes it
	dataDir string
	as      string // the user it runs as; "" for whoever installs it
	apple   bool
	dropIn  bool                                             // the file adds to the unit of a package
	control func(ctx context.Context, words ...string) error // systemctl, or launchctl
}

// serviceHere finds out how services are started here.
func serviceHere(a *app, as string) (*machineService, error) {
	s := &machineService{dataDir: a.dataDir, apple: runtime.GOOS == "darwin"}
	root := os.Geteuid() == 0
	home, err := os.UserHomeDir()
	switch {
	case root:
		s.as = orElse(as, service.Name)
		s.dataDir = orElse(s.dataDir, client.MachineDataDir)
	case as != "":
		return nil, usagef("--as %s: only root may say who the node runs as: sudo labmesh service install --as %s", as, as)
	case err != nil:
		return nil, fmt.Errorf("find where services are kept: %w", err)
	default:
		s.dataDir = orElse(s.dataDir, client.DefaultDataDir(a.getenv))
	}
	if s.dataDir, err = filepath.Abs(s.dataDir); err != nil {
		return nil, fmt.Errorf("--data-dir: %w", err)
	}
	tool, first := "systemctl", []string(nil)
	switch {
	case s.apple && root:
		tool, s.file = "launchctl", "/Library/LaunchDaemons/"+service.Label+".plist"
	case s.apple:
		tool, s.file = "launchctl", filepath.Join(home, "Library/LaunchAgents", service.Label+".plist")
	case root:
		s.file = "/etc/systemd/system/" + service.Name + ".service"
		if s.dropIn = packagedUnitCounts(s.file); s.dropIn {
			s.file += ".d/install.conf"
		}
	default:
		first, s.file = []string{"--user"}, filepath.Join(orElse(a.getenv("XDG_CONFIG_HOME"), filepath.Join(home, ".config")), "systemd/user", service.Name+".service")
	}
	if _, err := os.Stat("/run/systemd/system"); err != nil && !s.apple {
		return nil, errors.New("systemd does not run here, as in most containers: have what starts programs here run `labmesh up`")
	}
	s.control = func(ctx context.Context, words ...string) error {
		words = append(first, words...)
		out, err := exec.CommandContext(ctx, tool, words...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s %s: %w: %s", tool, strings.Join(words, " "), err, strings.TrimSpace(string(out)))
		}
		return nil
	}
	return s, nil
}

// packagedUnitCounts reports whether a package has installed the unit, and there is none at own to take its place.
func packagedUnitCounts(own string) bool {
	_, packaged := os.Stat(service.PackagedUnit)
	_, replaced := os.Lstat(own)
	return packaged == nil && errors.Is(replaced, fs.ErrNotExist)
}

func (s *machineService) install(ctx context.Context, a *app, join, words []string, start bool) error {
	up := newUpCommand(a)
	if err := up.ParseFlags(words); err != nil {
		return usagef("labmesh up: %w", plainly(err))
	}
	if rest := up.Flags().Args(); len(rest) > 0 {
		return usagef("labmesh up takes no arguments, and %q is none of its flags", rest[0])
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	if s.as != "" && !strings.HasPrefix(program, "/usr/") && !strings.HasPrefix(program, "/opt/") {
		return usagef("%s may not be there for the user %s: first sudo install %s /usr/local/bin/, then sudo /usr/local/bin/labmesh service install", program, s.as, shellWord(program))
	}
	invites, err := readInvites(ctx, a, join, node.IsMember(s.dataDir))
	if err != nil {
		return err
	}
	n := service.Node{Program: program, User: s.as, Args: append([]string{"--data-dir", s.dataDir}, words...), Log: filepath.Join(s.dataDir, "labmesh.log")}
	if n.Args, err = s.prepare(ctx, n.Args, invites); err != nil {
		return err
	}
	text := service.Systemd(n)
	if s.apple {
		text = service.Launchd(n)
	} else if s.dropIn {
		text = service.DropIn(n)
	}
	if err := os.MkdirAll(filepath.Dir(s.file), 0o755); err != nil {
		return fmt.Errorf("install the service: %w", err)
	}
	if err := disk.Replace(s.file, []byte(text), 0o644); err != nil {
		return fmt.Errorf("install the service: %w", err)
	}
	if err := s.begin(ctx, start); err != nil {
		return err
	}
	a.note("installed %s", s.file)
	if !start {
		return nil
	}
	return s.sayReady(ctx, a)
}

// prepare makes the data dir, and its user where there is none. It returns the flags of the node, which find the invites there.
func (s *machineService) prepare(ctx context.Context, flags, invites []string) ([]string, error) {
	if s.as == service.Name {
		if err := makeUser(ctx, s.dataDir); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(s.dataDir, 0o700); err != nil {
		return nil, fmt.Errorf("make the data dir: %w", err)
	}
	made := []string{s.dataDir}
	if len(invites) > 0 {
		file := filepath.Join(s.dataDir, "invite")
		if err := disk.Replace(file, []byte(strings.Join(invites, "\n")+"\n"), 0o600); err != nil {
			return nil, fmt.Errorf("keep the invite for the node: %w", err)
		}
		made, flags = append(made, file), append(flags, "--join", "@"+file)
	}
	if s.as == "" || s.as == "root" {
		return flags, nil
	}
	who, err := process.FindUser(s.as)
	if err != nil {
		return nil, usagef("--as %s: %w", s.as, err)
	}
	for _, path := range made {
		if err := os.Lchown(path, int(who.UID), int(who.GID)); err != nil {
			return nil, fmt.Errorf("give the data dir to %s: %w", s.as, err)
		}
	}
	return flags, nil
}

// begin has the system know the service, and starts it: once more where it ran already.
func (s *machineService) begin(ctx context.Context, start bool) error {
	if s.apple {
		_ = s.control(ctx, "unload", s.file) // it may not be there
		if !start {
			return nil
		}
		return s.control(ctx, "load", "-w", s.file)
	}
	steps := [][]string{{"daemon-reload"}, {"enable", service.Name}}
	if start {
		steps = append(steps, []string{"restart", service.Name})
	}
	for _, words := range steps {
		if err := s.control(ctx, words...); err != nil {
			return err
		}
	}
	return nil
}

// sayReady waits until the node answers, and says what to do next.
func (s *machineService) sayReady(ctx context.Context, a *app) error {
	own := *a
	own.dataDir, own.addr, own.key = s.dataDir, "", ""
	ctx, cancel := context.WithTimeout(ctx, serviceReady)
	defer cancel()
	var last error
	for ; ctx.Err() == nil; pause(ctx, 100*time.Millisecond) {
		c, err := own.client()
		if err != nil {
			last = err
			continue
		}
		st, err := c.Glance(ctx)
		c.Close()
		if last = err; err == nil && st.Leader != "" {
			sudo := ""
			if s.as != "" {
				sudo = "sudo "
			}
			a.note("the node runs. Try it:          %slabmesh run -- uname -a\nan invite for the next machine: %slabmesh invite", sudo, sudo)
			return nil
		}
	}
	where := "journalctl -u " + service.Name
	switch {
	case s.apple:
		where = shellWord(filepath.Join(s.dataDir, "labmesh.log"))
	case s.as == "":
		where = "journalctl --user -u " + service.Name
	}
	return fmt.Errorf("the service is installed, and its node does not answer within %s (%w): see %s", serviceReady, last, where)
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func (s *machineService) uninstall(ctx context.Context, a *app) error {
	if _, err := os.Stat(s.file); errors.Is(err, fs.ErrNotExist) && !s.dropIn {
		return fmt.Errorf("there is no service of labmesh to take away: %s is not there", s.file)
	}
	var err error
	if s.apple {
		err = s.control(ctx, "unload", "-w", s.file)
	} else {
		err = s.control(ctx, "disable", "--now", service.Name)
		_ = s.control(ctx, "kill", service.Name) // the keeper and its tasks, if there are any
	}
	if err = errors.Join(err, os.RemoveAll(s.file)); err != nil {
		return err
	}
	if s.dropIn {
		_ = os.Remove(filepath.Dir(s.file)) // unless it has other drop-ins
	}
	if !s.apple {
		err = s.control(ctx, "daemon-reload")
	}
	a.note("the service is gone. The data of the node is kept: %s", s.dataDir)
	return err
}

// makeUser makes the user of the node, with the groups whose members may use GPUs. One that is there stays as it is.
func makeUser(ctx context.Context, home string) error {
	if _, err := user.Lookup(service.Name); err == nil || runtime.GOOS != "linux" {
		return nil
	}
	words := []string{"--system", "--user-group", "--home-dir", home, "--no-create-home", "--shell", "/bin/sh"}
	var groups []string
	for _, name := range []string{"video", "render"} {
		if _, err := user.LookupGroup(name); err == nil {
			groups = append(groups, name)
		}
	}
	if len(groups) > 0 {
		words = append(words, "--groups", strings.Join(groups, ","))
	}
	if out, err := exec.CommandContext(ctx, "useradd", append(words, service.Name)...).CombinedOutput(); err != nil {
		return fmt.Errorf("make the user %s: %w: %s; or name another by --as", service.Name, err, strings.TrimSpace(string(out)))
	}
	return nil
}
