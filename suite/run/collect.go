package run

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// Limits on collecting.
const (
	collectedPath     = ".labmesh/collected.jsonl"
	collectedBytesMax = 512 << 20
	collectedLineMax  = 4 << 20
	casesMax          = 1_000_000
	collectTries      = 3 // whatever held the list may be gone before it is read
	whyEvery          = 1500 * time.Millisecond
	openPatience      = 3 * time.Second        // for an opening to begin, until a task of its own collects the cases
	justBegun         = 300 * time.Millisecond // until then a collection has hardly come to the suite, and makes way for openings
	collectPart       = 0.8                    // of the time that a collection took, to start an interpreter for a chunk
	overheadLeast     = 0.1                    // seconds
	overheadMost      = 30.0                   // seconds
)

// errOpened says that a collection which waited for a worker has made way for openings.
var errOpened = errors.New("a worker has come, and runs the tests as it finds them")

// collected is a line of what a worker collected.
type collected struct {
	ID     string `json:"id"`
	File   string `json:"file"`
	Name   string `json:"name"`
	Params string `json:"parameters"`
	Error  string `json:"error"`

	Skipped string `json:"skipped"`
	Leaves  bool   `json:"leaves"`
	Chained bool   `json:"chained"`
	Joins   string `json:"joins"`
	Races   bool   `json:"races"`
	Quick   bool   `json:"quick"`
	Slow    bool   `json:"slow"`
	Checked bool   `json:"checked"`
	Single  bool   `json:"single"`
	Tie     int    `json:"tie"`
	Marked  bool   `json:"marked"`
	Excused bool   `json:"excused"`
	Steady  bool   `json:"steady"`

	Watch labmesh.Watch `json:"watch"`
	besides
}

// besides is what the first line of a list says of the whole.
type besides struct {
	Has      []string `json:"has"`
	Imported []string `json:"imported"`
	Unrun    []string `json:"unrun"`

	Deselected int `json:"deselected"`
}

// collector finds out which cases there are: from workers that have begun with a share of the suite, or from one that only collects.
type collector struct {
	opener

	asked    *opening           // which cases there are
	tells    chan *told         // it
	broken   *told              // why an opening has no cases; it counts when no other has any
	missed   []api.Event        // that came of openings while the cases were collected
	home     labmesh.WorkerID   // that has collected them
	collects labmesh.TaskID     // by which task that did nothing else, if any
	late     chan *told         // all that the collection found, when it has also built packages without tests; nil where nobody waits for that
	builders []labmesh.WorkerID // that were asked to build these after the first could not
	overhead float64            // seconds that a chunk is thought to take besides its cases
	took     time.Duration      // for an opening to collect them
	waiting  string             // why nothing is collected yet
}

// collect learns from a worker which cases there are: from one that has begun with its share of them, or
// from one that does nothing else.
func (c *collector) collect(ctx context.Context) (list suite.List, err error) {
	if cfg := c.link.cfg; cfg.Framework == Command {
		for _, f := range cfg.Shards.Deal(cfg.commandFiles()) {
			list.Cases = append(list.Cases, suite.Case{ID: f, File: f, Whole: true})
		}
		return list, nil
	}
	c.link.sole = c.fleet.sole(ctx)
	c.open()
	for try := 1; ; try++ {
		id := c.link.cfg.taskID(fmt.Sprintf("collect-%d", try))
		switch told, err := c.collectBy(ctx, id); {
		case errors.Is(err, errOpened), ctx.Err() == nil && (c.fleet.failed(err) || brokeOff(err, try)):
			continue
		case err != nil || ctx.Err() != nil:
			return list, err
		case told != nil:
			return told.List, nil
		}
		list, err = c.link.list(id)
		c.collects, list.By = id, c.home
		if err == nil || try >= collectTries || c.link.work.Err() != nil {
			return list, err
		}
	}
}

// collectBy waits for an opening to tell what there is, and runs a task that collects, under this id, where none does or
// can soon. While that waits it says why. It returns nil when the task has ended.
func (c *collector) collectBy(ctx context.Context, id labmesh.TaskID) (*told, error) {
	var alone <-chan time.Time // when the task is to be submitted
	var begun time.Time        // when it began
	submitted, slowed := false, false
	if !c.silent() {
		alone = time.After(openPatience)
	}
	tick := time.NewTicker(showEvery)
	defer tick.Stop()
	asked := time.Now()
	done := ctx.Done()
	var slow, leave <-chan time.Time
	look := func() (over bool, err error) {
		t, err := c.link.cfg.Mesh.Task(c.link.work, id)
		if err != nil {
			return false, nil // the mesh is out of reach for the moment
		}
		return t.Status.Final(), c.collectEnded(t)
	}
	for {
		if !submitted && c.silent() && c.broken != nil {
			return c.believe(c.broken), nil
		}
		if !submitted && (alone == nil && !c.collecting() || c.silent()) {
			if err := c.link.submitCollection(id, c.fleet.collector(), true); err != nil {
				return nil, err
			}
			submitted = true
		}
		if c.ask(); slow == nil && c.collecting() {
			slow = time.After(slowCollection)
		}
		if slowed {
			c.widen()
		}
		select {
		case <-slow:
			slowed = true
		case ws := <-c.fleet.news:
			if c.fleet.take(ws); len(c.met) > 0 || !begun.IsZero() && time.Since(begun) > justBegun {
				c.welcome()
			} else if c.open(); len(c.opened) > 0 {
				c.link.cancel(id, errOpened.Error())
				return nil, errOpened
			}
		case <-alone:
			alone = nil
		case t := <-c.tells:
			if c.doubts(t) {
				continue
			}
			if t.by == nil {
				c.collects = id
				c.awaitRest()
				return t, nil
			}
			if submitted {
				c.link.cancel(id, "the tests are known")
			}
			return c.believe(t), nil
		case ev := <-c.link.events:
			if ev.Task != nil && ev.Task.ID == id && ev.Type == labmesh.TaskStarted {
				begun = time.Now()
				c.fleet.refresh()
				c.askEarly(ev.Task.Task)
				c.others.ask(labmesh.WorkerID(ev.Task.Worker), c.openings())
				continue
			}
			if ev.Type != labmesh.TaskEnded || ev.Task == nil || ev.Task.ID != id {
				c.keep(ev)
				continue
			}
			if over, err := look(); over {
				return nil, err
			}
		case <-c.link.gaps:
			asked = time.Time{}
			c.behind()
		case err := <-c.link.failed:
			return nil, err
		case <-tick.C:
			c.fleet.refresh()
			c.link.cfg.Show(Progress{Collecting: true, Waiting: c.waiting})
			if !submitted || time.Since(asked) < whyEvery {
				continue
			}
			asked = time.Now()
			if over, err := look(); over {
				return nil, err
			}
			c.sayWhy(id)
		case <-done:
			if !submitted {
				return nil, nil
			}
			done = nil
			c.link.cancel(id, "interrupted")
			leave = time.After(orderlyEnd)
		case <-c.link.work.Done():
			return nil, errLeft
		case <-leave:
			return nil, nil
		}
	}
}

