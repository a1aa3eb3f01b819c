package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// beat is the time between two lines of a running program in the diary.
const beat = 200 * time.Millisecond

// script is the program of a task. It appends a line to the diary when it starts, at each beat, and when it ends. The time
// is that since the boot of the machine, which no change of the clock affects.
const script = `read boot </proc/sys/kernel/random/boot_id
say() { read up idle </proc/uptime; echo "$1 $LABMESH_TASK_ID $LABMESH_ATTEMPT $LABMESH_WORKER_ID $$ $boot $up" >>'%s'; }
say start; %s; say end`

// The work of a program between its start and its end.
const (
	waits = `i=0; while [ $i -lt %d ]; do sleep %g; i=$((i+1)); say beat; done`
	fails = `[ $LABMESH_WORKER_ID = %s ] && exit 1; `
	turns = `till=$((${up%%.*}+%d)); while [ ${up%%.*} -lt $till ]; do j=0; while [ $j -lt 50000 ]; do j=$((j+1)); done; say beat; done`
)

// Work makes tasks whose programs write a diary, and reads it. The diary shows what has run, independently of labmesh.
type Work struct {
	path string
	made atomic.Int64 // tasks of [Work.Mixed]
}

// NewWork puts the diary into a directory.
func NewWork(dir string) (*Work, error) {
	abs, err := filepath.Abs(filepath.Join(dir, "diary"))
	if err != nil {
		return nil, fmt.Errorf("make a diary: %w", err)
	}
	return &Work{path: abs}, nil
}

// Task is a task that takes d, rounded down to a multiple of 200 ms.
func (w *Work) Task(d time.Duration) labmesh.Spec {
	return w.task("work for "+d.String(), fmt.Sprintf(waits, int(d/beat), beat.Seconds()))
}

// TaskThatFailsOn is the same task, which fails at once on one worker.
func (w *Work) TaskThatFailsOn(bad labmesh.WorkerID, d time.Duration) labmesh.Spec {
	return w.task("work, but not on "+string(bad), fmt.Sprintf(fails+waits, bad, int(d/beat), beat.Seconds()))
}

// BusyTask is a task that uses a whole processor for d, in whole seconds.
func (w *Work) BusyTask(d time.Duration) labmesh.Spec {
	return w.task("turn in circles for "+d.String(), fmt.Sprintf(turns, int(d.Seconds())))
}

func (w *Work) task(name, does string) labmesh.Spec {
	return newSpec(labmesh.Custom, name, map[string]any{"name": w.script(does), "shell": true})
}

func (w *Work) script(does string) string {
	return fmt.Sprintf(script, strings.ReplaceAll(w.path, "'", `'\''`), does)
}

func newSpec(kind labmesh.Kind, name string, config map[string]any) labmesh.Spec {
	data, err := json.Marshal(config)
	if err != nil {
		panic(err) // cannot happen: strings, numbers and booleans always encode
	}
	return labmesh.Spec{Kind: kind, Priority: api.PriorityDefault, Config: data, Name: name}
}

// Run is one run of a program, by the diary.
type Run struct {
	Task    labmesh.TaskID
	Attempt int
	Worker  labmesh.WorkerID
	PID     int
	Boot    string
	Start   time.Duration // since boot
	Last    time.Duration // of its last line; it may have run for one beat more
	Ended   bool          // it reached its end
}

func (r Run) String() string {
	return fmt.Sprintf("attempt %d on %s (process %d) from %.2f to %.2f s", r.Attempt, r.Worker, r.PID, r.Start.Seconds(), r.Last.Seconds())
}

// Runs are the runs in the diary, in the order of their starts.
func (w *Work) Runs() ([]Run, error) {
	data, err := os.ReadFile(w.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the diary: %w", err)
	}
	return parse(string(data))
}

func parse(diary string) ([]Run, error) {
	var runs []Run
	at := map[string]int{} // the index in runs, by process
	for line := range strings.Lines(diary) {
		f := strings.Fields(line)
		if len(f) != 7 {
			return nil, fmt.Errorf("read the diary: %q has %d words, not 7", line, len(f))
		}
		attempt, err1 := strconv.Atoi(f[2])
		pid, err2 := strconv.Atoi(f[4])
		seconds, err3 := strconv.ParseFloat(f[6], 64)
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, fmt.Errorf("read the diary: %q: %w", line, err)
		}
		up := time.Duration(seconds * float64(time.Second))
		who := strings.Join(f[1:6], " ")
		i, known := at[who]
		if !known {
			i = len(runs)
			at[who] = i
			runs = append(runs, Run{Task: labmesh.TaskID(f[1]), Attempt: attempt, Worker: labmesh.WorkerID(f[3]), PID: pid, Boot: f[5], Start: up})
		}
		runs[i].Last = up
		runs[i].Ended = runs[i].Ended || f[0] == "end"
	}
	return runs, nil
}

// Uptime is the time since boot, as in the diary.
func Uptime() (time.Duration, error) {
	data, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return 0, fmt.Errorf("read the time since boot: %w", err)
	}
	seconds, err := strconv.ParseFloat(strings.Fields(string(data) + " ?")[0], 64)
	if err != nil {
		return 0, fmt.Errorf("read the time since boot: %w", err)
	}
	return time.Duration(seconds * float64(time.Second)), nil
}

// Overlap is two runs of one task at the same time.
type Overlap struct {
	First, Second Run
	For           time.Duration
}

// Overlaps are the overlaps of runs, the longest first.
func Overlaps(runs []Run) (found []Overlap) {
	byTask := map[labmesh.TaskID][]Run{}
	for _, r := range runs {
		for _, before := range byTask[r.Task] {
			if both := min(before.Last, r.Last) - max(before.Start, r.Start); both > 0 && before.Boot == r.Boot {
				found = append(found, Overlap{before, r, both})
			}
		}
		byTask[r.Task] = append(byTask[r.Task], r)
	}
	slices.SortFunc(found, func(a, b Overlap) int { return int(b.For - a.For) })
	return found
}
