package suite_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

func machines(overhead float64, speeds ...float64) (ws []*machine) {
	for i, s := range speeds {
		ws = append(ws, &machine{Worker: suite.Worker{ID: labmesh.WorkerID(fmt.Sprint("w", i)), Slots: 1}, speed: s, overhead: overhead, up: true})
	}
	return ws
}

// The suite of the benchmark, on three workers: with a history it ends within
// 1.15 of the ideal, interpreters started and all; without one too, and on unequal ones.
func TestTheSuiteOfTheBenchmarkEndsInTime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		speeds  []float64
		history float64 // noise of it; below 0 there is none
		told    bool    // the speeds are known
		most    float64
		ahead   float64 // seconds that a part of it began before the cases were known
	}{
		"equal workers, first run":           {[]float64{1, 1, 1}, -1, false, 1.15, 0},
		"equal workers, first run, opened":   {[]float64{1, 1, 1}, -1, false, 1.06, 0.6},
		"equal workers, known, opened":       {[]float64{1, 1, 1}, 0, true, 1.04, 0.6},
		"unequal workers, first run, opened": {[]float64{1, 0.6, 0.35}, -1, false, 1.12, 0.6},
		"equal workers, exact history":       {[]float64{1, 1, 1}, 0, true, 1.05, 0},
		"equal workers, noisy history":       {[]float64{1, 1, 1}, 0.3, false, 1.15, 0},
		"unequal workers, known":             {[]float64{1, 0.6, 0.35}, 0, true, 1.05, 0},
		"unequal workers, speeds not known":  {[]float64{1, 0.6, 0.35}, 0, false, 1.15, 0},
		"six workers, noisy":                 {[]float64{1, 1, 1, 1, 0.6, 0.5}, 0.3, true, 1.25, 0},
	} {
		t.Run(name, func(t *testing.T) {
			list, truths := issueSuite(20, 400, 60)
			for i := range list {
				if c.history >= 0 {
					list[i].Seconds = truths[list[i].ID].seconds * math.Exp(c.history*math.Sin(float64(i*i)))
				}
			}
			m := &model{q: suite.New(list, suite.Options{Divisible: true}), cases: truths, workers: machines(0.35, c.speeds...), latency: 0.03}
			if m.ahead = c.ahead; c.ahead > 0 {
				m.files = 20
			}
			for _, w := range m.workers {
				if c.told {
					w.Worker.Speed = w.speed
				}
			}
			must.Do(t, m.run())
			ratio := m.now / m.ideal()
			t.Logf("%.2f s, ideal %.2f s, ratio %.3f, %d chunks", m.now, m.ideal(), ratio, len(m.chunks))
			if ratio > c.most {
				t.Errorf("it took %.3f of the ideal, want at most %g", ratio, c.most)
			}
		})
	}
}

// TestAFirstRunOnUnequalWorkersEndsInTime, on average: by chance the slowest worker may have a long case as its last.
func TestAFirstRunOnUnequalWorkersEndsInTime(t *testing.T) {
	t.Parallel()
	took, ideal := 0.0, 0.0
	for seed := range uint64(25) {
		list, truths := randomSuite(seed, 20, 400, 60)
		m := &model{q: suite.New(list, suite.Options{Divisible: true}), cases: truths, workers: machines(0.35, 1, 0.6, 0.35), latency: 0.03}
		must.Do(t, m.run())
		took, ideal = took+m.now, ideal+m.ideal()
	}
	if took > 1.15*ideal {
		t.Errorf("it took %.3f of the ideal", took/ideal)
	}
}

// A case that takes as long as all others together begins at once, wherever it is, if that is known of it. Only where a slow
// worker has begun with it before anybody knew what is where, it stays there.
func TestLongCasesBeginInTime(t *testing.T) {
	t.Parallel()
	for _, speeds := range [][]float64{{1, 1, 1}, {1, 1, 1, 1, 0.6, 0.5}} {
		var late []string
		for at := range 40 {
			list, truths := issueSuite(20, 400, 60)
			long := list[at*10].ID
			truths[long] = truth{seconds: 60 / float64(len(speeds)-1)}
			for i := range list {
				list[i].Seconds = truths[list[i].ID].seconds
			}
			m := &model{q: suite.New(list, suite.Options{Divisible: true}), cases: truths, workers: machines(0.3, speeds...), latency: 0.01, ahead: 0.3, files: 20}
			for _, w := range m.workers {
				w.Worker.Speed = w.speed
			}
			must.Do(t, m.run())
			if ratio := m.now / m.ideal(); ratio > 1.06 {
				late = append(late, fmt.Sprintf("%s is long: it took %.3f of the ideal", long, ratio))
			}
		}
		if len(late) > 2 || speeds[len(speeds)-1] == 1 && len(late) > 0 {
			t.Errorf("%d workers: %s", len(speeds), strings.Join(late, "\n"))
		}
	}
}

