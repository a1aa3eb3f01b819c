package suite

import "strings"

const raceLine = "WARNING: DATA RACE\n"

// goRace is the first report of the race detector in an output.
type goRace struct {
	report []byte
	over   bool
}

func (r *goRace) add(line string) {
	const most = 256 << 10
	switch {
	case r.over || r.report == nil && line != raceLine:
	case strings.HasPrefix(line, "==========") || len(r.report) > most:
		r.over = true
	default:
		r.report = append(r.report, line...)
	}
}

// accesses is the report down to the innermost calls of the two accesses.
func (r *goRace) accesses(hide func(string) string) string {
	const each = 700 // bytes
	first, rest, _ := strings.Cut(hide(string(r.report)), "\n\n")
	second, _, _ := strings.Cut(rest, "\n\n")
	return endsOf(first+"\n", each, 0) + "\n" + endsOf(second, each, 0)
}
