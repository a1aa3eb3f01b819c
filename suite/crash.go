package suite

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

var (
	// crashedStack is that of the goroutine or thread that has died.
	crashedStack = regexp.MustCompile(`\n(?:goroutine \d+ .*\[(?:running|syscall).*|Current thread .*)(?:\n.+)+`)
	// ownFrame is a frame of the project, of Go or of Python. Other files have absolute paths, or are made up.
	ownFrame = regexp.MustCompile(`\n\t([^\s/_<]\S*\.go:\d+)|\n  File "([^/<"][^"]*)", line (\d+) in `)
)

// crash is how a test of Go or Python has died.
type crash struct {
	what    string // the reason, without the subtest
	site    string // the innermost line of the project; "" where the message has none
	subtest string // of Go, in which it was; mostly ""
}

// crashOf reads a result with its reason. It is zero for one that is no crash, or of a command.
func crashOf(r *Result, reason string) (c crash) {
	if r.Verdict != labmesh.TestCrashed || r.Last().Framework == "junit" {
		return c
	}
	what, sub, within := strings.Cut(reason, ", in "+r.Case.Name+"/")
	if c.what = what; within {
		c.subtest = r.Case.Name + "/" + sub
	}
	stack := crashedStack.FindString(r.Last().Message)
	stack = stack[max(strings.LastIndex(stack, "\npanic("), 0):] // above it are those that have passed it on
	if m := ownFrame.FindStringSubmatch(stack); m != nil {
		c.site = cmp.Or(m[1], m[2]+":"+m[3])
	}
	return c
}

// reason has the site, and the subtest unless it is to stand for other tests too.
func (c crash) reason(shared bool) string {
	text := c.what + " (" + c.site + ")"
	if c.subtest != "" && !shared {
		text += ", in " + c.subtest
	}
	return text
}

// cause is the same for tests that the same line has ended in the same way.
func (c crash) cause(r *Result) string {
	return chance.ReplaceAllString(strings.NewReplacer(r.Case.ID, "", r.Case.Name, "").Replace(c.what), "#") + "\n" + c.site
}

// panicked are the subtests of Go for which the crash of their test stands: it names them, and has the stack.
func panicked(results []Result, which func(*Result) bool) map[estimate.Work]bool {
	subs := map[estimate.Work]bool{}
	for i := range results {
		if r := &results[i]; r.Verdict == labmesh.TestCrashed && which(r) {
			line, _, _ := strings.Cut(r.Last().Message, "\n")
			if sub := crashOf(r, line).subtest; sub != "" {
				subs[work(r.Case.File, sub, "")] = true
			}
		}
	}
	return subs
}
