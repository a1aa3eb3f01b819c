package run_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// badSummaries is a mesh on which a summary fails after each chunk.
type badSummaries struct{ *fakeMesh }

func (m badSummaries) Task(ctx context.Context, id labmesh.TaskID) (api.TaskDetail, error) {
	task, err := m.fakeMesh.Task(ctx, id)
	task.Result = []byte(`{"summary_error":"KeyError: 'passed'"}`)
	return task, err
}

func TestASummaryThatMissesPassesCountsWhereTheSuiteHasNone(t *testing.T) {
	t.Parallel()
	for first, wantErrors := range map[labmesh.TestVerdict]int{labmesh.TestPassed: 0, labmesh.TestXFailed: 1} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.collected = lines(8)
			m.verdict = func(id string, _ int) (labmesh.TestVerdict, time.Duration) {
				if strings.HasSuffix(id, "::test_0") {
					return first, time.Second
				}
				return labmesh.TestXFailed, time.Second
			}
			cfg := config(m)
			cfg.Mesh = badSummaries{m}
			rep := within(t, m, cfg)
			said := rep.Results[len(rep.Results)-1].Last().Message
			if rep.Counts.Errors != wantErrors || rep.OK() != (wantErrors == 0) || strings.Contains(said, "KeyError") == rep.OK() || len(rep.Ran) < 2 {
				t.Errorf("the first test %s: %+v in %d chunks, %q", first, rep.Counts, len(rep.Ran), said)
			}
		})
	}
}
