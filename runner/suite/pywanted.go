package suite

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/runner/suite/handed"
)

// The steps of a pipeline may be in several files: test_train.py saves a model, and a test or fixture for test_use.py loads it.

var pySetUps = []string{"setUpModule", "setup_module", "setUpClass", "setup_class", "setUp", "setup_method", "setup_function"}

// pyWant is what tests of a file look for.
type pyWant struct {
	file string
	own  bool // and not of a module near it: the tests of the file have been held against it
	handed.Look
}

// pyHanded is a file as package handed reads it.
type pyHanded struct {
	*handed.Source
	tests, helpers []*handed.Function
}

func (p *pyFile) asHanded() *pyHanded {
	if p.handed != nil {
		return p.handed
	}
	h := &pyHanded{}
	for _, f := range p.functions {
		one := &handed.Function{Name: f.name, Lines: f.lines, Shares: func(name string) bool {
			return p.shared[name] || p.lasts[name] && !f.takes(name) || handed.IsConstant(name)
		}}
		if !strings.HasPrefix(f.name, "test") {
			h.helpers = append(h.helpers, one)
			continue
		}
		one.After = slices.Concat(pySetUps, strings.FieldsFunc(f.signature, isNoWord))
		h.tests = append(h.tests, one)
	}
	h.Source, p.handed = handed.NewSource(p.outer, h.helpers), h
	return h
}

// wants are what each function of a file looks for, as far as other files may mean the same by its name.
func (p *pyFile) wants() map[string][]handed.Look {
	wants, h := map[string][]handed.Look{}, p.asHanded()
	for _, f := range slices.Concat(h.tests, h.helpers) {
		for _, l := range h.Looks(f) {
			variable, is := strings.CutPrefix(l.Path, "$")
			if is && handed.IsConstant(variable) || !is && strings.LastIndexAny(l.Path, "./") > 0 {
				wants[f.Name] = append(wants[f.Name], l)
			}
		}
	}
	return wants
}

// wantedBy are those of a file of tests, also by the functions of modules near it that its text names.
func (m pyModules) wantedBy(name, text string, file *pyFile) (wants []pyWant) {
	add := func(of map[string][]handed.Look, own bool) {
		for _, function := range slices.Sorted(maps.Keys(of)) {
			for _, l := range of[function] {
				if want := (pyWant{name, own, l}); !slices.Contains(wants, want) && len(wants) < pyLeftMax && (own || pyNames(text, function)) {
					wants = append(wants, want)
				}
			}
		}
	}
	add(file.wants(), true)
	for _, other := range pyNear(name, file) {
		add(m.near(other).wants, false)
	}
	return wants
}

// joinWanted chains the files that want something with the first that seems to make it, where that is no later one.
func (a *pyAcross) joinWanted(files []string, wants []pyWant, sent *handed.Sent) {
	wants = slices.DeleteFunc(wants, func(w pyWant) bool { return sent.MayHave(w.Look) })
	slices.SortStableFunc(wants, func(a, b pyWant) int { return cmp.Compare(b.Need, a.Need) }) // first those that would go unnoticed
	wants = wants[:min(len(wants), pyLeftMax)]
	for _, name := range files {
		if len(wants) == 0 {
			return
		}
		text := pySource(a.root, name)
		var h *pyHanded
		wants = slices.DeleteFunc(wants, func(w pyWant) bool {
			if w.own && w.file == name || !strings.Contains(text, w.Stem()) {
				return w.file == name
			}
			if h == nil {
				h = readPython(text, nil).asHanded()
			}
			made := slices.ContainsFunc(h.tests, func(test *handed.Function) bool { return h.Uses(test).Leaves(w.Look, sent) })
			if made {
				a.join(name, w.file)
			}
			return made || w.file == name
		})
	}
}
