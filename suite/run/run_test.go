package run_test

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/run"
)

func lines(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `{"id":"tests/test_%d.py::test_%d","file":"tests/test_%d.py","name":"test_%d"}`+"\n", i%4, i, i%4, i)
	}
	return b.String()
}

func config(m *fakeMesh) run.Config {
	return run.Config{
		Mesh: m, ID: "s1", Name: "tests", Tests: run.Tests{Framework: run.Pytest, Paths: []string{"tests"}}, Task: labmesh.Spec{Priority: api.PriorityDefault},
	}
}

// each checks that every case ran to its end once and passed.
func each(t *testing.T, m *fakeMesh, rep *run.Report, n int) {
	t.Helper()
	if len(rep.Results) != n || rep.Counts.Passed != n || !rep.OK() {
		t.Fatalf("counts %+v, stopped %q, want %d that passed", rep.Counts, rep.Stopped, n)
	}
	for _, r := range rep.Results {
		if len(r.Runs) != 1 || m.runs[r.Case.ID] != 1 {
			t.Errorf("%s has %d runs on record and ran %d times", r.Case.ID, len(r.Runs), m.runs[r.Case.ID])
		}
	}
}

func TestTaskNameFitsWhereTheSuiteNamesManyFiles(t *testing.T) {
	t.Parallel()
	if got := []rune(run.TaskName(strings.Repeat("ü.x ", 100))); len(got) != api.NameCharsMax || got[len(got)-1] != '…' || run.TaskName("a.x") != "a.x" {
		t.Errorf("%d characters: %s", len(got), string(got))
	}
}

// way is how a suite begins.
type way struct {
	files int // with few of them all are collected first
	mute  bool
}

func (w way) config(m *fakeMesh) run.Config {
	m.mute, m.pending = w.mute, 600*time.Millisecond
	cfg := config(m)
	cfg.TestFiles = w.files
	return cfg
}

// eachWay runs a test for a suite of few files, and for one of which workers begin with parts, which tell
// what there is or, as older nodes, do not.
func eachWay(t *testing.T, test func(t *testing.T, w way)) {
	t.Helper()
	for name, w := range map[string]way{"collected first": {}, "collected on the way": {files: 40}, "begun and collected": {files: 40, mute: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, w) })
		})
	}
}

func TestASuiteIsRunOverTheWorkers(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		m := newFake("w1", "w2", "w3")
		m.collected = lines(120)
		var last run.Progress
		cfg := w.config(m)
		cfg.Show = func(p run.Progress) { last = p }
		rep := must.Get(run.Run(t.Context(), cfg))(t)
		each(t, m, rep, 120)
		if !last.Final || last.Counts != rep.Counts || len(rep.Workers) != 3 || rep.Workers["w1"].Hostname != "host-w1" {
			t.Errorf("at last %+v, workers %+v", last, rep.Workers)
		}
		if ideal := 4 * time.Second; rep.Took > ideal*14/10+time.Second {
			t.Errorf("it took %s, ideal is %s", rep.Took, ideal)
		}
		if told := w.files > 0 && !w.mute; (m.taken > 0) != (w.files > 0) || told && rep.Chunks != 3 {
			t.Errorf("%d cases were taken on, in %d chunks", m.taken, rep.Chunks)
		}
		for field, want := range map[string]bool{`"share"`: w.files > 0, `"collect"`: w.files == 0 || w.mute} {
			if got := slices.ContainsFunc(m.specs, func(s labmesh.Spec) bool { return strings.Contains(string(s.Config), field) }); got != want {
				t.Errorf("a task with %s: %v", field, got)
			}
		}
		for _, s := range m.specs {
			if s.Labels["suite"] != "s1" || !slices.Equal(s.Requirements.Tools, []string{"pytest"}) {
				t.Errorf("a task of the suite has the labels %v and needs %v", s.Labels, s.Requirements.Tools)
			}
		}
		m.wg.Wait()
	})
}

