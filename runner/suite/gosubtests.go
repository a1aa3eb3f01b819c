package suite

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// goTest is a test at the top of a package that has begun.
type goTest struct {
	began  time.Time     // or went on among the parallel ones, as Go says
	since  time.Time     // when it was last looked at
	spent  time.Duration // of its timeout
	told   bool          // the supervisor has written that it ran past its timeout
	paused bool
	from   int64 // where its output begins in the log
	texts  map[string]*goText
	failed string          // the test or subtest whose failure was said last
	spoke  string          // the one that Go has given the last line to
	panics bool            // its program panicked in it
	subs   []verdict       // of its subtests
	open   map[string]bool // subtests that run now
	forks  map[string]bool // the test and subtests that have parallel subtests within them
	forked time.Time       // when its first parallel subtest went on

	attributes map[string][]junit.Property // of the test and of subtests that have not ended

	namesake bool // it stands for two, of the packages a and a_test: the second began while the first was paused
	resumed  bool // the parallel tests have begun
}

// goTests are those that have not ended, by their names.
type goTests map[string]*goTest

// runBesides reports whether another test than that one runs. With "" any counts.
func (all goTests) runBesides(top string) bool {
	for name, t := range all {
		if name != top && !t.paused {
			return true
		}
	}
	return false
}

// follow takes an event of a subtest.
func (t *goTest) follow(e goEvent) {
	switch e.Action {
	case "run", "cont":
		t.open[e.Test] = true
	case "pause", "pass", "fail", "skip":
		delete(t.open, e.Test)
	}
	if e.Action == "pause" {
		for name := range around(e.Test) {
			t.forks[name] = true
		}
	}
}

// attribute takes what the test or a subtest says of itself by t.Attr.
func (t *goTest) attribute(e goEvent) {
	if t.attributes == nil {
		t.attributes = map[string][]junit.Property{}
	}
	if len(t.attributes[e.Test]) < junit.PropertiesMax {
		t.attributes[e.Test] = append(t.attributes[e.Test], junit.Property{Name: junit.Text(e.Key), Value: junit.Text(e.Value)})
	}
}

// around are the names of all that a subtest may be in.
func around(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for at := range len(name) {
			if name[at] == '/' && !yield(name[:at]) {
				return
			}
		}
	}
}

// waits reports whether the test seems to do nothing but wait for a turn: for its parallel subtests, or to go on after them.
func (t *goTest) waits(top string) bool {
	for name := range t.open {
		if !t.forks[name] {
			return false
		}
	}
	return t.forks[top]
}

// count adds the time since the last look, unless the test has waited, and returns how much it has spent.
func (t *goTest) count(now time.Time, waited bool) time.Duration {
	if !waited && !t.since.IsZero() {
		t.spent += now.Sub(t.since)
	}
	t.since = now
	return t.spent
}

// within names the innermost subtests that run, for the end of a sentence; "" where none do, or too many to tell anything.
func (t *goTest) within(last *goReported) string {
	const most = 4
	inner := maps.Clone(t.open)
	for name := range t.open {
		if last.awaits(name) {
			delete(inner, name)
			continue
		}
		for outer := range around(name) {
			delete(inner, outer)
		}
	}
	if len(inner) == 0 || len(inner) > most {
		return ""
	}
	return ", in " + strings.Join(slices.Sorted(maps.Keys(inner)), " or ")
}

// took is how long a test took that ends with e. Go's own time for it leaves out its parallel subtests, which wait for it to return.
func (t *goTest) took(e goEvent) float64 {
	if t.forked.IsZero() {
		return e.Elapsed
	}
	subs := 0.0
	for _, sub := range t.subs {
		subs += sub.seconds
	}
	return max(e.Elapsed, min(e.Time.Sub(t.forked).Seconds(), subs)) // they may have waited for those of other tests
}

// text is what the test and its subtests printed, in the order of their names.
func (t *goTest) text() string {
	var all strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t.texts)) {
		all.WriteString(t.texts[name].String())
	}
	return all.String()
}

// ofDeath is the same where their program has died. Its last words come last, and then the report of its death.
func (t *goTest) ofDeath(secrets map[string]string) string {
	var others, last, reports strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t.texts)) {
		switch k := t.texts[name]; {
		case k.stacks:
			reports.WriteString(k.ofDeath(secrets))
		case name == t.spoke:
			last.WriteString(k.String())
		default:
			others.WriteString(k.String())
		}
	}
	return others.String() + last.String() + reports.String()
}

// panicked is the subtest that a panic of the test seems to come from, or nil. Go ends it and then those around it, and prints
// the panic after the last.
func (t *goTest) panicked(top string) (sub *verdict) {
	for i := len(t.subs) - 1; i >= 0 && t.subs[i].verdict.Bad() && strings.HasPrefix(t.subs[i].name, top+"/"); i-- {
		sub, top = &t.subs[i], t.subs[i].name
	}
	return sub
}

// examplePanics reports whether a failure is that of an example that says nothing of its output. Go prints the panic after its end.
func (t *goTest) examplePanics(name string) bool {
	return goNamed(name, "Example") && failLine.MatchString(t.text())
}

// withoutStaged leaves out failures that a test which did not fail has within it: Go fails the test around a subtest that fails.
// They are of tests that it ran on purpose, as libraries do that test how they report failures.
func withoutStaged(subs []verdict, top verdict) []verdict {
	if top.verdict.Bad() {
		return subs
	}
	return slices.DeleteFunc(subs, func(v verdict) bool { return v.verdict.Bad() })
}

// goWanted has the ids of the cases that a program is to run, by their names. A subtest runs by itself.
type goWanted map[string]string

// of is the name of the case for which a test at the top runs: its own, or that of a subtest; "" where there is none.
func (w goWanted) of(top string) string {
	if w[top] != "" {
		return top
	}
	if len(w) == 1 {
		for name := range w {
			if strings.HasPrefix(name, top+"/") {
				return name
			}
		}
	}
	return ""
}

// narrowed is the verdict on the one subtest that was asked for, and those that go with it: of its own subtests, and of the test
// around it where that alone has failed. The verdict is zero where the test has no such subtest.
func narrowed(name string, subs []verdict, top verdict) (others []verdict, own verdict) {
	for _, sub := range subs {
		switch {
		case sub.name == name:
			own = sub
		case strings.HasPrefix(sub.name, name+"/"):
			others = append(others, sub)
		case sub.verdict == labmesh.TestSkipped && top.verdict == labmesh.TestPassed && strings.HasPrefix(name, sub.name+"/"):
			top = sub
		case sub.verdict.Bad(): // between the two
			top.message = strings.TrimSpace(top.message + "\n" + sub.message)
		}
	}
	switch {
	case own.name == "" && (top.verdict != labmesh.TestPassed || len(others) > 0):
		own = top
		own.name = name
	case own.verdict.Bad():
		own.message = strings.TrimSpace(own.message + "\n" + top.message) // which has the stack of a panic
	case top.verdict.Bad():
		others = append(others, top)
	}
	return others, own
}
