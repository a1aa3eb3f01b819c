package main

import (
	"context"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// TestWhatWorkersCoveredIsOneReport, also with paths that count from the root of the suite.
func TestWhatWorkersCoveredIsOneReport(t *testing.T) {
	python := pythonWith(t.Context(), "coverage")
	if python == "" {
		t.Skip("no python3 with coverage on this machine: apt-get install python3-coverage")
	}
	root := t.TempDir()
	t.Chdir(root)
	must.Do(t, os.WriteFile("a.py", []byte("x = 1\nif x > 1:\n    x = 2\n    x = 3\n"), 0o600))
	var data []string
	for i, lines := range []string{"[1, 2]", "[2, 3]"} {
		file := filepath.Join(t.TempDir(), "data")
		data = append(data, file)
		program := "import sys, coverage\nd = coverage.CoverageData(sys.argv[1])\nd.add_lines({'a.py': " + lines + "})\nd.write()\n"
		if out, err := osexec.CommandContext(t.Context(), python, "-c", program, file).CombinedOutput(); err != nil {
			t.Fatalf("%d: %v\n%s", i, err, out)
		}
	}
	to := "out.xml"
	text, total, missed, err := mergeCoverage(t.Context(), python, data, pyAsked{Report: map[string]*string{"term-missing": nil, "xml": &to}, Precision: 1}, root)
	if err != nil || total != 75 || missed != 0 || !strings.Contains(text, "75.0%   4") {
		t.Errorf("%g %%, %v:\n%s", total, err, text)
	}
	for _, file := range []string{to, ".coverage"} {
		if _, err := os.Stat(file); err != nil {
			t.Error(err)
		}
	}
	must.Do(t, os.WriteFile("a.py", []byte("x = 1\nif x > 1:\n    x = 2\n"+strings.Repeat("x = 3\n", 4)), 0o600)) // 3 of 7 lines are 42.86 %
	must.Do(t, os.WriteFile(".coveragerc", []byte("[report]\nfail_under = 90\n"), 0o600))
	for name, c := range map[string]struct {
		asked  pyAsked
		missed float64
	}{
		"the configuration here": {pyAsked{}, 90},
		"rounded up":             {pyAsked{FailUnder: new(43.0)}, 0},
		"with two digits":        {pyAsked{FailUnder: new(43.0), Precision: 2}, 43},
	} {
		c.asked.Report = map[string]*string{}
		if _, total, missed, err := mergeCoverage(t.Context(), python, data, c.asked, root); err != nil || missed != c.missed {
			t.Errorf("%s: %g %% misses %g, want %g: %v", name, total, missed, c.missed, err)
		}
	}

	must.Do(t, os.WriteFile(".coveragerc", []byte("[run]\nof_another_version = 1\n"), 0o600))
	must.Do(t, os.WriteFile("a.py", []byte("def ("), 0o600))
	asked := pyAsked{Report: map[string]*string{"term": nil}}
	if text, _, _, err := mergeCoverage(t.Context(), python, data, asked, root); err != nil || !strings.Contains(text, "WARNING: Couldn't parse") {
		t.Errorf("pytest passes with what coverage.py warns of: %v\n%s", err, text)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, _, err := mergeCoverage(over, python, data, asked, root); err == nil || !strings.HasPrefix(err.Error(), "interrupted") {
		t.Errorf("after Ctrl-C: %v", err)
	}
	must.Do(t, os.Remove("a.py"))
	if _, _, _, err := mergeCoverage(t.Context(), python, data, asked, root); err == nil || !strings.Contains(err.Error(), "a.py: only a worker had") {
		t.Errorf("a file that is not here: %v", err)
	}
	asked.Append = true
	if text, _, _, err := mergeCoverage(t.Context(), python, data, asked, root); err != nil || !strings.Contains(text, "WARNING: Couldn't parse") {
		t.Errorf("a file that an earlier run here had: %v\n%s", err, text)
	}
}
