package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// Upgrades restarts nodes into the binaries on their disks.
type Upgrades interface {
	UpgradePlan(ctx context.Context) api.UpgradePlan
	NodeBinary(ctx context.Context, node labmesh.NodeID) (api.NodeBinary, error)
	// RestartNode returns when the node has agreed. It refuses with Conflict for a broken binary or a quorum at risk.
	RestartNode(ctx context.Context, node labmesh.NodeID, boot string) (api.NodeBinary, error)
}

type upgradeAPI struct{ upgrades Upgrades }

func (a *upgradeAPI) routes() []route {
	return []route{
		{method: "GET", path: "/api/upgrade", may: admins, serve: a.plan, wait: 5 * time.Minute,
			summary: "Which nodes have another binary on their disks, in the order in which to restart them", out: api.UpgradePlan{}},
		{method: "GET", path: "/api/nodes/{id}/binary", may: admins, serve: a.binary, wait: time.Minute,
			summary: "The binary that a node runs, and the one on its disk", out: api.NodeBinary{}, errors: []int{404}},
		{method: "POST", path: "/api/nodes/{id}/restart", may: admins, serve: a.restart, wait: time.Minute,
			summary: "Have a node restart into the binary on its disk; its tasks go on", in: api.RestartRequest{}, out: api.NodeBinary{}, errors: []int{400, 404, 409, 413, 503}},
	}
}

func (a *upgradeAPI) plan(w http.ResponseWriter, r *http.Request, _ Caller) error {
	plan := a.upgrades.UpgradePlan(r.Context())
	plan.LightWorkers = orNone(plan.LightWorkers)
	return sendJSON(w, plan)
}

func (a *upgradeAPI) binary(w http.ResponseWriter, r *http.Request, _ Caller) error {
	b, err := a.upgrades.NodeBinary(r.Context(), labmesh.NodeID(r.PathValue("id")))
	if err != nil {
		return err
	}
	return sendJSON(w, b)
}

func (a *upgradeAPI) restart(w http.ResponseWriter, r *http.Request, _ Caller) error {
	var req api.RestartRequest
	if err := readJSON(w, r, &req); err != nil {
		return err
	}
	if !api.ValidID(req.Boot) {
		return labmesh.RefuseField("boot", "boot: take it from GET /api/nodes/{id}/binary")
	}
	b, err := a.upgrades.RestartNode(r.Context(), labmesh.NodeID(r.PathValue("id")), req.Boot)
	if err != nil {
		return err
	}
	return sendJSON(w, b)
}
