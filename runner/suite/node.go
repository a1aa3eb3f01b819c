package suite

import (
	"cmp"
	"html"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

// The report of Node's runner has no place for what is wrong with a file, with a group or its hooks, or with a test that has
// subtests. Its reporter spec prints that.

// Lines of Node's runner: how a test ended, and what a program that it ran was ended by.
var (
	nodeEnded  = regexp.MustCompile(`^\s*[✔✖﹣▶] `)
	nodeRaised = regexp.MustCompile(`(?m)^\W*((?:\w+ )?\w*(?:Error|Exception)\b.*: .+)$`)
	nodeSignal = regexp.MustCompile(`\bsignal: '(SIG\w+)'`) // in its report
)

// fileSays is what the program of a test file printed that failed as a whole, with the reason first: Node runs each file as a
// program, and its report says no more than that one failed, and of which signal.
func (c *commandOutput) fileSays(t junit.Result) string {
	const within = 1 << 20
	var said strings.Builder
	for line := range strings.Lines(c.endOf(output.Stdout, within)) {
		switch {
		case !nodeEnded.MatchString(line):
			said.WriteString(line)
			continue
		case !strings.Contains(line, t.Name+" "):
			said.Reset()
			continue
		}
		text := strings.TrimSpace(said.String())
		return cmp.Or(strings.TrimSpace(nodeEnding(text, t.Message)+"\n"+text), c.mentions(t.Name))
	}
	return ""
}

// nodeEnding is why the program of a file has failed, by what it printed and what the report says.
func nodeEnding(printed, reported string) string {
	if signal := nodeSignal.FindStringSubmatch(reported); signal != nil {
		why, _ := fatalDump(printed)
		return "it crashed: " + signal[1] + afterColon(cmp.Or(nativeReason(printed), why))
	}
	if thrown, _, _ := strings.Cut(fromFatalError(printed), "\n"); thrown != "" {
		return thrown
	}
	if raised := nodeRaised.FindStringSubmatch(printed); raised != nil {
		return raised[1]
	}
	return printed[strings.LastIndexByte(printed, '\n')+1:]
}

// nodeLate is how Node says that something was thrown after its test had ended, with the place of the test where that is known.
var nodeLate = regexp.MustCompile(`(?m)^\s*ℹ ((?:Error|Warning): (?:.* at (.+):\d+:\d+ |.*)generated asynchronous activity after the test ended.*)$`)

// lateErrors has a failure for each file of which Node says so. Its report has one only where no test of the file has failed.
func (c *commandRun) lateErrors(printed string) (all []junit.Result) {
	if !strings.Contains(printed, "asynchronous activity") { // the expression is much slower
		return nil
	}
	for _, m := range nodeLate.FindAllStringSubmatch(junit.Text(printed).Plain(), -1) {
		file := c.fileOf(junit.Result{File: m[2], Suite: c.name})
		if !slices.ContainsFunc(all, func(t junit.Result) bool { return t.File == file }) {
			all = append(all, junit.Result{File: file, Class: "test", Name: file, Verdict: labmesh.TestFailed, Message: m[1]})
		}
	}
	return all
}

const (
	nodeFileFailed = "test failed"                                             // all that the report says of a file whose program has failed
	nodeFailing    = "✖ failing tests:"                                        // begins the list that ends the output
	nodeCancelled  = "test did not finish before its parent and was cancelled" // all that Node says of a test in a group that failed
)

var (
	nodeEntry = regexp.MustCompile(`\A(.+):\d+:\d+\n(\S) (.*)\n`)
	nodeTitle = regexp.MustCompile(`^(.*) \([\d.]+ms\)( # .*)?$`)
)

// nodeFailure is an entry of that list. A group comes after its tests.
type nodeFailure struct {
	file, name, text string
	counts           bool // it has run, and is neither skipped, cancelled nor expected to fail
	taken            bool // a case of the report stands for it
}

type nodeFailures []nodeFailure

// readNode reads the list at the end of an output; there is none in that of another program.
func readNode(printed string) (all nodeFailures) {
	at := strings.LastIndex(printed, nodeFailing)
	if at < 0 {
		return nil
	}
	for _, entry := range strings.Split(junit.Text(printed[at:]).Plain()+"\n", "\ntest at ")[1:] {
		m := nodeEntry.FindStringSubmatch(entry)
		if m == nil {
			continue
		}
		f := nodeFailure{file: m[1], name: m[3], text: junit.NodeError(entry[len(m[0]):])}
		if title := nodeTitle.FindStringSubmatch(f.name); title != nil {
			f.name, f.counts = title[1], m[2] == "✖" && title[2] == "" && !f.cancelled()
		}
		all = append(all, f)
	}
	return all
}

func (f nodeFailure) cancelled() bool { return f.text == "'"+nodeCancelled+"'" }

// called reports whether the report has this name for it. Some versions escape quotes twice.
func (f nodeFailure) called(name string) bool {
	return strings.TrimSpace(html.UnescapeString(f.name)) == strings.TrimSpace(html.UnescapeString(name))
}

// take notes that the report has a bad case. Of one that was cancelled it returns the failure of the group that has caused that.
func (all nodeFailures) take(t junit.Result) (cause string) {
	at := slices.IndexFunc(all, func(f nodeFailure) bool { return !f.taken && (f.counts || f.cancelled()) && f.called(t.Name) })
	if at < 0 { // a name with control characters, or a very long one, is another there
		at = slices.IndexFunc(all, func(f nodeFailure) bool { return !f.taken && f.counts && f.text == t.Message })
	}
	if at < 0 {
		return ""
	}
	if all[at].taken = true; !all[at].cancelled() {
		return ""
	}
	within := false // a group that has only not waited for its tests is not listed
	for i := at + 1; i < len(all); i++ {
		if within = within || all[i].called(t.Suite); all[i].cancelled() {
			continue
		}
		if !within {
			break
		}
		all[i].taken = true
		return all[i].text
	}
	return ""
}

// unreported are the failures for which the report has no case.
func (all nodeFailures) unreported() (cases []junit.Result) {
	for _, f := range all {
		if f.counts && !f.taken {
			cases = append(cases, junit.Result{File: f.file, Name: f.name, Verdict: labmesh.TestFailed, Message: f.text})
		}
	}
	return cases
}
