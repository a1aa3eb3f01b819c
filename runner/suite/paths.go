package suite

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Tests that write to a fixed path, such as /tmp/test.db, have it to themselves at home.

const (
	pathsMax = 64 // that one program writes, and that it reads, are followed

	// A failure waits wordWithin for word that another program has just written there. So do wordWaits of them.
	wordWithin = 50 * time.Millisecond
	wordWaits  = 10

	// tidyWithin is how long a program that is to run again may take to end by itself. Killed, it would leave its files in its own way.
	tidyWithin = 30 * time.Second
)

// paths are the fixed ones that a program has used.
type paths struct {
	written map[use]string
	read    []read
	shared  string // the first to which another of its suite has written
	waits   int
	tidies  time.Time // until when it may go on after it has clashed
}

// read is a file that a program has read or has named to another, and the path that it counts as.
type read struct{ file, path string }

func (p *paths) reads(r read) {
	if len(p.read) < pathsMax {
		p.read = append(p.read, r)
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
	within := time.Millisecond
	if p.waits++; p.waits <= wordWaits {
		within = wordWithin
	}
	if p.hear(at, within); p.shared != "" {
		return p.shared
	}
	var uses []use
	for _, r := range p.read {
		info, err := os.Stat(r.file)
		if err == nil && !info.ModTime().Before(since) && p.written[writing(r.path)] == "" {
			return r.path
		}
		uses = append(uses, writing(r.path))
	}
	if u, some := at.common(uses...); some { // as a download that was not done
		return p.read[slices.Index(uses, u)].path
	}
	return ""
}

var (
	absolutePath = regexp.MustCompile(`(?:^|[ '"‘])(/[^\s'"’:/]+/[^\s'"’:]+)`)
	pathTaken    = regexp.MustCompile(`(?i)file exists|not empty|EEXIST`)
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
		if pathTaken.MatchString(line) || pathGone.MatchString(line) && changed(found[1], since) {
			return found[1]
		}
	}
	return ""
}

// changed reports whether a path may have been removed since a time, as far as the closest directory above it can tell.
func changed(path string, since time.Time) bool {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil || dir == filepath.Dir(dir) {
			return err == nil && !info.ModTime().Before(since)
		}
	}
}
