package suite

import (
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// Machines are unlike: one has a test that another lacks, or skips. A case goes to a worker that can run it, where there is one.

// List is what a worker has found as it collected a suite.
type List struct {
	By       labmesh.WorkerID
	Platform string
	Devices  []string // its traits but for the platform
	Cases    []Case
	Errors   []CollectError
	Files    []string // that it has imported, or tried to
	Has      []string // names of the modules and programs of the machine, in small letters
	Imports  []string // those of them that the project imports
	Programs []string // and those that it starts
	Unrun    []string // some ids of what pytest would run, and unittest does not

	Deselected int // how many tests pytest has left out, as for -k: they are not among Cases
}

// Deselected is how many tests pytest has deselected. Where workers differ, the one that has most to run counts.
func Deselected(lists []List) int {
	if len(lists) == 0 {
		return 0
	}
	return slices.MaxFunc(lists, func(a, b List) int { return len(a.Cases) - len(b.Cases) }).Deselected
}

// Twice begins a further entry of [List.Has] for a name that is both a module and a program there, as ffmpeg may be. By that a machine
// has more than another with one of them. runner/suite/has.go writes it.
const Twice = "twice "

// Choose notes which of the modules and programs of a project the machine has.
func (l *List) Choose(imports, programs []string) {
	l.Imports, l.Programs = nil, nil
	imported, started := setOf(imports), setOf(programs)
	for _, name := range l.Has {
		if imported[name] {
			l.Imports = append(l.Imports, name)
		}
		if started[strings.TrimPrefix(name, Twice)] {
			l.Programs = append(l.Programs, name)
		}
	}
}

// Beyond names the modules and programs of the project that a machine has, and another lacks. Modules count on one version of Python,
// since its own differ.
func (l *List) Beyond(other *List) (names []string) {
	used, has := l.Programs, slices.Concat(other.Imports, other.Programs)
	if l.Python() == other.Python() {
		used = slices.Concat(l.Imports, used)
	}
	for _, name := range used {
		if len(other.Has) > 0 && !slices.Contains(has, name) {
			names = append(names, strings.TrimPrefix(name, Twice))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// BrokeOff reports whether the collection has failed as a whole, as at a conftest.py that cannot be imported.
func (l *List) BrokeOff() bool {
	return len(l.Cases) == 0 && slices.ContainsFunc(l.Errors, func(e CollectError) bool { return e.File == "" })
}

// listers is a set of workers whose lists are known. Each has a bit.
type listers uint64

// machine is what tells a worker from others.
type machine struct {
	host    string
	traits  []string // see [Worker.Traits]
	memory  Memory
	has     map[string]bool // see [List.Has]
	python  int             // see [List.Python]
	uses    []string        // [List.Imports] and [List.Programs]
	plugins []string
	self    listers // empty until its list is known
	like    listers // itself; until then those with the same traits
	there   listers // all that take work now
}

// platform is the first of its traits.
func (m *machine) platform() string {
	if len(m.traits) == 0 {
		return ""
	}
	return m.traits[0]
}

// offersMore reports whether a machine has a module or program for the project that another is known to lack.
func (m *machine) offersMore(other *machine) bool {
	return len(other.has) > 0 && beyond(m.uses, other.uses)
}

// alone reports whether a machine has what has this name, and another has not.
func (m *machine) alone(other *machine, name string) bool {
	return m.has[name] && (!other.has[name] || m.has[Twice+name] && !other.has[Twice+name])
}

// where is what is known of the workers for one case.
type where struct {
	lacks   listers // do not have it
	marks   listers // have it with a mark that skips it
	excused listers // have it with a mark that expects it to fail
	hoped   listers // may run it, after others did not
	tried   listers // have skipped it, or lacked something for it, or had no time
	lost    listers // were lost while it was next
}

// can reports whether a case is for a worker: no other that is there would do better.
func (m *machine) can(it *item) bool {
	if it.hoped&m.there != 0 {
		return it.hoped&m.self != 0
	}
	able := m.there &^ it.lacks
	if able&^it.marks != 0 {
		able &^= it.marks
	}
	if able&^it.excused != 0 {
		able &^= it.excused
	}
	return able == 0 || m.like == 0 || able&m.like != 0
}

func (m *machine) cannot(it *item) bool { return !m.can(it) }

// misses reports whether a worker does not have a case that another has: what it says of that is no verdict.
func (m *machine) misses(it *item) bool { return it.lacks&m.self != 0 && m.cannot(it) }

// marked reports whether a mark skips a case on a worker. Without its list the first one tells.
func (m *machine) marked(it *item) bool { return it.marks&m.self != 0 || m.self == 0 && it.Case.Marked }

// excuses reports whether a worker expects a case to fail that another does not.
func (m *machine) excuses(it *item) bool { return it.excused&m.self != 0 && m.cannot(it) }

// beyond reports whether some traits have one that others lack.
func beyond(traits, others []string) bool {
	return slices.ContainsFunc(traits, func(trait string) bool { return !slices.Contains(others, trait) })
}

// compare tells the workers that are there of one another.
func compare(workers []*worker) {
	var listed []*worker
	for _, w := range workers {
		if w.self != 0 && w.slots > 0 {
			listed = append(listed, w)
		}
	}
	for _, w := range workers {
		w.like, w.there = w.self, 0
		for _, o := range listed {
			if w.there |= o.self; w.self == 0 && slices.Equal(w.traits, o.traits) {
				w.like |= o.self
			}
		}
	}
}

// keepTogether has the cases of each group avoid the workers that would not run one of them, as long as one of all is left.
func (b *backlog) keepTogether(all listers) {
	for i := range b.groups {
		var avoid listers
		for _, it := range b.groups[i].all {
			if more := avoid | it.lacks | it.marks; more != all {
				avoid = more
			}
		}
		for _, it := range b.groups[i].all {
			if (it.lacks|it.marks)&^avoid == 0 {
				it.marks |= avoid
			}
		}
	}
}
