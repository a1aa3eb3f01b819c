package service

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/state"
)

// Ban shuts out a node for ever.
func (s *Mesh) Ban(ctx context.Context, name, by string) (labmesh.NodeID, error) {
	if w, ok := s.log.View().Worker(labmesh.WorkerID(name)); ok && w.Light {
		return "", labmesh.Refuse(labmesh.Conflict, "worker %s is a light one: it comes in by an API key, which can be revoked (labmesh key revoke); to ban the node that it is attached to, name that: %s", name, w.Node)
	}
	node, ok := nodeNamed(s.log.View(), name)
	if !ok && s.log.freshen(ctx) {
		node, ok = nodeNamed(s.log.View(), name)
	}
	switch {
	case !ok:
		return "", labmesh.Refuse(labmesh.NotFound, "no node or worker %s", name)
	case node == s.host.ID():
		return "", labmesh.Refuse(labmesh.Conflict, "node %s is the one that you are asking: ban it through another one", node)
	}
	return node, s.log.do(ctx, labmesh.BanMember{Node: node, By: by})
}

// nodeNamed finds a node by its id or by that of its worker.
func nodeNamed(v state.View, name string) (labmesh.NodeID, bool) {
	if w, ok := v.Worker(labmesh.WorkerID(name)); ok {
		return w.Node, true
	}
	for m := range v.Members() {
		if m.Node == labmesh.NodeID(name) {
			return m.Node, true
		}
	}
	return "", false
}

// LookAgain has a node look at its machine again, and returns what has changed.
func (s *Mesh) LookAgain(ctx context.Context, name string) ([]string, error) {
	if w, ok := s.log.View().Worker(labmesh.WorkerID(name)); ok && w.Light {
		return nil, labmesh.Refuse(labmesh.Conflict, "worker %s is a light one: it looks again by itself, within a minute of a change", name)
	}
	node, ok := nodeNamed(s.log.View(), name)
	if !ok {
		return nil, labmesh.Refuse(labmesh.NotFound, "no node or worker %s", name)
	}
	return s.look(ctx, node)
}

// Lend has a node do what the owner of its machine says.
func (s *Mesh) Lend(ctx context.Context, name string, r api.LendRequest) (api.LendReply, error) {
	if w, ok := s.log.View().Worker(labmesh.WorkerID(name)); ok && w.Light {
		return api.LendReply{}, labmesh.Refuse(labmesh.Conflict, "worker %s is a light one: it works for the mesh while it runs", name)
	}
	node, ok := nodeNamed(s.log.View(), name)
	if !ok {
		return api.LendReply{}, labmesh.Refuse(labmesh.NotFound, "no node or worker %s", name)
	}
	return s.lend(ctx, node, r)
}

// Neighbours are other nodes whose HTTP API is in reach of whoever reaches this one's. One that listens on loopback is
// that where both are on one machine.
func (s *Mesh) Neighbours() (list []api.Neighbour) {
	view, self := s.log.View(), s.host.ID()
	for node, heard := range s.host.Heard() {
		m, ok := view.Member(node)
		u, err := url.Parse(heard.Advert.API)
		if node == self || !ok || m.Banned || err != nil || u.Host == "" {
			continue
		}
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsLoopback() && !s.host.Beside(node) {
			continue
		}
		u.Fragment = "" // the fingerprint of its certificate, which a browser cannot go by
		list = append(list, api.Neighbour{Node: node, Hostname: m.Hostname, URL: u.String()})
	}
	slices.SortFunc(list, func(a, b api.Neighbour) int { return cmp.Compare(a.Node, b.Node) })
	return list
}
