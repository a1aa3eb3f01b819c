package labmesh

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// TaskID names a task for ever. The node that takes the submit chooses it.
type TaskID string

// WorkerID names a worker: something that holds attempts and runs them.
type WorkerID string

// NodeID names a node: the text form of its libp2p peer id.
type NodeID string

// MeshID names a mesh. It is chosen when the mesh is founded.
type MeshID string

// Kind is the type of a task, as users write it.
type Kind string

// The kinds of task.
const (
	Benchmark Kind = "benchmark" // run a model and time it
	Test      Kind = "test"      // run a test file; its exit code is the verdict
	Custom    Kind = "custom"    // run a program
	Suite     Kind = "suite"     // run a suite of tests by tasks of its own
)

// Kinds lists every kind of task.
func Kinds() []Kind { return []Kind{Benchmark, Test, Custom, Suite} }

// Spec is a task as its submitter wrote it. It never changes after the submit. What stands behind each field here, and in
// the types that it holds, is what docs/tasks.md says of it.
type Spec struct {
	Kind           Kind              `json:"type"`                      // `custom` is a program, `test` a test file, `benchmark` a model to time; `suite` is written by `labmesh test`
	Priority       int               `json:"priority" default:"1"`      // among the tasks of its project a higher number goes first
	Config         json.RawMessage   `json:"config,omitempty"`          // what to run, by the type
	Requirements   Requirements      `json:"requirements,omitzero"`     // which workers fit
	TaskID         TaskID            `json:"task_id,omitempty"`         // an id of your own, of A-Z a-z 0-9 . _ : -; without it the mesh makes one
	IdempotencyKey string            `json:"idempotency_key,omitempty"` // who sends the same key again gets the same task, and no second one
	Name           string            `json:"name,omitempty"`            // for people
	Labels         map[string]string `json:"labels,omitempty"`          // to find tasks by, and to compare benchmarks by

	Env          map[string]string `json:"env,omitempty"`                          // variables of its program's environment
	Secrets      []string          `json:"secrets,omitempty"`                      // names of secrets that its program has as variables
	Bundle       string            `json:"bundle,omitempty"`                       // the files that it starts from: in a file a directory, over HTTP the id of an upload
	Artifacts    []string          `json:"artifacts,omitempty"`                    // patterns of files to keep, as in .gitignore
	DependsOn    []TaskID          `json:"depends_on,omitempty"`                   // tasks that must have completed before
	OnDisconnect string            `json:"on_disconnect,omitempty" default:"stop"` // when its machine is cut off: `stop`, `keep`, or for how long it goes on, such as `10m`; see [Spec.Outlasts]
	Limits       *Limits           `json:"limits,omitempty"`                       // what an attempt may use of its machine

	TimeoutSeconds      float64      `json:"timeout_seconds,omitempty"`       // bounds one attempt from its start
	QueueTimeoutSeconds float64      `json:"queue_timeout_seconds,omitempty"` // bounds the wait for the first start
	MaxAttempts         int          `json:"max_attempts,omitempty"`          // bounds all starts, whoever is to blame; 1 runs it at most once
	Retry               *RetryPolicy `json:"retry_policy,omitempty"`          // how often it runs again after failing by its own fault

	StartAfter  time.Time `json:"start_after,omitzero" level:"12"`                // it does not start before this time, written `2026-03-01T20:00:00+01:00`
	Deadline    time.Time `json:"deadline,omitzero" level:"12"`                   // it is given up at this time, also while it runs
	DependsWhen string    `json:"depends_when,omitempty" default:"ok" level:"12"` // how each task in `depends_on` must have ended: `ok` (completed), `failed` (anything else) or `any`
	Preemptible bool      `json:"preemptible,omitempty" level:"12"`               // it makes way for tasks that go before it, and runs again later

	Environment *Environment `json:"environment,omitempty" level:"13"` // what must be installed for its program; each machine builds that once
	Attach      Attach       `json:"attach,omitempty" level:"13"`      // `stdin` for a program that reads what its submitter sends while it runs, `terminal` for one in a terminal; `labmesh run` sets it
}

