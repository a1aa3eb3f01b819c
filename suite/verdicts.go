package suite

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/junit"
)

// strikesMax is how often a case may be the first one left of a chunk that
// broke off before it is given up: it takes its workers with it.
const strikesMax = 3

// failFast is why a queue stops at the first failure.
const failFast = "a test failed, and --fail-fast was given"

// item is a case as the queue keeps it.
type item struct {
	Result
	where
	wholeFile
	number  int // in the order of collection
	at      place
	chunk   ChunkID
	group   int
	file    *file
	strikes int                // chunks that broke off when it was next
	struck  []labmesh.WorkerID // where
	losses  int                // chunks that the mesh could not run
	flaky   int                // how many cases were flaky when it was last run again for that
	guess   float64            // estimated seconds at speed 1
	bond    float64            // seconds that are set up twice where it runs in another interpreter than the case before it
	sure    bool               // the estimate comes from its own history
	moves   uint8              // how often it was taken back from a chunk that waited, for another worker
	gauge   bool               // the estimate is good enough to tell a worker's speed by
	urged   bool               // it was to come next in its chunk
	strange bool               // nobody had collected it when its record came
	late    bool               // the first list did not have it
}

// again are the cases to be tried again with it, and itself.
func (it *item) again() []*item {
	if it.mates == nil {
		return []*item{it}
	}
	return slices.DeleteFunc(slices.Clone(it.mates), func(one *item) bool { return one.at != retrying })
}

// unchecked reports whether the case, which has ended in a chunk, still waits for a check there. A failure needs none, nor does a retry.
func (it *item) unchecked(c *chunk) bool {
	watch := it.Case.Watch
	return c.Try <= 1 && !it.Verdict.Bad() && (watch == labmesh.WatchSession || watch == labmesh.WatchFile && it.Case.File == c.at)
}

// estimate is how long the case takes. It is not looked up by its name unless it has run: to hash all names is most of the work of a plan.
func (it *item) estimate(times *estimate.Times) estimate.Estimate {
	switch {
	case it.Case.Seconds > 0:
		return estimate.Estimate{Seconds: it.Case.Seconds + max(it.file.over(), times.Lag.Over()), From: estimate.Own}
	case len(it.Runs) == 0:
		e := it.file.ofNew(times.OfGroup(it.Case.File))
		if it.Case.Slow && (e.From != estimate.Alike || e.Runs < runsTell) {
			e.Seconds = max(e.Seconds, caseSlow)
		}
		return e
	}
	return times.Of(it.Case.work())
}

// place says where a case is.
type place uint8

const (
	waiting  place = iota // in a group, to be run for the first time
	retrying              // in the list of retries
	astray                // in the list of those to be found by their places
	out                   // in a chunk
	settled               // it has its verdict
	along                 // it has one, and is in the retry of its chain
)

// try is which try of the case comes next.
func (it *item) try() int {
	if it.Case.Whole {
		return it.tries + 1
	}
	return max(len(it.Runs), it.Last().Try) + 1
}

// verdicts are all cases, and what became of each.
type verdicts struct {
	opts     *Options
	items    []*item // in the order of collection; those first seen in a record at the end
	byWork   map[estimate.Work]*item
	called   map[report]string // the names that apart gave
	subtests subtests
	counts   Counts
	failures int             // runs that failed, and those after them
	lost     int             // cases that failed for good
	down     map[string]bool // what could not be taken down after several tests
	earlier  []Run           // failures of a command from before the suite was taken up
	stopped  string          // why no more is to run
	early    bool            // a worker with a slot is yet to say what it has
	held     map[*item]bool  // have failed for what that may have, and stop no suite until then
}

// add makes a case known.
func (v *verdicts) add(c Case) *item {
	it := &item{Result: Result{Case: c}, number: len(v.items)}
	if c.Skipped != "" {
		it.at, it.Verdict = settled, labmesh.TestSkipped
		it.Runs = []Run{{TestCase: labmesh.TestCase{File: c.File, Name: c.Name, Params: c.Params, Verdict: it.Verdict, Message: c.Skipped}}}
	}
	v.items, v.byWork[c.work()] = append(v.items, it), it
	v.counts.add(&it.Result, 1)
	return it
}

// arrange makes items the suite, in their order.
func (v *verdicts) arrange(items []*item) {
	v.items = items
	for i, it := range items {
		it.number, it.bond, it.file = i, 0, &file{items: []*item{it}}
	}
	if v.opts.Divisible {
		bind(items, v.opts.Setups)
		joinFiles(items)
	}
}

