package suite

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// Not every machine has every test: parameters may be its devices, and what a file lacks here may be there.

// chance is what differs in the names of a test that each interpreter calls otherwise: numbers, addresses, digests. The second
// parameter 1 is 11 before pytest 8, and 1_1 since.
var chance = regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f]*(_[0-9]+\b)?|\b[0-9a-f]{4,}\b`)

// chanceOrWord also has the words that end in a short number, such as float16 or sm_80. Machines differ in these, and not by chance.
var chanceOrWord = regexp.MustCompile(`\b[a-zA-Z_]*[g-zG-Z][a-zA-Z_]*[0-9]{1,3}\b|` + chance.String())

// smallNumber may be a version or a model, as in gcc-12 or RTX 4090.
var smallNumber = regexp.MustCompile(`^[0-9]{1,4}(_[0-9]+)?$`)

// alias is a case without what chance may have put into its name. For steady see [Signs.Steady].
func alias(c *Case, steady bool) string {
	steady = steady && !unsteady(c.ID)
	return c.File + "::" + unordered(chanceOrWord.ReplaceAllStringFunc(c.Name+"["+c.Params+"]", func(found string) string {
		if strings.Trim(found, "0123456789abcdef_") != "" || steady && smallNumber.MatchString(found) {
			return found
		}
		return "#"
	}))
}

// unordered sorts the words of a name from its first brace on. A set of objects, or a map of Rust or C++, has another order in each process.
func unordered(name string) string {
	head, rest, some := strings.Cut(name, "{")
	if !some {
		return name
	}
	words := strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune("{}[], ", r) })
	slices.Sort(words)
	return head + "{" + strings.Join(words, " ")
}

// lists merges what workers have collected into a queue.
type lists struct {
	q      *Queue
	all    listers
	tested map[string]bool // files that have cases somewhere, and the directories above them

	longest   map[series]longest
	namesakes map[*item]listers // that have a case by its number, which may be another
}

// Listed takes what a worker has collected, beginning with the list that the queue was made of. What is new is added, for those to
// run who have it. A file that skipped itself counts as skipped only as long as no other worker has its tests.
func (q *Queue) Listed(l List) {
	w, before := q.meet(l.By), q.lists.all
	if w.self != 0 || before+1 == 0 {
		return // it has told already, or there is no bit left
	}
	w.self, w.has, w.uses, w.python, w.plugins = before+1, setOf(l.Has), slices.Concat(l.Imports, l.Programs), l.Python(), l.plugins()
	q.lists.all |= w.self
	compare(q.workers)
	q.lists.merge(w, q.lists.wanted(l.Cases), before)
	q.lists.reserve(w, l.Cases)
	if q.opts.Together != "" {
		q.backlog.keepTogether(q.lists.all)
	}
	for _, id := range q.out.ids() {
		if c := q.out.chunks[id]; c.Try == 1 {
			q.backlog.wait(c.giveBack(func(it *item) bool { return c.worker.misses(it) && !q.lists.namesake(it, c.worker) })...)
		}
	}
	q.skips.open = slices.Clone(q.verdicts.items)
}

// wanted are those of some cases that the suite is to have. It forgets the skips of files that have cases now.
func (ls *lists) wanted(cases []Case) []Case {
	skipped := map[string]bool{} // such a file may have cases of another collector, as of a linter
	for i := range cases {
		if cases[i].skippedFile() {
			skipped[cases[i].File] = true
		}
	}
	for i := range cases {
		for at := cases[i].File; cases[i].Skipped == "" && !skipped[at] && !ls.tested[at]; at = path.Dir(at) {
			ls.tested[at] = true
		}
	}
	ls.q.verdicts.remove(func(it *item) bool {
		return it.Verdict == labmesh.TestSkipped && ls.outdone(it.Case.File, it.Case.Name)
	})
	return slices.DeleteFunc(slices.Clone(cases), func(c Case) bool {
		return c.Skipped != "" && ls.outdone(c.File, c.Name) || ls.q.opts.Wanted != nil && !ls.q.opts.Wanted(c)
	})
}

// skippedFile reports whether a case stands for a file or directory that has skipped itself.
func (c *Case) skippedFile() bool { return c.Skipped != "" && c.Name == "" }

// outdone reports whether what skipped itself is a file or directory that has cases on another worker.
func (ls *lists) outdone(file, name string) bool {
	return (name == "" || strings.HasPrefix(name, furtherCollector)) && ls.tested[file]
}

// furtherCollector begins the name of a file's second skip. pytest counts one for each collector, as under --doctest-modules.
const furtherCollector = "(collector "

// merge notes which cases a worker has. New ones come after the case that they follow there: the workers before it lack them.
// A case that is called like one that is missing there, but for what chance may have given it, is that one.
func (ls *lists) merge(w *worker, cases []Case, before listers) {
	v, missing := &ls.q.verdicts, ls.missing(w, cases)
	after, added := map[*item][]*item{}, map[*item]bool{}
	var last *item
	for _, c := range cases {
		it := v.byWork[c.work()]
		if it == nil || it.strange {
			if name := alias(&c, c.Steady); len(missing[name]) > 0 {
				it, missing[name] = missing[name][0], missing[name][1:]
			} else {
				it = ls.add(c, it)
				it.lacks, after[last], added[it] = before, append(after[last], it), true
			}
		}
		if it.lacks &^= w.self; c.Marked {
			it.marks |= w.self
		}
		if c.Excused && !c.Chained && ls.q.opts.Together == "" {
			it.excused |= w.self
		}
		if !added[it] {
			last = it
		}
	}
	if len(added) == 0 {
		return
	}
	ordered := after[nil]
	for _, it := range v.items {
		if !added[it] {
			ordered = append(append(ordered, it), after[it]...)
		}
	}
	v.arrange(ordered)
	for _, c := range ls.q.out.chunks {
		slices.SortStableFunc(c.items, inSuite)
	}
}

// missing notes which cases a worker lacks by their names, and returns them by their aliases.
func (ls *lists) missing(w *worker, cases []Case) map[string][]*item {
	there := make(map[estimate.Work]bool, len(cases))
	for i := range cases {
		there[cases[i].work()] = true
	}
	missing := map[string][]*item{}
	for _, it := range ls.q.verdicts.items {
		if it.strange || it.Case.Skipped != "" || there[it.Case.work()] {
			continue
		}
		if it.lacks |= w.self; ls.q.opts.Start == 0 { // the names of Go are read from its files
			name := alias(&it.Case, it.Case.Steady)
			missing[name] = append(missing[name], it)
		}
	}
	return missing
}

// add makes a case known that no list had before. Ran is what became of it where its record came first, else nil.
func (ls *lists) add(c Case, ran *item) *item {
	q, it := ls.q, ran
	if ran == nil {
		it = q.verdicts.add(c)
	}
	c.Quarantined = it.Case.Quarantined // so it was counted
	if it.Case, it.strange, it.late = c, false, true; c.Skipped != "" {
		return it
	}
	q.backlog.join(it)
	it.guess = it.estimate(q.times).Seconds
	switch own := q.out.begunWith(it); {
	case ran != nil:
		if own != nil {
			own.strange = max(own.strange-1, 0)
		}
		if q.verdicts.settle(it) {
			q.backlog.retry(it)
		}
	case own != nil:
		it.at, it.chunk = out, own.ID
		own.items, own.left[it] = append(own.items, it), it.guess
		own.rest += it.guess
	default:
		q.backlog.wait(it)
	}
	return it
}

// renamed settles the cases that a chunk ran by other names, and returns those to be tried again. A chunk that began before the
// cases were known has its own list, and parameters may hold the time. Its records that nobody collected are of the cases that
// it has no record of, where a function has as many of the ones as of the others. On another machine they must also be alike but
// for numbers: that may have other devices.
func (v *verdicts) renamed(c *chunk, src Source) (again []*item) {
	steady := map[string]bool{} // by file: a record does not say it
	kin := func(it *item, home labmesh.WorkerID) string {
		if home == c.Worker && it.Case.Params != "" {
			return it.Case.File + "::" + it.Case.Name
		}
		return alias(&it.Case, steady[it.Case.File])
	}
	left, home := map[string][]*item{}, labmesh.WorkerID("")
	for _, it := range c.items {
		if _, ok := c.left[it]; ok && !it.late {
			home, steady[it.Case.File] = it.Case.Home, it.Case.Steady
			left[kin(it, home)] = append(left[kin(it, home)], it)
		}
	}
	others := map[string][]*item{}
	for _, it := range v.items {
		if it.strange && it.Last().Task == src.Task {
			others[kin(it, home)] = append(others[kin(it, home)], it)
		}
	}
	gone := map[*item]bool{}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if len(left[name]) != len(others[name]) {
			continue
		}
		for i, it := range left[name] {
			other := others[name][i]
			gone[other] = true
			delete(c.left, it)
			v.counts.add(&it.Result, -1)
			it.Runs, it.Verdict = other.Runs, other.Verdict
			v.counts.add(&it.Result, 1)
			if v.settle(it) {
				again = append(again, it)
			}
		}
	}
	v.remove(func(it *item) bool { return gone[it] })
	return again
}

// begunWith is the chunk that has a case since before it was known, or may have; nil where there is none.
func (u *underway) begunWith(it *item) *chunk {
	for _, c := range u.chunks {
		if c.blind && (c.Worker == it.Case.Home || c.worker.self == 0) && c.share.Holds(it.Case.ID) {
			return c
		}
	}
	return nil
}

// strays are cases for the worker that collected them, to be found by their places there, where others have no test
// of their names. Where it is gone or busy, or would skip them, others look for them.
func (p *plan) strays(w *worker) []*item {
	atHome := func(it *item) bool {
		return slices.ContainsFunc(p.slots, func(s slot) bool { return s.w.id == it.Case.Home && s.w.can(it) && (!s.taken || w.self == 0) })
	}
	f, try, home := &filler{room: chunkBytesMax / 2}, 0, labmesh.WorkerID("")
	for _, it := range p.q.backlog.astray {
		if of := it.Case.Home; w.cannot(it) || of != w.id && atHome(it) || try > 0 && (of != home || it.try() != try) {
			continue
		}
		try, home = it.try(), it.Case.Home
		f.items = append(f.items, it)
		f.goal += it.guess
	}
	mine := f.items
	f.items, f.goal = nil, max(f.goal/float64(max(w.slots, 1)), w.start.Seconds*w.Speed()) // less is not worth a start
	for _, it := range mine {
		f.take(it)
	}
	return f.items
}
