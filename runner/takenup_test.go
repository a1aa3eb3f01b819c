package runner_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

func TestChunkIsStoppedWithItsTask(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	b.ctx = ctx
	a := b.attempt(t, map[string]string{"test_a.py": "import time\ndef test_1(): pass\ndef test_2():\n    open('running', 'w').close()\n    time.sleep(60)\ndef test_3(): pass\n"},
		suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_1 test_a.py::test_2 test_a.py::test_3")})
	go func() {
		for ctx.Err() == nil {
			if _, err := os.Stat(filepath.Join(a.Work(), "running")); err == nil {
				cancel(worker.ErrCancelled)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	c := b.run(t, a)
	if c.verdicts() != "test_a.py::test_1 passed\n" || c.outcome.Cause != labmesh.CauseCancelled || len(c.result.NotRun) != 2 {
		t.Errorf("%s%+v %+v", c.verdicts(), c.outcome, c.result)
	}
}

// replayed is a machine on which all programs have ended before, as after a
// restart of the worker.
type replayed struct {
	exits []process.Exit
	py    string
}

func (r *replayed) Launch(context.Context, worker.Attempt, worker.Program) (process.Exit, error) {
	e := r.exits[0]
	r.exits = r.exits[1:]
	return e, nil
}

func (*replayed) NoProgram(error) bool { return false }

func (r *replayed) Python(context.Context, bool) (string, error) { return r.py, nil }

func (r *replayed) Compiled() *suite.Compiled { return new(suite.Compiled) }

func (r *replayed) Turns() *suite.Turns { return new(suite.Turns) }

func (r *replayed) Deaths() *suite.Deaths { return new(suite.Deaths) }

func TestChunkIsTakenUpAgainFromItsFiles(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	conf := suite.Config{Framework: suite.Pytest, CaseTimeout: 1.5, Cases: ids("test_a.py::test_1 test_a.py::test_dies test_a.py::test_2 test_a.py::test_slow test_a.py::test_3")}
	a := b.attempt(t, map[string]string{"test_a.py": "import os, time\ndef test_1(): pass\ndef test_dies(): os.kill(os.getpid(), 11)\ndef test_2(): assert 0\ndef test_slow(): time.sleep(60)\ndef test_3(): pass\n"}, conf)
	before := b.run(t, a)
	var again []labmesh.TestCase
	a.Output = output.New(t.TempDir())
	a.Record = func(cases []labmesh.TestCase) { again = append(again, cases...) }
	o, err := suite.Run(t.Context(), &replayed{exits: []process.Exit{{Code: -1, Signal: 11}, {Code: -1, Signal: 15, Stopped: true}, {}}}, a, conf)
	if err != nil || !bytes.Equal(o.Result, before.outcome.Result) || o.Cause != before.outcome.Cause || len(again) != len(before.order) {
		t.Fatalf("%+v, %v\nwant %+v", o, err, before.outcome)
	}
	for i, c := range again {
		old := before.cases[before.order[i]]
		if old.Verdict == labmesh.TestCrashed {
			old.Seconds = c.Seconds // no file has its time: only a worker that is there sees it
		}
		if old.Log = ""; idOf(c) != before.order[i] || c != old {
			t.Errorf("%+v\nwas %+v", c, old)
		}
	}
	if got := before.verdicts(); got != "test_a.py::test_1 passed\ntest_a.py::test_dies crashed\ntest_a.py::test_2 failed\ntest_a.py::test_slow timeout\ntest_a.py::test_3 passed\n" {
		t.Error(got)
	}
}
