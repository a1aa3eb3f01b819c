package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/node/rpc"
)

// Limits of asking other nodes.
const (
	asksAtOnce   = 64
	askTimeout   = 3 * time.Second // for a node that has nothing to check, or is not heard of
	restartLevel = 14              // the feature level from which on builds answer
	failoverMin  = 3               // voters; fewer have no quorum to protect
)

// roles are the roles of nodes in the order of their restarts: a bad binary shows first where it costs least.
var roles = []string{"leaf", "learner", "voter", "leader"}

// UpgradePlan asks every member about its binary.
func (u *Upgrader) UpgradePlan(ctx context.Context) api.UpgradePlan {
	view := u.cfg.Replica.View()
	var members []labmesh.NodeID
	for m := range view.Members() {
		if !m.Banned {
			members = append(members, m.Node)
		}
	}
	plan := planOf(u.askAll(ctx, members, request{Check: true}))
	for w := range view.Workers() {
		if w.Light && w.Status != labmesh.WorkerOffline {
			plan.LightWorkers = append(plan.LightWorkers, w.ID)
		}
	}
	return plan
}

// planOf orders nodes, and finds the first reason not to begin.
func planOf(nodes []api.NodeBinary) api.UpgradePlan {
	slices.SortStableFunc(nodes, func(a, b api.NodeBinary) int {
		return cmp.Or(slices.Index(roles, a.Role)-slices.Index(roles, b.Role), cmp.Compare(a.Hostname, b.Hostname))
	})
	plan := api.UpgradePlan{Nodes: nodes, Failover: len(votersOf(nodes)) >= failoverMin}
	for _, n := range nodes {
		switch {
		case plan.Refused != "":
		case n.State == api.BinaryBroken:
			plan.Refused = api.Text(fmt.Sprintf("on %s, %s", n.Hostname, n.Error))
		case n.State == api.BinaryOutdated:
			plan.Refused = api.Text(quorumRisk(nodes, n.Node))
		}
	}
	return plan
}

func votersOf(nodes []api.NodeBinary) []api.NodeBinary {
	return slices.DeleteFunc(slices.Clone(nodes), func(n api.NodeBinary) bool { return n.Role != "voter" && n.Role != "leader" })
}

// quorumRisk says why the mesh cannot do without a node just now; "" if it can, or has no failover anyway.
func quorumRisk(nodes []api.NodeBinary, leaving labmesh.NodeID) string {
	voters := votersOf(nodes)
	self := slices.IndexFunc(voters, func(n api.NodeBinary) bool { return n.Node == leaving })
	var away []string
	for i, n := range voters {
		if i != self && !n.Ready {
			away = append(away, n.Hostname)
		}
	}
	left := len(voters) - 1 - len(away)
	if self < 0 || len(voters) < failoverMin || left > len(voters)/2 {
		return ""
	}
	return fmt.Sprintf("restarting %s would leave %d of %d voters, which is no quorum: bring back %s first", voters[self].Hostname, left, len(voters), strings.Join(away, " or "))
}

// NodeBinary asks one member about its binary.
func (u *Upgrader) NodeBinary(ctx context.Context, node labmesh.NodeID) (api.NodeBinary, error) {
	return u.askMember(ctx, node, request{Check: true})
}

// RestartNode asks a member to restart, unless it has since the given boot.
func (u *Upgrader) RestartNode(ctx context.Context, node labmesh.NodeID, boot string) (api.NodeBinary, error) {
	b, err := u.askMember(ctx, node, request{Restart: boot})
	switch b.State {
	case api.BinaryManual:
		return b, labmesh.Refuse(labmesh.Conflict, "%s does not restart on request: restart it on its machine", b.Hostname)
	case api.BinaryUnreachable:
		return b, labmesh.Refuse(labmesh.Unavailable, "%s does not answer: %s", b.Hostname, b.Error)
	default:
		return b, err
	}
}

func (u *Upgrader) askMember(ctx context.Context, node labmesh.NodeID, req request) (api.NodeBinary, error) {
	if m, ok := u.cfg.Replica.View().Member(node); !ok || m.Banned {
		return api.NodeBinary{}, labmesh.Refuse(labmesh.NotFound, "no node %.80s", node)
	}
	r := u.ask(ctx, node, req)
	if r.Refused != nil {
		return r.NodeBinary, r.Refused
	}
	return r.NodeBinary, nil
}

func (u *Upgrader) askAll(ctx context.Context, nodes []labmesh.NodeID, req request) []api.NodeBinary {
	out := make([]api.NodeBinary, len(nodes))
	var asking errgroup.Group
	asking.SetLimit(asksAtOnce)
	for i, node := range nodes {
		asking.Go(func() error {
			out[i] = u.ask(ctx, node, req).NodeBinary
			return nil
		})
	}
	_ = asking.Wait() // failures are in the answers
	return out
}

// ask asks a node, and adds its name and role as this replica knows them.
func (u *Upgrader) ask(ctx context.Context, node labmesh.NodeID, req request) reply {
	r, err := u.exchange(ctx, node, req)
	if err != nil {
		r.State, r.Error, r.Ready = api.BinaryUnreachable, api.Text(err.Error()), false
	}
	r.Node, r.Hostname, r.Role = node, string(node), "leaf"
	if m, ok := u.cfg.Replica.View().Member(node); ok && m.Hostname != "" {
		r.Hostname = m.Hostname
	}
	switch s := u.cfg.Replica.Status(); {
	case node == s.Leader:
		r.Role = "leader"
	case slices.Contains(s.Voters, node):
		r.Role = "voter"
	case slices.Contains(s.Learners, node):
		r.Role = "learner"
	}
	return r
}

func (u *Upgrader) exchange(ctx context.Context, node labmesh.NodeID, req request) (reply, error) {
	host := u.cfg.Host
	if node == host.ID() {
		return u.answer(ctx, req), nil
	}
	timeout, protocol := askTimeout, rpc.UpgradeProtocol
	heard, known := host.Heard()[node]
	older := known && heard.Advert.Feature < restartLevel
	if older {
		protocol = rpc.ClockProtocol // which shows that it is there
	} else if host.Alive(node) && req != (request{}) {
		timeout += checkTimeout + quorumWait + askTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	body, r, err := rpc.Ask[reply](ctx, host.Streams(protocol), node, req)
	if err != nil {
		return r, err
	}
	_ = body.Close() // all has been said
	if older {
		r.NodeBinary = api.NodeBinary{State: api.BinaryManual, Running: api.Text(heard.Advert.Version), Ready: true}
	}
	return r, nil
}
