// Package service is what a node that holds the log does for its users: what the HTTP
// API and light workers ask of it, in parts by subject. Each part has what it needs.
package service

import (
	"context"
	"log/slog"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/node/attempts"
	"github.com/labmesh/labmesh/node/files"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/ledger"
	"github.com/labmesh/labmesh/node/vault"
	"github.com/labmesh/labmesh/security"
)

// Config is what the service of a node is made of.
type Config struct {
	Log      Log
	Mesh     labmesh.MeshID
	Host     *mesh.Host
	Members  func() []labmesh.Member // as far as this node knows them
	Ledger   *ledger.Ledger
	Files    *files.Files
	Vault    *vault.Vault
	Attempts *attempts.Attempts
	Webhooks httpapi.Webhooks
	Upgrades httpapi.Upgrades
	Logger   *slog.Logger

	// Heard is when a light worker that is attached to this node was last heard of, and what it was doing.
	Heard func(labmesh.WorkerID) (at time.Time, doing *labmesh.Metrics, here bool)
	// Look has a node look at its machine again, and returns what has changed.
	Look func(context.Context, labmesh.NodeID) ([]string, error)
	// Lend has a node do what the owner of its machine says.
	Lend func(context.Context, labmesh.NodeID, api.LendRequest) (api.LendReply, error)
	Self Self

	DataDir, LedgerFile string // whose size is shown; "" for no word of it
}

// Self is what a node says of itself.
type Self struct {
	Version   string
	Feature   int       // the feature level that it knows
	Discovery []string  // the ways in which it finds others
	Warning   string    // of how its HTTP API is reached; "" for none
	Began     time.Time // when it started
}

// Service is all that the HTTP API asks of a node that holds the log, in parts by subject.
type Service struct {
	*Keys
	*Invites
	*secrets
	*Tasks
	*submits
	*division
	*projects
	*resources
	*schedules
	*sweeps
	*logs
	*outputs
	*Mesh
	*Workers
	*Records
	*backups
	*retention
	httpapi.Webhooks
	httpapi.Upgrades
}

var _ httpapi.Service = (*Service)(nil)

// New makes the parts.
func New(c Config) *Service {
	log := c.Log
	s := &Service{
		Webhooks: c.Webhooks, Upgrades: c.Upgrades,
		Keys:      &Keys{log: log, mesh: c.Mesh, vault: c.Vault, logger: c.Logger, replays: security.NewReplays(time.Now())},
		projects:  &projects{log: log},
		resources: &resources{log: log}, schedules: &schedules{log: log}, sweeps: &sweeps{log: log},
		Invites: &Invites{log: log, mesh: c.Mesh, host: c.Host},
		secrets: &secrets{log: log, vault: c.Vault},
		Workers: &Workers{log: log, host: c.Host, light: c.Heard},
		backups: &backups{log: log, host: c.Host, ledger: c.Ledger, vault: c.Vault, version: c.Self.Version, logger: c.Logger},
	}
	s.Tasks = &Tasks{log: log, ledger: c.Ledger, workers: s.Workers}
	s.submits = &submits{log: log, ledger: c.Ledger, files: c.Files, secrets: s.secrets, logger: c.Logger}
	s.division = &division{log: log, tasks: s.Tasks, attempts: c.Attempts}
	s.outputs = &outputs{files: c.Files, tasks: s.Tasks, logger: c.Logger}
	s.logs = &logs{log: log, host: c.Host, members: c.Members, tasks: s.Tasks, outputs: s.outputs, attempts: c.Attempts}
	s.Mesh = &Mesh{log: log, mesh: c.Mesh, host: c.Host, members: c.Members, ledger: c.Ledger, look: c.Look, lend: c.Lend, self: c.Self, disk: &diskUse{dir: c.DataDir, ledger: c.LedgerFile}}
	s.Records = &Records{log: log, ledger: c.Ledger, workers: s.Workers}
	s.retention = &retention{log: log, ledger: c.Ledger, trail: s.Records, logger: c.Logger}
	return s
}
