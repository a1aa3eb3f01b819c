package suite

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// How long is taken for granted, in seconds, until something better is known.
const (
	overheadUsual = 0.4 // to place a chunk and start an interpreter that loads pytest
	caseUsual     = 1.0
	caseQuick     = 0.05 // of a case, where each file has a start of its own: that is what takes the time there
	caseSlow      = 0.25 // of a case of such a file that looks slow, until many of them have run
)

// Queue is a suite that is being run. It is for one goroutine.
type Queue struct {
	opts     Options
	verdicts verdicts
	backlog  backlog
	out      underway
	lists    lists
	skips    skips
	workers  []*worker                    // the fastest first
	known    map[labmesh.WorkerID]*worker // all that were there once
	timing
}

// New makes the queue of a suite.
func New(cases []Case, opts Options) *Queue {
	if opts.OneByOne {
		opts.Overhead = overheadLeast
	}
	opts.Overhead = cmp.Or(max(opts.Overhead, 0), overheadUsual)
	usual := caseUsual
	if opts.Start > 0 {
		usual = caseQuick
	}
	q := &Queue{
		opts: opts, out: underway{chunks: map[ChunkID]*chunk{}}, known: map[labmesh.WorkerID]*worker{},
		timing: timing{times: estimate.NewTimes(usual), start: estimate.Start{Seconds: opts.Start}},
	}
	q.verdicts = verdicts{opts: &q.opts, byWork: make(map[estimate.Work]*item, len(cases)), called: map[report]string{}, down: map[string]bool{}, held: map[*item]bool{}, subtests: subtests{}}
	q.lists, q.skips = lists{q: q, tested: map[string]bool{}, longest: map[series]longest{}, namesakes: map[*item]listers{}}, skips{q: q, undone: undone{}, subs: failedSubs{}}
	q.backlog = backlog{together: opts.Together, named: map[string]int{}, chains: map[string][]*item{}}
	for _, c := range cases {
		if q.verdicts.byWork[c.work()] != nil {
			continue // a case is run once however often it was named
		}
		it := q.verdicts.add(c)
		if c.Seconds > 0 {
			q.times.Took(c.work(), c.Seconds)
		}
		if c.Skipped == "" {
			q.backlog.join(it)
			q.backlog.wait(it)
		}
	}
	q.verdicts.arrange(q.verdicts.items)
	return q
}

// SetWorkers says which workers there are now.
func (q *Queue) SetWorkers(ws []Worker) {
	calibrated := make([]float64, len(ws))
	for i, w := range ws {
		calibrated[i] = w.Gauged
	}
	middle := estimate.Middle(calibrated)
	before := q.workers
	q.workers = nil
	for _, w := range ws {
		have := q.meet(w.ID)
		if have.slots, have.Before, have.Measured = w.Slots, w.Speed, 0; w.Gauged > 0 {
			have.Measured = w.Gauged / middle
		}
		if have.self != 0 && !slices.Contains(before, have) { // it is back
			q.skips.open = slices.Clone(q.verdicts.items)
		}
		have.host, have.traits, have.memory, have.taken, have.hoped, have.asked = w.Host, w.Traits, w.Memory, w.Taken, w.Hoped, w.Collects
		q.workers = append(q.workers, have)
	}
	compare(q.workers)
	q.verdicts.early = slices.ContainsFunc(ws, func(w Worker) bool { return w.Collects && w.Taken < w.Slots && !w.Hoped })
	slices.SortFunc(q.workers, func(a, b *worker) int {
		return cmp.Or(cmp.Compare(b.Speed(), a.Speed()), strings.Compare(string(a.id), string(b.id)))
	})
}

// meet is what is known of a worker, also of one that was never there.
func (q *Queue) meet(id labmesh.WorkerID) *worker {
	w := q.known[id]
	if w == nil {
		w = &worker{id: id, start: estimate.Start{Seconds: q.opts.Overhead}}
		q.known[id] = w
	}
	return w
}

// guess makes the estimates of what waits again, where something has come that they rest on.
func (q *Queue) guess(now time.Time) {
	if overdue := math.Floor(q.out.overdue(now)); overdue != q.times.Lag.Overdue {
		q.times.Lag.Overdue, q.backlog.stale = overdue, true
	}
	if q.backlog.stale {
		q.times.Renew(q.out.running(q.start.Seconds, now))
		q.backlog.guess(q.times, q.start.Seconds)
	}
}

