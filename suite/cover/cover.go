// Package cover puts together what several runs of tests say of the statements that they ran: profiles as
// `go test -coverprofile` writes them, and what coverage.py has counted. It is pure.
package cover

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// lineBytesMax is the most that a line of a profile may have.
const lineBytesMax = 1 << 20

// Profile is what was covered in all runs that were added. The zero value is ready to use.
type Profile struct {
	mode   string // set, count or atomic
	blocks map[block]int64
}

// block is a stretch of statements, from a line and column to another.
type block struct {
	file       string
	span       [4]int
	statements int
}

// Empty reports whether nothing was added.
func (p *Profile) Empty() bool { return p.mode == "" }

// Add adds a profile. What one run covered is covered; how often is counted over all of them.
func (p *Profile) Add(r io.Reader) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, lineBytesMax)
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if mode, ok := strings.CutPrefix(line, "mode: "); ok {
			if p.mode = cmp.Or(p.mode, mode); p.mode != mode {
				return fmt.Errorf("line %d: it counts by mode %s, and others by %s", n, mode, p.mode)
			}
			continue
		}
		if line == "" {
			continue
		}
		b, times, err := parse(line)
		if err != nil || p.mode == "" {
			return fmt.Errorf("line %d: %w", n, cmp.Or(err, errNoProfile))
		}
		if p.blocks == nil {
			p.blocks = map[block]int64{}
		}
		if p.mode == "set" {
			p.blocks[b] = max(p.blocks[b], min(times, 1))
		} else {
			p.blocks[b] = min(p.blocks[b], math.MaxInt64-times) + times
		}
	}
	return lines.Err()
}

var errNoProfile = errors.New("it is no coverage profile")

// parse reads a line such as example.com/x/a.go:3.14,5.2 2 1: a file, from where to where, statements, and how often they ran.
func parse(line string) (b block, times int64, err error) {
	fields := strings.Split(line, " ")
	at := strings.LastIndexByte(line, ':')
	if len(fields) < 3 || at < 0 {
		return b, 0, errNoProfile
	}
	b.file = line[:at]
	where, rest, _ := strings.Cut(line[at+1:], " ")
	for i, n := range strings.FieldsFunc(where, func(r rune) bool { return r == '.' || r == ',' }) {
		if i == len(b.span) {
			return b, 0, errNoProfile
		}
		if b.span[i], err = strconv.Atoi(n); err != nil {
			return b, 0, errNoProfile
		}
	}
	statements, count, _ := strings.Cut(rest, " ")
	b.statements, err = strconv.Atoi(statements)
	times, wrong := strconv.ParseInt(count, 10, 64)
	if err != nil || wrong != nil || times < 0 || b.statements < 0 {
		return b, 0, errNoProfile
	}
	return b, times, nil
}

// WriteTo writes the profile, by files and lines.
func (p *Profile) WriteTo(w io.Writer) (n int64, err error) {
	if p.Empty() {
		return 0, nil
	}
	out := bufio.NewWriter(w)
	written, _ := fmt.Fprintf(out, "mode: %s\n", p.mode) // Flush has the error
	n = int64(written)
	for _, b := range slices.SortedFunc(maps.Keys(p.blocks), func(a, b block) int {
		return cmp.Or(strings.Compare(a.file, b.file), slices.Compare(a.span[:], b.span[:]), cmp.Compare(a.statements, b.statements))
	}) {
		written, _ = fmt.Fprintf(out, "%s:%d.%d,%d.%d %d %d\n", b.file, b.span[0], b.span[1], b.span[2], b.span[3], b.statements, p.blocks[b])
		n += int64(written)
	}
	return n, out.Flush()
}

// Share is how many of some statements ran.
type Share struct{ Ran, All int }

// String says it as go test does.
func (s Share) String() string {
	if s.All == 0 {
		return "coverage: [no statements]"
	}
	return fmt.Sprintf("coverage: %.1f%% of statements", 100*float64(s.Ran)/float64(s.All))
}

// Shares says how much was covered of each package, by its import path, and of all.
func (p *Profile) Shares() (packages map[string]Share, all Share) {
	packages = map[string]Share{}
	for b, times := range p.blocks {
		s := packages[path.Dir(b.file)]
		s.All, all.All = s.All+b.statements, all.All+b.statements
		if times > 0 {
			s.Ran, all.Ran = s.Ran+b.statements, all.Ran+b.statements
		}
		packages[path.Dir(b.file)] = s
	}
	return packages, all
}