// Whatever is lost, crashes or fails: in the end each case has exactly one
// verdict, and it is the right one. No interpreter runs a case after one that comes later in the suite.
func TestEveryCaseHasExactlyOneVerdict(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		retries := rapid.IntRange(0, 2).Draw(t, "retries")
		long := strings.Repeat("x", rapid.SampledFrom([]int{0, 0, 0, 30_000}).Draw(t, "long names")) // a task has room for five
		together, chained := rapid.SampledFrom([]suite.Unit{"", "", suite.File}).Draw(t, "together"), rapid.Bool().Draw(t, "chained")
		var list []suite.Case
		truths := map[string]truth{}
		for i := range rapid.IntRange(1, 120).Draw(t, "cases") {
			c := suite.Case{File: fmt.Sprint("f", rapid.IntRange(0, 6).Draw(t, "file")), Name: fmt.Sprint("t", i)}
			c.ID, c.Chained = c.File+"::"+c.Name+long, chained && c.File == "f0"
			tr := truth{seconds: rapid.Float64Range(0, 3).Draw(t, "seconds")}
			switch rapid.IntRange(0, 12).Draw(t, "fate") {
			case 0:
				tr.fails = rapid.IntRange(1, 3).Draw(t, "fails")
			case 1:
				tr.crashes = true
			case 2:
				tr.kills = rapid.IntRange(0, 3).Draw(t, "kills") == 0
			}
			if rapid.Bool().Draw(t, "known") {
				c.Seconds = tr.seconds * rapid.Float64Range(0.3, 3).Draw(t, "noise")
			}
			list, truths[c.ID] = append(list, c), tr
		}
		m := &model{
			q: suite.New(list, suite.Options{
				Retries: retries, Parallel: rapid.IntRange(0, 3).Draw(t, "parallel"), Divisible: rapid.Bool().Draw(t, "divisible"),
				Together: together,
			}), cases: truths,
			latency: rapid.Float64Range(0, 0.5).Draw(t, "latency"), maxSecs: 5000,
			files: rapid.SampledFrom([]int{0, 1, 100}).Draw(t, "files"), part: rapid.Bool().Draw(t, "part"), ahead: rapid.Float64Range(0, 1).Draw(t, "ahead"),
		}
		for i := range rapid.IntRange(1, 4).Draw(t, "workers") {
			m.workers = append(m.workers, &machine{
				Worker: suite.Worker{ID: labmesh.WorkerID(fmt.Sprint("w", i)), Slots: rapid.IntRange(1, 3).Draw(t, "slots")},
				speed:  rapid.Float64Range(0.3, 2).Draw(t, "speed"), overhead: rapid.Float64Range(0, 1).Draw(t, "overhead") * rapid.SampledFrom([]float64{1, 1, 20}).Draw(t, "slow imports"), up: true,
			})
		}
		m.mood = func(more []string) ([]string, error) {
			var err error
			if rapid.IntRange(0, 9).Draw(t, "answer") == 0 {
				err = errors.New("the answer was lost")
			}
			return more[:rapid.SampledFrom([]int{len(more), len(more), len(more) / 2, 0}).Draw(t, "taken")], err
		}
		lost := map[string]bool{} // may have been under way when a worker was lost
		for range rapid.IntRange(0, 4).Draw(t, "losses") {
			i, back := rapid.IntRange(0, len(m.workers)-1).Draw(t, "lost"), rapid.Float64Range(0, 20).Draw(t, "back")
			m.in(rapid.Float64Range(0, 60).Draw(t, "when"), func() {
				for _, r := range m.workers[i].busy {
					for _, c := range r.Cases[r.done:] {
						lost[c.ID] = true
					}
				}
				m.lose(i, back)
			})
		}
		must.Do(t, m.run())
		if m.behind > 0 {
			t.Fatalf("%d cases ran after one that comes later in the suite", m.behind)
		}
		rs := m.q.Results()
		if len(rs) != len(list) {
			t.Fatalf("%d results of %d cases", len(rs), len(list))
		}
		for i, r := range rs {
			tr := truths[r.Case.ID]
			want, flaky := labmesh.TestPassed, tr.fails > 0 || tr.crashes
			switch {
			case tr.kills:
				want, flaky = labmesh.TestCrashed, false
			case tr.fails > retries:
				want, flaky = labmesh.TestFailed, false
			case tr.crashes && retries == 0:
				want, flaky = labmesh.TestCrashed, false
			}
			if lost[r.Case.ID] && r.Verdict == labmesh.TestCrashed {
				continue // lost three times just when it was its turn
			}
			passedLater := func(run suite.Run) bool { return run.Verdict == labmesh.TestPassed && run.Try > r.Last().Try }
			if (together != "" || r.Case.Chained) && r.Last().Try <= tr.fails && slices.ContainsFunc(r.Runs, passedLater) {
				want, flaky = labmesh.TestFailed, false // its chain ran once more for an earlier try of another case, at which the model has it fail: that counts
			}
			if (together != "" || r.Case.Chained) && tr.fails > retries && len(r.Runs) <= retries+1 && r.Last().Try > tr.fails {
				want, flaky = labmesh.TestPassed, true // it missed a try of its chain, so its own last one has a number at which the model has it pass
			}
			if r.Case.ID != list[i].ID || r.Verdict != want || r.Flaky != flaky {
				t.Fatalf("%s: verdict %q flaky %v, want %q %v (%+v) after %+v", r.Case.ID, r.Verdict, r.Flaky, want, flaky, tr, r.Runs)
			}
			again := together != "" || r.Case.Chained // for the sake of those after it
			if got := m.runs[r.Case.ID]; !tr.kills && (got < len(r.Runs) || got > len(r.Runs) && !again) {
				t.Fatalf("%s ran to its end %d times and has %d runs on record", r.Case.ID, got, len(r.Runs))
			}
		}
		if n := m.q.Counts(); n.Total != len(list) || n.NotRun != 0 || n.Passed+n.Failed+n.Errors+n.Crashed+n.Timeouts+n.Skipped != n.Total {
			t.Fatalf("counts %+v of %d cases", n, len(list))
		}
	})
}

