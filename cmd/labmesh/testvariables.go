package main

import (
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/runner"
	suiterun "github.com/labmesh/labmesh/suite/run"
	"github.com/labmesh/labmesh/worker/environment"
)

var (
	// ofMachine matches variables of which each machine, shell or run has its own, besides those that tasks have from their node.
	ofMachine    = regexp.MustCompile(`^((OLD)?PWD|TE?MP(DIR)?|TERM|SHLVL|HOSTNAME|LANGUAGE|COLUMNS|LINES|(XDG|LC|SSH|LABMESH|PYTEST_XDIST)_.*|PYTEST_(ADDOPTS|CURRENT_TEST|VERSION))$`)
	variableWord = regexp.MustCompile(`\b[A-Z][A-Z0-9_]{2,}\b`)
	secretName   = regexp.MustCompile(`TOKEN|SECRET|PASSW|KEY$`)

	switchName  = regexp.MustCompile(`^((RUN|SKIP)_\w+|(\w+_)?(TEST(S|ING)?|X?SLOW)(_\w+)?)$`)
	switchValue = regexp.MustCompile(`^(?i:[01]|true|false|yes|no|on|off)$`)
)

// switches are the variables here that seem to turn tests on or off, as RUN_SLOW=1 does. Often a library reads them, and no file of
// the project has their name. Such a value is no secret, and means the same on all machines.
func switches(a *app) (names []string) {
	for _, v := range a.environ() {
		name, _, _ := strings.Cut(v, "=")
		if switchName.MatchString(name) && switchValue.MatchString(a.getenv(name)) && !ofMachine.MatchString(name) && !strings.HasPrefix(name, "MESH_TEST_") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// staysHere reports whether a variable is set here, and the tasks of a suite do not get it.
func staysHere(a *app, task *labmesh.Spec, name string) bool {
	_, sent := task.Env[name]
	if sent || a.getenv(name) == "" || ofMachine.MatchString(name) || slices.Contains(task.Secrets, name) {
		return false
	}
	return !slices.Contains(runner.Environ([]string{name + "="}), name+"=") && !byConda(task, name)
}

// byConda reports whether tasks get a variable with the active environment of conda.
func byConda(task *labmesh.Spec, name string) bool {
	return strings.Contains(task.Env[environment.CondaVariable], `"`+name+`":`)
}

// bringVariable says how tasks get such a variable. It never shows the value.
func bringVariable(name string) string {
	if secretName.MatchString(name) {
		return name + " is set here and was not sent: labmesh secret set " + name + ", then --secret " + name
	}
	return name + " is set here and was not sent: --env " + name
}

// noteTools names variables that choose or set up a tool here and do not go along: a worker may lack that, or they may hold a password.
func (r *testRun) noteTools(task *labmesh.Spec) {
	names := "LD_PRELOAD PYTHON_GIL XLA_FLAGS"
	switch r.p.Framework {
	case suiterun.Go:
		names = "LD_PRELOAD GOOS GOTOOLCHAIN CC"
	case suiterun.Command:
		names += " CFLAGS CXXFLAGS JAVA_TOOL_OPTIONS MAVEN_ARGS ROBOT_OPTIONS RUBYOPT PERL5OPT"
	}
	for name := range strings.FieldsSeq(names) {
		_, sent := task.Env[name]
		if !sent && !byConda(task, name) && !slices.Contains([]string{"", "auto", "local", "gcc", "cc", runtime.GOOS}, r.a.getenv(name)) {
			r.a.note("labmesh: tests may end otherwise than here: %s", bringVariable(name))
		}
	}
}

// noteUnspread says how each interpreter gets a name, where the suite may call its database by one and has no -n.
func (r *testRun) noteUnspread(read []detect.Use) {
	at := slices.IndexFunc(read, func(v detect.Use) bool { return v.Name == "PYTEST_XDIST_WORKER" })
	if at >= 0 && r.p.Framework == suiterun.Pytest && !r.f.gives(testProcesses) && !r.p.settings.Spreads && r.f.shards != "1" {
		r.a.note("labmesh: %s reads %s, and tests run at the same time without it: -- -n auto gives each interpreter its own", printable(read[at].File), read[at].Name)
	}
}
