package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
)

// restartingMesh answers for the nodes a, b and c, which take ten seconds to restart. c leads when the plan is made.
type restartingMesh struct {
	leader, crashes, manual, refused string
	restarted                        string
	back                             time.Time
}

func (m *restartingMesh) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	node, verb, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/api/nodes/"), "/")
	switch {
	case verb == "status":
		answer(w, 200, api.Status{Leader: api.Text(m.leader)})
	case verb == "restart" && time.Now().Before(m.back):
		answer(w, 409, api.Error{Message: "two at a time"})
	case verb == "restart":
		m.restarted, m.back = m.restarted+node, time.Now().Add(10*time.Second)
	case verb == "binary" && node == m.crashes:
		answer(w, 200, api.NodeBinary{Boot: fmt.Sprint(time.Now().Unix()), Ready: true})
	case verb == "binary":
		answer(w, 200, api.NodeBinary{Boot: "second", Ready: time.Now().After(m.back), State: api.BinaryCurrent})
	default:
		plan := api.UpgradePlan{Refused: api.Text(m.refused), LightWorkers: []labmesh.WorkerID{"shed"}}
		for _, name := range []string{"a", "b", "c"} {
			n := api.NodeBinary{Node: labmesh.NodeID(name), Hostname: name, Boot: "first", State: api.BinaryOutdated}
			if name == m.manual {
				n.State = api.BinaryManual
			}
			plan.Nodes = append(plan.Nodes, n)
		}
		answer(w, 200, plan)
	}
	return w.Result(), nil
}

func TestUpgradeGoesNodeByNode(t *testing.T) {
	for _, c := range []struct {
		mesh            restartingMesh
		dryRun          bool
		restarted, says string
		code            int
	}{
		{restartingMesh{}, false, "abc", "1 light worker, such as shed", 0},
		{restartingMesh{}, true, "", "Would restart 3 nodes", 0},
		{restartingMesh{leader: "a"}, false, "cba", "Upgraded 3 nodes", 0},
		{restartingMesh{crashes: "b"}, false, "ab", "stopped at b: it is not back", 1},
		{restartingMesh{manual: "b"}, false, "ac", "Too old to restart on request: b", 1},
		{restartingMesh{refused: "no quorum"}, false, "", "nothing was restarted: no quorum", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said bytes.Buffer
			a := newApp(nil, &said, &said, func(string) (string, bool) { return "", false })
			r := rollout{app: a, client: must.Get(client.New(client.Config{URL: "node", Transport: &c.mesh}))(t), dryRun: c.dryRun, timeout: time.Minute}
			err := r.run(t.Context())
			if a.explain(err); exitCode(err) != c.code || c.mesh.restarted != c.restarted || !strings.Contains(said.String(), c.says) {
				t.Errorf("%+v: exit %d:\n%s", c, exitCode(err), &said)
			}
		})
	}
}

func TestARestartedNodeAsksForNoInvite(t *testing.T) {
	t.Parallel()
	got := withFlag(strings.Fields("labmesh up --join - --slots 2 --join=@file --"), "join", "one", "two")
	if want := "labmesh up --slots 2 --join=one --join=two"; strings.Join(got, " ") != want {
		t.Error(got)
	}
}