// Environment is what a program needs beside its files. A machine builds it once, and keeps it for all tasks that need the same.
type Environment struct {
	Files  []string `json:"files,omitempty"`  // files of the bundle that say what to install: `requirements.txt`, `pyproject.toml`, `uv.lock`, `environment.yml`
	Python string   `json:"python,omitempty"` // a version such as `"3.12"`, or the path of an interpreter; without it the machine's `python3`
	Setup  string   `json:"setup,omitempty"`  // a line for `/bin/sh` such as `npm ci`, run once in a copy of the bundle
}

// Equal reports whether e and o ask for the same.
func (e *Environment) Equal(o *Environment) bool {
	return e == o || e != nil && o != nil && slices.Equal(e.Files, o.Files) && e.Python == o.Python && e.Setup == o.Setup
}

// Attach says what joins a program to its submitter while it runs.
type Attach string

// What can join them, besides output that is only read.
const (
	AttachNone     Attach = ""
	AttachStdin    Attach = "stdin"
	AttachTerminal Attach = "terminal"
)

// Equal reports whether s and o ask for the same.
func (s *Spec) Equal(o *Spec) bool {
	return s == o || s.Kind == o.Kind && s.Priority == o.Priority && bytes.Equal(s.Config, o.Config) && s.Requirements.Equal(&o.Requirements) &&
		s.TaskID == o.TaskID && s.IdempotencyKey == o.IdempotencyKey && s.Name == o.Name && maps.Equal(s.Labels, o.Labels) && maps.Equal(s.Env, o.Env) &&
		slices.Equal(s.Secrets, o.Secrets) && s.Bundle == o.Bundle && slices.Equal(s.Artifacts, o.Artifacts) && slices.Equal(s.DependsOn, o.DependsOn) &&
		s.OnDisconnect == o.OnDisconnect && same(s.Limits, o.Limits) && s.TimeoutSeconds == o.TimeoutSeconds && s.QueueTimeoutSeconds == o.QueueTimeoutSeconds &&
		s.MaxAttempts == o.MaxAttempts && same(s.Retry, o.Retry) &&
		s.StartAfter.Equal(o.StartAfter) && s.Deadline.Equal(o.Deadline) && s.DependsWhen == o.DependsWhen && s.Preemptible == o.Preemptible &&
		s.Environment.Equal(o.Environment) && s.Attach == o.Attach
}

// same reports whether a and b are both nil, or point to equal values.
func same[T comparable](a, b *T) bool {
	return a == b || a != nil && b != nil && *a == *b
}

// RetryPolicy says how often a task that failed by its own fault is run again.
type RetryPolicy struct {
	MaxRetries     int     `json:"max_retries"`               // how often it runs again
	BackoffSeconds float64 `json:"backoff_seconds,omitempty"` // the wait before the first retry; doubled with each, up to 300
}

// Limits bound what one attempt may use, where the machine can hold it to them.
// What is 0 is not bounded.
type Limits struct {
	CPUs     float64 `json:"cpus,omitempty"`      // processor seconds a second
	MemoryGB float64 `json:"memory_gb,omitempty"` // GiB; what takes more is killed, with the cause `oom`
	Pids     int     `json:"pids,omitempty"`      // processes and threads
	DiskGB   float64 `json:"disk_gb,omitempty"`   // GiB of its files; what takes more is stopped, with the cause `disk_quota`
}

// Limits on retrying.
const (
	BackoffMax = 5 * time.Minute // the longest wait before a retry
	// InfraRetriesMax bounds the attempts that may be lost to the mesh's own
	// faults (lost workers, full disks) before a task is given up.
	InfraRetriesMax = 16
)

