// Package workcmd is the command of a light worker, for `labmesh worker` and for labmesh-worker, and the flags and
// child processes that a node has in common with it. It needs no cgo.
package workcmd

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/light/attach"
)

// options are the flags of `labmesh worker`.
type options struct {
	urls     []string
	id       string
	hostname string
	results  string
	level    string
	powers   PowerFlags
}

// New is the command. Key is where its caller puts the API key before it runs. The program must also have the
// commands of [Children] below [Internal], and call [Measure] first.
func New(version string, key *string) *cobra.Command {
	f := &options{}
	cmd := &cobra.Command{
		Use:   "worker --coordinator URL...",
		Short: "Run tasks of a mesh on this machine without being a node of it",
		Long: `Run tasks of a mesh on this machine as a light worker: it attaches to the WebSocket
of a node, holds no copy of anything, and comes back by itself, to another of the
given nodes if need be. It takes one task at a time, and none with a bundle, secrets
or artifacts: those need a node (labmesh up).

The key is one with the role worker, given in LABMESH_API_KEY, by --api-key @FILE, or
by --api-key -, which asks for it. Ctrl-C stops
what runs, gives it back to the mesh, and removes what it left on this machine.`,
		Example: `  export LABMESH_API_KEY=$(labmesh key create --role worker --name shed)   # where a node is
  labmesh worker --coordinator http://10.0.0.5:8080
  labmesh worker --coordinator http://a:8080 --coordinator http://b:8080 --worker-id bench-3`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd, version, *key) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&f.urls, "coordinator", nil, "`URL` of a node; repeat it for others to go to when that is gone")
	flags.StringVar(&f.id, "worker-id", "", "`id` in the mesh (default: made of the hostname, and new each time)")
	flags.StringVar(&f.hostname, "hostname", "", "`name` of this machine as the mesh shows it (default: its own)")
	flags.StringVar(&f.results, "db-path", "", "also write each result to the end of `FILE`, a line of JSON each; DuckDB reads it with read_json")
	flags.StringVar(&f.level, "log-level", "info", "debug, info, warn or error")
	f.powers.Add(flags)
	return cmd
}

func (f *options) run(cmd *cobra.Command, version, key string) (err error) {
	ctx := cmd.Context()
	cli.ForgetSecrets()
	cli.WarnShown(cmd.ErrOrStderr(), "api-key", key)
	cfg, err := f.config(key, cmd.OutOrStdout(), cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	powers, err := f.powers.Parse()
	if err != nil {
		return usagef("%v", err)
	}
	dir, err := os.MkdirTemp("", "labmesh-worker-")
	if err != nil {
		return fmt.Errorf("make a directory for what runs: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if powers.User = powers.User.LodgedIn(dir); powers.User != nil {
		if err := errors.Join(os.Chmod(dir, 0o711), powers.User.MakeHome()); err != nil { // it is to pass, not to look
			return fmt.Errorf("let %s pass to its tasks: %w", powers.User.Name, err)
		}
	}
	if f.results != "" {
		file, ferr := os.OpenFile(f.results, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if ferr != nil {
			return usagef("--db-path: %v", ferr)
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		cfg.Results = file
	}
	machine, end, err := equipWorker(ctx, version, dir, powers, &cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()
	w, err := attach.Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	var looking sync.WaitGroup
	defer looking.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	looking.Go(func() { machine.keepLooking(ctx, w.Offer) })
	return w.Run(ctx)
}

// config is what the flags ask for.
func (f *options) config(key string, out, errw io.Writer) (cfg attach.Config, err error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(f.level)); err != nil {
		return cfg, usagef("--log-level: %q is none of debug, info, warn, error", f.level)
	}
	switch {
	case len(f.urls) == 0:
		return cfg, usagef("--coordinator: give the URL of a node, e.g. http://127.0.0.1:8080")
	case key == "":
		return cfg, usagef("--api-key: it takes a key with the role worker; make one where a node is: labmesh key create --role worker")
	case f.id != "" && !api.ValidID(f.id):
		return cfg, usagef("--worker-id: %.40q is not 1 to %d of A-Z a-z 0-9 . _ : -", f.id, api.IDBytesMax)
	}
	if f.hostname == "" {
		if f.hostname, err = os.Hostname(); err != nil {
			return cfg, usagef("--hostname: this machine has no name: give it one")
		}
	}
	if f.id == "" {
		f.id = lightID(f.hostname)
	}
	said := ""
	return attach.Config{
		URLs: f.urls, Key: key, Worker: labmesh.WorkerID(f.id), Hostname: f.hostname,
		Logger: slog.New(slog.NewTextHandler(errw, &slog.HandlerOptions{Level: level})),
		Attached: func(url string) {
			if url != said { // it comes back by a new socket for each task
				said = url
				_, _ = fmt.Fprintf(out, "labmesh worker attached %s worker=%s\n", url, f.id)
			}
		},
	}, nil
}

// lightID is a new id for a worker of a machine.
func lightID(hostname string) string {
	name := strings.Map(func(r rune) rune {
		if api.ValidID(string(r)) {
			return r
		}
		return -1
	}, hostname)
	var chance [3]byte
	_, _ = rand.Read(chance[:]) // it never fails
	return "light-" + name[:min(len(name), 64)] + "-" + hex.EncodeToString(chance[:])
}

// usagef is an error in the command line.
func usagef(format string, args ...any) error {
	return labmesh.Refuse(labmesh.Invalid, format, args...)
}
