package report

import (
	"fmt"
	"path"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// annotationsMax is how many errors GitHub shows of a step. It drops the others without a word.
const annotationsMax = 10

// As the toolkit of GitHub Actions escapes its commands.
var (
	asData     = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	asProperty = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
)

// Warning is a warning as GitHub Actions reads it in the output of a step.
func Warning(text string) string { return "::warning title=labmesh::" + asData.Replace(text) }

// Annotations are the most important failures as GitHub Actions reads them in the output of a step, a line for each. root is
// where the files of the suite are in the repository, and rest says where the failures are that have no annotation of their own.
func (r *Run) Annotations(root, rest string) (lines []string) {
	var counted []fault
	for _, f := range r.faults() {
		if f.mark != Quarantined {
			counted = append(counted, f)
		}
	}
	for i, f := range counted {
		if i == annotationsMax-1 && len(counted) > annotationsMax {
			tests := 0
			for _, left := range counted[i:] {
				tests += len(left.Cases)
			}
			return append(lines, fmt.Sprintf("::error title=%s::%s", asProperty.Replace(english.Plural(tests, "more failure", "")), asData.Replace(rest)))
		}
		first, at := f.Cases[0], ""
		if file, line := place(first); file != "" {
			at = "file=" + asProperty.Replace(path.Join(root, file)) + ","
			if line > 0 {
				at += fmt.Sprintf("line=%d,", line)
			}
		}
		text := line(f.Reason, reasonMax)
		if text == "" {
			text = string(first.Verdict)
		}
		if n := len(f.Cases) - 1; n > 0 {
			text += fmt.Sprintf("\nand the same in %s", english.Plural(n, "other test", ""))
		}
		title := fmt.Sprintf("%s: %s", f.mark, line(first.Case.ID, nameMax))
		lines = append(lines, fmt.Sprintf("::error %stitle=%s::%s", at, asProperty.Replace(title), asData.Replace(text)))
	}
	return lines
}
