package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// TestArgumentsOfPytest that are about the whole suite are labmesh's to see to, and the others stay as they are.
func TestArgumentsOfPytest(t *testing.T) {
	root := t.TempDir()
	sub := filepath.Join(root, "sub")
	must.Do(t, os.MkdirAll(filepath.Join(sub, "slow"), 0o700))
	t.Chdir(sub)
	for given, want := range map[string]struct {
		args  string // what pytest still gets
		flags func(*testFlags) bool
	}{
		"-x":                            {"", func(f *testFlags) bool { return f.failFast }},
		"-xvs -k x":                     {"-s -k x", func(f *testFlags) bool { return f.failFast && len(f.shown) == 4 }},
		"-rsN -rx":                      {"", func(f *testFlags) bool { return len(f.shown) == 2 }},
		"--maxfail=3 -q":                {"-q --maxfail=3", func(f *testFlags) bool { return f.maxFail == 3 && !f.failFast }},
		"--maxfail 1":                   {"", func(f *testFlags) bool { return f.failFast }},
		"--co -m x":                     {"-m x", func(f *testFlags) bool { return f.collectOnly }},
		"-n4 --dist loadfile":           {"", func(f *testFlags) bool { return f.together == "file" }},
		"--dist=loadgroup":              {"", func(f *testFlags) bool { return f.together == "file" }},
		"-n auto -p no:randomly":        {"-p no:randomly", func(f *testFlags) bool { return f.together == "" }},
		"--durations 5 --junitxml=x":    {"", func(f *testFlags) bool { return f.durations == 5 && f.junit == "x" }},
		"--ignore=slow --deselect a::b": {"--ignore=sub/slow --deselect=a::b", func(*testFlags) bool { return true }},
		"--lf --lfnf=none":              {"", func(f *testFlags) bool { return f.choice.LastFailed && f.choice.OrNone }},
		"--ff --new-first":              {"", func(f *testFlags) bool { return f.choice.FailedFirst && f.choice.NewFirst }},
		"-k -x --own=1 word -Werror":    {"-k -x --own=1 word -Werror", func(f *testFlags) bool { return !f.failFast }},
	} {
		a, f, p := &app{out: io.Discard, err: io.Discard}, &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: root, Args: strings.Fields(given)}}
		if err := takeArgs(a, f, &p); err != nil || strings.Join(p.Args, " ") != want.args || !want.flags(f) {
			t.Errorf("%s: %q, %+v, %v; want %q", given, p.Args, f, err, want.args)
		}
	}
	must.Do(t, os.WriteFile(filepath.Join(sub, "pytest.ini"), []byte("[pytest]\naddopts = -x\n"), 0o600))
	f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: sub, Args: []string{"--maxfail=0"}}}
	if err := takeArgs(new(app), f, &p); err != nil || f.failFast || strings.Join(p.Args, " ") != "--maxfail=0" {
		t.Errorf("--maxfail=0 against -x in the configuration: %q, %v, %v", p.Args, f.failFast, err)
	}
	for given, says := range map[string]string{"--pdb": "run that one test here", "--sw": "--fail-fast", "--maxfail=many": "a number", "--maxfail": "a value", "--fixtures": "pytest itself"} {
		p := testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: root, Args: strings.Fields(given)}}
		if err := takeArgs(new(app), &testFlags{}, &p); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", given, err, says)
		}
	}
}

func TestArgumentsOfUnittest(t *testing.T) {
	t.Parallel()
	f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Unittest, Args: strings.Fields("-fb --durations 3 -p check*.py")}}
	if err := takeArgs(new(app), f, &p); err != nil || !f.failFast || f.durations != 3 || strings.Join(p.Args, " ") != "-b -p check*.py" {
		t.Errorf("%q, %+v, %v", p.Args, f, err)
	}
	p.Args = []string{"-s", "tests"}
	if err := takeArgs(new(app), f, &p); exitCode(err) != exitUsage {
		t.Errorf("-s: %v", err)
	}
}
