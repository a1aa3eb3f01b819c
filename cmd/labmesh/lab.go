package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/lab"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/process/cgroup"
	"github.com/labmesh/labmesh/worker"
)

// What --mode takes.
const (
	labAll         = "all"
	labCoordinator = "coordinator"
	labWorker      = "worker"
)

// Defaults and limits of a lab.
const (
	labRunTime    = 30 * time.Second
	labRunTimeMax = 24 * time.Hour
	labWorkersMax = 16
	labSlots      = 4 // of each worker; its tasks mostly sleep
	labSeedsMax   = 1_000_000
	labHost       = "127.0.0.1"
	labPort       = 8080 // with --mode coordinator
)

// labModeFlags are the flags that count in the modes other than all.
var labModeFlags = map[string][]string{
	labCoordinator: {"mode", "run-time", "host", "port", "db-path", "logs"},
	labWorker:      {"mode", "run-time", "coordinator", "worker-id"},
}

// labFlags are the flags of `labmesh lab`.
type labFlags struct {
	mode, host, dbPath    string
	coordinator, workerID string
	workers, port         int
	runTimeText           string
	runTime               time.Duration
	chaos, stay           bool
	seed                  uint64
	junit, logs           string
	told                  summaryFlags
}

func labCommands(a *app) []*cobra.Command {
	f := &labFlags{}
	cmd := &cobra.Command{
		Use:   "lab",
		Short: "Test a throwaway mesh on this machine, with failures if you like",
		Long: `Start a mesh of real processes on loopback, give it programs, tests and
benchmarks, and check every result. --chaos kills and freezes nodes meanwhile,
the leader first. The exit code is 1 if a check fails.

The lab does not touch this machine's own node, and removes its processes and
files however it ends.

--mode coordinator and --mode worker run one part alone, without tasks or
checks, until Ctrl-C.`,
		Example: `  labmesh lab --chaos                   # half a minute
  labmesh lab --chaos --run-time 10m --seed 7 --junit lab.xml
  labmesh lab --stay                    # a mesh to try things on
  labmesh lab --mode coordinator --db-path test.duckdb
  labmesh lab --mode worker --coordinator http://localhost:8080`,
		Args: args(cobra.NoArgs, "it takes only flags"),
		PersistentPreRunE: func(cmd *cobra.Command, words []string) error {
			a.lookup = withoutNodeSettings(a.lookup)
			return cmd.Root().PersistentPreRunE(cmd, words)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.complete(a, cmd.LocalFlags()); err != nil {
				return usageError{err}
			}
			return runLab(cmd.Context(), a, f)
		},
	}
	fl := cmd.Flags()
	fl.StringVar(&f.mode, "mode", labAll, "the `part` to run: all, coordinator or worker")
	fl.IntVar(&f.workers, "num-workers", 2, "`number` of workers beside the coordinator")
	fl.StringVar(&f.runTimeText, "run-time", "", "`time` to run: 60 (seconds), 90s, 10m (default 30s)")
	fl.BoolVar(&f.chaos, "chaos", false, "kill, stop and freeze nodes, and bring them back")
	fl.Uint64Var(&f.seed, "seed", 0, "`number` that decides the faults (default random)")
	fl.BoolVar(&f.stay, "stay", false, "keep the mesh after the checks, until Ctrl-C")
	fl.StringVar(&f.host, "host", labHost, "loopback `address` of the coordinator")
	fl.IntVar(&f.port, "port", 0, "`port` of the coordinator (default a free one; 8080 with --mode coordinator)")
	fl.StringVar(&f.dbPath, "db-path", "", "keep the results in this DuckDB `FILE`")
	fl.StringVar(&f.coordinator, "coordinator", "", "`URL` of the coordinator, for --mode worker")
	fl.StringVar(&f.workerID, "worker-id", "", "`id` of the worker, for --mode worker")
	fl.StringVar(&f.junit, "junit", "", "write the checks to this `FILE` as JUnit XML")
	fl.StringVar(&f.logs, "logs", "", "write the logs of the nodes to this `FILE`")
	f.told.bind(fl)
	cmd.AddCommand(&cobra.Command{
		Use: "janitor", Short: "Clean up after a lab that was killed", Hidden: true,
		Args: args(cobra.NoArgs, "it takes no arguments, and is started by the lab"),
		RunE: func(*cobra.Command, []string) error { return lab.Janitor{Release: releaseNode}.Serve(a.in, a.out) },
	})
	return []*cobra.Command{cmd}
}

// withoutNodeSettings hides the variables that belong to this machine's own node: a lab must not take its ledger or port.
func withoutNodeSettings(lookup func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		if slices.ContainsFunc([]string{"db-path", "host", "port", "worker-id"}, func(flag string) bool { return cli.EnvName(flag) == name }) {
			return "", false
		}
		return lookup(name)
	}
}

