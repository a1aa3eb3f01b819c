package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// Of an example with several failures the report of RSpec has no more than a type: as with :aggregate_failures, or where a hook
// fails too. They are on stdout, below its name.

var rspecSeveral = regexp.MustCompile(`(?m)^  \d+\) (.*)\n( +Got \d+ failures?\b.*\n(?:(?: {3}.*)?\n)*)`)

func readRSpec(printed string) (all printedFailures) {
	if !strings.Contains(printed, " Got ") { // the expression is much slower
		return nil
	}
	for _, m := range rspecSeveral.FindAllStringSubmatch(junit.Text(printed).Plain(), -1) {
		all = append(all, printedFailure{m[1], strings.TrimSpace(strings.ReplaceAll(m[2], "\n     ", "\n"))})
	}
	return all
}