// On equal workers: when the chunk begins that ends last, no slot has been idle while a
// case waited, but for starting interpreters and for word to travel. So the end is at most the ideal, one
// slot's starts, and that chunk later. Where workers are unequal a slow slot may stay idle for
// cases that a fast one ends sooner: that is bounded by what many random suites showed, not by a proof.
func TestAllFinishTogether(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var list []suite.Case
		truths := map[string]truth{}
		longest, work := 0.0, 0.0
		for i := range rapid.IntRange(1, 300).Draw(t, "cases") {
			c := suite.Case{File: fmt.Sprint("f", rapid.IntRange(0, 12).Draw(t, "file")), Name: fmt.Sprint("t", i)}
			c.ID = c.File + "::" + c.Name
			c.Seconds = math.Exp(rapid.Float64Range(-5, 2).Draw(t, "log seconds"))
			longest, work = max(longest, c.Seconds), work+c.Seconds
			list, truths[c.ID] = append(list, c), truth{seconds: c.Seconds}
		}
		equal := rapid.Bool().Draw(t, "equal")
		m := &model{q: suite.New(list, suite.Options{Divisible: rapid.Bool().Draw(t, "divisible")}), cases: truths, latency: 0.02}
		speed, fastest := 0.0, 0.0
		for i := range rapid.IntRange(1, 6).Draw(t, "workers") {
			s := 1.0
			if !equal {
				s = rapid.Float64Range(0.25, 1.5).Draw(t, "speed")
			}
			w := &machine{Worker: suite.Worker{ID: labmesh.WorkerID(fmt.Sprint("w", i)), Slots: rapid.IntRange(1, 2).Draw(t, "slots"), Speed: s}, speed: s, overhead: 0.4, up: true}
			speed, fastest = speed+s*float64(w.Slots), max(fastest, s)
			m.workers = append(m.workers, w)
		}
		must.Do(t, m.run())
		starts, most := map[labmesh.WorkerID]int{}, 0
		for _, r := range m.chunks {
			starts[r.at.ID]++
			most = max(most, starts[r.at.ID])
		}
		tail := m.last.Seconds
		bound := work/speed + float64(most)*(0.4+2*0.02+0.1) + tail
		if !equal {
			bound += 2 * longest / fastest
		}
		if m.now > bound {
			t.Fatalf("it took %.2f s, over the bound of %.2f s (ideal %.2f s, %d starts, last chunk %.2f s)", m.now, bound, work/speed, most, tail)
		}
	})
}