// overhead is how long a chunk is thought to take besides its cases, where it took so long to collect all: to start an interpreter and import
// what chunks will import.
func overhead(took time.Duration) float64 {
	return min(max(collectPart*took.Seconds(), overheadLeast), overheadMost)
}

// figures are what changes in a reason while it holds: a time to wait, the tasks that go first.
var figures = regexp.MustCompile(`\b\d[\d.hms]*\b`)

// sayWhy says why the collection waits, each reason once. Its figures are kept up to date in the progress alone.
func (c *collector) sayWhy(id labmesh.TaskID) {
	w, err := c.link.cfg.Mesh.Why(c.link.work, id)
	switch {
	case err != nil:
	case w.Status != labmesh.Pending:
		c.waiting = ""
	case figures.ReplaceAllString(w.Summary, "") == figures.ReplaceAllString(c.waiting, ""):
		c.waiting = w.Summary
	default:
		c.waiting = w.Summary
		c.link.cfg.Note("labmesh: the suite waits: %s", w.Summary)
		for _, worker := range w.Workers {
			if why := strings.Join(worker.Reasons, "; "); !worker.Fits && why != "" && !strings.Contains(w.Summary, why) {
				c.link.cfg.Note("labmesh:   %s: %s", worker.Worker, why)
			}
		}
	}
}

// collectEnded is why there is no list when the collection has ended.
func (c *collector) collectEnded(t api.TaskDetail) error {
	switch t.Status {
	case labmesh.Completed:
		if c.link.cfg.Framework != Go && !t.Started.IsZero() && !t.Ended.IsZero() { // there it is each package that takes its time
			c.overhead = overhead(t.Ended.Sub(t.Started.Time))
		}
		c.home = labmesh.WorkerID(t.Worker)
		return nil
	case labmesh.Cancelled:
		if t.Error == "interrupted" {
			return nil
		}
		if labmesh.Cause(t.Cause) == labmesh.CauseCancelled {
			return fmt.Errorf("somebody cancelled the collection (%s)", t.ID)
		}
	}
	if t.Worker == "" {
		return fmt.Errorf("the suite did not begin: %s", t.Error)
	}
	return fmt.Errorf("the tests could not be collected (%s on %s): %w", t.ID, t.Worker, &endError{t})
}

func readCollected(body io.Reader) (list suite.List, err error) {
	limited := &io.LimitedReader{R: body, N: collectedBytesMax + 1}
	lines := bufio.NewScanner(limited)
	lines.Buffer(make([]byte, 64<<10), collectedLineMax)
	for lines.Scan() {
		line := bytes.TrimSpace(lines.Bytes())
		if len(line) == 0 {
			continue
		}
		var c collected
		if err := json.Unmarshal(line, &c); err != nil {
			return suite.List{}, fmt.Errorf("line %d: %w", len(list.Cases)+len(list.Errors)+1, err)
		}
		list.Has, list.Files, list.Unrun = append(list.Has, c.Has...), append(list.Files, c.Imported...), append(list.Unrun, c.Unrun...)
		list.Deselected += c.Deselected
		switch {
		case c.Error != "":
			list.Errors = append(list.Errors, suite.CollectError{File: cmp.Or(c.File, c.ID), Message: c.Error})
		case c.ID == "":
			return suite.List{}, fmt.Errorf("line %d: a test without an id", len(list.Cases)+len(list.Errors)+1)
		case len(list.Cases) == casesMax:
			return suite.List{}, fmt.Errorf("there are more than %d tests: give fewer paths", casesMax)
		default:
			list.Cases = append(list.Cases, suite.Case{
				ID: c.ID, File: c.File, Name: c.Name, Params: c.Params, Skipped: c.Skipped, Marked: c.Marked, Excused: c.Excused, Tie: c.Tie,
				Signs: suite.Signs{Steady: c.Steady, Leaves: c.Leaves, Chained: c.Chained, Joins: c.Joins, Races: c.Races, Quick: c.Quick, Slow: c.Slow, Checked: c.Checked, Single: c.Single, Watch: c.Watch},
			})
		}
	}
	switch {
	case lines.Err() != nil:
		return suite.List{}, lines.Err()
	case limited.N <= 0:
		return suite.List{}, errors.New("it is too long: give fewer paths")
	}
	return list, nil
}
