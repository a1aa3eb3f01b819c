package suite

import (
	"cmp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// timing is what a queue knows of how long its cases take.
type timing struct {
	times  *estimate.Times
	errors estimate.Error
	start  estimate.Start // of a file, where each has one
}

// learn takes in how long a case took in a chunk, and how many seconds at speed 1 were predicted. It reports whether estimates change by that.
func (t *timing) learn(it *item, c *chunk, predicted float64, tc *labmesh.TestCase) (changed bool) {
	w := c.worker
	seconds := max(tc.Seconds, 0) * w.Speed()
	if tc.Verdict == labmesh.TestCrashed && c.starts == nil {
		seconds += w.start.Seconds * w.Speed() // of the interpreter that goes on
	}
	it.file.took(it.Case.Seconds, seconds)
	lagged := t.times.Lag.Over() > 0
	if it.Case.Seconds <= 0 {
		t.times.Took(it.Case.work(), seconds)
	} else if c.starts == nil { // else a package would be split for what others took
		t.times.Lag.Took(it.Case.File, it.Case.Seconds, seconds)
	}
	if it.sure && tc.Verdict == labmesh.TestPassed {
		t.errors.Took(predicted, seconds)
	}
	if it.gauge && tc.Verdict == labmesh.TestPassed {
		w.Ran(cmp.Or(it.Case.Seconds, predicted), tc.Seconds) // without the drift of its file, which may be that of the worker
	}
	return it.Case.Seconds <= 0 || it.file.late() || lagged || t.times.Lag.Over() > 0
}
