package suite

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/junit"
)

// A command runs each file as one: which tests that has is known afterwards.

// wholeFile is what is known of such a file.
type wholeFile struct {
	tries    int
	reported *chunk         // that has told of its tests, where files run one by one
	first    labmesh.TaskID // that first ran it to its end
	failed   []*item        // the tests that it is tried again for
	// mates are the files that were run at once with it, if a test failed that the report gives to none of them. They are tried
	// again together, as each alone would not tell whether it was that test's.
	mates []*item
}

// report is a test as the report of a command has it.
type report struct {
	test estimate.Work
	task labmesh.TaskID // that ran it first; "" where its file says whose it is
}

// apart gives a test another name where one of another chunk has its own. Of files that are run as one a report may not say
// which a test is of; then those of all files may be called the same, and are not tries of one test. It reports whether the
// test is of a file of the suite that the chunk was not given: that is the same test, whoever runs it. See [Options.Wider].
func (v *verdicts) apart(c *chunk, src Source, tc *labmesh.TestCase) (uncalled bool) {
	if len(c.items) == 0 || !c.items[0].Case.Whole {
		return false
	}
	told, file := report{test: work(tc.File, tc.Name, tc.Params)}, path.Clean(tc.File)
	if !slices.ContainsFunc(c.items, func(it *item) bool { return path.Clean(it.Case.File) == file }) {
		of := v.byWork[work(file, "", "")]
		if uncalled = v.opts.Wider && of != nil && of.Case.Whole; !uncalled {
			told.task = cmp.Or(c.items[0].first, src.Task)
		}
	}
	if name, ok := v.called[told]; ok {
		tc.Name = name
		return uncalled
	}
	for name, n := tc.Name, 2; ; n++ {
		if it := v.byWork[work(tc.File, tc.Name, tc.Params)]; it == nil || it.Case.Whole {
			break
		}
		tc.Name = fmt.Sprintf("%s (%d)", name, n)
	}
	v.called[told] = tc.Name
	return uncalled
}

// ranAlong takes the run of a test whose file is tried again for the sake of others, and reports whether its verdict stays. One that
// has passed and fails now is flaky, unless others have its name: they may come in another order, and it may be the one that failed before.
func (v *verdicts) ranAlong(it *item, run Run) (stays bool) {
	switch {
	case it.Verdict == "" || it.Verdict.Bad():
		return false
	case (it.Verdict == labmesh.TestSkipped || it.Verdict == labmesh.TestXFailed) && run.Verdict != it.Verdict: // the failure may have kept it from running
		v.set(it)
		return false
	case !run.Verdict.Bad():
		return true
	case v.hasNamesake(&it.Case):
		return false
	}
	v.counts.add(&it.Result, -1)
	it.Runs, it.Flaky = slices.Insert(it.Runs, len(it.Runs)-1, run), true
	v.counts.add(&it.Result, 1)
	v.failures++
	return true
}

// numbered is the end of the second and later tests of one name in a report, and what apart adds to that.
var numbered = regexp.MustCompile(`(\[\d+\])?( \(\d+\))?$`)

func (v *verdicts) hasNamesake(c *Case) bool {
	twice := func(name string) bool {
		return v.byWork[work(c.File, name, c.Params)] != nil && v.byWork[work(c.File, name+"[2]", c.Params)] != nil
	}
	return twice(c.Name) || twice(numbered.ReplaceAllString(c.Name, ""))
}

// filesRan learns how long files take that run one by one, from records of them. Reports leave out the start of their program.
func (c *chunk) filesRan(cases []labmesh.TestCase, times *estimate.Times, now time.Time) {
	files := map[string]bool{}
	for i := range cases {
		files[cases[i].File] = true
	}
	ran := slices.DeleteFunc(slices.Clone(c.items), func(it *item) bool { return !files[it.Case.File] || it.reported == c })
	for _, it := range ran {
		if took := now.Sub(c.progress).Seconds() / float64(len(ran)); it.sure {
			c.worker.Ran(c.left[it], took)
		} else {
			times.Took(it.Case.work(), took*c.worker.Speed())
		}
		c.rest -= c.left[it]
		it.reported, c.left[it] = c, 0
	}
	c.ran = now.Sub(c.started).Seconds()
}

// yield are tests that a run of a command has told of.
type yield struct {
	Counts
	failed []*item // also in quarantine
}