// Opened takes in a chunk that a worker was given before the cases were known. It is to be called before Next.
func (q *Queue) Opened(id labmesh.WorkerID, s Share, now time.Time) *Chunk {
	q.guess(now)
	var items []*item
	w := q.meet(id)
	for _, it := range q.verdicts.items {
		if it.at == waiting && !it.Case.Whole && !w.misses(it) && s.Holds(it.Case.ID) {
			items = append(items, it)
		}
	}
	c := newChunk(w, items, 1)
	c.blind, c.share, c.lingers, c.grows = true, s, s != all, q.opts.Divisible
	q.hand(c, now)
	return &c.Chunk
}

// Next says what to do now. It is to be asked after everything that happened, and a few times a second.
func (q *Queue) Next(now time.Time) (orders []Order) {
	q.skips.offer()
	q.guess(now)
	change := rebalance{q, newPlan(q, now), now}
	orders = slices.Concat(change.recall(), change.yield(), change.balance(), q.out.tell())
	if len(orders) == 0 && !q.backlog.more() {
		orders = q.out.dismiss(now)
	}
	orders = append(orders, q.out.watch(now)...)
	if q.verdicts.stopped != "" || len(q.workers) == 0 || !q.backlog.more() {
		return orders
	}
	for {
		p := newPlan(q, now)
		c, s := p.chunk()
		switch {
		case c == nil:
			return orders
		case s.grows() && c.Try == 1 && !c.Placed:
			q.backlog.take(c.items, s.last.ID)
			orders = append(orders, s.last.extend(c, now))
			continue
		case s.queued == 0 && s.last != nil && s.last.lingers:
			orders = append(orders, s.last.dismiss()) // it makes room
		}
		if p.full {
			return orders
		}
		if q.hand(c, now); c.Try > 1 && !c.Placed {
			q.backlog.widen(c)
		}
		orders = append(orders, Order{Start: &c.Chunk})
	}
}

// hand takes the cases of a chunk out of the backlog.
func (q *Queue) hand(c *chunk, now time.Time) {
	q.out.last++
	if c.ID, c.handed = q.out.last, now; c.Placed {
		c.keeps = now.Add(keepsPlaced)
	}
	if q.out.chunks[c.ID] = c; c.Large {
		c.adding = slices.Clone(c.items)
	}
	if q.opts.Start > 0 {
		c.startFiles(q.backlog.groups)
	}
	q.backlog.take(c.items, c.ID)
}

// Started says when a chunk began to run.
func (q *Queue) Started(id ChunkID, now time.Time) {
	if c := q.out.chunks[id]; c != nil && c.started.IsZero() {
		c.started, c.progress = now, now
		if c.blind {
			c.collection = q.opts.Collection
			c.progress = now.Add(time.Duration(c.collection * float64(time.Second)))
		}
	}
}

// Recorded takes records of a chunk. From is how many records came before them. It reports
// false when some of these are missing; then it has taken none.
func (q *Queue) Recorded(id ChunkID, src Source, from int, cases []labmesh.TestCase, now time.Time) bool {
	c := q.out.chunks[id]
	if c == nil {
		return true // it has ended: all that counts was there before
	}
	if from > c.seen {
		return false
	}
	q.Started(id, now)
	files, ran, first := len(c.starts), c.ran, c.seen == 0
	for i, tc := range cases {
		if from+i < c.seen {
			continue // sent twice
		}
		c.seen++
		q.record(c, src, tc)
	}
	if q.opts.OneByOne {
		c.filesRan(cases, q.times, now)
		q.backlog.stale = true
	}
	if first && c.seen > 0 {
		c.worker.began(c, now)
	}
	if q.times.Runs() < runsTell {
		for _, one := range q.out.chunks {
			one.guessed = time.Time{} // each record tells much
		}
	}
	if c.filesStarted(files-len(c.starts), c.ran-ran, &q.start, now) {
		q.backlog.stale = true
	}
	c.progress = now
	return true
}

