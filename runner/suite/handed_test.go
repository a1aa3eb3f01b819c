package suite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestAPythonTestThatWantsTheFileOfAnEarlierOneIsChained(t *testing.T) {
	t.Parallel()
	const wants = `if not os.path.exists("model.pt"):;     pytest.skip("nothing to do")`
	for _, c := range []struct {
		first, second string
		want          bool
	}{
		{`torch.save(train(), "model.pt")`, wants, true},
		{`run(["train", "-o", OUT])`, `if not OUT.is_file():;     self.skipTest("nothing to do")`, true},
		{`frame.to_csv(ROOT / "a.csv")`, `table = ROOT / "a.csv"; if not table.exists():;     return`, true},
		{`frame.to_csv(ROOT / "a.csv")`, `if not (ROOT / "a.csv").exists():;     return`, true},
		{`run("model.pt")` + "\n    @pytest.mark.skipif(\"not os.path.exists('model.pt')\")\n    @slow", `check()`, true},
		{"pass\n    def model(self):; run('model.pt')\n    def test_given(self, model):; pass", wants, true},

		{`run("model.pt")` + "\n    @pytest.mark.skipif(not os.path.exists('model.pt'))", `check()`, false}, // before any test
		{"OUT.write_text('1')\n    def setup_method(self):; OUT.write_text('0')", "OUT.read_text()", false},
		{wants + `; load("model.pt")`, wants, false},
		{`torch.save(train(), "other.pt")`, wants, false},
		{`torch.save(train(), "model.pt")`, `torch.save(train(), "model.pt"); ` + wants, false},
		{`torch.save(train(), "model.pt")`, `if not os.path.exists("model.pt"):;     train()`, false},
		{`use(fresh)`, `if not fresh.exists():;     pytest.skip("nothing to do")`, false},
	} {
		if pyChained(steps(c.first, c.second)) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestAGoTestThatWantsTheFileOfAnEarlierOneIsChained(t *testing.T) {
	t.Parallel()
	const skips = "; err != nil {\n t.Skip(err)\n }"
	for second, want := range map[string]bool{
		`if _, err := os.Stat("model.bin")` + skips:                                      true,
		`if _, err := os.Stat(report)` + skips:                                           true,
		"path := filepath.Join(dir, \"model.bin\")\n if _, err := os.Stat(path)" + skips: true,
		`if _, err := os.ReadFile(modelFile)` + skips:                                    true,
		`if _, err := os.Stat(nil)` + skips:                                              false,
		`if _, err := filepath.Glob("*.go")` + skips:                                     false, // it was sent
		`if _, err := os.Stat("data.bin")` + skips:                                       false,
		"for _, name := range all() {\n if _, err := os.Stat(name)" + skips + "}":        false,
	} {
		dir := t.TempDir()
		text := "package a\nconst modelFile = \"model.bin\"\nfunc TestA(t *testing.T) {\n name := 1\n train(name, \"model.bin\", report, nil, \"a_test.go\")\n}\nfunc TestB(t *testing.T) {\n" + second + "\n}\n"
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte(text), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.chained() != want {
			t.Errorf("%s: %v", second, err)
		}
	}
}
