package handed

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// ofFile is a name that can hardly be anything else than that of one file.
var ofFile = regexp.MustCompile(`^[^*]+\.[a-zA-Z]\w*$`)

// Need is what becomes of a test that does not find something.
type Need int

// The needs. Only the first makes a test fail.
const (
	Reads  Need = iota
	Checks      // it checks what it finds, and so nothing
	Wants       // it skips itself, or returns
)

// Look is a look for a file, or for a variable of the environment.
type Look struct {
	Path string // a pattern, which may begin with $VARIABLE; or =NAME
	Need Need
}

// Stem is a text that a file has where it spells out the path.
func (l Look) Stem() string {
	if !strings.Contains(l.Path, "*") {
		return strings.TrimLeft(path.Base(l.Path), "$=")
	}
	pieces := strings.FieldsFunc(l.Path, func(r rune) bool { return strings.ContainsRune("/*?$=", r) })
	return slices.MaxFunc(append(pieces, ""), func(a, b string) int { return len(a) - len(b) })
}

// made is what a function has written, or else given to a call that may write it.
type made struct {
	path    string
	below   string // $VARIABLE, where the path began with that
	written bool
}

// Uses are what a function does first with each path.
type Uses struct {
	looks  []Look
	made   []made
	tidied int // so many of made may be gone in the end
}

func (u *Uses) look(l Look) {
	if l.Path != "" && len(u.looks) < usesMax && !slices.Contains(u.looks, l) && !slices.ContainsFunc(u.made, func(m made) bool { return finds(l.Path, m.path) }) {
		u.looks = append(u.looks, l)
	}
}

func (u *Uses) make(m made) {
	if room := len(u.made) < usesMax || m.written && len(u.made) < 2*usesMax; room && !slices.ContainsFunc(u.looks, func(l Look) bool { return finds(l.Path, m.path) }) {
		u.made = append(u.made, m)
	}
}

// addTo takes a file that is both looked for and written, as a database is.
func (u *Uses) addTo(name string) {
	if len(u.made) < usesMax {
		u.look(Look{Path: name, Need: Reads})
		u.made = append(u.made, made{path: name, written: true})
	}
}

// Leaves reports whether the function seems to leave what a later one looks for. That it names the file is enough where no such one was
// sent, or the later one gives up without it.
func (u Uses) Leaves(l Look, sent *Sent) bool {
	left := u.made
	if l.Need != Wants {
		left = left[u.tidied:]
	}
	return slices.ContainsFunc(left, func(m made) bool {
		switch within, is := strings.CutPrefix(l.Path, m.below+"/"); {
		case is && m.below != "" && m.written && endsAs(within, m.path):
			return true
		case !finds(l.Path, m.path) || !m.written && path.Base(m.path) == "*":
			return false
		case m.path == l.Path && !strings.Contains(l.Path, "*") && (m.written || l.Need == Wants):
			return true // one that was sent may be stale
		}
		return (m.written || l.Need != Reads || ofFile.MatchString(l.Path)) && !sent.MayHave(l)
	})
}

// variable is the one with which a path begins, if any.
func (v value) variable() string {
	if first, _, _ := strings.Cut(v.path, "/"); strings.HasPrefix(first, "$") {
		return first
	}
	return ""
}

// name is a value as a path to compare; "" for none. A variable at its start is left out where the rest tells enough.
func (v value) name() string {
	name := path.Clean(strings.ReplaceAll(v.path, "**/", ""))
	if _, rest, has := strings.Cut(name, "/"); has && name[0] == '$' {
		if first, _, _ := strings.Cut(rest, "/"); !strings.Contains(first, "*") {
			name = rest
		}
	}
	if strings.Trim(name, "*./") == "" {
		return ""
	}
	return name
}

// finds reports whether a look for a pattern comes upon a path, or goes into it. Either may lack directories at its start.
func finds(pattern, name string) bool {
	if pattern == name {
		return true
	}
	if !strings.Contains(pattern, "*") {
		return strings.HasSuffix(pattern, "/"+name) && strings.Contains(name, ".") || strings.HasSuffix(name, "/"+pattern) || strings.Contains(name, "*") && endsAs(name, pattern)
	}
	return endsAs(pattern, name) || path.Dir(pattern) == name
}

// endsAs reports whether the last elements of a path match a pattern.
func endsAs(pattern, name string) bool {
	elements, n := strings.Split(name, "/"), strings.Count(pattern, "/")+1
	matches, _ := path.Match(pattern, strings.Join(elements[max(len(elements)-n, 0):], "/")) // a wrong pattern matches nothing
	return matches
}
