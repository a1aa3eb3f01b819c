package run_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// fakeMesh runs the tasks of suites: a case takes its time and has its verdict.
type fakeMesh struct {
	collected  string                      // what a worker collects
	also       map[labmesh.WorkerID]string // and what besides
	machines   map[labmesh.WorkerID]fakeMachine
	verdict    func(id string, try int) (labmesh.TestVerdict, time.Duration)
	failedLast [][]any       // rows of the ledger
	pending    time.Duration // how long the collection waits for a worker
	early      string        // what it tells then, for as long again before its end

	mu      sync.Mutex
	wg      sync.WaitGroup
	workers []labmesh.WorkerID
	dead    map[labmesh.WorkerID]bool
	busy    map[labmesh.WorkerID]chan struct{}
	tasks   map[labmesh.TaskID]*fakeTask
	records map[labmesh.TaskID][]labmesh.TestCase
	index   uint64
	feeds   map[chan api.Event]func()
	deaf    bool // events are lost
	runs    map[string]int
	specs   []labmesh.Spec

	cores    int                       // of each worker, and as many slots; 0 for one slot
	released int                       // cases that chunks gave back
	taken    int                       // that they took on
	keeps    bool                      // no worker knows how
	mute     bool                      // no worker tells what it has collected
	chance   bool                      // each interpreter has other names for all cases
	lacks    bool                      // no worker has pytest yet
	full     map[labmesh.WorkerID]bool // without a free slot
}

// fakeMachine is how a worker is unlike others.
type fakeMachine struct {
	light     bool
	host      string // "" for one of its own
	hardware  []string
	resources map[string]int
	running   []api.WorkerTask
	queue     time.Duration     // until it begins to collect
	used      int               // slots, by other tasks
	imports   time.Duration     // that it takes longer to collect
	lacks     map[string]string // why tests fail, by their ids
	unable    labmesh.Cause     // by which all its tasks end
	unstarted bool              // they do so before they start
	collects  bool              // but for those that collect
	mended    time.Time         // when that is over; zero for never
	skips     map[string]string // reasons, by the ids of tests
	comes     time.Time         // it is offline until then
	clashes   string            // the test at which a chunk gives way, if it may
}

// fails reports whether a task that comes now ends as unable says.
func (f fakeMachine) fails(collect bool) bool {
	return f.unable != "" && (!collect || !f.collects) && (f.mended.IsZero() || time.Now().Before(f.mended))
}

type fakeTask struct {
	api.TaskDetail
	worker labmesh.WorkerID // that it is for
	cancel chan struct{}
	gone   sync.Once
	share  bool     // it knows all of its suite
	cases  []string // of a chunk
	next   int      // the first of them that has not begun; 0 before any has
	over   bool     // it has heard that nothing more will come
	waits  bool     // for that, when it has run all it had
}

// linger waits for a while for more than the first n cases, and reports whether there is more.
func (m *fakeMesh) linger(t *fakeTask, n int) bool {
	for end := time.Now().Add(2 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		m.mu.Lock()
		more, over := t.waits && len(t.cases) > n, t.over || !t.waits
		m.mu.Unlock()
		if more || over || time.Now().After(end) {
			return more
		}
	}
}

func newFake(workers ...labmesh.WorkerID) *fakeMesh {
	m := &fakeMesh{
		workers: workers, dead: map[labmesh.WorkerID]bool{}, busy: map[labmesh.WorkerID]chan struct{}{}, tasks: map[labmesh.TaskID]*fakeTask{},
		records: map[labmesh.TaskID][]labmesh.TestCase{}, feeds: map[chan api.Event]func(){}, runs: map[string]int{},
		verdict: func(string, int) (labmesh.TestVerdict, time.Duration) {
			return labmesh.TestPassed, 100 * time.Millisecond
		},
	}
	for _, w := range workers {
		m.busy[w] = make(chan struct{}, 1)
	}
	return m
}

func (m *fakeMesh) tell(ev api.Event) {
	m.index++
	if m.deaf {
		return
	}
	for ch := range m.feeds {
		ch <- ev
	}
}

