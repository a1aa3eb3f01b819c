package mesh

import (
	"slices"

	"github.com/labmesh/labmesh"
)

// Lines say which nodes are connected directly, by their adverts.
type Lines map[labmesh.NodeID]Heard

// Between says whether two nodes are connected without a relay.
func (l Lines) Between(a, b labmesh.NodeID) bool {
	x, heardX := l[a]
	y, heardY := l[b]
	return heardX && heardY && !slices.Contains(x.Advert.Apart, b) && !slices.Contains(y.Advert.Apart, a)
}

// Relays are the nodes that pass traffic on between a and b, the one heard of last first.
func (l Lines) Relays(a, b labmesh.NodeID) (nodes []labmesh.NodeID) {
	for r, heard := range l {
		if heard.Advert.Relays && r != a && r != b && l.Between(a, r) && l.Between(r, b) {
			nodes = append(nodes, r)
		}
	}
	slices.SortFunc(nodes, func(a, b labmesh.NodeID) int { return l[b].At.Compare(l[a].At) })
	return nodes
}

// joined says whether two nodes reach each other, directly or by a relay, without the lost nodes.
func (l Lines) joined(a, b labmesh.NodeID, lost []labmesh.NodeID) bool {
	return a == b || l.Between(a, b) ||
		slices.ContainsFunc(l.Relays(a, b), func(r labmesh.NodeID) bool { return !slices.Contains(lost, r) })
}

// Decide says whether a majority of the voters reaches one of them, once some nodes are lost.
func (l Lines) Decide(voters []labmesh.NodeID, lost ...labmesh.NodeID) bool {
	return slices.ContainsFunc(voters, func(leader labmesh.NodeID) bool {
		together := 0
		for _, v := range voters {
			if !slices.Contains(lost, v) && l.heard(v) && l.joined(leader, v, lost) {
				together++
			}
		}
		return !slices.Contains(lost, leader) && l.heard(leader) && 2*together > len(voters)
	})
}

// Parted are two voters that are there and do not reach each other once a node is lost.
func (l Lines) Parted(voters []labmesh.NodeID, lost labmesh.NodeID) (a, b labmesh.NodeID, parted bool) {
	for i, a := range voters {
		for _, b := range voters[i+1:] {
			if a != lost && b != lost && l.heard(a) && l.heard(b) && !l.joined(a, b, []labmesh.NodeID{lost}) {
				return a, b, true
			}
		}
	}
	return "", "", false
}

func (l Lines) heard(node labmesh.NodeID) bool {
	_, ok := l[node]
	return ok
}

// Bears is how many nodes may be lost, whichever they are, while the voters can still decide. Where that is
// none, fatal are the nodes each of which must not be lost.
func (l Lines) Bears(voters []labmesh.NodeID) (losses int, fatal []labmesh.NodeID) {
	var matter []labmesh.NodeID // whose loss may change something
	for node, h := range l {
		if h.Advert.Relays || slices.Contains(voters, node) {
			matter = append(matter, node)
		}
	}
	slices.Sort(matter)
	for _, node := range matter {
		if !l.Decide(voters, node) {
			fatal = append(fatal, node)
		}
	}
	if len(fatal) > 0 {
		return 0, fatal
	}
	for losses = 1; losses < len(voters)/2 && l.bears(voters, matter, nil, losses+1); losses++ {
	}
	return losses, nil
}

// bears says whether the voters can decide whichever n more nodes are lost.
func (l Lines) bears(voters, matter, lost []labmesh.NodeID, n int) bool {
	if n == 0 {
		return l.Decide(voters, lost...)
	}
	for i, node := range matter {
		if !l.bears(voters, matter[i+1:], append(slices.Clone(lost), node), n-1) {
			return false
		}
	}
	return true
}
