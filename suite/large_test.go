package suite_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// crowd is a model of two slots and 20 s of tests in two files. An interpreter takes 5 s to start, and a task has room for 1.6 s of tests.
func crowd(opts suite.Options, known bool) *model {
	var list []suite.Case
	truths := map[string]truth{}
	for i := range 2000 {
		c := suite.Case{File: fmt.Sprint("f", i/1000), Name: fmt.Sprint("t", i, strings.Repeat("x", 1000))}
		if c.ID = c.File + "::" + c.Name; known {
			c.Seconds = 0.01
		}
		list, truths[c.ID] = append(list, c), truth{seconds: 0.01}
	}
	opts.Divisible, opts.Overhead = true, 5
	return &model{q: suite.New(list, opts), cases: truths, workers: machines(5, 1, 1), latency: 0.02, maxSecs: 300}
}

// TestAFreshInterpreterGetsMoreThanATaskHasRoomFor: else it would collect the suite for longer than it runs tests.
func TestAFreshInterpreterGetsMoreThanATaskHasRoomFor(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opts    suite.Options
		known   bool
		chunks  int
		seconds float64
	}{
		"times known":   {suite.Options{}, true, 2, 18},
		"first run":     {suite.Options{}, false, 4, 24},
		"one at a time": {suite.Options{Parallel: 1}, true, 1, 26},
		"whole files":   {suite.Options{Together: suite.File}, true, 2, 16},
	} {
		m := crowd(c.opts, c.known)
		if must.Do(t, m.run()); len(m.chunks) > c.chunks || m.now > c.seconds || m.q.Counts().Passed != len(m.cases) {
			t.Errorf("%s: %d chunks in %.1f s: %+v", name, len(m.chunks), m.now, m.q.Counts())
		}
	}
}

// TestAWorkerThatCannotBeToldGetsItsCasesInTasks, as an old node does.
func TestAWorkerThatCannotBeToldGetsItsCasesInTasks(t *testing.T) {
	t.Parallel()
	m, asked := crowd(suite.Options{}, true), 0
	m.mood = func([]string) ([]string, error) {
		asked++
		return nil, nil
	}
	if must.Do(t, m.run()); asked != len(m.workers) || m.q.Counts().Passed != len(m.cases) {
		t.Errorf("asked %d times: %+v", asked, m.q.Counts())
	}
}
