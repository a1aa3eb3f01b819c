package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
)

// tree writes files, and returns the directory that holds them.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := must.Get(filepath.EvalSymlinks(t.TempDir()))(t)
	for name, text := range files {
		path := filepath.Join(dir, name)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

func TestACommandSaysWhereItsResultsGo(t *testing.T) {
	t.Parallel()
	file := filepath.Join(tree(t, map[string]string{"run.sh": ""}), "run.sh")
	for _, f := range []testFlags{{command: "tool {files}"}, {command: "tool 'x"}, {command: "tool {junit}", keywords: []string{"x"}}} {
		if _, err := f.plan([]string{file}, nil); exitCode(err) != exitUsage {
			t.Errorf("%s: %v", f.command, err)
		}
	}
	f := testFlags{command: "tool --junit {junit}"}
	if p, err := f.plan([]string{file}, []string{"-v"}); err != nil || strings.Join(p.Command, " ") != "tool --junit {junit} -v" || len(p.Files) != 1 {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestCommandLinesAreSplitIntoWords(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`tool --junit {junit} {files}`: `["tool" "--junit" "{junit}" "{files}"]`,
		` a  'b c' "d 'e" f\ g `:       `["a" "b c" "d 'e" "f g"]`,
		`a '' b`:                       `["a" "" "b"]`,
		`"a\"b" 'c\d'`:                 `["a\"b" "c\\d"]`,
		`--grep "a\d\\"`:               `["--grep" "a\\d\\"]`,
		"a \\\n  b\\\nc":               `["a" "bc"]`,
		``:                             "",
		`a 'b`:                         "",
		`a \`:                          "",
	} {
		got, err := splitWords(line)
		if text := fmt.Sprintf("%q", got); err == nil && text != want || (err != nil) != (want == "") {
			t.Errorf("%s: %s, %v, want %s", line, text, err, want)
		}
	}
}

func TestALineForAShellIsReadByOne(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`x {junit} && false`:            `sh·-c·x {junit} && false 'a b'`,
		`A=1 {file} {junit}`:            `sh·-c·A=1 ./{file} {junit} 'a b'`,
		`x>{junit}`:                     `sh·-c·x>{junit} 'a b'`,
		`x>"{junit}"`:                   `sh·-c·x>"{junit}" 'a b'`,
		`(x {junit})>y`:                 `sh·-c·(x {junit})>y 'a b'`,
		`w&&x {junit}`:                  `sh·-c·w&&x {junit} 'a b'`,
		`exec x {junit}`:                `sh·-c·exec x {junit} 'a b'`,
		`x {junit} </dev/null`:          `sh·-c·x {junit} </dev/null 'a b'`,
		"# it's\nA=1 x ' #' {junit}":    `sh·-c·A=1 x ' #' {junit} 'a b'`,
		`x -g #slow {junit}`:            `x·-g·#slow·{junit}·a b`,
		`x | y {junit}`:                 `sh·-c·x | y {junit} 'a b'`,
		`cd "d"; x {junit}`:             `sh·-c·cd "d"; x {junit} 'a b'`,
		`x -o {junit}.xml`:              `x·-o·{junit}·a b`,
		`x {junit}.xml && y {junit}`:    `sh·-c·x {junit}.xml && y {junit} 'a b'`,
		`x {junit} 2>&1`:                `sh·-c·x {junit} 2>&1 'a b'`,
		`x -g a|b A=1 >=3 j;p={junit}`:  `x·-g·a|b·A=1·>=3·j;p={junit}·a b`,
		`sh -c 'x && y >{junit}' \| ""`: `sh·-c·x && y >{junit}·|··a b`,
		`find -exec x {junit} ; -quit`:  `find·-exec·x·{junit}·;·-quit·a b`,
	} {
		if got, err := commandWords(line, []string{"a b"}); err != nil || strings.Join(got, "·") != want {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
}

func TestArgumentsThatMissTheTestsAreSaid(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`mvn test; s=$?; mv reports {junit}; exit $s`: "the last program of the line, exit",
		`prove "{file}" | convert >{junit}`:           "the last program of the line, convert",
		`bash -ec 'x {junit}'`:                        "the shell, whose line does not read them",
		`sh -c 'x {junit} "$@"' sh`:                   "",
		`make && x {junit} # slow`:                    "a comment",
		`make && x {junit}`:                           "",
		`cc {file} && x -g 'a|b' {file} {junit}`:      "",
		`x {files} >{junit} 2>&1`:                     "",
		"A=1 x {files} \\\n {junit}":                  "",
	} {
		if got := strayArguments(line); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestWithoutAPathAllOfAProjectRuns(t *testing.T) {
	for _, c := range []struct{ file, args, want string }{
		{"setup.py", "", "."}, {"pyproject.toml", "-x", ". -x"}, {"go.mod", "-run TestA", ". -run TestA"},
		{"notes.txt", "", ""}, {"setup.py", "test_a.py", ""}, {"setup.py", "-x test_a.py", ""},
	} {
		t.Chdir(tree(t, map[string]string{c.file: "", "test_a.py": ""}))
		f := &testFlags{}
		paths, rest, err := f.defaultPaths(&app{err: new(strings.Builder), lookup: noEnv}, strings.Fields(c.args))
		if strings.Join(append(paths, rest...), " ") != c.want || (exitCode(err) == exitUsage) != (c.want == "") || err == nil && f.framework != "" {
			t.Errorf("%+v: %q %q by %q, %v", c, paths, rest, f.framework, err)
		}
	}
}

func TestWithoutAPathGoTakesPackagesAmongItsFlags(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"go.mod": "module m", "a/a_test.go": ""}))
	for args, want := range map[string]string{
		"-race ./a/... m/b -run X": "./a/... m/b -- -race -run X", "-tags a -count=1 ./a": "./a -- -tags a -count=1",
		"-n 4": ". -- -n 4", "-run m/b": ". -- -run m/b", "-data m/b": ". -- -data m/b", "-v -args m/b": ". -- -v -args m/b",
	} {
		paths, rest, err := new(testFlags).defaultPaths(&app{err: new(strings.Builder), lookup: noEnv}, strings.Fields(args))
		if got := strings.Join(slices.Concat(paths, []string{"--"}, rest), " "); got != want {
			t.Errorf("%s: %s, %v", args, got, err)
		}
	}
}

func TestNamesAmongTheOptionsOfUnittestAreRefused(t *testing.T) {
	t.Parallel()
	for args, refused := range map[string]bool{
		"-v tests.test_a": true, "-k a tests.test_a": true, "discover tests": true,
		"discover -p a.py": false, "-bk a": false, "--patt a.py": false, "--durations 3 -v": false,
	} {
		p := testPlan{}
		p.Args = strings.Fields(args)
		if err := new(testFlags).unittestArgs(&p); (exitCode(err) == exitUsage) != refused {
			t.Errorf("%s: %v", args, err)
		}
	}
}

func TestFilesThatPytestIsToReadGoAlong(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"t/test_a.py": "", "ci/my.ini": "", "cov.cfg": "", "args.txt": "", "big.csv": ""}))
	f := &testFlags{}
	p := must.Get(f.plan([]string{"t"}, strings.Fields("-c ci/my.ini --cov-config=cov.cfg @args.txt @none --ignore big.csv")))(t)
	must.Do(t, takeArgs(&app{err: new(strings.Builder)}, f, &p))
	if got := strings.Join(slices.Concat(p.Ship, p.Asked), " "); got != "t ci/my.ini cov.cfg args.txt !/t !/ci/my.ini !/cov.cfg !/args.txt" {
		t.Errorf("%s", got)
	}
}

