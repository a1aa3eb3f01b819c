package report

import (
	_ "embed"
	"html/template"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
)

// The most that a report takes, in bytes. GitHub takes 65,536 characters as a comment, and more as the summary of a step.
const (
	MarkdownMax = 60_000
	PageMax     = 10_000_000
)

// Bounds on parts of a report, in bytes of HTML.
const (
	nameMax   = 240
	reasonMax = 400
	leftMax   = 1000 // what is said of all that is left out
	flakyMax  = 10

	textMax, textLinesMax = 20_000, 200
)

// size is how much a report says.
type size struct {
	all           int // bytes
	lines, detail int // of a message: lines, and bytes
	names         int // of tests that show the same
}

//go:embed report.html
var source string

// The parts are HTML, which is Markdown too. In it a block of HTML ends at the first empty line: texts of several lines are in <pre>, which does not.
var parts = template.Must(template.New("").Parse(source))

func part(name string, data any) string {
	var b strings.Builder
	if err := parts.ExecuteTemplate(&b, name, data); err != nil {
		panic(err) // the templates are part of the program
	}
	return b.String()
}

// Markdown is the run for a build server, a comment or an issue.
func (r *Run) Markdown() string {
	head := "### " + r.Verdict() + "\n\n"
	return head + r.body(size{all: MarkdownMax - len(head), lines: 30, detail: 3000, names: 20})
}

// Page is the run as one file that needs no other.
func (r *Run) Page() []byte {
	frame := part("page", map[string]any{"Verdict": r.Verdict(), "OK": r.OK})
	body := r.body(size{all: PageMax - len(frame), lines: 400, detail: 32 << 10, names: 2000})
	top, end, _ := strings.Cut(frame, "\n</body>")
	return []byte(top + body + "\n</body>" + end)
}

// shown is a fault as the templates have it.
type shown struct {
	Name, Reason, Message string
	Verdict               labmesh.TestVerdict
	Task                  labmesh.TaskID
	Others                int // tests that show the same
	Names                 []string
	Unnamed               int // of the others
}

func (f *fault) shown(s size) shown {
	first := f.Cases[0]
	last := first.Last()
	out := shown{
		Name: line(first.Case.ID, nameMax), Reason: line(f.Reason, reasonMax), Verdict: first.Verdict, Task: last.Task, Others: len(f.Cases) - 1,
	}
	if s.lines > 0 {
		out.Message = excerpt(last.Message, first.Verdict == labmesh.TestCrashed || first.Verdict == labmesh.TestTimeout, s.lines, s.detail)
	}
	if out.Name == "" {
		out.Name = "the suite"
	}
	for _, other := range f.Cases[1:min(len(f.Cases), s.names+1)] {
		out.Names = append(out.Names, line(other.Case.ID, nameMax))
	}
	out.Unnamed = out.Others - len(out.Names)
	return out
}

// body is all but the verdict. Each failure has a line as long as half of the room lasts, and the first have all that they say.
func (r *Run) body(s size) string {
	about := part("about", map[string]string{"Name": line(r.Name, nameMax), "Numbers": line(r.Numbers, reasonMax), "Text": excerpt(r.Text, true, textLinesMax, textMax)})
	slowest, slower := r.slowest()
	times := part("times", map[string]any{"Noun": r.noun(), "Slowest": slowest, "Slower": slower, "Flaky": r.flaky()})
	room := s.all - len(about) - len(times) - leftMax

	faults := r.faults()
	var list []string
	used := 0
	for i := range faults {
		text := part("line", faults[i].shown(size{}))
		if i == 0 || faults[i].mark != faults[i-1].mark {
			used += len(part("mark", faults[i].mark))
		}
		if used += len(text); used > room/2 {
			break
		}
		list = append(list, text)
	}
	for i := range list {
		whole := part("fault", faults[i].shown(s))
		if used += len(whole) - len(list[i]); used > room {
			break
		}
		list[i] = whole
	}
	var b strings.Builder
	b.WriteString(about)
	for i, text := range list {
		if i == 0 || faults[i].mark != faults[i-1].mark {
			b.WriteString(part("mark", faults[i].mark))
		}
		b.WriteString(text)
	}
	left := 0
	for _, f := range faults[len(list):] {
		left += len(f.Cases)
	}
	if left > 0 {
		b.WriteString(part("left", map[string]any{"Tests": english.Plural(left, "more failure", ""), "More": line(r.More, reasonMax)}))
	}
	b.WriteString(times)
	return b.String()
}

// flaky are tests that passed after they had failed.
func (r *Run) flaky() (out struct {
	Names []string
	More  int
}) {
	for i := range r.Results {
		if res := &r.Results[i]; res.Flaky && len(out.Names) < flakyMax {
			out.Names = append(out.Names, line(res.Case.ID, nameMax))
		} else if res.Flaky {
			out.More++
		}
	}
	return out
}
