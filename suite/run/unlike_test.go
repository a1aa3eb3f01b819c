package run_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/run"
)

// line is a test in a list, with more fields.
func line(id, more string) string {
	file, name, _ := strings.Cut(id, "::")
	return fmt.Sprintf(`{"id":%q,"file":%q,"name":%q%s}`+"\n", id, file, name, more)
}

// unlike is a random suite on random machines.
type unlike struct {
	*fakeMesh
	dice *rand.Rand
	want map[string]labmesh.TestVerdict
}

func newUnlike(seed uint64) *unlike {
	dice := rand.New(rand.NewPCG(seed, 0))
	u := &unlike{newFake([]labmesh.WorkerID{"w1", "w2", "w3", "w4"}[:2+dice.IntN(3)]...), dice, map[string]labmesh.TestVerdict{}}
	u.also, u.machines = map[labmesh.WorkerID]string{}, map[labmesh.WorkerID]fakeMachine{}
	for _, w := range u.workers {
		u.machines[w] = fakeMachine{hardware: []string{string(w)}, imports: []time.Duration{0, 0, time.Second, 20 * time.Second}[dice.IntN(4)], skips: map[string]string{}, lacks: map[string]string{}}
	}
	for i := range 1 + dice.IntN(8) {
		u.addFile(fmt.Sprintf("test_%c.py", 'g'+i))
	}
	each := []time.Duration{time.Millisecond, 200 * time.Millisecond, 3 * time.Second}[dice.IntN(3)]
	u.verdict = func(id string, _ int) (labmesh.TestVerdict, time.Duration) { return u.want[id], each }
	return u
}

// addTwin adds a machine like another, which is of no use for long: it is busy, or is lost.
func (u *unlike) addTwin(t *testing.T) {
	twin, of := []labmesh.WorkerID{"a", "z"}[u.dice.IntN(2)], u.workers[u.dice.IntN(len(u.workers))]
	u.workers, u.also[twin], u.machines[twin], u.busy[twin] = append(u.workers, twin), u.also[of], u.machines[of], make(chan struct{}, 1)
	if u.dice.IntN(2) == 0 {
		u.busy[twin] <- struct{}{}
		return
	}
	loss := time.AfterFunc(time.Duration(u.dice.IntN(5000))*time.Millisecond, func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.dead[twin] = true
	})
	t.Cleanup(func() { loss.Stop() })
}

// addFile adds a file that some workers run whole. The others miss some or all of it, in one of the ways that there are.
func (u *unlike) addFile(file string) {
	var ids []string
	for i := range 1 + u.dice.IntN(12) {
		id := fmt.Sprintf("%s::test_%c", file, 'g'+i)
		if ids, u.want[id] = append(ids, id), labmesh.TestPassed; u.dice.IntN(8) == 0 {
			u.want[id] = labmesh.TestFailed
			u.failedLast = append(u.failedLast, []any{file, id[len(file)+2:], "", "failed", 1.0, "before"})
		}
	}
	able, from := u.dice.IntN(len(u.workers)), u.dice.IntN(len(ids))
	for i, w := range u.workers {
		way := []string{"runs", "runs", "skips the file", "cannot import", "lacks", "marks", "skips", "cannot build"}[u.dice.IntN(8)]
		switch {
		case i == able:
			way = "runs"
		case way == "skips the file":
			u.also[w], u.machines[w].skips[file] = u.also[w]+line(file, `,"skipped":"no device"`), "no device"
			continue
		case way == "cannot import":
			u.also[w] += line(file, `,"error":"ImportError: no driver"`)
			continue
		}
		for n, id := range ids {
			switch {
			case way == "cannot build":
				u.also[w], u.machines[w].lacks[id] = u.also[w]+line(id, ""), noModules
			case way == "runs" || n < from && way != "skips":
				u.also[w] += line(id, "")
			case way != "lacks":
				u.also[w], u.machines[w].skips[id] = u.also[w]+line(id, fmt.Sprint(`,"marked":`, way == "marks")), "no device"
			}
		}
	}
}

// within runs a suite that must end.
func within(t *testing.T, m *fakeMesh, cfg run.Config) *run.Report {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	defer m.wg.Wait()
	rep := must.Get(run.Run(ctx, cfg))(t)
	if rep.Interrupted {
		t.Fatalf("it does not end: %+v; the last of %d tasks has %s", rep.Counts, len(m.specs), m.specs[len(m.specs)-1].Config)
	}
	return rep
}

func TestVerdictsDoNotDependOnWhoCollectsOrRuns(t *testing.T) {
	t.Parallel()
	options := []func(*run.Config){
		func(*run.Config) {},
		func(c *run.Config) { c.Retries = 1 },
		func(c *run.Config) { c.Together = suite.File },
		func(c *run.Config) { c.Shards.Parallel = 1 },
		func(c *run.Config) { c.Shards.Parts = 3 },
		func(c *run.Config) { c.Choice.LastFailed = true },
		func(c *run.Config) { c.Framework = run.Go },
	}
	for seed := range 210 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				u := newUnlike(uint64(seed))
				cfg := config(u.fakeMesh)
				cfg.TestFiles = []int{0, 1, 40}[u.dice.IntN(3)]
				options[seed%len(options)](&cfg)
				if cfg.Together == "" && u.dice.IntN(2) == 0 {
					u.addTwin(t)
				}
				if w := []labmesh.WorkerID{"b", "y"}[u.dice.IntN(2)]; u.dice.IntN(3) == 0 {
					u.workers, u.machines[w] = slices.Insert(u.workers, 1, w), fakeMachine{unable: labmesh.CauseEnvironment}
				}
				u.compare(t, cfg)
			})
		})
	}
}

