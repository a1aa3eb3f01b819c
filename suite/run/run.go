package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// Times of a run.
const (
	tickEvery     = 100 * time.Millisecond // between two looks at what is due
	showEvery     = 200 * time.Millisecond
	workersEvery  = 2 * time.Second  // between two looks at the workers
	checkEvery    = 5 * time.Second  // without a word of a chunk, until it is asked after
	patienceUsual = 2 * time.Minute  // with a mesh out of reach
	orderlyEnd    = 15 * time.Second // for what is cancelled to end
	ledgerWait    = 30 * time.Second // for the ledger to have what the log has
	eventsQueued  = 1024
)

// runner is a run under way. Its loop is one goroutine.
type runner struct {
	cfg       *Config
	link      *link
	fleet     *fleet
	others    *others
	collector *collector
	queue     *suite.Queue

	chunks map[labmesh.TaskID]*task
	byID   map[suite.ChunkID]*task
	agreed chan agreed

	shares  map[labmesh.WorkerID]Share
	ran     []Ran
	history int       // cases whose time was known before
	moved   time.Time // when the last chunk ended that had run
	shown   time.Time
	told    map[string]bool // cases whose failure was shown
	seen    int             // how many there were
}

// task is a chunk as a task of the mesh.
type task struct {
	id       labmesh.TaskID
	chunk    *suite.Chunk
	handed   time.Time
	heard    time.Time // when there was last word of it
	late     time.Time // when it was submitted, of an opening that came after the first and has had no cases
	recalled bool
	spare    bool // an opening that has run no test: what it writes is no part of the suite
	behind   bool // records of it are only in the ledger
	attempt  int
}

// Run runs a suite and returns when every case has its verdict. When ctx ends
// it cancels what is out and returns what there is, with Interrupted set. An
// error says why there is no more to tell; then the report holds what there was.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	r := newRunner(work, &cfg)
	l := r.link
	defer l.jobs.Wait()
	defer stop()
	if cfg.Leave != nil {
		l.jobs.Go(func() {
			select {
			case <-cfg.Leave:
				stop()
			case <-work.Done():
			}
		})
	}
	ready := make(chan struct{})
	l.jobs.Go(func() { l.feed(ready) })
	select {
	case <-ready:
	case <-ctx.Done():
		return r.report(), context.Cause(ctx)
	case <-work.Done():
		return r.report(), errLeft
	case err := <-r.link.failed:
		return r.report(), err
	}
	err := r.all(ctx)
	rep := r.report()
	if err == nil && ctx.Err() == nil {
		err = l.addSummaryError(rep)
	}
	r.others.noteErrors()
	r.others.noteUneven()
	r.others.noteMissed(rep.Results)
	r.others.noteLeft(rep.Results)
	r.others.notePythons(rep.Results)
	r.others.noteLacks(rep.Results)
	cfg.noteUnlikeHome(r.others.lists)
	cfg.noteUncalled(rep.Results)
	rep.Interrupted = ctx.Err() != nil
	return rep, err
}

// newRunner begins a run, whose requests end with work.
func newRunner(work context.Context, cfg *Config) *runner {
	cfg.Patience = cmp.Or(cfg.Patience, patienceUsual)
	if cfg.Note == nil {
		cfg.Note = func(string, ...any) {}
	}
	if cfg.Show == nil {
		cfg.Show = func(Progress) {}
	}
	l := &link{cfg: cfg, began: time.Now(), work: work, events: make(chan api.Event, eventsQueued), gaps: make(chan struct{}, 1), failed: make(chan error, 1)}
	f := &fleet{link: l, fitted: l.began, fits: map[labmesh.WorkerID]fit{}, heard: map[labmesh.WorkerID]int{}, able: map[labmesh.WorkerID]bool{}, single: single{}}
	o := &others{link: l, fleet: f, news: make(chan listed, askedMost), known: make(chan struct{}), asked: map[labmesh.WorkerID]labmesh.TaskID{}, begun: map[labmesh.WorkerID]bool{}}
	return &runner{
		cfg: cfg, link: l, fleet: f, others: o, collector: &collector{opener: opener{link: l, earlier: &earlierRuns{link: l}, fleet: f, others: o}, tells: make(chan *told)},
		chunks: map[labmesh.TaskID]*task{}, byID: map[suite.ChunkID]*task{}, agreed: make(chan agreed), shares: map[labmesh.WorkerID]Share{}, told: map[string]bool{},
	}
}

