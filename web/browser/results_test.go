package browser_test

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// suite runs a suite of one test, whose report is given, from the files in dir.
func suite(t *testing.T, n *lab.Node, dir, report string) {
	t.Helper()
	must.Do(t, os.WriteFile(filepath.Join(dir, "report.xml"), []byte(report), 0o600))
	cmd := exec.CommandContext(t.Context(), bin, "test", "--addr", n.URL(), "--name", "unit", "--bundle", ".", "--command", "cp {files} {junit}", "report.xml")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "LABMESH_API_KEY="+n.Key())
	var failed *exec.ExitError
	if out, err := cmd.CombinedOutput(); err != nil && (!errors.As(err, &failed) || failed.ExitCode() != 1) {
		t.Fatalf("%v: %s", err, out)
	}
}

// TestAFailureIsToldAsNew, leads to the past of its test, and can be asked for by SQL.
func TestAFailureIsToldAsNew(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 2})
	dir := t.TempDir()
	suite(t, m.Nodes[0], dir, `<testsuite><testcase classname="net" name="answers"/></testsuite>`)
	suite(t, m.Nodes[0], dir, `<testsuite><testcase classname="net" name="answers"><failure message="the peer said &lt;b&gt;no&lt;/b&gt;"/></testcase></testsuite>`)

	p := browse(t, 1280, 1000, "400")
	p.do(chromedp.Navigate(link(t, m.Nodes[0])))
	p.says("● live")
	p.do(chromedp.Click("nav a[href='#/tests']"))
	p.says("1 failed")
	p.do(chromedp.Click("main tbody tr:first-child a"))
	p.says("1 test failed: 1 of them is new")
	p.says("passed in the run before")
	p.says("the peer said <b>no</b>")
	p.do(chromedp.Click(".faults a"))
	p.says("Failed in 1 of the last 2 times that it ran")

	for sql, says := range map[string]string{
		"SELECT verdict,\n  verdit FROM test_results": "Line 2, letter 3.",
		"SELECT verdict FROM test_results":            "2 rows",
	} {
		eval[string](p, `location.hash = "#/sql?q=`+url.QueryEscape(sql)+`"`)
		p.says(says)
	}
	p.do(chromedp.Click("nav a[href='#/benchmarks']"))
	p.says("Nothing has been measured here yet")
}

func TestASuiteRunsAgainByItsButton(t *testing.T) {
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	suite(t, n, t.TempDir(), `<testsuite><testcase name="answers"/></testsuite>`)
	runs := func() [][]any {
		return must.Get(n.Client().Query(t.Context(), api.QueryRequest{SQL: "SELECT DISTINCT suite FROM test_results"}))(t).Rows
	}
	p := browse(t, 1280, 1000)
	p.do(chromedp.Navigate(link(t, n)))
	p.says("● live")
	first := fmt.Sprintf(`"#/tasks/suite-%s"`, runs()[0][0])
	eval[string](p, "location.hash = "+first)
	p.says("Run again")
	p.do(chromedp.Click("main .push button"))
	p.until(time.Minute, "another suite", "location.hash !== "+first)
	eval[string](p, `location.hash = "#/tests"`)
	p.until(time.Minute, "two runs", `document.querySelectorAll("main tbody a[href^='#/tests/']").length === 2`)
}

// TestAFailedSuiteIsListedOnce among what has failed, by the name of its project, and leads to its tests.
func TestAFailedSuiteIsListedOnce(t *testing.T) {
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	for project, more := range map[string]string{"apples": "", "pears": "def test_b(): pass\n"} {
		dir := filepath.Join(t.TempDir(), project)
		must.Do(t, os.Mkdir(dir, 0o700))
		must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte("def test_a(): assert 0\n"+more), 0o600))
		cmd := n.Command(t.Context(), "test", "--label", "repository="+project, ".")
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 1 {
			t.Fatalf("%v: %s", err, out)
		}
	}
	p := browse(t, 1280, 1000)
	p.do(chromedp.Navigate(link(t, n)))
	p.says("tests failed")
	const listed = `[...document.querySelectorAll("li:has(.cause)")].map((li) => li.querySelector("a").innerText + ": " + li.querySelector(".cause").innerText).sort().join("; ")`
	if got := eval[string](p, listed); got != "apples: 1 of 1 tests failed; pears: 1 of 2 tests failed" {
		t.Error(got)
	}
	const legend = `[...document.querySelectorAll(".legend > span")].map((s) => s.innerText.replace(/ \d+$/, "")).sort().join(" ")`
	p.until(time.Minute, "a legend", legend+` !== ""`) // the timeline comes by itself
	if got := eval[string](p, legend); !strings.HasPrefix(got, "apples pears ✗") {
		t.Errorf("the colours stand for %q, want one for each suite", got)
	}
	p.do(chromedp.Click("li:has(.cause) a"))
	p.says("its tests")
	p.do(chromedp.Click("main a[href^='#/tests/']"))
	p.says("1 test failed")
}

// TestASuiteThatCouldNotCollectHasNotPassed, whether other tests of it have or none ran.
func TestASuiteThatCouldNotCollectHasNotPassed(t *testing.T) {
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0], t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte("def test_a(): pass\n"), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_b.py"), []byte("import missing\ndef test_b(): pass\n"), 0o600))
	for _, path := range []string{filepath.Join(dir, "test_b.py"), dir} {
		cmd := n.Command(t.Context(), "test", path)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 1 {
			t.Fatalf("%v: %s", err, out)
		}
	}
	p := browse(t, 1280, 1000)
	p.do(chromedp.Navigate(link(t, n)))
	p.says("● live")
	p.do(chromedp.Click("nav a[href='#/tests']"))
	p.says("Runs of suites")
	p.until(time.Minute, "two failed runs", `document.querySelector("main tbody").innerText.match(/failed/g)?.length === 2`)
	p.do(chromedp.Click("main tbody tr:first-child a"))
	p.says("1 file could not be collected")
	if eval[bool](p, `document.body.innerText.includes("Nothing failed")`) {
		t.Error("it says that nothing failed")
	}
}
