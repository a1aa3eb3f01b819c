package labmesh

import (
	"encoding/json"
	"time"
)

// Schedule submits a task again and again, at the times of a crontab line.
type Schedule struct {
	Name    string `json:"name"` // of its own within the project
	Project string `json:"project,omitempty"`
	By      string `json:"by,omitempty"`     // who set it; its tasks are submitted by the same
	Lifted  bool   `json:"lifted,omitempty"` // see [Task.Lifted]
	Spec    *Spec  `json:"spec"`

	Cron   string       `json:"cron"`             // minute, hour, day of the month, month and day of the week, or a word such as @daily
	Zone   string       `json:"zone,omitempty"`   // whose clock that is, such as Europe/Berlin; "" for UTC
	Missed MissedPolicy `json:"missed,omitempty"` // what becomes of times that pass while there is no leader
	Paused bool         `json:"paused,omitempty"`

	Next time.Time `json:"next,omitzero"` // when it submits the next task; the leader reckons it
	Last time.Time `json:"last,omitzero"` // the newest time for which it did
	Task TaskID    `json:"task_id,omitempty"`
	Set  time.Time `json:"set,omitzero"` // when somebody last changed it

	Refused string `json:"refused,omitempty"` // why no task came of the newest time; "" where one did
}

// SuiteTaskPrefix begins the id of a task that runs a suite; the id of the suite follows.
const SuiteTaskPrefix = "suite-"

// Again is the same task once more. A suite gets id for its own, and an id of its task that goes with it: by these the
// tasks are called that it submits. They are without what held for the one time: when to start and end, and what to wait for.
func (s *Spec) Again(id string) *Spec {
	var config map[string]json.RawMessage
	if s.Kind != Suite || json.Unmarshal(s.Config, &config) != nil {
		return s
	}
	var task map[string]json.RawMessage
	if json.Unmarshal(config["task"], &task) == nil {
		for _, once := range []string{"start_after", "deadline", "depends_on", "depends_when"} {
			delete(task, once)
		}
		config["task"], _ = json.Marshal(task) // it was read just now
	}
	next := *s
	config["suite"], _ = json.Marshal(id) // any text can be written
	next.Config, _ = json.Marshal(config) // it was read just now
	next.TaskID = TaskID(SuiteTaskPrefix + id)
	return &next
}

// MissedPolicy says what becomes of the times of a schedule at which nobody could submit its task.
type MissedPolicy string

// The policies.
const (
	MissedOnce MissedPolicy = ""     // one task for all of them, as soon as there is a leader
	MissedSkip MissedPolicy = "skip" // none
	MissedAll  MissedPolicy = "all"  // one for each
)

// SchedulesMax bounds the schedules of a mesh.
const SchedulesMax = 10_000

// PutSchedule sets a schedule, in place of that of the same name in the project.
type PutSchedule struct {
	Schedule Schedule `json:"schedule"`
}

// DropSchedule forgets a schedule. Tasks that it submitted go on.
type DropSchedule struct {
	Project string `json:"project,omitempty"`
	Name    string `json:"name"`
	By      string `json:"by,omitempty"`
}

// TickSchedule is the leader's word that a time of a schedule has come: At must be its next one. Without a Task
// that time is passed over.
type TickSchedule struct {
	Project string      `json:"project,omitempty"`
	Name    string      `json:"name"`
	At      time.Time   `json:"at"`
	Next    time.Time   `json:"next"`
	Task    *SubmitTask `json:"task,omitempty"`
}
