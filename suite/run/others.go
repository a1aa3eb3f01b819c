package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// How other workers than the first are asked which tests they have, and how long they are waited for when all else is done.
const (
	askedAlike   = 7 // workers; of more machines only one of each kind
	askedMost    = 31
	othersBegin  = 300 * time.Millisecond // for one that has a slot
	othersLate   = 2 * time.Second
	othersLateBy = 2.0              // times what the first collection took
	othersBusy   = 15 * time.Second // for a slot on one that may run what was skipped
	othersWanted = 2 * time.Minute  // for one that may well have more: it imports what the first one lacks
)

// others are the workers that are asked which tests they have, besides the one that said what the suite is: a test may be there where its
// device is. What they say comes while the suite runs.
type others struct {
	link  *link
	fleet *fleet

	asked map[labmesh.WorkerID]labmesh.TaskID // without an answer yet
	begun map[labmesh.WorkerID]bool           // of all that were asked: whether they had a slot for that
	lists []suite.List                        // that are known, from the first on
	brief []labmesh.WorkerID                  // whose opening ended before anybody had collected the suite
	news  chan listed
	known chan struct{} // closed when there is a first list
	broke bool          // its collection did, as a whole; to be read after that
	heard time.Time     // when the last list came
	done  time.Time     // when nothing else was left to do
}

// listed is what a worker has collected.
type listed struct {
	suite.List
	begun bool // it is about to, and the rest is not there yet
	err   error
}

// ask has workers collect the suite too that were not asked before, but for one, each in a task of its own if it has no opening.
func (o *others) ask(but labmesh.WorkerID, openings map[labmesh.WorkerID]labmesh.TaskID) {
	if but == "" {
		return
	}
	kinds := map[string]int{o.fleet.kind(but): 1}
	var ids []labmesh.WorkerID
	for _, w := range o.fleet.usable {
		if _, before := o.begun[w.ID]; before {
			kinds[o.fleet.kind(w.ID)]++
		} else if w.ID != but {
			ids = append(ids, w.ID)
		}
	}
	slices.Sort(ids)
	slices.SortStableFunc(ids, func(a, b labmesh.WorkerID) int { return o.fleet.busy[a] - o.fleet.busy[b] })
	rank := make(map[labmesh.WorkerID]int, len(ids))
	for _, id := range ids {
		rank[id] = kinds[o.fleet.kind(id)]
		kinds[o.fleet.kind(id)]++
	}
	slices.SortStableFunc(ids, func(a, b labmesh.WorkerID) int { return rank[a] - rank[b] })
	for _, by := range ids {
		if len(o.begun) >= askedMost || len(o.begun) >= askedAlike && rank[by] > 0 {
			return
		}
		id := o.link.cfg.taskID(fmt.Sprintf("tests-%d", len(o.begun)+1))
		o.asked[by], o.begun[by] = id, false
		o.link.jobs.Go(func() { o.hear(by, openings[by], id) })
	}
}

// hear passes on what a worker collects: in its opening, or else in a task of this id.
func (o *others) hear(by labmesh.WorkerID, opening, id labmesh.TaskID) {
	tell := func(l listed) {
		l.By = by
		select {
		case o.news <- l:
		case <-o.link.work.Done():
		}
	}
	begins := func() { tell(listed{begun: true}) }
	if opening != "" && o.link.awaitStart(opening) {
		begins()
		if list, err := o.link.listOf(opening); err == nil && (!list.BrokeOff() || o.firstBrokeOff()) {
			tell(listed{List: list})
			return
		}
	}
	if o.link.ending.Load() {
		return
	}
	l := listed{err: o.link.submitCollection(id, by, false)}
	if l.err == nil {
		l.List, l.err = o.link.awaitList(id, begins)
	}
	tell(l)
}

// firstBrokeOff waits for the first list. Where that is whole, an opening that broke off may only have met another on its machine.
func (o *others) firstBrokeOff() bool {
	select {
	case <-o.known:
		return o.broke
	case <-o.link.work.Done():
		return true
	}
}

// begin keeps the first list.
func (o *others) begin(first suite.List) {
	o.add(first)
	o.broke = first.BrokeOff()
	close(o.known)
}

