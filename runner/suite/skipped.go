package suite

import "slices"

// A suite may look for a device as it is imported, and skip tests where it gets none. An interpreter that comes second gets none, and
// no reason says why. But it skips more than the first.

// skipped is how many cases of each function an interpreter is to skip or excuse by their marks, and which files have skipped themselves.
// Parameters do not count: they may have other names in each interpreter.
type skipped map[string]int

// skippedOf is that of an interpreter: of the whole suite where it has a share, else of its own cases.
func skippedOf(f *found, p *plan) skipped {
	s := skipped{}
	for _, marks := range []map[string]bool{f.marked, f.excused} {
		for id := range marks {
			file, name, _ := parts(id)
			s[file+"::"+name]++
		}
	}
	for file := range f.skipped {
		if p.Share != nil || slices.Contains(p.Paths, file) {
			s[file] = 1
		}
	}
	return s
}

// beyond reports whether it has any that are not among others.
func (s skipped) beyond(others skipped) bool {
	for name, n := range s {
		if n > others[name] {
			return true
		}
	}
	return false
}

// shared are those that are among others too.
func (s skipped) shared(others skipped) skipped {
	both := skipped{}
	for name, n := range s {
		both[name] = min(n, others[name])
	}
	return both
}

// skips is what a program skips.
type skips struct {
	own    skipped
	misled bool // another of its suite runs some of them
}

// collected takes in what a program skips: of the whole suite, or of its own cases.
func (t *turn) collected(own skipped, whole bool) {
	if t.of == nil {
		return
	}
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	c := t.crowd
	if t.skips.own = own; whole && c.skipped == nil {
		c.skipped = own
	} else if whole {
		c.skipped = own.shared(c.skipped)
	}
	for _, one := range c.running {
		one.skips.misled = c.skipped != nil && one.skips.own.beyond(c.skipped)
	}
}

// misled reports whether a program skips tests that another runs.
func (t *turn) misled() bool {
	if t.of == nil {
		return false
	}
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	return t.skips.misled
}
