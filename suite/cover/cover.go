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
	"sort"
	"strconv"
	"strings"
)

// lineBytesMax is the most that a line of a profile may have.
const lineBytesMax = 1 << 20

// Profile is what was covered in all runs that were added. The zero value is ready to use.
type Profile struct {
	mode  string // set, count or atomic
	files map[string]blocks
}

// blocks are those of a file, with how often each ran.
type blocks map[block]int64

// block is a stretch of statements, from a line and column to another.
type block struct {
	span       [4]int
	statements int
}

func (s blocks) sorted() []block {
	return slices.SortedFunc(maps.Keys(s), func(a, b block) int {
		return cmp.Or(slices.Compare(a.span[:], b.span[:]), cmp.Compare(a.statements, b.statements))
	})
}

// alike has other blocks of the file count for those that they overlap. Go 1.27 parts the same statements otherwise than Go before it.
func (s blocks) alike(others blocks) blocks {
	own := maps.Clone(s)
	maps.DeleteFunc(own, func(b block, _ int64) bool { _, both := others[b]; return both })
	known, all := own.sorted(), make(blocks, len(others))
	for b, times := range others {
		from := sort.Search(len(known), func(i int) bool { return slices.Compare(known[i].span[2:], b.span[:2]) > 0 })
		to := sort.Search(len(known), func(i int) bool { return slices.Compare(known[i].span[:2], b.span[2:]) >= 0 })
		if _, both := s[b]; both || from >= to {
			all[b] = times
			continue
		}
		for _, k := range known[from:to] {
			all[k] = max(all[k], times)
		}
	}
	return all
}

// Empty reports whether nothing was added.
func (p *Profile) Empty() bool { return p.mode == "" }

// Add adds a profile. What one run covered is covered; how often is counted over all of them.
func (p *Profile) Add(r io.Reader) error {
	more := Profile{mode: p.mode}
	err := more.read(r)
	p.mode = more.mode
	for file, of := range more.files {
		for b, times := range p.files[file].alike(of) {
			p.count(file, b, times)
		}
	}
	return err
}

func (p *Profile) count(file string, b block, times int64) {
	if p.files == nil {
		p.files = map[string]blocks{}
	}
	if p.files[file] == nil {
		p.files[file] = blocks{}
	}
	if of := p.files[file]; p.mode == "set" {
		of[b] = max(of[b], min(times, 1))
	} else {
		of[b] = min(of[b], math.MaxInt64-times) + times
	}
}

func (p *Profile) read(r io.Reader) error {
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
		file, b, times, err := parse(line)
		if err != nil || p.mode == "" {
			return fmt.Errorf("line %d: %w", n, cmp.Or(err, errNoProfile))
		}
		p.count(file, b, times)
	}
	return lines.Err()
}

var errNoProfile = errors.New("it is no coverage profile")

// parse reads a line such as example.com/x/a.go:3.14,5.2 2 1: a file, from where to where, statements, and how often they ran.
func parse(line string) (file string, b block, times int64, err error) {
	fields := strings.Split(line, " ")
	at := strings.LastIndexByte(line, ':')
	if len(fields) < 3 || at < 0 {
		return "", b, 0, errNoProfile
	}
	where, rest, _ := strings.Cut(line[at+1:], " ")
	for i, n := range strings.FieldsFunc(where, func(r rune) bool { return r == '.' || r == ',' }) {
		if i == len(b.span) {
			return "", b, 0, errNoProfile
		}
		if b.span[i], err = strconv.Atoi(n); err != nil {
			return "", b, 0, errNoProfile
		}
	}
	statements, count, _ := strings.Cut(rest, " ")
	b.statements, err = strconv.Atoi(statements)
	times, wrong := strconv.ParseInt(count, 10, 64)
	if err != nil || wrong != nil || times < 0 || b.statements < 0 {
		return "", b, 0, errNoProfile
	}
	return line[:at], b, times, nil
}

// WriteTo writes the profile, by files and lines.
func (p *Profile) WriteTo(w io.Writer) (n int64, err error) {
	if p.Empty() {
		return 0, nil
	}
	out := bufio.NewWriter(w)
	written, _ := fmt.Fprintf(out, "mode: %s\n", p.mode) // Flush has the error
	n = int64(written)
	for _, file := range slices.Sorted(maps.Keys(p.files)) {
		for _, b := range p.files[file].sorted() {
			written, _ = fmt.Fprintf(out, "%s:%d.%d,%d.%d %d %d\n", file, b.span[0], b.span[1], b.span[2], b.span[3], b.statements, p.files[file][b])
			n += int64(written)
		}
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
	for file, of := range p.files {
		s := packages[path.Dir(file)]
		for b, times := range of {
			s.All, all.All = s.All+b.statements, all.All+b.statements
			if times > 0 {
				s.Ran, all.Ran = s.Ran+b.statements, all.Ran+b.statements
			}
		}
		packages[path.Dir(file)] = s
	}
	return packages, all
}
