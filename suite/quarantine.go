package suite

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/wildcard"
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
		if !e.over(now) && wildcard.Match(e.pattern, id) {
			return true
		}
	}
	return false
}

// ForChunk is the list for a chunk whose cases are not known yet. ok is false where no task has room for it.
func (q *Quarantine) ForChunk(now time.Time) (list []string, ok bool) {
	if q == nil {
		return nil, true
	}
	size := 0
	for _, e := range q.entries {
		if pattern := labmesh.QuarantinePattern + e.pattern; !e.over(now) {
			list, size = append(list, pattern), size+configBytes(&Case{ID: pattern})
		}
	}
	return list, size <= chunkBytesMax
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
			matched = matched || wildcard.Match(e.pattern, r.Case.ID)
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
