package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/internal/ends"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

var (
	// goLogged begins what a test has said by t.Log, t.Error and the like. Before 1.27 only the source tells which of them it was.
	// It may follow what the test has printed without a line break.
	goLogged = regexp.MustCompile(`(?m)(?:\A|(?:^|\S ?) {4})([\pL\pN_.-]+\.go):(\d+):`)
	// goColour is what Go 1.27 leaves of a colour that a test has printed, and goReset of its end.
	goColour = regexp.MustCompile(`\x1b?\[\d\d?(;\d+)*m`)
	goReset  = regexp.MustCompile(`[^\x1b]\[(0|39)m($|[^s\]])`)
	// goEnviron is a list of variables, as testscript prints before each script, and scriptSkip the line at which a script skips itself.
	goEnviron  = regexp.MustCompile(`(?m)(?:^ *(?:\S+\.go:\d+: )?[^\s=]+=.*\n){5,}`)
	scriptSkip = regexp.MustCompile(`(?m)^ +> ((?:\[.*\] )?skip(?: .*)?)$`)
)

// goText is what a test has printed.
type goText struct {
	goPrinted
	failure ends.Text // its first call of t.Error or t.Fatal, where Go tells that
	within  bool      // more of that may follow
	race    goRace
}

func (t *goText) take(e goEvent) {
	t.add(e.Output)
	t.race.add(e.Output)
	begins := e.OutputType == "error" && t.failure.Head() == "" && goLogged.MatchString(e.Output) // binary output may have Go's mark too
	if t.within = begins || t.within && e.OutputType == "error-continue"; t.within {
		t.failure.Add(e.Output)
	}
}

// message is the text of a test in dir that did not pass, with its reason first. Secrets are hidden before: nobody would know a part of one.
func (t *goText) message(s *goSources, dir string, secrets map[string]string) string {
	hide := output.NewRedactor(secrets)
	text, failure := strings.TrimSpace(hide.String(t.String())), strings.TrimSpace(hide.String(t.failure.String()))
	if len(text) > wholeWithin && t.race.report != nil {
		text += "\n\n" + t.race.accesses(hide.String) // where a cut leaves it
	}
	if goReset.MatchString(text) {
		text, failure = goColour.ReplaceAllString(text, ""), goColour.ReplaceAllString(failure, "")
	}
	switch {
	case failure == "" || strings.Contains(text, raceLine):
		return s.reasonFirst(dir, text)
	case strings.HasPrefix(text, failure):
		return text
	}
	return junit.Reason(failure) + "\n\n" + text
}

// whySkipped is the message of a test that has skipped itself. It lacks lists of variables: the suite would take their paths for what
// this machine misses, and try the test on all others.
func (t *goText) whySkipped(s *goSources, dir string, secrets map[string]string) string {
	text := output.NewRedactor(secrets).String(t.String())
	rest := strings.TrimSpace(goEnviron.ReplaceAllString(text, ""))
	if m := scriptSkip.FindStringSubmatch(rest); m != nil {
		return m[1] + "\n\n" + rest
	}
	if rest == strings.TrimSpace(text) {
		return t.message(s, dir, secrets)
	}
	return s.reasonFirst(dir, rest)
}
