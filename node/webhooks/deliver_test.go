package webhooks

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/store"
)

func TestEventsAreChosenAndDescribed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		m.lead()
		m.fail("before")
		main := map[string]string{"branch": "main"}
		m.add(api.WebhookRequest{Name: "default"})
		m.add(api.WebhookRequest{Name: "project", Project: "vision", Events: []string{"task.*", "sweep.ended", "worker.joined"}})
		m.add(api.WebhookRequest{Name: "label", Labels: main, Events: []string{"suite.*"}})
		m.run(labmesh.SubmitTask{ID: "t1", Project: "vision", Spec: &labmesh.Spec{Kind: labmesh.Custom, Retry: &labmesh.RetryPolicy{MaxRetries: 1}}}, exit3)
		m.apply(labmesh.CancelTask{ID: "t1", By: "ada"})
		m.run(labmesh.SubmitTask{ID: "t2", Spec: &labmesh.Spec{Kind: labmesh.Custom, Name: "train"}}, exit3)
		m.run(labmesh.SubmitTask{ID: "own", Spec: &labmesh.Spec{Kind: labmesh.Test, Labels: map[string]string{"suite": "smoke"}}}, exit3)
		m.run(labmesh.SubmitTask{ID: "suite-s1-1", Spec: &labmesh.Spec{Kind: labmesh.Test, Labels: map[string]string{"suite": "s1"}}}, exit3)
		m.run(labmesh.SubmitTask{ID: "suite-s1", Spec: &labmesh.Spec{Kind: labmesh.Suite, Config: []byte(`{"suite":"s1"}`)}}, labmesh.Outcome{Cause: labmesh.CauseTests, Error: "1 of 9 tests failed"})
		m.run(labmesh.SubmitTask{ID: "suite-s2", Spec: &labmesh.Spec{Kind: labmesh.Suite, Config: []byte(`{"suite":"s2"}`), Labels: main}}, labmesh.Outcome{OK: true, Result: []byte(`{"counts":{"total":9,"passed":8}}`)})
		m.apply(labmesh.PutSweep{Sweep: labmesh.Sweep{ID: "sw", Name: "lr", Project: "vision", Cells: 2}}, labmesh.StopSweep{ID: "sw", Reason: "enough"})
		m.apply(labmesh.HoldWorker{ID: "w1", Status: labmesh.WorkerDraining, By: "ada"}, labmesh.HoldWorker{ID: "w1", Status: labmesh.WorkerQuarantined, Reason: "all fails", By: "the leader"},
			labmesh.LoseWorker{ID: "w1", Reason: "silent"}, labmesh.PutWorker{Worker: labmesh.Worker{ID: "w2"}})
		var lines []string
		for _, r := range m.after(time.Minute) {
			lines = append(lines, r.host+" "+r.Type+": "+r.Data.Summary)
		}
		slices.Sort(lines)
		const want = `default suite.failed: Suite s1 failed: 1 of 9 tests failed
default task.failed: Task "train" (t2) failed on lab1: exit code 3
default task.failed: Task own failed on lab1: exit code 3
default worker.lost: Worker "lab1" (w1) was lost: silent
default worker.quarantined: Worker "lab1" (w1) was quarantined: all fails
label suite.passed: Suite s2 on main passed: 8 of 9 tests passed
label suite.started: Suite s2 on main started
project sweep.ended: Sweep "lr" (sw) ended: 0 of 2 tasks completed
project task.cancelled: Task t1 was cancelled on lab1: cancelled by ada
project task.retried: Task t1 will run again after attempt 1 on lab1
project task.started: Task t1 started on lab1
project task.submitted: Task t1 was submitted
project worker.joined: Worker w2 joined`
		if got := strings.Join(lines, "\n"); got != want {
			t.Errorf("got:\n%s", got)
		}
		index := m.View().Index()
		if m.after(24 * time.Hour); m.View().Index() != index {
			t.Error("idle webhooks write to the log")
		}
	})
}

func TestARefusedMessageHoldsItsSubjectForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		var mended atomic.Bool
		m.answer = func(w http.ResponseWriter, p api.WebhookPayload) {
			if p.Data.Task == "bad" && p.Type == "task.started" && !mended.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}
		m.add(api.WebhookRequest{Name: "h", Events: []string{"task.started", "task.failed"}})
		stop := m.lead()
		m.fail("bad")
		m.fail("good")
		m.after(12 * time.Hour)
		stop()
		m.lead()
		if m.after(11 * time.Hour); m.first().Delivered != 2 || m.first().Queued != 2 || m.first().Failing != 1 {
			t.Fatalf("after 23 hours: %+v", m.first())
		}
		got := m.after(3 * time.Hour)
		dead := must.Get(m.FailedMessages(t.Context(), "h"))(t)
		if len(dead) != 1 || !dead[0].Dead || dead[0].Tries != len(got)-3 || dead[0].Tries < 25 || dead[0].Tries > 40 || m.first().Delivered != 3 {
			t.Fatalf("after 26 hours and %d requests: %+v", len(got), dead)
		}
		if _, err := m.DiscardMessages(t.Context(), "h", []string{dead[0].ID, "typo"}); labmesh.ReasonOf(err) != labmesh.NotFound {
			t.Errorf("a wrong id: %v", err)
		}
		mended.Store(true)
		must.Get(m.ResendMessages(t.Context(), "h", nil))(t)
		again := slices.DeleteFunc(m.after(time.Second), func(r received) bool { return r.id != dead[0].ID })
		if hook := m.first(); len(again) != dead[0].Tries+1 || hook.Delivered != 4 || hook.DeadLetters+hook.Queued != 0 {
			t.Errorf("%d requests with its id: %+v", len(again), hook)
		}
	})
}

// The view forgets most of these tasks before their turn comes, and leaders change with requests under way.
func TestABacklogWaitsInTheLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tasks = 1500
		m := newMesh(t)
		m.answer = func(http.ResponseWriter, api.WebhookPayload) { time.Sleep(2 * time.Second) }
		m.add(api.WebhookRequest{Name: "h", Events: []string{"*"}})
		for i := range tasks {
			m.fail(fmt.Sprint("t", i))
		}
		for range 10 {
			stop := m.lead()
			if m.after(31 * time.Second); m.first().Queued >= queueFull+pageEvents {
				t.Errorf("%d messages are in memory", m.first().Queued)
			}
			stop()
		}
		got, ids, order := m.after(0), map[string]bool{}, map[labmesh.TaskID][]string{}
		for _, r := range got {
			ids[r.id], order[r.Data.Task] = true, append(order[r.Data.Task], r.Type)
		}
		if len(ids) != 3*tasks || len(got) == len(ids) {
			t.Errorf("%d ids in %d requests, want %d and some repeats", len(ids), len(got), 3*tasks)
		}
		for id, types := range order {
			if !slices.Equal(slices.Compact(types), []string{"task.submitted", "task.started", "task.failed"}) {
				t.Fatalf("%s: %v", id, types)
			}
		}
	})
}

func TestAReceiverCanSlowDownAndStopItsWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		var status atomic.Int32
		m.answer = func(w http.ResponseWriter, _ api.WebhookPayload) {
			w.Header().Set("Retry-After", "90")
			w.WriteHeader(int(status.Load()))
		}
		m.add(api.WebhookRequest{Name: "h"})
		m.lead()
		status.Store(http.StatusTooManyRequests)
		m.fail("t1")
		m.after(5 * time.Second)
		m.fail("t2")
		if got := m.after(80 * time.Second); len(got) != 1 {
			t.Fatalf("%d requests within Retry-After", len(got))
		}
		status.Store(http.StatusGone)
		if got := m.after(48 * time.Hour); len(got) != 3 || m.first().Paused == "" {
			t.Fatalf("%d requests: %+v", len(got), m.first())
		}
		status.Store(http.StatusNoContent)
		must.Get(m.DiscardMessages(t.Context(), "h", []string{m.after(0)[0].id}))(t)
		must.Get(m.ChangeWebhook(t.Context(), "h", api.WebhookChange{URL: "https://moved/", Paused: new(false)}, "ada"))(t)
		if got := m.after(time.Second)[3:]; len(got) != 1 || got[0].host != "moved" || got[0].Data.Task != "t2" {
			t.Errorf("after the change: %+v", got)
		}
	})
}

func TestALeaderWaitsForRowsThatItsLedgerLacks(t *testing.T) {
	for upto, wait := range map[uint64]time.Duration{1: pastGapWait, 3: gapWait} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t)
			m.add(api.WebhookRequest{Name: "h"})
			m.fail("t1")
			m.gap = store.Gap{Upto: upto}
			m.lead()
			if early, late := m.after(wait-time.Second), m.after(2*time.Second); len(early) != 0 || len(late) != 1 {
				t.Errorf("a gap up to %d: %d requests before %s, %d after", upto, len(early), wait, len(late))
			}
		})
	}
}
