package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/term"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/report"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Limits on what is printed of a suite.
const (
	failuresPrinted = 50 // with all that they say
	namesPrinted    = 50
	namesOfFault    = 3   // of the tests that show the same
	linesPrinted    = 500 // in the list at the end
	reasonLeast     = 24  // columns that a reason needs beside the name of its test
)

// report prints what came of a suite: on stdout, as text or as JSON.
func (r *testRun) report(rep *suiterun.Report, ok bool, files []brought, covered *goCovered, warnings []string) error {
	a, f, p := r.a, r.f, &r.p
	if a.json {
		out := suiteJSON(rep)
		out.OK, out.Artifacts, out.Coverage, out.Warnings = ok, files, covered.percent(), warnings
		return a.printJSON(out)
	}
	page := page{a: a, rep: rep, inOne: f.shards == "1", width: columns(a.out), hints: newHinter(&f.ship, r.stays)}
	page.hints.has, page.hints.finds, page.hints.brings = r.here, r.finds, len(f.artifacts) > 0
	page.hints.has.there, page.hints.sent = rep.Had, p.Sent()
	bad := suite.Faults(rep.Results, (*suite.Result).Bad)
	broken := suite.Uncollected(rep.Errors)
	page.details(bad)
	page.parted(bad)
	page.crowded(bad)
	page.partial(bad)
	page.partialCommand(bad)
	page.undiscovered(p, slices.Concat(bad, broken))
	page.uncollected(slices.DeleteFunc(slices.Clone(broken), func(f suite.Fault) bool { // it is there already
		return f.Reason != "" && slices.ContainsFunc(bad, func(other suite.Fault) bool { return other.Reason == f.Reason })
	}))
	if len(p.Ship) > 0 && missesFiles(rep) {
		sent := slices.DeleteFunc(p.Sent(), func(name string) bool { return within(name, f.ship.leftOut) })
		fmt.Fprintf(&page, "Only %s went to the workers, as this is no git work tree: `--bundle .` takes all of this directory along.\n", shorten(strings.Join(sent, ", "), 3*cellCharsMax))
	}
	for _, line := range page.hints.ofSkips(rep.Results) {
		page.advise(line)
	}
	page.names("flaky: it passed after it had failed", func(r *suite.Result) bool { return r.Flaky })
	page.names("in quarantine, not counted", func(r *suite.Result) bool { return r.Verdict.Bad() && r.Case.Quarantined })
	page.slowest(f.durations)
	if rep.Framework == suiterun.Go {
		page.packages(p.Imports(), covered)
	}
	var listed []suite.Fault
	for _, v := range f.shown {
		listed = append(listed, suite.Faults(rep.Results, func(r *suite.Result) bool { return r.Verdict == v })...)
	}
	page.list(slices.Concat(listed, broken, bad), warnings)
	if covered != nil {
		page.line(covered.String())
	}
	page.line(suiteSummary(a, rep))
	_, err := fmt.Fprint(a.out, page.String())
	return err
}

// page is what is printed of a suite at its end.
type page struct {
	strings.Builder
	a     *app
	rep   *suiterun.Report
	width int  // of the terminal; 0 where it is none
	inOne bool // the suite was to run in one piece
	hints *hinter
}

func (p *page) line(text string) {
	p.WriteString(text)
	p.WriteByte('\n')
}

// columns is how wide a terminal is, 0 for anything else.
func columns(w any) int {
	if l, ok := w.(*lockedWriter); ok {
		w = l.w
	}
	if f, ok := w.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil {
			return width
		}
	}
	return 0
}

