package run

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// fleet knows which workers there are for a suite.
type fleet struct {
	link   *link
	fits   map[labmesh.WorkerID]fit    // what is known of each
	heard  map[labmesh.WorkerID]int    // how often there was word that it has changed
	lost   int                         // how often such word may have been missed
	away   map[labmesh.WorkerID]string // the machines of those that take no work: an earlier attempt may have used them
	speeds map[labmesh.WorkerID]float64
	usable []suite.Worker
	busy   map[labmesh.WorkerID]int  // 1 where other tasks have all slots
	frees  map[labmesh.WorkerID]bool // a slot is free, or may be soon: its task has only just begun
	able   map[labmesh.WorkerID]bool // true of those that have collected or run tests, false of those that could not begin
	single single
	full   []fullDisk // each time that a task ended for that
	why    string     // why there is none
	fitted time.Time  // when there last was one
	asked  time.Time
	asking bool
	news   chan census
}

// census is an answer of the mesh about its workers.
type census struct {
	workers []api.WorkerSummary
	full    map[labmesh.WorkerID]api.Worker // workers that were not known
	word    func(labmesh.WorkerID) int      // when it was asked
	err     error
}

// look asks for the workers and waits for the answer.
func (f *fleet) look() {
	if f.news == nil {
		f.news = make(chan census, 1)
	}
	if f.asking {
		f.take(<-f.news)
	}
	f.ask()
	f.take(<-f.news)
}

// refresh asks for the workers again when it is time to.
func (f *fleet) refresh() {
	if !f.asking && time.Since(f.asked) >= workersEvery {
		f.ask()
	}
}

// forget has a worker looked at again when an event tells of it.
func (f *fleet) forget(ev api.Event) {
	f.asked = time.Time{}
	if ev.Worker != nil {
		f.heard[ev.Worker.ID]++
	}
}

// forgetAll has all workers looked at again, where events may have been missed.
func (f *fleet) forgetAll() {
	f.asked = time.Time{}
	f.lost++
}

// word grows with what is heard of a worker: an answer counts until there is newer word than when it was asked for.
func (f *fleet) word() func(labmesh.WorkerID) int {
	heard, lost := maps.Clone(f.heard), f.lost
	return func(id labmesh.WorkerID) int { return heard[id] + lost }
}

func (f *fleet) ask() {
	f.asking, f.asked = true, time.Now()
	c := census{full: map[labmesh.WorkerID]api.Worker{}, word: f.word()}
	known := maps.Clone(f.fits)
	l, news := f.link, f.news
	l.jobs.Go(func() {
		c.workers, c.err = l.cfg.Mesh.Workers(l.work)
		for _, w := range c.workers {
			fit, ok := known[w.ID]
			if c.err == nil && takes(w) && (!ok || fit.word != c.word(w.ID)) {
				full, err := l.cfg.Mesh.Worker(l.work, w.ID)
				if err == nil {
					c.full[w.ID] = full
				}
			}
		}
		news <- c
	})
}

// takes reports whether a worker is there and takes work, now or when it has done what it has.
func takes(w api.WorkerSummary) bool { return w.Status == "active" || w.Status == "busy" }

// take takes in an answer.
func (f *fleet) take(c census) {
	f.asking = false
	if c.err != nil {
		return // it is asked again
	}
	task := f.link.cfg.spec(chunkConfig{}, "")
	req := task.Requirements
	for id, full := range c.full {
		known := fitOf(&full, &task)
		known.word = c.word(id)
		f.fits[id] = known
	}
	f.usable, f.busy, f.frees = f.usable[:0], map[labmesh.WorkerID]int{}, map[labmesh.WorkerID]bool{}
	f.away = map[labmesh.WorkerID]string{}
	var reasons []string
	for _, w := range c.workers {
		fit, known := f.fits[w.ID]
		switch slots := f.places(&w, &req); {
		case !takes(w):
			f.away[w.ID] = w.Hostname
			reasons = append(reasons, fmt.Sprintf("%s is %s", w.Hostname, w.Status))
		case rests(f.full, w.ID):
			reasons = append(reasons, w.Hostname+": its disk is full")
		case fit.ok && slots == 0:
			reasons = append(reasons, w.Hostname+": it has too little of a resource")
		case fit.ok:
			free := min(slots, max(w.Slots-f.taken(&w), 0)/max(req.Slots(w.Slots), 1))
			f.frees[w.ID] = free > 0 || slices.ContainsFunc(w.Running, func(t api.WorkerTask) bool { return t.Started.IsZero() || time.Since(t.Started.Time) < othersBusy })
			if free == 0 {
				f.busy[w.ID] = 1
			}
			f.usable = append(f.usable, suite.Worker{ID: w.ID, Host: w.Hostname, Slots: slots, Taken: slots - free, Speed: f.speeds[w.ID], Gauged: fit.gauged, Traits: fit.traits, Memory: fit.memory})
		case known:
			reasons = append(reasons, w.Hostname+": "+fit.why)
		}
	}
	f.single.narrow(f.usable)
	f.hope()
	f.dropUnable()
	f.why = ""
	if len(f.usable) > 0 {
		f.fitted = time.Now()
	} else {
		slices.Sort(reasons)
		f.why = "no worker fits"
		if len(reasons) > 0 {
			f.why += " (" + strings.Join(slices.Compact(reasons), "; ") + ")"
		}
	}
}

// hope counts on one slot of each worker where tasks come and go, if none is free anywhere: tests are to wait there.
func (f *fleet) hope() {
	for i, w := range f.usable {
		if len(f.busy) == len(f.usable) && f.frees[w.ID] {
			f.usable[i].Taken--
			f.usable[i].Hoped = true
		}
	}
}

// taken is how many slots of a worker have tasks that are not of the suite.
func (f *fleet) taken(w *api.WorkerSummary) int {
	if w.Reason != "" {
		return w.Slots // its owner has it, or its disk is full
	}
	slots := w.SlotsUsed
	for _, t := range w.Running {
		if strings.HasPrefix(string(t.ID), api.SuiteTaskPrefix+f.link.cfg.ID) {
			slots -= t.Slots
		}
	}
	return max(slots, 0)
}

// kind is the same for workers with the same traits.
func (f *fleet) kind(id labmesh.WorkerID) string { return strings.Join(f.fits[id].traits, ",") }

// host is what people call a worker: its machine, and its id where that has another worker for the suite.
func (f *fleet) host(id labmesh.WorkerID) string {
	name := f.fits[id].host
	if name != "" && slices.ContainsFunc(f.usable, func(w suite.Worker) bool { return w.ID != id && f.fits[w.ID].host == name }) {
		return name + " (" + string(id) + ")"
	}
	return cmp.Or(name, string(id))
}

// waits says why none of some chunks runs.
func (f *fleet) waits(chunks map[labmesh.TaskID]*task) string {
	if f.why != "" {
		return f.why
	}
	var hosts []string
	for _, t := range chunks {
		if f.busy[t.chunk.Worker] > 0 {
			hosts = append(hosts, f.host(t.chunk.Worker))
		}
	}
	if slices.Sort(hosts); len(hosts) > 0 {
		return "for a slot on " + strings.Join(slices.Compact(hosts), ", ")
	}
	return "for a worker to begin"
}
