package lab_test

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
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
)

// suiteReport is what `labmesh test --json` prints, as far as it is looked at here.
type suiteReport struct {
	Suite   string
	Seconds float64
	OK      bool
	Chunks  int
	Known   int `json:"known_times"`
	Counts  struct{ Total, Passed, Failed, Crashed, Flaky, NotRun int }
	Cases   []struct {
		ID, Verdict string
		Runs        []struct {
			Verdict, Message string
			Worker           string `json:"worker_id"`
		}
	}
	Workers map[string]struct {
		Chunks, Cases int
		Seconds       float64
	}
}

// pythonFor skips the test where no Python has pytest.
func pythonFor(t testing.TB, modules ...string) {
	t.Helper()
	for _, m := range modules {
		if out, err := exec.CommandContext(t.Context(), "/usr/bin/python3", "-c", "import "+m).CombinedOutput(); err != nil {
			t.Skipf("/usr/bin/python3 has no %s: %s", m, last(string(out), 200))
		}
	}
}

// sleepers writes a suite of tests in uneven files, which sleep for so many
// seconds in all, and returns what they sleep in truth and the longest of them.
func sleepers(t testing.TB, dir string, files, tests int, total float64, extra map[string]string) {
	t.Helper()
	seconds := make([]float64, tests)
	of := make([]int, tests)
	sum := 0.0
	for i := range tests {
		of[i] = int(float64(files) * math.Pow(float64(i)/float64(tests), 1.7))
		seconds[i] = math.Pow(1.25, float64(of[i]%11)) * (1 + float64(i*7919%13)/4)
		if i%50 == 7 {
			seconds[i] *= 6
		}
		sum += seconds[i]
	}
	texts := make([]strings.Builder, files)
	for i, f := range of {
		fmt.Fprintf(&texts[f], "def test_%03d():\n    time.sleep(%.4f)\n\n", i, seconds[i]*total/sum)
	}
	for f := range texts {
		text := "import time\n\n" + texts[f].String()
		must.Do(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("test_%02d.py", f)), []byte(text), 0o600))
	}
	for name, text := range extra {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}

// suiteRun runs `labmesh test` by a node and returns its report.
func suiteRun(t testing.TB, n *lab.Node, dir string, code int, args ...string) (rep suiteReport) {
	t.Helper()
	cmd := n.Command(t.Context(), append([]string{"test", "--json"}, append(args, dir)...)...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("labmesh test ended with %d (%v), want %d:\n%s\n%s", got, err, code, last(errs.String(), 3000), last(out.String(), 3000))
	}
	if err := json.Unmarshal(out.Bytes(), &rep); err != nil {
		t.Fatalf("%v:\n%s", err, last(out.String(), 3000))
	}
	return rep
}

// oneVerdict checks that the ledger has each case once, and each with the
// verdict that the report has.
func oneVerdict(t testing.TB, n *lab.Node, rep suiteReport, tests int) {
	t.Helper()
	if len(rep.Cases) != tests {
		t.Errorf("the report has %d cases of %d", len(rep.Cases), tests)
	}
	seen := map[string]string{}
	for _, c := range rep.Cases {
		if seen[c.ID] != "" {
			t.Errorf("%s is in the report twice", c.ID)
		}
		seen[c.ID] = c.Verdict
		if len(c.Runs) != 1 {
			t.Errorf("%s has %d runs: %+v", c.ID, len(c.Runs), c.Runs)
		}
	}
	ctx := within(t, 30*time.Second)
	var got [][]any
	err := lab.Until(ctx, func() bool { // the ledger comes after the log
		reply, err := n.Client().Query(ctx, api.QueryRequest{MaxRows: 10_000, SQL: fmt.Sprintf("SELECT file || '::' || name, count(*), any_value(verdict) FROM test_results WHERE suite = '%s' GROUP BY 1", rep.Suite)})
		got = reply.Rows
		return err == nil && len(got) >= tests
	})
	if err != nil {
		t.Fatalf("%d cases in the ledger: %v", len(got), err)
	}
	for _, row := range got {
		id := fmt.Sprint(row[0])
		known := seen[id]
		for full, v := range seen { // ids are from the root of what was shipped
			if known == "" && strings.HasSuffix(full, id) {
				known = v
			}
		}
		if fmt.Sprint(row[1]) != "1" || fmt.Sprint(row[2]) != known {
			t.Errorf("%s is in the ledger %v times, as %v; the report says %q", id, row[1], row[2], known)
		}
	}
}

