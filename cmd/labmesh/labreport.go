package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/chaos"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/lab"
)

// labLogBytes is how much of the end of each node's log goes with a failed check in JUnit.
const labLogBytes = 16 << 10

// labResult is the outcome of a lab, as --json prints it.
type labResult struct {
	OK bool `json:"ok"`
	chaos.Verdict
	Faults []string `json:"faults"`
	Again  string   `json:"command"` // repeats the run
}

// report writes the result wherever it is wanted. Files come first, because a closed stdout ends the process.
func (r *labRun) report(result *labResult, m *lab.Mesh) (err error) {
	if r.f.junit != "" {
		err = saveJUnit(r.f.junit, result.junit(m).Write)
	}
	if r.f.told.wanted(r.a) {
		run := runOfTests(result.asTests())
		run.Name, run.More, run.Numbers = result.Again, result.Again, result.numbers()
		run.Text = result.text(func(_, s string) string { return s }) + "\n" + strings.Join(result.Faults, "\n")
		r.f.told.write(r.a, run, ".")
	}
	if r.a.json {
		return errors.Join(err, r.a.printJSON(result))
	}
	paint := func(colour, s string) string { return r.a.paint(r.a.out, colour, s) }
	verdict := paint(green, "PASSED")
	if !result.OK {
		verdict = paint(red, "FAILED")
	}
	r.a.note("")
	_, printed := fmt.Fprintf(r.a.out, "%s\n%s: %s\n", result.text(paint), verdict, result.numbers())
	return errors.Join(err, printed)
}

func (l *labResult) numbers() string {
	text := english.Plural(l.Submitted, "task", "") + ", " + english.Plural(len(l.Faults), "fault", "")
	if l.Kinds == nil {
		return text + ", results unknown"
	}
	return fmt.Sprintf("%s, %d lost, %d twice", text, l.Lost, l.Double)
}

// text is the table of tasks and the list of checks.
func (l *labResult) text(paint func(colour, s string) string) string {
	var b strings.Builder
	t := newTable(&b, "TYPE", "TASKS", "COMPLETED", "FAILED ON PURPOSE", "WRONG", "RAN AGAIN")
	for _, kind := range slices.Sorted(maps.Keys(l.Kinds)) {
		c := l.Kinds[kind]
		t.row(kind, c.Tasks, c.Completed, c.Meant, c.Wrong, c.Again)
	}
	_ = t.flush() // a strings.Builder does not fail
	b.WriteByte('\n')
	for _, c := range l.Checks {
		mark := paint(green, "ok  ")
		if len(c.Problems) > 0 {
			mark = paint(red, "FAIL")
		}
		fmt.Fprintf(&b, "%s  %s\n", mark, c.Name)
		for _, problem := range c.Problems {
			fmt.Fprintf(&b, "        %s\n", printable(problem))
		}
	}
	return b.String()
}

// asTests makes a test of each check, for the reports that `labmesh test` writes too.
func (l *labResult) asTests() []api.TaskDetail {
	tests := make([]api.TaskDetail, len(l.Checks))
	for i, c := range l.Checks {
		t := &tests[i]
		t.Name, t.Status = api.Text(c.Name), labmesh.Completed
		if len(c.Problems) > 0 {
			t.Status, t.Cause, t.Error = labmesh.Failed, api.Text(labmesh.CauseExit), api.Text(strings.Join(c.Problems, "\n"))
		}
	}
	return tests
}

// junit has a case for each check. A failed one comes with the faults and the end of the nodes' logs.
func (l *labResult) junit(m *lab.Mesh) *junit.Report {
	var logs strings.Builder
	for _, n := range m.Nodes {
		log := n.Log()
		fmt.Fprintf(&logs, "== %s\n%s\n", n.Name, log[max(0, len(log)-labLogBytes):])
	}
	report := junitReport(l.asTests())
	for i := range report.Suites[0].Cases {
		if c := &report.Suites[0].Cases[i]; c.Failure != nil {
			c.Stdout, c.Stderr = junit.Text(l.Again+"\n"+strings.Join(l.Faults, "\n")), junit.Text(logs.String())
		}
	}
	return report
}
