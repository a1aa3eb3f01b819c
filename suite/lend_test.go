package suite_test

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// lending is a suite of 40 files that take 6 s each, on two workers, and somebody who waits for a slot.
type lending struct {
	opts     suite.Options
	start    float64 // seconds that an interpreter takes
	from, to float64 // when somebody waits
	on       labmesh.WorkerID
	gone     bool // the other worker is
}

// play returns the model at its end, and when interpreters have ended on the second worker, in seconds.
func (l lending) play(t *testing.T, waits bool) (m *model, ended []float64) {
	t.Helper()
	list, truths, _ := withSetUp(40, 6, 0, 1)
	l.opts.Overhead, l.opts.Collection = l.start, l.start
	m = &model{q: suite.New(list, l.opts), cases: truths, workers: machines(l.start, 1, 1), latency: 0.02, start: func(string) float64 { return 0 }}
	if l.opts.Divisible {
		m.files, m.busy, m.ahead, m.collection, m.part = 40, 2, l.start, l.start, l.opts.Together != ""
	}
	second := m.workers[1]
	if l.gone {
		m.workers = m.workers[1:]
	}
	lender, over := suite.NewLender(m.q), map[suite.ChunkID]bool{}
	var look func()
	look = func() {
		if waits && m.now >= l.from && m.now < l.to && lender.May(m.clock()) {
			m.obey(lender.Lend([]suite.Waiter{{First: "theirs", Workers: []labmesh.WorkerID{l.on}}}, m.clock()))
		}
		for id, r := range m.chunks {
			if r.over && r.begun && !over[id] && r.at == second {
				over[id], ended = true, append(ended, m.now)
			}
		}
		m.in(0.5, look)
	}
	m.in(0, look)
	must.Do(t, m.run())
	for _, c := range list {
		if m.runs[c.ID] != 1 {
			t.Fatalf("%s ran %d times", c.ID, m.runs[c.ID])
		}
	}
	return m, ended
}

func TestAnInterpreterEndsEarlyForSomebodyWhoWaits(t *testing.T) {
	t.Parallel()
	python, second := suite.Options{Divisible: true}, machines(0, 1, 1)[1].ID
	for name, c := range map[string]struct {
		lending
		by   float64 // second, the first has ended
		more int     // interpreters, at most
	}{
		"at once":                       {lending{opts: python, start: 0.5, from: 20, to: 21}, 23, 2},
		"at the end of its file":        {lending{opts: suite.Options{Divisible: true, Together: suite.File}, start: 0.5, from: 20, to: 21}, 27, 2},
		"when its start has paid":       {lending{opts: python, start: 4, from: 1, to: 45}, 45, 2},
		"three times for the same task": {lending{opts: python, start: 0.5, from: 1, to: 1000}, 9, 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.on = second
			alone, _ := c.play(t, false)
			m, ended := c.play(t, true)
			if len(ended) == 0 || ended[0] > c.by || ended[0] < max(c.from, 9*c.start) || len(m.chunks) > len(alone.chunks)+c.more || m.now > 1.06*alone.now || m.behind > 0 {
				t.Errorf("they ended at %.1f; %.1f s in %d interpreters, against %.1f s in %d; %d cases out of order", ended, m.now, len(m.chunks), alone.now, len(alone.chunks), m.behind)
			}
			if len(ended) > 1 && ended[1]-ended[0] < 9 {
				t.Errorf("they ended at %.1f: the scheduler had no time to hand on the slot", ended)
			}
			if c.opts.Together != "" && m.begins != 40 {
				t.Errorf("%d pieces of files", m.begins)
			}
		})
	}
}

func TestWhereNoInterpreterEndsEarly(t *testing.T) {
	t.Parallel()
	python, second := suite.Options{Divisible: true}, machines(0, 1, 1)[1].ID
	for name, c := range map[string]lending{
		"the only one":                {opts: python, from: 1, to: 1000, on: second, gone: true},
		"on a worker that is not fit": {opts: python, from: 1, to: 1000, on: "another"},
		"near the end":                {opts: python, from: 110, to: 1000, on: second},
		"it cannot give back":         {from: 1, to: 1000, on: second},
	} {
		c.start = 0.5
		alone, _ := c.play(t, false)
		if m, ended := c.play(t, true); len(m.chunks) != len(alone.chunks) || m.now != alone.now {
			t.Errorf("%s: they ended at %.1f; %.1f s in %d interpreters, against %.1f s in %d", name, ended, m.now, len(m.chunks), alone.now, len(alone.chunks))
		}
	}
}