const segfault = "import os, signal\n\ndef test_before():\n    pass\n\ndef test_dies():\n    os.kill(os.getpid(), signal.SIGSEGV)\n\ndef test_after():\n    pass\n"

// heldBack is a conftest.py by which the tests of one worker wait until a file is there.
const heldBack = `import os, time

def pytest_runtest_setup():
    while os.environ["LABMESH_WORKER_ID"] == %q and not os.path.exists(%q):
        time.sleep(0.05)
`

// A suite with a test that takes its interpreter with it, while a worker is
// killed: each test has exactly one verdict, and the guilty one is named.
func TestEachTestOfASuiteHasOneVerdict(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	m := start(t, lab.Config{Nodes: 3, Slots: 1})
	dir, gate := t.TempDir(), filepath.Join(t.TempDir(), "killed")
	held := fmt.Sprintf(heldBack, m.Nodes[0].Worker(), gate)                                    // on a busy machine it would run all before another has begun
	sleepers(t, dir, 12, 40, 6, map[string]string{"test_zz.py": segfault, "conftest.py": held}) // files enough for all three to begin at once
	report := filepath.Join(t.TempDir(), "junit.xml")
	killed := make(chan error, 1)
	go func() {
		err := lab.Until(within(t, time.Minute), func() bool { // on a busy machine a worker may come too late to get a test
			return slices.ContainsFunc(m.Nodes[1:], func(victim *lab.Node) bool { // it has recorded something, and has more to do
				reply, err := m.Nodes[0].Client().Query(t.Context(), api.QueryRequest{SQL: "SELECT count(*) FROM test_results WHERE worker_id = '" + string(victim.Worker()) + "'"})
				return err == nil && len(reply.Rows) == 1 && fmt.Sprint(reply.Rows[0][0]) != "0" && victim.Kill() == nil
			})
		})
		killed <- errors.Join(err, os.WriteFile(gate, nil, 0o600))
	}()
	rep := suiteRun(t, m.Nodes[0], dir, 1, "--junit", report)
	must.Do(t, <-killed)
	oneVerdict(t, m.Nodes[0], rep, 43)
	if rep.Counts.Passed != 42 || rep.Counts.Crashed != 1 {
		t.Errorf("counts %+v", rep.Counts)
	}
	for _, c := range rep.Cases {
		if c.Verdict == "crashed" && (!strings.HasSuffix(c.ID, "::test_dies") || !strings.Contains(c.Runs[0].Message, "SIGSEGV")) {
			t.Errorf("%s crashed: %+v", c.ID, c.Runs)
		}
	}
	text := must.Get(os.ReadFile(report))(t)
	var doc struct {
		Tests  int `xml:"tests,attr"`
		Errors int `xml:"errors,attr"`
	}
	if err := xml.Unmarshal(text, &doc); err != nil || doc.Tests != 43 || doc.Errors != 1 {
		t.Errorf("the JUnit file has %d tests and %d errors (%v)", doc.Tests, doc.Errors, err)
	}
}

func TestTheSecondRunOfASuiteKnowsItsTimes(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it builds a Go package")
	}
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	for _, tree := range []map[string]string{
		{"test_a.py": "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): pass\n"},
		{"go.mod": "module a\n", "a_test.go": "package a\nimport \"testing\"\nfunc TestA(*testing.T) {}\n"},
	} {
		dir := t.TempDir()
		for name, text := range tree {
			must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		for run := range 2 {
			if rep := suiteRun(t, m.Nodes[0], dir, 0); rep.Known != run {
				t.Errorf("run %d of %v knows %d times", run+1, tree, rep.Known)
			}
		}
	}
}

