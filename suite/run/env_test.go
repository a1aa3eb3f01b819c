package run_test

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite/run"
)

// TestInterpretersOfASuiteShareTheCores: else the threads of NumPy in each wait for those of the others.
func TestInterpretersOfASuiteShareTheCores(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tests  int
		change func(*run.Config)
		want   string // threads
	}{
		"a slot each":     {40, func(*run.Config) {}, "1"},
		"collected first": {40, func(c *run.Config) { c.TestFiles = 0 }, "1"},
		"two tests":       {2, func(*run.Config) {}, "4"},
		"one test":        {1, func(*run.Config) {}, ""},
		"two at a time":   {40, func(c *run.Config) { c.Shards.Parallel = 2 }, "4"},
		"one at a time":   {40, func(c *run.Config) { c.Shards.Parallel = 1 }, ""},
		"four cores each": {40, func(c *run.Config) { c.Task.Requirements.CPUs = 4 }, "4"},
		"turned off":      {40, func(c *run.Config) { c.Task.Env = map[string]string{"MESH_TEST_THREADS": ""} }, ""},
		"other variables": {40, func(c *run.Config) { c.Task.Env = map[string]string{"A": "b"} }, "1"},
		"Go":              {40, func(c *run.Config) { c.Framework = run.Go }, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1")
			defer m.wg.Wait()
			m.cores, m.collected = 8, lines(c.tests)
			cfg := config(m)
			cfg.TestFiles = c.tests
			c.change(&cfg)
			given := maps.Clone(cfg.Task.Env)
			each(t, m, must.Get(run.Run(t.Context(), cfg))(t), c.tests)
			for _, s := range m.specs {
				if got := s.Env["MESH_TEST_THREADS"]; (got != c.want || s.Env["A"] != given["A"]) && !strings.HasSuffix(s.Name, "collection") {
					t.Errorf("%s: %s has %q, want %q", name, s.Name, got, c.want)
				}
			}
			if !maps.Equal(cfg.Task.Env, given) {
				t.Errorf("%s: the variables of the caller became %v", name, cfg.Task.Env)
			}
		})
	}
}
