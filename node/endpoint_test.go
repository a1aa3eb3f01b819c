package node

import (
	"log/slog"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node/datadir"
)

// TestANewPortIsKnownBeforeTheLogIsRead, which takes seconds on a node that has worked.
func TestANewPortIsKnownBeforeTheLogIsRead(t *testing.T) {
	t.Parallel()
	dir := must.Get(datadir.Open(t.TempDir()))(t)
	must.Do(t, dir.SaveAPI(datadir.Access{URL: "http://127.0.0.1:1", APIKey: "key", Node: "n1"}))
	must.Do(t, dir.Close())
	n := must.Get(Open(t.Context(), Config{DataDir: dir.Path, Logger: slog.New(slog.DiscardHandler), Work: WorkConfig{NoWork: true},
		Net: NetConfig{MeshListen: []string{"/ip4/127.0.0.1/tcp/0"}}}))(t)
	defer n.Close()
	if got := must.Get(dir.LoadAPI())(t); got.URL != n.API.URL() || got.APIKey != "key" {
		t.Errorf("%+v, and the node is at %s", got, n.API.URL())
	}
}
