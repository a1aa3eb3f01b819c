package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

func taskRow(t *labmesh.Task) api.Task {
	row := api.Task{
		ID: t.ID, Kind: t.Spec.Kind, Name: api.Text(t.Spec.Name), Status: t.Phase, Priority: t.Spec.Priority,
		Worker: api.Text(t.Worker), Attempts: t.Attempt,
		Created: api.Time{Time: t.Created}, Started: api.Time{Time: t.Started}, Ended: api.Time{Time: t.Ended},
	}
	if t.Spec.Kind == labmesh.Suite || t.OfSuite() {
		row.Repository = t.Spec.Labels["repository"]
	}
	return row
}

func taskRows(tasks []labmesh.Task) []api.Task {
	out := make([]api.Task, len(tasks))
	for i := range tasks {
		out[i] = taskRow(&tasks[i])
	}
	return out
}

func taskDetail(t *labmesh.Task) api.TaskDetail {
	d := api.TaskDetail{
		Task: taskRow(t), Config: t.Spec.Config, Requirements: t.Spec.Requirements, Result: t.Result,
		Error: api.Text(t.Error), Cause: api.Text(t.Cause), History: make([]api.Attempt, len(t.History)),
		Labels: orEmpty(t.Spec.Labels), Env: t.Spec.Env,
		TimeoutSeconds: t.Spec.TimeoutSeconds, QueueTimeoutSeconds: t.Spec.QueueTimeoutSeconds,
		Secrets: t.Spec.Secrets, Bundle: t.Spec.Bundle, Artifacts: t.Spec.Artifacts, Limits: t.Spec.Limits, Outputs: t.Outputs,
		MaxAttempts: t.Spec.MaxAttempts, Retry: t.Spec.Retry, IdempotencyKey: t.Spec.IdempotencyKey,
		DependsWhen: t.Spec.DependsWhen, StartAfter: maybe(t.Spec.StartAfter), Deadline: maybe(t.Spec.Deadline), Preemptible: t.Spec.Preemptible, Environment: t.Spec.Environment, Attach: t.Spec.Attach,
		Group: t.Group, Sweep: t.Sweep, Recall: t.Recall,
		DependsOn: t.Spec.DependsOn, OnDisconnect: t.Spec.OnDisconnect, UnknownSince: api.Time{Time: t.Unknown},
		SubmittedBy: api.Text(t.By), NotBefore: api.Time{Time: t.NotBefore}, Index: t.Index, Grant: t.Grant,
	}
	for i := range t.History {
		d.History[i] = attempt(&t.History[i])
	}
	return d
}

// maybe is a time that many tasks do not have, nil for none.
func maybe(at time.Time) *api.Time {
	if at.IsZero() {
		return nil
	}
	return &api.Time{Time: at}
}

func attempt(a *labmesh.Attempt) api.Attempt {
	return api.Attempt{
		Number: a.Number, Worker: a.Worker, Status: a.Status,
		Started: api.Time{Time: a.Started}, Ended: api.Time{Time: a.Ended}, Seconds: a.Seconds,
		Error: api.Text(a.Error), Cause: api.Text(a.Cause), Metrics: a.Metrics, Outputs: a.Outputs, Devices: a.Devices,
	}
}

// workerSummary is w as somebody may see it: without tasks of other projects.
func workerSummary(w *Worker, who Caller) api.WorkerSummary {
	status := string(w.Status)
	if w.Busy && w.Status == labmesh.WorkerActive {
		status = api.WorkerBusy
	}
	c := &w.Capabilities
	sum := api.CapabilitiesSummary{
		Hardware: orNone(c.Hardware), Platform: api.Text(c.Platform),
		CPUs: max(c.CPU.Threads, c.CPU.Cores), MemoryGB: c.Memory.TotalGB, GPUs: c.GPUCount(),
	}
	if c.GPU != nil {
		sum.GPU = api.Text(c.GPU.Name)
	}
	sum.Models, sum.Limits = modelsOf(c), limitsOf(c)
	running := make([]api.WorkerTask, 0, len(w.Running))
	for _, t := range w.Running {
		if who.sees(t) {
			task := api.WorkerTask{ID: t.ID, Name: api.Text(t.Spec.Name), Attempt: t.Attempt, Slots: t.Slots, GPUs: t.Spec.Requirements.GPUs, Started: api.Time{Time: t.Started}}
			if t.Grant != nil {
				task.Devices = t.Grant.Devices
			}
			running = append(running, task)
		}
	}
	return api.WorkerSummary{
		ID: w.ID, Node: w.Node, Hostname: w.Hostname, Status: status, Reason: api.Text(w.Reason),
		LastHeartbeat: api.Time{Time: w.Heartbeat}, Slots: w.Slots, SlotsUsed: w.SlotsUsed, Capabilities: sum,
		Metrics: w.Metrics, GPUsUsed: w.GPUsUsed, Running: running, Light: w.Light,
	}
}

