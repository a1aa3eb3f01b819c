package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/consensus"
	"github.com/labmesh/labmesh/node/gateway"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/leader"
	"github.com/labmesh/labmesh/node/leaf"
	"github.com/labmesh/labmesh/node/ledger"
	"github.com/labmesh/labmesh/node/rpc"
	"github.com/labmesh/labmesh/node/service"
	"github.com/labmesh/labmesh/node/telemetry"
	"github.com/labmesh/labmesh/node/vault"
	"github.com/labmesh/labmesh/node/webhooks"
	"github.com/labmesh/labmesh/store/duckdb"
	"github.com/labmesh/labmesh/web"
)

// handOverTimeout is how long leadership may take to pass on before this node leaves.
const handOverTimeout = 2 * time.Second

// replicaNode is what a node has that holds a copy of the log.
type replicaNode struct {
	members *members
	replica *consensus.Replica
	ledger  *ledger.Ledger
	vault   *vault.Vault
	leader  *leader.Leader
	hooks   *webhooks.Webhooks
	service *service.Service
	audit   *service.Auditor
	gateway *gateway.Gateway // for light workers
	door    httpapi.Door
	metrics *telemetry.Metrics
	tracer  *telemetry.Tracer // nil without a collector
	logger  *slog.Logger
}

// openReplica opens the ledger and the log, and makes what works with them. It leaves nothing open on error.
func openReplica(ctx context.Context, n *Node) (_ *replicaNode, err error) {
	cfg, host := n.cfg, n.members.host
	r := &replicaNode{members: n.members, metrics: telemetry.NewMetrics(), logger: cfg.Logger}
	if cfg.Traces.URL != "" {
		r.tracer = telemetry.NewTracer(cfg.Traces, n.Mesh(), cfg.Version, cfg.Logger)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	if r.ledger, err = ledger.Open(ctx, cfg.Parts.Backend, duckdb.Config{Path: cfg.DBPath, Check: cfg.Children.LedgerCheck, Apart: cfg.Children.LedgerApart, Logger: cfg.Logger}); err != nil {
		return nil, err
	}
	if r.replica, err = consensus.Open(ctx, consensus.Config{
		ID: host.ID(), Dir: cfg.DataDir, Disk: cfg.Parts.Log, Found: n.members.id().Founder, Profile: cfg.Log.Profile,
		Raft: host.Streams(rpc.RaftProtocol).CloseOnSilence(), Forward: host.Streams(rpc.ForwardProtocol),
		Ledger: r.ledger, Timings: r.metrics, Logger: cfg.Logger,
	}); err != nil {
		return nil, err
	}
	n.members.follow(r.replica)
	r.leader = leader.New(leader.Config{Replica: r.replica, Roster: host, MaxReplicas: cfg.Log.MaxReplicas, Feature: cfg.feature(), LeaseLost: r.metrics.LeaseLost, Logger: cfg.Logger})
	n.upgrader = newUpgrader(n)
	if r.vault, err = vault.Open(vault.Config{
		Dir: n.dir, Self: host.ID(), Streams: host.Streams(rpc.SealProtocol), Peers: n.members.otherReplicas, Replica: r.replica, Logger: cfg.Logger,
	}); err != nil {
		return nil, err
	}
	r.hooks = webhooks.New(webhooks.Config{Log: r.replica, Ledger: r.ledger, Sealer: r.vault, Transport: cfg.Parts.Webhooks, Version: cfg.Version, Logger: cfg.Logger})
	log := service.Log{Replica: r.replica, CaughtUp: n.arrival.caughtUp.Load}
	r.service = service.New(service.Config{
		Log: log, Mesh: n.Mesh(), Host: host, Members: n.members.list, Ledger: r.ledger, Files: n.files, Vault: r.vault, Attempts: n.attempts, Logger: cfg.Logger,
		Heard: func(id labmesh.WorkerID) (time.Time, *labmesh.Metrics, bool) { return r.gateway.Heard(id) }, Look: n.lookAt, Lend: owners{host, n.local.Load}.say,
		Self:    service.Self{Version: cfg.Version, Feature: cfg.feature(), Discovery: cfg.ways(), Warning: n.API.inTheClear(), Began: n.began},
		DataDir: cfg.DataDir, LedgerFile: cfg.DBPath, Webhooks: r.hooks, Upgrades: n.upgrader,
	})
	r.gateway = gateway.New(gateway.Config{
		Node: host.ID(), Mesh: service.NewLightMesh(log, host.ID(), cfg.DataDir, n.files), Guard: service.LightGuard{Keys: r.service.Keys}, NewID: service.NewID, Logger: cfg.Logger,
	})
	r.audit = service.NewAuditor(n.dir, host.ID(), r.replica, cfg.Logger)
	door, err := httpapi.New(httpapi.Config{
		Extra: http.HandlerFunc(r.besides), Service: r.service, Auditor: r.audit, Logger: cfg.Logger, Version: cfg.Version, Mesh: n.Mesh(),
		LoopbackOnly: cfg.API.loopback(), Collectors: slices.Concat(n.collectors(), r.collectors(), r.hooks.Collectors()),
	})
	if err != nil {
		return r, err
	}
	r.door = door
	return r, nil
}

// link links this node's own worker to the mesh.
func (r *replicaNode) link() replicaLink { return replicaLink{r.replica, r.vault, r.members} }

// besides answers what the API has no route for.
func (r *replicaNode) besides(w http.ResponseWriter, req *http.Request) {
	switch {
	case gateway.Serves(req):
		r.gateway.ServeHTTP(w, req)
		return
	case web.Serves(req):
		var elsewhere []string
		for _, other := range r.service.Neighbours() {
			elsewhere = append(elsewhere, other.URL)
		}
		web.Serve(w, req, elsewhere)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusNotFound)
	_, _ = io.WriteString(w, `{"error":"There is nothing at this path","reason":"not_found"}`) // a client that has left needs no answer
}

// lead does what only the leader does, whenever this node is the leader.
func (r *replicaNode) lead(ctx context.Context) error {
	return r.replica.WhileLeader(ctx, func(ctx context.Context) error {
		began := r.replica.Now()
		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() error { return r.watch(ctx) })
		g.Go(func() error { return r.leader.Lead(ctx, began) })
		g.Go(func() error { return r.vault.Lead(ctx) })
		g.Go(func() error { return r.service.KeepTokenKeys(ctx) })
		g.Go(func() error { return r.service.KeepRetention(ctx) })
		g.Go(func() error { return r.hooks.Lead(ctx) })
		return g.Wait()
	})
}