// TestPathsThatStandInMayGiveWay: only pytest can tell a path from the value of an option, and find a module.
func TestPathsThatStandInMayGiveWay(t *testing.T) {
	for _, c := range []struct{ file, text, args, want string }{
		{"setup.py", "", "--pyargs pkg", "run, unless the arguments of pytest name others\n"},
		{"setup.py", "", "-k a -x", "run\n"},
		{"pytest.ini", "[pytest]\naddopts = -q pkg", "", "run, unless the arguments of pytest name others\n"},
		{"go.mod", "module a", "-run TestA", "run\n"},
	} {
		t.Chdir(tree(t, map[string]string{c.file: c.text}))
		f, said := &testFlags{}, new(strings.Builder)
		_, _, err := f.defaultPaths(&app{err: said, lookup: noEnv}, strings.Fields(c.args))
		if err != nil || !strings.HasSuffix(said.String(), c.want) || !slices.Contains(f.env, "MESH_TEST_NO_PATH=1") {
			t.Errorf("%+v: %q, workers get %q, %v", c, said, f.env, err)
		}
	}
	t.Chdir(t.TempDir())
	if _, _, err := new(testFlags).defaultPaths(&app{lookup: noEnv}, []string{"--pyargs", "numpy"}); exitCode(err) != exitUsage || !strings.Contains(err.Error(), "an empty pytest.ini") {
		t.Errorf("a directory that is no project is to stay here: %v", err)
	}
}