// Requirements say which workers fit a task. A benchmark that asks for an
// accelerator asks for one device that is usable, see [Requirements.Device]; all else is
// asked of the machine as a whole.
type Requirements struct {
	Hardware       []string          `json:"hardware,omitempty"`          // words that the worker must have: `cpu`, `cuda`, `rocm`, …; it takes one device for each but `cpu`
	MinMemoryGB    float64           `json:"min_memory_gb,omitempty"`     // GiB of memory that are kept for it, on the machine or, for a benchmark, on its accelerator
	MinCUDACompute float64           `json:"min_cuda_compute,omitempty"`  // the compute capability of its GPU, such as 7.5
	CPUs           int               `json:"cpus,omitempty" default:"1"`  // slots that it takes
	GPUs           int               `json:"gpus,omitempty"`              // GPUs that it takes for itself
	Exclusive      bool              `json:"exclusive,omitempty"`         // it has the worker to itself
	Tags           map[string]string `json:"tags,omitempty"`              // tags that the worker must have
	WorkerID       WorkerID          `json:"worker_id,omitempty"`         // this worker and no other
	Tools          []string          `json:"tools,omitempty"`             // tools that the worker must have, such as `pytest`
	Sandbox        Sandbox           `json:"sandbox,omitempty"`           // how far its program is shut in: `no_network` or `bubblewrap`
	NoSlot         bool              `json:"no_slot,omitempty" level:"9"` // it takes no slot: the mesh sets this for suites, which wait for other tasks

	Where     string         `json:"where,omitempty" level:"12"`             // an expression that must hold of the worker, such as `gpu.memory_gb >= 40 and tag.site == "b2"`
	Prefer    []Preference   `json:"prefer,omitempty" level:"12"`            // workers that it goes to first, of those that fit and have room: a list of `{where: EXPRESSION, weight: 2}`
	Resources map[string]int `json:"resources,omitempty" level:"12"`         // countable things that it takes, of its worker or of the mesh, such as `{board: 1}`
	GPUShare  float64        `json:"gpu_share,omitempty" level:"12"`         // the part of one GPU that it takes, such as 0.5; the rest goes to others that take a part
	Nodes     int            `json:"nodes,omitempty" default:"1" level:"12"` // workers that run it at the same time, an attempt on each; all start, or none
}

// Preference is a kind of worker that a task would rather have.
type Preference struct {
	Where  string  `json:"where"`                        // an expression, as in `requirements.where`
	Weight float64 `json:"weight,omitempty" default:"1"` // what it counts, where several hold; below 0 for workers to avoid
}

// Equal reports whether r and o fit the same workers and take the same of them.
func (r *Requirements) Equal(o *Requirements) bool {
	return slices.Equal(r.Hardware, o.Hardware) && r.MinMemoryGB == o.MinMemoryGB && r.MinCUDACompute == o.MinCUDACompute &&
		r.CPUs == o.CPUs && r.GPUs == o.GPUs && r.Exclusive == o.Exclusive && maps.Equal(r.Tags, o.Tags) && r.WorkerID == o.WorkerID &&
		slices.Equal(r.Tools, o.Tools) && r.Sandbox == o.Sandbox && r.NoSlot == o.NoSlot &&
		r.Where == o.Where && slices.Equal(r.Prefer, o.Prefer) && maps.Equal(r.Resources, o.Resources) && r.GPUShare == o.GPUShare && r.Nodes == o.Nodes
}

// Sandbox says how far an attempt's program is shut in.
type Sandbox string

// The sandboxes. A worker offers those that its machine can really make.
const (
	SandboxNone      Sandbox = ""           // it runs as any program of the node's user
	SandboxNoNetwork Sandbox = "no_network" // in namespaces of its own, without a network
	SandboxBubble    Sandbox = "bubblewrap" // without a network, and all but its own directory read-only
)

// Sandboxes lists every sandbox that a task may ask for.
func Sandboxes() []Sandbox { return []Sandbox{SandboxNoNetwork, SandboxBubble} }

