package httpapi

import (
	"context"
	"crypto/sha256"
	"io"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// Service is what the API needs of the node behind it. Errors carry a
// [labmesh.Reason] where they are refusals; it decides the status code.
type Service interface {
	Callers
	Keys
	Invites
	Tasks
	Chunks
	Output
	Files
	Mesh
	Workers
	Events
	AuditTrail
	Ledger
	Secrets
	Shares
	Resources
	Schedules
	Sweeps
	Attachments
	Retention
	Webhooks
	Upgrades
}

// Callers tells who calls.
type Callers interface {
	// Authenticate is the caller who bears a credential, an API key or a token, or a
	// refusal with reason Denied. Its message is shown, so it says nothing to who
	// has not proven to hold the credential.
	Authenticate(credential string) (Caller, error)
	// KeyOpens reports whether a key by which somebody came in is still good.
	KeyOpens(id string) bool
	// VerifySigned proves that a request was signed by the secret of the caller's key, not long
	// ago, and not before. uri is its path and query, body the SHA-256 of its body.
	VerifySigned(c Caller, header, method, uri string, body [sha256.Size]byte) error
}

// Keys makes what opens the API, and revokes it.
type Keys interface {
	// CreateKey makes an API key. The first result is the key, which nobody is shown again.
	CreateKey(ctx context.Context, by Caller, r api.KeyRequest) (string, labmesh.Key, error)
	// ListKeys are all keys that are remembered, by id.
	ListKeys(ctx context.Context) ([]labmesh.Key, error)
	// RevokeKey makes a key open nothing any more, and the tokens that were made with it.
	RevokeKey(ctx context.Context, id, by string) error
	// MintToken makes a token that stands for the key of the caller, or for a worker.
	MintToken(ctx context.Context, by Caller, worker labmesh.WorkerID) (api.TokenReply, error)
	// MintSession makes a token by which a browser stands for the key of the caller.
	MintSession(ctx context.Context, by Caller) (api.TokenReply, error)
}

// Invites lets nodes into the mesh.
type Invites interface {
	// Invite mints an invite and returns the string that a newcomer passes to --join.
	Invite(ctx context.Context, r api.InviteRequest, by string) (string, error)
	// ListInvites are all invites that are remembered, by id.
	ListInvites(ctx context.Context) ([]labmesh.Invite, error)
	// DropInvite makes an invite let nobody in any more.
	DropInvite(ctx context.Context, id, by string) error
}

// Caller is who makes a request.
type Caller struct {
	ID      string // of the API key, also where a token that was made with it was shown
	Name    string // of the key
	Role    labmesh.Role
	Project string           // what the caller submits is in it; see [Caller.sees]
	Worker  labmesh.WorkerID // that a token or key was made for; "" for none
	Bound   bool             // the key speaks for Worker alone
	Token   bool             // it showed a token, not the key
	Session bool             // that of a browser
	Remote  string           // the address that the request came from

	RequireSigned bool // what is not signed is refused
}

// Who is the caller as events, tasks and secrets name it.
func (c Caller) Who() string {
	if c.Name == "" || c.ID == "" {
		return c.Name + c.ID
	}
	return c.Name + "/" + c.ID
}

// Confined reports whether the caller sees the tasks of its project alone.
func (c Caller) Confined() bool { return c.Role == labmesh.RoleSubmitter }

// sees reports whether a task is any of the caller's business.
func (c Caller) sees(t *labmesh.Task) bool {
	return !c.Confined() || c.Project != "" && t.Project == c.Project
}

// seesWorker reports whether a worker is any of the caller's business. A key for
// light workers speaks for each of them, unless it or the token was made for one.
func (c Caller) seesWorker(w *labmesh.Worker) bool {
	switch {
	case c.Role != labmesh.RoleWorker:
		return true
	case c.Worker != "":
		return w.ID == c.Worker
	}
	return w.Light || w.Node == ""
}

// scope is the project to which lists for the caller are confined, "" for none.
func (c Caller) scope() string {
	if c.Confined() {
		return c.Project
	}
	return ""
}

// Tasks is what can be done with tasks.
type Tasks interface {
	// Submit brings all of specs into the mesh, or none, in the project of by. The answers are in
	// the order of specs. When it returns without an error they are durable on a
	// majority of voters.
	Submit(ctx context.Context, by Caller, specs []labmesh.Spec) ([]labmesh.Answer, error)
	// SubmitPart takes some of the tasks of a batch that comes in several requests: with the last all are submitted, or
	// none. held is false where these were submitted at once, since the mesh has older nodes.
	SubmitPart(ctx context.Context, by Caller, p Part, specs []labmesh.Spec) (answers []labmesh.Answer, held bool, err error)
	Cancel(ctx context.Context, id labmesh.TaskID, by, reason string) error
	Task(ctx context.Context, id labmesh.TaskID) (labmesh.Task, error)
	// ListTasks lists in the order of submits. next is 0 at the end; of the newest tasks, where there are none before them.
	ListTasks(ctx context.Context, f TaskFilter) (tasks []labmesh.Task, next uint64, err error)
	// CountTasks is how many tasks f chooses on all pages together.
	CountTasks(ctx context.Context, f TaskFilter) (int, error)
	// Why explains why a task is where it is, above all why it waits.
	Why(ctx context.Context, id labmesh.TaskID) (api.Why, error)
	// Benchmarks lists rows that a task has measured, in the order of their ids.
	Benchmarks(ctx context.Context, f BenchFilter) ([]labmesh.Bench, error)
}

// Chunks is what can be asked of a task that runs a part of a test suite.
type Chunks interface {
	// Release takes parts, named as in its config, from a running task, and returns the ones that it had not begun.
	Release(ctx context.Context, id labmesh.TaskID, parts []string) ([]string, error)
	// Extend gives a running task more parts, or has it do some next, and returns the parts that it will do.
	Extend(ctx context.Context, id labmesh.TaskID, parts []string, next bool) ([]string, error)
	// Collected is the list of all tests of a suite, as JSON lines, from a task that runs a share of it. It waits
	// a while for the task to collect them.
	Collected(ctx context.Context, id labmesh.TaskID) ([]byte, error)
}

// Output is what tasks print.
type Output interface {
	// Logs sends one stream of a task's output, from whichever node has it. With
	// Follow it first sends a frame that only says so, and ends when the task
	// does. The data of a frame are good until send returns.
	Logs(ctx context.Context, r LogRequest, send func(api.LogFrame) error) error
}

// Files is what can be done with the files that tasks start from and leave.
type Files interface {
	// MissingChunks are those of hashes that this node does not hold.
	MissingChunks(ctx context.Context, hashes []string) ([]string, error)
	// PutChunk keeps a chunk of a bundle to come. It does not keep hold of data.
	PutChunk(ctx context.Context, data []byte) error
	// PutBundle checks a manifest whose chunks are all here, and keeps it.
	PutBundle(ctx context.Context, manifest []byte) (api.Bundle, error)
	// Artifacts lists the files that an attempt left, 0 for the newest that left any.
	Artifacts(ctx context.Context, id labmesh.TaskID, attempt int) (api.Artifacts, error)
	// OpenArtifact reads one of them, from whichever node has it. Where the
	// content can seek, callers may ask for ranges of it.
	OpenArtifact(ctx context.Context, id labmesh.TaskID, attempt int, path string) (api.Artifact, io.ReadCloser, error)
}

// Secrets keeps values for the tasks that ask for them.
type Secrets interface {
	// PutSecret keeps a secret in place of any before it with the same name.
	PutSecret(ctx context.Context, s labmesh.Secret) error
	// DropSecret forgets a secret; one that is not there is refused as NotFound.
	DropSecret(ctx context.Context, name, by string) error
	// Secrets are all secrets, without their values.
	Secrets(ctx context.Context) ([]labmesh.Secret, error)
	// RotateSeal has all that is secret sealed by a new key, whose id it returns.
	RotateSeal(ctx context.Context, by string) (string, error)
}

// Shares is how much of the mesh projects have.
type Shares interface {
	// Shares is what projects and their submitters have, and had within the last week.
	Shares(ctx context.Context) ([]api.ProjectUse, error)
	// SetShare says what a project may have, in place of what was said before.
	SetShare(ctx context.Context, share labmesh.ProjectShare, by string) error
}

// AuditTrail has on record who did what.
type AuditTrail interface {
	// Record puts a record into the audit log before it returns.
	Record(ctx context.Context, r labmesh.AuditRecord) error
	// AuditLog lists what was done to the mesh, the newest first.
	AuditLog(ctx context.Context, f AuditFilter) ([]labmesh.AuditRecord, error)
}

// Part says which tasks of a batch a request has.
type Part struct {
	Batch string // its name, chosen by who submits it
	From  int    // how many of its tasks come before
	More  bool   // there are others after these
}

// TaskFilter selects tasks; its zero value selects all.
type TaskFilter struct {
	Phase  labmesh.Phase
	Kind   labmesh.Kind
	Worker labmesh.WorkerID
	After  uint64 // only tasks with a higher seq
	Before uint64 // only tasks with a lower seq; 0 for no bound
	Limit  int
	Newest bool // the last ones up to Limit, not the first; they are listed in the order of submits too

	Project string            // only tasks of it; "" for those of all
	By      string            // only tasks that this key submitted, as [Caller.Who] names it
	Name    string            // only tasks with this in their name, in capitals or not
	Text    string            // only tasks with this in their name, their id or a label, written key=value
	Labels  map[string]string // only tasks with all of these
	Since   time.Time         // only tasks that ended since then, or have not ended
}

// BenchFilter selects rows of the benchmark of a task.
type BenchFilter struct {
	Task  labmesh.TaskID
	After int64 // only rows with a higher id
	Limit int
}

// LogRequest asks for the output of a task.
type LogRequest struct {
	Task    labmesh.TaskID
	Attempt int    // its number; 0 for the newest and, with Follow, all later ones
	Stream  string // stdout or stderr
	Follow  bool
	Whole   bool            // with Follow, the program waits for this reader where output would be left out
	After   api.LogPosition // go on from here, with this attempt and those after it; zero for where it begins
	Before  api.LogPosition // only what comes before this, of this attempt; zero for no bound
	Tail    int64           // at most so many bytes of what there is, the last ones; 0 for all
}

// Mesh is what can be asked of the mesh itself.
type Mesh interface {
	Status(ctx context.Context) api.Status
	// Disk is what the data dir takes, or nil. It may have all files there looked at, so Status is without it.
	Disk() *api.DiskUse
	// Peers asks every member of the mesh whether it is there. It takes some seconds where one is not.
	Peers(ctx context.Context) api.PeerList
	// Ready is nil when this node knows a leader and has caught up.
	Ready() error
	// Neighbours are other nodes whose HTTP API a caller of this one can reach.
	Neighbours() []api.Neighbour
	// Backup readies a backup of the mesh and returns what writes it.
	Backup(ctx context.Context) (func(io.Writer) error, error)
}

// Workers is what can be done with workers and their nodes.
type Workers interface {
	ListWorkers(ctx context.Context) ([]Worker, error)
	// Worker is one worker and the tasks it holds or held lately.
	Worker(ctx context.Context, id labmesh.WorkerID) (Worker, []labmesh.Task, error)
	// Register makes a worker known before it comes.
	Register(ctx context.Context, w labmesh.Worker) (labmesh.WorkerID, error)
	// HoldWorker has a worker take no new work, or take it again with an empty status.
	HoldWorker(ctx context.Context, id labmesh.WorkerID, status labmesh.WorkerStatus, reason, by string) error
	// LookAgain has a node look again at what its machine offers, and returns in words what has changed. It
	// is named by its id or by that of its worker.
	LookAgain(ctx context.Context, name string) ([]string, error)
	// Lend does what the person at a machine says, which is named by the id of its node or by that of its worker.
	Lend(ctx context.Context, name string, r api.LendRequest) (api.LendReply, error)
	// Ban shuts out a node for ever, named by its id or by that of its worker. It
	// returns the id of the node.
	Ban(ctx context.Context, name, by string) (labmesh.NodeID, error)
}

// Events is what happens in the mesh.
type Events interface {
	// Events calls send with each event after the given one, in order, until
	// ctx ends or send fails. Events older than what is remembered are refused
	// with reason NotFound. send waits for a slow reader, if only for a bounded
	// time: no lock may be held around it.
	Events(ctx context.Context, after EventID, send func(labmesh.Event) error) error
	// LastEvent is the place after which new events come.
	LastEvent() EventID
}

// EventID is the place of an event in the order of all; the zero value means from now on.
type EventID struct {
	Index uint64
	N     int
}

// Worker is a worker as the mesh decided about it, and what is heard of it.
type Worker struct {
	labmesh.Worker
	Busy      bool // active and full
	SlotsUsed int
	GPUsUsed  int
	Running   []*labmesh.Task  // what is in its slots, at most [api.WorkerTasksMax]
	Heartbeat time.Time        // when it was last heard of; zero if never here
	Metrics   *labmesh.Metrics // what it was doing then
}

// Ledger answers SQL.
type Ledger interface {
	Query(ctx context.Context, q Query) (api.QueryReply, error)
	// QueryParquet writes the result as a Parquet file.
	QueryParquet(ctx context.Context, q Query, w io.Writer) error
}

// Query is one read-only statement.
type Query struct {
	SQL     string
	Timeout time.Duration // 0 for the default
	MaxRows int           // 0 for the default
	Apart   bool          // whatever it does must not harm the node: who asks is no admin
}