// details prints each fault with all that its first test says.
func (p *page) details(faults []suite.Fault) {
	for i, f := range faults {
		if i == failuresPrinted {
			p.line(fmt.Sprintf("… and %d more failures: --junit or --json has them all", len(faults)-i))
			return
		}
		first := f.Cases[0]
		last := first.Last()
		where := orElse(p.rep.Workers[last.Worker].Hostname, string(last.Worker))
		tries, more := "", ""
		if len(first.Runs) > 1 {
			tries = fmt.Sprintf(", %d tries", len(first.Runs))
		}
		if n := len(f.Cases) - 1; n > 0 {
			more = fmt.Sprintf(" and %s that say the same", english.Plural(n, "other", "others"))
		}
		p.line(p.a.paint(p.a.out, bold, fmt.Sprintf("--- %s%s: %s (%.2fs on %s%s; labmesh logs %s)", printable(first.Case.ID), more, first.Verdict, last.Seconds, printable(where), tries, last.Task)))
		if text := strings.TrimSpace(last.Message); text != "" {
			p.line(report.Excerpt(harmless(text), first.Case.Name, last.Verdict))
		}
		if files := attachments(last); p.hints.brings && len(files) > 0 {
			p.line("attached: " + printable(strings.Join(files, ", ")))
		}
		p.hint(last.Message)
		for _, line := range p.hints.ofWritten(last) {
			p.advise(line)
		}
	}
}

func (p *page) advise(text string) { p.line(p.a.paint(p.a.out, yellow, "hint: ") + text) }

// hint says below a failure what would help.
func (p *page) hint(message string) {
	for _, line := range p.hints.of(message) {
		p.advise(line)
	}
}

// uncollected prints why files could not be collected.
func (p *page) uncollected(faults []suite.Fault) {
	for i, f := range faults {
		if i == failuresPrinted {
			p.line(fmt.Sprintf("… and %d more that could not be collected", len(faults)-i))
			return
		}
		first, more := f.Cases[0], ""
		if n := len(f.Cases) - 1; n > 0 {
			more = " and " + english.Plural(n, "other", "others")
		}
		p.line(p.a.paint(p.a.out, bold, fmt.Sprintf("--- %s%s: its tests could not be collected", printable(orElse(first.Case.ID, "the suite")), more)))
		p.line(report.LastLines(harmless(strings.TrimSpace(first.Last().Message)), report.FailureLines))
		p.hint(first.Last().Message)
	}
}

// called is the word for several cases: those that could not be collected are no tests.
func (p *page) called(cases []*suite.Result) string {
	switch {
	case slices.ContainsFunc(cases, func(r *suite.Result) bool { return r.Case.ID != r.Case.File }):
		return "tests"
	case p.rep.Framework == suiterun.Go:
		return "packages"
	}
	return "files"
}

// list prints warnings, and faults in a line each: how it ended, which test, and the reason.
func (p *page) list(faults []suite.Fault, warnings []string) {
	if p.Len() > 0 && len(faults)+len(warnings) > 0 {
		p.line("")
	}
	for _, w := range warnings {
		p.line(p.a.paint(p.a.out, yellow, "WARNING") + " " + printable(w))
	}
	for i, f := range faults {
		if i == linesPrinted {
			p.line(fmt.Sprintf("… and %d more: --junit or --json has them all", len(faults)-i))
			return
		}
		verdict := f.Cases[0].Verdict
		word, colour := strings.ToUpper(string(verdict)), yellow
		if verdict.Bad() {
			colour = red
		}
		name, names := printable(orElse(f.Cases[0].Case.ID, "the suite")), ""
		if n := len(f.Cases); n > 1 {
			var first []string
			for _, r := range f.Cases[:min(n, namesOfFault)] {
				first = append(first, printable(r.Case.ID))
			}
			if name, names = fmt.Sprintf("%d %s", n, p.called(f.Cases)), strings.Join(first, ", "); n > namesOfFault {
				names += fmt.Sprintf(" and %d more", n-namesOfFault)
			}
		}
		reason, lead := printable(f.Reason), word+" "+name
		for _, at := range []string{f.Cases[0].Case.ID, f.Cases[0].Case.Name} {
			reason = strings.TrimPrefix(reason, "crashed while running "+printable(at)+": ")
		}
		switch {
		case reason == "":
		case p.width > 0 && len([]rune(lead))+reasonLeast > p.width:
			reason = "\n  " + shortenTo(reason, p.width-2)
		case p.width > 0:
			reason = " - " + shortenTo(reason, p.width-len([]rune(lead))-3)
		default:
			reason = " - " + reason
		}
		p.line(p.a.paint(p.a.out, colour, word) + " " + name + reason)
		if names != "" {
			p.line("  " + shortenTo(names, p.width-2))
		}
	}
}

// shortenTo is s in so many columns; in all that it takes where there are none.
func shortenTo(s string, width int) string {
	if width <= 0 {
		return s
	}
	return shorten(s, width)
}

