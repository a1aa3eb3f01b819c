package suite

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

var (
	stackBegins = regexp.MustCompile(`\n(goroutine \d+ |(Current thread|Thread) 0x)`)
	// ginkgoSpec ends the stack of a spec, and goWaits is in that of a test which only waits for a subtest or for its turn.
	ginkgoSpec = regexp.MustCompile(`\ncreated by \S+/ginkgo/\S+\.runNode\n`)
	goWaits    = regexp.MustCompile(`\ntesting\.\(\*T\)\.(Run|Parallel)\(`)
	// Frames that may be of the project. Other files have absolute paths, a version, or are made up.
	goFrame     = regexp.MustCompile(`\n(\S.*)\n\t([^\s/_<][^\s@]*\.go):(\d+)`)
	pythonFrame = regexp.MustCompile(`\n  File "([^/<"][^"]*)", line (\d+) in `)
)

// TellingStack is the stack of the thread that has crashed, or in which a test hangs, and what its message has before all stacks.
// The stack is "" where it has none.
func TellingStack(message, test string, v labmesh.TestVerdict) (before, stack string) {
	first := stackBegins.FindStringIndex(message)
	if first == nil {
		return message, ""
	}
	before, function := message[:first[0]], test[strings.LastIndexByte(test, ':')+1:]
	stacks := strings.Split(message[first[0]+1:], "\n\n")
	hangs := v == labmesh.TestTimeout || strings.Contains(before, "all goroutines are asleep")
	own := slices.IndexFunc(stacks, func(stack string) bool {
		return strings.HasPrefix(stack, "Current thread") || hangs && strings.Contains(stack, function) && !goWaits.MatchString(stack)
	})
	if spec := slices.IndexFunc(stacks, ginkgoSpec.MatchString); spec >= 0 && hangs {
		own = spec
	}
	return before, stacks[max(own, 0)]
}

// crash is how a test of Go or Python has died, or was ended.
type crash struct {
	what    string // the reason, without the subtest
	site    string // the innermost line of the project; "" where the message has none
	subtest string // of Go, in which it was; mostly ""
}

// crashOf reads a result with its reason. It is zero for one that has neither crashed nor hung, or is of a command.
func crashOf(r *Result, reason string) (c crash) {
	if r.Verdict != labmesh.TestCrashed && r.Verdict != labmesh.TestTimeout || r.Last().Framework == "junit" {
		return c
	}
	what, sub, within := strings.Cut(reason, ", in "+r.Case.Name+"/")
	if c.what = what; within {
		c.subtest = r.Case.Name + "/" + sub
	}
	_, stack := TellingStack(r.Last().Message, r.Case.Name, r.Verdict)
	c.site = siteOf(stack)
	return c
}

// siteOf is the innermost line of the project in a stack; "" where it has none.
func siteOf(stack string) string {
	if m := pythonFrame.FindStringSubmatch(stack); m != nil {
		return m[1] + ":" + m[2]
	}
	stack = stack[max(strings.LastIndex(stack, "\npanic("), 0):] // above it are those that have passed it on
	for _, m := range goFrame.FindAllStringSubmatch(stack, -1) {
		function, file := m[1], m[2]
		top, _, _ := strings.Cut(file, "/")
		ofRuntime := top == "runtime" || strings.HasPrefix(function, "runtime.") // under -trimpath, files of Go have no absolute path
		if standard := !strings.Contains(top, ".") && strings.HasPrefix(function, path.Dir(file)+"."); !standard && !ofRuntime {
			return file + ":" + m[3]
		}
	}
	return ""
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
