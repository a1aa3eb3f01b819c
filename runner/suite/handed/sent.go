package handed

import (
	"io/fs"
	"path"
	"strings"
	"time"
)

const filesMax = 100_000 // that are looked at

// Sent knows which files are there before any test.
type Sent struct {
	files  fs.FS
	before time.Time
	paths  []string // once they are asked for; with those of their directories
	known  map[string]bool
}

// NewSent has the files that were written before a time: the first tests may have run by when it is asked.
func NewSent(files fs.FS, before time.Time) *Sent {
	return &Sent{files: files, before: before}
}

// MayHave reports whether a look may find something that no test has made.
func (s *Sent) MayHave(l Look) bool {
	switch l.Path[0] {
	case '$', '=':
		return l.Need != Wants
	case '/', '~':
		return !strings.HasPrefix(l.Path, "/tmp/")
	}
	if s.known == nil {
		s.known = map[string]bool{}
		s.list()
	}
	has, known := s.known[l.Path]
	if !known {
		has = strings.HasPrefix(l.Path, "../") || len(s.paths) >= filesMax || s.any(l.Path)
		s.known[l.Path] = has
	}
	return has
}

func (s *Sent) any(pattern string) bool {
	end := pattern[strings.LastIndexAny(pattern, "*?]")+1:]
	for _, name := range s.paths {
		if strings.HasSuffix(name, end) && endsAs(pattern, name) {
			return true
		}
	}
	return false
}

// list leaves out what only keeps a directory in git, and the directories that have nothing else.
func (s *Sent) list() {
	has := map[string]bool{".": true}
	_ = fs.WalkDir(s.files, ".", func(name string, entry fs.DirEntry, err error) error { // what cannot be read is not there
		if err != nil || entry.IsDir() || strings.HasPrefix(entry.Name(), ".git") || entry.Name() == ".keep" {
			return nil
		}
		if info, err := entry.Info(); err == nil && !info.ModTime().After(s.before) {
			for ; !has[name]; name = path.Dir(name) {
				has[name], s.paths = true, append(s.paths, name)
			}
		}
		if len(s.paths) >= filesMax {
			return fs.SkipAll
		}
		return nil
	})
}
