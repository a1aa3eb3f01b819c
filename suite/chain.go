package suite

import (
	"slices"

	"github.com/labmesh/labmesh"
)

// A chain is cases that build on one another. None of them says anything without those before it: it may fail, skip itself, or pass
// with nothing to check. So a chain that broke off begins again, and a retry runs all of it.

// chain is that of a case; nil where it has none.
func (b *backlog) chain(it *item) []*item {
	switch {
	case it.strange || it.Case.Whole:
		return nil
	case b.together != "":
		return b.groups[it.group].all
	}
	return b.chains[it.Case.lead()]
}

// cuts reports whether a case in quarantine has ended the program amid its chain. The others run again, and it does not.
func (b *backlog) cuts(it *item) bool {
	return it.Case.Quarantined && (it.Verdict == labmesh.TestCrashed || it.Verdict == labmesh.TestTimeout) && len(b.chain(it)) > 1
}

// rewind has the cases that ran in a chunk wait again, where it was lost amid their chain, or that was cut. Failures stand.
func (b *backlog) rewind(c *chunk, v *verdicts, lost bool) {
	if v.stopped != "" {
		return
	}
	lost = lost || slices.ContainsFunc(c.items, func(it *item) bool { return it.Verdict.Bad() && !it.Bad() }) // -x has stopped at a failure in quarantine
	breaks := func(it *item) bool { return lost && it.at == waiting || b.cuts(it) && it.chunk == c.ID }
	broken := map[*item]bool{} // by the first of each chain
	for _, it := range c.items {
		chain := b.chain(it)
		if len(chain) == 0 {
			continue
		}
		if _, known := broken[chain[0]]; !known {
			broken[chain[0]] = slices.ContainsFunc(chain, breaks)
		}
		if broken[chain[0]] && it.at == settled && !it.Verdict.Bad() && !it.Flaky {
			v.set(it)
			b.wait(it)
		}
	}
}

// takeBack takes from a chunk the cases that it has given, by their ids. An older worker gives the rest of a chain that it has come to
// meanwhile. That is left until the chunk ends: the chain has broken off, and begins again then.
func (b *backlog) takeBack(c *chunk, given map[string]bool) []*item {
	kept := map[*item]bool{} // by the first of each chain
	for _, it := range c.items {
		if chain := b.chain(it); len(chain) > 0 && !given[it.Case.ID] {
			kept[chain[0]] = true
		}
	}
	return c.giveBack(func(it *item) bool {
		if chain := b.chain(it); given[it.Case.ID] && len(chain) > 0 && kept[chain[0]] {
			c.unheard = true
			return false
		}
		return given[it.Case.ID]
	})
}

// mayRetry reports whether the rest of a case's chain has ended.
func (b *backlog) mayRetry(it *item) bool {
	for _, other := range slices.Backward(b.chain(it)) { // mostly the last one tells
		if other.at != settled && other.at != retrying {
			return false
		}
	}
	return true
}

// retriedWith is what a worker runs of the chain of a case that it tries again; nil where a task has no room for that.
func (b *backlog) retriedWith(it *item, w *worker) []*item {
	chain := slices.DeleteFunc(slices.Clone(b.chain(it)), func(other *item) bool {
		return other != it && (w.cannot(other) || other.at == settled && (other.Verdict.Bad() || other.unsteady()))
	})
	if large(chain) {
		return nil
	}
	slices.SortFunc(chain, inSuite)
	return chain
}

// widen has a retry that was handed out run the whole chain of its cases.
func (b *backlog) widen(c *chunk) {
	chain := b.retriedWith(c.items[0], c.worker)
	if len(chain) == 0 {
		return
	}
	c.Cases = nil
	for _, it := range chain {
		if c.Cases = append(c.Cases, it.Case); it.at == settled {
			it.at, it.chunk = along, c.ID
		}
	}
}

// narrow takes the end of such a retry. Where that was cut, or lost after its own cases, the rest of the chain is still to run.
func (b *backlog) narrow(c *chunk, lost bool) {
	cut := false
	for _, it := range b.chain(c.items[0]) {
		if it.chunk != c.ID {
			continue
		}
		missed := it.at == along && lost && len(c.left) == 0
		if it.at == along {
			it.at = settled
		}
		if missed || cut && it.at == settled && !it.Verdict.Bad() {
			b.retry(it)
		}
		cut = cut || b.cuts(it)
	}
}

// ranInChain takes the run of a case that a retry of others has had in its chain, and reports whether its verdict stays.
// A failure counts: in each run, what came after one may have passed for want of anything to check.
func (v *verdicts) ranInChain(it *item, run Run) (stays bool) {
	it.at = settled
	return !run.Verdict.Bad() && v.ranAlong(it, run)
}
