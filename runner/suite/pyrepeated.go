package suite

import (
	"regexp"
	"slices"
	"strings"
)

// A test that runs once for each parameter may compare its runs: that no name comes twice, that all backends give what the first
// has, that an error shrinks with the step. Or a tear-down does. Each interpreter would compare only its own runs.

// pyExpanded is what parameterized and ddt add to a name.
var pyExpanded = regexp.MustCompile(`_\d+(_.*)?$`)

// runsOf counts, for each file, the cases that a function of each name has.
func runsOf(list []collected) map[string]map[string]int {
	runs := map[string]map[string]int{}
	for _, one := range list {
		if runs[one.File] == nil {
			runs[one.File] = map[string]int{}
		}
		name := one.Name[strings.LastIndexAny(one.Name, ":.")+1:]
		runs[one.File][name]++
		if one.Params != "" {
			continue
		}
		if at := pyExpanded.FindStringIndex(name); at != nil {
			runs[one.File][name[:at[0]]]++
		}
	}
	return runs
}

// chains reports whether the tests of a file compare what they find, or pass files on, also by way of a module near it. Runs are those of [runsOf].
func (m pyModules) chains(name string, file *pyFile, runs map[string]int) bool {
	var fixtures, comparers []*pyFunction
	for _, other := range pyNear(name, file) {
		near := m.near(other)
		fixtures, comparers = append(fixtures, near.fixtures...), append(comparers, near.comparers...)
	}
	return slices.ContainsFunc(slices.Concat(file.functions, fixtures), file.checksAfterTests) || file.comparesRuns(runs, comparers) || file.passesFiles(fixtures, runs)
}

// comparers are the functions that assert something of a variable which they fill. To read it is not enough: modules have many caches.
func (p *pyFile) comparers() []*pyFunction {
	return slices.DeleteFunc(slices.Clone(p.functions), func(f *pyFunction) bool {
		return !slices.ContainsFunc(p.keptBy(f), func(name string) bool {
			return slices.ContainsFunc(f.lines, func(line string) bool { return pyAsserts(line) && pyNames(line, name) })
		}) || !p.checksKept(f)
	})
}

func pyAsserts(text string) bool { return containsAny(text, "assert", "fail(", "raise ") }

// comparesRuns reports whether a function that runs for several cases checks a variable in which it has kept something: one of the
// file, or one of these from elsewhere.
func (p *pyFile) comparesRuns(runs map[string]int, comparers []*pyFunction) bool {
	if len(comparers) == 0 && !slices.ContainsFunc(p.functions, func(f *pyFunction) bool { return len(p.setsOnce(f)) > 0 }) {
		return false // as in most files, and to find the helpers takes long
	}
	defined, called := map[string]int{}, map[*pyFunction]int{}
	for _, f := range p.functions {
		defined[f.name]++
	}
	for _, test := range p.functions {
		if !strings.HasPrefix(test.name, "test") {
			continue
		}
		again := func(f *pyFunction) bool { // for the first time
			before := called[f]
			called[f] += max((runs[test.name]+defined[test.name]-1)/defined[test.name], 1)
			return before < 2 && called[f] >= 2
		}
		helper := func(f *pyFunction) bool {
			return again(f) && slices.ContainsFunc(f.lines, pyAsserts) && p.checksKept(f)
		} // else it is a cache
		if again(test) && p.checksKept(test) || slices.ContainsFunc(p.withFixtures(test), helper) ||
			slices.ContainsFunc(comparers, func(f *pyFunction) bool { return test.calls(f.name) && again(f) }) {
			return true
		}
	}
	return false
}

// calls reports whether a function seems to call another of a name, of whatever module.
func (f *pyFunction) calls(name string) bool {
	return slices.ContainsFunc(f.lines, func(line string) bool {
		return strings.Contains(line, name+"(") && (pyNames(line, name) || pyNames(line, "."+name))
	})
}

// checksKept reports whether a function reads a variable in which an earlier call of it has left something.
func (p *pyFile) checksKept(f *pyFunction) bool {
	return slices.ContainsFunc(p.keptBy(f), func(name string) bool { return f.readsEarlier(name) && !p.resets(name) })
}

// keptBy are the variables that a function leaves changed.
func (p *pyFile) keptBy(f *pyFunction) (kept []string) {
	for name, stays := range p.setsOnce(f) {
		if stays {
			kept = append(kept, name)
		}
	}
	slices.Sort(kept)
	return kept[:min(len(kept), pyLeftMax)]
}

// checksAfterTests reports whether a function that runs after several tests asserts something of a variable which they have filled.
func (p *pyFile) checksAfterTests(down *pyFunction) bool {
	lines, yielded := down.lines, ""
	if at := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "yield") }); at >= 0 && p.shared[down.name] {
		lines, yielded = lines[at+1:], strings.TrimSpace(strings.TrimPrefix(lines[at], "yield"))
	} else if !pyDown.MatchString(down.name) {
		return false
	}
	text := strings.Join(lines, "\n")
	return pyAsserts(text) && slices.ContainsFunc(p.functions, func(f *pyFunction) bool {
		return f != down && !p.shared[f.name] && !pyUp.MatchString(f.name) && slices.ContainsFunc(p.keptBy(f), func(name string) bool {
			if variable, _ := firstWord(name); variable == down.name {
				name = yielded
			}
			return pyNames(text, name)
		})
	})
}

// readsEarlier reports whether a function reads a variable that it has not replaced by then, unless under a condition.
func (f *pyFunction) readsEarlier(name string) bool {
	conditional := false
	for _, line := range f.lines {
		conditional = conditional || strings.HasPrefix(line, "if ")
		if !pyNames(line, name) || strings.HasPrefix(line, "global ") {
			continue
		}
		target, value, assigns := strings.Cut(line, " = ")
		switch {
		case !assigns || !strings.HasSuffix(target, name):
			if pyNames(line[max(len(pySets.FindString(line))-1, 0):], name) {
				return true
			}
		case pyNames(value, name):
			return true
		case !conditional:
			return false
		}
	}
	return false
}
