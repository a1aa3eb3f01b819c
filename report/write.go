package report

import (
	"strings"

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
	whole         int // lines of a message that is shown whole
	lines, detail int // of a message: lines, and bytes
	names         int // of tests that show the same
}

// Markdown is the run for a build server, a comment or an issue.
func (r *Run) Markdown() string {
	head := "### " + r.Verdict() + "\n\n"
	return head + r.body(size{all: MarkdownMax - len(head), whole: FailureLines, lines: 2 * FailureLines, detail: 5000, names: 20})
}

// Page is the run as one file that needs no other.
func (r *Run) Page() []byte {
	top := pageTop(r.Verdict(), r.OK)
	return []byte(top + r.body(size{all: PageMax - len(top) - len(pageEnd), whole: 400, lines: 400, detail: 32 << 10, names: 2000}) + pageEnd)
}

// shown is a fault cut to its size.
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
		if out.Message = last.Message; strings.Count(out.Message, "\n") >= s.whole {
			out.Message = Excerpt(clean(out.Message), first.Case.Name, last.Verdict)
		}
		out.Message = within(out.Message, first.Verdict == labmesh.TestCrashed || first.Verdict == labmesh.TestTimeout, s.lines, s.detail)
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
	about := aboutHTML(line(r.Name, nameMax), line(r.Numbers, reasonMax), within(r.Text, true, textLinesMax, textMax))
	slowest, slower := r.slowest()
	times := flakyHTML(r.flaky()) + slowerHTML(slower) + slowestHTML(r.noun(), slowest)
	room := s.all - len(about) - len(times) - leftMax

	faults := r.faults()
	var list []string
	used := 0
	for i := range faults {
		text := faults[i].shown(size{}).lineHTML()
		if i == 0 || faults[i].mark != faults[i-1].mark {
			used += len(markHTML(faults[i].mark))
		}
		if used += len(text); used > room/2 {
			break
		}
		list = append(list, text)
	}
	for i := range list {
		whole := faults[i].shown(s).wholeHTML()
		if used += len(whole) - len(list[i]); used > room {
			break
		}
		list[i] = whole
	}
	var b strings.Builder
	b.WriteString(about)
	for i, text := range list {
		if i == 0 || faults[i].mark != faults[i-1].mark {
			b.WriteString(markHTML(faults[i].mark))
		}
		b.WriteString(text)
	}
	left := 0
	for _, f := range faults[len(list):] {
		left += len(f.Cases)
	}
	if left > 0 {
		b.WriteString(leftHTML(left, line(r.More, reasonMax)))
	}
	b.WriteString(times)
	return b.String()
}

// flaky are tests that passed after they had failed.
func (r *Run) flaky() (names []string, more int) {
	for i := range r.Results {
		if res := &r.Results[i]; res.Flaky && len(names) < flakyMax {
			names = append(names, line(res.Case.ID, nameMax))
		} else if res.Flaky {
			more++
		}
	}
	return names, more
}
