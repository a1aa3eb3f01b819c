package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/cmd/internal/workcmd"
	"github.com/labmesh/labmesh/consensus"
	"github.com/labmesh/labmesh/machine/probe"
	"github.com/labmesh/labmesh/machine/speed"
	"github.com/labmesh/labmesh/node"
	"github.com/labmesh/labmesh/node/telemetry"
	"github.com/labmesh/labmesh/scheduler"
)

// readyPatience is how long a node may take to be ready before it says what it waits for, and from time to time after that.
const readyPatience = 10 * time.Second

// upFlags are the flags of `labmesh up` as they are given.
type upFlags struct {
	cfg      node.Config
	worker   string
	tags     map[string]string
	counted  []string
	declared declaredFlag
	level    string
	format   string
	profile  string
	file     string
	noInvite bool
	leaf     bool
	noGauge  bool
	onStop   string
	otlp     string

	blobCache string
	preflight bool
	powers    workcmd.PowerFlags
}

func newUpCommand(a *app) *cobra.Command {
	f := &upFlags{}
	cmd := &cobra.Command{
		Use:   "up [--join -]",
		Short: "Run this machine's node",
		Long: `Run this machine's node in the foreground. With an empty data dir and no --join
it founds a new mesh; with --join it comes into the mesh of the invite; with a data
dir that was used before it resumes where it was.

When it serves it prints one line on stdout,
  labmesh ready <api-url> node=<id> mesh=<id> role=<role>
and the command for the next machine with an invite: the same at each start until it
is used up or a day old.

An invite is a secret. --join - asks for it, or reads a line of stdin; --join @FILE reads
a file. As an argument it is there for all on the machine to see until labmesh has
blanked it, and stays in the history of the shell. A node that is in the mesh already needs none;
given one, it looks for the mesh at the addresses in it.

Ctrl-C ends running attempts, hands them back to the mesh, passes leadership on and
leaves. After SIGTERM, or kill -9, what runs goes on for 6 seconds (on Linux): a node
that is started again by then takes it up, and nothing is lost. --on-stop stop ends
attempts after SIGTERM too, --on-stop keep lets them go on also after Ctrl-C.

Tasks run as the user who runs the node, and may do what that user may. A node that runs
as root can have them run as another (--task-user).`,
		Example: `  labmesh up                                  # found a mesh, or resume
  labmesh up --join -                         # join one: asks for the invite
  ssh lab1 labmesh invite | labmesh up --join -
  labmesh up --data-dir /srv/labmesh --port 9000 --slots 4 --tag site=lab-2
  sudo labmesh up --data-dir /var/lib/labmesh --task-user lab   # tasks run as lab
  labmesh up --on-stop keep                   # a restart never ends what runs
  labmesh up --config /etc/labmesh.yaml       # the same names, as YAML`,
		Args: args(cobra.NoArgs, "it takes no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error { return runUp(cmd, a, f) },
	}
	fl := cmd.Flags()
	fl.StringVar(&f.cfg.API.Host, "host", "127.0.0.1", "`address` of the HTTP API; on another than loopback it speaks TLS, by a certificate of its own whose fingerprint is in the printed URL")
	fl.IntVar(&f.cfg.API.Port, "port", 8080, "`port` of the HTTP API; 0 picks one")
	fl.StringVar(&f.cfg.DBPath, "db-path", "", "the ledger `file` (default <data-dir>/ledger.duckdb)")
	fl.StringArrayVar(&f.cfg.Net.MeshListen, "mesh-listen", nil, "`multiaddr` for other nodes; may be repeated (default /ip4/0.0.0.0/tcp/4080)")
	fl.StringArrayVar(&f.cfg.Net.Join, "join", nil, "`invite` into a mesh; - reads it from stdin, @FILE from a file; may be repeated, the first that opens counts")
	fl.StringSliceVar(&f.cfg.Net.Discovery, "discovery", node.Ways(), "`ways` of finding other nodes: invite (the addresses in it), book (where they were last), mdns (multicast on the local network), dht (a table among members); or none")
	fl.StringVar(&f.cfg.Hostname, "hostname", "", "`name` of this machine (default its host name)")
	fl.StringVar(&f.worker, "worker-id", "", "`id` of this node's worker (default derived from the node's key)")
	fl.IntVar(&f.cfg.Work.Slots, "slots", 0, "how many tasks of one CPU run at a time (default one for each core)")
	fl.BoolVar(&f.cfg.Work.NoWork, "no-work", false, "take no tasks on this machine")
	fl.Var((*tagsFlag)(&f.tags), "tag", "`key=value` that tasks may ask for; may be repeated")
	fl.StringArrayVar(&f.counted, "resource", nil, "`NAME=COUNT` of something countable that tasks may take here, e.g. board=2; may be repeated")
	fl.Var(&f.declared, "declare", "a `device` that this machine has, whatever is found: cuda:name=NVIDIA T4,memory_gb=16,compute=7.5; may be repeated")
	f.powers.Add(fl)
	addLendFlags(fl, &f.cfg.Work.Lending)
	fl.StringVar(&f.blobCache, "blob-cache", "", "how much `SIZE` bundles and artifacts may take on this disk, e.g. 50GiB (default 10GiB, or a tenth of a smaller disk)")
	fl.IntVar(&f.cfg.Log.MaxReplicas, "max-replicas", consensus.MaxReplicas, "how many nodes of the mesh hold a copy of its log; those that join beyond are leaves, which work without one")
	fl.BoolVar(&f.leaf, "leaf", false, "join without a copy of the log, even where the mesh has room for one; --leaf=false makes a leaf take one")
	fl.StringVar(&f.profile, "raft-profile", "fast", "`profile` of the timeouts between nodes: fast, or wan for long lines and saturated machines")
	fl.StringVar(&f.cfg.API.TLSCert, "tls-cert", "", "certificate `file` for the HTTP API")
	fl.StringVar(&f.cfg.API.TLSKey, "tls-key", "", "key `file` for the HTTP API")
	fl.BoolVar(&f.cfg.API.InsecureHTTP, "insecure-http", false, "let others reach the HTTP API without TLS: whoever listens on the network then reads API keys")
	fl.StringVar(&f.level, "log-level", "info", "debug, info, warn or error")
	fl.StringVar(&f.format, "log-format", "text", "text or json")
	fl.StringVar(&f.otlp, "otlp-endpoint", "", "`URL` of an OpenTelemetry collector (OTLP over HTTP) that gets a trace of each task (default $OTEL_EXPORTER_OTLP_ENDPOINT)")
	fl.StringVar(&f.file, "config", "", "YAML `file` with any of these flags by name")
	fl.StringVar(&f.onStop, "on-stop", onStopAuto, "what becomes of running attempts: stop, keep, or auto (SIGTERM keeps them, Ctrl-C stops them)")
	fl.BoolVar(&f.noGauge, "no-calibrate", false, "do not measure how fast this machine is; else it is, some seconds a day while nothing runs here")
	fl.BoolVar(&f.noInvite, "no-invite", false, "mint and print no invite at start")
	fl.BoolVar(&f.preflight, preflightFlag, false, "check the flags and the config file, print the version as JSON, and start no node")
	return cmd
}

// declaredFlag are devices that the person at the machine declares. In one value, as
// in the environment, there may be several with semicolons between.
type declaredFlag []labmesh.Device

func (f *declaredFlag) String() string { return "" }

// Type names the values for pflag.
func (f *declaredFlag) Type() string { return "device" }

// Set adds devices.
func (f *declaredFlag) Set(value string) error {
	for s := range strings.SplitSeq(value, ";") {
		d, err := probe.ParseDeclared(s)
		if err != nil {
			return err
		}
		*f = append(*f, d)
	}
	return nil
}

func runUp(cmd *cobra.Command, a *app, f *upFlags) error {
	cli.ForgetSecrets()
	if err := flagsFromFile(cmd, f.file); err != nil {
		return usageError{err}
	}
	cfg, err := f.config(a)
	if err != nil {
		return usageError{err}
	}
	cli.WarnShown(a.err, "join", cfg.Net.Join...)
	if cfg.Net.Join, err = readInvites(cmd.Context(), a, cfg.Net.Join, node.IsMember(cfg.DataDir)); err != nil {
		return err
	}
	if cfg.Work.Slots < 0 {
		return usagef("--slots %d: it is 1 or more, or 0 for one for each core; --no-work takes no tasks", cfg.Work.Slots)
	}
	if f.preflight {
		return a.printJSON(preflight{Version: cfg.Version, Feature: labmesh.Feature})
	}
	if cmd.Flags().Changed("leaf") {
		cfg.Log.Leaf = &f.leaf
	}
	if !cfg.Work.NoWork {
		workcmd.EnterScope(cmd.Context(), cfg.DataDir, keeperOf(cfg.DataDir))
	}
	noCores()
	if cfg.Work.Powers.User != nil || cfg.DBPath != "" && runtime.GOOS == "linux" {
		// Others may pass where the node writes: the data dir of one with a user for tasks, or the ledger's directory. So
		// what it writes is closed by itself. Tasks have the umask that it was started with; only Linux can have that apart.
		mask := unix.Umask(0o077)
		cfg.Work.Umask = &mask
	}
	return runNode(cmd.Context(), a, f, cfg)
}

// runNode runs a node until signalled ends. When the node is asked to restart, the binary on disk replaces this process.
func runNode(signalled context.Context, a *app, f *upFlags, cfg node.Config) error {
	ctx, cancel := context.WithCancelCause(signalled)
	defer cancel(nil)
	program, err := newNodeProgram(cancel)
	if err != nil {
		return err
	}
	restarts := func() bool { return errors.Is(context.Cause(ctx), errRestart) && signalled.Err() == nil }
	cfg.Program = program
	cfg.Work.KeepOnStop = func() bool { return restarts() || f.keeps(context.Cause(signalled)) }
	reapKeeper(cfg.DataDir)
	n, err := node.Open(signalled, cfg)
	if err != nil {
		return err
	}
	program.remember(cfg, n.API.URL())
	defer context.AfterFunc(signalled, func() { a.note("%s", f.sayStop(n, context.Cause(signalled))) })()
	var beside sync.WaitGroup
	beside.Go(func() { tellReady(ctx, a, n, !f.noInvite); tellPage(ctx, a, n, cfg.DataDir) })
	beside.Go(func() { onHangup(ctx, n.Recheck) })
	if _, set := a.lookup("GOGC"); !set {
		beside.Go(func() { paceGC(ctx) })
	}
	err = n.Run(ctx)
	cancel(nil)
	beside.Wait()
	if err = errors.Join(err, n.Close()); !restarts() {
		return err
	}
	a.explain(err) // the next start recovers from an untidy stop
	if cfg.Work.Umask != nil {
		unix.Umask(*cfg.Work.Umask) // the next start takes it for its tasks
	}
	return program.exec()
}

// noCores has what the node starts leave no core dumps, unless it asks for them
// itself (ulimit -c).
func noCores() {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CORE, &l) == nil {
		l.Cur = 0
		_ = unix.Setrlimit(unix.RLIMIT_CORE, &l) // to lower it is everybody's right
	}
}