// TestASuiteGoesByItsLastRun: it begins on all slots where its few tests took long, and knows what failed or did not load.
func TestASuiteGoesByItsLastRun(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 2}).Nodes[0], t.TempDir()
	write := func(name, text string) { must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	openings := func(rep suiteReport) int {
		sql := "SELECT 1 FROM distributed_tasks WHERE task_id LIKE 'suite-" + rep.Suite + "-open-%'"
		return len(must.Get(n.Client().Query(t.Context(), api.QueryRequest{SQL: sql}))(t).Rows)
	}
	const mended = "def test_mended(): pass\n"
	write("test_a.py", "import time\ndef test_1(): time.sleep(.6)\ndef test_2(): time.sleep(.6)\ndef test_bad(): assert 0\n")
	write("test_b.py", mended)
	suiteRun(t, n, dir, 1)
	write("test_b.py", "import missing\n"+mended)
	if began := openings(suiteRun(t, n, dir, 1)); began != 2 {
		t.Errorf("%d slots began", began)
	}
	write("test_b.py", mended)
	for _, want := range []string{"test_a.py::test_bad test_b.py::test_mended", "test_a.py::test_bad"} {
		var ran []string
		for _, c := range suiteRun(t, n, dir, 1, "--last-failed").Cases {
			ran = append(ran, c.ID)
		}
		if strings.Join(ran, " ") != want {
			t.Errorf("--last-failed ran %q, want %s", ran, want)
		}
	}
}

// TestOneShardIsOneInterpreter, however many tests there are: a plugin may judge the whole session.
func TestOneShardIsOneInterpreter(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 2}).Nodes[0], t.TempDir()
	const text = "import pytest\nran = []\n@pytest.mark.parametrize('i', range(2100))\ndef test_it(i):\n    assert len(ran) == i\n    ran.append(i)\n"
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte(text), 0o600))
	if rep := suiteRun(t, n, dir, 0, "--shards", "1"); rep.Counts.Passed != 2100 || rep.Chunks != 1 {
		t.Errorf("%+v in %d chunks", rep.Counts, rep.Chunks)
	}
}

// TestASuiteEndsAlikeWhicheverMachineHasTheDevice: the id of a worker stands for that.
func TestASuiteEndsAlikeWhicheverMachineHasTheDevice(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir := start(t, lab.Config{Nodes: 2, Slots: 1}).Nodes[0], t.TempDir()
	for name, text := range map[string]string{
		"test_mark.py":   "@pytest.mark.skipif(not here, reason='no device')",
		"test_skip.py":   "if not here: pytest.skip('no device', allow_module_level=True)",
		"test_import.py": "if not here: raise ImportError('no driver')",
	} {
		text = "import os, pytest\nhere = os.environ['LABMESH_WORKER_ID'] == os.environ['DEVICE']\n" + text + "\ndef test_bad(): assert 0\ndef test_good(): pass\n"
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	workers := must.Get(n.Client().Workers(t.Context()))(t)
	for _, w := range workers { // it waits until that one has found pytest
		suiteRun(t, n, dir, 1, "--env", "DEVICE="+string(w.ID), "--worker", string(w.ID))
	}
	for _, w := range workers {
		for flag, total := range map[string]int{"--retry-failed=1": 6, "--last-failed": 3} {
			if got := suiteRun(t, n, dir, 1, "--env", "DEVICE="+string(w.ID), flag).Counts; got.Total != total || got.Failed != 3 || got.Passed != total-3 {
				t.Errorf("%s, with the device on %s: %+v", flag, w.ID, got)
			}
		}
	}
}

// TestASuiteThatNoNodeTakesEnds at its queue timeout, or when it is cancelled.
func TestASuiteThatNoNodeTakesEnds(t *testing.T) {
	t.Parallel()
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0], t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte("def test_a(): pass\n"), 0o600))
	run := func(code int, args ...string) string {
		t.Helper()
		cmd := n.Command(within(t, time.Minute), args...)
		out, err := cmd.Output()
		if cmd.ProcessState.ExitCode() != code {
			t.Fatalf("%v: %v, want %d", args, err, code)
		}
		return strings.TrimSpace(string(out))
	}
	run(0, "mine")
	until(t, time.Minute, "word of the owner", func() bool { return must.Get(n.Client().Workers(t.Context()))(t)[0].Reason != "" })
	run(1, "test", "--queue-timeout", "1s", dir)
	id := run(0, "test", "--detach", "--deadline", "1h", dir)
	if must.Get(n.Client().Task(t.Context(), labmesh.TaskID(id)))(t).Deadline == nil {
		t.Error("its task has no deadline")
	}
	run(0, "cancel", id)
	run(130, "test", "--follow", id)
}

