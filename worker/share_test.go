package worker_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
	"github.com/labmesh/labmesh/worker/workertest"
)

// lister is a runner that offers a list until it is stopped.
type lister worker.Collected

func (l lister) Run(ctx context.Context, a worker.Attempt) labmesh.Outcome {
	a.Collects(worker.Collected(l))
	<-ctx.Done()
	return labmesh.Outcome{}
}

func TestAListThatPanicsIsNoList(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk := &workertest.Desk{}
		desk.Put(task("a", time.Hour))
		w, stop := start(t, dir, 1, desk, lister(func() ([]byte, error) { panic("as asked") }))
		defer stop()
		time.Sleep(time.Second)
		if list, err := w.Attempts.Collected(t.Context(), "a", 1); list != nil || labmesh.ReasonOf(err) != labmesh.Conflict {
			t.Errorf("%q, %v", list, err)
		}
	})
}