func (m *fakeMesh) Feed(ctx context.Context, opened func(bool), each func(api.Event) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ch := make(chan api.Event, 100_000)
	m.mu.Lock()
	m.feeds[ch] = cancel
	m.mu.Unlock()
	defer func() { m.mu.Lock(); delete(m.feeds, ch); m.mu.Unlock() }()
	opened(false)
	for {
		select {
		case ev := <-ch:
			if err := each(ev); err != nil {
				return err
			}
		case <-ctx.Done():
			return labmesh.Refuse(labmesh.Unavailable, "the stream broke off")
		}
	}
}

func (m *fakeMesh) Submit(_ context.Context, s labmesh.Spec) (api.SubmitReply, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.tasks[s.TaskID] != nil {
		return api.SubmitReply{ID: s.TaskID}, nil
	}
	if err := api.ValidateSpec(&s); err != nil {
		return api.SubmitReply{}, err
	}
	m.specs = append(m.specs, s)
	t := &fakeTask{cancel: make(chan struct{}), worker: s.Requirements.WorkerID}
	t.ID, t.Status, t.Labels = s.TaskID, labmesh.Pending, s.Labels
	m.tasks[s.TaskID] = t
	m.wg.Go(func() { m.run(t, s) })
	return api.SubmitReply{ID: s.TaskID, Created: true}, nil
}

type fakeConfig struct {
	Collect bool
	Cases   []string
	Files   []string
	Share   *suite.Share
	Places  map[string]labmesh.CasePlace
	Try     int
}