// modelsOf are the accelerators of a machine that answer, the same ones together.
func modelsOf(c *labmesh.Capabilities) (models []api.GPUModel) {
	add := func(name string) {
		i := slices.IndexFunc(models, func(m api.GPUModel) bool { return m.Name == name })
		if i < 0 {
			i, models = len(models), append(models, api.GPUModel{Name: name})
		}
		models[i].Count++
	}
	for i := range c.Devices {
		if d := &c.Devices[i]; d.Class != labmesh.ClassCPU && d.Answers() {
			add(cmp.Or(d.Name, d.Class))
		}
	}
	if models == nil && c.GPU != nil { // of a light worker of another make
		for _, d := range c.GPU.Devices {
			add(d.Name)
		}
	}
	return models
}

// limitsOf are those that tasks are held to on a machine; nil where it does not say.
func limitsOf(c *labmesh.Capabilities) []string {
	if c.Absent["cgroup"] == "" && c.Tools["limits"] == "" {
		return nil
	}
	held := []string{}
	for _, name := range []string{"memory", "pids", "cpu"} {
		if c.Tools["limits"] != "" || c.Tools["limits."+name] != "" {
			held = append(held, name)
		}
	}
	return held
}

func workerDetail(w *Worker, tasks []labmesh.Task, who Caller) api.Worker {
	full := w.Capabilities
	full.Hardware = orNone(full.Hardware)
	return api.Worker{
		WorkerSummary: workerSummary(w, who), Kinds: orNone(w.Kinds), Full: full,
		Tags: orEmpty(w.Tags), Resources: w.Resources, Registered: api.Time{Time: w.Registered}, Tasks: taskRows(tasks),
	}
}

func eventData(e *labmesh.Event) api.Event {
	out := api.Event{
		ID: eventID(e.Index, e.N), Index: e.Index, N: e.N, At: api.Time{Time: e.At}, Type: e.Type,
		Actor: e.Actor, Detail: e.Detail,
	}
	if t := e.Task; t != nil {
		out.Task = &api.EventTask{Task: taskRow(t), Error: api.Text(t.Error), Cause: api.Text(t.Cause)}
		if e.Type == labmesh.TaskSubmitted && t.Spec.Name == "" {
			out.Task.Does = api.Does(t.Spec.Kind, t.Spec.Config)
		}
	}
	if e.Attempt != nil {
		at := attempt(e.Attempt)
		out.Attempt = &at
	}
	if w := e.Worker; w != nil {
		out.Worker = &api.EventWorker{
			ID: w.ID, Node: w.Node, Hostname: w.Hostname, Status: w.Status, Reason: api.Text(w.Reason), Slots: w.Slots,
		}
	}
	if m := e.Member; m != nil {
		out.Member = &api.EventMember{Node: m.Node, Role: m.Role, Hostname: m.Hostname, Banned: m.Banned}
	}
	if t := e.Tests; t != nil {
		out.Tests = &api.EventTests{Task: t.Task, Attempt: t.Attempt, Worker: t.Worker, From: t.From, Cases: orNone(t.Cases)}
	}
	if b := e.Bench; b != nil {
		out.Bench = &api.EventBench{Task: b.Task, Attempt: b.Attempt, Worker: b.Worker, From: b.From, Rows: orNone(b.Rows)}
	}
	return out
}

// benchRows are rows of benchmarks, each with whose it is.
func benchRows(list []labmesh.Bench) []api.BenchTaskRow {
	out := []api.BenchTaskRow{}
	for _, b := range list {
		for i, r := range b.Rows {
			out = append(out, api.BenchTaskRow{ID: b.ID + int64(i), Task: b.Task, Attempt: b.Attempt, Worker: b.Worker, Place: b.From + i, BenchRow: r})
		}
	}
	return out
}

func eventID(index uint64, n int) string { return fmt.Sprintf("%d-%d", index, n) }

// orNone is s, or a list that is empty and not null.
func orNone[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// orEmpty is m, or an object that is empty and not null.
func orEmpty(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}