// config turns flags into the node's configuration.
func (f *upFlags) config(a *app) (node.Config, error) {
	cfg := f.cfg
	cfg.DataDir = a.dataDir
	if cfg.DataDir == "" {
		cfg.DataDir = client.DefaultDataDir(a.getenv)
	}
	cfg.Work.WorkerID, cfg.Work.Tags, cfg.Work.Declared, cfg.Version = labmesh.WorkerID(f.worker), f.tags, f.declared, version()
	var err error
	if cfg.Work.Powers, err = f.powers.Parse(); err != nil {
		return cfg, err
	}
	if cfg.Work.Resources, err = counts("resource", f.counted); err != nil {
		return cfg, err
	}
	switch f.profile {
	case "fast":
		cfg.Log.Profile = consensus.Fast
	case "wan":
		cfg.Log.Profile = consensus.WAN
	default:
		return cfg, fmt.Errorf("--raft-profile: %q is none of fast, wan", f.profile)
	}
	if f.blobCache != "" {
		n, err := humanize.ParseBytes(f.blobCache)
		if err != nil || n > math.MaxInt64 {
			return cfg, fmt.Errorf("--blob-cache: %q is no size: write it as 50GiB", f.blobCache)
		}
		cfg.BlobCache = max(int64(n), 1) // 0 would be the default
	}
	switch f.onStop {
	case onStopStop, onStopKeep, onStopAuto:
	default:
		return cfg, fmt.Errorf("--on-stop: %q is none of stop, keep, auto", f.onStop)
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(f.level)); err != nil {
		return cfg, fmt.Errorf("--log-level: %q is none of debug, info, warn, error", f.level)
	}
	switch opts := (&slog.HandlerOptions{Level: level}); f.format {
	case "text":
		cfg.Logger = slog.New(slog.NewTextHandler(a.err, opts))
	case "json":
		cfg.Logger = slog.New(slog.NewJSONHandler(a.err, opts))
	default:
		return cfg, fmt.Errorf("--log-format: %q is none of text, json", f.format)
	}
	if cfg.Traces, err = telemetry.FindEndpoint(f.otlp, a.getenv); err != nil {
		if f.otlp != "" {
			return cfg, fmt.Errorf("--otlp-endpoint: %w", err)
		}
		a.note("note: no traces are sent: %v", err) // the variables may be meant for another program
	}
	self, err := os.Executable()
	if err != nil {
		return cfg, fmt.Errorf("find this program: %w", err)
	}
	cfg.Children.Keeper = []string{self, internalCommand, keeperCommand}
	cfg.Children.Sandbox = []string{self, internalCommand, sandboxCommand}
	cfg.Children.GPUStates = []string{self, internalCommand, statesCommand}
	cfg.Children.BuiltIn = []string{self, internalCommand, runnerCommand}
	cfg.Children.GPUChild = probe.Child(self, internalCommand, gpuCommand)
	if !f.noGauge {
		cfg.Children.Calibrate = speed.Child(self, internalCommand, calibrateCommand)
	}
	cfg.Children.LedgerApart = []string{self, internalCommand, queryCommand}
	cfg.Children.LedgerCheck = func(ctx context.Context, path string) error {
		out, err := exec.CommandContext(ctx, self, internalCommand, ledgerCommand, path).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
		}
		return nil
	}
	return cfg, cfg.Validate()
}

