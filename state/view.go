package state

import (
	"iter"
	"maps"
	"time"

	"github.com/tidwall/btree"

	"github.com/labmesh/labmesh"
)

// View is the state at one log index: the mesh, its tasks, workers and members,
// and a part for each other subject. It never changes, and is safe to read from
// any goroutine. What it hands out must not be changed.
type View struct {
	mesh  labmesh.MeshID
	level int // 0 means 1
	index uint64
	now   time.Time

	totals
	ids   *btree.Map[labmesh.TaskID, uint64] // every task that is known, by seq; the ledger alone has those that are not in tasks
	tasks *btree.Map[uint64, *labmesh.Task]  // live ones and the newest that ended, by seq
	keys  *btree.Map[string, labmesh.TaskID] // idempotency keys of the tasks in ids, see taskKey

	workers *btree.Map[labmesh.WorkerID, *labmesh.Worker]
	members *btree.Map[labmesh.NodeID, *labmesh.Member]

	Ended    Endings  // the newest that ended, and for how long the ledger has them
	Live     Live     // the tasks that have not ended, by what they wait for
	Load     Load     // what workers and the mesh have free
	Outcomes Outcomes // how attempts ended on each worker
	Coming   Coming   // tasks that are not submitted yet
	Access   Access   // invites and keys
	Secrets  Secrets
	Shares   Shares // of projects in the mesh
	Webhooks Webhooks
}

// totals count all work of the mesh.
type totals struct {
	seq      uint64 // tasks ever submitted
	attempts int64  // attempts ever recorded
	counts   Counts
}

// Coming is what tasks come from that are not submitted yet.
type Coming struct {
	Batches   Batches // that come in parts
	Schedules Schedules
	Sweeps    Sweeps
}

func (c Coming) copy() Coming {
	return Coming{Batches{c.Batches.parts.Copy()}, Schedules{c.Schedules.byName.Copy()}, Sweeps{c.Sweeps.byID.Copy(), c.Sweeps.over.Copy()}}
}

// Counts are how many tasks are in each phase; the final ones count all that ever ended.
type Counts map[labmesh.Phase]int

func emptyView() View {
	v := View{
		totals:  totals{counts: Counts{}},
		ids:     new(btree.Map[labmesh.TaskID, uint64]),
		tasks:   new(btree.Map[uint64, *labmesh.Task]),
		keys:    new(btree.Map[string, labmesh.TaskID]),
		Ended:   Endings{list: new(btree.Map[uint64, ending])},
		workers: new(btree.Map[labmesh.WorkerID, *labmesh.Worker]),
		members: new(btree.Map[labmesh.NodeID, *labmesh.Member]),

		Load:     Load{used: new(btree.Map[labmesh.WorkerID, Used]), free: new(btree.Map[labmesh.WorkerID, *labmesh.Worker]), Resources: newResources()},
		Outcomes: newOutcomes(),
		Coming: Coming{
			Batches:   Batches{parts: new(btree.Map[string, *part])},
			Schedules: Schedules{byName: new(btree.Map[string, *labmesh.Schedule])},
			Sweeps:    Sweeps{new(btree.Map[string, *labmesh.Sweep]), new(btree.Map[string, struct{}])},
		},
		Access: Access{
			invites: new(btree.Map[string, *labmesh.Invite]), keys: new(btree.Map[string, *labmesh.Key]), tokenKeys: new(btree.Map[string, *labmesh.TokenKey]),
		},
		Secrets:  Secrets{byName: new(btree.Map[string, *labmesh.Secret])},
		Webhooks: Webhooks{new(btree.Map[string, *Outbox])},
	}
	v.Live, v.Shares = newLive(v.tasks), newShares()
	return v
}