// TestAFailedPartOfASuiteFailsAgain, also one that was given its tests while it ran, as with --failed-first.
func TestAFailedPartOfASuiteFailsAgain(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0], t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte("def test_a(): assert 0\n"), 0o600))
	id := must.Get(n.Command(t.Context(), "rerun", "--failed", "--suite", suiteRun(t, n, dir, 1, "--failed-first", "--label", "suite=nightly").Suite).Output())(t)
	must.Do(t, n.Client().Wait(within(t, time.Minute), []labmesh.TaskID{labmesh.TaskID(bytes.TrimSpace(id))}, func(v client.Verdict) {
		if !strings.Contains(v.Error, "1 failed") {
			t.Errorf("%+v", v)
		}
	}))
}

func TestTheJSONOfASuiteAgreesWithItsExitCode(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0], t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte("import pytest\npytest.importorskip('missing')\n"), 0o600))
	if suiteRun(t, n, dir, 2).OK {
		t.Error("it says ok")
	}
}

func TestASuiteIsReportedWhereItsJUnitFileCannotBeWritten(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir, report := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0], t.TempDir(), filepath.Join(t.TempDir(), "junit.xml")
	must.Do(t, os.Symlink("gone/junit.xml", report))
	for value, code := range []int{1, 74} {
		must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), fmt.Appendf(nil, "def test_a(): assert %d\n", value), 0o600))
		if rep := suiteRun(t, n, dir, code, "--junit", report); rep.Counts.Total != 1 || rep.Counts.Passed != value {
			t.Errorf("counts %+v", rep.Counts)
		}
	}
}

// TestWhatAFixtureSkipsOnOneMachineRunsWhereItIsSetUp, though its reason names nothing that a worker has.
func TestWhatAFixtureSkipsOnOneMachineRunsWhereItIsSetUp(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n, dir, signs := start(t, lab.Config{Nodes: 2, Slots: 1}).Nodes[0], t.TempDir(), t.TempDir()
	const rig = `import os, time, pytest
@pytest.fixture(scope="session")
def rig():
    here, signs = os.environ["LABMESH_WORKER_ID"], os.environ["SIGNS"]
    open(os.path.join(signs, here), "w").close()
    while len(os.listdir(signs)) < 2: time.sleep(0.01)
    if here != os.environ["RIG"]: pytest.skip("reserved")
`
	must.Do(t, os.WriteFile(filepath.Join(dir, "conftest.py"), []byte(rig), 0o600))
	for i := range 8 {
		must.Do(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("test_%d.py", i)), []byte("def test_bad(rig): assert 0\n"), 0o600))
	}
	has := must.Get(n.Client().Workers(t.Context()))(t)[1].ID
	if got := suiteRun(t, n, dir, 1, "--env", "RIG="+string(has), "--env", "SIGNS="+signs).Counts; got.Total != 8 || got.Failed != 8 {
		t.Errorf("%+v", got)
	}
}
