package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/junit"
)

// Fault is a cause, and the cases that show it: often one, and of what is wrong for the whole run many.
type Fault struct {
	Reason string // in a line; "" where the cases say nothing
	Cases  []*Result
}

// where a failure was raised, as pytest and Python's tracebacks have it.
var (
	pytestAt = regexp.MustCompile(`\n(\S+:\d+): `) // much faster than with ^
	pythonAt = regexp.MustCompile(`File "[^"]+", line \d+`)
	anyAt    = regexp.MustCompile(`\.[a-z]+(:|", line |:line )\d+`) // in a stack of any language
)

// ofCheck is a reason as libraries of checks write it. They have the same first line for unlike faults.
var ofCheck = regexp.MustCompile(`(?i)assert|\bexpect|^failed$`)

// fleeting is the address of an object, which is another in each process, or the time of a line in a log.
var fleeting = regexp.MustCompile(`(at|\|) 0x[0-9a-f]{6,}>|\d\d:\d\d:\d\d[.,]\d+`)

// What differs between the messages of tests that fail alike.
var (
	ofStack  = regexp.MustCompile(`^\s*(at |❯ |# |\.\.\. \d|>? *\d* ?\| |\S+:\d+\S*( in .*)?\s*$)`) // or quotes the source
	timeLike = regexp.MustCompile(`\d+([.:]\d+)+|\d+ ?ms\b|0x[0-9a-f]+`)
)

// inPackage begins a reason of Go that names a file of tests. Other packages may have one of that name.
var inPackage = regexp.MustCompile(`^[^\s/]+_test\.go:\d+:`)

// notImported is the reason where the same is missing or broken for all that import it.
var notImported = regexp.MustCompile(`^(ModuleNotFound|Import)Error: |^(Syntax|Indentation|Tab)Error: .* \(.+\.py:\d+\)$`)

// Faults sorts those of the results that which picks by what they say, in the order of the suite. Failures are one fault where
// their reasons and the places where they were raised are the same; where a test says why it did not fail, or run, the reason alone counts.
// So it does for an error that several have met at lines of their own.
func Faults(results []Result, which func(*Result) bool) (faults []Fault) {
	index, hold, told := map[string]int{}, holders(results), panicked(results, which)
	for i := range results {
		r := &results[i]
		if !which(r) || told[work(r.Case.File, r.Case.Name, "")] {
			continue
		}
		last := r.Last()
		reason := junit.Reason(last.Message)
		if reason == "" && hold[work(r.Case.File, r.Case.Name, "")] {
			continue // what is in it has said why
		}
		at := string(r.Verdict) + "\n" + cause(r, reason) + gist(r)
		died := crashOf(r, reason)
		if reason == "" {
			at = "\n" + r.Case.ID
		} else if died.site != "" {
			at, reason = died.cause(r), died.reason(false)
		}
		n, known := index[at]
		if !known {
			n = len(faults)
			index[at] = n
			faults = append(faults, Fault{Reason: reason})
		}
		if faults[n].Cases = append(faults[n].Cases, r); len(faults[n].Cases) == 2 && died.site != "" {
			first := faults[n].Cases[0]
			faults[n].Reason = crashOf(first, junit.Reason(first.Last().Message)).reason(true)
		}
	}
	return joinMet(faults)
}

// cause is what cases have in common that show the same fault, each with a reason of its own.
func cause(r *Result, reason string) string {
	message := r.Last().Message
	at := raisedAt(message)
	switch {
	case r.Verdict == labmesh.TestCrashed, r.Verdict == labmesh.TestTimeout:
		message = strings.TrimPrefix(junit.WithoutNotes(message), "crashed while running "+r.Case.Name+":") // as Go names it
		return timeLike.ReplaceAllString(strings.ReplaceAll(message, r.Case.ID, ""), "")                    // its stacks say where it was
	case !r.Verdict.Bad() || notImported.MatchString(reason) || strings.HasSuffix(strings.TrimSpace(message), "[build failed]"):
		return reason
	case r.Verdict == labmesh.TestFailed && (at == "" || strings.HasPrefix(at, `File "/`) || strings.HasPrefix(at, "\n/")) && ofCheck.MatchString(reason),
		r.Verdict == labmesh.TestFailed && reason == "AssertionError": // of a helper whose asserts pytest has not rewritten
		return reason + "\n" + r.Case.File + strings.Join(anyAt.FindAllString(message, -1), "")
	case r.Verdict == labmesh.TestFailed && inPackage.MatchString(reason):
		at = r.Case.File
	case at != "" && (r.Verdict == labmesh.TestError && strings.HasPrefix(message, "in setup: ") || !strings.Contains(at, r.Case.File)): // what all tests go through may name the one that did
		own := strings.NewReplacer(r.Case.ID, "", r.Case.Name, "")
		return chance.ReplaceAllString(own.Replace(reason), "#") + "\n" + at
	}
	return fleeting.ReplaceAllString(reason, "#") + "\n" + at
}

