package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/chaos"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/lab"
)

var errLabInterrupted = exitError{exitInterrupted, "interrupted; nothing was checked"}

// withMesh runs do on a new mesh. Its first node is the coordinator, which runs no tasks.
func (r *labRun) withMesh(ctx context.Context, nodes int, do func(context.Context, *lab.Mesh) error) error {
	first, err := r.coordinatorFlags()
	if err != nil {
		return usageError{err}
	}
	role := labCoordinator
	cfg := lab.Config{
		Bin: r.self, Dir: r.scratch.Dir, Env: r.scratch.Env(), Nodes: nodes, Slots: labSlots, First: first,
		Args: []string{"--discovery", "invite,book,dht"}, // mDNS would leave the machine
		Joined: func(n *lab.Node) {
			r.screen.say("%s %s is up at %s", role, n.Name, n.URL())
			role = labWorker
		},
	}
	if r.f.logs != "" {
		file, err := os.OpenFile(r.f.logs, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
		if err != nil {
			return usagef("--logs: %v", err)
		}
		defer file.Close()
		cfg.Output = file
	}
	m, err := lab.Start(ctx, cfg)
	if err != nil && ctx.Err() != nil {
		return errLabInterrupted
	} else if err != nil {
		return exitError{exitFailed, err.Error()}
	}
	err = do(ctx, m)
	if ctx.Err() != nil {
		r.screen.say("stopping the mesh")
	}
	return errors.Join(err, m.Close())
}

// coordinatorFlags makes sure that the coordinator's port and ledger are free, and returns its flags.
func (r *labRun) coordinatorFlags() ([]string, error) {
	port := strconv.Itoa(r.f.port)
	l, err := net.Listen("tcp", net.JoinHostPort(r.f.host, port))
	if err != nil {
		return nil, fmt.Errorf("%w; --port 0 picks a free port", err)
	}
	l.Close()
	flags := []string{"--no-work", "--host", r.f.host, "--port", port}
	if r.f.dbPath == "" {
		return flags, nil
	}
	if old, err := setLedgerAside(r.f.dbPath); err != nil {
		return nil, fmt.Errorf("--db-path: %w", err)
	} else if old != "" {
		r.a.note("note: the earlier %s is now %s", r.f.dbPath, old)
	}
	path, err := filepath.Abs(r.f.dbPath)
	return append(flags, "--db-path", path), err
}

// setLedgerAside gives an existing ledger the first free name of PATH.1, PATH.2 and so on: a new mesh needs a new ledger.
// It returns that name, or "" if there was no file.
func setLedgerAside(path string) (string, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	defer file.Close()
	var head [12]byte
	if _, err := file.ReadAt(head[:], 0); err != nil || string(head[8:]) != "DUCK" {
		return "", fmt.Errorf("%s exists and is not a DuckDB file: name another file", path)
	}
	if syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}) != nil {
		return "", fmt.Errorf("another program has %s open: name another file", path)
	}
	for i := 1; ; i++ {
		old := path + "." + strconv.Itoa(i)
		if _, err := os.Lstat(old); err == nil {
			continue
		}
		if err := os.Rename(path+".wal", old+".wal"); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		return old, os.Rename(path, old)
	}
}

// test is --mode all.
func (r *labRun) test(ctx context.Context, m *lab.Mesh) error {
	work, err := chaos.NewWork(r.scratch.Dir)
	if err != nil {
		return err
	}
	result := labResult{Again: r.f.again(), Faults: []string{}}
	drill := chaos.Drill{
		Mesh: m, Work: work, For: r.f.runTime, Progress: r.screen.progress,
		Fault: func(f chaos.Fault, n *lab.Node) {
			result.Faults = append(result.Faults, r.screen.say("on purpose: %s", describeFault(f, n.Name)))
		},
		Checking: func() { r.screen.say("waiting for the last tasks, then checking every result") },
	}
	if r.f.chaos {
		drill.Plan = chaos.NewProcessPlan(r.f.seed, len(m.Nodes), r.f.runTime)
	}
	if result.Verdict, err = drill.Run(ctx); ctx.Err() != nil {
		return errLabInterrupted
	} else if err != nil {
		return err
	}
	result.OK = result.Err() == nil
	if err = r.report(&result, m); err == nil && !result.OK {
		err = exitError{exitFailed, ""}
	}
	if r.f.stay {
		return errors.Join(err, r.stay(ctx, m))
	}
	r.suggest(result.OK)
	return err
}

// stay says how to use the mesh, and waits until ctx ends.
func (r *labRun) stay(ctx context.Context, m *lab.Mesh) error {
	if nodes := m.Running(); len(nodes) > 0 {
		r.sayHowToUse(ctx, nodes)
	}
	for len(m.Running()) > 0 {
		if !sleep.For(ctx, time.Second) {
			return nil
		}
	}
	return errors.New("all nodes of the lab have ended; --logs FILE keeps their logs")
}

// forRunTime ends a context after --run-time, if that was given.
func (r *labRun) forRunTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.f.runTime == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, r.f.runTime)
}

// coordinate is --mode coordinator.
func (r *labRun) coordinate(ctx context.Context, m *lab.Mesh) error {
	ctx, cancel := r.forRunTime(ctx)
	defer cancel()
	return r.stay(ctx, m)
}

// work is --mode worker: `labmesh worker` in a scratch.
func (r *labRun) work(ctx context.Context) (err error) {
	url, key := r.f.coordinator, r.a.key
	if key == "" {
		url = strings.Replace(url, "//localhost:", "//"+labHost+":", 1)
		if key, err = labWorkerKey(ctx, url); err != nil {
			return err
		}
	}
	ctx, cancel := r.forRunTime(ctx)
	defer cancel()
	cmd := r.scratch.Command(ctx, r.self, "worker", "--coordinator", url, "--worker-id", r.f.workerID)
	cmd.Env = append(cmd.Env, cli.EnvName("api-key")+"="+key)
	cmd.Stdout, cmd.Stderr = r.a.out, r.a.err
	err = cmd.Run()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil
	case errors.As(err, &exit) && exit.Exited():
		return exitError{exit.ExitCode(), ""} // it has said why
	}
	return err
}

// labWorkerKey makes a worker's key in the lab of this user whose coordinator is at url.
func labWorkerKey(ctx context.Context, url string) (string, error) {
	for _, dir := range lab.Scratches() {
		cfg, err := client.Discover(client.Where{Addr: url, DataDir: filepath.Join(dir, "n1"), Getenv: func(string) string { return "" }})
		if err != nil {
			return "", usagef("--coordinator: %v", err)
		}
		if cfg.Key == "" {
			continue
		}
		c, err := client.New(cfg)
		if err != nil {
			return "", err
		}
		reply, err := c.CreateKey(ctx, api.KeyRequest{Role: labmesh.RoleWorker, Name: "lab"})
		return reply.APIKey, errors.Join(err, c.Close())
	}
	return "", exitError{exitNoNode, "you have no lab at " + url + ": start one with `labmesh lab --mode coordinator`, or give the key of another mesh with --api-key"}
}
