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
