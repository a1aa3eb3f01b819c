package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/node"
)

// preflightFlag has `labmesh up` check its settings, print a [preflight] and exit. Older builds ask newer ones with it.
const preflightFlag = "preflight"

// preflight is what a binary says that can run a node with the given settings.
type preflight struct {
	Version string `json:"version"`
	Feature int    `json:"feature"`
}

// errRestart is why a node stops that is to restart.
var errRestart = errors.New("restart into the binary on disk")

// startLine is the arguments of this process with NUL between them, copied before [hideSecrets] blanks any.
var startLine = func() string {
	if handed, _ := base64.StdEncoding.DecodeString(os.Getenv(cli.HandedEnv)); len(handed) > 0 {
		return string(handed)
	}
	return strings.Join(os.Args, "\x00")
}()

// nodeProgram is this process as the node restarts it. It is upgrade.Program.
type nodeProgram struct {
	path    string
	started os.FileInfo // the file at path when the process started
	args    []string    // of the next start
	stop    context.CancelCauseFunc
}

// newNodeProgram finds the path of this binary. It keeps links in it unresolved, since some upgrades switch a link.
func newNodeProgram(stop context.CancelCauseFunc) (p *nodeProgram, err error) {
	p = &nodeProgram{args: strings.Split(startLine, "\x00"), stop: stop}
	if p.path, err = os.Executable(); err == nil {
		p.started, err = os.Stat(p.path)
	}
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	called, _ := exec.LookPath(p.args[0]) // "" is no file
	if info, err := os.Stat(called); err == nil && os.SameFile(info, p.started) {
		p.path, err = filepath.Abs(called)
		return p, err
	}
	return p, nil
}

// remember has the next start use the invites that this one read and the port that it picked. Nobody may be there to type.
func (p *nodeProgram) remember(cfg node.Config, apiURL string) {
	p.args = withFlag(withFlag(p.args, "api-key"), "join", cfg.Net.Join...)
	if u, err := url.Parse(apiURL); err == nil && cfg.API.Port == 0 {
		p.args = withFlag(p.args, "port", u.Port())
	}
}

// withFlag is a command line of `labmesh up` in which a flag has exactly the given values.
func withFlag(args []string, name string, values ...string) (out []string) {
	flag := "--" + name
	for i := 0; i < len(args); i++ {
		if args[i] == flag {
			i++
		} else if args[i] != "--" && !strings.HasPrefix(args[i], flag+"=") {
			out = append(out, args[i])
		}
	}
	for _, v := range values {
		out = append(out, flag+"="+v)
	}
	return out
}

// Replaced reports whether another file is at the path now, or none.
func (p *nodeProgram) Replaced() bool {
	now, err := os.Stat(p.path)
	return err != nil || !os.SameFile(now, p.started) || !now.ModTime().Equal(p.started.ModTime())
}

// Check has the binary on disk read the flags, the environment and the config file of this node.
func (p *nodeProgram) Check(ctx context.Context) (string, error) {
	shown, env := cli.HandOver(append(slices.Clone(p.args), "--"+preflightFlag), os.Environ())
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, p.path, shown[1:]...)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = env, &said, time.Second
	out, err := cmd.Output()
	var next preflight
	switch {
	case strings.Contains(said.String(), "unknown flag: --"+preflightFlag):
	case err != nil:
		return "", fmt.Errorf("%s cannot run the node: %.400s", p.path, orElse(strings.TrimSpace(said.String()), err.Error()))
	case json.Unmarshal(out, &next) != nil:
		return "", fmt.Errorf("%s does not answer as labmesh does", p.path)
	}
	if next.Feature < labmesh.Feature {
		return next.Version, fmt.Errorf("%s is older than the running node and may not open its data: install a newer one", p.path)
	}
	return next.Version, nil
}

// Restart stops the node. runUp then calls exec.
func (p *nodeProgram) Restart() { p.stop(errRestart) }

// exec replaces this process by the binary on disk. The process id stays, so systemd and a shell notice nothing.
func (p *nodeProgram) exec() error {
	shown, env := cli.HandOver(p.args, os.Environ())
	return fmt.Errorf("restart as %s: %w", p.path, syscall.Exec(p.path, shown, env))
}

// reapKeeper collects the exit of a keeper that this process started before an exec, which would else stay a zombie. The
// keeper may outlive the node, so nothing waits for the goroutine. For any other keeper it ends at once.
func reapKeeper(dataDir string) {
	if pid := keeperOf(dataDir); pid > 0 {
		go func() { _, _ = syscall.Wait4(pid, nil, 0, nil) }()
	}
}
