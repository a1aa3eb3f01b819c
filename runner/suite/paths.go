package suite

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Tests that write to a fixed path, such as /tmp/test.db, have it to themselves at home. Only the very same path counts, and only with
// another program: a flaky test may keep a file of its own, and would pass if it ran again.

const (
	pathsMax = 64 // that one program writes, and that it reads, are followed

	// A failure waits wordWithin for word that another program has just written there. After wordWaits of them the suite has failed
	// anyway, and thousands may follow: only one in lookEvery is looked into.
	wordWithin = 50 * time.Millisecond
	wordWaits  = 10
	lookEvery  = time.Second

	// tidyWithin is how long a program that is to run again may take to end by itself. Killed, it would leave its files in its own way.
	tidyWithin = 30 * time.Second
)

// paths are the fixed ones that a program has used.
type paths struct {
	written map[use]string
	read    []string
	shared  string // the first to which another of its suite has written
	refused string // a lock that it has asked for, and not got so far
	waits   int
	looked  time.Time
	tidies  time.Time // until when it may go on after it has clashed
}

// reads takes in a file that the program has read, or has named to another.
func (p *paths) reads(at *seat, path string) {
	if len(p.read) < pathsMax && at.claim(reading(path)) {
		p.read = append(p.read, path)
	}
}

func (p *paths) writes(at *seat, path string) {
	if p.written == nil {
		p.written = map[use]string{}
	}
	if u := writing(path); len(p.written) < pathsMax && at.claim(u) {
		if p.written[u] = path; at.tell(u) && p.shared == "" {
			p.shared = path
		}
	}
}

// hear takes in what other programs have told this one, which may have ended since.
func (p *paths) hear(at *seat, within time.Duration) {
	if p.shared == "" && len(p.written) > 0 {
		p.shared = p.written[at.told(within)]
	}
}

// contested is one that another program may have changed since a time, to the harm of a test that has failed; "" where there is none.
func (p *paths) contested(at *seat, since time.Time) string {
	if p.waits++; p.waits > wordWaits && time.Since(p.looked) < lookEvery {
		return p.shared
	}
	p.looked = time.Now()
	if p.hear(at, wordWithin); p.shared != "" {
		return p.shared
	}
	read := map[use]string{} // by what another would have done there
	for _, path := range p.read {
		read[writing(path)] = path
		if info, err := os.Stat(path); err == nil && !info.ModTime().Before(since) { // by a program that tests have started, or by appending
			read[reading(path)] = path
		}
	}
	u, _ := at.common(slices.Sorted(maps.Keys(read))...)
	return read[u]
}

var (
	absolutePath = regexp.MustCompile(`(?:^|[ '"‘])(/[^\s'"’:/]+/[^\s'"’:]+)`)
	pathTaken    = regexp.MustCompile(`(?i)file exists|directory not empty|EEXIST`)
	pathGone     = regexp.MustCompile(`(?i)no such file|ENOENT`)
)

// changedUnder is a fixed path that a failure finds taken, or gone since a time; "" where it names none.
// That tells of programs which do not say where they write.
func changedUnder(message string, since time.Time, own []string) string {
	for line := range strings.Lines(message) {
		found := absolutePath.FindStringSubmatch(line)
		if found == nil || slices.ContainsFunc(own, func(dir string) bool { return strings.HasPrefix(found[1], dir) }) {
			continue
		}
		if pathTaken.MatchString(line) || pathGone.MatchString(line) && removed(found[1], since) {
			return found[1]
		}
	}
	return ""
}

// removed reports whether a path may have gone since a time, as far as the closest directory above it can tell. One that is
// there by now the test may have made, to pass the next time.
func removed(path string, since time.Time) bool {
	if _, err := os.Lstat(path); err == nil {
		return false
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil || dir == filepath.Dir(dir) {
			return err == nil && !info.ModTime().Before(since)
		}
	}
}