// yields are the tests that a chunk has run, by its files. What names none of them may be of any.
func (v *verdicts) yields(c *chunk, src Source) (of map[string]*yield, unnamed *yield) {
	of, unnamed = map[string]*yield{}, &yield{}
	for _, it := range c.items {
		of[it.Case.File] = &yield{}
	}
	for _, it := range v.items {
		if slices.ContainsFunc(it.Runs, func(r Run) bool { return r.Task == src.Task && r.Attempt == src.Attempt && r.Task != "" }) { // an earlier failure may stand
			y := cmp.Or(of[it.Case.File], of[path.Clean(it.Case.File)], unnamed) // Deno writes ./a
			if y.add(&it.Result, 1); it.Verdict.Bad() {
				y.failed = append(y.failed, it)
			}
		}
	}
	return of, unnamed
}

// filesEnded settles the files that a chunk has run, and returns those to be tried again. Their tests take their place.
// Unclear are files of which a report says nothing while the failure of another explains the exit code: they may not load.
func (v *verdicts) filesEnded(c *chunk, src Source, end End) (again, unclear []*item) {
	whole := end.OK || end.Cause == labmesh.CauseExit
	if !whole && v.stopped == "" {
		return nil, nil // they run again
	}
	of, unnamed := v.yields(c, src)
	gone := map[*item]bool{}
	explained := !v.opts.OneByOne && c.Try == 1 && slices.ContainsFunc(c.items, func(it *item) bool { return len(of[it.Case.File].failed) > 0 })
	for _, it := range c.items {
		own := of[it.Case.File]
		if own.Total == 0 && (!whole || unnamed.Total == 0 && v.stopped != "") {
			continue // the chunk may not have come to it
		}
		if delete(c.left, it); explained && own.Total+unnamed.Total == 0 {
			unclear = append(unclear, it)
			continue
		}
		it.at, it.tries, it.first = settled, it.tries+1, cmp.Or(it.first, src.Task)
		if len(unnamed.failed) > 0 && it.mates == nil {
			it.mates = c.items
		}
		failed := len(own.failed)+len(unnamed.failed) > 0
		if end.OK && !failed && c.seen > own.Skipped+unnamed.Skipped {
			v.mend(it.failed, c, src)
		}
		switch gone[it] = own.Total+unnamed.Total > 0 || c.Try > 1 && c.seen > 0; {
		case !gone[it]:
			if v.ran(it, silent(it, c, src, end), true) {
				again = append(again, it)
			}
		case failed && it.tries <= v.opts.Retries && v.stopped == "":
			again, it.failed = append(again, it), slices.Concat(it.failed, own.failed, unnamed.failed)
		case own.Bad+unnamed.Bad > 0 && v.opts.FailFast:
			v.stopped = cmp.Or(v.stopped, failFast)
		}
	}
	v.remove(func(it *item) bool { return gone[it] })
	return again, unclear
}

// mend takes in that a retry has passed. A crash of the program, or a hook that failed, is in a report only when it happens.
func (v *verdicts) mend(failed []*item, c *chunk, src Source) {
	for _, it := range failed {
		if run := it.Last(); !slices.ContainsFunc(it.Runs, func(r Run) bool { return !r.Verdict.Bad() || r.Source == src }) {
			run.Source, run.Try, run.Verdict, run.Seconds, run.Message, run.Log = src, c.Try, labmesh.TestPassed, 0, "", ""
			v.ran(it, run, false)
		}
	}
}

const noResult = "no result of a test was found in what it wrote"

// silent is the run of a file that yielded no test: it is a case itself.
func silent(it *item, c *chunk, src Source, end End) Run {
	run := Run{TestCase: labmesh.TestCase{File: it.Case.File, Name: it.Case.Name, Verdict: labmesh.TestSkipped, Message: noResult, Try: c.Try}, Source: src}
	if !end.OK && c.seen == 0 { // else the failure was another file's
		run.Verdict, run.Message = labmesh.TestError, cmp.Or(end.Error, run.Message)
	}
	return run
}

// NoneChosen reports whether runs have failed for having no test to run, and no other run had one.
func NoneChosen(results []Result) (none bool) {
	for i := range results {
		switch message := results[i].Last().Message; {
		case strings.Contains(message, junit.NoneChosen):
			none = true
		case message != noResult:
			return false
		}
	}
	return none
}
