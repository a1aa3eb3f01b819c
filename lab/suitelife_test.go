package lab_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

// TestASuiteThatEndsBetweenTwoNodesReportsWhatHadEnded: no attempt is left that knows its tests.
func TestASuiteThatEndsBetweenTwoNodesReportsWhatHadEnded(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	for name, attempts := range map[string]int{"before the next has it": 1, "while the next collects": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, gate := start(t, lab.Config{Nodes: 3, Slots: 1}), filepath.Join(t.TempDir(), "gate")
			dir := projectOf(t, map[string]string{".labmesh-quarantine": "*excused\n", "test_a.py": `import os, time
while os.path.exists(os.environ['GATE']): time.sleep(.05)
def test_good(): pass
def test_excused(): assert 0
def test_bad(): assert 1 == 2
def test_long(): time.sleep(600)
`})
			left := m.Nodes[0]
			out, _ := typedIn(t, left, dir, 0, "test", "--detach", "--shards", "1", "--env", "GATE="+gate, ".")
			id := strings.TrimSpace(out)
			hasRows(t, left, "SELECT 1 FROM test_results WHERE name = 'test_bad'")
			must.Do(t, os.WriteFile(gate, nil, 0o600))
			host := must.Get(left.Client().Task(t.Context(), labmesh.TaskID(id)))(t).Worker
			at := slices.IndexFunc(m.Nodes, func(n *lab.Node) bool { return string(n.Worker()) == string(host) })
			must.Do(t, m.Nodes[at].Kill())
			left = m.Nodes[(at+1)%len(m.Nodes)]
			if attempts > 1 {
				hasRowsAfterLoss(t, left, "SELECT 1 FROM distributed_tasks WHERE starts_with(task_id, '"+id+".2-')")
			}
			typedIn(t, left, dir, 0, "cancel", id)

			page, said := typedIn(t, left, dir, 130, "test", "--follow", id, "--junit", "j.xml")
			for _, want := range []string{"FAILED test_a.py::test_bad - assert 1 == 2\n", "1 passed, 2 failed, 1 in quarantine in "} {
				if !strings.Contains(page, want) || strings.Contains(page, " on w-") {
					t.Errorf("%q is not there, or a machine has no name:\n%s\n%s", want, page, said)
				}
			}
			if xml := must.Get(os.ReadFile(filepath.Join(dir, "j.xml")))(t); bytes.Count(xml, []byte("<testcase")) != 3 {
				t.Errorf("its JUnit file:\n%s", xml)
			}
		})
	}
}

// TestACheckAtTheEndSeesTheTestsOfAChunkThatWasCut, whether its worker is lost, or only the node of its suite.
func TestACheckAtTheEndSeesTheTestsOfAChunkThatWasCut(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	for name, c := range map[string]struct {
		ofSuite bool
		in      string
	}{"the node of its suite": {true, "conftest.py"}, "its worker": {false, "conftest.py"}, "its worker, and a plugin checks": {false, "plugin.py"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, gate := start(t, lab.Config{Nodes: 3, Slots: 1}), filepath.Join(t.TempDir(), "gate")
			files := map[string]string{"app.py": "open_files = []\ndef work(): open_files.append(1)\n", "conftest.py": "pytest_plugins = ['plugin']\n", "test_a.py": `import app, os, time
def test_leaks(): app.work()
def test_waits():
    while not os.path.exists(os.environ['GATE']): time.sleep(.05)
`}
			files[c.in] = `import app, pytest
@pytest.fixture(scope='session', autouse=True)
def closes():
    yield
    assert not app.open_files
`
			dir := projectOf(t, files)
			host, runs, left := m.Nodes[1], m.Nodes[2], m.Nodes[0]
			takesAlone(t, m, left, host)
			busy, _ := typedIn(t, left, dir, 0, "run", "--detach", "sleep", "600")
			id, _ := typedIn(t, left, dir, 0, "test", "--detach", "--shards", "1", "--env", "GATE="+gate, ".")
			hasRows(t, left, "FROM distributed_tasks WHERE type = 'suite' AND status = 'running'")
			takesAlone(t, m, left, runs)
			typedIn(t, left, dir, 0, "cancel", busy)
			hasRows(t, left, "FROM test_results WHERE name = 'test_leaks'")
			if c.ofSuite {
				must.Do(t, host.Kill())
			} else {
				must.Do(t, runs.Kill())
				takesAlone(t, m, left, left)
			}
			hasRowsAfterLoss(t, left, "FROM distributed_tasks JOIN test_results USING (task_id) WHERE status IN ('cancelled', 'failed')")
			must.Do(t, os.WriteFile(gate, nil, 0o600))
			if page, _ := typedIn(t, left, dir, 1, "test", "--follow", id); !strings.Contains(page, "assert not [1]") {
				t.Error(page)
			}
		})
	}
}