func TestWithoutAPathAllBelowADirectoryOfAProjectRuns(t *testing.T) {
	for _, c := range []struct {
		file, text, home string
		runs             bool
	}{
		{"p/go.mod", "module a", "", true},
		{"p/setup.py", "", "", true},
		{"p/tox.ini", "[pytest]\ntestpaths = other", "", true}, // those count in their own directory alone
		{"p/tox.ini", "[tox]", "", false},
		{"p/setup.cfg", "", "p", false},
		{"setup.cfg", "", "p/a/b", false},
	} {
		root := tree(t, map[string]string{c.file: c.text, "p/a/b/test_a.py": "", "p/other/test_b.py": ""})
		t.Setenv("HOME", filepath.Join(root, c.home))
		t.Chdir(filepath.Join(root, "p/a/b"))
		got, _, err := new(testFlags).defaultPaths(&app{err: new(strings.Builder), lookup: noEnv}, nil)
		if slices.Equal(got, []string{"."}) != c.runs || (exitCode(err) == exitUsage) == c.runs {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestWhatOptionsOfPytestNameIsNeeded(t *testing.T) {
	for _, c := range []struct{ addopts, args, want string }{
		{"@conf/args.txt --cov-config conf/cov.ini", "", "conf/args.txt conf/cov.ini"},
		{"--cov-config=conf/cov.ini", "-o addopts=@conf/args.txt", "conf/args.txt"},
		{"-p ns.plugin -p no:cacheprovider", "-pns.more", "ns/plugin.py ns/more"},
		{"-o 'pythonpath=. lib ..'", "", "lib"},
		{"@conf/missing.txt --ignore lib", "", ""},
	} {
		t.Chdir(tree(t, map[string]string{
			"pytest.ini": "[pytest]\naddopts = " + c.addopts, "t/test_a.py": "",
			"conf/args.txt": "", "conf/cov.ini": "", "ns/plugin.py": "", "ns/more/__init__.py": "", "lib/a.py": "",
		}))
		p := must.Get(new(testFlags).plan([]string{"t"}, strings.Fields(c.args)))(t)
		p.readSettings()
		var got []string
		for _, use := range detect.TakeNamed(&p.Suite, p.namedByOptions()) {
			got = append(got, use.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestWithoutAPathOtherFrameworksPassOverTheConfigurationOfPytest(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"pyproject.toml": "[tool.pytest.ini_options]\ntestpaths = ['t']", "t/test_a.py": ""}))
	for _, framework := range []string{"unittest", "go"} {
		if got, _, err := (&testFlags{framework: framework}).defaultPaths(&app{err: new(strings.Builder), lookup: noEnv}, nil); !slices.Equal(got, []string{"."}) {
			t.Errorf("%s: %q, %v", framework, got, err)
		}
	}
}

func TestWithoutAPathPytestHasItsOwn(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"pytest.ini": "[pytest]\ntestpaths = t checks.py\naddopts = -vx", "none.ini": "", "t/pytest.ini": "", "t/test_a.py": "", "checks.py": ""}))
	var said strings.Builder
	a := &app{err: &said, lookup: noEnv}
	for args, want := range map[string]string{"": "t checks.py", "-o testpaths=t": "t -c pytest.ini -o testpaths=t", "-c none.ini": "", "t/test_a.py": "",
		"--rootdir t": ". --rootdir t", "--rootdir .": "t checks.py --rootdir .",
		"-o testpaths=":                          ". -o testpaths=",
		"-xq t/test_a.py::test_b checks.py -k t": "t/test_a.py::test_b checks.py -x -q -k t", "--doctest-modules t": "t --doctest-modules", "--tb short t": "t --tb short",
		"--ignore t --cov t --data t": "t checks.py --ignore t --cov t --data t", "--own t t/test_a.py": "t checks.py --own t t/test_a.py",
	} {
		f := &testFlags{}
		if got, rest, err := f.defaultPaths(a, strings.Fields(args)); strings.Join(append(got, rest...), " ") != want || (exitCode(err) == exitUsage) != (want == "") || f.framework != "pytest" {
			t.Errorf("%s: %q, %v", args, got, err)
		}
		named := want == "" || strings.HasPrefix(args, "-xq") || strings.HasPrefix(want, "t --")
		if slices.Contains(f.env, "MESH_TEST_NO_PATH=1") == named {
			t.Errorf("%s: workers get %q", args, f.env)
		}
	}
	for options, want := range map[string]string{"-o testpaths=checks.py": "checks.py", "-c none.ini": "."} {
		added := &app{err: &said, lookup: func(name string) (string, bool) { return options, name == addedOptions }}
		if got, _, err := new(testFlags).defaultPaths(added, nil); strings.Join(got, " ") != want {
			t.Errorf("%s=%s: %q, %v", addedOptions, options, got, err)
		}
	}
	if _, _, err := (&testFlags{command: "tool {junit}"}).defaultPaths(a, nil); exitCode(err) != exitUsage || !strings.Contains(err.Error(), "after the --command, or .") {
		t.Errorf("a command without paths: %v", err)
	}
	p := must.Get(new(testFlags).plan([]string{"."}, nil))(t)
	p.readSettings()
	if notePaths(a, &p); !strings.Contains(said.String(), "passes over its testpaths") || p.settings.MaxFail != 1 {
		t.Errorf("%s%+v", &said, p.settings)
	}
}

func noEnv(string) (string, bool) { return "", false }
