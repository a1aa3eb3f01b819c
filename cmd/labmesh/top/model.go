// Package top shows in a terminal what happens in a mesh: now, by machine, by task. Begin at run.go. The model knows the mesh
// and what a person has chosen; events and keys change it, and view.go draws it. Neither asks anybody or knows a clock.
package top

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// tasksMax is about how many tasks are kept to be shown; there may be far more.
const tasksMax = 1000

// recent is how long a failure is news.
const recent = time.Hour

// news is what a node says when it is asked.
type news struct {
	status  api.Status
	workers []api.WorkerSummary
	tasks   []api.EventTask // nil where it was not asked for them
}

// view is one of the pictures.
type view int

const (
	viewNow view = iota
	viewMachines
	viewTasks
)

// model is what is known, and what is chosen.
type model struct {
	now     time.Time
	width   int
	height  int // 0 for as much as there is
	mesh    known
	trouble string // why nothing new comes in; "" when it does

	view   view
	chosen string // id of a task or a worker
	row    int    // where it was
	filter string
	typing bool // of the filter
	ask    *act // waits for a yes
	said   string

	open *api.EventTask // the task whose output is shown
	log  string         // its end
}

// apply applies an event.
func (m *model) apply(e *api.Event) {
	m.mesh.apply(e)
	if t := e.Task; t != nil && m.open != nil && m.open.ID == t.ID {
		m.open = t
	}
}

func rank(p labmesh.Phase) int {
	switch {
	case p == labmesh.Pending:
		return 1
	case p.Final():
		return 2
	}
	return 0
}

// failed reports whether a task failed not long ago, and is the one to tell of that.
func (m *model) failed(t *api.EventTask) bool {
	return (t.Status == labmesh.Failed || t.Status == labmesh.TimedOut) && m.now.Sub(t.Ended.Time) < recent && !m.mesh.suiteTells(t)
}

// matches reports whether the filter lets a text through, which is several words.
func (m *model) matches(words ...string) bool {
	return m.filter == "" || strings.Contains(strings.ToLower(strings.Join(words, "\n")), strings.ToLower(m.filter))
}

// shownTasks are the tasks of the view.
func (m *model) shownTasks() []*api.EventTask {
	list := m.mesh.ordered(func(t *api.EventTask) bool {
		return (m.view == viewTasks || !t.Status.Final() || m.failed(t)) &&
			m.matches(string(t.Name), t.Repository, t.Does, string(t.ID), string(t.Status), string(t.Kind), string(t.Worker), m.mesh.host(t.Worker))
	})
	if m.view == viewNow { // what needs somebody comes first
		slices.SortStableFunc(list, func(a, b *api.EventTask) int { return cmp.Compare(rank(b.Status)/2, rank(a.Status)/2) })
	}
	return list
}

func (m *model) shownWorkers() []api.WorkerSummary {
	return slices.DeleteFunc(slices.Clone(m.mesh.workers), func(w api.WorkerSummary) bool {
		return !m.matches(w.Hostname, string(w.ID), w.Status, string(w.Reason), w.Capabilities.Accelerators(), strings.Join(w.Capabilities.Hardware, " "))
	})
}

// ids are the ids of the present rows.
func (m *model) ids() (ids []string) {
	if m.view == viewMachines {
		for _, w := range m.shownWorkers() {
			ids = append(ids, string(w.ID))
		}
		return ids
	}
	for _, t := range m.shownTasks() {
		ids = append(ids, string(t.ID))
	}
	return ids
}

// settle finds the row that is chosen: where its id is now, else where it was.
func (m *model) settle(ids []string) {
	if i := slices.Index(ids, m.chosen); i >= 0 {
		m.row = i
	}
	m.row = min(max(m.row, 0), max(len(ids)-1, 0))
	m.chosen = ""
	if len(ids) > 0 {
		m.chosen = ids[m.row]
	}
}