func (r *runner) all(ctx context.Context) error {
	defer r.others.leave()
	defer r.collector.leave()
	if err := r.settle(ctx); err != nil {
		return err
	}
	r.fleet.look()
	historyOf := r.collector.earlier.askHistory()
	first, err := r.collector.collect(ctx)
	if err == nil && ctx.Err() == nil {
		r.fleet.look()
		r.others.begin(first)
		r.others.ask(first.By, r.collector.openings())
		r.collector.gather(ctx)
	}
	if err != nil || ctx.Err() != nil {
		r.collector.shut()
		return err
	}
	cases, wanted := r.choose()
	r.cfg.noteChained(cases)
	before := historyOf(cases)
	start := r.recall(cases, before)
	r.queue = suite.New(cases, suite.Options{
		Retries: r.cfg.Retries, FailFast: r.cfg.FailFast, MaxFail: r.cfg.MaxFail, Parallel: r.cfg.Shards.Parallel, Overhead: r.collector.overhead + before.shared, Together: r.cfg.Together,
		Divisible:   r.cfg.Framework == Pytest || r.cfg.Framework == Unittest,
		OneByOne:    r.cfg.commandHas("{file}"),
		Batched:     r.cfg.commandHas("{files}"),
		Wider:       slices.ContainsFunc(r.cfg.Command, runsWider.MatchString),
		Collection:  r.collector.took.Seconds(),
		Start:       start,
		Wanted:      wanted,
		Setups:      before.starts,
		Built:       before.built.last,
		Compile:     before.built.lacks,
		Starts:      r.cfg.Starts,
		Quarantined: func(id string) bool { return r.cfg.Quarantine.Holds(id, r.link.began) },
	})
	r.queue.SetWorkers(r.others.workers())
	r.collector.rebuild()
	r.merge()
	if r.cfg.CollectOnly {
		return nil
	}
	if err := r.takeUp(); err != nil {
		return err
	}
	r.adopt()
	return r.loop(ctx)
}

// loop runs the queue to its end.
func (r *runner) loop(ctx context.Context) error {
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	done := ctx.Done()
	var leave <-chan time.Time
	var fatal error
	var moving moves
	lender := &lender{Lender: suite.NewLender(r.queue), link: r.link, news: make(chan []suite.Waiter, 1)}
	for {
		r.obey()
		if n := suite.RunSkipsAgain(r.queue, func() []suite.Fixtures { return r.link.fixtures(r.ran) }); n > 0 {
			r.cfg.Note("labmesh: some tests were skipped for what another interpreter may have had: %d run again, in one", n)
			continue
		}
		r.show(false)
		if r.over() {
			r.show(true)
			r.link.cancelNow(slices.Collect(maps.Keys(r.chunks)), needless)
			return fatal
		}
		select {
		case ev := <-r.link.events:
			r.hear(ev)
			r.drain()
		case <-r.link.gaps:
			r.fleet.forgetAll()
			r.catchUp(false)
		case <-tick.C:
			r.fleet.refresh()
			lender.refresh()
			moving.look(r.queue, r.fleet, time.Now())
			r.catchUp(true)
		case waiters := <-lender.news:
			for _, o := range lender.take(waiters) {
				r.divide(o)
			}
		case ws := <-r.fleet.news:
			r.fleet.take(ws)
			r.queue.SetWorkers(r.others.workers())
			if !r.queue.Done() {
				r.others.ask(r.others.lists[0].By, nil)
			}
		case t := <-r.collector.late:
			r.takeRest(t)
		case l := <-r.others.news:
			if r.others.take(l) {
				r.merge()
			}
			r.queue.SetWorkers(r.others.workers())
		case a := <-r.agreed:
			if a.more {
				r.queue.Extended(a.chunk, a.cases, a.err)
			} else {
				r.queue.Released(a.chunk, a.cases, a.err, time.Now())
			}
		case err := <-r.link.failed:
			if fatal == nil {
				fatal = err
			}
			r.queue.Stop(err.Error())
			leave = cmp.Or(leave, time.After(orderlyEnd))
		case <-done:
			done = nil
			r.queue.Stop("interrupted")
			leave = cmp.Or(leave, time.After(orderlyEnd))
		case <-r.link.work.Done():
			return errLeft
		case <-leave:
			r.cfg.Note("labmesh: not all that was cancelled has ended; see `labmesh tasks`")
			return fatal
		}
	}
}