func (q *Queue) record(c *chunk, src Source, tc labmesh.TestCase) {
	if tc.Verdict == labmesh.TestSkipped && q.lists.outdone(tc.File, tc.Name) {
		return
	}
	it := q.verdicts.of(c, src, &tc)
	c.at = tc.File
	run := runOf(tc, src)
	if why := q.skips.undone.of(run); !it.Case.Chained && !it.Case.Whole && (q.opts.Together == "" || tc.Framework == "go") {
		run.undone = why
	}
	if run.Verdict.Bad() {
		run.wanted = &wanted{wantOf(run), run.Message}
	}
	run.within = append(q.skips.subs.wants(run), c.worker.unstarted(run, q.opts.Starts[run.File])...)
	predicted, mine := c.left[it]
	namesake := mine && q.lists.namesake(it, c.worker)
	if q.lists.void(it, c.worker, tc.Verdict) && !namesake {
		return
	}
	if it.Case.Skipped != "" || c.Try > 1 && c.items[0].Case.Whole && q.verdicts.ranAlong(it, run) || q.verdicts.ranElsewhere(it, run) {
		return // it has its verdict
	}
	inChain := it.at == along && it.chunk == c.ID
	if inChain && (q.verdicts.ranInChain(it, run) || q.skips.passBack(it, run)) {
		return
	}
	if q.opts.MaxFail > 0 && q.verdicts.lost >= q.opts.MaxFail && tc.Verdict.Bad() {
		return // it failed elsewhere before there was word that the suite has stopped
	}
	if it.strange && c.blind {
		c.strange++
	}
	if mine || q.opts.Start == 0 { // else it is part of a case that is recorded too
		c.ran += max(tc.Seconds, 0)
	}
	if mine {
		c.rest -= c.starts[it.group]
		delete(c.starts, it.group)
	}
	if !mine && it.at == out && it.chunk != c.ID || !mine && !it.strange && slices.Contains(c.items, it) {
		return // it belongs to another chunk, or had its verdict in this one
	}
	delete(c.left, it)
	c.rest -= predicted
	if mine && tc.Verdict != labmesh.TestSkipped && q.learn(it, c, predicted, &tc) {
		q.backlog.stale = true
	}
	if mine && q.skips.passOn(it, run) {
		return
	}
	if q.verdicts.ran(it, run, mine || inChain) && !q.backlog.cuts(it) {
		q.backlog.retry(it)
	}
	q.skips.subs.add(it, run)
	if mine && (tc.Verdict != labmesh.TestPassed || namesake || run.undone != "" || q.opts.Together != "") {
		q.skips.open = append(q.skips.open, it)
		q.skips.suspect(it, run)
		q.skips.uncompared = q.skips.uncompared || q.opts.Divisible && (tc.Verdict == labmesh.TestSkipped || gaveUp(it, run))
	}
	if mine && it.Flaky {
		q.skips.open = slices.Clone(q.verdicts.items) // some may have been skipped for it
	}
}

// Left is how many cases a chunk has without a record.
func (q *Queue) Left(id ChunkID) int {
	if c := q.out.chunks[id]; c != nil {
		return len(c.left)
	}
	return 0
}

// Released takes the cases that a chunk gave back: they wait again. Err says why it could not be asked.
func (q *Queue) Released(id ChunkID, cases []string, err error, now time.Time) {
	c := q.out.chunks[id]
	if c == nil {
		return // it has ended: what it did not run waits already
	}
	if labmesh.AsksWaits(cases) {
		c.end.heard(cases[0][len(labmesh.WaitsAfter):], now)
		return
	}
	c.answers = c.answers || err == nil && !c.started.IsZero()
	switch c.asked = (time.Time{}); {
	case err != nil:
		c.keeps, c.unheard = now.Add(keepsLong), true
	case len(cases) == 0:
		c.keeps = now.Add(keepsAfter)
	default:
		c.keeps = now.Add(keepsBriefly)
	}
	back := q.backlog.takeBack(c, setOf(cases))
	c.lingers = c.lingers || c.blind && len(back) > 0
	q.backlog.wait(back...)
}

// Extended takes those cases that a chunk will run as well; the others wait again. Err says why nobody knows which it will run.
func (q *Queue) Extended(id ChunkID, taken []string, err error) {
	c := q.out.chunks[id]
	if c == nil {
		return // it has ended: what it did not run waits already
	}
	adding := c.adding
	c.asked, c.adding = time.Time{}, nil
	if len(adding) == 0 && err == nil {
		return // it had these cases, and has begun with the ones that it did not take
	}
	took := err == nil && len(taken) == len(adding)
	c.grows, c.unheard = took && !c.Large, c.unheard || err != nil
	c.worker.deaf = c.worker.deaf || c.Large && len(taken) == 0
	if took || err != nil {
		return // what it does not run comes back when it ends
	}
	runs, asked := setOf(taken), setOf(idsOf(adding))
	q.backlog.wait(c.giveBack(func(it *item) bool { return asked[it.Case.ID] && !runs[it.Case.ID] })...)
}

