package runner_test

import (
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
)

// TestWhatIsAroundTheDataDirIsNotTheSuites: a node may run in somebody's project, and a home directory may be a repository.
func TestWhatIsAroundTheDataDirIsNotTheSuites(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	b.dir = filepath.Join(b.dir, "data", "attempts", "task")
	must.Do(t, os.MkdirAll(b.dir, 0o700))
	around := filepath.Join(b.dir, "..", "..", "..")
	for name, text := range map[string]string{"pytest.ini": "[pytest]\naddopts = -k nothing\n", "conftest.py": "1/0", "go.work": "go 1.21\nuse ./other\n"} {
		must.Do(t, os.WriteFile(filepath.Join(around, name), []byte(text), 0o600))
	}
	must.Do(t, osexec.CommandContext(t.Context(), "git", "init", "-q", around).Run())
	tree := map[string]string{
		"test_a.py": "import subprocess\ndef test_git(): assert subprocess.run(['git', 'rev-parse']).returncode\n",
		"go.mod":    "module m\ngo 1.21\n",
		"a_test.go": "package m\nimport (\"os/exec\"; \"testing\")\nfunc TestGit(t *testing.T) { if exec.Command(\"git\", \"rev-parse\").Run() == nil { t.Fail() } }\n",
	}
	for f, id := range map[suite.Framework]string{suite.Pytest: "test_a.py::test_git", suite.Go: ".::TestGit"} {
		if c := b.run(t, b.attempt(t, tree, suite.Config{Framework: f, Cases: ids(id)})); c.result.Passed != 1 {
			t.Errorf("%s: %s%v", f, c.verdicts(), c.cases)
		}
	}
}

// TestThePathOfTheDataDirIsInNoIdOrMessage, also where it has a link, and letters that pytest escapes.
func TestThePathOfTheDataDirIsInNoIdOrMessage(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	must.Do(t, os.Mkdir(filepath.Join(b.dir, "josé"), 0o700))
	must.Do(t, os.Symlink("josé", filepath.Join(b.dir, "home")))
	b.dir = filepath.Join(b.dir, "home")
	tree := map[string]string{"test_a.py": "import pytest\n@pytest.mark.parametrize('path', [__file__])\ndef test_a(path): raise OSError(path)\n"}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}}))
	if !strings.Contains(c.cases["test_a.py::test_a[test_a.py]"].Message, "OSError: test_a.py") {
		t.Errorf("%v", c.cases)
	}
}