// What --on-stop takes.
const (
	onStopStop = "stop"
	onStopKeep = "keep"
	onStopAuto = "auto"
)

// keeps reports whether what runs goes on when the node stops for a reason: as
// signal.NotifyContext gives it, or nil when no signal asked for it.
func (f *upFlags) keeps(why error) bool {
	if f.onStop == onStopAuto {
		return why == nil || !strings.HasPrefix(why.Error(), os.Interrupt.String())
	}
	return f.onStop == onStopKeep
}

// sayStop says in a line what becomes of what runs.
func (f *upFlags) sayStop(n *node.Node, why error) string {
	running := n.Running()
	switch {
	case running == 0:
		return "labmesh: stopping; nothing runs here"
	case f.keeps(why) && n.Keeps():
		return fmt.Sprintf("labmesh: stopping; the attempts running here (%d) go on for %s, and are taken up if the node is started again by then (--on-stop stop ends them)", running, scheduler.Lease)
	}
	return fmt.Sprintf("labmesh: stopping; the attempts running here (%d) are ended and handed back (--on-stop keep lets them go on for a restart)", running)
}

// tellReady prints the ready line and the invite once the node serves.
func tellReady(ctx context.Context, a *app, n *node.Node, invite bool) {
	if !awaitReady(ctx, a, n) {
		return
	}
	st := n.Status(ctx)
	fmt.Fprintf(a.out, "labmesh ready %s node=%s mesh=%s role=%s\n", n.API.URL(), st.Node, st.Mesh, st.Role)
	for _, w := range st.Warnings {
		a.note("note: %s", w)
	}
	if len(st.Voters) > 1 {
		a.note("note: voters: %s", votersSay(st))
	}
	if !invite || n.Leaf() || n.Role() != labmesh.RoleNode {
		return
	}
	inv, err := n.StandingInvite(ctx)
	if err != nil {
		if ctx.Err() == nil {
			a.note("no invite minted: %v; get one with: labmesh invite", err)
		}
		return
	}
	fmt.Fprintf(a.out, "on the next machine: labmesh up --join -   then paste: %s\n", inv)
	noteLocal(a, inv)
}

// awaitReady waits until n is ready, and says from time to time what keeps it from that. It reports false when ctx ends before.
func awaitReady(ctx context.Context, a *app, n *node.Node) bool {
	late := time.NewTicker(readyPatience)
	defer late.Stop()
	said := ""
	for {
		select {
		case <-n.Ready():
			return true
		case <-ctx.Done():
			return false
		case <-late.C:
			if why := strings.Join(n.Status(ctx).Warnings, "\n  "); why != said {
				said = why
				a.note("not ready yet: %s", why)
			}
		}
	}
}