// compare runs all parts of a suite, each collected by another worker, and holds the verdicts against those that are wanted.
func (u *unlike) compare(t *testing.T, cfg run.Config) {
	t.Helper()
	var got, want []string
	for part := range max(cfg.Shards.Parts, 1) {
		cfg.ID, cfg.Shards.Part = fmt.Sprint("s", part), min(part+1, cfg.Shards.Parts)
		u.workers = append(u.workers[1:], u.workers[0])
		rep, where := within(t, u.fakeMesh, cfg), map[string]labmesh.TaskID{}
		if len(rep.Errors) > 0 {
			t.Errorf("not collected: %v", rep.Errors)
		}
		for _, r := range rep.Results {
			got = append(got, r.Case.ID+" "+string(r.Verdict))
			if task, seen := where[r.Case.File]; seen && task != r.Last().Task && cfg.Together != "" {
				t.Errorf("%s is parted", r.Case.File)
			}
			if where[r.Case.File] = r.Last().Task; r.Verdict == labmesh.TestPassed && u.runs[r.Case.ID] != 1 {
				t.Errorf("%s ran %d times", r.Case.ID, u.runs[r.Case.ID])
			}
		}
	}
	for id, v := range u.want {
		if !cfg.Choice.LastFailed || u.failedLast == nil || v.Bad() {
			want = append(want, id+" "+string(v))
		}
	}
	if missing := slices.DeleteFunc(slices.Clone(want), func(one string) bool { return slices.Contains(got, one) }); len(missing) > 0 || len(got) != len(want) {
		t.Errorf("%d verdicts, want %d; missing are %q", len(got), len(want), missing)
	}
}

func TestATestThatSkipsItselfIsTriedWhereThereIsMore(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::test_a"
	for name, c := range map[string]struct {
		first, second []string
		has           string
		busy          bool
		want          labmesh.TestVerdict
	}{
		"a device":              {second: []string{"cuda"}, want: labmesh.TestPassed},
		"the program it names":  {has: "ffmpeg", want: labmesh.TestPassed},
		"another program":       {has: "emacs", want: labmesh.TestSkipped},
		"a device less":         {first: []string{"cuda"}, want: labmesh.TestSkipped},
		"a device, and no time": {second: []string{"cuda"}, busy: true, want: labmesh.TestSkipped},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{"w1": line(id, ""), "w2": line(id, fmt.Sprintf(`,"has":[%q]`, c.has))}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {hardware: c.first, skips: map[string]string{id: "needs FFmpeg."}}, "w2": {hardware: c.second}}
			if c.busy {
				m.busy["w2"] <- struct{}{}
			}
			cfg, said := config(m), ""
			cfg.TestFiles, cfg.Note = 1, func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
			if rep := within(t, m, cfg); len(rep.Results) != 1 || rep.Results[0].Verdict != c.want || strings.Contains(said, "not waited for: host-w2") != c.busy {
				t.Errorf("%s: %+v, %q", name, rep.Counts, said)
			}
		})
	}
}

// Other tasks may have all slots of a worker for hours.
func TestNoTestWaitsForABusyWorkerWhereAnotherCanRunIt(t *testing.T) {
	t.Parallel()
	for seed := range 60 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				dice := rand.New(rand.NewPCG(uint64(seed), 0))
				busy := []labmesh.WorkerID{"a", "z"}[dice.IntN(2)]
				m, n := newFake("w1", busy), 1+dice.IntN(20)
				m.collected, m.full = lines(n), map[labmesh.WorkerID]bool{busy: true}
				m.busy[busy] <- struct{}{}
				m.machines = map[labmesh.WorkerID]fakeMachine{busy: {used: dice.IntN(2)}} // or it has all memory
				m.verdict = func(id string, _ int) (labmesh.TestVerdict, time.Duration) {
					if strings.HasSuffix(id, "0") {
						return labmesh.TestFailed, time.Second
					}
					return labmesh.TestPassed, time.Second
				}
				cfg := config(m)
				cfg.TestFiles, cfg.Retries, cfg.Shards.Parallel = []int{0, 1, 40}[dice.IntN(3)], dice.IntN(2), dice.IntN(2)
				cfg.Framework = []run.Framework{run.Pytest, run.Go}[dice.IntN(2)]
				t.Logf("%d tests, %s is busy: %+v, %d retries, %+v", n, busy, cfg.Tests, cfg.Retries, cfg.Shards)
				if rep := within(t, m, cfg); rep.Counts.Done() != n || rep.Took > time.Duration(2*n+10)*time.Second {
					t.Errorf("%+v in %s", rep.Counts, rep.Took)
				}
			})
		})
	}
}