// Thousands of quick tests go in few chunks, whatever their names: each costs an
// interpreter that imports the project. None is too large for a task.
func TestQuickTestsGoInFewChunks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		params string // of each
		most   int
	}{
		"usual":     {"x0-int32-[3, 4]", 6},
		"escaped":   {strings.Repeat("<\x00\xff\"\u2028", 8), 40},
		"very long": {strings.Repeat("x", 5000), 140},
	} {
		t.Run(name, func(t *testing.T) {
			var list []suite.Case
			truths := map[string]truth{}
			for i := range 4000 {
				c := suite.Case{File: fmt.Sprintf("package/tests/test_%d.py", i/300), Name: fmt.Sprint("TestSomething::test_", i), Params: c.params, Seconds: 0.001}
				c.ID = fmt.Sprintf("%s::%s[%s]", c.File, c.Name, c.Params)
				list, truths[c.ID] = append(list, c), truth{seconds: c.Seconds}
			}
			m := &model{q: suite.New(list, suite.Options{}), cases: truths, workers: machines(0.7, 1, 1), latency: 0.02}
			must.Do(t, m.run())
			if len(m.chunks) > c.most {
				t.Errorf("%d chunks, want at most %d", len(m.chunks), c.most)
			}
			for _, r := range m.chunks {
				ids := make([]string, len(r.Cases))
				for i := range ids {
					ids[i] = r.Cases[i].ID
				}
				config := must.Get(json.Marshal(ids))(t)
				if most := api.SpecBytesMax * 3 / 4; len(config) > most {
					t.Errorf("the cases of a chunk take %d bytes, want at most %d", len(config), most)
				}
			}
		})
	}
}

// BenchmarkNext is a whole suite of 20,000 cases: what deciding takes, for each case.
func BenchmarkNext(b *testing.B) {
	for range b.N {
		list, truths := issueSuite(500, 20_000, 3000)
		for i := range list {
			list[i].Seconds = truths[list[i].ID].seconds
		}
		m := &model{q: suite.New(list, suite.Options{}), cases: truths, workers: machines(0.4, 1, 1, 1, 1, 0.7, 0.7, 0.5, 0.5), latency: 0.03}
		if err := m.run(); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(b.Elapsed().Seconds()*1e6/float64(b.N)/20_000, "µs/case")
		b.ReportMetric(m.now/m.ideal(), "/ideal")
	}
}

// TestWhatIsCalledOtherwiseElsewhere goes to the worker that collected it, and is found there by its place.
func TestWhatIsCalledOtherwiseElsewhere(t *testing.T) {
	t.Parallel()
	q := suite.New(at("home", casesOf("a", "t[1]", "t[2]")), suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "other", Slots: 1, Speed: 1}})
	c := hand(t, q, start)
	src := suite.Source{Task: "t1", Attempt: 1, Worker: "other"}
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{record("a", labmesh.TestPassed)}, start)
	if q.Left(c.ID) != 2 || c.Placed {
		t.Errorf("%d left, %+v", q.Left(c.ID), c)
	}
	q.SetWorkers([]suite.Worker{{ID: "other", Slots: 1, Speed: 1}, {ID: "home", Slots: 1, Speed: 0.2}})
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit, Absent: []string{"f.py::t[1]", "f.py::t[2]"}}, start)
	if c = hand(t, q, start); c.Worker != "home" || len(c.Cases) != 2 || !c.Placed || c.Try != 1 {
		t.Fatalf("%+v, want two cases at home by their places", c)
	}
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{record("t[1]", labmesh.TestPassed), record("t[2]", labmesh.TestPassed)}, start)
	q.Ended(c.ID, src, suite.End{OK: true, Started: true}, start)
	if n := q.Counts(); !q.Done() || n.Passed != 3 || n.Total != 3 {
		t.Errorf("done %v, %+v", q.Done(), n)
	}
}

