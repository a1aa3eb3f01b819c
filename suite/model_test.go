package suite_test

import (
	"container/heap"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// model is a mesh with unequal workers that a queue is run on, in time of its
// own: chunks start, cases end, workers are lost and come back.
type model struct {
	q       *suite.Queue
	cases   map[string]truth
	named   map[string]suite.Case
	workers []*machine
	latency float64 // seconds from an order to its start, and from what happens to word of it

	now        float64
	agenda     agenda
	chunks     map[suite.ChunkID]*running
	last       *running // the one that ended last
	starts     int
	runs       map[string]int // recorded runs of each case
	maxSecs    float64        // gives up after
	files      int            // of the suite, for what begins while it is collected
	part       bool           // of which nobody runs anything before
	busy       int            // slots that the last run kept busy
	ahead      float64        // seconds before now 0 when that began
	collection float64        // what the queue is told of that
	// mood says which of more cases a chunk takes on, and whether its answer is lost; nil for all
	mood func(more []string) ([]string, error)
	// start is what each file of a chunk takes before its first case, at speed 1; nil for nothing
	start func(file string) float64
	// compile is what it takes besides on a worker; nil for nothing
	compile func(w labmesh.WorkerID, file string) float64
	begins  int // how often one was started with

	places map[string]int // of the cases in the suite
	behind int            // cases that ran after one that comes later in the suite, in the same interpreter
}

// truth is what a case really is.
type truth struct {
	seconds float64 // at speed 1
	setup   float64 // of its file, which its record has too: it is the first there
	fails   int     // how many of its first tries fail
	crashes bool    // its interpreter, at its first try
	kills   bool    // whatever runs it, always
}

type machine struct {
	suite.Worker
	speed    float64 // true
	overhead float64
	up       bool
	busy     []*running // one for each slot under way
	line     []*running // handed out, not begun
}

type running struct {
	suite.Chunk
	src   suite.Source
	done  int // cases
	at    *machine
	begun bool
	over  bool
	file  string // that it is at

	collected float64 // when one that is no opening has its tests, and can answer

	opened   bool
	patience float64 // seconds for which it waits for more when it has run all it had
	waits    bool
	after    string // the case after which it has waited last
}

// patience is as PATIENCE_LEAST in runner/suite/plugin/labmesh_claims.py.
const patience = 2

// leave has a chunk end that waits for more, or not wait later.
func (r *running) leave(m *model) {
	if r.patience = 0; r.waits {
		r.waits = false
		m.step(r)
	}
}

// give gives back those of ids that are not under way.
func (r *running) give(ids []string) (given []string) {
	if r.over || !r.begun {
		return nil
	}
	keep, stays, asked := min(r.done+1, len(r.Cases)), map[string]bool{}, map[string]bool{}
	for _, id := range ids {
		asked[id] = true
	}
	for _, c := range r.Cases[:keep] {
		stays[c.File] = stays[c.File] || asked[c.ID] && asked[labmesh.WholeFile(c.ID)]
	}
	r.Cases = append(slices.Clone(r.Cases[:keep]), slices.DeleteFunc(slices.Clone(r.Cases[keep:]), func(c suite.Case) bool {
		if !asked[c.ID] || stays[c.File] {
			return false
		}
		given = append(given, c.ID)
		return true
	})...)
	if r.opened && len(given) > 0 {
		r.patience = patience
	}
	return given
}

// extend adds cases.
func (r *running) extend(ids []string, named map[string]suite.Case) (taken []string) {
	begun := min(r.done+1, len(r.Cases))
	var more []suite.Case
	for _, id := range ids {
		at := slices.IndexFunc(r.Cases, func(c suite.Case) bool { return c.ID == id })
		if at >= 0 && at < begun {
			continue
		}
		if at >= 0 {
			r.Cases = slices.Delete(r.Cases, at, at+1)
		}
		more, taken = append(more, named[id]), append(taken, id)
	}
	r.Cases = append(r.Cases, more...)
	return taken
}

type event struct {
	at float64
	n  int // in the order of their making
	do func()
}

type agenda []event

func (a agenda) Len() int { return len(a) }
func (a agenda) Less(i, j int) bool {
	if a[i].at != a[j].at {
		return a[i].at < a[j].at
	}
	return a[i].n < a[j].n
}
func (a agenda) Swap(i, j int) { a[i], a[j] = a[j], a[i] }
func (a *agenda) Push(x any)   { *a = append(*a, x.(event)) }
func (a *agenda) Pop() any {
	old := *a
	e := old[len(old)-1]
	*a = old[:len(old)-1]
	return e
}

func (m *model) in(d float64, do func()) {
	m.starts++
	heap.Push(&m.agenda, event{m.now + d, m.starts, do})
}

func (m *model) clock() time.Time {
	return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(m.now * float64(time.Second)))
}

