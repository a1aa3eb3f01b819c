package suite

import (
	"cmp"
	"strings"
	"time"

	"github.com/labmesh/labmesh/output"
)

// failureEnds is the line with which plugin/labmesh_result.py ends a failure that it prints.
var failureEnds = strings.Repeat("-", 70) + "\n"

// remains are what tells of a test that has ended its interpreter, or hangs.
type remains struct {
	stacks string // as faulthandler writes them
	captured
}

// where says what the test was at. Neither a retry nor its quarantine excuses what went wrong as a fixture of others was torn down.
func (r remains) where(tornDown string) string {
	at := strings.TrimPrefix(r.stacks+r.sections(), "\n")
	if tornDown == "" {
		return at
	}
	return "in teardown: " + tornDown + "\n" + at
}

// offsets are a place in each stream of the log.
type offsets struct{ stdout, stderr int64 }

// testOutput follows where the output of the test at hand begins at the earliest. Events and output come by different ways,
// so that is up to two looks before its start.
type testOutput struct {
	c                    *pyChunk
	from, before, newest offsets
	waited               bool // since the last look
}

func newTestOutput(c *pyChunk) testOutput {
	o := testOutput{c: c}
	o.look()
	o.from, o.before = o.newest, o.newest
	return o
}

func (o *testOutput) look() {
	o.waited = false
	o.before, o.newest = o.newest, offsets{o.c.a.Output.Size(output.Stdout), o.c.a.Output.Size(output.Stderr)}
}

func (o *testOutput) testBegins() { o.from = o.before }

// await waits a moment where nothing of a failure is in the log yet, which begins there at from: what was printed before a verdict
// may arrive after it. One wait does for all events of a look.
func (o *testOutput) await(from int64) {
	for n := 0; n < 10 && !o.waited && o.c.printed() <= from; n++ {
		time.Sleep(5 * time.Millisecond)
	}
	o.waited = o.waited || o.c.printed() <= from
}

// stdout is what the test and its framework have written there.
func (o *testOutput) stdout() string {
	return o.c.printedSince(output.Stdout, o.from.stdout, capturedRead)
}

// uncaptured is what the test has written to the stderr of its interpreter.
func (o *testOutput) uncaptured() string {
	parts := strings.Split(o.c.printedSince(output.Stderr, o.from.stderr, capturedRead), failureEnds)
	return strings.TrimSpace(parts[len(parts)-1])
}

// remains reads those of the test, whose interpreter writes its stacks to a file.
func (o *testOutput) remains(stack string) remains {
	r := remains{o.c.stackText(stack), readCaptured(o.c.chunk, stack)}
	r.stderr = cmp.Or(r.stderr, o.uncaptured())
	if o.c.conf.Framework == Unittest { // pytest writes there itself
		r.stdout = strings.TrimSpace(o.stdout())
	}
	return r
}
