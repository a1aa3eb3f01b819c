package suite

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/process"
)

// Limits on the stacks of a program that hangs. The log has all of them.
const (
	dumpBytesMax = 8 << 20
	stacksMax    = 4
	stackLeast   = 500 // bytes that each has
)

// errQuit has a test program print its goroutines as it ends. Go itself outlives the signal, and passes that on.
var errQuit = process.InterruptError{Why: errKilled, Signal: syscall.SIGQUIT, Within: 2 * time.Second}

var (
	goroutineLine = regexp.MustCompile(`^(goroutine \d+ )(?:gp=.*? )?(\[.*[\]}]:)\n`) // labels come last from Go 1.27 on
	// goFrame is a function and its place, without arguments and addresses.
	goFrame = regexp.MustCompile(`(?m)^(\S.*?)(?:\([^()\n]*\)| in goroutine \d+)?\n\t(.+:\d+)`)
	goOwn   = regexp.MustCompile(`^(created by )?(runtime\.|internal/|testing\.|main\.main$)`)
)

// goHang is a program that has run out of time. Its verdict waits for its stacks.
type goHang struct {
	test    string // at the top; "" where none ran
	verdict verdict
	dump    strings.Builder
}

// add takes what the program has printed since.
func (h *goHang) add(output string) {
	if h.dump.Len() < dumpBytesMax {
		h.dump.WriteString(output)
	}
}

// roomAfter is how many bytes a message has for stacks after a text. Where it is cut, its last two thirds stay.
func roomAfter(text string) int { return max(wholeWithin-len(text), labmesh.CaseMessageBytesMax/2) }

// telling are the stacks of a program that hangs which say most: of a test, of others that run, then of other code in test files.
// Tests that wait for their turn are left out. They have about so many bytes.
func telling(dump, test string, room int) string {
	var own, tests, others []string
	seen := map[string]bool{}
	for block := range strings.SplitSeq(dump, "\n\n") {
		head := goroutineLine.FindStringSubmatch(block)
		if head == nil || strings.Contains(block, "\ntesting.(*T).Parallel(") || strings.Contains(block, "\ntesting.(*T).Run(") {
			continue
		}
		frames := framesOf(block)
		if frames == "" || seen[frames] {
			continue
		}
		seen[frames] = true
		runs := strings.Contains(block, "\ntesting.tRunner(")
		named := strings.Contains(frames, "."+test+"\n") || strings.Contains(frames, "."+test+".func")
		switch stack := head[1] + head[2] + frames; {
		case runs && named, head[1] == "goroutine 1 " && !strings.Contains(block, "\ntesting.runTests("):
			own = append(own, stack)
		case runs && head[1] != "goroutine 1 ":
			tests = append(tests, stack)
		case strings.Contains(frames, "_test.go:"):
			others = append(others, stack)
		}
	}
	all := slices.Concat(own, tests, others)
	all = all[:min(len(all), stacksMax)]
	for i := range all { // each has what the others leave, or half of the room that is left
		all[i] = endsOf(all[i], max(room-len(strings.Join(all[i+1:], "")), room/2, stackLeast), 2)
		room -= len(all[i])
	}
	return strings.Join(all, "\n\n")
}

// framesOf are the calls in the stack of a goroutine, without those of the runtime and of package testing, and without what the
// standard library does within the innermost call to it.
func framesOf(stack string) string {
	frames := slices.DeleteFunc(goFrame.FindAllStringSubmatch(stack, -1), func(m []string) bool { return goOwn.MatchString(m[1]) })
	first := slices.IndexFunc(frames, func(m []string) bool {
		pkg, _, _ := strings.Cut(m[1], ".")
		return !strings.Contains(m[2], "/src/"+pkg+"/")
	})
	var text strings.Builder
	for _, m := range frames[max(first-1, 0):] {
		text.WriteString("\n" + m[1] + "\n\t" + m[2])
	}
	return text.String()
}