// set replaces the runs of a case.
func (v *verdicts) set(it *item, runs ...Run) {
	v.counts.add(&it.Result, -1)
	it.Runs = runs
	it.Verdict = it.Last().Verdict
	v.counts.add(&it.Result, 1)
}

// remove forgets cases.
func (v *verdicts) remove(which func(*item) bool) {
	v.items = slices.DeleteFunc(v.items, func(it *item) bool {
		gone := which(it)
		if gone {
			v.counts.add(&it.Result, -1)
		}
		if gone && !it.Case.Whole {
			delete(v.byWork, it.Case.work())
		}
		return gone
	})
}

// of is the case that a record of a chunk is of. It may give the test another name.
func (v *verdicts) of(c *chunk, src Source, tc *labmesh.TestCase) *item {
	tc.Try = cmp.Or(tc.Try, c.Try)
	uncalled := v.apart(c, src, tc)
	it := v.byWork[work(tc.File, tc.Name, tc.Params)]
	if it == nil || it.Case.Whole {
		it = v.strange(tc)
	}
	it.Uncalled = it.Uncalled || uncalled
	return it
}

// CaseOf is the case as a record tells of it.
func CaseOf(tc *labmesh.TestCase) Case {
	return Case{File: tc.File, Name: tc.Name, Params: tc.Params, ID: caseID(tc), Quarantined: tc.Quarantined}
}

// caseOf is that case, in the quarantine of this run too.
func (v *verdicts) caseOf(tc *labmesh.TestCase) Case {
	c := CaseOf(tc)
	if v.opts.Quarantined != nil {
		c.Quarantined = c.Quarantined || v.opts.Quarantined(c.ID)
	}
	return c
}

// strange makes a case of a record of one that nobody had collected.
func (v *verdicts) strange(tc *labmesh.TestCase) *item {
	c := v.caseOf(tc)
	w := c.work()
	if it := v.byWork[w]; it != nil { // a whole file with a case of its own name
		w.Name += " "
		if again := v.byWork[w]; again != nil {
			return again
		}
	}
	it := &item{Result: Result{Case: c}, at: settled, strange: true}
	v.items = append(v.items, it)
	v.byWork[w] = it
	v.counts.add(&it.Result, 1)
	return it
}

func caseID(tc *labmesh.TestCase) string {
	id := tc.File
	if tc.Name != "" {
		id += "::" + tc.Name
	}
	if tc.Params != "" {
		id += "[" + tc.Params + "]"
	}
	return id
}

// ran takes a run of a case, and reports whether it is to be tried again. Whether the chunk was to run it is mine: else the case that it belongs to decides.
func (v *verdicts) ran(it *item, run Run, mine bool) (again bool) {
	v.counts.add(&it.Result, -1)
	run.Quarantined = v.subtests.quarantined(run, v.opts.Quarantined) || run.Quarantined
	if v.down[sharedDown(run)] {
		run = ownPart(run) // alone there is one interpreter, and one such error
	}
	if notBuilt(run) || v.sharesWithCounted(it, run) { // the error is not this test's alone
		it.Case.Quarantined, run.Quarantined = false, false
	}
	if down := sharedDown(run); down != "" {
		v.down[down] = !it.Case.Quarantined && !run.Quarantined // an error that does not count stands for none that does
	}
	if run.Verdict.Bad() || len(it.Runs) > 0 {
		v.failures++
	}
	bad := slices.ContainsFunc(it.Runs, func(r Run) bool { return r.Verdict.Bad() })
	if at := len(it.Runs); bad && it.Verdict.Bad() && (!proves(run, it.Last()) || !mine && v.unasked(it, run)) { // the failure stands, and what it says
		it.Runs = slices.Insert(it.Runs, at-1, run)
	} else {
		it.Runs, it.Verdict = append(it.Runs, run), run.Verdict
	}
	it.Flaky = bad && !it.Verdict.Bad()
	it.Case.Quarantined = it.Case.Quarantined || run.Quarantined
	v.counts.add(&it.Result, 1)
	if !mine && it.Bad() && run.Name == "" { // an error of the session
		v.stopped = cmp.Or(v.stopped, junit.WhyStops(run.Message))
	}
	return mine && v.settle(it)
}

// unasked reports whether a case of Python has passed in a retry that is not its own: it is made as the run goes on, as a check of all
// tests before it is, and has seen other tests this time.
func (v *verdicts) unasked(it *item, run Run) bool {
	if !it.strange || run.Verdict.Bad() || run.Framework != "pytest" && run.Framework != "unittest" {
		return false
	}
	of := v.byWork[work(run.File, FirstRun(run.Name), run.Params)]
	return of == nil || of.strange
}