func (m *model) tellWorkers() {
	var ws []suite.Worker
	for _, w := range m.workers {
		if w.up {
			ws = append(ws, w.Worker)
		}
	}
	m.q.SetWorkers(ws)
}

// run runs the suite and returns when its last verdict was known, or an error.
func (m *model) run() error {
	m.chunks, m.runs, m.named, m.places = map[suite.ChunkID]*running{}, map[string]int{}, map[string]suite.Case{}, map[string]int{}
	for i, r := range m.q.Results() {
		m.named[r.Case.ID], m.places[r.Case.ID] = r.Case, i
	}
	if m.maxSecs == 0 {
		m.maxSecs = 1e6
	}
	m.tellWorkers()
	m.open()
	var tick func()
	tick = func() { m.in(0.1, tick) }
	tick()
	m.ask()
	for !m.q.Done() {
		if len(m.agenda) == 0 || m.now > m.maxSecs {
			return fmt.Errorf("it hangs at %.1f s: %d out, %+v", m.now, len(m.q.Out()), m.q.Counts())
		}
		e := heap.Pop(&m.agenda).(event)
		m.now = e.at
		e.do()
		m.ask()
	}
	return nil
}

// open has slots begin before the cases are known.
func (m *model) open() {
	var slots []*machine
	for _, w := range m.workers {
		for range w.Slots {
			slots = append(slots, w)
		}
	}
	for i, s := range suite.Openings(len(slots), m.files, m.busy, m.part) {
		w := slots[i]
		r := &running{Chunk: *m.q.Opened(w.ID, s, m.clock()), at: w, begun: true, src: suite.Source{Task: labmesh.TaskID(fmt.Sprint("o", i)), Attempt: 1, Worker: w.ID}}
		if r.opened = true; s.Parts > 1 {
			r.patience = patience
		}
		m.chunks[r.ID] = r
		w.busy = append(w.busy, r)
		m.q.Started(r.ID, m.clock().Add(-time.Duration(m.collection*float64(time.Second))))
		m.in(max(w.overhead-m.ahead, 0), func() { m.step(r) })
	}
}

func (m *model) ask() { m.obey(m.q.Next(m.clock())) }

