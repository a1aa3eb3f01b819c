package state

import (
	"fmt"
	"time"

	"github.com/labmesh/labmesh"
)

// Cluster is the state machine. It is not safe for concurrent use: one
// goroutine applies, the others read views.
type Cluster struct {
	v View
}

// New returns the state of a mesh that nobody has founded yet.
func New() *Cluster { return &Cluster{v: emptyView()} }

// View returns an immutable copy of the state, in constant time.
func (c *Cluster) View() View { return c.v.copy() }

// Size is the log index of the last entry applied, and how many tasks the state holds whole.
func (c *Cluster) Size() (index uint64, tasks int) { return c.v.index, c.v.tasks.Len() }

// Apply applies one entry of the log, which stands there at index. It returns
// what happened, in order, and an answer to each command, in their order. An
// entry at or below the last applied index changes nothing.
func (c *Cluster) Apply(index uint64, e labmesh.Entry) ([]labmesh.Event, []labmesh.Answer) {
	answers := make([]labmesh.Answer, len(e.Commands))
	if index <= c.v.index {
		return nil, answers
	}
	c.v.index = index
	if at := e.At.Truncate(time.Microsecond); at.After(c.v.now) { // what the ledger can hold
		c.v.now = at // the time of the mesh never goes back, whatever a leader's clock does
	}
	x := newChange(&c.v, 2*len(e.Commands))
	x.tasks.wake()
	for i, cmd := range e.Commands {
		answers[i] = x.apply(cmd)
		x.tasks.settleDependents()
	}
	x.tasks.forget()
	c.v.Coming.Batches.drop(c.v.now)
	return x.log.events, answers
}

// journal collects the events of one entry.
type journal struct {
	index  uint64
	at     time.Time
	events []labmesh.Event
}

func (j *journal) tell(e labmesh.Event) {
	e.Index, e.N, e.At = j.index, len(j.events), j.at
	j.events = append(j.events, e)
}

// change is one entry being applied to a view: the rules of each subject.
type change struct {
	v       *View
	log     journal
	tasks   tasks
	submits submits
	records records
	workers workers
	members members
}

func newChange(v *View, events int) *change {
	x := &change{v: v, log: journal{index: v.index, at: v.now, events: make([]labmesh.Event, 0, events)}}
	x.tasks = tasks{v: v, log: &x.log}
	x.submits = submits{v: v, log: &x.log, tasks: &x.tasks}
	x.records = records{log: &x.log, tasks: &x.tasks}
	x.workers = workers{v: v, log: &x.log, tasks: &x.tasks}
	x.members = members{v: v, log: &x.log, workers: &x.workers}
	return x
}

func (x *change) apply(cmd labmesh.Command) labmesh.Answer {
	switch cmd := cmd.(type) {
	case labmesh.SubmitTask:
		return x.submits.submit(cmd)
	case labmesh.HoldTasks:
		return labmesh.Answer{Refused: x.v.Coming.Batches.hold(x.log.at, cmd)}
	case labmesh.SubmitHeld:
		return x.submits.submitHeld(cmd)
	case labmesh.TickSchedule:
		return x.submits.tick(cmd)
	case labmesh.PlaceTask:
		return answer(cmd.ID, placeAlone(&x.tasks, cmd))
	case labmesh.RecallTask:
		return answer(cmd.ID, x.tasks.recall(cmd))
	case labmesh.StartTask:
		return answer(cmd.ID, x.tasks.start(cmd))
	case labmesh.FinishTask:
		return answer(cmd.ID, x.tasks.finish(cmd))
	case labmesh.JudgeTask:
		return answer(cmd.ID, x.tasks.judge(cmd))
	case labmesh.CancelTask:
		return answer(cmd.ID, x.tasks.cancel(cmd))
	case labmesh.ExpireTask:
		return answer(cmd.ID, x.tasks.expire(cmd))
	case labmesh.RecordTests:
		return answer(cmd.ID, x.records.tests(cmd))
	case labmesh.RecordBench:
		return answer(cmd.ID, x.records.bench(cmd))
	case labmesh.WakeTasks:
		return labmesh.Answer{} // every entry wakes
	case labmesh.ReportState:
		return labmesh.Answer{} // replicas compare; the state does not change
	}
	return labmesh.Answer{Refused: x.applyToMesh(cmd)}
}

