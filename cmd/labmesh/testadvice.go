package main

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// What helps where failures may come from the way in which a suite was run.

// parted says what helps where tests build on one another.
func (p *page) parted(faults []suite.Fault) {
	r := suite.Parted(p.rep.Results, faults)
	if r == nil || p.rep.Framework == suiterun.Command {
		return
	}
	others, file := "interpreters", "file"
	if p.rep.Framework == suiterun.Go {
		others, file = "processes", "package"
	}
	if r.Case.ID == r.Case.File {
		p.advise("other " + others + " ran some tests of " + printable(r.Case.ID) + ". If it needs all at its end: --together file")
		return
	}
	p.advise("other " + others + " ran tests that are before " + printable(r.Case.ID) + " in its " + file + ". If it needs them: --together file")
}

// split reports whether --shards 1 would change anything: a retry or a lost worker makes several chunks with it too.
func (p *page) split() bool { return len(p.rep.Ran) > 1 && !p.inOne }

// crowded says what helps where tests seem to have got in one another's way.
func (p *page) crowded(faults []suite.Fault) {
	for _, f := range faults {
		if what := contested(f.Reason, f.Cases[0].Last().Message); what != "" && p.split() {
			p.advise("if tests that run at the same time share " + printable(what) + ": --exclusive runs one at a time on each worker, --shards 1 on all together")
			return
		}
	}
}

// partial says what helps where pytest fails after its tests, or a fixture of all does: it may have missed those of other interpreters.
func (p *page) partial(faults []suite.Fault) {
	atEnd := func(f suite.Fault) bool {
		first := f.Cases[0]
		return first.Case.ID == string(suiterun.Pytest) && strings.Contains(f.Reason, "after the last") || strings.HasSuffix(junit.SharedTearDown(first.Last().Message), " of the session")
	}
	if p.split() && slices.ContainsFunc(faults, atEnd) {
		p.advise("each interpreter ran a part of the tests. If the end of the session counts on all of them: --shards 1")
	}
}

var (
	lowCoverage = regexp.MustCompile(`(?i)coverage\b.*\b(threshold|minimum)|required test coverage`)
	foundNone   = regexp.MustCompile(`^(Error: )?No test(s| files) found`)
	setsUp      = regexp.MustCompile(`(?i)set-?up|hook|before|bootstrap|global|\binit`)
	notSetUp    = regexp.MustCompile(`is not defined|uninitialized constant`)
)

const loggedLate = "Cannot log after tests are done"

// partialCommand says what helps where a command may have missed the files that its other runs had.
func (p *page) partialCommand(faults []suite.Fault) {
	if p.rep.Framework != suiterun.Command {
		return
	}
	if at := slices.IndexFunc(faults, func(f suite.Fault) bool { return foundNone.MatchString(f.Reason) }); at >= 0 {
		p.advise("the command found no tests in " + printable(faults[at].Cases[0].Case.File) + ". If its configuration or a filter leaves that file out, do not name it. " +
			"A pattern such as /lib/ may match the data dir of the worker: begin it with <rootDir>")
		return
	}
	if slices.ContainsFunc(faults, func(f suite.Fault) bool { return strings.HasPrefix(f.Reason, loggedLate) }) {
		p.advise("Jest fails for a late log only where it runs tests in its own process, as with a few files. With --workerIdleMemoryLimit=4G it always starts workers")
		return
	}
	if len(p.rep.Ran) < 2 {
		return
	}
	if slices.ContainsFunc(faults, func(f suite.Fault) bool {
		return f.Cases[0].Verdict == labmesh.TestError && lowCoverage.MatchString(f.Cases[0].Last().Message)
	}) {
		p.advise("each run of the command has measured the coverage of its own files. A command without {files} or {file} runs once")
		return
	}
	for i := range p.rep.Results {
		r := &p.rep.Results[i]
		misses := func(f suite.Fault) bool {
			return (setsUp.MatchString(path.Base(r.Case.File)) || notSetUp.MatchString(f.Reason)) &&
				slices.ContainsFunc(f.Cases, func(bad *suite.Result) bool { return bad.Last().Task != r.Last().Task })
		}
		if r.Verdict == labmesh.TestSkipped && r.Case.ID == r.Case.File && slices.ContainsFunc(faults, misses) {
			p.advise(printable(r.Case.File) + " has no tests, and some that failed ran without it. If it sets up what they need, name it in the command")
			return
		}
	}
}

// undiscovered says what helps where tests fail that unittest alone does not run, such as examples for other tests.
func (p *page) undiscovered(plan *testPlan, faults []suite.Fault) {
	for _, f := range faults {
		if dir := plan.Undiscovered(f.Cases[0].Case.File); dir != "" {
			p.advise(printable(dir) + " is no package, so python -m unittest does not look into it. To leave such directories out: -- discover")
			return
		}
	}
}