// take takes in news, and reports whether there is one more list.
func (o *others) take(l listed) bool {
	if o.begun[l.By] = true; l.begun {
		return false
	}
	delete(o.asked, l.By)
	if o.fleet.failed(l.err) {
		return false
	}
	if l.err != nil {
		o.link.cfg.Note("labmesh: %s did not say which tests it has: %v", o.fleet.host(l.By), l.err)
		return false
	}
	if l.By == o.lists[0].By {
		return false // it was asked before it came first
	}
	o.heard = time.Now()
	o.add(l.List)
	return true
}

// add keeps a list.
func (o *others) add(l suite.List) {
	for i := range l.Cases {
		c := &l.Cases[i]
		c.Home, c.Quarantined = l.By, o.link.cfg.Quarantine.Holds(c.ID, o.link.began)
	}
	o.fleet.able[l.By] = true
	l.Platform, l.Devices = o.fleet.fits[l.By].platform, o.fleet.fits[l.By].devices
	l.Choose(o.link.cfg.Imports, o.link.cfg.Programs)
	o.lists = append(o.lists, l)
}

// workers are those to plan with. One that cannot collect the suite, or seems so, counts as busy: else the others would pass over
// its part, and need fresh interpreters for that.
func (o *others) workers() []suite.Worker {
	all := slices.Clone(o.fleet.usable)
	for i, w := range all {
		all[i].Collects = o.asked[w.ID] != "" && w.ID != o.lists[0].By
		failed := slices.ContainsFunc(o.lists, func(l suite.List) bool { return l.By == w.ID && len(l.Cases) == 0 && len(l.Errors) > 0 })
		if failed || o.asked[w.ID] != "" && slices.Contains(o.brief, w.ID) {
			all[i].Taken = w.Slots
		}
	}
	return all
}

// ids are those of all cases, as a worker has collected them.
func (o *others) ids(by labmesh.WorkerID) (ids []string) {
	if at := slices.IndexFunc(o.lists, func(l suite.List) bool { return l.By == by }); at >= 0 {
		for _, c := range o.lists[at].Cases {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// cases are those of all workers; nil while one is yet to say which it has.
func (o *others) cases() (all []suite.Case) {
	if len(o.asked) > 0 && o.link.cfg.LastFailed { // else what it adds runs anyway
		return nil
	}
	for _, l := range o.lists {
		all = append(all, l.Cases...)
	}
	return all
}

// awaited reports whether an answer is still to be waited for, with nothing else to do. The first collection took overhead seconds.
// Lacking says that tests were skipped, or not collected.
func (o *others) awaited(overhead float64, lacking bool) bool {
	if o.done.IsZero() {
		o.done = time.Now()
	}
	for id := range o.asked {
		most := othersBegin
		switch wanted := lacking || o.unlike(id); {
		case o.begun[id] && wanted:
			most = othersWanted
		case lacking && o.fleet.frees[id]:
			most = othersBusy
		case o.begun[id], wanted && o.fleet.busy[id] == 0:
			most = othersLate + time.Duration(othersLateBy*overhead*float64(time.Second))
		}
		if time.Since(o.done) < most {
			return true
		}
	}
	return false
}

// answering reports whether a worker is about to say what it has: it has a slot for that.
func (o *others) answering() bool {
	for id := range o.asked {
		if o.begun[id] || o.fleet.busy[id] == 0 {
			return true
		}
	}
	return false
}

// unlike reports whether no worker of the same kind has answered.
func (o *others) unlike(id labmesh.WorkerID) bool {
	return !slices.ContainsFunc(o.lists, func(l suite.List) bool { return o.fleet.kind(l.By) == o.fleet.kind(id) })
}

// silent names those that have not answered, and may well have more.
func (o *others) silent(lacking bool) string {
	var names []string
	for _, id := range slices.Sorted(maps.Keys(o.asked)) {
		if lacking || o.begun[id] || o.unlike(id) {
			names = append(names, o.fleet.host(id))
		}
	}
	return strings.Join(names, ", ")
}

// leave cancels the questions that are open.
func (o *others) leave() {
	ctx, cancel := context.WithTimeout(o.link.work, orderlyEnd)
	defer cancel()
	for _, id := range o.asked {
		_, _ = o.link.cfg.Mesh.Cancel(ctx, id, "the suite has ended") // what cannot be cancelled ends by itself
	}
}
