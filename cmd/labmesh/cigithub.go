package main

import (
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/labmesh/labmesh/report"
)

// What GitHub Actions tells the steps of a job.
const (
	onGitHub    = "GITHUB_ACTIONS"
	stepSummary = "GITHUB_STEP_SUMMARY" // the file that it shows beside the job
	workspace   = "GITHUB_WORKSPACE"    // the directory with the repository
)

// escapeCommands keeps GitHub Actions from taking anything that is printed from now on as a workflow command.
//
// GitHub's own stop-commands would not do: the runner reads stdout and stderr in no fixed order, and stdout may be a file.
func (a *app) escapeCommands() {
	if a.getenv(onGitHub) == "true" {
		a.out = &lockedWriter{w: &commandEscaper{w: a.out, json: a.json}}
		a.err = &lockedWriter{w: &commandEscaper{w: a.err}}
	}
}

// workflowCommand prints a line that GitHub Actions is meant to take as a command.
func (a *app) workflowCommand(line string) {
	w := a.err
	if l, ok := w.(*lockedWriter); ok {
		if e, ok := l.w.(*commandEscaper); ok {
			w = e.w
		}
	}
	fmt.Fprintln(w, line)
}

// warn says what went wrong without failing the job. GitHub Actions shows it beside the job, whose log nobody would open.
func (a *app) warn(text string) {
	if a.getenv(onGitHub) == "true" {
		a.workflowCommand(report.Warning(text))
		return
	}
	a.note("labmesh: warning: %s", text)
}

// commandEscaper puts a space into the two forms of a workflow command: "::" that begins a line, also after white space, and
// "##[" anywhere. It holds nothing back.
type commandEscaper struct {
	w    io.Writer
	json bool // the text is JSON, and keeps its meaning

	visible int     // characters in this line that are surely no white space
	last    [2]byte // the two bytes before
}

func (e *commandEscaper) Write(p []byte) (int, error) {
	out := make([]byte, 0, len(p))
	for _, b := range p {
		switch bracket := b == '[' && e.last == [2]byte{'#', '#'}; {
		case bracket && e.json:
			out = append(out, `\u005b`...)
		case bracket, b == ':' && e.last[1] == ':' && e.visible == 1:
			out = append(out, ' ', b)
		default:
			out = append(out, b)
		}
		if b == '\n' || b == '\r' {
			e.visible = 0
		} else if b > ' ' && b < utf8.RuneSelf {
			e.visible++
		}
		e.last = [2]byte{e.last[1], b}
	}
	if _, err := e.w.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}