// needless is why an opening is cancelled that has no cases.
const needless = "there is nothing to do for it"

// adopt makes chunks of the openings, now that the cases are known.
func (r *runner) adopt() {
	n := r.queue.Counts()
	for _, o := range r.collector.opened {
		c := r.queue.Opened(o.worker, o.share, time.Now())
		o.chunk, o.spare = c, o.share == suite.Nothing && (n.Done() < n.Total || r.cfg.Attempt > 1)
		r.chunks[o.id], r.byID[c.ID] = &o.task, &o.task
		if !o.begun.IsZero() {
			r.queue.Started(c.ID, o.begun)
		} else if len(c.Cases) == 0 && !o.lists {
			o.recalled = true
			r.link.cancel(o.id, needless)
		}
	}
	for _, ev := range r.collector.missed {
		r.hear(ev)
	}
	r.collector.opened, r.collector.missed = nil, nil
}

// drain takes all events that are there, so that what was decided rests on them all.
func (r *runner) drain() {
	for {
		select {
		case ev := <-r.link.events:
			r.hear(ev)
		default:
			return
		}
	}
}

// obey does what the queue says.
func (r *runner) obey() {
	if why := r.fleet.overdue(len(r.chunks)); why != "" && !r.queue.Done() {
		r.queue.Stop(why)
	}
	for _, o := range r.queue.Next(time.Now()) {
		switch {
		case o.Start != nil:
			r.start(o.Start)
		case o.Release != 0 || o.Extend != 0 || o.Watch != 0:
			r.divide(o)
		default:
			if t := r.byID[o.Withdraw]; t != nil {
				t.recalled = true
				r.link.cancel(t.id, o.Why)
				if o.Why == suite.NoTimeForSkips {
					r.cfg.Note("labmesh: not waited for: %s, to try tests that others skip, or lack something for", r.fleet.host(t.chunk.Worker))
				}
			}
		}
	}
}

// agreed is what a chunk gave back, or took on.
type agreed struct {
	chunk suite.ChunkID
	more  bool
	cases []string
	err   error
}

// divide asks a chunk under way for cases, or to run more.
func (r *runner) divide(o suite.Order) {
	a := agreed{chunk: cmp.Or(o.Release, o.Extend, o.Watch), more: o.Extend != 0}
	t := r.byID[a.chunk]
	if a.more {
		t.late = time.Time{}
	}
	if o.Cases[0] == labmesh.NothingMore && time.Since(t.late) < r.collector.took-tickEvery { // it still collects
		t.recalled = true
		r.link.cancel(t.id, needless)
		return
	}
	r.link.jobs.Go(func() {
		if a.more {
			a.cases, a.err = r.link.extend(t.id, o.Cases, t.chunk.Large)
		} else {
			began := time.Now()
			a.cases, a.err = r.link.release(t.id, o.Cases)
			if a.err == nil && o.Cases[0] == labmesh.NothingMore && time.Since(began) >= collectsAfter {
				a.err = errCollects
			}
		}
		if o.Watch != 0 && len(a.cases) == 0 {
			return // it is asked again
		}
		reason := labmesh.ReasonOf(a.err)
		if reason == labmesh.Conflict || a.more && (reason == labmesh.NotFound || reason == labmesh.Invalid) {
			a.err = nil // it has just begun, or ended; or its node does not know of such a thing
		}
		select {
		case r.agreed <- a:
		case <-r.link.work.Done():
		}
	})
}

// start submits a chunk as a task.
func (r *runner) start(c *suite.Chunk) {
	t := &task{id: r.cfg.taskID(strconv.Itoa(int(c.ID))), chunk: c, handed: time.Now(), heard: time.Now()}
	r.chunks[t.id], r.byID[c.ID] = t, t
	s := r.cfg.chunkSpec(t.id, c, r.others.ids)
	s.Env = r.fleet.env(c.Worker, r.queue.Counts().Total)
	elsewhere := !c.Placed && slices.ContainsFunc(c.Cases, func(one suite.Case) bool { return one.Home != c.Worker })
	if r.cfg.Framework == Go && elsewhere || r.cfg.Framework == Command && r.fleet.spares(c.Worker) {
		s.Env = withOthers(s.Env)
	}
	var behind []labmesh.TaskID
	if first := r.byID[1]; first != nil && first != t { // it is the longest, and the collection of Go still has a slot: another is to wait for that
		behind = append(behind, first.id)
	}
	r.link.submit(s, func(err error) {
		r.link.fail(fmt.Errorf("submit %s: %w", t.id, err))
		r.link.refused(t.id, labmesh.CausePreempted, err) // that counts against no test
	}, behind...)
}

