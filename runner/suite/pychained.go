package suite

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite/handed"
)

// Tests are chained where one reads what an earlier one has left in a variable. Apart they fail, or skip themselves and hide a failure.
// It is a guess from the text: what a test does by way of the code under test is not seen.

const pyLeftMax = 100 // variables of a file that are followed

var (
	pyOrders = regexp.MustCompile(`mark\.(incremental\b|dependency\([^)]*depends|depends\(|order\(|run\((order|after))`)
	pyRaises = regexp.MustCompile(`^with [\w.]*[rR]aises\w*\(.*:$`) // what follows is to fail
	// pySets has a variable, its attribute if any, and what is done with that.
	pySets = regexp.MustCompile(`^(self\.__class__|type\(self\)|\w+)(\.\w+)?( ?\+?=[^=]|\[.+?\] ?\+?=[^=]|(?:\[.+?\])?\.(?:append|add|extend|update|remove|discard|put|push|insert|save)\(|\.execute\w*\(f?["']+(?i:insert|update|delete) )`)
	// pySetsByCall has a variable and the attribute that is set, or else the iterator that goes on.
	pySetsByCall = regexp.MustCompile(`^setattr\(([\w.]+|type\(self\)), ["'](\w+)["']|(?:^|[ (])next\(([\w.]+)[,)]`)
	// pyKeeps has the same of a call that changes it and gives a value, which may be anywhere in a line.
	pyKeeps = regexp.MustCompile(`(self\.__class__|type\(self\)|\w+)(\.\w+)?(\.setdefault\(|\.pop(?:left\(|\(0?)\))`)
)

// chainedFiles notes on the cases of a list, whose files are below root, where they are chained or watched, and where their names are steady.
// No test has run before a time.
func chainedFiles(root string, began time.Time, sources loaded, list []collected) []collected {
	dir, err := os.OpenRoot(root)
	if err != nil {
		return list
	}
	defer dir.Close()
	chained, shared, numbered := map[string]bool{}, map[string][]string{}, numberedFiles(list)
	steady, modules, runs := map[string]bool{}, pyModules{dir, map[string]pyModule{}, map[string]*pyFile{}}, runsOf(list)
	across := pyAcross{root: dir, leads: map[string]string{}, places: map[string]string{}}
	sent := handed.NewSent(dir.FS(), began)
	watched, watches := map[string]labmesh.Watch{}, newWatches(dir, sources, list)
	var files []string
	var wants []pyWant
	for _, one := range list {
		if _, known := chained[one.File]; !known && strings.HasSuffix(one.File, ".py") {
			text := pySource(dir, one.File)
			file := readPython(text, fixturesIn(dir, path.Dir(one.File), shared))
			chained[one.File] = file.chained(text, sent) || modules.chains(one.File, file, runs[one.File]) || numbered[one.File] && modules.byChance(one.File, file)
			steady[one.File], watched[one.File] = !modules.draws(one.File, file), watches.of(one.File, text, file)
			across.add(one.File, text, file)
			files, wants = append(files, one.File), append(wants, modules.wantedBy(one.File, text, file)...)
		}
	}
	across.joinNumbered(list)
	across.joinWanted(files, wants, sent)
	for i, one := range list {
		list[i].Joins, list[i].Steady, list[i].Watch = across.leads[one.File], steady[one.File], watched[one.File]
		list[i].Chained = chained[one.File] || list[i].Joins != ""
	}
	return list
}

// chained reports whether some tests in the text of the file are chained, or marks put them in an order.
func (p *pyFile) chained(text string, sent *handed.Sent) bool {
	if pyOrders.MatchString(text) {
		return true
	}
	var tests []*pyFunction
	var names []string
	for _, f := range p.functions {
		if !strings.HasPrefix(f.name, "test") {
			continue
		}
		if skipsForEarlier(strings.Join(f.lines, "\n"), names) {
			return true
		}
		tests, names = append(tests, f), append(names, f.name)
	}
	return areSteps(names) || slices.ContainsFunc(p.functions, (*pyFunction).setsAndSkips) || slices.ContainsFunc(p.functions, p.clearsAfterTests) ||
		p.passesVariables(tests, p.helpersOf) || p.asHanded().Chained(p.asHanded().tests, sent) ||
		slices.ContainsFunc(p.functions, p.helperKeeps) && p.passesVariables(tests, p.withFixtures)
}

func (p *pyFile) helperKeeps(f *pyFunction) bool {
	return p.helpers[f.name] == f && len(p.keptBy(f)) > 0
}

// passesVariables reports whether a test needs a variable that an earlier one has set. What its helpers set it does not need, so
// tests are looked at with and without their fixtures.
func (p *pyFile) passesVariables(tests []*pyFunction, helpersOf func(*pyFunction) []*pyFunction) bool {
	var left []string
	seen := map[string]bool{}
	for _, test := range tests {
		helpers := helpersOf(test)
		if slices.ContainsFunc(left, func(name string) bool { return p.needs(test, helpers, name) }) {
			return true
		}
		for _, f := range append(helpers, test) {
			for name, stays := range p.setsOnce(f) {
				if !stays || seen[name] || len(seen) == pyLeftMax {
					continue
				}
				if seen[name] = true; !p.resets(name) {
					left = append(left, name)
				}
			}
		}
	}
	return false
}