// Task is one task and where it stands. A Task that has been published in a
// view is never changed: a change makes a new one.
type Task struct {
	ID   TaskID `json:"id"`
	Seq  uint64 `json:"seq"`          // place in the order of submits, from 1
	Spec *Spec  `json:"spec"`         // as it was submitted; tasks that were submitted alike share it, and nobody changes it
	By   string `json:"by,omitempty"` // who submitted it
	// Project is whose task it is: keys for one project see and change no task of another. "" is a project too.
	Project string `json:"project,omitempty"`

	Phase   Phase    `json:"phase"`
	Attempt int      `json:"attempt"`                      // number of the newest attempt; 0 before the first. The fencing token.
	Worker  WorkerID `json:"worker_id,omitempty"`          // who holds, or last held, the attempt
	Slots   int      `json:"slots,omitempty"`              // slots of Worker that the attempt takes
	Ahead   bool     `json:"ahead,omitempty"`              // placed before a slot was free: it takes none until it starts
	Class   string   `json:"class"`                        // tasks with equal needs wait in one class
	Program string   `json:"program,omitempty" level:"10"` // the leader's name for what the newest attempt runs, the same for tasks alike
	Waits   int      `json:"waits,omitempty"`              // tasks it depends on that have not ended yet
	Failed  int      `json:"failed,omitempty"`             // attempts that ended by the task's own fault
	Lost    int      `json:"lost,omitempty"`               // attempts that ended by the mesh's fault

	Created   time.Time `json:"created"`
	NotBefore time.Time `json:"not_before,omitzero"` // no placement before this
	Assigned  time.Time `json:"assigned,omitzero"`   // when the newest attempt was placed
	Started   time.Time `json:"started,omitzero"`    // when the newest attempt started
	Cancelled time.Time `json:"cancelled,omitzero"`  // when somebody first wanted it cancelled
	Ended     time.Time `json:"ended,omitzero"`

	// Unknown is since when nobody can say whether the attempt still runs: its worker is not heard of,
	// and the task stays with it all the same (see [Spec.OnDisconnect]). Zero else.
	Unknown time.Time `json:"unknown_since,omitzero"`

	Error  string          `json:"error,omitempty"`
	Cause  Cause           `json:"cause,omitempty"`
	Result json.RawMessage `json:"result,omitempty"` // what the accepted attempt handed in

	// Doubted is how the newest attempt failed, while the leader cannot say yet whose fault that is. The task runs
	// again if its worker is to blame, and has failed otherwise. nil with any other task.
	Doubted *Outcome `json:"doubted,omitempty"`

	Outputs *Outputs `json:"outputs,omitempty"` // what the accepted attempt left

	// Lifted says that an operator submitted the task with a priority: it counts against the tasks of all projects.
	Lifted bool   `json:"lifted,omitempty" level:"11"`
	Grant  *Grant `json:"grant,omitempty" level:"11"` // what the newest attempt takes of Worker besides slots

	Recall *Recall `json:"recall,omitempty" level:"12"` // while it is cancelling: the task is still wanted, and goes back into the queue
	Group  *Group  `json:"group,omitempty" level:"12"`  // the tasks that run with it at the same time
	Sweep  string  `json:"sweep,omitempty" level:"12"`  // the id of the [Sweep] that it is a cell of

	Cases   int       `json:"cases,omitempty"`   // test cases, or rows of a benchmark, recorded of the newest attempt
	History []Attempt `json:"history,omitempty"` // attempts that ended, oldest first
	Index   uint64    `json:"log_index"`         // log index that last changed the task
}

// Recall is why a worker is told to stop an attempt of a task that is still wanted.
type Recall struct {
	Cause  Cause  `json:"cause"`
	Reason string `json:"reason,omitempty"` // for people
}

// Group is a task's place among those that run at the same time: one for each of [Requirements.Nodes].
type Group struct {
	ID   TaskID `json:"id"`   // of the task with rank 0, which stands in the queue for all
	Rank int    `json:"rank"` // counted from 0
	Size int    `json:"size"`
}

// Member is the id of the task with a rank in a group.
func (g *Group) Member(rank int) TaskID {
	if rank == 0 {
		return g.ID
	}
	return g.ID + TaskID(".r"+strconv.Itoa(rank))
}

