package run

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// TestAChunkIsToldWhatWasAsked: a conftest.py may look at -k, and a Go test at -run.
func TestAChunkIsToldWhatWasAsked(t *testing.T) {
	t.Parallel()
	for framework, paths := range map[Framework]string{Pytest: "a b::c", Unittest: "a b::c", Go: "b::c"} {
		cfg := Config{Tests: Tests{Framework: framework, Paths: []string{"a", "b::c"}, Select: []string{"-k", "x"}, Args: []string{"-q"}}}
		var got chunkConfig
		must.Do(t, json.Unmarshal(cfg.chunkSpec("id", &suite.Chunk{Cases: []suite.Case{{ID: "b::c"}}}, nil).Config, &got))
		if strings.Join(got.Paths, " ") != paths || strings.Join(got.Args, " ") != "-k x -q" {
			t.Errorf("%s: %+v", framework, got)
		}
	}
}

func TestAChunkNamesItsSuiteWhateverItsLabels(t *testing.T) {
	t.Parallel()
	for _, own := range []string{"nightly", ""} {
		cfg := Config{ID: "s1"}
		cfg.Task.Labels = map[string]string{"suite": own}
		if s := cfg.chunkSpec("id", &suite.Chunk{}, nil); s.SuiteID() != "s1" || s.Labels["suite"] != own {
			t.Errorf("with the label suite=%s: %v", own, s.Labels)
		}
	}
}
