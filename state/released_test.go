package state

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

// released is what a log of some 3,000 entries makes of the state at each feature level that was released: a hash of
// the snapshot, of all events and of what was refused. A level that is missing here has none yet.
//
// These values are for ever. Where one differs, replicas of this build and of the build before make different
// states of the same log, and stop each other. Give the change a new feature level ([labmesh.Feature]) in place of a new value here.
var released = map[int]string{
	1:  "1323861f7716ff74",
	2:  "0ad8a967492ced99",
	3:  "2a247ef6129d7e1a",
	4:  "1d9c90efac87ce90",
	5:  "e8d2f8e7c5853ca7",
	6:  "ad425124b63852c2",
	7:  "29ea7baa5aedf4a2",
	8:  "c68548e8a57de8d0",
	9:  "f49eec64271c94d9",
	10: "2d16d20cd08dab6d",
	11: "087704d2c58a59a9",
	12: "7bd48447f4ee9c3d",
	13: "230277a700c9f3b5",
	14: "a9d71ef91fe0e2e7",
}

// TestReleasedLevelsKeepTheirMeaning applies the same log at every feature level.
func TestReleasedLevelsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	for level := 1; level <= labmesh.Feature; level++ {
		t.Run(fmt.Sprint(level), func(t *testing.T) {
			t.Parallel()
			l := newFixedLog(level)
			for i := range 2500 {
				l.step()
				if i%500 == 0 {
					l.neglect()
					l.crowd(0.03)
					l.crowd(0.001)
				}
			}
			if level >= labmesh.LevelOf(labmesh.PutSweep{}) {
				l.share()
			}
			if level >= labmesh.LevelOf(labmesh.PruneTasks{}) {
				l.forget()
			}
			if level >= labmesh.LevelOf(labmesh.PutWebhook{}) {
				l.post()
			}
			l.checkCovers(t)
			if got := l.sum(t); got != released[level] {
				t.Errorf("level %d: %s, and before %s", level, got, released[level])
			}
		})
	}
}

// fixedLog makes a log of a busy mesh in which w1 fails most tasks. The same seed gives the same log for ever.
type fixedLog struct {
	*mesh
	rnd  *rand.Rand
	hash interface {
		Write([]byte) (int, error)
		Sum([]byte) []byte
	}
	tasks int
	did   map[string]int // how often something happened that this log is there for
}

func newFixedLog(level int) *fixedLog {
	l := &fixedLog{mesh: &mesh{c: New(), at: epoch}, rnd: rand.New(rand.NewPCG(1, 2)), hash: sha256.New(), did: map[string]int{}}
	l.do(labmesh.FoundMesh{Mesh: "m", Founder: labmesh.Member{Node: "n-w1", Role: labmesh.RoleNode}, Key: labmesh.Key{ID: "k", Hash: []byte("x"), Role: labmesh.RoleAdmin}, Level: level})
	for i := range 4 {
		l.do(labmesh.PutWorker{Worker: worker(labmesh.WorkerID(fmt.Sprint("w", i+1)))})
	}
	return l
}

// do applies an entry and hashes what came of it.
func (l *fixedLog) do(cmds ...labmesh.Command) {
	events, answers := l.apply(cmds...)
	for _, e := range events {
		data, _ := json.Marshal(e)
		_, _ = l.hash.Write(data)
		if e.Type == labmesh.AttemptEnded {
			l.did["ended by "+string(e.Attempt.Cause)]++
		}
	}
	for i, a := range answers {
		if a.Refused != nil {
			fmt.Fprintf(l.hash, "%d %d %s\n", l.index, i, a.Refused.Reason)
			continue
		}
		switch c := cmds[i].(type) {
		case labmesh.PlaceTask:
			if c.Ahead {
				l.did["placed ahead"]++
			}
		case labmesh.ExpireTask:
			l.did["expired by "+string(c.Cause)]++
		}
	}
}