func setOf(ids []string) map[string]bool {
	set := make(map[string]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}

// Ended says that a chunk ended. Its cases without a record go back into the queue.
func (q *Queue) Ended(id ChunkID, src Source, end End, now time.Time) {
	c := q.out.chunks[id]
	if c == nil {
		return
	}
	delete(q.out.chunks, id)
	c.worker.ended(c, end, now)
	if c.blind {
		q.backlog.retry(q.verdicts.renamed(c, src)...)
		q.skips.open = append(q.skips.open, c.items...)
	}
	if len(c.items) > 0 && c.items[0].Case.Whole {
		again, unclear := q.verdicts.filesEnded(c, src, end)
		if q.opts.Batched && len(c.left) == 0 && c.seen > 0 {
			batchRan(c, q.times, now)
			q.backlog.stale = true
		}
		q.backlog.retry(again...)
		q.backlog.wait(unclear...)
	}
	absent := setOf(end.Absent)
	first := true
	for _, it := range c.items {
		_, left := c.left[it]
		switch {
		case !left && it.Last().Source == src && it.at == settled && (end.Void && !it.Bad() || end.Cut && q.verdicts.stopped == "" && it.unchecked(c)):
			q.verdicts.set(it)
			q.backlog.wait(it)
		case !left:
		case absent[it.Case.ID], end.MoreAbsent:
			q.backlog.stray(it)
		case q.verdicts.brokeOff(it, c, src, end, first, len(q.workers)):
			first = false
		case c.Try > 1:
			first = false
			q.backlog.retry(it)
		default:
			first = false
			q.backlog.wait(it)
		}
	}
	if lost := end.Started && !end.OK && end.Cause != labmesh.CauseExit; c.Try > 1 {
		q.backlog.narrow(c, lost)
	} else {
		q.backlog.rewind(c, &q.verdicts, lost || c.unheard)
	}
}

// Stop says that no more is to be handed out; what is out should be cancelled.
func (q *Queue) Stop(why string) { q.verdicts.stopped = cmp.Or(q.verdicts.stopped, why) }

// Stopped says why no more is handed out; "" while that goes on.
func (q *Queue) Stopped() string { return q.verdicts.stopped }

// Out lists the chunks that were handed out and have not ended.
func (q *Queue) Out() []ChunkID { return q.out.ids() }

// Done reports whether there is nothing more to do or to wait for. What is out then is to be cancelled.
func (q *Queue) Done() bool {
	if q.verdicts.stopped != "" {
		return len(q.out.chunks) == 0
	}
	return !q.backlog.more() && len(q.skips.suspects) == 0 && (len(q.out.chunks) == 0 || q.out.needless())
}

// Counts is how the suite stands.
func (q *Queue) Counts() Counts { return q.verdicts.counts }

// Failures changes whenever there is a new failure to show, or a verdict that replaces one.
func (q *Queue) Failures() int { return q.verdicts.failures }

// Results are all cases with what became of them, in the order in which they were collected.
func (q *Queue) Results() []Result {
	rs := make([]Result, len(q.verdicts.items))
	for i, it := range q.verdicts.items {
		rs[i] = it.Result
	}
	return rs
}

// Final are the results of a suite that has ended, with their counts.
func (q *Queue) Final() (results []Result, counts Counts) {
	results = make([]Result, len(q.verdicts.items))
	for i, it := range q.verdicts.items {
		results[i] = q.skips.final(it)
	}
	results = q.verdicts.withEarlier(results)
	placeShared(results)
	retriedAsOthers(results)
	for i := range results {
		counts.add(&results[i], 1)
	}
	return results, counts
}

// ETA is how many seconds the suite will still take; 0 while too little has run to say.
func (q *Queue) ETA(now time.Time) float64 {
	if !q.times.Founded() {
		return 0
	}
	q.guess(now)
	return newPlan(q, now).rest()
}

// Busy is how many chunks run, on how many workers, and the case that one of them has been at for long, if there is one.
func (q *Queue) Busy(now time.Time) (chunks, workers int, stalled string) {
	seen := map[labmesh.WorkerID]bool{}
	for _, c := range q.out.chunks {
		if !c.started.IsZero() {
			chunks++
			seen[c.Worker] = true
		}
	}
	return chunks, len(seen), q.out.stalled(now)
}
