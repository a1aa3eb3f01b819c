package detect

import (
	"fmt"
	"strings"
	"testing"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestTheProgramsThatAProjectStartsAreFound(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, text, want string }{
		{"test_a.py", `a, b = shutil.which("Rscript"), which('g++')`, "g++ rscript"},
		{"test_a.py", "subprocess.run(\r\n    [\r\n        'dot', '-V'])\r\nos.system(f\"xz {a}\")", "dot xz"},
		{"test_a.py", `Popen(["./build.sh"]), Popen(["bin/tool"]), check_call([sys.executable, "a.py"]), which(f"{a}")`, ""},
		{"app/__init__.py", `check_output(("git", "log"))`, "git"},
		{"a_test.go", `exec.LookPath("dot"); exec.CommandContext(t.Context(), "xz"); exec.Command(name, "-v")`, "dot xz"},
		{"a_test.go", "exec.Command(\"sh\", \"-c\", `dot -V`); exec.Command(\"/bin/bash\", \"-ec\", \"xz a\"); exec.Command(\"bash\", \"-c\", line)", "bash dot xz"},
	} {
		p := Suite{Framework: suiterun.Pytest, Root: tree(t, map[string]string{c.file: c.text})}
		if strings.HasSuffix(c.file, ".go") {
			p.Framework = suiterun.Go
		}
		if got := strings.Join(p.Uses().Programs, " "); got != c.want {
			t.Errorf("%q starts %q, want %q", c.text, got, c.want)
		}
	}
}

func TestProgramsAreKnownByWhatStartsThem(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		"a_test.go": `exec.Command("xz")`, "git/run.go": `exec.Command("git")`, "git/run_test.go": `exec.Command("git"); exec.LookPath("gpg")`,
		"tests/test_a.py": `which("Rscript")`, "app/__init__.py": `which("dot")`,
	})
	for framework, want := range map[suiterun.Framework]string{suiterun.Go: "map[.:[xz] ./git:[git gpg]]", suiterun.Pytest: "map[tests/test_a.py:[Rscript]]"} {
		if got := fmt.Sprint((&Suite{Framework: framework, Root: root}).Uses().Starts); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