func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// show says how far the run is.
func (r *runner) show(final bool) {
	now := time.Now()
	if !final && now.Sub(r.shown) < showEvery {
		return
	}
	r.shown = now
	p := Progress{Final: final, Counts: r.queue.Counts()}
	p.Chunks, p.Workers, p.Stalled = r.queue.Busy(now)
	p.ETA = time.Duration(r.queue.ETA(now) * float64(time.Second))
	if p.Chunks == 0 && !final {
		if p.Waiting = r.others.waits(); p.Waiting == "" && !r.queue.Done() {
			p.Waiting = r.fleet.waits(r.chunks)
		}
	}
	if n := r.queue.Failures(); n != r.seen || final {
		r.seen = n
		for _, res := range r.queue.Results() {
			again := res.Verdict.Bad() && len(res.Runs) <= r.cfg.Retries && !final // it may still pass
			if r.told[res.Case.ID] || again || !res.Verdict.Bad() && !res.Flaky {
				continue
			}
			if !final && res.Lacks() && (r.others.answering() || r.cfg.Together != "" && len(r.others.lists) > 1) {
				r.seen = -1 // it may yet move
				continue
			}
			r.told[res.Case.ID] = true
			switch {
			case res.Flaky:
				p.Flaky = append(p.Flaky, res.Case.ID)
			case res.Bad():
				p.Failed = append(p.Failed, res.Case.ID)
			default:
				p.Quarantined = append(p.Quarantined, res.Case.ID)
			}
		}
	}
	r.cfg.Show(p)
}

// counted are the chunks, in their order, but for those whose files are lost and not missed: all that they ran has run again.
func counted(ran []Ran, results []suite.Result) []Ran {
	stands := map[suite.Source]bool{}
	for i := range results {
		if results[i].Bad() {
			stands[results[i].Last().Source] = true
		}
	}
	ran = slices.DeleteFunc(slices.Clone(ran), func(c Ran) bool { return c.void && !stands[c.Source] })
	slices.SortStableFunc(ran, func(a, b Ran) int { return cmp.Compare(a.Chunk, b.Chunk) })
	return ran
}

func (r *runner) report() *Report {
	rep := &Report{ID: r.cfg.ID, Name: r.cfg.Name, Framework: r.cfg.Framework, Began: r.link.began, Took: time.Since(r.link.began), Errors: r.others.errors(),
		Collection: r.collector.collects, Chunks: len(r.byID), Workers: r.shares, History: r.history, Part: r.cfg.Shards.Part > 0}
	if r.queue != nil {
		rep.Spared = rep.Part && r.queue.Counts().Total == 0 &&
			(len(r.cfg.Files) > 0 || slices.ContainsFunc(r.others.lists, func(l suite.List) bool { return len(l.Cases) > 0 }))
		rep.Results, rep.Counts = r.queue.Final()
		rep.Stopped, rep.Had = r.queue.Stopped(), suite.Had(r.others.lists, rep.Results)
	}
	rep.Counts.Deselected = suite.Deselected(r.others.lists)
	if at := slices.IndexFunc(r.others.lists, func(l suite.List) bool { return len(l.Unrun) > 0 }); at >= 0 {
		rep.Unrun = r.others.lists[at].Unrun
	}
	rep.Ran = counted(r.ran, rep.Results)
	for _, ran := range rep.Ran {
		s := r.shares[ran.Worker]
		s.Chunks++
		r.shares[ran.Worker] = s
	}
	for _, res := range rep.Results {
		for _, run := range res.Runs {
			if run.Worker == "" {
				continue // nobody ran it: its file skipped itself
			}
			s := r.shares[run.Worker]
			s.Cases++
			s.Seconds += max(run.Seconds, 0)
			r.shares[run.Worker] = s
		}
	}
	for id, s := range r.shares {
		s.Hostname = cmp.Or(r.fleet.fits[id].host, r.fleet.away[id])
		r.shares[id] = s
	}
	return rep
}
