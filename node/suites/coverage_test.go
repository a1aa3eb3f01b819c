package suites

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/run"
)

// tallies are what the one interpreter of each task has left.
type tallies map[labmesh.TaskID]string

func (tallies) ArtifactsOf(context.Context, labmesh.TaskID, int) (api.Artifacts, error) {
	return api.Artifacts{Tree: "t", Files: []api.Artifact{{Path: ".labmesh/coverage.0.json"}}}, nil
}

func (f tallies) ArtifactOf(_ context.Context, id labmesh.TaskID, _ int, _ string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(f[id])), nil
}

func TestOnlyAllOfTheCoverageIsJudged(t *testing.T) {
	t.Parallel()
	const half = `{"tally": {"required": 80, "files": {"a.py": {"all": 2, "missed": [[1, 0]]}}}}`
	ran := []run.Ran{{Source: suite.Source{Task: "1"}}, {Source: suite.Source{Task: "2"}}}
	for name, c := range map[string]struct {
		other       string
		low, unread bool
	}{
		"the same half":   {other: half, low: true},
		"the other half":  {other: strings.Replace(half, "[1,", "[2,", 1)},
		"an older worker": {other: `{"fail_under": 80}`},
		"cut off":         {other: half[:20], unread: true},
	} {
		if why, err := lowCoverage(t.Context(), tallies{"1": half, "2": c.other}, ran); (why != "") != c.low || (err != nil) != c.unread {
			t.Errorf("%s: %q, %v", name, why, err)
		}
	}
}
