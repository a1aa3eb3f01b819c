package main

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/must"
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

func TestASuiteWithoutItsReportKeepsItsVerdict(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	id := n.leaves(nil)[0].Task
	c := must.Get(client.New(client.Config{URL: n.URL, Key: fakeKey}))(t)
	defer c.Close()
	for status, want := range map[labmesh.Phase]int{labmesh.Completed: exitNotWhole, labmesh.Failed: exitFailed} {
		if _, err := suiteReportOf(t.Context(), c, api.TaskDetail{Task: api.Task{ID: id, Status: status}}); exitCode(err) != want {
			t.Errorf("%s: exit code %d, %v", status, exitCode(err), err)
		}
	}
}