func TestATestThatTakesTheOnlyGPUWithItIsNotSkipped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const a, b, marked = "test_a.py::test_a", "test_a.py::test_b", `,"marked":true`
		m := newFake("cpu", "gpu")
		m.also = map[labmesh.WorkerID]string{"cpu": line(a, marked) + line(b, marked), "gpu": line(a, "") + line(b, "")}
		m.machines = map[labmesh.WorkerID]fakeMachine{"cpu": {skips: map[string]string{a: "no GPU", b: "no GPU"}}}
		m.verdict = func(string, int) (labmesh.TestVerdict, time.Duration) { return labmesh.TestPassed, time.Minute }
		time.AfterFunc(10*time.Second, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.dead["gpu"] = true
		})
		cfg, said := config(m), ""
		cfg.Note = func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
		if rep := within(t, m, cfg); rep.OK() || rep.Counts.Crashed != 1 || rep.Counts.Skipped != 1 || !strings.Contains(said, "host-gpu went away, and might have run 1 ") {
			t.Errorf("%+v, %q", rep.Counts, said)
		}
	})
}

func TestASkipWaitsForAShortTaskAndNotForALongOne(t *testing.T) {
	t.Parallel()
	for age, passed := range map[time.Duration]int{time.Second: 1, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			const id = "test_a.py::test_a"
			m := newFake("cpu", "gpu")
			m.also = map[labmesh.WorkerID]string{"cpu": line(id, `,"marked":true`), "gpu": line(id, "")}
			m.machines = map[labmesh.WorkerID]fakeMachine{
				"cpu": {skips: map[string]string{id: "no GPU"}},
				"gpu": {used: 1, queue: 8 * time.Second, running: []api.WorkerTask{{Started: api.Time{Time: time.Now().Add(-age)}}}},
			}
			cfg := config(m)
			cfg.TestFiles = 1
			if rep := within(t, m, cfg); rep.Counts.Passed != passed {
				t.Errorf("behind a task of %s: %+v", age, rep.Counts)
			}
		})
	}
}

func TestNoTaskIsMadeForAWorkerThatWouldNeverGetIt(t *testing.T) {
	t.Parallel()
	for _, needs := range []labmesh.Requirements{{Where: `hostname == "host-w2"`}, {Resources: map[string]int{"board": 1, "licence": 1}}} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2", "w3")
			m.collected, m.machines = lines(60), map[labmesh.WorkerID]fakeMachine{"w2": {resources: map[string]int{"board": 1}}}
			cfg := config(m)
			cfg.TestFiles, cfg.Task.Requirements = 40, needs
			each(t, m, within(t, m, cfg), 60)
			for _, s := range m.specs {
				if s.Requirements.WorkerID != "w2" {
					t.Errorf("%+v: %s is for %q", needs, s.TaskID, s.Requirements.WorkerID)
				}
			}
		})
	}
}

// refusing takes no chunks.
type refusing struct{ *fakeMesh }

func (m refusing) Submit(ctx context.Context, s labmesh.Spec) (api.SubmitReply, error) {
	if strings.Contains(s.Name, "chunk") {
		return api.SubmitReply{}, labmesh.Refuse(labmesh.Invalid, "the deadline has passed")
	}
	return m.fakeMesh.Submit(ctx, s)
}

func TestAChunkThatIsRefusedIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		m.collected = lines(3)
		cfg := config(m)
		cfg.Mesh = refusing{m}
		if rep, err := run.Run(t.Context(), cfg); err == nil || rep.Counts.NotRun != 3 || rep.Took > time.Second {
			t.Errorf("%+v after %s: %v", rep.Counts, rep.Took, err)
		}
	})
}

func TestOnAFullMeshTestsWaitWhereTasksComeAndGo(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		t.Helper()
		m := newFake("trains", "turns")
		m.collected, m.full = lines(6), map[labmesh.WorkerID]bool{"trains": true}
		m.busy["trains"] <- struct{}{}
		m.machines = map[labmesh.WorkerID]fakeMachine{"trains": {used: 1}, "turns": {used: 1, running: []api.WorkerTask{{ID: "short"}}}}
		each(t, m, within(t, m, w.config(m)), 6)
	})
}

func TestOnAFullMeshTestsKeepTheirPlaceInTheQueue(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, w way) {
		t.Helper()
		m, turns := newFake("w1", "w2"), fakeMachine{used: 1, running: []api.WorkerTask{{ID: "short"}}}
		m.collected, m.machines = lines(1), map[labmesh.WorkerID]fakeMachine{"w1": turns, "w2": turns}
		for _, slot := range m.busy {
			slot <- struct{}{}
			time.AfterFunc(12*time.Second, func() { <-slot })
		}
		rep := within(t, m, w.config(m))
		if each(t, m, rep, 1); rep.Chunks > 2 {
			t.Errorf("%d chunks", rep.Chunks)
		}
	})
}
