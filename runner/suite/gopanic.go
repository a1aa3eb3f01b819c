package suite

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/process"
)

// Go says that a test has failed before it prints its panic. Where a parallel test or subtest speaks in between, Go gives the panic to
// that one. Of several that panic at once it prints only one.

// ownPanic is that of a test, as package testing passes it on, up to the end of its stack. Others may print into its first lines.
var ownPanic = regexp.MustCompile(`(?m)^panic: .*\n(?:.*\n){0,40}?goroutine \d+ .*:\ntesting\.tRunner\.func.*\n(?:.+\n)*`)

// panicWithin is how soon after the failure of a test its panic is printed.
const panicWithin = time.Second

// perhapsPanicked is the reason of a test that has failed without one, just before the panic of another.
const perhapsPanicked = "it may have panicked too: another test did just then, and Go prints only one panic\n"

// goPanics are the failures of a program whose panic may still come, and the last panic that it has printed.
type goPanics struct {
	doubts  []goDoubt // the oldest first
	now     time.Time // as Go says, so that an earlier life of this worker has decided alike
	printed []byte    // whichever tests Go has given its lines to
	stack   bool      // it has come to that
}

// goDoubt is a test that has failed, and whose verdict waits.
type goDoubt struct {
	top    string
	silent []string // it or its subtests, where no check has said why they have failed
	at     time.Time
}

// take follows the events of a program. It returns the tests that have proved not to panic.
func (p *goPanics) take(e goEvent) (cleared []string) {
	switch {
	case strings.HasPrefix(e.Output, "panic: ") && (p.printed == nil || p.stack):
		p.printed, p.stack = []byte(e.Output), false
	case e.Action == "run" && p.stack: // it was that of a child
		p.printed, p.stack = nil, false
	case p.printed != nil && len(p.printed) < dumpBytesMax && !strings.HasPrefix(e.Output, "=== "):
		p.printed, p.stack = append(p.printed, e.Output...), p.stack || strings.HasPrefix(e.Output, "goroutine ")
	}
	p.now = e.Time
	goesOn := e.Action == "run" && !strings.Contains(e.Test, "/")
	for len(p.doubts) > 0 && (goesOn || p.now.Sub(p.doubts[0].at) > panicWithin && e.Test != "" && p.printed == nil) {
		cleared, p.doubts = append(cleared, p.doubts[0].top), p.doubts[1:]
	}
	return cleared
}

// last is the last panic of a test that was printed; "" where there is none.
func (p *goPanics) last() string { return ownPanic.FindString(string(p.printed)) }

// doubt reports whether the panic of a test that ends so may still come. Beside says that other tests can speak before that.
func (p *goPanics) doubt(t *goTest, top verdict, beside bool, checked func(message string) bool) bool {
	if top.verdict != labmesh.TestFailed || !beside && len(t.forks) == 0 {
		return false
	}
	d, explained := goDoubt{top: top.name, at: p.now}, map[string]bool{}
	for _, v := range append(slices.Clip(t.subs), top) { // each comes after those within it
		if !v.verdict.Bad() {
			continue
		}
		if !explained[v.name] && !checked(v.message) {
			d.silent = append(d.silent, v.name)
		}
		for outer := range around(v.name) {
			explained[outer] = true
		}
	}
	if len(d.silent) == 0 && len(t.open) == 0 { // only a panic ends a test before its subtests
		return false
	}
	p.doubts = append(p.doubts, d)
	return true
}

// of is the test of which a panic is, among those that have failed; "" where that is not known.
func (p *goPanics) of(text string, failed []string) string {
	if at := slices.IndexFunc(failed, inStack(text)); at >= 0 {
		return failed[at]
	}
	if len(p.doubts) == 1 {
		return p.doubts[0].top
	}
	if len(failed) == 1 {
		return failed[0]
	}
	return ""
}

// inStack tells of a test whether a stack has its function.
func inStack(text string) func(top string) bool {
	return func(top string) bool {
		return strings.Contains(text, "."+top+"(") || strings.Contains(text, "."+top+".func")
	}
}

// failed are the tests that have.
func (r *goRepeats) failed(order []string) []string {
	return slices.DeleteFunc(slices.Clone(order), func(top string) bool { fine, ended := r.fine[top]; return fine || !ended })
}

// takePanic reports whether the last panic is that of a test that has failed before. It gives it to that one where its verdict waits.
func (r *goRepeats) takePanic(order []string) bool {
	text, failed := r.panics.last(), r.failed(order)
	if text == "" || len(failed) == 0 {
		return false
	}
	top := r.panics.of(text, failed)
	if v := r.heldOn(top, top); v != nil {
		var sub *verdict
		if at := slices.IndexFunc(r.panics.doubts, func(d goDoubt) bool { return d.top == top }); at >= 0 {
			if d := &r.panics.doubts[at]; len(d.silent) > 0 {
				sub, d.silent = r.heldOn(top, d.silent[len(d.silent)-1]), d.silent[:len(d.silent)-1]
			}
		}
		v.message += "\n" + text
		panicked(v, sub, goEnding(process.Exit{}, nil, text))
	}
	return true
}

// takeBack reports whether the panic that follows the failure of a test is that of another, which has failed before. It moves it there.
func (r *goRepeats) takeBack(printed *goText, top string, order []string) bool {
	text := r.panics.last()
	if inStack(text)(top) || !slices.ContainsFunc(r.failed(order), inStack(text)) || !r.takePanic(order) {
		return false
	}
	first, _, _ := strings.Cut(text, "\n")
	own, _, _ := strings.Cut(printed.String(), first)
	printed.goPrinted = goPrinted{}
	printed.add(own)
	return true
}

// died gives the failures that are still without a reason the likely one: their program has died of a panic.
func (r *goRepeats) died() {
	for _, d := range r.panics.doubts {
		for _, name := range d.silent {
			if v := r.heldOn(d.top, name); v != nil && v.verdict == labmesh.TestFailed {
				v.message = perhapsPanicked + v.message
			}
		}
	}
	r.panics.doubts = nil
}

// panicked makes a crash of the failure of a test, whose message has the panic. Sub is where that seems to come from; nil where nobody knows.
func panicked(top, sub *verdict, why string) {
	if sub != nil && sub != top && !strings.Contains(top.message, "created by testing.(*T).Run in goroutine 1\n") {
		sub.message = why + "\n" + sub.message
		why += ", in " + sub.name // suite/fault.go reads that
	}
	top.verdict, top.message = labmesh.TestCrashed, fmt.Sprintf("crashed while running %s: %s\n%s", top.name, why, top.message)
}
