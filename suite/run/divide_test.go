package run

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// giving is a mesh whose chunks give back all that fits into a request.
type giving struct {
	Mesh
	asked [][]string
}

func (g *giving) Release(_ context.Context, _ labmesh.TaskID, cases []string) (api.ReleaseReply, error) {
	if len(encode(cases)) > api.ReleaseBytesMax {
		return api.ReleaseReply{}, labmesh.Refuse(labmesh.Invalid, "too many")
	}
	g.asked = append(g.asked, cases)
	return api.ReleaseReply{Released: cases}, nil
}

// TestAChunkIsAskedForManyCasesFromItsEnd: its interpreter must not go on to later ones while earlier ones wait.
func TestAChunkIsAskedForManyCasesFromItsEnd(t *testing.T) {
	t.Parallel()
	cases := make([]string, 20_000)
	for i := range cases {
		cases[i] = fmt.Sprintf("tests/test_a.py::test_%050d[%s]", i, strings.Repeat("<", 40))
	}
	mesh := &giving{}
	given, err := (&link{cfg: &Config{Mesh: mesh}, work: t.Context()}).release("t1", cases)
	slices.Reverse(mesh.asked)
	if err != nil || len(given) != len(cases) || !slices.Equal(slices.Concat(mesh.asked...), cases) {
		t.Errorf("%d cases in %d requests: %v", len(given), len(mesh.asked), err)
	}
}

// slowStart is a mesh whose chunk fetches its files, then collects its suite, then runs until its end.
type slowStart struct {
	Mesh
	fetched, collected, ended time.Time
}

func (s *slowStart) Extend(_ context.Context, _ labmesh.TaskID, req api.ExtendRequest) (api.ExtendReply, error) {
	if time.Now().Before(s.fetched) || time.Now().After(s.ended) {
		return api.ExtendReply{}, labmesh.Refuse(labmesh.Conflict, "it takes on nothing")
	}
	if time.Sleep(min(time.Until(s.collected), 2*time.Second)); time.Now().Before(s.collected) {
		return api.ExtendReply{}, nil
	}
	return api.ExtendReply{Taken: req.Cases}, nil
}

func (s *slowStart) Task(context.Context, labmesh.TaskID) (t api.TaskDetail, _ error) {
	if t.Status = labmesh.Running; time.Now().After(s.ended) {
		t.Status = labmesh.Failed
	}
	return t, nil
}

// TestAChunkThatStillCollectsIsAskedAgain: else a slow machine would collect the suite for nothing.
func TestAChunkThatStillCollectsIsAskedAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fetched, collected, ended int // seconds
		fresh                     bool
		taken                     int
	}{{0, 9, 60, false, 1}, {5, 9, 60, true, 1}, {5, 9, 60, false, 0}, {0, 90, 60, true, 0}, {90, 90, 60, true, 0}} {
		synctest.Test(t, func(t *testing.T) {
			in := func(seconds int) time.Time { return time.Now().Add(time.Duration(seconds) * time.Second) }
			l := &link{cfg: &Config{Mesh: &slowStart{nil, in(c.fetched), in(c.collected), in(c.ended)}}, work: t.Context()}
			if taken, err := l.extend("t1", []string{"a"}, c.fresh); len(taken) != c.taken {
				t.Errorf("%+v: took %v: %v", c, taken, err)
			}
		})
	}
}
