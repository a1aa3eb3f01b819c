package run

import (
	"cmp"
	"path"
	"slices"

	"github.com/labmesh/labmesh/suite"
)

// Choice says which tests of a suite come first, or are the only ones. Which failed last, and which are new, the ledger knows.
type Choice struct {
	LastFailed  bool     `json:"last_failed,omitempty"`  // only tests that failed when they ran last; all where none did
	OrNone      bool     `json:"or_none,omitempty"`      // with it: none where none did
	FailedFirst bool     `json:"failed_first,omitempty"` // they come first
	NewFirst    bool     `json:"new_first,omitempty"`    // tests that never ran come first, and of all others those of the files in Recent
	Recent      []string `json:"recent,omitempty"`       // files, by when they were written, the newest first
	Changed     []string `json:"changed,omitempty"`      // files with tests, and Go packages, that come first because of what has changed
	By          string   `json:"-"`                      // who runs the suite; "" when nobody knows
}

func (c *Choice) any() bool {
	return c.LastFailed || c.FailedFirst || c.NewFirst || len(c.Changed) > 0
}

// asks reports whether the ledger is to be asked.
func (c *Choice) asks() bool { return c.LastFailed || c.FailedFirst || c.NewFirst }

// choose leaves out cases of the first list and puts others first, as was asked. Wanted tells of the cases of other lists.
func (r *runner) choose() (chosen []suite.Case, wanted func(suite.Case) bool) {
	c := r.cfg.Choice
	inPart := func(one suite.Case) bool { return one.Whole || r.cfg.Shards.Has(one, r.cfg.Together) }
	cases := slices.DeleteFunc(slices.Clone(r.others.lists[0].Cases), func(one suite.Case) bool { return !inPart(one) })
	if !c.any() {
		return cases, inPart
	}
	p := past{}
	if c.asks() {
		var err error
		if p, err = r.collector.earlier.past(r.others.cases()); err != nil {
			r.cfg.Note("labmesh: how the tests ended before could not be read, so all run in their order: %v", err)
			return cases, inPart
		}
	}
	failed, all := p.count(r.others.lists, inPart)
	switch {
	case !c.LastFailed && !c.FailedFirst, all == 0:
	case p.runs == "":
		r.cfg.Note("labmesh: no earlier run of these tests is known: all run")
	case failed > 0:
		r.cfg.Note("labmesh: %d of %d tests failed last, by %s", failed, all, p.runs)
	case c.LastFailed && c.OrNone:
		r.cfg.Note("labmesh: none of these tests failed last, by %s", p.runs)
	default:
		r.cfg.Note("labmesh: none of these tests failed last, by %s: all run", p.runs)
	}
	c.OrNone = c.OrNone || failed > 0 // on another worker, perhaps
	return c.pick(cases, &p, r.cfg.Together), func(one suite.Case) bool {
		bad, _ := p.of(&one)
		return inPart(one) && (bad || !c.LastFailed || !c.OrNone)
	}
}

// count says how many cases of a part some lists have between them, and how many of these failed last.
func (p *past) count(lists []suite.List, inPart func(suite.Case) bool) (failed, all int) {
	seen := map[string]bool{}
	for _, l := range lists {
		for _, one := range l.Cases {
			if seen[one.ID] || !inPart(one) {
				continue
			}
			seen[one.ID] = true
			if bad, _ := p.of(&one); bad {
				failed++
			}
		}
	}
	return failed, len(seen)
}

// pick returns the cases to run, in their order. Those that build on one another come first together.
func (c *Choice) pick(cases []suite.Case, p *past, together suite.Unit) (chosen []suite.Case) {
	bad := func(one suite.Case) bool { was, _ := p.of(&one); return was }
	chosen = slices.Clone(cases)
	if c.LastFailed && (c.OrNone || slices.ContainsFunc(cases, bad)) {
		chosen = slices.DeleteFunc(chosen, func(one suite.Case) bool { return !bad(one) })
	}
	changed, recent := ranksOf(c.Changed), ranksOf(c.Recent)
	failed, fresh := map[string]bool{}, map[string]bool{} // chains
	for i := range chosen {
		if chain := together.Chain(&chosen[i]); chain != "" {
			was, known := p.of(&chosen[i])
			failed[chain], fresh[chain] = failed[chain] || was, fresh[chain] || !known
		}
	}
	rank := func(one *suite.Case) (group, age int) {
		was, known := p.of(one)
		if chain := together.Chain(one); chain != "" {
			was, known = failed[chain], !fresh[chain]
		}
		switch {
		case c.FailedFirst && was:
			return 0, 0
		case changed[path.Clean(one.File)] < 0:
			return 1, changed[path.Clean(one.File)]
		case c.NewFirst && !known:
			return 2, recent[path.Clean(one.File)]
		case c.NewFirst:
			return 3, recent[path.Clean(one.File)]
		}
		return 3, 0
	}
	slices.SortStableFunc(chosen, func(a, b suite.Case) int {
		groupA, ageA := rank(&a)
		groupB, ageB := rank(&b)
		return cmp.Or(cmp.Compare(groupA, groupB), cmp.Compare(ageA, ageB))
	})
	return chosen
}

// ranksOf are the ranks of files in a list, all below 0.
func ranksOf(files []string) map[string]int {
	at := make(map[string]int, len(files))
	for i, file := range files {
		at[path.Clean(file)] = i - len(files)
	}
	return at
}

// noteChained says why slots may idle beside a long file, or that a part of the suite lacks what its tests need.
func (c *Config) noteChained(cases []suite.Case) {
	at := slices.IndexFunc(cases, func(one suite.Case) bool { return one.Chained || one.Races })
	joined := slices.IndexFunc(cases, func(one suite.Case) bool { return one.Joins != "" && one.Joins != one.File })
	switch {
	case joined >= 0 && c.Shards.Parts > 1:
		c.Note("labmesh: the tests of %q seem to build on those of %q, which may be in another part", cases[joined].File, cases[joined].Joins)
	case joined >= 0 && c.Together != suite.Class && c.Shards.Parallel != 1:
		c.Note("labmesh: the tests of %q seem to build on those of %q, so one interpreter runs them", cases[joined].File, cases[joined].Joins)
	case at < 0 || c.Together != "" || c.Shards.Parallel == 1:
	case cases[at].Races && c.Shards.Parts > 1:
		c.Note("labmesh: -race does not see races between tests of %q in different parts: --together file keeps them in one", cases[at].File)
	case cases[at].Races:
		c.Note("labmesh: packages with parallel tests stay whole under -race, such as %q", cases[at].File)
	case c.Shards.Parts > 1:
		c.Note("labmesh: the tests of %q seem to build on one another: --together file keeps them in one part", cases[at].File)
	default:
		c.Note("labmesh: tests that seem to build on one another are not shared out, such as those of %q", cases[at].File)
	}
}
