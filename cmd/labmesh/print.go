package main

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// ago says how long before now t was, e.g. "3m ago".
func ago(now, t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	d := now.Sub(t)
	if d < 0 && d > -time.Second {
		d = 0
	}
	if d < 0 {
		return "in " + short(-d)
	}
	return short(d) + " ago"
}

// sinceTime is a moment since when something is so, as nodes say it.
var sinceTime = regexp.MustCompile(`\bsince (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)`)

// aged is text with how long something has been so in place of since when.
func aged(now time.Time, text string) string {
	return sinceTime.ReplaceAllStringFunc(text, func(s string) string {
		t, err := time.Parse(time.RFC3339, s[len("since "):])
		if err != nil || t.After(now) {
			return s
		}
		return "for " + short(now.Sub(t))
	})
}

// short is d in one or two units.
func short(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%.3gs", d.Truncate(100*time.Millisecond).Seconds())
	case d < time.Hour:
		return withoutZero(d.Truncate(time.Second))
	case d < 48*time.Hour:
		return withoutZero(d.Truncate(time.Minute))
	}
	return fmt.Sprintf("%dd", int(d.Hours()/24))
}

// withoutZero is 2m in place of 2m0s.
func withoutZero(d time.Duration) string {
	if s, zero := strings.CutSuffix(d.String(), "m0s"); zero {
		return s + "m"
	}
	return d.String()
}

// local is a moment as a person at this machine reads it.
func local(now, t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04:05") + " (" + ago(now, t) + ")"
}

// lasted is how long something took that may not have started or ended yet.
func lasted(now, start, end time.Time) string {
	switch {
	case start.IsZero():
		return "-"
	case end.IsZero():
		end = now
	}
	return short(max(end.Sub(start), 0))
}

// phaseColour is the colour of a task's status.
func phaseColour(p labmesh.Phase) string {
	switch p {
	case labmesh.Completed:
		return green
	case labmesh.Failed, labmesh.TimedOut:
		return red
	case labmesh.Cancelled, labmesh.Cancelling:
		return yellow
	}
	return plain
}

// shellWord is s as one word of a shell's command line.
func shellWord(s string) string { return cli.ShellWord(s) }
