package handed

import (
	"slices"
	"strings"
)

// So many are followed.
const (
	usesMax    = 100 // of a function
	helpersMax = 20  // that it calls, or that have one name
	looksMax   = 200 // of a source
)

// Function is a test or a helper.
type Function struct {
	Name  string
	Lines []string // of its body, without blanks around them
	After []string // helpers that run before it, such as fixtures
	// Shares reports whether a variable is the same in other functions. An attribute of self is asked for as .NAME.
	Shares func(name string) bool

	uses  *Uses // once it is read
	looks *bool // see [Source.mayLook]
}

// Source is a file of Python, or the tests of a Go package.
type Source struct {
	outer   []string
	values  map[string]value // of these lines, once a function is read
	helpers map[string][]*Function
	guarded map[string]bool // see [Source.guards]
}

// NewSource takes the lines outside of functions, which may give paths a name, and the functions that are no tests.
func NewSource(outer []string, helpers []*Function) *Source {
	s := &Source{outer: outer, helpers: map[string][]*Function{}, guarded: map[string]bool{}}
	for _, f := range helpers {
		if len(s.helpers[f.Name]) < helpersMax {
			s.helpers[f.Name] = append(s.helpers[f.Name], f)
		}
	}
	return s
}

// Chained reports whether one of some tests, in their order, needs what an earlier one leaves.
func (s *Source) Chained(tests []*Function, sent *Sent) bool {
	asked := map[Look]int{} // of how many tests
	for at, test := range tests {
		for _, l := range s.Looks(test) {
			from, known := asked[l]
			if !known && len(asked) == looksMax {
				continue
			}
			if asked[l] = at; slices.ContainsFunc(tests[from:at], func(f *Function) bool { return s.Uses(f).Leaves(l, sent) }) {
				return true
			}
		}
	}
	return false
}

// Looks are what a function comes to before it has made that.
func (s *Source) Looks(f *Function) []Look {
	if !s.mayLook(f) {
		return nil // as in most, and to read them takes long
	}
	return s.Uses(f).looks
}

// Uses reads a function, once.
func (s *Source) Uses(f *Function) Uses {
	if f.uses != nil {
		return *f.uses
	}
	if s.values == nil {
		outer := reader{Source: &Source{}, Function: &Function{Shares: IsConstant}, own: map[string]value{}}
		outer.Lines = slices.DeleteFunc(slices.Clone(s.outer), func(text string) bool { return !strings.Contains(text, "= ") })
		outer.read()
		s.values = outer.own
	}
	f.uses = &Uses{} // for where it calls itself
	r := reader{Source: s, Function: f, own: map[string]value{}}
	r.read()
	*f.uses = r.Uses
	return r.Uses
}

// mayLook tells by the names of what a function and its helpers call.
func (s *Source) mayLook(f *Function) bool {
	if f.looks == nil {
		f.looks = new(false)
		helps := func(name string) bool { return slices.ContainsFunc(s.helpers[name], s.mayLook) }
		looks := func(name string) bool { return verbOf(name).looks() || helps(name) }
		*f.looks = slices.ContainsFunc(f.After, helps) || slices.ContainsFunc(f.Lines, func(text string) bool { return anyCall(text, looks) || hasKey(text) })
	}
	return *f.looks
}

// guards reports whether a helper gives up where a file is not there.
func (s *Source) guards(name string) bool {
	does, known := s.guarded[name]
	if known || len(s.helpers[name]) == 0 {
		return does
	}
	for _, f := range s.helpers[name] {
		for at, text := range f.Lines {
			does = does || anyCall(text, func(name string) bool { return verbs[name] == probes }) && givesUpAt(f.Lines, at)
		}
	}
	s.guarded[name] = does
	return does
}
