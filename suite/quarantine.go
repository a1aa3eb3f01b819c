package suite

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits on a quarantine list.
const (
	quarantineLinesMax = 10_000
	quarantineLineMax  = 4 << 10 // bytes
	dateForm           = "2006-01-02"
)

// What separates the parts of a line may be blanks, also those that do not break, or tabs.
var (
	comment = regexp.MustCompile(`(^|[\s\p{Z}])#`)
	until   = regexp.MustCompile(`^(.*[^\s\p{Z}])[\s\p{Z}]+until[\s\p{Z}]+(.*)$`)
)

// Quarantine is a list of cases whose failures are shown, and not counted.
type Quarantine struct {
	entries []entry
}

type entry struct {
	pattern string
	until   time.Time // the last day, zero for ever
}

// ParseQuarantine reads a list: on each line the id of a case, or a pattern of ids in
// which * stands for anything and ? for one character, and if wanted the word
// "until" and the last day on which it counts. What follows a blank and #, and lines that begin with #, are comments.
func ParseQuarantine(text string) (*Quarantine, error) {
	q := &Quarantine{}
	n := 0
	for line := range strings.Lines(text) {
		n++
		if len(line) > quarantineLineMax {
			return nil, fmt.Errorf("line %d: it is over %d bytes", n, quarantineLineMax)
		}
		if i := comment.FindStringIndex(line); i != nil {
			line = line[:i[0]]
		}
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		if len(q.entries) == quarantineLinesMax {
			return nil, fmt.Errorf("line %d: a list has at most %d entries", n, quarantineLinesMax)
		}
		e := entry{pattern: line}
		if m := until.FindStringSubmatch(line); m != nil {
			day, err := time.Parse(dateForm, m[2])
			if err != nil {
				return nil, fmt.Errorf("line %d: %q is no date: write it as in `%s until 2030-12-31`", n, m[2], m[1])
			}
			e.pattern, e.until = m[1], day
		}
		q.entries = append(q.entries, e)
	}
	return q, nil
}

// String is the list as [ParseQuarantine] reads it, without its comments.
func (q *Quarantine) String() string {
	if q == nil {
		return ""
	}
	var b strings.Builder
	for _, e := range q.entries {
		b.WriteString(e.pattern)
		if !e.until.IsZero() {
			b.WriteString(" until " + e.until.Format(dateForm))
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// Holds reports whether the case with an id is in quarantine at a moment. A
// nil list holds none.
func (q *Quarantine) Holds(id string, now time.Time) bool {
	if q == nil {
		return false
	}
	for _, e := range q.entries {
		if !e.over(now) && matches(e.pattern, id) {
			return true
		}
	}
	return false
}

// Expired lists the entries that count no more, for people to remove.
func (q *Quarantine) Expired(now time.Time) (patterns []string) {
	if q == nil {
		return nil
	}
	for _, e := range q.entries {
		if e.over(now) {
			patterns = append(patterns, e.pattern)
		}
	}
	return patterns
}

// Strangers lists the entries that match none of the cases that were run, though those of the file that they name were,
// or that file is gone: they may be mistyped, or have outlived their test.
func (q *Quarantine) Strangers(ran []Result, now time.Time, gone func(file string) bool) (patterns []string) {
	if q == nil {
		return nil
	}
	for _, e := range q.entries {
		near, matched := false, false
		for _, r := range ran {
			near = near || r.Case.File != "" && strings.HasPrefix(e.pattern, r.Case.File)
			matched = matched || matches(e.pattern, r.Case.ID)
		}
		file, _, named := strings.Cut(e.pattern, "::")
		if !matched && !e.over(now) && (near || named && !strings.ContainsAny(file, "*?") && gone(file)) {
			patterns = append(patterns, e.pattern)
		}
	}
	return patterns
}

func (e entry) over(now time.Time) bool {
	return !e.until.IsZero() && !now.Before(e.until.AddDate(0, 0, 1))
}

// matches reports whether all of s is what pattern describes. Brackets mean
// themselves: ids of parametrised cases have them.
func matches(pattern, s string) bool {
	star, mark, i := -1, 0, 0
	p := 0
	for i < len(s) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, mark = p, i
			p++
		case p < len(pattern) && pattern[p] == '?' && utf8.RuneStart(s[i]):
			_, size := utf8.DecodeRuneInString(s[i:])
			p, i = p+1, i+size
		case p < len(pattern) && pattern[p] == s[i]:
			p++
			i++
		case star >= 0:
			mark++
			p, i = star+1, mark
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}