// handOver passes leadership on when the node stops, so that nobody has to
// notice its absence first.
func (r *replicaNode) handOver(ctx context.Context) error {
	<-ctx.Done()
	if s := r.replica.Status(); s.Role != "leader" || len(s.Voters) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handOverTimeout)
	defer cancel()
	if err := r.replica.Membership.TransferLeadership(ctx); err != nil {
		r.logger.WarnContext(ctx, "leadership not passed on; the others elect a leader", "err", err)
	}
	return nil
}

func (r *replicaNode) serveLeases(ctx context.Context) error {
	return r.leader.ServeLeases(ctx, r.members.host.Streams(rpc.LeaseProtocol))
}

func (r *replicaNode) serveLedger(ctx context.Context) error {
	return r.ledger.Serve(ctx, r.members.host.Streams(rpc.LedgerProtocol))
}

// fillLedger fetches rows that the ledger lacks from replicas that are there.
func (r *replicaNode) fillLedger(ctx context.Context) error {
	return r.ledger.Fill(ctx, r.members.host.Streams(rpc.LedgerProtocol), func() []labmesh.NodeID {
		return slices.DeleteFunc(r.members.otherReplicas(), func(id labmesh.NodeID) bool { return !r.members.host.Alive(id) })
	})
}

// serveLeaves tells leaves what their workers hold, and proposes what they say.
func (r *replicaNode) serveLeaves(ctx context.Context) error {
	l, err := r.members.host.Streams(rpc.LeafProtocol).Listen()
	if err != nil {
		return err
	}
	s := leaf.Server{Replica: r.replica, Value: r.vault.Value, Replicas: r.members.replicas, Trees: r.members.trees, Logger: r.logger}
	return s.Serve(ctx, l)
}

// serveLeafHTTP answers HTTP requests that leaves pass on. Their senders show who they are by a key, as at the HTTP address.
func (r *replicaNode) serveLeafHTTP(ctx context.Context) error {
	l, err := r.members.host.Streams(rpc.HTTPProtocol).Listen()
	if err != nil {
		return err
	}
	srv := httpapi.NewServer(r.door, r.logger)
	srv.Handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set(httpapi.ReplicaHeader, string(r.members.host.ID()))
		r.door.ServeHTTP(w, req)
	})
	return serveUntil(ctx, srv, func() error { return srv.Serve(l) })
}

// Close closes the log and the ledger. It is safe twice.
func (r *replicaNode) Close() (err error) {
	if r.replica != nil {
		err = r.replica.Close()
	}
	if r.ledger != nil {
		err = errors.Join(err, r.ledger.Close())
	}
	return err
}
