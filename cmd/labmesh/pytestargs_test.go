package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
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
		"-x":                  {"", func(f *testFlags) bool { return f.failFast }},
		"-xvs -k x":           {"-v -s -k x", func(f *testFlags) bool { return f.failFast && len(f.shown) == 4 }},
		"-rsN -rx":            {"", func(f *testFlags) bool { return len(f.shown) == 2 }},
		"--maxfail=3 -q":      {"-q --maxfail=3", func(f *testFlags) bool { return f.maxFail == 3 && !f.failFast }},
		"--sw-reset":          {"", func(f *testFlags) bool { return f.failFast }},
		"--maxfail 1":         {"", func(f *testFlags) bool { return f.failFast }},
		"--co -m x":           {"-m x", func(f *testFlags) bool { return f.collectOnly }},
		"-n4 --dist loadfile": {"", func(f *testFlags) bool { return f.together == "file" }},
		"--dist=loadgroup":    {"", func(f *testFlags) bool { return f.together == "file" }},
		"-n auto -p no:randomly": {"-p no:randomly", func(f *testFlags) bool {
			return f.together == "" && slices.Equal(f.env, []string{"MESH_TEST_XDIST=auto"})
		}},
		"--durations 5 --junitxml=x":     {"", func(f *testFlags) bool { return f.durations == 5 && f.junit == "x" }},
		"--junitxml=x --junit-xml o/b/y": {"", func(f *testFlags) bool { return f.junit == "o/b/y" && writable(f.junit) == nil }},
		"--ignore=slow --deselect a::b":  {"--ignore=sub/slow --deselect=a::b", func(*testFlags) bool { return true }},
		"--cov slow --cov --durations=0": {"--cov=sub/slow --cov", func(f *testFlags) bool { return f.durations > 1e6 }},
		"--snapshot-update":              {"--snapshot-update", func(f *testFlags) bool { return f.shards == "1" }},
		"--ignore-glob=s?ow":             {"--ignore-glob=sub/s?ow", func(*testFlags) bool { return true }},
		"--rootdir . --rootdir=..":       {"--rootdir=sub --rootdir=.", func(*testFlags) bool { return true }},
		"--lf --cache-clear":             {"--cache-clear", func(f *testFlags) bool { return !f.choice.LastFailed }},
		"--lf --lfnf=none":               {"", func(f *testFlags) bool { return f.choice.LastFailed && f.choice.OrNone }},
		"--ff --new-first":               {"", func(f *testFlags) bool { return f.choice.FailedFirst && f.choice.NewFirst }},
		"-k -x --own=1 word -Werror":     {"-k -x --own=1 word -Werror", func(f *testFlags) bool { return !f.failFast }},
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
	var said strings.Builder
	f, p = &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: sub}}
	if err := takeArgs(&app{err: &said}, f, &p); err != nil || !f.failFast || !strings.Contains(said.String(), "stops at 1 failure; -- --maxfail=0") {
		t.Errorf("-x in the configuration: %q, %v, %v", said.String(), f.failFast, err)
	}
	for given, says := range map[string]string{
		"--pdb": "run that one test here", "--sw": "--fail-fast", "--maxfail=many": "a number", "--maxfail": "a value", "--fixtures": "pytest itself",
		"--dist loadfiel": "loadfile, loadgroup", "-n many": "a number, auto, or logical", "--lfnf=some": "all or none", "--lf=0": "no value",
		"--rootdir=../..": "--bundle",
	} {
		p := testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: root, Args: strings.Fields(given)}}
		if err := takeArgs(new(app), &testFlags{}, &p); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", given, err, says)
		}
	}
}

// TestTheConfigurationOfPytestSaysWhatStaysTogether, unless the command line does.
func TestTheConfigurationOfPytestSaysWhatStaysTogether(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, text, args, together, shards string }{
		{"pytest.ini", "[pytest]\naddopts = -n 2 --dist loadfile\n", "", "file", ""},
		{"setup.cfg", "[tool:pytest]\naddopts =\n  -q\n  --dist=loadscope\n", "", "class", ""},
		{"pyproject.toml", "[tool.pytest]\naddopts = [\n  '--dist', 'loadgroup',\n]\n", "", "file", ""},
		{"pytest.ini", "[pytest]\naddopts = --dist loadfile\n", "--dist load", "", ""},
		{"pytest.ini", "[pytest]\nmax_warnings = 30\n", "", "", "1"},
		{"pytest.toml", "[pytest]\naddopts = ['--max-warnings=3']\n", "", "", "1"},
		{"pytest.ini", "[pytest]\n", "--max-warnings 3", "", "1"},
		{"pytest.ini", "[pytest]\nmax_warnings = 30\n", "--max-warnings=0", "", ""}, // each piece can tell
	} {
		root := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(root, c.file), []byte(c.text), 0o600))
		f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: root, Args: strings.Fields(c.args)}}
		if err := takeArgs(&app{out: io.Discard, err: io.Discard}, f, &p); err != nil || f.together != c.together || f.shards != c.shards {
			t.Errorf("%+v: --together %q, --shards %q, %v", c, f.together, f.shards, err)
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