// Whoever collects first, all tests run, and those of one machine there.
func TestTestsOfOneMachineRunThere(t *testing.T) {
	t.Parallel()
	for _, files := range []int{0, 1, 40} {
		for _, by := range []labmesh.WorkerID{"w1", "w2", "w3"} {
			synctest.Test(t, func(t *testing.T) {
				m := newFake("w1", "w2", "w3")
				m.collected, m.pending = lines(20), 600*time.Millisecond
				m.also = map[labmesh.WorkerID]string{by: `{"id":"tests/test_0.py::test_gpu","file":"tests/test_0.py","name":"test_gpu"}` + "\n"}
				cfg := config(m)
				cfg.TestFiles = files
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				rep := must.Get(run.Run(ctx, cfg))(t)
				each(t, m, rep, 21)
				for _, r := range rep.Results {
					if r.Case.Name == "test_gpu" && r.Last().Worker != by {
						t.Errorf("%d files: the test of %s ran on %s", files, by, r.Last().Worker)
					}
				}
				m.wg.Wait()
			})
		}
	}
}

// A worker that has other things to do is not waited for, to say which tests it has.
func TestABusyWorkerHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.collected, m.full = lines(4), map[labmesh.WorkerID]bool{"w2": true}
		cfg := config(m)
		cfg.TestFiles = 1
		rep := must.Get(run.Run(t.Context(), cfg))(t)
		each(t, m, rep, 4)
		if rep.Took > 2*time.Second {
			t.Errorf("it took %s", rep.Took)
		}
		m.wg.Wait()
	})
}

// A stream that breaks off again and again, and loses events each time.
func TestWhatWasMissedIsReadFromTheLedger(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		m := newFake("w1", "w2")
		m.collected = lines(60)
		ctx, stop := context.WithCancel(t.Context())
		m.wg.Go(func() {
			for ctx.Err() == nil {
				time.Sleep(700 * time.Millisecond)
				m.mu.Lock()
				m.deaf = !m.deaf
				for _, breakOff := range m.feeds {
					breakOff()
				}
				m.mu.Unlock()
			}
		})
		rep, err := run.Run(t.Context(), w.config(m))
		stop()
		must.Do(t, err)
		each(t, m, rep, 60)
		m.wg.Wait()
	})
}

func TestALostWorkersCasesAreRunElsewhere(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		m := newFake("w1", "w2", "w3")
		m.collected = lines(90)
		m.wg.Go(func() {
			time.Sleep(1500 * time.Millisecond)
			m.mu.Lock()
			m.dead["w2"] = true
			m.mu.Unlock()
		})
		rep, err := run.Run(t.Context(), w.config(m))
		m.wg.Wait()
		must.Do(t, err)
		each(t, m, rep, 90)
	})
}

// Of a chunk in which a case takes longer than anybody could know, others run the rest, where workers can give it back.
func TestWhatIsBehindALongCaseIsRunElsewhere(t *testing.T) {
	t.Parallel()
	for _, keeps := range []bool{false, true} {
		eachWay(t, func(t *testing.T, w way) {
			m := newFake("w1", "w2", "w3")
			m.keeps = keeps
			m.collected = lines(300)
			var begun atomic.Int32
			m.verdict = func(string, int) (labmesh.TestVerdict, time.Duration) {
				if begun.Add(1) == 90 { // in a large chunk, with much behind it
					return labmesh.TestPassed, 12 * time.Second
				}
				return labmesh.TestPassed, 100 * time.Millisecond
			}
			rep, err := run.Run(t.Context(), w.config(m))
			m.wg.Wait()
			must.Do(t, err)
			each(t, m, rep, 300)
			if most := 17 * time.Second; !keeps && (m.released == 0 || rep.Took > most) {
				t.Errorf("it took %s, want at most %s; %d cases were given back", rep.Took, most, m.released)
			}
		})
	}
}

func TestAnInterruptCancelsWhatIsOut(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		m := newFake("w1", "w2")
		m.collected = lines(60)
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		rep, err := run.Run(ctx, w.config(m))
		if err != nil || !rep.Interrupted || rep.Counts.Passed == 0 || rep.Counts.NotRun == 0 || rep.OK() {
			t.Errorf("error %v, report %+v", err, rep.Counts)
		}
		m.wg.Wait()
		for id, task := range m.tasks {
			if !task.Status.Final() {
				t.Errorf("%s is %s", id, task.Status)
			}
		}
	})
}

// slowToTake is a mesh that has a task only some time after it was submitted.
type slowToTake struct {
	*fakeMesh
	submitted func(labmesh.Spec)
}

func (m slowToTake) Submit(ctx context.Context, s labmesh.Spec) (api.SubmitReply, error) {
	m.submitted(s)
	time.Sleep(200 * time.Millisecond)
	return m.fakeMesh.Submit(ctx, s)
}

