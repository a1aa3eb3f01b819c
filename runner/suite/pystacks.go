package suite

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Bytes that a message has of the stacks of an interpreter, and of one.
const stacksKept, stackKept = 3000, 2200

// soleStack begins that of the thread which has crashed, in a Python without the GIL.
const soleStack = "<Cannot show all threads while the GIL is disabled>\nStack (most recent call first):"

var (
	dumpBegins     = regexp.MustCompile(`(?m)^(?:Timeout \(.*\)!|Fatal Python error: .*)\n+`)
	frameworkFrame = regexp.MustCompile(`(?m)^.*(?:/_pytest/|/pluggy/|/` + ownDir + `/|<labmesh_hook>).*\n`)
)

// stackText is what faulthandler wrote, as a message has it.
func (c *pyChunk) stackText(file string) string {
	f, err := c.a.OpenShared(file, os.O_RDONLY)
	if err != nil {
		return ""
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, fileBytesMax))
	if err != nil {
		return ""
	}
	return c.stacks(string(data))
}

// stacks is the last dump of faulthandler in a text, without the frames of the framework. The thread that has crashed comes first,
// then the one of the test, then as many others as there is room for.
func (c *pyChunk) stacks(text string) string {
	head := ""
	if dumps := dumpBegins.FindAllStringIndex(text, -1); dumps != nil {
		last := dumps[len(dumps)-1]
		head, text = text[last[0]:last[1]], text[last[1]:]
	}
	text = strings.Replace(text, soleStack, "Current thread 0x0 (most recent call first):", 1)
	threads := strings.Split(strings.TrimSpace(text), "\n\n")
	main := ""
	for _, stack := range threads { // the newest thread is first
		if strings.HasPrefix(stack, "Thread ") || strings.HasPrefix(stack, "Current thread ") {
			main = stack
		}
	}
	rank := func(stack string) int {
		switch {
		case strings.HasPrefix(stack, "Current thread"): // with that of C, which follows
			return 0
		case frameworkFrame.MatchString(stack + "\n"):
			return 1
		case stack == main: // faulthandler lists 100 frames, and those of the framework may be below
			return 2
		}
		return 3
	}
	slices.SortStableFunc(threads, func(a, b string) int { return rank(a) - rank(b) })
	kept := head
	for i, stack := range threads {
		stack = endsOf(c.dir.fromRoot(frameworkFrame.ReplaceAllString(stack+"\n", "")), stackKept, outerLines)
		if i > 0 && len(kept)+len(stack) > stacksKept {
			return kept + fmt.Sprintf("[labmesh: %d more left out]", len(threads)-i)
		}
		kept += stack + "\n"
	}
	return strings.TrimSpace(kept)
}