// harmless is text of several lines without what would move a terminal's cursor.
func harmless(text string) string {
	lines := strings.Split(junit.Text(text).Plain(), "\n")
	for i := range lines {
		lines[i] = printable(strings.TrimRight(lines[i], "\r"))
	}
	return strings.Join(lines, "\n")
}

// missesFiles reports whether something looks as if files of the suite were not there.
func missesFiles(rep *suiterun.Report) bool {
	tells := func(text string) bool {
		return slices.ContainsFunc([]string{"ModuleNotFoundError", "ImportError", "FileNotFoundError", "No such file or directory", "file or directory not found", "there is no "}, func(sign string) bool {
			return strings.Contains(text, sign)
		})
	}
	return slices.ContainsFunc(rep.Errors, func(e suite.CollectError) bool { return tells(e.Message) }) ||
		slices.ContainsFunc(rep.Results, func(r suite.Result) bool { return r.Bad() && tells(r.Last().Message) })
}

// names lists the tests that which picks, with the verdicts of all their tries.
func (p *page) names(title string, which func(*suite.Result) bool) {
	n := 0
	for i := range p.rep.Results {
		r := &p.rep.Results[i]
		if !which(r) {
			continue
		}
		if n++; n == 1 {
			p.line(p.a.paint(p.a.out, yellow, title))
		}
		if n > namesPrinted {
			continue
		}
		var verdicts []string
		for _, run := range r.Runs {
			verdicts = append(verdicts, string(run.Verdict))
		}
		p.line(fmt.Sprintf("  %s (%s)", printable(r.Case.ID), strings.Join(verdicts, ", ")))
	}
	if n > namesPrinted {
		p.line(fmt.Sprintf("  … and %d more", n-namesPrinted))
	}
}

// slowest lists the n tests that took longest.
func (p *page) slowest(n int) {
	if n == 0 {
		return
	}
	ran := slices.DeleteFunc(slices.Clone(p.rep.Results), func(r suite.Result) bool { return r.Verdict == "" })
	slices.SortStableFunc(ran, func(x, y suite.Result) int { return cmp.Compare(y.Last().Seconds, x.Last().Seconds) })
	if n = min(n, len(ran)); n == 0 {
		return
	}
	p.line(fmt.Sprintf("the slowest %d", n))
	for _, r := range ran[:n] {
		p.line(fmt.Sprintf("  %8.2fs %s", r.Last().Seconds, printable(r.Case.ID)))
	}
}

// suiteSummary is the last line.
func suiteSummary(a *app, rep *suiterun.Report) string {
	colour := green
	if !rep.OK() || rep.NoneChosen() {
		colour = red
	} else if rep.Counts.Flaky+rep.Counts.Quarantined > 0 {
		colour = yellow
	}
	return a.paint(a.out, colour, suiteNumbers(rep))
}

// suiteNumbers is a suite in numbers.
func suiteNumbers(rep *suiterun.Report) string {
	c := rep.Counts
	var parts []string
	for _, part := range []struct {
		n    int
		what string
	}{
		{c.Passed, "passed"}, {c.Failed, "failed"}, {c.Errors, "with errors"}, {c.Crashed, "crashed"}, {c.Timeouts, "timed out"},
		{c.Skipped, "skipped"}, {c.XFailed, "xfailed"}, {c.XPassed, "xpassed"}, {c.NotRun, "not run"},
		{c.Flaky, "flaky"}, {c.Quarantined, "in quarantine"}, {len(rep.Errors), "not collected"}, {c.Deselected, "deselected"},
	} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", part.n, part.what))
		}
	}
	workers := 0
	for _, s := range rep.Workers {
		if s.Chunks > 0 {
			workers++
		}
	}
	text := orElse(strings.Join(parts, ", "), "nothing ran") + " in " + short(rep.Took.Round(10*time.Millisecond))
	switch {
	case workers == 1:
		text += " on 1 worker"
	case workers > 1:
		text += fmt.Sprintf(" on %d workers", workers)
	}
	text += " (suite " + rep.ID + ")"
	if rep.Stopped != "" && !rep.Interrupted {
		text += "; stopped: " + printable(rep.Stopped)
	}
	return text
}