// A cancel that came first would find no task, and that would wait for ever for a worker that is gone.
func TestAChunkIsCancelledOnceTheMeshHasIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected = lines(60)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		cfg := config(m)
		cfg.Mesh = slowToTake{m, func(s labmesh.Spec) {
			if s.TaskID == "suite-s1-1" {
				cancel()
			}
		}}
		rep, err := run.Run(ctx, cfg)
		m.wg.Wait()
		if chunk := m.tasks["suite-s1-1"]; err != nil || rep.Counts.Passed > 0 || chunk.Status != labmesh.Cancelled {
			t.Errorf("%v, %+v, and the chunk is %s", err, rep.Counts, chunk.Status)
		}
	})
}

func TestFailuresAreTriedAgainAndShown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.collected = lines(20) + `{"id":"tests/bad.py","file":"tests/bad.py","error":"SyntaxError: line 3"}` + "\n"
		m.verdict = func(id string, try int) (labmesh.TestVerdict, time.Duration) {
			switch {
			case strings.HasSuffix(id, "::test_3") && try == 1:
				return labmesh.TestCrashed, time.Second
			case strings.HasSuffix(id, "::test_5"), strings.HasSuffix(id, "::test_6"):
				return labmesh.TestFailed, time.Second
			}
			return labmesh.TestPassed, 10 * time.Millisecond
		}
		cfg := config(m)
		cfg.Retries = 2
		var err error
		if cfg.Quarantine, err = suite.ParseQuarantine("*::test_6\n"); err != nil {
			t.Fatal(err)
		}
		var failed, flaky []string
		cfg.Show = func(p run.Progress) { failed, flaky = append(failed, p.Failed...), append(flaky, p.Flaky...) }
		rep := must.Get(run.Run(t.Context(), cfg))(t)
		n := rep.Counts
		if n.Flaky != 1 || n.Bad != 1 || n.Quarantined != 1 || n.Passed != 18 || len(rep.Errors) != 1 || rep.Errors[0].Message != "SyntaxError: line 3" || rep.OK() {
			t.Errorf("counts %+v, errors %+v", n, rep.Errors)
		}
		if len(failed) == 0 || m.runs["tests/test_1.py::test_5"] != 3 {
			t.Errorf("shown as failed %v, flaky %v; test_5 ran %d times", failed, flaky, m.runs["tests/test_1.py::test_5"])
		}
		m.wg.Wait()
	})
}

func TestACollectionThatWaitsSaysWhy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected, m.pending = lines(3), 5*time.Second
		var notes []string
		cfg := config(m)
		cfg.Note = func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
		must.Get(run.Run(t.Context(), cfg))(t)
		if want := []string{"labmesh: the suite waits: no worker fits it", "labmesh:   w1: these tools are not on it: pytest"}; !slices.Equal(notes, want) {
			t.Errorf("notes %q", notes)
		}
		m.wg.Wait()
	})
}

// waitsLonger is a mesh whose estimate of a start changes each time that it is asked.
type waitsLonger struct {
	run.Mesh
	asked int
}

func (m *waitsLonger) Why(_ context.Context, id labmesh.TaskID) (api.Why, error) {
	m.asked++
	return api.Why{Task: id, Status: labmesh.Pending, Summary: fmt.Sprintf("it starts in about %s", time.Duration(55+m.asked)*time.Second)}, nil
}

func TestAReasonToWaitIsNotSaidAgainForItsEstimate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected, m.pending = lines(3), time.Minute
		var notes, shown []string
		cfg := config(m)
		cfg.Mesh = &waitsLonger{Mesh: m}
		cfg.Note = func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
		cfg.Show = func(p run.Progress) { shown = append(shown, p.Waiting) }
		must.Get(run.Run(t.Context(), cfg))(t)
		if want := []string{"labmesh: the suite waits: it starts in about 56s"}; !slices.Equal(notes, want) || !slices.Contains(shown, "it starts in about 1m0s") {
			t.Errorf("notes %q, and the progress has %q", notes, shown)
		}
		m.wg.Wait()
	})
}

