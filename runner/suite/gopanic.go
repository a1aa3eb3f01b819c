package suite

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/process"
)

// Go says that a test has failed before it prints its panic. Where a parallel test speaks in between, Go gives the panic to that one.

// ownPanic is that of a test, as package testing passes it on, up to the end of its stack.
var ownPanic = regexp.MustCompile(`(?m)^panic: .*\n(?:[\t[].*\n)*\ngoroutine \d+ .*:\ntesting\.tRunner\.func.*\n(?:.+\n)*`)

// failedSilently reports whether a test has failed, and neither it nor a subtest has said why. Its panic may still come.
func failedSilently(subs []verdict, top verdict) bool {
	speaks := func(v verdict) bool { return v.verdict.Bad() && strings.Contains(v.message, "\n") }
	return top.verdict == labmesh.TestFailed && !speaks(top) && !slices.ContainsFunc(subs, speaks)
}

// takePanic reports whether an output has the panic of a test that has failed before. It gives it to that one where its verdict waits.
func (r *goRepeats) takePanic(printed string, order []string) bool {
	text := ownPanic.FindString(printed)
	failed := slices.DeleteFunc(slices.Clone(order), func(top string) bool { fine, ended := r.fine[top]; return fine || !ended })
	if text == "" || len(failed) == 0 {
		return false
	}
	if at := slices.IndexFunc(failed, inStack(text)); at >= 0 {
		failed = failed[at : at+1]
	}
	if h := r.held[failed[0]]; h != nil && len(failed) == 1 {
		v := &h.all[h.places[failed[0]]]
		v.verdict, v.message = labmesh.TestCrashed, fmt.Sprintf("crashed while running %s: %s\n%s\n%s", v.name, goEnding(process.Exit{}, nil, text), v.message, text)
	}
	return true
}

// inStack tells of a test whether a stack has its function.
func inStack(text string) func(top string) bool {
	return func(top string) bool {
		return strings.Contains(text, "."+top+"(") || strings.Contains(text, "."+top+".func")
	}
}

// takeBack reports whether the panic that follows the failure of a test is that of another, whose verdict waits. It moves it there.
func (r *goRepeats) takeBack(printed *goText, top string, order []string) bool {
	text := ownPanic.FindString(printed.String())
	at := slices.IndexFunc(order, func(other string) bool { return r.held[other] != nil && inStack(text)(other) })
	if at < 0 || inStack(text)(top) || !r.takePanic(text, order[at:at+1]) {
		return false
	}
	own, _, _ := strings.Cut(printed.String(), text)
	printed.goPrinted = goPrinted{}
	printed.add(own)
	return true
}
