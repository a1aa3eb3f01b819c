package suite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
)

func TestTheOldestPythonOfAProject(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{
		"[project]\r\nrequires-python = '>= 3.10'\r\n": 10,
		`requires-python = "<3.14,>=3.9.2"`:            9,
		`python = "^3.11"`:                             11,
		`setup(name="x", python_requires="~=3.8")`:     8,
		`python_requires = >=2.7, !=3.4.*`:             0,
		`python_requires="<=3.9", extras=["a>=3.12"]`:  0,
		`# python_requires = >=3.12`:                   0,
		`ipython = ">=3.12"`:                           0,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "setup.cfg"), []byte(text), 0o600))
		if got := leastPython(t.TempDir(), dir); got != want {
			t.Errorf("%s: 3.%d", text, got)
		}
	}
}

func TestAnOlderGoSaysOnStderrWhyNothingBuilds(t *testing.T) {
	t.Parallel()
	const own, other = "# m/a [m/a.test]\na/a_test.go:3:26: undefined: x\n", "# m/ab\nab/b.go:1:1: no\n"
	for _, events := range [][]string{
		{"FAIL\tm/a [build failed]"},
		{`{"Action":"output","Package":"m/a","Output":"FAIL\tm/a [build failed]\n"}`, `{"Action":"fail","Package":"m/a"}`},
	} {
		for printed, want := range map[string]string{other + own + other: own, other: other} {
			c, cases := quietIn(t, t.TempDir(), Config{Framework: Go, Cases: []string{"./a::TestA"}})
			c.a.Output.Write(output.Stderr, []byte(printed))
			s := newGoSession(newGoChunk(c), "./a", c.conf.Cases)
			for _, line := range events {
				s.line([]byte(line))
			}
			if s.conclude(process.Exit{Code: 1}, nil); !s.over || len(*cases) != 1 || (*cases)[0].Message != want+"[build failed]\n" {
				t.Errorf("%q: %+v", events, *cases)
			}
		}
	}
}