func (m *model) obey(orders []suite.Order) {
	for _, o := range orders {
		if o.Watch != 0 {
			m.watch(m.chunks[o.Watch], o.Cases, m.now+labmesh.WaitsWithin.Seconds())
			continue
		}
		if o.Release != 0 {
			r := m.chunks[o.Release]
			m.in(m.latency, func() {
				given := r.give(o.Cases)
				if slices.Contains(o.Cases, labmesh.NothingMore) {
					r.leave(m)
				}
				m.in(m.latency, func() { m.q.Released(r.ID, given, nil, m.clock()) })
			})
			continue
		}
		if o.Extend != 0 {
			r := m.chunks[o.Extend]
			m.in(max(r.collected-m.now, 0)+m.latency, func() {
				taken := o.Cases
				var err error
				if m.mood != nil {
					taken, err = m.mood(taken)
				}
				if r.over || r.done >= len(r.Cases) && !r.waits {
					taken = nil
				}
				if taken = r.extend(taken, m.named); r.waits && len(taken) > 0 {
					r.waits = false
					m.step(r)
				}
				if err != nil {
					taken = nil
				}
				m.in(m.latency, func() { m.q.Extended(r.ID, taken, err) })
			})
			continue
		}
		if o.Start == nil {
			if r := m.chunks[o.Withdraw]; r != nil && !r.over {
				m.in(m.latency, func() { m.end(r, suite.End{Started: r.begun, Cause: labmesh.CauseCancelled}) })
			}
			continue
		}
		at := slices.IndexFunc(m.workers, func(w *machine) bool { return w.ID == o.Start.Worker })
		r := &running{Chunk: *o.Start, at: m.workers[at], src: suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", o.Start.ID)), Attempt: 1, Worker: o.Start.Worker}}
		if m.chunks[r.ID] = r; r.Large {
			r.Cases, r.patience = nil, patience
		}
		m.in(m.latency, func() {
			r.at.line = append(r.at.line, r)
			m.begin(r.at)
		})
	}
}

// watch says when a chunk waits after a case, until some time.
func (m *model) watch(r *running, asked []string, until float64) {
	m.in(0.02, func() {
		if asked[0] == labmesh.WaitsAfter+r.after {
			m.in(m.latency, func() { m.q.Released(r.ID, asked, nil, m.clock()) })
		} else if m.now < until {
			m.watch(r, asked, until)
		}
	})
}

// begin starts what waits on a machine with a free slot.
func (m *model) begin(w *machine) {
	w.line = slices.DeleteFunc(w.line, func(r *running) bool { return r.over })
	for w.up && len(w.line) > 0 && len(w.busy) < w.Slots {
		r := w.line[0]
		w.line, w.busy = w.line[1:], append(w.busy, r)
		r.begun, r.collected = true, m.now+w.overhead
		m.q.Started(r.ID, m.clock())
		m.in(w.overhead, func() { m.step(r) })
	}
}

// step runs the next case of a chunk.
func (m *model) step(r *running) {
	if r.over {
		return
	}
	if r.done == len(r.Cases) && r.patience > 0 {
		r.waits = true
		m.in(r.patience, func() {
			if r.waits {
				r.leave(m)
			}
		})
		return
	}
	if r.done == len(r.Cases) {
		m.end(r, suite.End{OK: true, Started: true})
		return
	}
	c := r.Cases[r.done]
	t := m.cases[c.ID]
	if r.done > 0 && r.Try == 1 && m.places[c.ID] < m.places[r.Cases[r.done-1].ID] {
		m.behind++
	}
	if t.kills {
		m.in(t.seconds/r.at.speed, func() {
			m.end(r, suite.End{Started: true, Cause: labmesh.CauseWorkerLost, Error: "the worker was lost"})
		})
		return
	}
	took, start := t.seconds/r.at.speed, 0.0
	if m.start != nil && r.file != c.File {
		r.file, start = c.File, m.start(c.File)/r.at.speed
		if m.begins++; m.compile != nil {
			start += m.compile(r.at.ID, c.File) / r.at.speed
		}
	}
	var ended func()
	ended = func() {
		if r.over {
			return
		}
		if r.done+1 == len(r.Cases) && r.patience > 0 { // what is torn down depends on the next case
			r.patience, r.after = r.patience-0.01, c.ID
			m.in(0.01, ended)
			return
		}
		tc := labmesh.TestCase{File: c.File, Name: c.Name, Params: c.Params, Verdict: labmesh.TestPassed, Seconds: took + t.setup, Try: r.Try}
		again := 0.0
		switch {
		case t.crashes && r.Try == 1:
			tc.Verdict, again = labmesh.TestCrashed, r.at.overhead
		case r.Try <= t.fails:
			tc.Verdict = labmesh.TestFailed
		}
		m.runs[c.ID]++
		if !m.q.Recorded(r.ID, r.src, r.done, []labmesh.TestCase{tc}, m.clock()) {
			panic("a record was missed")
		}
		m.q.Recorded(r.ID, r.src, r.done, []labmesh.TestCase{tc}, m.clock()) // sent twice
		r.done++
		m.in(again, func() { m.step(r) })
	}
	m.in(start+took, ended)
}

func (m *model) end(r *running, e suite.End) {
	if r.over {
		return
	}
	r.over, m.last = true, r
	w := r.at
	w.busy = slices.DeleteFunc(w.busy, func(o *running) bool { return o == r })
	m.q.Ended(r.ID, r.src, e, m.clock())
	m.begin(w)
}

// lose takes a worker away, and all it runs with it. Word of it comes later.
func (m *model) lose(i int, back float64) {
	w := m.workers[i]
	if !w.up {
		return
	}
	w.up = false
	held := slices.Clone(w.busy)
	for _, r := range held {
		r.over = true // it does nothing more
		m.in(0.8, func() {
			r.over = false
			m.end(r, suite.End{Started: true, Cause: labmesh.CauseWorkerLost, Error: "the worker was lost"})
		})
	}
	w.busy = nil
	m.in(0.8, m.tellWorkers)
	m.in(0.8+back, func() { w.up = true; m.tellWorkers(); m.begin(w) })
}

// ideal is the time in which the workers could do all cases if these could be cut as one liked.
func (m *model) ideal() float64 {
	work, speed, longest, fastest := 0.0, 0.0, 0.0, 0.0
	for _, t := range m.cases {
		work += t.seconds
		longest = max(longest, t.seconds)
	}
	for _, w := range m.workers {
		speed += w.speed * float64(w.Slots)
		fastest = max(fastest, w.speed)
	}
	return max(work/speed, longest/fastest)
}

// fileOf is the file of case i: the first files have few cases, the last ones many.
func fileOf(i, files, cases int) int {
	return int(float64(files) * math.Pow(float64(i)/float64(cases), 1.7))
}

// issueSuite is the suite of the benchmark: cases in files of uneven sizes, of which each has a scale of its own.
func issueSuite(files, cases int, total float64) (list []suite.Case, truths map[string]truth) {
	truths = map[string]truth{}
	sum := 0.0
	for i := range cases {
		f := fileOf(i, files, cases)
		c := suite.Case{File: fmt.Sprintf("tests/test_%02d.py", f), Name: fmt.Sprintf("test_%03d", i)}
		c.ID = c.File + "::" + c.Name
		s := math.Pow(1.25, float64(f%11)) * (1 + float64(i*7919%13)/4)
		if i%50 == 7 {
			s *= 6
		}
		list = append(list, c)
		truths[c.ID] = truth{seconds: s}
		sum += s
	}
	for id, t := range truths {
		t.seconds *= total / sum
		truths[id] = t
	}
	return list, truths
}
