package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
)

func TestAReportDoesNotTakeThePlaceOfATest(t *testing.T) {
	t.Parallel()
	files := map[string]string{"tests/unit/test_a.py": "def test_a(): assert 0\n", "test_b.py": "def test_b(): pass\n", "check": "#!/bin/sh\n", "a_test": "\x7fELF\x02", "test-a.R": ""}
	dir, n := tree(t, files), newFakeNode(t)
	for _, flag := range [][]string{{"--junit"}, {"--summary"}, {"--html"}, {"--", "--junitxml"}} {
		for _, test := range []string{"tests", "tests/unit/test_a.py", "tests/unit/test_a.py::test_a", "check", "a_test", "test-a.R"} {
			args := append([]string{"test", filepath.Join(dir, "test_b.py"), "--framework", "pytest"}, flag...)
			n.labmesh(t, append(args, filepath.Join(dir, test))...).want(t, exitUsage, "", "name a file for the report before it")
		}
	}
	for name, text := range files {
		if got := string(must.Get(os.ReadFile(filepath.Join(dir, name)))(t)); got != text {
			t.Errorf("%s holds %q", name, got)
		}
	}
}

func TestAReportTakesThePlaceOfAnyOtherFile(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"old.xml": "<testsuites/>", "old.md": "# Passed", "report": "", "reports/old.html": "<p>"})
	for _, name := range []string{"old.xml", "old.md", "report", "reports", "new.py"} {
		var f reportFile
		if file := filepath.Join(dir, name); f.Set(file) != nil || f.String() != file {
			t.Errorf("%s is refused", name)
		}
	}
	if err := writable(filepath.Join(dir, "reports")); exitCode(err) != exitUsage {
		t.Errorf("--junit with a directory: %v", err)
	}
}

func TestProgramsAreReportedWhereTheJUnitFileCannotBeWritten(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"check.sh": ""})
	report := filepath.Join(dir, "report.xml")
	must.Do(t, os.Symlink("gone/report.xml", report))
	for status, want := range map[labmesh.Phase]int{labmesh.Completed: exitNotWhole, labmesh.Failed: exitFailed} {
		n := newFakeNode(t)
		n.fate = func(_ labmesh.Spec, task *api.TaskDetail) { task.Status = status }
		r := n.labmesh(t, "test", "--junit", report, filepath.Join(dir, "check.sh"))
		if r.code != want || !strings.Contains(r.stdout, "passed") || !strings.Contains(r.err, "write the JUnit report") {
			t.Errorf("%s: exit code %d\n%s\n%s", status, r.code, r.stdout, r.err)
		}
	}
}
