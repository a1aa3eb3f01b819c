package top

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// known is what nodes have told of the mesh.
type known struct {
	status  api.Status
	workers []api.WorkerSummary
	names   map[labmesh.WorkerID]string // that are not their ids
	tasks   map[labmesh.TaskID]*api.EventTask
}

// load takes over what a node said.
func (k *known) load(n news) {
	k.status, k.workers = n.status, n.workers
	slices.SortFunc(k.workers, func(a, b api.WorkerSummary) int {
		return cmp.Or(strings.Compare(a.Hostname, b.Hostname), strings.Compare(string(a.ID), string(b.ID)))
	})
	k.name()
	if n.tasks == nil {
		return
	}
	k.tasks = make(map[labmesh.TaskID]*api.EventTask, len(n.tasks))
	for i := range n.tasks {
		k.tasks[n.tasks[i].ID] = &n.tasks[i]
	}
}

// apply applies an event.
func (k *known) apply(e *api.Event) {
	if t := e.Task; t != nil {
		if k.tasks == nil {
			k.tasks = map[labmesh.TaskID]*api.EventTask{}
		}
		if old := k.tasks[t.ID]; old != nil && t.Does == "" {
			t.Does = old.Does // it is told once
		}
		k.tasks[t.ID] = t
	}
	if w := e.Worker; w != nil {
		if i := slices.IndexFunc(k.workers, func(known api.WorkerSummary) bool { return known.ID == w.ID }); i >= 0 {
			k.workers[i].Status, k.workers[i].Reason, k.workers[i].Slots = string(w.Status), w.Reason, w.Slots
		}
	}
	if len(k.tasks) > 2*tasksMax {
		for _, t := range k.ordered(func(*api.EventTask) bool { return true })[tasksMax:] {
			delete(k.tasks, t.ID)
		}
	}
}

// ordered are the tasks that are wanted: first what runs, then what waits as it will go, then what ended, the newest first.
func (k *known) ordered(wanted func(*api.EventTask) bool) []*api.EventTask {
	list := slices.Collect(maps.Values(k.tasks))
	list = slices.DeleteFunc(list, func(t *api.EventTask) bool { return !wanted(t) })
	slices.SortFunc(list, func(a, b *api.EventTask) int {
		by := cmp.Compare(rank(a.Status), rank(b.Status))
		switch {
		case by != 0:
			return by
		case a.Status == labmesh.Pending:
			by = cmp.Or(cmp.Compare(b.Priority, a.Priority), a.Created.Compare(b.Created.Time))
		case a.Status.Final():
			by = b.Ended.Compare(a.Ended.Time)
		default:
			by = a.Started.Compare(b.Started.Time)
		}
		return cmp.Or(by, strings.Compare(string(a.ID), string(b.ID)))
	})
	return list
}

// suiteTells reports whether a task is a part of a suite in which tests have failed. They may pass on a retry: the suite has the last word.
func (k *known) suiteTells(t *api.EventTask) bool {
	id, ofSuite := strings.CutPrefix(string(t.ID), api.SuiteTaskPrefix)
	end := strings.IndexAny(id, "-.")
	if !ofSuite || end < 0 || t.Kind != labmesh.Test || cmp.Or(t.Cause, t.Task.Cause) != api.Text(labmesh.CauseExit) {
		return false
	}
	return k.tasks[labmesh.TaskID(api.SuiteTaskPrefix+id[:end])] != nil
}

// host is what people call a worker: its machine, and its id where several are on machines of one name.
func (k *known) host(id api.Text) string {
	if name := k.names[labmesh.WorkerID(id)]; name != "" {
		return name
	}
	return string(id)
}

// name finds out what people call the workers.
func (k *known) name() {
	alike := map[string]int{}
	for i := range k.workers {
		alike[k.workers[i].Hostname]++
	}
	k.names = make(map[labmesh.WorkerID]string, len(k.workers))
	for i := range k.workers {
		if w := &k.workers[i]; w.Hostname != "" && alike[w.Hostname] == 1 {
			k.names[w.ID] = w.Hostname
		}
	}
}

// running is how many tasks workers hold: all of them are known here, as long as they are not too many to be kept.
func (k *known) running() (n int) {
	for _, t := range k.tasks {
		if rank(t.Status) == 0 {
			n++
		}
	}
	if n >= tasksMax {
		return k.sum(labmesh.Running, labmesh.Assigned, labmesh.Cancelling)
	}
	return n
}

func (k *known) sum(phases ...labmesh.Phase) (n int) {
	for _, p := range phases {
		n += k.status.Tasks[string(p)]
	}
	return n
}