// Attempt is one run of a task that has ended.
type Attempt struct {
	ID      int64           `json:"id"` // the same on every replica
	Task    TaskID          `json:"task_id"`
	Number  int             `json:"attempt"`
	Worker  WorkerID        `json:"worker_id"`
	Status  string          `json:"status"` // completed, failed, timed_out, cancelled, lost or superseded
	Cause   Cause           `json:"cause,omitempty"`
	Error   string          `json:"error_message,omitempty"`
	Started time.Time       `json:"start_time,omitzero"`
	Ended   time.Time       `json:"end_time"`
	Seconds float64         `json:"execution_time_seconds"`
	Metrics json.RawMessage `json:"hardware_metrics,omitempty"`
	Outputs *Outputs        `json:"outputs,omitempty"`
	Devices []string        `json:"devices,omitempty" level:"11"` // that were its own, see [Device.ID]
}

// Outputs are the files that an attempt left and that are kept: a tree of
// content, to be had from the nodes that hold it.
type Outputs struct {
	Tree  string `json:"tree"`  // its content id
	Files int    `json:"files"` // regular files in it
	Bytes int64  `json:"bytes"` // their sizes together
}

// Outcome is what a worker says of an attempt that ended.
type Outcome struct {
	OK      bool            `json:"ok"`
	Cause   Cause           `json:"cause,omitempty"` // why it is not OK
	Error   string          `json:"error,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"` // at most ResultBytesMax
	Seconds float64         `json:"seconds"`          // on the worker's monotonic clock
	Metrics json.RawMessage `json:"metrics,omitempty"`
	Outputs *Outputs        `json:"outputs,omitempty"` // files that it left, if any are kept
}

// ResultBytesMax bounds what one attempt may put into the log; more goes by reference.
const ResultBytesMax = 64 << 10

// Cause says why an attempt did not end well. It is kept apart from the
// verdict: a cause of the mesh's own never counts as the task's failure.
type Cause string

// The causes.
const (
	CauseExit       Cause = "exit"        // the program ended with a code other than 0
	CauseSignal     Cause = "signal"      // the program was killed by a signal
	CauseTimeout    Cause = "timeout"     // the attempt ran past its timeout
	CauseProgram    Cause = "program"     // the program is not there or cannot be run
	CauseConfig     Cause = "config"      // the task's config makes no sense to its runner
	CauseCancelled  Cause = "cancelled"   // somebody cancelled it
	CauseQueue      Cause = "queue"       // it waited longer than its queue timeout
	CauseSpawn      Cause = "spawn"       // the machine could not start a process
	CauseDisk       Cause = "disk"        // the machine had no disk space left
	CauseWorkerLost Cause = "worker_lost" // the worker was not heard of, or restarted
	CauseOffer      Cause = "offer"       // the worker did not start it in time
	CauseOOM        Cause = "oom"         // it took more memory than it may, or than there was
	CauseQuota      Cause = "disk_quota"  // it took more disk than it may
	CauseTests      Cause = "tests"       // tests of the suite failed, or could not be run
	CauseBundle     Cause = "bundle"      // its bundle, or packages that it needs, could not be had, or its outputs not be kept
	CauseDependency Cause = "dependency"  // a task that it depends on did not complete
	CauseWorker     Cause = "bad_worker"  // it failed at once, on a worker that fails what others do not
	CauseDeadline   Cause = "deadline"    // it had not ended at its deadline
	CausePreempted  Cause = "preempted"   // it made way for another task
	CauseOwner      Cause = "owner"       // the owner of its machine wanted that back
	CauseGroup      Cause = "group"       // another task of its group ended otherwise than by completing

	CauseEnvironment Cause = "environment" // what its program needs could not be installed
)

// Infra reports whether c is the mesh's own fault.
func (c Cause) Infra() bool {
	switch c {
	case CauseSpawn, CauseDisk, CauseWorkerLost, CauseOffer, CauseBundle, CauseWorker:
		return true
	}
	return c.Recalled()
}

// Recalled reports whether c is nobody's fault: the attempt was stopped for the sake of others, and its task runs again.
func (c Cause) Recalled() bool {
	return c == CausePreempted || c == CauseOwner || c == CauseGroup
}

// Slots is how many of a worker's slots the task takes; a worker with total
// slots gives all of them to an exclusive task.
func (r Requirements) Slots(total int) int {
	switch {
	case r.NoSlot:
		return 0
	case r.Exclusive:
		return max(total, 1)
	}
	return max(r.CPUs, 1)
}

