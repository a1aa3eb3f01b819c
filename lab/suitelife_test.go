package lab_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// TestASuiteOutlivesItsNode: the mesh runs it, so that neither the terminal that began it nor the node that runs it need last.
func TestASuiteOutlivesItsNode(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	m := start(t, lab.Config{Nodes: 3, Slots: 1})
	dir := t.TempDir()
	sleepers(t, dir, 8, 40, 12, map[string]string{".labmesh-quarantine": "test_00.py::test_mistyped\n"})
	begin := m.Nodes[0].Command(t.Context(), "test", "--detach", "--key", "job 7", dir)
	out, err := begin.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, stderrOf(err))
	}
	id := labmesh.TaskID(strings.TrimSpace(string(out)))

	ctx := within(t, time.Minute)
	var host labmesh.WorkerID
	must.Do(t, lab.Until(ctx, func() bool { // it runs, and tests have ended
		task, err := m.Nodes[0].Client().Task(ctx, id)
		if host = labmesh.WorkerID(task.Worker); err != nil || host == "" {
			return false
		}
		reply, err := m.Nodes[0].Client().Query(ctx, api.QueryRequest{SQL: "SELECT 1 FROM test_results LIMIT 5"})
		return err == nil && len(reply.Rows) == 5
	}))
	var left *lab.Node
	for _, n := range m.Nodes {
		if n.Worker() != host {
			left = n
			continue
		}
		must.Do(t, n.Kill())
	}

	// A build server that was restarted comes with the same key, by another node.
	again := left.Command(ctx, "test", "--json", "--key", "job 7", dir)
	var page, said bytes.Buffer
	again.Stdout, again.Stderr = &page, &said
	if err := again.Run(); err != nil {
		t.Fatalf("%v: %s\n%s", err, last(said.String(), 3000), last(page.String(), 3000))
	}
	if !strings.Contains(said.String(), "there already: "+string(id)) {
		t.Errorf("it did not take up %s:\n%s", id, said.String())
	}
	if !strings.Contains(said.String(), "no test of the suite: test_00.py::test_mistyped") {
		t.Errorf("it does not tell what its quarantine has in vain:\n%s", said.String())
	}
	var rep suiteReport
	must.Do(t, json.Unmarshal(page.Bytes(), &rep))
	if !rep.OK || rep.Counts.Passed != 40 {
		t.Errorf("it ended with %+v", rep.Counts)
	}
	oneVerdict(t, left, rep, 40)
	task, err := left.Client().Task(ctx, id)
	if err != nil || task.Attempts != 2 || task.Status != labmesh.Completed {
		t.Errorf("after %d attempts the suite is %s: %v", task.Attempts, task.Status, err)
	}
	if last := task.Ended.Sub(task.Started.Time).Seconds(); rep.Seconds <= last+1 { // a lease lay between them
		t.Errorf("it says that it took %g s, and its last attempt alone took %g s", rep.Seconds, last)
	}
	one, err := left.Client().Suite(ctx, string(id))
	list, err2 := left.Client().Suites(ctx, 5, "")
	if err != nil || err2 != nil || one.Suite != rep.Suite || one.Framework != "pytest" || !strings.Contains(string(one.Counts), `"passed":40`) ||
		len(list.Suites) != 1 || list.Total != 1 || list.Suites[0].ID != id || string(list.Suites[0].Counts) != string(one.Counts) {
		t.Errorf("the suite is %+v, and in the list %+v: %v, %v", one, list, err, err2)
	}
	xml := must.Get(left.Client().Artifact(ctx, id, ".labmesh/junit.xml"))(t)
	defer xml.Close()
	if text, err := io.ReadAll(xml); err != nil || strings.Count(string(text), "<testcase") != 40 {
		t.Errorf("its JUnit file: %v\n%s", err, last(string(text), 1000))
	}
}

func stderrOf(err error) string {
	if e, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(e.Stderr)
	}
	return ""
}