// complete fills in the defaults that depend on other flags, and checks the result.
func (f *labFlags) complete(a *app, flags *pflag.FlagSet) (err error) {
	if f.runTimeText != "" {
		if f.runTime, err = parseRunTime(f.runTimeText); err != nil {
			return err
		}
	} else if f.mode == labAll && (f.chaos || !f.stay) {
		f.runTime = labRunTime
	}
	if f.host == "localhost" {
		f.host = labHost
	}
	if f.mode == labCoordinator && !flags.Changed("port") {
		f.port = labPort
	}
	if !flags.Changed("seed") {
		f.seed = rand.Uint64N(labSeedsMax)
	} else if !f.chaos {
		return errors.New("--seed decides the faults of --chaos: add --chaos")
	}
	if err := f.check(); err != nil {
		return err
	}
	flags.VisitAll(func(flag *pflag.Flag) {
		if f.mode == labAll && flag.Name != "coordinator" && flag.Name != "worker-id" {
			return
		}
		if flag.Changed && !slices.Contains(labModeFlags[f.mode], flag.Name) {
			a.note("note: --%s has no effect with --mode %s", flag.Name, f.mode)
		}
	})
	return nil
}

func (f *labFlags) check() error {
	switch {
	case f.mode != labAll && labModeFlags[f.mode] == nil:
		return fmt.Errorf("--mode: %q is none of all, coordinator, worker", f.mode)
	case f.mode == labWorker && f.coordinator == "":
		return errors.New("--mode worker needs --coordinator, such as http://localhost:8080")
	case f.workers < 1 || f.workers > labWorkersMax:
		return fmt.Errorf("--num-workers %d: a lab has 1 to %d workers", f.workers, labWorkersMax)
	case f.chaos && (f.mode != labAll || f.workers < 2):
		return errors.New("--chaos needs --mode all and at least 2 workers: it takes three nodes to survive the loss of one")
	case !net.ParseIP(f.host).IsLoopback():
		return fmt.Errorf("--host %s: a lab stays on loopback; labmesh up starts a node that other machines can reach", f.host)
	}
	for _, file := range []string{f.dbPath, f.junit, f.logs, f.told.markdown, f.told.page} { // now, and not after a long run
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			return fmt.Errorf("%s is a directory: name a file", file)
		}
		if _, err := os.Stat(filepath.Dir(file)); file != "" && err != nil {
			return fmt.Errorf("cannot write %s: %w", file, err)
		}
	}
	return nil
}

// parseRunTime reads a time with its unit, or a number of seconds.
func parseRunTime(text string) (time.Duration, error) {
	unit := ""
	if strings.Trim(text, "0123456789.") == "" {
		unit = "s"
	}
	d, err := labmesh.ParseDuration(text + unit)
	if err != nil || d < 0 || d > labRunTimeMax {
		return 0, fmt.Errorf("--run-time %s: give a number of seconds or a time such as 90s or 10m, up to %gh", text, labRunTimeMax.Hours())
	}
	return d, nil
}

// labRun is one run of `labmesh lab`.
type labRun struct {
	a       *app
	f       *labFlags
	self    string // this program
	scratch *lab.Scratch
	screen  *labScreen
}

func runLab(ctx context.Context, a *app, f *labFlags) (err error) {
	if runtime.GOOS != "linux" {
		return usagef("labmesh lab needs Linux")
	}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	r := &labRun{a: a, f: f, screen: newLabScreen(a)}
	if r.self, err = os.Executable(); err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	janitor := lab.Janitor{Command: []string{r.self, "lab", "janitor"}, Release: releaseNode}
	if r.scratch, err = janitor.NewScratch(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.scratch.Close()) }()
	switch f.mode {
	case labWorker:
		return r.work(ctx)
	case labCoordinator:
		return r.withMesh(ctx, 1, r.coordinate)
	}
	r.introduce()
	return r.withMesh(ctx, 1+f.workers, r.test)
}

// releaseNode removes the cgroups and the temporary files of a node that will not start again.
func releaseNode(dataDir string) {
	running := filepath.Join(dataDir, datadir.RunningDir)
	if _, err := os.Stat(running); err == nil {
		if pool, err := cgroup.Open(cgroup.Config{Dir: running}); err == nil { // else the node had none either
			_ = pool.Close() // the next node on this machine removes what is left
		}
	}
	worker.ClearTemp(filepath.Join(dataDir, worker.TempName))
}

// again is the command that repeats the run.
func (f *labFlags) again() string {
	line := fmt.Sprintf("labmesh lab --num-workers %d --run-time %g", f.workers, f.runTime.Seconds())
	if f.chaos {
		line += " --chaos --seed " + strconv.FormatUint(f.seed, 10)
	}
	return line
}
