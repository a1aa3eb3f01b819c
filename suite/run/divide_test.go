package run

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// giving is a mesh whose chunks give back all that fits into a request.
type giving struct {
	Mesh
	asked [][]string
}

func (g *giving) Release(_ context.Context, _ labmesh.TaskID, cases []string) (api.ReleaseReply, error) {
	if len(strings.Join(cases, "")) > api.ReleaseBytesMax {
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
		cases[i] = fmt.Sprintf("tests/test_a.py::test_%090d", i)
	}
	mesh := &giving{}
	given, err := (&link{cfg: &Config{Mesh: mesh}, work: t.Context()}).release("t1", cases)
	slices.Reverse(mesh.asked)
	if err != nil || len(given) != len(cases) || !slices.Equal(slices.Concat(mesh.asked...), cases) {
		t.Errorf("%d cases in %d requests: %v", len(given), len(mesh.asked), err)
	}
}