// The second worker is yet to collect then, and is waited for: it may have further tests.
func TestNoWorkerIsToBeginAfterTheLastTest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.collected, m.machines = lines(3), map[labmesh.WorkerID]fakeMachine{"w2": {queue: 20 * time.Second, hardware: []string{"cuda"}}}
		var shown []string
		cfg := config(m)
		cfg.Show = func(p run.Progress) {
			if !p.Collecting && !p.Final && p.Counts.Done() == p.Counts.Total {
				shown = append(shown, p.Waiting)
			}
		}
		must.Get(run.Run(t.Context(), cfg))(t)
		if len(shown) == 0 || slices.Contains(shown, "for a worker to begin") {
			t.Errorf("after the last test it waits %q", shown)
		}
		m.wg.Wait()
	})
}

// As right after a start, when a worker has registered and its tools are still being asked. The word
// that it has them comes at any time: while the tests are collected, later, or never, with a broken stream.
func TestAWorkerThatTellsOfItsToolsLaterIsUsed(t *testing.T) {
	t.Parallel()
	for _, missed := range []bool{false, true} {
		for _, after := range []time.Duration{time.Millisecond, 300 * time.Millisecond, 3 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				m := newFake("w1")
				m.lacks, m.collected, m.pending = true, lines(8), time.Second
				m.wg.Go(func() {
					time.Sleep(after)
					m.mu.Lock()
					defer m.mu.Unlock()
					m.lacks = false
					if !missed {
						m.tell(api.Event{Type: labmesh.WorkerUpdated, Worker: &api.EventWorker{ID: "w1"}})
					}
					for _, breakOff := range m.feeds {
						if missed {
							breakOff()
						}
					}
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				rep := must.Get(run.Run(ctx, config(m)))(t)
				each(t, m, rep, 8)
				m.wg.Wait()
			})
		}
	}
}

func TestAListThatIsDamagedIsRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"{", `{"file":"x"}`, "not json"} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1")
			m.collected = text
			if _, err := run.Run(t.Context(), config(m)); err == nil {
				t.Errorf("%q was taken", text)
			}
			m.wg.Wait()
		})
	}
}

// What was asked of the suite's tasks holds for the collection and for every chunk.
func TestAllTasksOfASuiteAreAsTheFirstIsAsked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.collected = lines(40)
		cfg := config(m)
		cfg.Task.Secrets = []string{"TOKEN"}
		cfg.Task.Limits = &labmesh.Limits{CPUs: 1, MemoryGB: 2, Pids: 100, DiskGB: 3}
		cfg.Task.Env = map[string]string{"A": "b"}
		cfg.Task.Artifacts = []string{"*.xml"}
		cfg.Task.Requirements.Tools = []string{"pytest", "gdb"}
		cfg.Task.Requirements.Sandbox = labmesh.SandboxNoNetwork
		must.Get(run.Run(t.Context(), cfg))(t)
		if len(m.specs) < 2 {
			t.Fatalf("%d tasks, want a collection and chunks", len(m.specs))
		}
		for _, s := range m.specs {
			if collects := strings.Contains(string(s.Config), `"collect"`); collects && len(s.Artifacts) == 0 {
				s.Artifacts = cfg.Task.Artifacts // no test writes there
			}
			if !reflect.DeepEqual(s.Secrets, cfg.Task.Secrets) || !reflect.DeepEqual(s.Limits, cfg.Task.Limits) || s.Env["A"] != "b" || !slices.Equal(s.Artifacts, cfg.Task.Artifacts) ||
				s.Requirements.Sandbox != labmesh.SandboxNoNetwork || !slices.Equal(s.Requirements.Tools, []string{"gdb", "pytest"}) {
				t.Errorf("%s: secrets %v, limits %+v, env %v, artifacts %v, requirements %+v", s.TaskID, s.Secrets, s.Limits, s.Env, s.Artifacts, s.Requirements)
			}
		}
	})
}

// slowFirst is a mesh that takes long to accept the first chunk.
type slowFirst struct{ *fakeMesh }

func (m slowFirst) Submit(ctx context.Context, s labmesh.Spec) (api.SubmitReply, error) {
	if s.TaskID == "suite-s1-1" {
		time.Sleep(50 * time.Millisecond)
	}
	return m.fakeMesh.Submit(ctx, s)
}

// TestTheLongestChunkIsSubmittedFirst: where a slot is not free yet, a shorter one waits.
func TestTheLongestChunkIsSubmittedFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.collected = lines(40)
		cfg := config(m)
		cfg.Mesh = slowFirst{m}
		each(t, m, must.Get(run.Run(t.Context(), cfg))(t), 40)
		if at := slices.IndexFunc(m.specs, func(s labmesh.Spec) bool { return strings.Contains(s.Name, "chunk") }); m.specs[at].TaskID != "suite-s1-1" {
			t.Errorf("%s came first", m.specs[at].TaskID)
		}
	})
}

