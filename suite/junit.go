package suite

import (
	"cmp"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// Report is a suite that was run, for a JUnit file.
type Report struct {
	Name    string
	ID      string // labels of its tasks have it
	Started time.Time
	Results []Result
	Host    func(labmesh.WorkerID) string // a worker's name; nil for its id
	Errors  []CollectError                // what could not be collected
	Package func(file string) string      // the import path of a package, where files are those of Go; else nil
}

// WriteJUnit writes one valid JUnit file of the whole suite, a testsuite for each file of it.
func (r Report) WriteJUnit(w io.Writer) error {
	doc := junit.Report{Name: junit.Text(r.Name)}
	index := map[string]int{}
	add := func(file string, c junit.Case) {
		name := cmp.Or(file, r.Name)
		if r.Package != nil && file != "" {
			name = r.Package(file)
		}
		at, ok := index[name]
		if !ok {
			at = len(doc.Suites)
			index[name] = at
			doc.Suites = append(doc.Suites, junit.Suite{Name: junit.Text(name), Timestamp: junit.Timestamp(r.Started)})
		}
		c.File = junit.Text(file)
		doc.Suites[at].Cases = append(doc.Suites[at].Cases, c)
	}
	for i := range r.Results {
		add(r.Results[i].Case.File, r.junitCase(&r.Results[i]))
	}
	for _, e := range r.Errors {
		add(e.File, junit.Case{Name: "collection", Class: junit.Text(r.className(e.File)), Error: junit.NewProblem("error", e.Message)})
	}
	return doc.Write(w)
}

func (r Report) junitCase(res *Result) junit.Case {
	last := res.Last()
	class, name := r.address(res.Case, last.Framework)
	c := junit.Case{Name: junit.Text(cmp.Or(name, res.Case.ID)), Class: junit.Text(class), Time: junit.Seconds(last.Seconds)}
	if last.Task != "" {
		c.Properties, c.Stdout = r.properties(last), junit.Attaching(last.Properties)
	}
	bad := res.Verdict.Bad()
	switch {
	case res.Verdict == "":
		c.Skipped = junit.NewProblem("not_run", "it was not run")
	case bad && res.Case.Quarantined:
		c.Skipped = junit.NewProblem("quarantined", "in quarantine; it "+string(res.Verdict)+": "+last.Message)
	case res.Verdict == labmesh.TestFailed:
		c.Failure = junit.NewProblem("failed", last.Message)
	case bad:
		c.Error = junit.NewProblem(string(res.Verdict), last.Message)
	case res.Verdict == labmesh.TestSkipped, res.Verdict == labmesh.TestXFailed:
		c.Skipped = junit.NewProblem(string(res.Verdict), last.Message)
	}
	for _, run := range res.Runs[:max(len(res.Runs)-1, 0)] {
		if p := junit.NewProblem(string(run.Verdict), run.Message); run.Verdict.Bad() && !bad {
			c.Flaky = append(c.Flaky, p)
		} else if run.Verdict.Bad() {
			c.Rerun = append(c.Rerun, p)
		}
	}
	return c
}

// properties says where a case ran, and what it has recorded.
func (r Report) properties(run Run) []junit.Property {
	worker := string(run.Worker)
	if r.Host != nil {
		worker = r.Host(run.Worker)
	}
	return append([]junit.Property{
		{Name: "worker", Value: junit.Text(worker)}, {Name: "worker_id", Value: junit.Text(run.Worker)}, {Name: "task", Value: junit.Text(run.Task)},
		{Name: "attempt", Value: junit.Text(strconv.Itoa(run.Attempt))}, {Name: "try", Value: junit.Text(strconv.Itoa(run.Try))},
	}, run.Properties...)
}

// address is the class and the name of a case, as its framework would write them.
func (r Report) address(c Case, framework string) (class, name string) {
	class, name = r.className(c.File), c.Name
	if c.Params != "" {
		name += "[" + c.Params + "]"
	}
	if r.Package != nil {
		return class, name
	}
	address, _, _ := strings.Cut(name, "[") // parameters may hold anything
	at := strings.LastIndex(address, "::")
	if framework == "junit" {
		at = strings.Index(name, "::") // what follows is a name in the words of some program
	}
	if at < 0 {
		return class, name
	}
	return class + "." + strings.ReplaceAll(name[:at], "::", "."), name[at+2:]
}

func (r Report) className(file string) string {
	if r.Package != nil {
		return r.Package(file)
	}
	file = strings.TrimSuffix(file, ".py")
	return strings.ReplaceAll(strings.Trim(strings.TrimPrefix(file, "./"), "/"), "/", ".")
}
