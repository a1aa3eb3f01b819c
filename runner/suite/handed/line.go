package handed

import (
	"regexp"
	"strings"
	"unicode"
)

// A line is read as far as that tells which paths it builds, and to which calls it gives them. Python and Go are alike in that.

// Bounds of a line that is read.
const (
	lineMax  = 500 // bytes
	pathMax  = 200
	depthMax = 20
)

// value is what an expression may be as a path. The zero value is none, or one of the test's own, as below its temporary directory.
type value struct {
	known bool
	// path has * for what varies, and begins with $NAME where it is below a variable that tests share. It is "" for a place in the project.
	path string
}

var (
	project = value{known: true}
	varies  = regexp.MustCompile(`\{[^{}]*\}|%[\d.]*[a-z]`)
	// ofProject are modules and variables from which a path in the project begins.
	ofProject = map[string]bool{"os": true, "glob": true, "filepath": true, "pathlib": true, "Path": true, "__file__": true}
)

// then is the value with more behind it.
func (v value) then(between string, more value) value {
	switch {
	case !v.known || len(v.path)+len(more.path) > pathMax:
		return value{}
	case v == project:
		return more
	case !more.known || strings.HasPrefix(more.path, "$"):
		more.path = "*"
	}
	return value{true, v.path + between + more.path}
}

// line reads expressions from a text.
type line struct {
	rest   string
	shell  bool // its strings may be commands
	depth  int
	lookUp func(name string) value
	note   func(verb, value)
}

func (l *line) takes(sign string) bool {
	rest, has := strings.CutPrefix(strings.TrimLeft(l.rest, " \t"), sign)
	if has {
		l.rest = rest
	}
	return has
}

// items reads to the bracket that closes, or to the end, and returns what stands last between the commas.
func (l *line) items() (items []value) {
	if l.depth++; l.depth > depthMax {
		l.rest = ""
	}
	defer func() { l.depth-- }()
	for anew := true; ; {
		if l.rest = strings.TrimLeft(l.rest, " \t"); l.rest == "" || l.rest[0] == '#' || l.takes(")") || l.takes("]") || l.takes("}") {
			return items
		}
		if l.takes(",") {
			anew = true
			continue
		}
		if v := l.sum(); anew {
			items, anew = append(items, v), false
		} else {
			l.note(names, items[len(items)-1])
			items[len(items)-1] = v
		}
	}
}

func (l *line) sum() value {
	v := l.chain()
	for {
		switch {
		case l.takes("//"):
			l.rest = ""
		case l.takes("/"):
			v = v.then("/", l.chain())
		case l.takes("+"):
			v = v.then("", l.chain())
		default:
			return v
		}
	}
}

// chain reads something with its attributes and calls.
func (l *line) chain() value {
	v := l.first()
	for strings.HasPrefix(l.rest, ".") {
		l.rest = l.rest[1:]
		switch name := l.word(); {
		case l.opens():
			v = l.call(v, name, l.items())
		case v == project && (name == "path" || name == "parent"):
		case v == project && name == "parents" && l.takes("["):
			l.items()
		case IsConstant(name):
			v = l.lookUp(name)
		default:
			v = value{}
		}
	}
	return v
}

func (l *line) first() value {
	l.rest = strings.TrimLeft(l.rest, " \t")
	name := l.word()
	switch {
	case l.rest != "" && strings.IndexByte("\"'`", l.rest[0]) >= 0:
		return l.text()
	case name != "" && l.opens():
		return l.call(project, name, l.items())
	case (name == "self" || name == "cls") && l.takes("."):
		if name = l.word(); l.opens() {
			return l.call(value{}, name, l.items())
		}
		return l.lookUp("." + name)
	case name != "":
		return l.lookUp(name)
	case l.takes("("), l.takes("["), l.takes("{"):
		items := l.items()
		if len(items) == 1 {
			return items[0]
		}
		l.each(names, items)
	case l.rest != "" && strings.IndexByte(")]},", l.rest[0]) < 0:
		l.rest = l.rest[1:]
	}
	return value{}
}

func (l *line) opens() (does bool) {
	l.rest, does = strings.CutPrefix(l.rest, "(")
	return does
}

func (l *line) word() (word string) {
	end := strings.IndexFunc(l.rest, isNoWord)
	if end < 0 {
		end = len(l.rest)
	}
	word, l.rest = l.rest[:end], l.rest[end:]
	return word
}

// text reads a string. One that begins with a field, as f"{OUT}/a.csv" does, is below that.
func (l *line) text() value {
	var text string
	text, l.rest, _ = strings.Cut(l.rest[1:], l.rest[:1])
	if l.shell && strings.Contains(text, " ") {
		for word := range strings.FieldsSeq(text) {
			l.note(names, value{true, strings.Trim(word, "<>;'\"")})
		}
	}
	if text == "" || len(text) > pathMax || strings.ContainsAny(text, " \\$") || strings.Contains(text, "://") {
		return value{}
	}
	if !strings.ContainsAny(text, "{%") {
		return value{true, text}
	}
	base := project
	if at := varies.FindStringIndex(text); at != nil && at[0] == 0 {
		base, text = l.lookUp(strings.Trim(text[:at[1]], "{}")), text[at[1]:]
	}
	return base.then("", value{true, varies.ReplaceAllString(text, "*")})
}

func (l *line) each(does verb, values []value) {
	for _, v := range values {
		l.note(does, v)
	}
}

// call notes what a function or method does with paths, and returns the one that it builds.
func (l *line) call(of value, name string, args []value) value {
	does := verbOf(name)
	switch {
	case does == joins:
		return joined(of, name, args)
	case does == lists && strings.HasSuffix(strings.ToLower(name), "glob") && len(args) > 0:
		l.note(lists, of.then("/", args[0]))
		return value{}
	case does == loads && len(args) > 0:
		l.note(loads, args[0])
		l.each(names, args[1:])
		return value{}
	case does == names || does == saves || does == loads:
		l.each(does, args)
		return value{}
	}
	if len(args) == 0 || of != project && of.known && does == opens || strings.Contains(name, "_") { // a method of the path
		args = append([]value{of}, args...)
	}
	switch {
	case does == lists:
		args[0] = args[0].then("/", value{})
	case does == connects && (strings.HasSuffix(args[0].path, "db") || strings.Contains(args[0].path, ".sqlite")):
		does = addsTo
	case does == connects:
		does = names
	case does == opens:
		does = opensFor(args[1:])
	case name == "importorskip":
		args[0] = args[0].then("", value{true, ".py"})
	}
	l.note(does, args[0])
	return value{}
}

// opensFor tells by the mode among the further arguments of open.
func opensFor(args []value) verb {
	switch {
	case len(args) == 0 || len(args[0].path) > len("wb+"):
	case strings.ContainsAny(args[0].path, "wx"):
		return writes
	case strings.Contains(args[0].path, "a"):
		return addsTo
	}
	return reads
}

// joined is the path that a call builds.
func joined(of value, name string, args []value) value {
	switch {
	case len(args) == 0 || name == "format":
		return of
	case name == "Sprintf":
		return args[0]
	case name == "dirname" && args[0] == project:
		return project
	case name == "dirname":
		return value{}
	case name != "joinpath":
		of = project
	}
	for _, more := range args {
		of = of.then("/", more)
	}
	return of
}

// IsConstant reports whether a name is in capitals.
func IsConstant(name string) bool {
	return name == strings.ToUpper(name) && name != strings.ToLower(name)
}

func isNoWord(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