func TestItStopsAfterSoManyFailures(t *testing.T) {
	t.Parallel()
	q := suite.New(append(casesOf("a", "b", "c", "d", "e"), suite.Case{ID: "g.py", File: "g.py", Skipped: "no device"}), suite.Options{MaxFail: 2})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
	c, src := hand(t, q, start), suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
	for i, name := range []string{"a", "b", "c", "d"} {
		v := labmesh.TestFailed
		if name == "b" {
			v = labmesh.TestPassed
		}
		q.Recorded(c.ID, src, i, []labmesh.TestCase{record(name, v)}, start)
	}
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseCancelled}, start)
	if n := q.Counts(); !q.Done() || n.Failed != 2 || n.Passed != 1 || n.NotRun != 2 || n.Skipped != 1 || q.Stopped() != "2 failed, and --maxfail=2 was given" {
		t.Errorf("%+v, stopped: %s", n, q.Stopped())
	}
}

// at has cases be collected by a worker.
func at(home labmesh.WorkerID, cases []suite.Case) []suite.Case {
	for i := range cases {
		cases[i].Home = home
	}
	return cases
}

// Whichever worker says first what there is, the same tests run, each where it is.
func TestTestsThatOnlySomeMachinesHaveRunThere(t *testing.T) {
	t.Parallel()
	all := []string{"t[cpu]", "t[gpu0]", "t[gpu1]", "u[17]"}
	less := []string{"t[cpu]", "u[4711]"}
	for _, first := range []labmesh.WorkerID{"a", "b"} {
		has := map[labmesh.WorkerID][]string{"a": all, "b": less}
		second := labmesh.WorkerID("b")
		if first == "b" {
			second = "a"
		}
		q := suite.New(append(at(first, casesOf(has[first]...)), suite.Case{ID: "g.py", File: "g.py", Skipped: "no device", Home: first}), suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "a", Slots: 1, Speed: 1}, {ID: "b", Slots: 1, Speed: 1}})
		q.Listed(suite.List{By: first, Cases: casesOf(has[first]...)})
		q.Listed(suite.List{By: second, Cases: append(at(second, casesOf(has[second]...)), suite.Case{ID: "g.py::x", File: "g.py", Name: "x", Home: second})})
		ran := map[string]labmesh.WorkerID{}
		for now := start; !q.Done(); now = now.Add(time.Second) {
			for _, o := range q.Next(now) {
				if o.Start == nil {
					continue
				}
				src := suite.Source{Task: labmesh.TaskID(fmt.Sprint(o.Start.ID)), Attempt: 1, Worker: o.Start.Worker}
				var absent []string
				for i, c := range o.Start.Cases {
					if c.File == "f.py" && !slices.Contains(has[src.Worker], c.Name+"["+c.Params+"]") && !slices.Contains(has[src.Worker], c.Name) && !o.Start.Placed {
						absent = append(absent, c.ID)
						continue
					}
					ran[c.ID] = src.Worker
					q.Recorded(o.Start.ID, src, i-len(absent), []labmesh.TestCase{{File: c.File, Name: c.Name, Params: c.Params, Verdict: labmesh.TestPassed}}, now)
				}
				q.Ended(o.Start.ID, src, suite.End{OK: len(absent) == 0, Started: true, Cause: labmesh.CauseExit, Absent: absent}, now)
			}
			if now.Sub(start) > time.Hour {
				t.Fatalf("it does not end: %+v", q.Counts())
			}
		}
		n := q.Counts()
		if n.Passed != 5 || n.Total != 5 || ran["f.py::t[gpu0]"] != "a" || ran["f.py::t[gpu1]"] != "a" || ran["g.py::x"] != second {
			t.Errorf("%s says first what there is: %+v, ran at %v", first, n, ran)
		}
	}
}

