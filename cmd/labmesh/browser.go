package main

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// browserPatience is how long a browser may take to say that it does not work.
const browserPatience = 2 * time.Second

// openBrowser opens a page where there is a browser, and reports whether it did.
func openBrowser(ctx context.Context, a *app, page string) bool {
	command := browserFor(page, runtime.GOOS, os.Getuid() == 0, a.getenv)
	if len(command) == 0 {
		return false
	}
	path, err := exec.LookPath(command[0])
	if err != nil {
		return false
	}
	if overlooked() {
		a.note("note: others run programs on this machine, and could read the link while a browser is started with it: open it yourself")
		return true
	}
	browser := exec.Command(path, command[1:]...)            // it outlives this command
	browser.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C here is not for it
	if err := browser.Start(); err != nil {
		a.note("note: %s does not start: %v", command[0], err)
		return false
	}
	ended := make(chan error, 1)
	go func() { ended <- browser.Wait() }()
	select {
	case err := <-ended:
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			a.note("note: %s opened no browser (%v)", command[0], err)
			return false
		}
	case <-time.After(browserPatience): // some last as long as the browser does
	case <-ctx.Done():
	}
	return true
}

// browserFor is the command that opens a page where somebody sees it, none where nobody would.
func browserFor(page, system string, root bool, getenv func(string) string) []string {
	chosen, _, _ := strings.Cut(getenv("BROWSER"), ":")
	display := getenv("DISPLAY") != "" || getenv("WAYLAND_DISPLAY") != ""
	switch {
	case overSSH(getenv):
		return nil
	case chosen != "" && (display || !root):
		words, err := splitWords(chosen)
		if err != nil {
			return nil
		}
		if !strings.Contains(chosen, "%s") {
			return append(words, page)
		}
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "%s", page)
		}
		return words
	case system == "darwin":
		return []string{"open", page}
	case getenv("WSL_DISTRO_NAME") != "":
		return []string{"rundll32.exe", "url.dll,FileProtocolHandler", page}
	case display:
		return []string{"xdg-open", page}
	}
	return nil
}

// overlooked reports whether other people, or tasks that run as another user, could read the arguments of what is started here.
// Only Linux tells.
func overlooked() bool {
	own := uint32(os.Getuid())                  //nolint:gosec // it is no more
	running, _ := filepath.Glob("/proc/[0-9]*") // the pattern is right
	return slices.ContainsFunc(running, func(process string) bool {
		var by unix.Stat_t
		return unix.Stat(process, &by) == nil && by.Uid != own && isPerson(by.Uid)
	})
}

// isPerson reports whether a user is none of the system's, nor one that systemd makes for a service.
func isPerson(uid uint32) bool { return uid >= 1000 && (uid < 61184 || uid > 65534) }

func overSSH(getenv func(string) string) bool {
	return getenv("SSH_CONNECTION") != "" || getenv("SSH_TTY") != ""
}

// tunnel is the command that brings a node's API, which listens on loopback, to the machine where it is run; "" where the API
// is in reach of others.
func tunnel(node string, getenv func(string) string) string {
	u, err := url.Parse(node)
	if err != nil {
		return ""
	}
	if !isLoopback(u.String()) {
		return ""
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	host, _ := os.Hostname() // "" is mended below
	line := "ssh -L " + port + ":" + net.JoinHostPort(u.Hostname(), port)
	if way := strings.Fields(getenv("SSH_CONNECTION")); len(way) == 4 { // from where, and to which address and port of this machine
		if !strings.Contains(way[2], "%") {
			host = way[2]
		}
		if way[3] != "22" {
			line += " -p " + way[3]
		}
	}
	if user := cmp.Or(getenv("SUDO_USER"), getenv("USER")); user != "" {
		host = user + "@" + cmp.Or(host, "HOST")
	}
	return line + " " + cmp.Or(host, "HOST")
}