// copy is constant in the number of tasks: the trees are copied on write.
func (v View) copy() View {
	v.counts = maps.Clone(v.counts)
	v.ids, v.tasks, v.keys, v.Ended.list = v.ids.Copy(), v.tasks.Copy(), v.keys.Copy(), v.Ended.list.Copy()
	v.workers, v.members = v.workers.Copy(), v.members.Copy()
	v.Live = v.Live.copy(v.tasks)
	v.Load = Load{v.Load.used.Copy(), v.Load.free.Copy(), v.Load.Resources.copy()}
	v.Outcomes = v.Outcomes.copy()
	v.Access = Access{v.Access.invites.Copy(), v.Access.keys.Copy(), v.Access.tokenKeys.Copy()}
	v.Secrets.byName, v.Webhooks.byID = v.Secrets.byName.Copy(), v.Webhooks.byID.Copy()
	v.Shares, v.Coming = v.Shares.copy(), v.Coming.copy()
	return v
}

// Index is the log index of the last entry applied; 0 before the first.
func (v View) Index() uint64 { return v.index }

// Now is the time of the last entry. It never goes back.
func (v View) Now() time.Time { return v.now }

// Mesh is the mesh's name, "" before it was founded.
func (v View) Mesh() labmesh.MeshID { return v.mesh }

// Level is the feature level of the mesh: commands of a higher one may not enter
// its log, since not every replica is known to know them.
func (v View) Level() int { return max(v.level, 1) }

// Counts is how many tasks are in each phase.
func (v View) Counts() Counts { return v.counts }

// Submitted is how many tasks were ever submitted.
func (v View) Submitted() uint64 { return v.seq }

// Known reports whether the task was submitted, as far as the state remembers:
// all live tasks and those that ended lately.
func (v View) Known(id labmesh.TaskID) bool { _, ok := v.ids.Get(id); return ok }

// Task is a live task, or one of the newest that ended. Of others the ledger knows.
func (v View) Task(id labmesh.TaskID) (*labmesh.Task, bool) {
	seq, ok := v.ids.Get(id)
	if !ok {
		return nil, false
	}
	return v.tasks.Get(seq)
}

// TaskByKey is the task that was submitted in a project under an idempotency key.
func (v View) TaskByKey(project, key string) (labmesh.TaskID, bool) {
	return v.keys.Get(taskKey(project, key))
}

// Tasks yields the live tasks and the newest that ended, in the order of their
// submit, beginning after seq.
func (v View) Tasks(after uint64) iter.Seq[*labmesh.Task] {
	return func(yield func(*labmesh.Task) bool) {
		v.tasks.Ascend(after+1, func(_ uint64, t *labmesh.Task) bool { return yield(t) })
	}
}

// TasksBefore yields the same tasks backward, beginning before seq, or with the newest submit for 0.
func (v View) TasksBefore(seq uint64) iter.Seq[*labmesh.Task] {
	return func(yield func(*labmesh.Task) bool) {
		v.tasks.Descend(seq-1, func(_ uint64, t *labmesh.Task) bool { return yield(t) }) // before 0 is all that there is
	}
}

// HoldsAll reports whether the view holds every task that was ever submitted whole.
// Then a task that it lacks is not in the ledger either.
func (v View) HoldsAll() bool { return v.Ended.kept == 0 }

// KnowsAll reports whether the id and idempotency key of every task that was
// ever submitted are known.
func (v View) KnowsAll() bool { return v.Ended.count <= rememberMax }

// Worker is a worker that was ever registered.
func (v View) Worker(id labmesh.WorkerID) (*labmesh.Worker, bool) { return v.workers.Get(id) }

// Workers yields all workers by id.
func (v View) Workers() iter.Seq[*labmesh.Worker] { return values(v.workers) }

// Member is a node that was ever admitted.
func (v View) Member(id labmesh.NodeID) (*labmesh.Member, bool) { return v.members.Get(id) }

// Members yields all nodes that were ever admitted, by id, banned ones too.
func (v View) Members() iter.Seq[*labmesh.Member] { return values(v.members) }

func values[K ~string, T any](m *btree.Map[K, *T]) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		m.Scan(func(_ K, v *T) bool { return yield(v) })
	}
}
