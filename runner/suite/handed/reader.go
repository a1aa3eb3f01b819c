package handed

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

var (
	assigns = regexp.MustCompile(`^(?:self\.|cls\.)?(\w+)(?:: \w+)? :?$`) // up to the =
	// setsKey and getsKey have a variable of the environment, or a key in the cache of pytest.
	setsKey = regexp.MustCompile(`^os\.environ\[["'](\w+)["']\] ?=[^=]|(?:environ\.setdefault|os\.Setenv|config\.cache\.set)\(["']([^"']+)`)
	getsKey = regexp.MustCompile(`(?:environ\[|(?:environ\.get|[gG]etenv|LookupEnv|cache\.get)\()["']([^"']+)|["'](\w+)["'] (?:not )?in os\.environ`)
)

// reader goes through the lines of a function.
type reader struct {
	*Source
	*Function
	Uses
	at     int
	own    map[string]value // what it has assigned
	called []string         // helpers so far
}

func (r *reader) read() {
	for _, name := range r.After {
		r.call(name)
	}
	deferred, later := false, false // whether what follows may run at its end, and whether that tidies
	for r.at = range r.Lines {
		text := r.Lines[r.at]
		if containsAny(text, "hdir(", "isolated_filesystem(") {
			break // its paths lead elsewhere from here on
		}
		if r.keys(text); len(r.made) > r.tidied && tidies(text) {
			r.tidied = len(r.made)
		}
		r.line(text)
		deferred = deferred || strings.HasPrefix(text, "defer ")
		later = later || deferred && tidies(text) || containsAny(text, "Cleanup(", "addfinalizer(")
	}
	if later {
		r.tidied = len(r.made)
	}
}

// call takes what the helpers of a name do for the function's own.
func (r *reader) call(name string) {
	if len(r.helpers[name]) == 0 || len(r.called) == helpersMax || slices.Contains(r.called, name) {
		return
	}
	r.called = append(r.called, name)
	for _, helper := range r.helpers[name] {
		uses := r.Source.Uses(helper)
		for _, l := range uses.looks {
			r.look(l)
		}
		for _, m := range uses.made {
			r.make(m)
		}
	}
}

func (r *reader) line(text string) {
	if len(text) > lineMax {
		return
	}
	l, name := line{rest: text, shell: containsAny(text, "shell=True", "os.system(", `"-c"`), lookUp: r.lookUp, note: r.note}, ""
	if target, rest, has := strings.Cut(text, "= "); has && !strings.Contains(target, "(") {
		if m := assigns.FindStringSubmatch(target); m != nil {
			name, l.rest = m[1], rest
		}
	}
	if anyCall(text, r.guards) {
		l.note = func(_ verb, v value) { r.look(Look{Path: v.name(), Need: Wants}) }
	}
	items := l.items()
	if name == "" || len(items) != 1 {
		l.each(names, items)
		items = []value{{}}
	}
	r.own[name] = items[0]
	for name := range calls(text) {
		r.call(name)
	}
}

func (r *reader) lookUp(name string) value {
	bare := strings.TrimPrefix(name, ".")
	if v, is := r.own[bare]; is {
		return v
	}
	switch {
	case ofProject[name]:
		return project
	case name == "" || !r.Shares(name):
		return value{}
	}
	return cmp.Or(r.values[bare], value{true, "$" + bare})
}

// note takes what the line at hand does with a path.
func (r *reader) note(does verb, v value) {
	if !v.known {
		return
	}
	path := v.name()
	if (does == saves || does == loads || does == addsTo) && !strings.ContainsAny(path, "./$") {
		does = names
	}
	switch {
	case path == "" || does == removes:
	case does == names || does == writes || does == saves:
		r.make(made{path: path, below: v.variable(), written: does != names})
	case does == addsTo:
		r.addTo(path)
	case givesUpAt(r.Lines, r.at):
		r.look(Look{Path: path, Need: Wants})
	case does == lists || does == probes && checksIfThere(r.Lines, r.at):
		r.look(Look{Path: path, Need: Checks})
	case does != probes || insists(r.Lines, r.at):
		r.look(Look{Path: path, Need: Reads})
	}
}

func hasKey(text string) bool {
	return containsAny(text, "environ", "etenv(", "Env(", "cache.")
}

func (r *reader) keys(text string) {
	if !hasKey(text) {
		return
	}
	if m := setsKey.FindStringSubmatch(text); m != nil {
		r.make(made{path: "=" + m[1] + m[2], written: true})
	} else if m := getsKey.FindStringSubmatch(text); m != nil {
		r.look(Look{Path: "=" + m[1] + m[2], Need: Reads})
	}
}

// tidies reports whether nothing may be left after a line of what came before.
func tidies(text string) bool {
	return strings.HasPrefix(text, "del ") || containsAny(text, "remove(", "unlink(", "rmtree(", "Remove(", "RemoveAll(", "Unsetenv(", "Clearenv(", "environ.pop(")
}

func givesUp(text string) bool {
	return text == "return" || containsAny(text, "skip(", "Skip(", "Skipf(", "skipTest(", "SkipTest(", "SkipNow(")
}

// givesUpAt reports whether a function skips itself or returns right after a line, or for an exception there.
func givesUpAt(lines []string, at int) bool {
	soon := func(from, n int) []string { return lines[from:min(from+n, len(lines))] }
	if slices.ContainsFunc(soon(at, 3), givesUp) {
		return true
	}
	except := slices.IndexFunc(soon(at, 5), func(text string) bool { return strings.HasPrefix(text, "except") })
	return except > 0 && slices.ContainsFunc(soon(at+except, 2), givesUp)
}

// insists reports whether a test fails where a line does not find a file.
func insists(lines []string, at int) bool {
	text := lines[at]
	if strings.Contains(text, "err != nil") {
		return containsAny(lines[min(at+1, len(lines)-1)], ".Fatal", ".Error")
	}
	return containsAny(text, "assert ", "assertTrue(") && !strings.Contains(text, "not ")
}

// checksIfThere reports whether a line lets the next ones run only where a file is there, and not to remove it.
func checksIfThere(lines []string, at int) bool {
	text := lines[at]
	return strings.HasPrefix(text, "if ") && !strings.Contains(text, "not ") && (strings.HasSuffix(text, ":") || strings.Contains(text, "== nil")) &&
		!slices.ContainsFunc(lines[at:min(at+2, len(lines))], tidies)
}

func containsAny(text string, pieces ...string) bool {
	return slices.ContainsFunc(pieces, func(piece string) bool { return strings.Contains(text, piece) })
}
