package environment

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"strings"
)

var (
	// localParts are those of a line that may name a path: a name with extras, the scheme, the path, a fragment, more extras and a marker.
	localParts = regexp.MustCompile(`^(?:[\w.-]+\s*(\[[^\]]*\])?\s*@\s*)?(file:(?://)?)?(.+?)(#[^\s\[;]*)?(\[[^\]]*\])?\s*(;.*)?$`)
	isPath     = regexp.MustCompile(`^\.|/|` + archive.String())
	isAddress  = regexp.MustCompile(`://|^\$\{|^[^./][^/]*@`)
	releaseOf  = regexp.MustCompile(`^([\w.-]+?)-(\d[\w.+!]*?)(-.*\.whl|\.zip|\.tar\.gz|\.tgz|\.tar\.bz2)$`)
)

// local is a package that a requirements file names by its path: an archive or a directory.
type local struct {
	path     string // as seen from the bundle, or whole
	extras   string // in their brackets
	marker   string // with its semicolon
	absolute string // the line, where it means the same in any directory
	editable bool
}

// localOf reads a line without its options; false for a package from elsewhere.
func localOf(line string) (l local, ok bool) {
	m := localParts.FindStringSubmatch(line)
	if m == nil {
		return l, false
	}
	at, isURL := m[3], m[2] != ""
	if plain, err := url.PathUnescape(at); isURL && err == nil {
		at = plain
	}
	l = local{path: path.Clean(at), extras: cmp.Or(m[1], m[5]), marker: m[6]}
	if path.IsAbs(at) {
		l.absolute = line
	}
	return l, isURL || isPath.MatchString(at) && !isAddress.MatchString(at)
}

// whole is the line for pip, wherever that runs.
func (l local) whole() string {
	return cmp.Or(l.absolute, strings.TrimSpace(abs(l.path)+l.extras+" "+l.marker))
}

// release asks for what an archive holds, as its name tells. Where it does not, no machine has that.
func (l local) release() string {
	if m := releaseOf.FindStringSubmatch(path.Base(l.path)); m != nil {
		return m[1] + l.extras + "==" + m[2] + l.marker
	}
	return l.path
}

// extraNames are its extras, one by one.
func (l local) extraNames() []string {
	return strings.FieldsFunc(l.extras, func(c rune) bool { return strings.ContainsRune("[], ", c) })
}
