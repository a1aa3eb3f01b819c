package scheduler

import (
	"cmp"
	"slices"

	"github.com/labmesh/labmesh"
)

// serveGroup places the group whose first task is the head of a queue, each of its tasks on a worker of its own, or none
// of them. It reports whether the next group of the queue may find places.
func (q *classQueue) serveGroup(p *planner) bool {
	if p.gaps {
		return false
	}
	members := p.in.View.Group(q.head())
	if len(members) != q.class.Needs.Nodes || slices.ContainsFunc(members, notDue) {
		q.passed++ // the last attempt of some is still being stopped
		return true
	}
	group, places := q.places(p, len(members)), labmesh.PlaceGroup{}
	if len(group) < len(members) {
		return p.block(q)
	}
	if atBound(p, q, slices.MaxFunc(group, bySlots).c.w) {
		return false
	}
	for i, at := range group {
		places.Places = append(places.Places, p.place(q, members[i], at.c, at.grant))
	}
	p.out = append(p.out, places)
	return true
}

// notDue reports whether a task of a group cannot be placed yet.
func notDue(t *labmesh.Task) bool {
	return t.Phase != labmesh.Pending || !t.NotBefore.IsZero() || t.Waits > 0 || t.Doubted != nil
}

// place is a candidate with what a task would get there.
type place struct {
	c     *candidate
	grant labmesh.Grant
}

func bySlots(a, b place) int { return cmp.Compare(a.c.w.Slots, b.c.w.Slots) }

// places are the first so many candidates that have a place for the head of a queue. There may be fewer.
func (q *classQueue) places(p *planner, n int) (found []place) {
	order := q.order(p)
	list := slices.Clone(order.list)
	for i := range list {
		list[i].key = order.key(list[i].c)
	}
	slices.SortFunc(list, func(a, b ranked) int {
		if a.before(&b) {
			return -1
		}
		return 1 // no two are equal
	})
	for _, r := range list {
		if len(found) == n {
			break
		}
		if !r.c.room(&q.class.Needs) || !p.hasFor(r.c, q.class) {
			continue
		}
		if g, ok := p.offer(r.c, q.class, q.head()); ok {
			found = append(found, place{r.c, g})
		}
	}
	return found
}
