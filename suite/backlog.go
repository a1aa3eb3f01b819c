package suite

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh/estimate"
)

// gaugeCases of a file must have run for its others to tell a worker's speed.
const gaugeCases = 3

// backlog is what waits to be handed out.
type backlog struct {
	together Unit
	groups   []group
	named    map[string]int     // their places
	chains   map[string][]*item // the cases of files that are one
	retries  []*item
	astray   []*item // cases that an interpreter did not find by their names
	stale    bool    // estimates are to be made again
}

// group is the cases that are kept together.
type group struct {
	all     []*item
	waiting []*item // the longest first, when sorted
	sorted  bool
	start   float64 // seconds before the first of them, where each file has that
	seconds float64 // of all of them, with the start
	sure    float64 // of those with a history
	squares float64 // sum of the squares of the seconds
}

func (g *group) sort() {
	g.seconds, g.sure, g.squares = 0, 0, 0
	for _, it := range g.waiting {
		g.seconds += it.guess
		g.squares += it.guess * it.guess
		if it.sure {
			g.sure += it.guess
		}
	}
	if len(g.waiting) > 0 {
		g.seconds += g.start
	}
	slices.SortStableFunc(g.waiting, func(a, b *item) int { return cmp.Compare(b.guess, a.guess) })
	g.sorted = true
}

// partFor is the group without the cases that are not for a worker; for nil all of it.
func (g *group) partFor(w *worker) *group {
	if w == nil || !slices.ContainsFunc(g.waiting, w.cannot) {
		return g
	}
	return &group{waiting: slices.DeleteFunc(slices.Clone(g.waiting), w.cannot), start: g.start}
}

// of names what a case is kept together with: its class, or its file.
func (u Unit) of(c Case) string {
	if i := strings.LastIndex(c.Name, "::"); i >= 0 && u != File {
		return c.File + "::" + c.Name[:i]
	}
	return c.File
}

// join puts a case into its group.
func (b *backlog) join(it *item) {
	name := b.together.of(it.Case)
	if b.together == File && it.Case.Tie != 0 {
		name = "/" + strconv.Itoa(it.Case.Tie) // no file is called so
	} else if b.together == File {
		name = it.Case.lead()
	}
	at, ok := b.named[name]
	if !ok {
		at = len(b.groups)
		b.named[name] = at
		b.groups = append(b.groups, group{})
	}
	it.group, b.groups[at].all = at, append(b.groups[at].all, it)
	if it.Case.Chained || it.Case.Races || it.Case.Checked {
		b.chains[it.Case.lead()] = append(b.chains[it.Case.lead()], it)
	}
}

// wait has cases wait to be run for the first time.
func (b *backlog) wait(items ...*item) {
	for _, it := range items {
		it.at, it.chunk = waiting, 0
		g := &b.groups[it.group]
		g.waiting, g.sorted = append(g.waiting, it), false
	}
	b.stale = true
}

// inOrder are some of the cases that wait for their first run, in the order of the suite.
func (b *backlog) inOrder(which func(*item) bool) (items []*item) {
	for i := range b.groups {
		for _, it := range b.groups[i].waiting {
			if which(it) {
				items = append(items, it)
			}
		}
	}
	slices.SortFunc(items, inSuite)
	return items
}

// inSuite orders cases as they were collected.
func inSuite(a, b *item) int { return cmp.Compare(a.number, b.number) }

// retry has cases be tried again.
func (b *backlog) retry(items ...*item) {
	for _, it := range items {
		it.at = retrying
	}
	b.retries = append(b.retries, items...)
}

// stray has a case be looked for by its place.
func (b *backlog) stray(it *item) {
	it.at = astray
	b.astray = append(b.astray, it)
}

// take gives cases to a chunk.
func (b *backlog) take(items []*item, id ChunkID) {
	for _, it := range items {
		it.at, it.chunk, it.urged = out, id, false
	}
	gone := func(it *item) bool { return it.at == out }
	b.retries = slices.DeleteFunc(b.retries, gone)
	b.astray = slices.DeleteFunc(b.astray, gone)
	changed := map[int]bool{}
	for _, it := range items {
		if !changed[it.group] {
			changed[it.group] = true
			g := &b.groups[it.group]
			g.waiting = slices.DeleteFunc(g.waiting, gone)
			g.sort()
		}
	}
}

// more reports whether there are cases to hand out.
func (b *backlog) more() bool { return len(b.retries) > 0 || len(b.astray) > 0 || b.waiting() > 0 }

// waitsFor reports whether a worker could have a case to run, or to try again.
func (b *backlog) waitsFor(w *worker) bool {
	return slices.ContainsFunc(b.retries, func(it *item) bool { return w.can(it) && b.mayRetry(it) }) ||
		slices.ContainsFunc(b.groups, func(g group) bool { return slices.ContainsFunc(g.waiting, w.can) })
}

func (b *backlog) waiting() (n int) {
	for i := range b.groups {
		n += len(b.groups[i].waiting)
	}
	return n
}

// guess makes the estimates of what waits. Start is what a file takes before its first case; 0 where files have no start of their own.
func (b *backlog) guess(times *estimate.Times, start float64) {
	b.stale = false
	for i := range b.groups {
		g := &b.groups[i]
		if len(g.waiting) == 0 {
			continue
		}
		if start > 0 {
			g.start = cmp.Or(g.waiting[0].Case.Start, start)
		}
		for _, it := range g.waiting {
			e := it.estimate(times)
			it.guess, it.sure = e.Seconds, e.From == estimate.Own
			it.gauge = it.sure || e.From == estimate.Alike && e.Runs >= gaugeCases
		}
		g.sort()
	}
	for _, it := range b.retries {
		if it.guess == 0 {
			it.guess = it.estimate(times).Seconds
		}
	}
}

// by lists the groups in which something waits for a worker, those first that have the most of something.
func (b *backlog) by(w *worker, most func(*group) float64) (order []*group) {
	for i := range b.groups {
		if g := b.groups[i].partFor(w); len(g.waiting) > 0 {
			if !g.sorted {
				g.sort()
			}
			order = append(order, g)
		}
	}
	slices.SortStableFunc(order, func(a, b *group) int { return cmp.Compare(most(b), most(a)) })
	return order
}

// The orders in which groups are handed out.
func (g *group) total() float64   { return g.seconds }
func (g *group) longest() float64 { return g.waiting[0].guess }
