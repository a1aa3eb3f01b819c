package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

var denoUncaught = regexp.MustCompile(`(?m)^(.+) \(uncaught error\)\n(error: (?s:.*?))\nThis error was not caught from a test`)

// denoFailures are the files that Deno has given up for an error outside of their tests. Its report has these tests as skipped or
// cancelled, and not the error.
func denoFailures(printed string) (files []junit.Result) {
	if !strings.Contains(printed, "This error was not caught from a test") {
		return nil
	}
	for _, m := range denoUncaught.FindAllStringSubmatch(junit.Text(printed).Plain(), -1) {
		files = append(files, junit.Result{File: m[1], Verdict: labmesh.TestError, Message: strings.TrimPrefix(m[2], "error: ")})
	}
	return files
}

var denoRetrying = regexp.MustCompile(`(?m)^(.+) \.\.\. retrying \(attempt \d+ failed\)`)

// denoRetries are the tests that Deno has tried again. Its report has each once, and then the steps of all tries.
type denoRetries struct {
	names  map[string]bool
	passed map[[2]string]bool // those of them that have passed in the end, by class and name
}

// readDeno reads an output of deno test; there are no retries in that of another program.
func readDeno(printed string) denoRetries {
	r := denoRetries{map[string]bool{}, map[[2]string]bool{}}
	if strings.Contains(printed, "retrying (attempt ") {
		for _, m := range denoRetrying.FindAllStringSubmatch(junit.Text(printed).Plain(), -1) {
			r.names[m[1]] = true
		}
	}
	return r
}

// outdated notes a case of the report, and reports whether it is a step that has failed in an earlier try of a test which has passed.
func (r denoRetries) outdated(t junit.Result) bool {
	if r.names[t.Name] {
		passed, known := r.passed[[2]string{t.Class, t.Name}]
		r.passed[[2]string{t.Class, t.Name}] = t.Verdict == labmesh.TestPassed && (passed || !known)
		return false
	}
	for at := range t.Name {
		if strings.HasPrefix(t.Name[at:], " > ") && r.passed[[2]string{t.Class, t.Name[:at]}] {
			return t.Verdict.Bad()
		}
	}
	return false
}
