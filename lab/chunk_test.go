package lab_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
	"github.com/labmesh/labmesh/suite"
)

// A chunk of a suite outlives the agent: killed in the middle, with a test that
// crashed behind it and one under way, no test is run twice or recorded twice.
func TestChunkOutlivesARestartOfItsNode(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	node, dir, seen := m.Nodes[0], t.TempDir(), t.TempDir()
	const tests = 30
	var text strings.Builder
	fmt.Fprintf(&text, "import os, signal, time, pytest\ndef say(n): open(%q, 'a').write('%%s\\n' %% n)\n", filepath.Join(seen, "runs"))
	var cases []string
	for i := range tests {
		body := "time.sleep(0.1)"
		switch i {
		case 3:
			body = "os.kill(os.getpid(), signal.SIGSEGV)"
		case 5:
			body = "assert 0, 'as asked'"
		}
		fmt.Fprintf(&text, "def test_%d():\n    say(%d)\n    %s\n", i, i, body)
		cases = append(cases, fmt.Sprintf("test_a.py::test_%d", i))
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte(text.String()), 0o600))
	bundle, _, err := node.Client().UploadBundle(within(t, 30*time.Second), dir, client.BundleOptions{})
	must.Do(t, err)
	config := must.Get(json.Marshal(map[string]any{"suite": "s1", "framework": "pytest", "cases": cases, "case_timeout_seconds": 30}))(t)
	id := submit(t, node, labmesh.Spec{Kind: labmesh.Test, Bundle: bundle, Config: config, MaxAttempts: 1, OnDisconnect: labmesh.Keep})[0] // a busy machine takes longer to start a node than a lease lasts
	until(t, 30*time.Second, "the chunk to be in its second interpreter", func() bool {
		data, _ := os.ReadFile(filepath.Join(seen, "runs"))
		return strings.Count(string(data), "\n") > 8
	})
	must.Do(t, node.Kill())
	must.Do(t, node.Start(t.Context()))
	must.Do(t, node.Client().Wait(within(t, time.Minute), []labmesh.TaskID{id}, nothing))
	d := task(t, node, id)
	var result struct{ Passed, Failed, Crashed int }
	if err := json.Unmarshal(d.Result, &result); err != nil || d.Attempts != 1 || d.Status != labmesh.Failed || result.Passed != tests-2 || result.Failed != 1 || result.Crashed != 1 {
		t.Errorf("%s in %d attempts: %s, %v", d.Status, d.Attempts, d.Result, err)
	}
	data, err := os.ReadFile(filepath.Join(seen, "runs"))
	if err != nil || len(strings.Fields(string(data))) != tests {
		t.Errorf("%d tests ran, %v: %q", len(strings.Fields(string(data))), err, data)
	}
	var rows [][]any
	until(t, 30*time.Second, "all cases to be in the ledger", func() bool {
		reply, err := node.Client().Query(t.Context(), api.QueryRequest{MaxRows: 1000, SQL: "SELECT name, count(*), any_value(verdict), any_value(message) FROM test_results WHERE suite = 's1' GROUP BY 1"})
		rows = reply.Rows
		return err == nil && len(rows) >= tests
	})
	for _, row := range rows {
		want := map[string]string{"test_3": "crashed", "test_5": "failed"}[fmt.Sprint(row[0])]
		if want == "" {
			want = "passed"
		}
		if fmt.Sprint(row[1]) != "1" || fmt.Sprint(row[2]) != want {
			t.Errorf("%v", row)
		}
	}
}

// A chunk on a node without the log gives cases back and takes others on, asked by another node. After a restart of its
// node it still knows.
func TestChunkKeepsToWhatItAgreedTo(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestChunkOutlivesARestartOfItsNode is the sample")
	}
	pythonFor(t, "pytest")
	m := start(t, lab.Config{Nodes: 2, Slots: 1, Args: []string{"--max-replicas", "1"}})
	asks, runs := m.Nodes[0], m.Nodes[1]
	dir, seen := t.TempDir(), t.TempDir()
	text := fmt.Sprintf(`import os, time, pytest
@pytest.mark.parametrize("n", range(12))
def test(n):
    open(%[1]q + "/runs", "a").write("%%d\n" %% n)
    while not os.path.exists(%[1]q + "/on"):
        time.sleep(0.01)
`, seen)
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte(text), 0o600))
	bundle, _, err := asks.Client().UploadBundle(within(t, 30*time.Second), dir, client.BundleOptions{})
	must.Do(t, err)
	share := suite.Share{Part: 0, Parts: 2}
	var mine, others []string
	for n := range 12 {
		if id := fmt.Sprintf("test_a.py::test[%d]", n); share.Holds(id) {
			mine = append(mine, id)
		} else {
			others = append(others, id)
		}
	}
	config := must.Get(json.Marshal(map[string]any{"suite": "s1", "framework": "pytest", "share": share}))(t)
	id := submit(t, asks, on(runs, labmesh.Spec{Kind: labmesh.Test, Bundle: bundle, Config: config, MaxAttempts: 1}))[0]
	ran := func() string {
		data, _ := os.ReadFile(filepath.Join(seen, "runs"))
		return string(data)
	}
	until(t, 30*time.Second, "the first test to run", func() bool { return ran() != "" })
	until(t, 10*time.Second, "the mesh to know that it runs", func() bool { return task(t, asks, id).Status == labmesh.Running })
	reply, err := asks.Client().Release(within(t, 10*time.Second), id, mine[2:])
	if err != nil || !slices.Equal(reply.Released, mine[2:]) {
		t.Fatalf("released %v, %v", reply, err)
	}
	more := []string{others[1], others[0], mine[2]}
	if reply, err := asks.Client().Extend(within(t, 10*time.Second), id, api.ExtendRequest{Cases: more}); err != nil || !slices.Equal(reply.Taken, more) {
		t.Fatalf("taken %v, %v", reply, err)
	}
	must.Do(t, runs.Kill())
	must.Do(t, runs.Start(t.Context()))
	must.Do(t, os.WriteFile(filepath.Join(seen, "on"), nil, 0o600))
	must.Do(t, asks.Client().Wait(within(t, time.Minute), []labmesh.TaskID{id}, nothing))
	d := task(t, asks, id)
	var result struct {
		Passed, Released int
		NotRun           []string `json:"not_run"`
	}
	if err := json.Unmarshal(d.Result, &result); err != nil || d.Attempts != 1 || d.Status != labmesh.Completed || result.Passed != 5 || result.Released != len(mine)-3 || len(result.NotRun) != 0 {
		t.Errorf("%s in %d attempts: %s, %v", d.Status, d.Attempts, d.Result, err)
	}
	got, want := []string{}, slices.Concat(mine[:2], more)
	for n := range strings.FieldsSeq(ran()) {
		got = append(got, fmt.Sprintf("test_a.py::test[%s]", n))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("these ran: %v, want %v", got, want)
	}
	if _, err := asks.Client().Release(t.Context(), id, mine[:1]); labmesh.ReasonOf(err) != labmesh.Conflict {
		t.Errorf("of a task that has ended: %v", err)
	}
}