// notBuilt reports whether a test did not run because its Go package does not build.
func notBuilt(r Run) bool {
	return r.Verdict == labmesh.TestError && strings.HasSuffix(strings.TrimSpace(r.Message), "[build failed]")
}

// settle says what follows from the last run of a case, and reports whether it is to be tried again.
func (v *verdicts) settle(it *item) (again bool) {
	it.at = settled
	delete(v.held, it)
	switch {
	case !it.Verdict.Bad():
	case len(it.Runs) <= v.opts.Retries && v.stopped == "" && !tornDown(it.Last()):
		return true
	case v.early && it.Bad() && it.Lacks():
		v.held[it] = true
	case v.opts.FailFast && it.Bad():
		v.stopped = cmp.Or(v.stopped, failFast)
	case it.Bad():
		v.stopped = cmp.Or(v.stopped, junit.WhyStops(it.Last().Message))
		if v.lost++; v.lost == v.opts.MaxFail {
			v.stopped = cmp.Or(v.stopped, fmt.Sprintf("%d failed, and --maxfail=%[1]d was given", v.lost))
		}
	}
	return false
}

// release lets the failures count that were held, and have not moved, once no more lists are to come.
func (v *verdicts) release() {
	if v.early {
		return
	}
	for it := range v.held {
		if delete(v.held, it); it.at == settled {
			v.settle(it)
		}
	}
}

// proves reports whether a run says more than one that failed before it. Only a retry can pass for it. A test that skips
// itself when it is tried again, as one does that finds nothing of what others leave behind, has not passed.
func proves(r, failed Run) bool {
	if r.Verdict.Bad() {
		return !movable(r) || movable(failed)
	}
	return r.Try > failed.Try && r.Verdict != labmesh.TestSkipped && r.Verdict != labmesh.TestXFailed
}

// waits are why a chunk may end before a worker has tried it. Any other that has not started could not, as where what it needs is not installed.
var waits = []labmesh.Cause{"", labmesh.CauseQueue, labmesh.CauseDeadline, labmesh.CauseDependency, labmesh.CauseWorkerLost}

// brokeOff takes in that a chunk ended before a case did. It settles the case, and reports that, if the case was the next
// one of too many such chunks: whatever ends with a worker, a case that takes its worker with it must not go round for ever.
func (v *verdicts) brokeOff(it *item, c *chunk, src Source, end End, first bool, workers int) (over bool) {
	infra := end.Cause.Infra() && end.Cause != labmesh.CauseWorkerLost || end.OK && c.unheard // it may not have had the case
	tried := end.Started || !slices.Contains(waits, end.Cause)
	own := !c.blind && (!c.Large || c.seen > 0) && end.Cause != labmesh.CauseCancelled && !infra && tried && (first || c.seen == 0 && end.Cause != labmesh.CauseWorkerLost)
	if own {
		it.strikes++
		if !slices.Contains(it.struck, c.Worker) {
			it.struck = append(it.struck, c.Worker)
		}
	}
	if first && end.Started && end.Cause == labmesh.CauseWorkerLost {
		it.lost |= c.worker.self
	}
	if infra && !end.Cause.Recalled() {
		it.losses++
	}
	if !(own && (it.hopeless(workers) || end.Cause == labmesh.CauseConfig)) && it.losses <= labmesh.InfraRetriesMax {
		return false
	}
	verdict, message := labmesh.TestError, "it could not be run: "+cmp.Or(end.Error, "the programs that were to run it ended without it")
	if end.Cause == labmesh.CauseWorkerLost || end.Cause == labmesh.CauseOOM || end.Cause == labmesh.CauseSignal {
		verdict, message = labmesh.TestCrashed, fmt.Sprintf("whatever ran it came to an end, %d times: %s", it.strikes, end.Error)
	}
	v.ran(it, Run{TestCase: labmesh.TestCase{File: it.Case.File, Name: it.Case.Name, Params: it.Case.Params, Verdict: verdict, Message: message, Try: c.Try}, Source: src}, true)
	return true // it has been tried often enough
}

// hopeless reports whether enough chunks broke off at a case, on as many workers
// as there are: one worker that can run nothing proves nothing.
func (it *item) hopeless(workers int) bool {
	return it.strikes >= strikesMax && len(it.struck) >= min(strikesMax, workers) || it.strikes >= strikesMax*strikesMax
}