// gist is all that a failure of a command says, but for what is its own; "" for others. Of an unknown program the reason is a guess.
func gist(r *Result) string {
	last := r.Last()
	complained := strings.Index(last.Message, junit.LastWords) > strings.IndexByte(last.Message, '\n') // a line above them says why a file failed
	if last.Framework != "junit" || !r.Verdict.Bad() || complained || raisedAt(last.Message) != "" {
		return ""
	}
	var said []string
	for line := range strings.Lines(last.Message) {
		if ofStack.MatchString(line) {
			continue
		}
		if digit := strings.IndexAny(line, "0123456789"); digit >= 0 { // a pattern takes long to pass over the rest
			line = line[:digit] + timeLike.ReplaceAllString(line[digit:], "")
		}
		said = append(said, strings.Fields(strings.ReplaceAll(line, r.Case.File, ""))...)
	}
	words := " " + strings.Join(said, " ") + " "
	return strings.ReplaceAll(words, " "+r.Case.Name[strings.LastIndexByte(r.Case.Name, ':')+1:]+" ", " ")
}

// Uncollected sorts the files that could not be collected in the same way.
func Uncollected(errors []CollectError) []Fault {
	results := make([]Result, len(errors))
	for i, e := range errors {
		results[i] = Result{Case: Case{ID: e.File, File: e.File}, Verdict: labmesh.TestError, Runs: []Run{{TestCase: labmesh.TestCase{Message: e.Message}}}}
	}
	return Faults(results, func(*Result) bool { return true })
}

// holders are the tests of Go that failed because one within them did.
func holders(results []Result) map[estimate.Work]bool {
	hold := map[estimate.Work]bool{}
	for i := range results {
		r := &results[i]
		if !r.Verdict.Bad() || r.Last().Framework != "go" {
			continue
		}
		for _, name := range around(r.Case.Name) {
			hold[work(r.Case.File, name, "")] = true
		}
	}
	return hold
}

func raisedAt(message string) string {
	message = junit.FirstFailure(message)
	if all := pytestAt.FindAllString("\n"+message, -1); len(all) > 0 {
		return all[len(all)-1]
	}
	if all := pythonAt.FindAllString(message, -1); len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

// Parted is the first test of some faults that failed in another task than a test before it in its file ran in; nil where there is none.
// It may need what that one leaves behind. It does not where its fault also shows in a test that ran after all before it.
func Parted(results []Result, faults []Fault) *Result {
	tasks, several, parted := map[string]labmesh.TaskID{}, map[string]bool{}, map[string]bool{}
	for i := range results {
		r := &results[i]
		if len(r.Runs) == 0 || outermost(r) != r.Case.ID {
			continue // subtests come after all tests
		}
		task, file := r.Runs[0].Task, r.Case.File
		if before, ran := tasks[file]; ran && before != task {
			several[file] = true
		}
		tasks[file], parted[r.Case.ID] = task, several[file]
	}
	for _, f := range faults {
		first := f.Cases[0]
		failed := !notBuilt(first.Last()) && !strings.HasPrefix(f.Reason, "fixture '") && (first.Verdict == labmesh.TestFailed || first.Verdict == labmesh.TestError)
		if failed && !slices.ContainsFunc(f.Cases, func(r *Result) bool { return !parted[outermost(r)] }) {
			return first
		}
	}
	return nil
}

// outermost is the id of the Go test that holds a subtest, and of any other case its own.
func outermost(r *Result) string {
	if _, sub, within := strings.Cut(r.Case.Name, "/"); within && r.Last().Framework == "go" {
		return strings.TrimSuffix(r.Case.ID, "/"+sub)
	}
	return r.Case.ID
}
