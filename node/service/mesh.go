package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/consensus"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/node/ledger"
	"github.com/labmesh/labmesh/state"
)

// Mesh tells how the mesh is, as this node sees it.
type Mesh struct {
	log     Log
	mesh    labmesh.MeshID
	host    *mesh.Host
	members func() []labmesh.Member
	ledger  *ledger.Ledger
	look    func(context.Context, labmesh.NodeID) ([]string, error)
	lend    func(context.Context, labmesh.NodeID, api.LendRequest) (api.LendReply, error)
	self    Self
	disk    *diskUse
}

// Ready is nil when this node knows a leader and has caught up.
func (s *Mesh) Ready() error { return s.log.ready() }

// Status is the mesh as this node sees it, without [Mesh.Disk]; it needs no leader.
func (s *Mesh) Status(context.Context) api.Status {
	view, rs := s.log.View(), s.log.Status()
	out := api.Status{
		Node: s.host.ID(), Leader: api.Text(rs.Leader), Mesh: s.mesh, Role: "learner", Term: rs.Term, Voters: rs.Voters,
		Replicas: append(slices.Clone(rs.Voters), rs.Learners...), Quorum: len(rs.Voters)/2 + 1,
		Applied: view.Index(), Ledger: s.ledger.Written(), Uptime: time.Since(s.self.Began).Seconds(), Version: s.self.Version,
		Tasks: map[string]int{"total": int(view.Submitted())},
	}
	counts := view.Counts()
	for _, p := range labmesh.Phases() {
		out.Tasks[string(p)] = counts[p]
	}
	switch {
	case rs.Leader == out.Node && out.Node != "":
		out.Role = "leader"
	case slices.Contains(rs.Voters, out.Node):
		out.Role = "voter"
	}
	if out.Role != "leader" && !rs.LastContact.IsZero() {
		out.Stale = time.Since(rs.LastContact).Seconds()
	}
	for m := range view.Members() {
		if !m.Banned && !slices.Contains(out.Replicas, m.Node) {
			out.Leaves = append(out.Leaves, m.Node)
		}
	}
	for w := range view.Workers() {
		out.Workers.Total++
		switch {
		case w.Status == labmesh.WorkerOffline:
			out.Workers.Offline++
		case w.Status != labmesh.WorkerActive:
			out.Workers.Held++
		case view.Load.Used(w.ID).Tasks == 0:
			out.Workers.Active++
			out.Workers.Idle++
		default:
			out.Workers.Active++
		}
	}
	for _, v := range out.Voters {
		if v == out.Node || s.host.Alive(v) {
			out.VotersAlive++
		}
	}
	bears(&out, s.host.Heard(), view)
	if r := view.Ended.Retention(); r.Seconds > 0 {
		out.Retention = &r
	}
	if n := view.Ended.Pruned(); n > 0 {
		out.Tasks["pruned"] = int(n)
	}
	out.Warnings = s.warnings(out)
	return out
}

// warningsMax bounds how many warnings there are before those of this node.
const warningsMax = 16

// warnings says what a person should know, and do.
func (s *Mesh) warnings(st api.Status) (out []string) {
	alive := st.VotersAlive
	if m, ok := s.log.View().Member(st.Node); ok && m.Banned {
		return []string{"this node was banned: it takes no part in the mesh any more; to join anew, empty its data dir and take a new invite"}
	}
	switch {
	case st.Leader == "" && alive >= st.Quorum:
		out = append(out, "no leader just now: one is being elected, or this node is cut off from the others; submits are refused until then")
	case st.Leader == "":
		out = append(out, fmt.Sprintf("no leader: %d of %d voters are heard of, %d must be; submits are refused until then", alive, len(st.Voters), st.Quorum))
	case len(st.Voters) == 1 && len(st.Replicas) == 1:
		out = append(out, "one voter, no replica: there is no failover, and this disk holds the only copy; let two more nodes join (labmesh invite)")
	case len(st.Voters) == 1 && len(st.Replicas) > 2:
		out = append(out, fmt.Sprintf("one voter yet: there is no failover until two of the others have been heard of for %.0f s without a gap, and vote", consensus.StableAfter.Seconds()))
	case len(st.Voters) == 1:
		out = append(out, "one voter: there is no failover until three nodes can vote; let another node join (labmesh invite)")
	case alive-1 < st.Quorum:
		out = append(out, fmt.Sprintf("%d of %d voters are heard of: the loss of one more stops the mesh", alive, len(st.Voters)))
	}
	for _, p := range st.StopsWithout {
		out = append(out, fmt.Sprintf("the mesh stops when %s does: %s. Join another machine that all of them reach, or let them be reached from outside (TCP port 4080)", p.Hostname, p.Why))
	}
	for w := range s.log.View().Workers() {
		if c := w.Capabilities.Calibration; c != nil && c.Slower != "" && w.Status != labmesh.WorkerOffline && len(out) < warningsMax {
			out = append(out, fmt.Sprintf("worker %s (%s): %s", w.ID, w.Hostname, c.Slower))
		}
	}
	for box := range s.log.View().Webhooks.All() {
		if n := box.Dead.Len(); n > 0 {
			out = append(out, fmt.Sprintf("webhook %s has dead letters (%d): see labmesh webhook failed %[1]s", box.Name, n))
		}
	}
	if s.self.Warning != "" {
		out = append(out, s.self.Warning)
	}
	out = append(out, s.ledger.Warnings()...)
	for _, h := range s.host.Heard() {
		if h.Advert.Worker != "" && !h.Advert.Accepts && h.Advert.Reason != "" {
			out = append(out, fmt.Sprintf("worker %s takes no work: %s", h.Advert.Worker, h.Advert.Reason))
		}
	}
	slices.Sort(out)
	return out
}

// bears fills in how many machines the mesh can lose, by the lines between them as their nodes say: voters that
// reach each other only through one machine stop with it.
func bears(st *api.Status, lines mesh.Lines, view state.View) {
	survives := max(st.VotersAlive-st.Quorum, 0)
	st.Survives = &survives
	if survives == 0 {
		return // which is so whatever the lines are
	}
	losses, fatal := lines.Bears(st.Voters)
	survives = min(survives, losses)
	for _, node := range fatal {
		why := "too few voters reach each other without it"
		if a, b, parted := lines.Parted(st.Voters, node); parted {
			why = fmt.Sprintf("%s and %s reach each other only through it", nameOf(view, a), nameOf(view, b))
		}
		st.StopsWithout = append(st.StopsWithout, api.Pivot{Node: node, Hostname: nameOf(view, node), Why: why})
	}
}

// nameOf is what people call a node: its machine's name, or else its id.
func nameOf(view state.View, node labmesh.NodeID) string {
	if m, ok := view.Member(node); ok {
		return cmp.Or(m.Hostname, string(node))
	}
	return string(node)
}