func (m *fakeMesh) run(t *fakeTask, s labmesh.Spec) {
	var c fakeConfig
	if err := json.Unmarshal(s.Config, &c); err != nil {
		panic(err)
	}
	if w := cmp.Or(s.Requirements.WorkerID, m.workers[0]); m.machines[w].fails(c.Collect) {
		time.Sleep(time.Second)
		m.mu.Lock()
		if cause := m.machines[w].unable; cause == labmesh.CauseEnvironment || m.machines[w].unstarted { // which is installed before a task starts
			t.Worker = api.Text(w)
		} else if cause != labmesh.CauseDependency && cause != labmesh.CauseQueue {
			t.Worker, t.Started = api.Text(w), api.Time{Time: time.Now()}
		}
		m.mu.Unlock()
		m.end(t, labmesh.Failed, m.machines[w].unable, "it cannot")
		return
	}
	for _, file := range c.Files {
		c.Cases = append(c.Cases, file+"::test")
	}
	if c.Collect {
		m.mu.Lock()
		t.Worker = api.Text(cmp.Or(s.Requirements.WorkerID, m.workers[0]))
		m.mu.Unlock()
		wait := m.pending + m.machines[cmp.Or(s.Requirements.WorkerID, m.workers[0])].imports
		time.Sleep(m.machines[s.Requirements.WorkerID].queue + max(time.Until(m.machines[labmesh.WorkerID(t.Worker)].comes), 0))
		if m.full[s.Requirements.WorkerID] {
			wait = time.Hour
		} else {
			m.mu.Lock()
			t.Started = api.Time{Time: time.Now()}
			m.mu.Unlock()
		}
		if m.early != "" {
			time.Sleep(wait)
			m.mu.Lock()
			t.Status, t.next = labmesh.Running, 1
			m.tell(api.Event{Type: labmesh.TaskStarted, Task: &api.EventTask{Task: t.Task}})
			m.mu.Unlock()
		}
		select {
		case <-time.After(wait):
			m.end(t, labmesh.Completed, "", "")
		case <-t.cancel:
			m.end(t, labmesh.Cancelled, labmesh.CauseCancelled, "interrupted")
		}
		return
	}
	if t.share = c.Share != nil; t.share {
		for line := range strings.Lines(m.collected + m.also[s.Requirements.WorkerID]) {
			var one struct{ ID, Error string }
			if err := json.Unmarshal([]byte(line), &one); err != nil {
				panic(err)
			}
			if one.Error == "" && c.Share.Holds(one.ID) {
				c.Cases = append(c.Cases, one.ID)
			}
		}
	}
	w := s.Requirements.WorkerID
	select {
	case m.busy[w] <- struct{}{}:
		defer func() { <-m.busy[w] }()
	case <-t.cancel:
		m.end(t, labmesh.Cancelled, labmesh.CauseCancelled, "")
		return
	}
	time.Sleep(20 * time.Millisecond)
	m.mu.Lock()
	t.Status, t.Worker, t.Attempts, t.Started = labmesh.Running, api.Text(w), 1, api.Time{Time: time.Now()}
	m.tell(api.Event{Type: labmesh.TaskStarted, Task: &api.EventTask{Task: t.Task}})
	m.mu.Unlock()
	time.Sleep(300*time.Millisecond + m.machines[w].imports)
	m.mu.Lock()
	t.cases, t.waits = c.Cases, t.share && c.Share.Parts > 1
	m.mu.Unlock()
	bad, missed := false, 0
	for i := 0; ; i++ {
		m.mu.Lock()
		t.next = i + 1
		if i == len(t.cases) {
			m.mu.Unlock()
			if m.linger(t, i) {
				i--
				continue
			}
			break
		}
		id := t.cases[i]
		if id == m.machines[w].clashes && s.Env[labmesh.GiveWayVariable] != "" {
			t.Result = json.RawMessage(`{"gave_way":true}`)
			m.mu.Unlock()
			break
		}
		absent := c.Files == nil && !strings.Contains(m.collected+m.also[w], strconv.Quote(id))
		if _, placed := c.Places[id]; m.chance && !placed {
			absent = true
		}
		if absent {
			t.Result = json.RawMessage(fmt.Sprintf(`{"absent":[%q],"not_run":[%[1]q],"not_run_more":%d}`, id, missed)) // it has room for one
			missed++
		}
		m.mu.Unlock()
		if absent {
			bad = true
			continue
		}
		v, took := m.verdict(id, c.Try)
		reason := m.machines[w].skips[id]
		if reason != "" {
			v, took = labmesh.TestSkipped, 0
		} else if reason = m.machines[w].lacks[id]; reason != "" {
			v, took = labmesh.TestError, 0
		}
		select {
		case <-time.After(took):
		case <-t.cancel:
			m.end(t, labmesh.Cancelled, labmesh.CauseCancelled, "")
			return
		}
		m.mu.Lock()
		if m.dead[w] {
			m.mu.Unlock()
			time.Sleep(800 * time.Millisecond)
			m.end(t, labmesh.Failed, labmesh.CauseWorkerLost, "the worker was lost")
			return
		}
		if reason == "" {
			m.runs[id]++
		}
		file, name, _ := strings.Cut(id, "::")
		tc := labmesh.TestCase{File: file, Name: name, Verdict: v, Seconds: took.Seconds(), Try: c.Try, Message: cmp.Or(reason, "said "+string(v))}
		bad = bad || v.Bad()
		from := len(m.records[t.ID])
		m.records[t.ID] = append(m.records[t.ID], tc)
		m.tell(api.Event{Type: labmesh.TestsRecorded, Tests: &api.EventTests{Task: t.ID, Attempt: 1, Worker: w, From: from, Cases: []labmesh.TestCase{tc}}})
		m.mu.Unlock()
	}
	if bad {
		m.end(t, labmesh.Failed, labmesh.CauseExit, "tests failed")
	} else {
		m.end(t, labmesh.Completed, "", "")
	}
}

func (m *fakeMesh) end(t *fakeTask, p labmesh.Phase, cause labmesh.Cause, message string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t.Status, t.Cause, t.Error, t.Ended = p, api.Text(cause), api.Text(message), api.Time{Time: time.Now()}
	m.tell(api.Event{Type: labmesh.TaskEnded, Task: &api.EventTask{Task: t.Task, Error: t.Error, Cause: t.Cause}})
	t.Index = m.index
}

