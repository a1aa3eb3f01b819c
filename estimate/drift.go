package estimate

import "slices"

// driftRuns is how many of the newest runs tell how much longer the next take.
const driftRuns = 6

// Drift is how the work of a group runs now, against earlier runs: people add slow tests to a file, or change what all of them call.
// The zero value knows of none.
type Drift struct {
	over      [driftRuns]float64 // seconds that the newest took longer than before
	runs      int
	sum, most float64 // of all

	fresh     float64 // seconds of work that never ran before
	freshRuns int
}

// Took takes in how many seconds work took, and did before; 0 where it is new.
func (d *Drift) Took(before, seconds float64) {
	if before == 0 {
		d.fresh, d.freshRuns = d.fresh+seconds, d.freshRuns+1
		return
	}
	over := seconds - before
	d.over[d.runs%driftRuns] = over
	d.runs, d.sum, d.most = d.runs+1, d.sum+over, max(d.most, over)
}

// Late is how many seconds longer than before the work has taken, without the worst: one alone may have met a cold cache.
func (d *Drift) Late() float64 { return d.sum - d.most }

// Over is how many seconds longer than before the next work seems to take.
func (d *Drift) Over() float64 {
	newest := d.over[:min(d.runs, driftRuns)]
	if len(newest) < 2 {
		return 0
	}
	sum := -slices.Max(newest)
	for _, over := range newest {
		sum += over
	}
	return max(sum/float64(len(newest)-1), 0)
}

// OfNew is how long new work takes, by the estimate for its group. All that ran in earlier runs weighs as one run of now.
func (d *Drift) OfNew(group Estimate) Estimate {
	group.Seconds, group.Runs = max((group.Seconds+d.fresh)/float64(d.freshRuns+1), least), d.freshRuns+1
	return group
}

// lagLeast is how many seconds longer than before work must have taken for the rest to be thought slower.
const lagLeast = 1.0

// Lag is how the work of all groups runs now, against earlier runs: a server that tests wait for is down, or a variable has them do more.
// The zero value knows of none.
type Lag struct {
	Overdue float64 // seconds by which work that runs now has taken too long

	groups     map[string]excess
	all, worst excess
	runs       int
}

// excess is how many seconds work took in earlier runs, and how many more now.
type excess struct{ before, over float64 }

func (e excess) with(before, seconds float64) excess {
	return excess{e.before + before, e.over + seconds - before}
}

// Took takes in how many seconds work of a group took, and did before.
func (l *Lag) Took(group string, before, seconds float64) {
	if l.groups == nil {
		l.groups = map[string]excess{}
	}
	was := l.groups[group]
	now := was.with(before, seconds)
	if was == l.worst || now.over > l.worst.over {
		l.worst = now
	}
	l.groups[group], l.all, l.runs = now, l.all.with(before, seconds), l.runs+1
}

// Over is how many seconds longer than before the next work seems to take. What has ended counts only if it took twice as long,
// without the worst group: that has a [Drift] of its own.
func (l *Lag) Over() float64 {
	over := l.all.over - l.worst.over
	if over < max(lagLeast, l.all.before-l.worst.before) {
		over = 0
	}
	return (over + l.Overdue) / float64(l.runs+1)
}
