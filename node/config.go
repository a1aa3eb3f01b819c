package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/consensus"
	"github.com/labmesh/labmesh/machine/quiet"
	"github.com/labmesh/labmesh/machine/speed"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/node/telemetry"
	"github.com/labmesh/labmesh/node/upgrade"
	"github.com/labmesh/labmesh/runner"
	"github.com/labmesh/labmesh/store"
	"github.com/labmesh/labmesh/worker"
)

// Config says how a node runs. DataDir and Logger must be set.
type Config struct {
	DataDir   string
	DBPath    string // the ledger; in DataDir when ""
	BlobCache int64  // bytes of bundles and outputs that are kept here; 0 means 10 GiB, or a tenth of a smaller disk
	Hostname  string
	Version   string
	Logger    *slog.Logger

	API      APIConfig
	Net      NetConfig
	Log      LogConfig
	Work     WorkConfig
	Children Children
	Traces   telemetry.Endpoint // where the node sends traces of tasks while it leads
	Program  upgrade.Program    // restarts the node for `labmesh upgrade`; may be nil

	// Parts replaces parts of the node, for meshes in memory and virtual time.
	Parts Parts
}

// APIConfig says where the HTTP API is.
type APIConfig struct {
	Host    string
	Port    int    // 0 picks one
	TLSCert string // without, a node that others can reach shows a certificate of its own making
	TLSKey  string
	// InsecureHTTP has others reach the HTTP API without TLS.
	InsecureHTTP bool
}

// NetConfig says how the node and others find each other.
type NetConfig struct {
	MeshListen []string // multiaddrs; the mesh's default when empty
	// Join are invites, tried in order. A node that is in the mesh already looks for it at their addresses.
	Join []string
	// Discovery is how other nodes are found: some of [Ways], or none; nil means all.
	Discovery []string
}

// LogConfig says who holds the log.
type LogConfig struct {
	MaxReplicas int
	// Leaf says whether the node holds no copy of the log even where the mesh has
	// room for one more; nil leaves it as it was, and to the mesh when the node joins.
	Leaf    *bool
	Profile consensus.Profile
}

// WorkConfig says what tasks find here.
type WorkConfig struct {
	WorkerID labmesh.WorkerID
	Slots    int // 0 means one for each core
	NoWork   bool
	Tags     map[string]string
	// Resources are countable things that tasks may take, by name.
	Resources map[string]int
	Powers    runner.Powers    // what tasks may do here
	Umask     *int             // of tasks; nil means the node's
	Declared  []labmesh.Device // that the person at the machine says it has; see probe.ParseDeclared
	Lending   Lending          // when this machine works for the mesh
	// KeepOnStop says, when the node stops, whether what runs shall go on; nil means never.
	KeepOnStop func() bool
}

// Children are how this program is run to do something in a process of its own. What is missing is not done.
type Children struct {
	// Keeper keeps programs running while the node is away; see process.Config. Without it they end with the node.
	Keeper []string
	// Sandbox plays the parts of a sandbox; see sandbox.Box.
	Sandbox []string
	// BuiltIn measures with the built-in engine; run or probe is added.
	BuiltIn []string
	// GPUChild asks the GPU driver; see probe.Config.
	GPUChild func(ctx context.Context) ([]byte, error)
	// GPUStates asks it again and again; see probe.OpenGPUs.
	GPUStates []string
	// Calibrate measures how fast the machine is, given the data dir and the machine's memory in bytes; see speed.Child.
	Calibrate func(ctx context.Context, dir string, memory int64) (speed.Result, error)
	// LedgerCheck tries a ledger file; see duckdb.Config.
	LedgerCheck func(ctx context.Context, path string) error
	// LedgerApart answers SQL; see duckdb.Config.
	LedgerApart []string
}

// Parts are what a node uses in place of parts of its own. Zero fields stand for its own.
type Parts struct {
	Libp2p       host.Host
	Backend      store.Backend
	Log          consensus.Disk
	Runners      map[labmesh.Kind]worker.Runner
	Suites       worker.Runner // of suites, beside the usual runners
	Capabilities *labmesh.Capabilities
	GPUs         func() quiet.GPUs // starts what says how the GPUs are
	Webhooks     http.RoundTripper // carries the requests of webhooks
	NoHTTP       bool
	NoDiscovery  bool                 // neither mDNS nor DHT
	Uptime       func() time.Duration // of the machine, with the time that it slept
	// CalibrateEvery is how often the machine is measured, where it is; 0 means each day.
	CalibrateEvery time.Duration
	Feature        int // the feature level that the node says it knows, as an older build would; 0 means that of this build
}

// The ways in which a node finds others. Members that are reached tell of the others in any case.
const (
	byInvite = "invite" // at the addresses in the invites that it is given
	byBook   = "book"   // where they were last reached, as its data dir has it
	byMDNS   = "mdns"   // by multicast on the local network
	byDHT    = "dht"    // by a distributed table among the members
	byNone   = "none"
)

