package suites

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/run"
	"github.com/labmesh/labmesh/worker"
)

func TestHowTheTaskOfASuiteEnds(t *testing.T) {
	t.Parallel()
	cancelled, cancel := context.WithCancelCause(t.Context())
	cancel(worker.ErrCancelled)
	for name, c := range map[string]struct {
		ctx  context.Context //nolint:containedctx // it is what the row is about
		rep  run.Report
		err  error
		want labmesh.Outcome
	}{
		"all passed":       {rep: run.Report{Counts: suite.Counts{Total: 2, Passed: 2}}, want: labmesh.Outcome{OK: true}},
		"one failed":       {rep: run.Report{Counts: suite.Counts{Total: 2, Passed: 1, Failed: 1, Bad: 1}}, want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "1 of 2 tests failed"}},
		"not collected":    {rep: run.Report{Counts: suite.Counts{Total: 1, Passed: 1}, Errors: make([]suite.CollectError, 2)}, want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "2 files could not be collected"}},
		"both":             {rep: run.Report{Counts: suite.Counts{Total: 1, Failed: 1, Bad: 1}, Errors: make([]suite.CollectError, 1)}, want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "1 of 1 tests failed, 1 file could not be collected"}},
		"no tests":         {want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "no tests were found: check the paths and the selection"}},
		"files skipped":    {rep: run.Report{Framework: run.Pytest, Results: []suite.Result{{Case: suite.Case{Skipped: "no device"}}}, Counts: suite.Counts{Total: 1, Skipped: 1}}, want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "no tests ran: each file skipped itself"}},
		"pytest.exit":      {rep: run.Report{Framework: run.Pytest, Results: []suite.Result{{Case: suite.Case{Skipped: "pytest.exit: no rig"}}}, Counts: suite.Counts{Total: 1, Skipped: 1}}, want: labmesh.Outcome{OK: true}},
		"no mesh":          {err: errors.New("no leader"), want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "no leader"}},
		"stopped too soon": {rep: run.Report{Counts: suite.Counts{Total: 3, Passed: 1, NotRun: 2}, Stopped: "no leader"}, want: labmesh.Outcome{Cause: labmesh.CauseTests, Error: "0 of 3 tests failed; no leader"}},
		"cancelled":        {ctx: cancelled, rep: run.Report{Counts: suite.Counts{Total: 3, Passed: 1, NotRun: 2}}, want: labmesh.Outcome{Cause: labmesh.CauseCancelled, Error: worker.ErrCancelled.Error()}},
	} {
		if c.ctx == nil {
			c.ctx = t.Context()
		}
		got := outcome(c.ctx, &c.rep, c.err)
		var r Result
		if err := json.Unmarshal(got.Result, &r); err != nil || r.Counts != c.rep.Counts {
			t.Errorf("%s: the result is %s: %v", name, got.Result, err)
		}
		if got.OK != c.want.OK || got.Cause != c.want.Cause || got.Error != c.want.Error {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