// TestMoreCasesThanATaskHasRoomForRunInOneChunk, which is told of them.
func TestMoreCasesThanATaskHasRoomForRunInOneChunk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected = strings.ReplaceAll(lines(200), "tests/", strings.Repeat("tests/", 300))
		cfg := config(m)
		cfg.Shards.Parallel = 1
		rep := must.Get(run.Run(t.Context(), cfg))(t)
		if each(t, m, rep, 200); rep.Chunks != 1 {
			t.Errorf("%d chunks", rep.Chunks)
		}
	})
}

// TestManyCasesWithRandomNamesAreFoundByTheirPlaces, also those that a chunk had no room to name as missing.
func TestManyCasesWithRandomNamesAreFoundByTheirPlaces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected, m.chance = lines(40), true
		each(t, m, must.Get(run.Run(t.Context(), config(m)))(t), 40)
	})
}

func TestWhatALostChunkCoveredIsCoveredAgain(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		m := newFake("w1", "w2")
		m.collected = lines(100)
		time.AfterFunc(1500*time.Millisecond, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.dead["w2"] = true
		})
		cfg := w.config(m)
		cfg.Outputs = true
		rep := within(t, m, cfg)
		for _, r := range rep.Results {
			if !slices.ContainsFunc(rep.Ran, func(c run.Ran) bool { return c.Task == r.Last().Task && c.Error == "" }) {
				t.Fatalf("%s ran in %q, and there are files of %+v", r.Case.ID, r.Last().Task, rep.Ran)
			}
		}
		if rep.Counts.Passed != 100 || slices.ContainsFunc(rep.Ran, func(c run.Ran) bool { return c.Error != "" }) {
			t.Errorf("%+v in %+v", rep.Counts, rep.Ran)
		}
	})
}

func TestALostChunkIsMissedOnlyForAFailureThatStands(t *testing.T) {
	t.Parallel()
	for has, missed := range map[string]bool{"torch": false, "numpy": true} {
		synctest.Test(t, func(t *testing.T) {
			const id, noTorch = "test_a.py::test_a", "E   ModuleNotFoundError: No module named 'torch'"
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":["git"]`) + lines(100), "w2": line(id, fmt.Sprintf(`,"has":[%q]`, has)) + lines(100)}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {lacks: map[string]string{id: noTorch}}, "w2": {imports: 500 * time.Millisecond}}
			time.AfterFunc(1500*time.Millisecond, func() {
				m.mu.Lock()
				defer m.mu.Unlock()
				m.dead["w1"] = true
			})
			cfg := config(m)
			cfg.TestFiles, cfg.Outputs = 1, true
			if rep := within(t, m, cfg); rep.OK() == missed || slices.ContainsFunc(rep.Ran, func(c run.Ran) bool { return c.Error != "" }) != missed {
				t.Errorf("the other has %s: %+v in %+v", has, rep.Counts, rep.Ran)
			}
		})
	}
}

func TestALostRetryLosesNoFiles(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		m, lost := newFake("w1", "w2", "w3"), false
		m.collected = lines(1)
		m.verdict = func(_ string, try int) (labmesh.TestVerdict, time.Duration) {
			if try <= 1 {
				return labmesh.TestFailed, 0
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			if !lost {
				m.dead[m.specs[len(m.specs)-1].Requirements.WorkerID], lost = true, true
			}
			return labmesh.TestPassed, 0
		}
		cfg := w.config(m)
		cfg.Outputs, cfg.Retries = true, 1
		if rep := within(t, m, cfg); rep.Counts.Flaky != 1 || slices.ContainsFunc(rep.Ran, func(c run.Ran) bool { return c.Error != "" }) {
			t.Errorf("%+v in %+v", rep.Counts, rep.Ran)
		}
	})
}

func TestASuiteThatIsPastItsDeadlineCollectsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected = lines(1)
		cfg := config(m)
		cfg.Attempt, cfg.Task.Deadline = 2, time.Now()
		_, err := run.Run(t.Context(), cfg)
		if m.wg.Wait(); err == nil || err.Error() != "the suite had not ended at its deadline" || len(m.specs) > 0 {
			t.Errorf("after %d tasks: %v", len(m.specs), err)
		}
	})
}