func (m *fakeMesh) Collected(ctx context.Context, id labmesh.TaskID) (io.ReadCloser, error) {
	time.Sleep(100 * time.Millisecond)
	m.mu.Lock()
	defer m.mu.Unlock()
	switch t := m.tasks[id]; {
	case m.mute:
		return nil, labmesh.Refuse(labmesh.NotFound, "there is nothing at /api/tasks/%s/collected", id)
	case t == nil || t.Status != labmesh.Running:
		return nil, labmesh.Refuse(labmesh.Conflict, "%s cannot be asked", id)
	case t.next == 0:
		return nil, labmesh.Refuse(labmesh.Unavailable, "%s has not collected its suite yet", id)
	}
	return io.NopCloser(strings.NewReader(cmp.Or(m.early, m.collected+m.also[m.tasks[id].worker]))), nil
}

func (m *fakeMesh) Release(_ context.Context, id labmesh.TaskID, cases []string) (api.ReleaseReply, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keeps {
		return api.ReleaseReply{}, labmesh.Refuse(labmesh.NotFound, "there is nothing at /api/tasks/%s/release", id)
	}
	t := m.tasks[id]
	if t != nil && slices.Contains(cases, labmesh.NothingMore) {
		if !m.collects(t, time.Now().Add(2*time.Second)) {
			return api.ReleaseReply{ID: id}, nil
		}
		t.over = true
		return api.ReleaseReply{ID: id}, nil
	}
	if strings.HasPrefix(cases[0], labmesh.WaitsAfter) { // as an older worker
		return api.ReleaseReply{ID: id}, nil
	}
	if t == nil || t.next == 0 || t.next >= len(t.cases) {
		return api.ReleaseReply{}, labmesh.Refuse(labmesh.Conflict, "%s has nothing to give back", id)
	}
	reply := api.ReleaseReply{ID: id}
	keep := slices.Clone(t.cases[:t.next+1])
	for _, one := range t.cases[t.next+1:] {
		if slices.Contains(cases, one) {
			reply.Released = append(reply.Released, one)
		} else {
			keep = append(keep, one)
		}
	}
	t.cases, t.waits = keep, t.share
	m.released += len(reply.Released)
	return reply, nil
}

// collects waits until a task has collected its suite and can answer, or until some time.
func (m *fakeMesh) collects(t *fakeTask, until time.Time) (inTime bool) {
	for t != nil && t.Status == labmesh.Running && t.next == 0 && time.Now().Before(until) {
		m.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
		m.mu.Lock()
	}
	return time.Now().Before(until)
}

func (m *fakeMesh) Extend(_ context.Context, id labmesh.TaskID, req api.ExtendRequest) (api.ExtendReply, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reply := api.ExtendReply{ID: id}
	t := m.tasks[id]
	m.collects(t, time.Now().Add(time.Hour))
	switch {
	case m.keeps:
		return reply, labmesh.Refuse(labmesh.NotFound, "there is nothing at /api/tasks/%s/extend", id)
	case t == nil || t.Status != labmesh.Running:
		return reply, labmesh.Refuse(labmesh.Conflict, "%s cannot be asked", id)
	case t.share && t.next > 0 && !t.over:
		at := min(t.next, len(t.cases))
		begun, left := t.cases[:at:at], slices.Clone(t.cases[at:])
		for _, one := range req.Cases {
			if !slices.Contains(begun, one) {
				reply.Taken = append(reply.Taken, one)
			}
		}
		left = slices.DeleteFunc(left, func(one string) bool { return slices.Contains(reply.Taken, one) })
		m.taken += len(reply.Taken)
		t.cases = slices.Concat(begun, left, reply.Taken)
	}
	return reply, nil
}

func (m *fakeMesh) Cancel(_ context.Context, id labmesh.TaskID, _ string) (api.CancelReply, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.tasks[id]; t != nil {
		t.gone.Do(func() { close(t.cancel) })
	}
	return api.CancelReply{ID: id}, nil
}

