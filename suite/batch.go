package suite

import (
	"math"
	"time"

	"github.com/labmesh/labmesh/estimate"
)

// A command with {files} starts once for each chunk, and no report says how long that took: see [Options.Batched].

const (
	batchStart = 1.5 // seconds that most take for it

	// Where no more seconds are left, each slot gets one last chunk: batchRestSure where earlier runs have told the times of the
	// files, batchRestGuess where other files have.
	batchRestSure  = 15
	batchRestGuess = 6
)

// lastBatch is how many seconds the last chunk of a slot should take, however little that is: starts side by side take the time of one.
// It is not final where the time for that has not come. Brief says that what another chunk would leave is not worth a start.
func lastBatch(p *plan, s slot, brief bool) (seconds float64, final bool) {
	sure, most := p.sure >= sureLeast, float64(batchRestGuess)
	if sure {
		most = batchRestSure
	}
	if timed := sure || p.q.times.Runs() > 0; !p.q.opts.Batched || !timed || !brief && p.rest() > most {
		return 0, false
	}
	last, able := p.last(), 0
	for _, o := range p.slots[:p.pieces] {
		if o.idle() || last-o.free > batchStart {
			able++
		}
	}
	seconds = last - s.free - s.w.start.Seconds
	if sure && able <= 1 && p.waits/s.w.Speed()-seconds < batchStart { // no other slot would be done with the rest sooner
		return math.Inf(1), true
	}
	half := p.waits / float64(p.q.backlog.waiting()) / s.w.Speed() / 2 // of a file: else each slot rounds down, and the rest takes one more start
	return seconds + half, true
}

// batchRan learns how long the files of a chunk take that have run at once: an equal part each.
func batchRan(c *chunk, times *estimate.Times, now time.Time) {
	for _, it := range c.items {
		if !it.sure && !c.started.IsZero() {
			times.Took(it.Case.work(), now.Sub(c.started).Seconds()/float64(len(c.items))*c.worker.Speed())
		}
	}
}