// A suite of few files that turns out to be long is spread at once, and one that is over soon costs no second start.
func TestASmallSuiteIsBegunAsAWhole(t *testing.T) {
	t.Parallel()
	for seconds, most := range map[float64]float64{0.002: 1.05, 3: 1.35} {
		list, truths := issueSuite(2, 60, 60*seconds)
		m := &model{q: suite.New(list, suite.Options{Divisible: true, Overhead: 0.3}), cases: truths, workers: machines(0.3, 1, 1, 1, 1), latency: 0.01, ahead: 0.3, files: 2}
		must.Do(t, m.run())
		ideal := m.ideal()
		if seconds < 1 {
			ideal = 0.3 + 0.01 + 60*seconds // of one that runs it all
		}
		if ratio := m.now / ideal; ratio > most {
			t.Errorf("tests of %g s: it took %.2f s, %.2f of the ideal, in %d chunks", seconds, m.now, ratio, len(m.chunks))
		}
	}
}

// TestAnIdleInterpreterMakesRoomForAChunkThatWaits: another suite may hold the other slot, and wait for this one.
func TestAnIdleInterpreterMakesRoomForAChunkThatWaits(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b", "c"), suite.Options{Divisible: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	shares := suite.Openings(2, 100, 0, false)
	q.Opened("w1", shares[0], start) // it has all cases, and gets no slot
	idle := q.Opened("w1", shares[1], start)
	q.Started(idle.ID, start)
	dismissed := func(after time.Duration) bool {
		return slices.ContainsFunc(q.Next(start.Add(after)), func(o suite.Order) bool {
			return o.Release == idle.ID && slices.Equal(o.Cases, []string{labmesh.NothingMore})
		})
	}
	if dismissed(100 * time.Millisecond) {
		t.Error("it is dismissed while the other may be about to begin")
	}
	if !dismissed(500 * time.Millisecond) {
		t.Error("it keeps its slot")
	}
}

// TestAnIdleInterpreterDoesNotKeepAnotherFromItsTurn: both have begun when their worker is left with one slot.
func TestAnIdleInterpreterDoesNotKeepAnotherFromItsTurn(t *testing.T) {
	t.Parallel()
	for slots, want := range map[int]bool{1: true, 2: false} {
		q := suite.New(casesOf("a", "b", "c"), suite.Options{Divisible: true})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: slots, Speed: 1}})
		shares := suite.Openings(2, 100, 0, false)
		q.Started(q.Opened("w1", shares[0], start).ID, start)
		idle := q.Opened("w1", shares[1], start)
		q.Started(idle.ID, start)
		if got := slices.ContainsFunc(q.Next(start.Add(time.Second)), func(o suite.Order) bool {
			return o.Release == idle.ID && slices.Equal(o.Cases, []string{labmesh.NothingMore})
		}); got != want {
			t.Errorf("%d slots: dismissed is %v", slots, got)
		}
	}
}

// TestOneAtATimeIsOneChunk: the slots that must stay idle take nothing from it.
func TestOneAtATimeIsOneChunk(t *testing.T) {
	t.Parallel()
	list, truths := issueSuite(20, 400, 60)
	m := &model{q: suite.New(list, suite.Options{Divisible: true, Parallel: 1}), cases: truths, workers: machines(0.35, 1, 1, 1), latency: 0.03}
	if must.Do(t, m.run()); len(m.chunks) != 1 {
		t.Errorf("%d chunks", len(m.chunks))
	}
}

// TestManyRetriesShareAnInterpreterThatIsSlowToStart, and a few quick ones each have their own.
func TestManyRetriesShareAnInterpreterThatIsSlowToStart(t *testing.T) {
	t.Parallel()
	for overhead, alone := range map[float64]bool{0.3: true, 20: false} {
		list, truths := issueSuite(20, 60, 60)
		for id, tr := range truths {
			tr.fails = 1
			truths[id] = tr
		}
		m := &model{q: suite.New(list, suite.Options{Divisible: true, Retries: 1, Overhead: overhead}), cases: truths, workers: machines(overhead, 1, 1), latency: 0.03}
		must.Do(t, m.run())
		if m.q.Counts().Flaky != len(list) || len(m.chunks) > len(list) != alone || m.now > 300 {
			t.Errorf("starts of %g s: %d chunks in %.0f s, %+v", overhead, len(m.chunks), m.now, m.q.Counts())
		}
	}
}
