package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestAModuleThatIsElsewhereInTheSuiteIsNamed(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"python/trip/__init__.py": "", "python/trip/deep.py": "", "here.py": "", ".hidden/gone/__init__.py": ""})
	git := &hinter{ship: &shipping{root: root, leftOut: []string{".git"}}, here: root}
	must.Do(t, os.Mkdir(filepath.Join(root, ".git"), 0o700))
	for range 2 { // it is said once
		if got, want := strings.Join(git.of("Command '['git', 'describe']' returned non-zero exit status 128."), "|"), ".git is here and was not sent: --include .git"; got != want && len(git.shown) != 1 {
			t.Errorf("%q, want %q", got, want)
		}
	}
	h := &hinter{ship: &shipping{root: root}, here: root}
	if got := h.of("No module named 'trip._version'"); len(got) > 0 { // Python did look there
		t.Errorf("%q", got)
	}
	want := "trip is in python, and Python did not look there: --env PYTHONPATH=python"
	if got := h.of("E   ModuleNotFoundError: No module named 'trip.deep'"); len(got) != 1 || got[0] != want {
		t.Errorf("%q", got)
	}
	for _, other := range []string{"No module named 'trip'", "No module named 'here'", "No module named 'gone'", "assert 0"} {
		if got := h.of(other); len(got) > 0 {
			t.Errorf("%s: %q", other, got)
		}
	}
}

func TestAFileOfAPackageIsNamedWhereOneIsMissed(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"src/pkg/__init__.py": "", "src/pkg/data/tables.bin": ""})
	const missed, hint = "FileNotFoundError: no tables for 'de'", "it may look for a file of the package: src/pkg/data/tables.bin is here and was not sent: --include src/pkg/data/tables.bin"
	others := []string{"notes.txt", "src/a.log", "src/pkg/__pycache__/"}
	for _, c := range []struct{ message, leftOut, want string }{
		{missed, "src/pkg/data/tables.bin", hint},
		{"pytest could not collect: exit code 1", "src/pkg/data/tables.bin", hint},
		{missed, "src/pkg/gen/a.py src/pkg/gen/b.py", "it may look for a file of the package: src/pkg/gen/* is here and was not sent: --include 'src/pkg/gen/*'"},
		{"assert 1 == 2", "src/pkg/data/tables.bin", ""},
		{missed, "src/tables.bin", ""},
	} {
		h := &hinter{ship: &shipping{root: root, leftOut: slices.Concat(others, strings.Fields(c.leftOut))}, here: root}
		if got := strings.Join(h.of(c.message), "|"); got != c.want {
			t.Errorf("%s without %s: %q", c.message, c.leftOut, got)
		}
	}
}