func (m *fakeMesh) Task(_ context.Context, id labmesh.TaskID) (api.TaskDetail, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.tasks[id]
	if t == nil {
		return api.TaskDetail{}, labmesh.Refuse(labmesh.NotFound, "there is no task %s", id)
	}
	return t.TaskDetail, nil
}

func (m *fakeMesh) Why(_ context.Context, id labmesh.TaskID) (api.Why, error) {
	return api.Why{Task: id, Status: labmesh.Pending, Summary: "no worker fits it", Workers: []api.WhyWorker{{Worker: "w1", Reasons: []string{"these tools are not on it: pytest"}}}}, nil
}

func (m *fakeMesh) Workers(context.Context) (list []api.WorkerSummary, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range m.workers {
		status := "active"
		if m.dead[id] || time.Now().Before(m.machines[id].comes) {
			status = "offline"
		}
		list = append(list, api.WorkerSummary{ID: id, Hostname: cmp.Or(m.machines[id].host, "host-"+string(id)), Status: status, Slots: max(m.cores, 1), Running: m.machines[id].running, SlotsUsed: m.machines[id].used})
	}
	return list, nil
}

func (m *fakeMesh) Worker(_ context.Context, id labmesh.WorkerID) (api.Worker, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	tools := map[string]string{"go": "1.25", "pytest": "7", "python3": "3", "gdb": "14"}
	if m.lacks {
		delete(tools, "pytest")
	}
	return api.Worker{
		WorkerSummary: api.WorkerSummary{ID: id, Node: labmesh.NodeID(id), Hostname: cmp.Or(m.machines[id].host, "host-"+string(id)), Slots: max(m.cores, 1), Status: "active", Light: m.machines[id].light}, Kinds: labmesh.Kinds(), Resources: m.machines[id].resources,
		Full: labmesh.Capabilities{CPU: labmesh.CPU{Cores: m.cores}, Hardware: m.machines[id].hardware, Tools: tools, Sandboxes: []labmesh.Sandbox{labmesh.SandboxNoNetwork}},
	}, nil
}

// Query knows what a task recorded, and what failed last.
func (m *fakeMesh) Query(_ context.Context, q api.QueryRequest) (api.QueryReply, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reply := api.QueryReply{Index: m.index, Columns: []string{"place", "attempt", "worker_id", "framework", "file", "name", "parameters", "verdict", "seconds", "try", "message", "log_ref", "quarantined"}}
	if m.failedLast != nil && strings.Contains(q.SQL, "suite IS NOT NULL") {
		if reply.Rows = m.failedLast; strings.Contains(q.SQL, "AS ago") {
			reply.Rows = [][]any{{"", "", "before", 1.0}}
		}
		return reply, nil
	}
	_, rest, ok := strings.Cut(q.SQL, "task_id = '")
	if !ok {
		return reply, nil
	}
	id, _, _ := strings.Cut(rest, "'")
	for i, c := range m.records[labmesh.TaskID(id)] {
		reply.Rows = append(reply.Rows, []any{json.Number(fmt.Sprint(i)), json.Number("1"), string(m.tasks[labmesh.TaskID(id)].Worker), "pytest", c.File, c.Name, nil,
			string(c.Verdict), json.Number(fmt.Sprint(c.Seconds)), json.Number(fmt.Sprint(c.Try)), c.Message, nil, false})
	}
	const room = 3
	_, offset, _ := strings.Cut(rest, " OFFSET ")
	from, _ := strconv.Atoi(offset)
	reply.Rows, reply.Truncated = reply.Rows[from:min(from+room, len(reply.Rows))], len(reply.Rows) > from+room
	return reply, nil
}

func (m *fakeMesh) Artifact(_ context.Context, id labmesh.TaskID, path string) (io.ReadCloser, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if path != ".labmesh/collected.jsonl" {
		return nil, labmesh.Refuse(labmesh.NotFound, "there is no %s", path)
	}
	return io.NopCloser(strings.NewReader(m.collected + m.also[labmesh.WorkerID(m.tasks[id].Worker)])), nil
}