// Ways are the ways in which a node finds others.
func Ways() []string { return []string{byInvite, byBook, byMDNS, byDHT} }

// finds reports whether the node finds others in one of those ways.
func (c Config) finds(way string) bool {
	return c.Net.Discovery == nil || slices.Contains(c.Net.Discovery, way)
}

// ways are the ways of finding others that the node uses. One that listens on loopback alone has
// nothing to say on the local network.
func (c Config) ways() []string {
	local := len(c.Net.MeshListen) > 0 && !slices.ContainsFunc(c.Net.MeshListen, func(addr string) bool { return !mesh.Local(addr) })
	return slices.DeleteFunc(Ways(), func(way string) bool { return !c.finds(way) || way == byMDNS && local })
}

// feature is the feature level that the node knows.
func (c Config) feature() int {
	if c.Parts.Feature > 0 {
		return c.Parts.Feature
	}
	return labmesh.Feature
}

// workerID is the id of the worker of a node.
func (c Config) workerID(node labmesh.NodeID) labmesh.WorkerID {
	if c.Work.WorkerID != "" {
		return c.Work.WorkerID
	}
	return labmesh.WorkerID("w-" + string(node[max(0, len(node)-8):]))
}

func (c Config) withDefaults() Config {
	if c.API.Host == "" {
		c.API.Host = "127.0.0.1"
	}
	if abs, err := filepath.Abs(c.DataDir); err == nil && c.DataDir != "" {
		c.DataDir = abs // programs run elsewhere, from files in it
	}
	if c.DBPath == "" {
		c.DBPath = filepath.Join(c.DataDir, datadir.LedgerFile)
	}
	if c.Hostname == "" {
		c.Hostname, _ = os.Hostname() // a node without a name is still a node
	}
	if c.Work.Slots <= 0 {
		c.Work.Slots = runtime.NumCPU()
	}
	if len(c.Work.Lending.KeepFree) > 0 {
		c.Work.Powers.HideDevices = true // else tasks that ask for none would see them
	}
	c.Work.Powers.User = c.Work.Powers.User.LodgedIn(c.DataDir)
	if c.Log.Profile == (consensus.Profile{}) {
		c.Log.Profile = consensus.Fast
	}
	if c.Log.MaxReplicas <= 0 {
		c.Log.MaxReplicas = consensus.MaxReplicas
	}
	return c
}

// Validate says what is wrong with c, naming the flag.
func (c Config) Validate() error {
	switch {
	case c.DataDir == "":
		return labmesh.RefuseField("data-dir", "--data-dir: it must not be empty")
	case !utf8.ValidString(c.Hostname):
		return labmesh.RefuseField("hostname", "--hostname: %q is not UTF-8", c.Hostname)
	case c.API.Port < 0 || c.API.Port > 65535:
		return labmesh.RefuseField("port", "--port: %d is no port; 0 picks one", c.API.Port)
	case (c.API.TLSCert == "") != (c.API.TLSKey == ""):
		return labmesh.RefuseField("tls-cert", "--tls-cert and --tls-key belong together: give both or neither")
	case c.API.InsecureHTTP && c.API.TLSCert != "":
		return labmesh.RefuseField("insecure-http", "--insecure-http and --tls-cert contradict each other: give one of them")
	case c.BlobCache < 0 || c.BlobCache > 0 && c.BlobCache < blobCacheMin:
		return labmesh.RefuseField("blob-cache", "--blob-cache: %d bytes is too little: give it %d MiB or more", c.BlobCache, blobCacheMin>>20)
	case slices.ContainsFunc(c.Net.Discovery, func(way string) bool { return way != byNone && !slices.Contains(Ways(), way) }):
		return labmesh.RefuseField("discovery", "--discovery: %q is none of %s; or none, alone", strings.Join(c.Net.Discovery, ","), strings.Join(Ways(), ", "))
	case len(c.Net.Discovery) > 1 && slices.Contains(c.Net.Discovery, byNone):
		return labmesh.RefuseField("discovery", "--discovery: none stands alone")
	case c.Log.MaxReplicas < 1:
		return labmesh.RefuseField("max-replicas", "--max-replicas: %d is less than 1", c.Log.MaxReplicas)
	case strings.ContainsAny(string(c.Work.WorkerID), " \t\n/"):
		return labmesh.RefuseField("worker-id", "--worker-id: %q holds a blank or a slash", c.Work.WorkerID)
	}
	if refused := api.ValidateResources("resource", c.Work.Resources); refused != nil {
		return refused
	}
	return nil
}

// blobCacheMin is the least that is of use: room for a few chunks of a few trees.
const blobCacheMin = 64 << 20

// loopback reports whether only this machine can reach the HTTP API.
func (a APIConfig) loopback() bool {
	ip := net.ParseIP(a.Host)
	return a.Host == "localhost" || ip != nil && ip.IsLoopback()
}
