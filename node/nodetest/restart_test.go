package nodetest_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node/nodetest"
)

func TestANodeRestartsOnlyWhenThatIsSafe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.Start(t, 3, nil)
		leaf, leader := m.JoinLeaf(t), m.Leader(t)
		first, second := m.Nodes[(leader.Index+1)%3], m.Nodes[(leader.Index+2)%3]
		ctx, svc := t.Context(), leader.Service()
		for _, n := range m.Nodes {
			n.Binary.New.Store(true)
		}
		time.Sleep(5 * time.Second)
		plan := svc.UpgradePlan(ctx)
		if plan.Refused != "" || !plan.Failover || plan.Nodes[0].Node != leaf.ID() || plan.Nodes[3].Node != leader.ID() || plan.Nodes[0].Installed != "next" {
			t.Fatalf("%+v", plan)
		}
		restart := func(n *nodetest.Node, refusal string, restarts int32) {
			t.Helper()
			i := slices.IndexFunc(plan.Nodes, func(b api.NodeBinary) bool { return b.Node == n.ID() })
			_, err := svc.RestartNode(ctx, n.ID(), plan.Nodes[i].Boot)
			if (err == nil) != (refusal == "") || n.Binary.Restarts.Load() != restarts {
				t.Fatalf("%d restarts: %v", n.Binary.Restarts.Load(), err)
			}
			if err != nil && (!strings.Contains(err.Error(), refusal) || !strings.Contains(string(svc.UpgradePlan(ctx).Refused), refusal)) {
				t.Fatalf("%v, with the plan %+v", err, svc.UpgradePlan(ctx))
			}
		}
		first.Binary.Broken.Store(true)
		restart(first, "broken", 0)
		first.Binary.Broken.Store(false)
		restart(first, "", 1)
		restart(second, "no quorum", 0) // the first is about to leave
		m.Halt(t, first.Index)
		restart(leader, "no quorum", 0)
		restart(leaf, "", 1)
		m.Run(t, first.Index)
		time.Sleep(5 * time.Second)
		restart(first, "", 1) // a repeated request
		restart(second, "", 1)
	})
}

func TestAMeshWithAnOlderBuild(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.StartAt(t, 2, 13, nil)
		time.Sleep(5 * time.Second)
		svc := m.Nodes[0].Service()
		plan := svc.UpgradePlan(t.Context())
		if older := plan.Nodes[0]; older.State != api.BinaryManual || !older.Ready || plan.Failover {
			t.Errorf("%+v", plan)
		}
		must.Get(svc.RestartNode(t.Context(), plan.Nodes[1].Node, plan.Nodes[1].Boot))(t) // the only voter
		_, err := svc.AddWebhook(t.Context(), api.WebhookRequest{Name: "h", URL: "https://example.org"}, "ada")
		if labmesh.ReasonOf(err) != labmesh.Unavailable || !strings.Contains(err.Error(), "level 14") {
			t.Errorf("a webhook: %v", err)
		}
	})
}
