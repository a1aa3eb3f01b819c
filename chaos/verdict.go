package chaos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
)

// problemsMax is how many problems a check names.
const problemsMax = 20

// Check is one promise. It was kept if there are no problems.
type Check struct {
	Name     string   `json:"name"`
	Problems []string `json:"problems,omitempty"`
}

func newCheck(name string, problems []string) Check {
	if more := len(problems) - problemsMax; more > 0 {
		problems = append(problems[:problemsMax:problemsMax], fmt.Sprintf("and %d more", more))
	}
	return Check{name, problems}
}

// Count says how the acknowledged tasks of one kind ended.
type Count struct {
	Tasks     int `json:"tasks"`
	Completed int `json:"completed"`
	Meant     int `json:"failed_on_purpose"`
	Wrong     int `json:"wrong"`     // failed a check
	Again     int `json:"ran_again"` // had more than one attempt
}

// Verdict is the result of a test: the faults in the ledgers of the nodes and in the diary.
type Verdict struct {
	Submitted int                    `json:"tasks"`
	Lost      int                    `json:"lost"`  // tasks that were acknowledged and have not ended, on some node
	Double    int                    `json:"twice"` // tasks with two rows or two results, on some node
	Runs      int                    `json:"-"`
	Overlaps  []Overlap              `json:"-"` // of runs of one task
	Kinds     map[labmesh.Kind]Count `json:"kinds"`
	Checks    []Check                `json:"checks"`
}

func (v Verdict) String() string {
	s := fmt.Sprintf("%d acknowledged, %d lost, %d double; %d runs, %d of them beside another of their task", v.Submitted, v.Lost, v.Double, v.Runs, len(v.Overlaps))
	if len(v.Overlaps) > 0 {
		s += "; the longest: " + v.Overlaps[0].String()
	}
	return s
}

func (o Overlap) String() string {
	return fmt.Sprintf("%s ran twice for %s: %s, and %s", o.First.Task, o.For.Round(time.Millisecond), o.First, o.Second)
}

// Err is an error if a check failed. Overlaps are for the caller to judge: a task may ask to go on without a connection.
func (v Verdict) Err() error {
	var errs []error
	for _, c := range v.Checks {
		if len(c.Problems) > 0 {
			errs = append(errs, fmt.Errorf("check that %s: %s", c.Name, strings.Join(c.Problems, "; ")))
		}
	}
	return errors.Join(errs...)
}

// add adds a check, which has failed unless err is nil.
func (v *Verdict) add(name string, err error) {
	var problems []string
	if err != nil {
		problems = strings.Split(strings.TrimSpace(err.Error()), "\n")
	}
	v.Checks = append(v.Checks, newCheck(name, problems))
}

// record is what one ledger says about a task.
type record struct {
	ID       labmesh.TaskID
	Name     string
	Key      string // its idempotency key
	Kind     labmesh.Kind
	Status   labmesh.Phase
	Attempt  int // the last
	Worker   labmesh.WorkerID
	Error    string
	Exit     int
	Stdout   string
	Accepted int   // how many attempts have a result that counts
	Batches  []int // the batch sizes with a good measurement
}

// evidence is what the clients, the nodes and the programs say has happened.
type evidence struct {
	acknowledged []labmesh.TaskID
	ledgers      map[string][]record // by node
	runs         []Run
}

// findings hold the first problem of each task.
type findings map[labmesh.TaskID]string

func (f findings) note(id labmesh.TaskID, node, problem string) {
	if problem != "" && f[id] == "" {
		f[id] = fmt.Sprintf("%s in the ledger of %s: %s", id, node, problem)
	}
}

func (f findings) check(name string) Check { return newCheck(name, slices.Sorted(maps.Values(f))) }

// judge compares the three accounts.
func (e evidence) judge() Verdict {
	runs := map[labmesh.TaskID][]Run{}
	for _, r := range e.runs {
		runs[r.Task] = append(runs[r.Task], r)
	}
	lost, double, wrong := findings{}, findings{}, findings{}
	known := map[labmesh.TaskID]record{}
	for _, node := range slices.Sorted(maps.Keys(e.ledgers)) {
		status, keys := map[labmesh.TaskID]labmesh.Phase{}, map[string]labmesh.TaskID{}
		for _, r := range e.ledgers[node] {
			if status[r.ID] != "" || r.Accepted > 1 {
				double.note(r.ID, node, "it has more than one result")
			} else if r.Key != "" && keys[r.Key] != "" {
				double.note(max(r.ID, keys[r.Key]), node, "the same submit also made "+string(min(r.ID, keys[r.Key])))
			}
			wrong.note(r.ID, node, r.problem(runs[r.ID]))
			status[r.ID], keys[r.Key], known[r.ID] = r.Status, r.ID, r
		}
		for _, id := range e.acknowledged {
			if status[id] == "" {
				lost.note(id, node, "it is missing")
			} else if !status[id].Final() {
				lost.note(id, node, "it is still "+string(status[id]))
			}
		}
	}
	v := Verdict{
		Submitted: len(e.acknowledged), Lost: len(lost), Double: len(double), Runs: len(e.runs), Overlaps: Overlaps(e.runs),
		Kinds:  map[labmesh.Kind]Count{},
		Checks: []Check{lost.check("no task is lost"), double.check("no task has two results"), wrong.check("every result is right")},
	}
	for _, id := range e.acknowledged {
		if r, ok := known[id]; ok {
			v.Kinds[r.Kind] = v.Kinds[r.Kind].with(r, lost[id]+double[id]+wrong[id] != "")
		}
	}
	return v
}

// problem says what is wrong with the result of a task, given its runs in the diary; "" if nothing is.
func (r record) problem(runs []Run) string {
	if !r.Status.Final() {
		return "" // it has no result, and counts as lost
	}
	number, mixed := numberOf(r.Name)
	if mixed {
		if problem := sampleOf(number).problem(number, r); problem != "" {
			return problem
		}
	}
	mustHaveRun := r.Kind != labmesh.Benchmark && (mixed || r.Status == labmesh.Completed)
	if mustHaveRun && !slices.ContainsFunc(runs, func(run Run) bool { return run.Ended && run.Attempt == r.Attempt && run.Worker == r.Worker }) {
		return fmt.Sprintf("it is %s, but attempt %d never ran to its end on %s", r.Status, r.Attempt, r.Worker)
	}
	return ""
}

func (c Count) with(r record, wrong bool) Count {
	c.Tasks++
	switch {
	case wrong:
		c.Wrong++
	case r.Status == labmesh.Completed:
		c.Completed++
	default:
		c.Meant++
	}
	if r.Attempt > 1 {
		c.Again++
	}
	return c
}