func (l *fixedLog) sum(t *testing.T) string {
	t.Helper()
	must.Do(t, l.c.View().Encode(l.hash))
	return hex.EncodeToString(l.hash.Sum(nil)[:8])
}

// checkCovers holds the log to having been where judgement is passed.
func (l *fixedLog) checkCovers(t *testing.T) {
	t.Helper()
	want := []string{"placed ahead", "expired by timeout", "expired by queue", "expired by offer", "expired by cancelled", "expired by worker_lost", "ended by exit"}
	if l.c.v.Level() >= 3 {
		want = append(want, "ended by bad_worker")
	}
	if l.c.v.Level() >= 12 {
		want = append(want, "ended by preempted", "ended by group", "ended by exit")
	}
	if l.c.v.Level() >= 6 {
		want = append(want, "doubted")
	}
	for _, what := range want {
		if l.did[what] == 0 {
			t.Errorf("%s: never in this log: %v", what, l.did)
		}
	}
}

// one picks a task in one of some phases, the oldest ones first; nil if there is none.
func (l *fixedLog) one(phases ...labmesh.Phase) *labmesh.Task {
	var found []*labmesh.Task
	for t := range l.c.View().Tasks(0) {
		for _, p := range phases {
			if t.Phase == p && len(found) < 8 {
				found = append(found, t)
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	return found[l.rnd.IntN(len(found))]
}

// judged reports whether the leader judges at this level, and not the state.
func (l *fixedLog) judged() bool { return l.c.v.Level() >= judgedLevel }

func (l *fixedLog) blame() labmesh.Blame {
	if !l.judged() {
		return ""
	}
	return []labmesh.Blame{labmesh.BlameUnclear, labmesh.BlameTask, labmesh.BlameWorker}[l.rnd.IntN(3)]
}

func (l *fixedLog) program() string {
	if !l.judged() {
		return ""
	}
	return string(rune('a' + l.rnd.IntN(2)))
}

func (l *fixedLog) worker() labmesh.WorkerID {
	return labmesh.WorkerID(fmt.Sprint("w", 1+l.rnd.IntN(4)))
}

func (l *fixedLog) chance(percent int) bool { return l.rnd.IntN(100) < percent }

func (l *fixedLog) step() {
	l.at = l.at.Add(time.Duration(l.rnd.IntN(60)) * time.Millisecond)
	switch {
	case l.chance(2):
		l.at = l.at.Add(time.Duration(l.rnd.IntN(4000)) * time.Millisecond)
	case l.chance(1):
		l.at = l.at.Add(time.Duration(l.rnd.IntN(100)) * time.Second)
		l.expire()
	}
	for t := range l.c.View().Tasks(0) {
		if t.Doubted != nil {
			l.did["doubted"]++
			if l.judged() && l.chance(10) {
				l.do(labmesh.JudgeTask{ID: t.ID, Attempt: t.Attempt, Blame: l.blame()})
			}
		}
	}
	switch n := l.rnd.IntN(100); {
	case n < 25:
		l.tasks++
		l.do(labmesh.SubmitTask{ID: labmesh.TaskID(fmt.Sprint("t", l.tasks)), Spec: l.spec()})
	case n < 50:
		if t := l.one(labmesh.Pending); t != nil {
			l.do(labmesh.PlaceTask{ID: t.ID, Attempt: t.Attempt + 1, Worker: l.worker(), Ahead: l.chance(40), Program: l.program()})
		}
	case n < 65:
		if t := l.one(labmesh.Assigned); t != nil {
			l.do(labmesh.StartTask{ID: t.ID, Attempt: t.Attempt, Worker: t.Worker})
		}
	case n < 90:
		if t := l.one(labmesh.Running, labmesh.Running, labmesh.Assigned, labmesh.Cancelling); t != nil {
			l.do(labmesh.FinishTask{ID: t.ID, Attempt: t.Attempt, Worker: t.Worker, Outcome: l.outcome(t.Worker), Blame: l.blame()})
		}
	case n < 92:
		if t := l.one(labmesh.Pending, labmesh.Assigned, labmesh.Running); t != nil {
			l.do(labmesh.CancelTask{ID: t.ID, By: "me"})
		}
	case n < 97:
		l.expire()
	case n < 98:
		id := l.worker()
		l.do(labmesh.LoseWorker{ID: id, Reason: "silent", Stopped: l.chance(20)})
		if l.chance(30) {
			l.at = l.at.Add(8 * time.Second)
			l.expire()
		}
		if l.chance(70) {
			l.do(labmesh.PutWorker{Worker: worker(id)})
		}
	case n < 99:
		id := l.worker()
		l.do(labmesh.HoldWorker{ID: id, Status: labmesh.WorkerQuarantined, Reason: "x"}, labmesh.WakeTasks{})
		l.do(labmesh.HoldWorker{ID: id})
	default:
		l.do(labmesh.PutWorker{Worker: worker(l.worker())})
	}
}

// share has tasks run at the same time, make way for others, take what is counted, and come from schedules and sweeps.
func (l *fixedLog) share() {
	for i := range 4 {
		id := labmesh.WorkerID(fmt.Sprint("w", i+1))
		l.do(labmesh.LoseWorker{ID: id, Reason: "silent", Stopped: true})
		l.do(labmesh.HoldWorker{ID: id}, boarded(id))
	}
	l.do(labmesh.SetResource{Name: "license", Count: 2})
	l.do(labmesh.PutSweep{Sweep: labmesh.Sweep{ID: "s", Name: "s", Cells: 400}})
	l.do(labmesh.PutSchedule{Schedule: labmesh.Schedule{Name: "n", Spec: &labmesh.Spec{Kind: labmesh.Custom}, Next: l.at}})
	for i := range 400 {
		l.at = l.at.Add(time.Duration(l.rnd.IntN(20)) * time.Second)
		spec := l.spec()
		spec.Requirements.Nodes = l.rnd.IntN(4)
		spec.Requirements.Resources = []map[string]int{nil, {"board": 1}, {"license": 1}}[l.rnd.IntN(3)]
		spec.DependsWhen = []string{"", "any", "failed"}[l.rnd.IntN(3)]
		if l.chance(20) {
			spec.StartAfter, spec.Deadline = l.at.Add(time.Minute), l.at.Add(3*time.Minute)
		}
		id := labmesh.TaskID(fmt.Sprint("s", i))
		l.do(labmesh.GrowSweep{ID: "s", From: i, Tasks: []labmesh.SubmitTask{{ID: id, Spec: spec}}})
		if s, _ := l.c.v.Coming.Schedules.Get("", "n"); l.chance(10) {
			l.do(labmesh.TickSchedule{Name: "n", At: s.Next, Next: s.Next.Add(time.Hour), Task: &labmesh.SubmitTask{ID: "n-" + id, Spec: s.Spec}})
		}
		if t, ok := l.c.View().Task(id); ok && t.Phase == labmesh.Pending {
			g := labmesh.PlaceGroup{}
			for rank, m := range l.c.v.Group(t) {
				g.Places = append(g.Places, labmesh.PlaceTask{ID: m.ID, Attempt: m.Attempt + 1, Worker: labmesh.WorkerID(fmt.Sprint("w", 1+rank))})
			}
			l.do(g)
			l.do(g.Places[0])
		}
		if t := l.one(labmesh.Assigned, labmesh.Running); t != nil && l.chance(10) {
			l.do(labmesh.RecallTask{ID: t.ID, Attempt: t.Attempt, Recall: labmesh.Recall{Cause: labmesh.CausePreempted, Reason: "x"}})
		}
		for range 4 {
			if t := l.one(labmesh.Assigned, labmesh.Running, labmesh.Cancelling); t != nil {
				l.do(labmesh.FinishTask{ID: t.ID, Attempt: t.Attempt, Worker: t.Worker, Outcome: l.outcome(t.Worker), Blame: l.blame()})
			}
		}
		l.expire()
	}
}

// forget prunes tasks of every phase, and submits some of them again.
func (l *fixedLog) forget() {
	l.do(labmesh.SetRetention{Retention: labmesh.Retention{Seconds: 86400, KeepBenchmarks: true, By: "me"}})
	for range 20 {
		cmd := labmesh.PruneTasks{After: l.c.v.Ended.Pruned(), By: "me"}
		for t := range l.c.View().Tasks(0) {
			if l.chance(5) {
				cmd.Tasks = append(cmd.Tasks, t.ID)
			}
		}
		l.do(cmd)
		l.do(labmesh.SubmitTask{ID: cmd.Tasks[0], Spec: l.spec()}, labmesh.CancelTask{ID: cmd.Tasks[0]})
	}
}

// post has the messages of webhooks delivered, retried, given up, resent and discarded.
func (l *fixedLog) post() {
	for i := range labmesh.WebhooksMax + 1 {
		l.do(labmesh.PutWebhook{Webhook: labmesh.Webhook{ID: fmt.Sprint("h", i), Name: fmt.Sprint("hook", i)}})
	}
	l.do(labmesh.PutWebhook{Webhook: labmesh.Webhook{ID: "h1", Name: "hook1", Revision: 1, Paused: "x"}}, labmesh.DropWebhook{ID: "h2"})
	queue := queueOf(l.mesh, "h0", labmesh.DeadLettersMax+1000)
	l.do(queue, queue)
	for _, m := range queue.Messages {
		try, events := labmesh.SettleMessage{Webhook: "h0", Event: m.Event, Try: 1, Error: "x"}, []labmesh.EventPosition{m.Event}
		if l.chance(2) {
			try.Error = ""
		} else if l.chance(2) {
			try.Retry = l.at.Add(time.Minute)
		}
		l.do(try, try)
		if l.chance(2) {
			l.do(labmesh.ResendMessages{Webhook: "h0", Events: events})
		} else if l.chance(2) {
			l.do(labmesh.DiscardMessages{Webhook: "h0", Events: events})
		}
	}
}

// neglect has w4 say nothing of a task that runs too long, of one that was cancelled, and of one that outlasts it.
func (l *fixedLog) neglect() {
	l.do(labmesh.LoseWorker{ID: "w4", Reason: "silent", Stopped: true})
	l.do(labmesh.HoldWorker{ID: "w4"}, labmesh.PutWorker{Worker: worker("w4")})
	ids := make([]labmesh.TaskID, 3)
	for i, s := range []labmesh.Spec{{TimeoutSeconds: 1}, {}, {OnDisconnect: "5s"}} {
		l.tasks++
		ids[i], s.Kind = labmesh.TaskID(fmt.Sprint("t", l.tasks)), labmesh.Custom
		l.do(labmesh.SubmitTask{ID: ids[i], Spec: &s})
	}
	for i := range ids {
		w := labmesh.WorkerID("w4")
		if i == 1 {
			l.do(labmesh.LoseWorker{ID: "w3", Reason: "silent", Stopped: true})
			l.do(labmesh.HoldWorker{ID: "w3"}, labmesh.PutWorker{Worker: worker("w3")})
			w = "w3"
		}
		l.do(labmesh.PlaceTask{ID: ids[i], Attempt: 1, Worker: w}, labmesh.StartTask{ID: ids[i], Attempt: 1, Worker: w})
	}
	l.do(labmesh.CancelTask{ID: ids[1]})
	for range 70 {
		l.at = l.at.Add(time.Second)
		l.expire()
		if l.at.Second() == 30 {
			l.do(labmesh.LoseWorker{ID: "w4", Reason: "silent"})
		}
	}
	l.do(labmesh.PutWorker{Worker: worker("w4")})
}

// crowd places more tasks ahead of w2's slots than it takes, after one that took some seconds.
func (l *fixedLog) crowd(seconds float64) {
	restart := func() {
		l.do(labmesh.LoseWorker{ID: "w2", Reason: "silent", Stopped: true})
		l.do(labmesh.HoldWorker{ID: "w2"}, labmesh.PutWorker{Worker: worker("w2")})
	}
	restart()
	for i := range 40 {
		l.tasks++
		id := labmesh.TaskID(fmt.Sprint("t", l.tasks))
		l.do(labmesh.SubmitTask{ID: id, Spec: &labmesh.Spec{Kind: labmesh.Custom}}, labmesh.PlaceTask{ID: id, Attempt: 1, Worker: "w2", Ahead: i > 0})
		if i == 0 {
			l.do(labmesh.FinishTask{ID: id, Attempt: 1, Worker: "w2", Outcome: labmesh.Outcome{OK: true, Seconds: seconds}})
		}
	}
	restart()
}

// expire gives up on all that it may, and on some too early.
func (l *fixedLog) expire() {
	var cmds []labmesh.Command
	for t := range l.c.View().Tasks(0) {
		cause, ok := map[labmesh.Phase]labmesh.Cause{labmesh.Pending: labmesh.CauseQueue, labmesh.Assigned: labmesh.CauseOffer,
			labmesh.Running: labmesh.CauseTimeout, labmesh.Cancelling: labmesh.CauseCancelled}[t.Phase]
		if !t.Unknown.IsZero() {
			cause = labmesh.CauseWorkerLost
		}
		if ok {
			cmds = append(cmds, labmesh.ExpireTask{ID: t.ID, Attempt: t.Attempt, Cause: cause})
		}
	}
	if len(cmds) > 0 {
		l.do(cmds...)
	}
}

func (l *fixedLog) spec() *labmesh.Spec {
	s := &labmesh.Spec{Kind: labmesh.Custom, Priority: l.rnd.IntN(3)}
	s.Config = fmt.Appendf(nil, `{"name":"python","args":["-u","job%c.py","%d"]}`, 'a'+l.rnd.IntN(2), l.tasks)
	switch l.rnd.IntN(12) {
	case 0:
		s.Requirements.CPUs = 2
	case 1:
		s.MaxAttempts = 1 + l.rnd.IntN(3)
	case 2:
		s.Retry = &labmesh.RetryPolicy{MaxRetries: 1 + l.rnd.IntN(2), BackoffSeconds: 0.5}
	case 3:
		s.TimeoutSeconds = 1
	case 4:
		s.QueueTimeoutSeconds = 2
	case 5:
		s.OnDisconnect = []string{labmesh.Keep, "5s"}[l.rnd.IntN(2)]
	case 6:
		if l.tasks > 3 {
			s.DependsOn = []labmesh.TaskID{labmesh.TaskID(fmt.Sprint("t", l.tasks-1-l.rnd.IntN(2)))}
		}
	}
	return s
}

func (l *fixedLog) outcome(w labmesh.WorkerID) labmesh.Outcome {
	o := labmesh.Outcome{OK: true, Seconds: []float64{0.001, 0.004, 0.02, 0.03, 3}[l.rnd.IntN(5)], Result: json.RawMessage(`{"exit_code":0}`)}
	if bad := map[bool]int{true: 80, false: 4}[w == "w1"]; !l.chance(bad) {
		return o
	}
	causes := []labmesh.Cause{labmesh.CauseExit, labmesh.CauseExit, labmesh.CauseExit, labmesh.CauseSignal, labmesh.CauseSpawn, labmesh.CauseTimeout, labmesh.CauseConfig}
	o.OK, o.Cause, o.Error, o.Result = false, causes[l.rnd.IntN(len(causes))], "it failed", json.RawMessage(`{"exit_code":1}`)
	return o
}
