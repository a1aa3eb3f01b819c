package main

import (
	"testing"

	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// TestFilesThatSkipThemselvesAreNoTests of pytest, and tests that are skipped are.
func TestFilesThatSkipThemselvesAreNoTests(t *testing.T) {
	t.Parallel()
	file, test := suite.Result{Case: suite.Case{Skipped: "no device"}}, suite.Result{}
	for _, c := range []struct {
		framework suiterun.Framework
		part      bool
		results   []suite.Result
		want      int
	}{
		{suiterun.Pytest, false, []suite.Result{file, file}, exitUsage},
		{suiterun.Pytest, false, []suite.Result{file, test}, 0},
		{suiterun.Pytest, true, []suite.Result{file}, 0},
		{suiterun.Unittest, false, []suite.Result{file}, 0},
	} {
		rep := &suiterun.Report{Framework: c.framework, Part: c.part, Results: c.results, Counts: suite.Counts{Total: len(c.results), Skipped: len(c.results)}}
		got := 0
		if err := suiteVerdict(rep, testPlan{}, nil); err != nil {
			got = exitCode(err)
		}
		if got != c.want {
			t.Errorf("%+v: exit code %d, want %d", c, got, c.want)
		}
	}
}