// sets are the variables that a function changes, and whether that lasts: what is assigned twice counts as set back.
func (p *pyFile) sets(f *pyFunction) map[string]bool {
	sets, inner := map[string]bool{}, false // self is of a class within the function
	for i, line := range f.lines {
		pattern, line := pySets, pyStatement(line)
		if containsAny(line, ".setdefault(", ".pop") && pyKeeps.MatchString(line) {
			pattern, line = pyKeeps, pyKeeps.FindString(line)
		}
		word, rest := firstWord(line)
		inner = inner || word == "class" && !f.takes("self")
		if !p.lasts[word] && word != "global" && (inner || word != "self" && word != "type") || strings.HasPrefix(rest, ".assert") {
			continue // the pattern takes long
		}
		if p.lasts[word] && !p.shared[word] && f.takes(word) || i > 0 && pyRaises.MatchString(f.lines[i-1]) {
			continue
		}
		m := pattern.FindStringSubmatch(line)
		switch {
		case word == "global":
			for _, name := range strings.FieldsFunc(rest, isNoWord) {
				if f.assigns(name) {
					sets[name] = !f.restores(name)
				}
			}
		case m != nil && (m[3][0] == '[' || m[3][0] == '.'):
			if name := p.variable(m[1], m[2]); name != "" && !f.assigns(m[1]) {
				sets[name] = !f.assigns(m[1] + m[2])
			}
		case m != nil && m[2] != "" && m[1] != "self" && !f.assigns(m[1]):
			if name := p.variable(m[1], m[2]); name != "" {
				_, again := sets[name]
				sets[name] = !again
			}
		}
	}
	return sets
}

// pyLasting gives one name to what pytest keeps from test to test: other tests know its attributes by their names alone.
var pyLasting = strings.NewReplacer("request.cls.", "self.__class__.", "request.module.", "self.__class__.", "request.session.", "self.__class__.",
	"request.config.", "self.__class__.", "pytestconfig.", "self.__class__.")

// pyStatement is a line without a condition before it, and with the first alone of several attributes that it assigns.
// What setattr and next do it says as an assignment and a method would.
func pyStatement(line string) string {
	if strings.HasPrefix(line, "if ") || strings.HasPrefix(line, "else: ") {
		if _, then, has := strings.Cut(line, ": "); has && !strings.HasSuffix(line, ":") {
			line = then
		}
	}
	if containsAny(line, "setattr(", "next(") {
		if m := pySetsByCall.FindStringSubmatch(line); m != nil && m[3] != "" {
			return m[3] + ".pop()"
		} else if m != nil {
			line = m[1] + "." + m[2] + " = _"
		}
	}
	if containsAny(line, "request.", "pytestconfig.") {
		line = pyLasting.Replace(line)
	}
	if first, _, several := strings.Cut(line, ", "); several && strings.Contains(first, ".") && !strings.ContainsAny(first, " ([") && strings.Contains(line, " = ") {
		return first + " = _"
	}
	return line
}

// variable is what other tests call a variable or its attribute; "" for one that ends with its test.
func (p *pyFile) variable(name, attribute string) string {
	switch {
	case p.suites[name], name == "self" && p.lasts[attribute]:
		return attribute
	case p.lasts[name]:
		return name + attribute
	}
	return ""
}

// resets reports whether a variable is emptied anywhere, or set around each test.
func (p *pyFile) resets(name string) bool {
	return slices.ContainsFunc(p.functions, func(f *pyFunction) bool {
		around := slices.Contains([]string{"setUp", "tearDown", "setup_method", "teardown_method", "setup_function", "teardown_function"}, f.name)
		return slices.ContainsFunc(f.lines, func(line string) bool {
			_, rest, has := strings.Cut(line, name)
			return has && (around && strings.HasPrefix(rest, " = ") || rest == ".clear()" || strings.HasPrefix(rest, "[:]") || strings.HasPrefix(line, "del "))
		})
	})
}

// restores reports whether a function keeps the value of a variable by another name, and sets it from there in the end.
func (f *pyFunction) restores(name string) bool {
	for _, line := range slices.Backward(f.lines) {
		if pyAssigns(line, name) {
			kept, is := strings.CutPrefix(line, name+" = ")
			return is && slices.Contains(f.lines, kept+" = "+name)
		}
	}
	return false
}

// reads reports whether a function names a variable before it has changed that, or made its own of that name.
func (f *pyFunction) reads(name string) bool {
	_, attribute, _ := strings.Cut(name, ".")
	for _, line := range f.lines {
		if attribute != "" && containsAny(line, "getattr(", "hasattr(") && containsAny(line, `"`+attribute+`"`, "'"+attribute+"'") {
			return true
		}
		if pyNames(line, name) && !strings.HasPrefix(line, "global ") {
			return !pyAssigns(line, name) && pyNames(line[max(len(pySets.FindString(line))-1, 0):], name)
		}
	}
	return false
}
