package suite

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// Of a test that speaks TAP the report of Meson has the subtests alone, and not that its program crashed, bailed out or ran out
// of time. An assertion of GLib ends so. Meson prints a line for each such test.

var (
	mesonEnded  = regexp.MustCompile(`(?m)^ *(\d+/\d+) (.+?) +(FAIL|ERROR|TIMEOUT|UNEXPECTEDPASS|EXPECTEDFAIL) +([\d.]+)s *(.*)(?:\n>>> .*\n.*✀.*\n((?s).*?)\n―+$)?`)
	mesonBailed = regexp.MustCompile(`(?m)^▶ +(\d+/\d+) +(\S.*?) +ERROR *$`)
)

// mesonFailure is a test that Meson has not called passed or skipped.
type mesonFailure struct {
	junit.Result
	how   string // its program ended
	known bool   // the report has it or its subtests: else a test has printed that line
	taken bool   // a case of the report stands for it
}

type mesonFailures []mesonFailure

// readMeson reads an output of meson test; there are no failures in that of another program.
func readMeson(printed string) (all mesonFailures) {
	if !strings.Contains(printed, "meson-logs") { // the expressions are much slower
		return nil
	}
	printed = junit.Text(printed).Plain()
	bailed, told := map[string]string{}, map[string]bool{}
	for _, m := range mesonBailed.FindAllStringSubmatch(printed, -1) {
		bailed[m[1]] = m[2]
	}
	for _, m := range mesonEnded.FindAllStringSubmatch(printed, -1) {
		number, word, how, log := m[1], m[3], m[5], m[6]
		if told[number+m[2]] { // the summary has it again
			continue
		}
		told[number+m[2]] = true
		t, why := junit.Result{Name: m[2], Verdict: labmesh.TestFailed}, bailed[number]
		t.Seconds, _ = strconv.ParseFloat(m[4], 64)
		switch {
		case word == "EXPECTEDFAIL":
			t.Verdict = labmesh.TestXFailed
		case word == "TIMEOUT":
			t.Verdict = labmesh.TestTimeout
		case why == "" && strings.HasPrefix(how, "killed by signal"):
			t.Verdict = labmesh.TestCrashed
		default:
			why = cmp.Or(why, firstComplaint(log))
		}
		t.Message = strings.TrimSpace(why + "\n" + strings.TrimSuffix("Meson says "+word+", "+how, ", ") + "\n" + log)
		all = append(all, mesonFailure{Result: t, how: how})
	}
	return all
}

// take notes a case of the report, and adds what that lacks: a reason, a signal, that its test should fail, or that it ran out of time,
// which Meson 1.0 calls passed.
func (all mesonFailures) take(t *junit.Result) {
	const rounded = 0.01 // seconds
	for i := range all {
		f, itself := &all[i], t.Name == all[i].Name
		if !itself && !strings.HasSuffix(t.Class, "."+f.Name) {
			continue
		}
		f.known = true
		switch {
		case f.Verdict == labmesh.TestXFailed && t.Verdict.Bad() && !itself:
			t.Verdict = f.Verdict
		case f.taken || !f.Verdict.Bad():
		case itself && f.Verdict == labmesh.TestTimeout && t.Seconds >= f.Seconds-rounded:
			f.taken, t.Verdict, t.Message = true, f.Verdict, f.Message
			return
		case itself && f.Verdict == labmesh.TestCrashed && t.Verdict.Bad():
			f.taken, t.Message = true, strings.TrimSpace(f.how+"\n"+t.Message)
			return
		case t.Verdict.Bad() && (itself || f.Verdict == labmesh.TestFailed || strings.Contains(f.Message, " SIGABRT")): // GLib aborts after a failure
			f.taken, t.Message = true, cmp.Or(t.Message, f.Message)
			return
		}
	}
}

// unreported are the failures for which the report has no bad case.
func (all mesonFailures) unreported() (cases []junit.Result) {
	for _, f := range all {
		if f.known && !f.taken && f.Verdict.Bad() {
			cases = append(cases, f.Result)
		}
	}
	return cases
}