// applyToMesh applies the commands that are not about one task or batch.
func (x *change) applyToMesh(cmd labmesh.Command) *labmesh.Error {
	switch cmd := cmd.(type) {
	case labmesh.PutWorker:
		return x.workers.put(cmd)
	case labmesh.LoseWorker:
		return x.workers.lose(cmd)
	case labmesh.HoldWorker:
		return x.workers.hold(cmd)
	case labmesh.FoundMesh:
		return x.members.found(cmd)
	case labmesh.RaiseLevel:
		return x.members.raiseLevel(cmd)
	case labmesh.PutMember:
		return x.members.put(cmd)
	case labmesh.BanMember:
		return x.members.ban(cmd)
	case labmesh.PutInvite:
		return x.v.Access.putInvite(&x.log, cmd)
	case labmesh.DropInvite:
		return x.v.Access.dropInvite(&x.log, cmd)
	case labmesh.PutKey:
		return x.v.Access.putKey(&x.log, x.v.Level(), cmd)
	case labmesh.RevokeKey:
		return x.v.Access.revokeKey(&x.log, cmd)
	case labmesh.UseKeys:
		return x.v.Access.useKeys(cmd)
	case labmesh.PutTokenKey:
		return x.v.Access.putTokenKey(&x.log, cmd)
	case labmesh.PutSealKey:
		return x.v.Secrets.putSealKey(&x.log, cmd)
	case labmesh.PutSecret:
		return x.v.Secrets.put(&x.log, cmd)
	case labmesh.DropSecret:
		return x.v.Secrets.drop(&x.log, cmd)
	case labmesh.PruneTasks:
		return prune(&x.tasks, cmd)
	case labmesh.SetRetention:
		return x.v.Ended.setRetention(&x.log, cmd)
	case labmesh.SetShare:
		return x.v.Shares.set(&x.log, cmd)
	case labmesh.SetResource:
		return x.v.Load.Resources.set(&x.log, cmd)
	case labmesh.PlaceGroup:
		return placeGroup(&x.tasks, cmd)
	case labmesh.PutSchedule:
		return x.v.Coming.Schedules.put(&x.log, cmd)
	case labmesh.DropSchedule:
		return x.v.Coming.Schedules.drop(&x.log, cmd)
	case labmesh.PutSweep:
		return x.v.Coming.Sweeps.put(&x.log, cmd)
	case labmesh.GrowSweep:
		return x.submits.grow(cmd)
	case labmesh.StopSweep:
		return x.v.Coming.Sweeps.stop(&x.log, cmd)
	case labmesh.PutWebhook:
		return x.v.Webhooks.put(&x.log, cmd)
	case labmesh.DropWebhook:
		return x.v.Webhooks.drop(&x.log, cmd)
	case labmesh.QueueMessages:
		return x.v.Webhooks.queue(cmd)
	case labmesh.SettleMessage:
		return x.v.Webhooks.settle(x.log.at, cmd)
	case labmesh.ResendMessages:
		return x.v.Webhooks.resend(cmd)
	case labmesh.DiscardMessages:
		return x.v.Webhooks.discard(cmd)
	case labmesh.RecordAudit:
		return recordAudit(&x.log, cmd)
	}
	// The codec decodes no command that is not handled here or in apply; a test holds the two together.
	panic(fmt.Sprintf("state: no rule for %T", cmd))
}

func answer(id labmesh.TaskID, refused *labmesh.Error) labmesh.Answer {
	return labmesh.Answer{Task: id, Refused: refused}
}
