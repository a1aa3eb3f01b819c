package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// upgradePlanTimeout is for a large mesh in which many nodes do not answer.
const upgradePlanTimeout = 5 * time.Minute

// UpgradePlan asks every node whether another binary is on its disk, and whether that binary runs.
func (c *Client) UpgradePlan(ctx context.Context) (plan api.UpgradePlan, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: "/api/upgrade", out: &plan, timeout: upgradePlanTimeout})
	return plan, err
}

// NodeBinary asks one node the same.
func (c *Client) NodeBinary(ctx context.Context, node labmesh.NodeID) (b api.NodeBinary, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: "/api/nodes/" + url.PathEscape(string(node)) + "/binary", out: &b})
	return b, err
}

// RestartNode has a node restart into the binary on its disk. It is back when [Client.NodeBinary] shows it ready with another boot.
func (c *Client) RestartNode(ctx context.Context, node labmesh.NodeID, boot string) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/api/nodes/" + url.PathEscape(string(node)) + "/restart", in: api.RestartRequest{Boot: boot}})
}