// Timeout is the bound on one attempt, or 0 for none.
func (s Spec) Timeout() time.Duration { return seconds(s.TimeoutSeconds) }

// EnvironmentMax bounds the time that a worker takes to install what a task needs.
const EnvironmentMax = time.Hour

// Readying is how long a worker may install what the task needs, after it reported the start. That is no part of the attempt's time.
func (s *Spec) Readying() time.Duration {
	if s.Environment != nil {
		return EnvironmentMax
	}
	return 0
}

// QueueTimeout is the bound on the wait for the first start, or 0 for none.
func (s Spec) QueueTimeout() time.Duration { return seconds(s.QueueTimeoutSeconds) }

// LightConfigMax bounds the config of a task that a light worker can be sent, in bytes.
const LightConfigMax = 900 << 10

// NeedsNode says what of the task a light worker cannot be given, in plain words; "" if it can be given all of it.
func (s *Spec) NeedsNode() string {
	switch {
	case s.Bundle != "":
		return "a bundle"
	case len(s.Artifacts) > 0:
		return "artifacts to keep"
	case len(s.Secrets) > 0:
		return "secrets"
	case len(s.Env) > 0:
		return "an environment of its own"
	case s.Limits != nil:
		return "limits"
	case s.Environment != nil:
		return "an environment to install"
	case len(s.Config) > LightConfigMax:
		return "a config of more than 900 KiB"
	case s.Attach != AttachNone:
		return "a program that is joined to its submitter"
	}
	return ""
}

// Keep is the word of [Spec.OnDisconnect] for an attempt that goes on until its worker is back.
const Keep = "keep"

// Outlasts is for how long an attempt goes on while its worker is cut off from the mesh:
// 0 for no longer than the worker's lease, a negative number for ever.
func (s Spec) Outlasts() time.Duration {
	if s.OnDisconnect == Keep {
		return -1
	}
	d, err := time.ParseDuration(s.OnDisconnect)
	if err != nil {
		return 0
	}
	return max(d, 0)
}

// OwnRetries is how often the task is run again after failing by its own fault.
func (s Spec) OwnRetries() int {
	switch {
	case s.Retry != nil:
		return s.Retry.MaxRetries
	case s.MaxAttempts > 0:
		return s.MaxAttempts - 1
	}
	return 0
}

// MayRetry reports whether t may have another attempt after one that ended
// with cause, which is already counted in t.Failed or t.Lost.
func (t *Task) MayRetry(cause Cause) bool {
	if t.Spec.MaxAttempts > 0 && t.Attempt >= t.Spec.MaxAttempts {
		return false
	}
	if cause.Infra() {
		return cause.Recalled() || t.Lost <= InfraRetriesMax
	}
	return t.Failed <= t.Spec.OwnRetries()
}

// The tasks of a suite have its id under the first of these labels, or under the second where its submitter has a use for the first.
const (
	SuiteLabel   = "suite"
	SuiteIDLabel = "suite_id"
)

// SuiteID is the id of the suite, of a task that is part of one.
func (s *Spec) SuiteID() string {
	if id := s.Labels[SuiteIDLabel]; id != "" {
		return id
	}
	return s.Labels[SuiteLabel]
}

// OfSuite reports whether t runs or collects tests for a suite. It need not run again when it is stopped: the suite hands out what is left.
func (t *Task) OfSuite() bool {
	return t.Spec.Kind == Test && t.Spec.SuiteID() != "" && strings.HasPrefix(string(t.ID), SuiteTaskPrefix)
}

// Backoff is the wait before the attempt that follows n failed ones.
func (s Spec) Backoff(n int) time.Duration {
	if s.Retry == nil || s.Retry.BackoffSeconds <= 0 || n < 1 {
		return 0
	}
	d := seconds(s.Retry.BackoffSeconds)
	for ; n > 1 && d < BackoffMax; n-- {
		d *= 2
	}
	return min(d, BackoffMax)
}

func seconds(s float64) time.Duration {
	const most = float64(1<<63-1) / float64(time.Second)
	if s <= 0 || s >= most {
		return 0
	}
	return time.Duration(s * float64(time.Second))
}