// takesAlone has one node of a mesh take tasks, as told to another.
func takesAlone(t *testing.T, m *lab.Mesh, via, n *lab.Node) {
	t.Helper()
	for _, each := range m.Nodes {
		typedIn(t, via, t.TempDir(), 0, "drain", string(each.Worker()))
	}
	typedIn(t, via, t.TempDir(), 0, "undrain", string(n.Worker()))
}

// hasRows waits for a query to find something.
func hasRows(t *testing.T, n *lab.Node, sql string) {
	t.Helper()
	until(t, time.Minute, sql, func() bool {
		return len(must.Get(n.Client().Query(t.Context(), api.QueryRequest{SQL: sql}))(t).Rows) > 0
	})
}

// hasRowsAfterLoss does so while the mesh may have no leader.
func hasRowsAfterLoss(t *testing.T, n *lab.Node, sql string) {
	t.Helper()
	until(t, time.Minute, sql, func() bool {
		reply, err := n.Client().Query(t.Context(), api.QueryRequest{SQL: sql})
		return err == nil && len(reply.Rows) > 0
	})
}

func stderrOf(err error) string {
	if e, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(e.Stderr)
	}
	return ""
}

// TestWhatALostChunkWroteIsWrittenAgain, also after a failure in it. What a failure that counts has written is named as lost.
func TestWhatALostChunkWroteIsWrittenAgain(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	for name, withSuite := range map[string]bool{"with the node of its suite": true, "alone": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, gate := start(t, lab.Config{Nodes: 3, Slots: 1}), filepath.Join(t.TempDir(), "gate")
			dir := projectOf(t, map[string]string{".labmesh-quarantine": "*[excused]\n", "test_a.py": `import os, time, pytest
@pytest.mark.parametrize('name', ['good', 'excused', 'bad', 'last'])
def test_it(name):
    open(name + '.out', 'w').close()
    while name == 'last' and not os.path.exists(os.environ['GATE']): time.sleep(.05)
    assert name in ('good', 'last')
`})
			host, lost, left := m.Nodes[1], m.Nodes[2], m.Nodes[0]
			if withSuite {
				lost = host
			}
			takesAlone(t, m, left, host)
			busy, _ := typedIn(t, left, dir, 0, "run", "--detach", "sleep", "600")
			id, _ := typedIn(t, left, dir, 0, "test", "--detach", "--together", "file", "--artifact", "*.out", "--env", "GATE="+gate, ".")
			hasRows(t, left, "FROM distributed_tasks WHERE type = 'suite' AND status = 'running'")
			takesAlone(t, m, left, lost)
			typedIn(t, left, dir, 0, "cancel", busy)
			hasRows(t, left, "FROM test_results WHERE parameters = 'bad'")
			must.Do(t, lost.Kill())
			takesAlone(t, m, left, left)
			must.Do(t, os.WriteFile(gate, nil, 0o600))
			_, said := typedIn(t, left, dir, 1, "test", "--follow", id, "--artifact", "*.out")
			if !strings.Contains(said, ": excused.out, good.out, last.out\n") || !strings.Contains(said, "not all that tests wrote is here") {
				t.Error(said)
			}
		})
	}
}

// TestALongSuiteLetsOthersHaveASlot, also those whom its key may not see. It would have both for four minutes.
func TestALongSuiteLetsOthersHaveASlot(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, gate := start(t, lab.Config{Nodes: 1, Slots: 2}).Nodes[0], filepath.Join(t.TempDir(), "gate")
	dir := projectOf(t, map[string]string{"test_a.py": `import os, time, pytest
for i in range(1000):
    globals()['test_%d' % i] = lambda: None if os.path.exists(os.environ['GATE']) else time.sleep(.5)
`})
	key, _ := typedIn(t, n, dir, 0, "key", "create", "--role", "submitter", "--project", "other")
	id, _ := typedIn(t, n, dir, 0, "test", "--api-key", strings.TrimSpace(key), "--detach", "--env", "GATE="+gate, ".")
	until(t, time.Minute, "two interpreters run tests", func() bool {
		return len(must.Get(n.Client().Query(t.Context(), api.QueryRequest{SQL: "SELECT DISTINCT task_id FROM test_results"}))(t).Rows) > 1
	})
	typedIn(t, n, dir, 0, "run", "touch", gate)
	page, _ := typedIn(t, n, dir, 0, "test", "--json", "--follow", strings.TrimSpace(id))
	var rep suiteReport
	must.Do(t, json.Unmarshal([]byte(page), &rep))
	oneVerdict(t, n, rep, 1000)
}
