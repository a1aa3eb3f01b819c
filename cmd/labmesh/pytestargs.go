package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// optionKind is what becomes of an option of pytest that was given after --. Those that are in no table go to the workers as they are.
type optionKind int

const (
	passed  optionKind = iota // to pytest, which runs each piece of the suite
	located                   // the same, with a path that is to be as seen from the root of the bundle
	ours                      // it is about the whole suite: done here
	spread                    // of pytest-xdist, whose part the mesh does
	refused
)

// pytestOption is an option of pytest. Value says that it has one.
type pytestOption struct {
	kind  optionKind
	value bool
	why   string // of a refusal: what to do instead
}

const (
	noTests     = "it runs no tests: ask pytest itself, here"
	noTerminal  = "there is no terminal on a worker: run that one test here, with pytest"
	noSteps     = "--fail-fast --failed-first begins with what failed last, and stops at the first failure"
	pytestShort = "-x -n -d -f -h -V -k -m -p -c -o -W -r -v -q -s -l" // those that may stand together, as in -xvs
)

var pytestOptions = map[string]pytestOption{
	"-x": {kind: ours}, "--exitfirst": {kind: ours}, "--maxfail": {kind: ours, value: true}, "--collect-only": {kind: ours}, "--co": {kind: ours}, "--collectonly": {kind: ours},
	"--junitxml": {kind: ours, value: true}, "--junit-xml": {kind: ours, value: true}, "--durations": {kind: ours, value: true},

	"-n": {kind: spread, value: true}, "--numprocesses": {kind: spread, value: true}, "--maxprocesses": {kind: spread, value: true}, "--max-worker-restart": {kind: spread, value: true},
	"--dist": {kind: spread, value: true}, "-d": {kind: spread}, "--tx": {kind: spread, value: true}, "--maxschedchunk": {kind: spread, value: true},

	"--ignore": {kind: located, value: true}, "--ignore-glob": {kind: located, value: true}, "--deselect": {kind: located, value: true}, "--confcutdir": {kind: located, value: true},
	"-c": {kind: located, value: true}, "--config-file": {kind: located, value: true}, "--cov-config": {kind: located, value: true}, "--rootdir": {kind: located, value: true},

	"-k": {value: true}, "-m": {value: true}, "-p": {value: true}, "-o": {value: true}, "--override-ini": {value: true}, "-W": {value: true}, "--max-warnings": {value: true}, "-q": {}, "-s": {}, "-l": {},
	"--tb": {value: true}, "--capture": {value: true}, "--color": {value: true}, "--import-mode": {value: true}, "--log-level": {value: true}, "--log-cli-level": {value: true},
	"-r": {kind: ours, value: true}, "-v": {kind: ours}, "--verbose": {kind: ours},

	"--pdb": {refused, false, noTerminal}, "--trace": {refused, false, noTerminal}, "--pdbcls": {refused, true, noTerminal}, "-f": {refused, false, noTerminal}, "--looponfail": {refused, false, noTerminal},
	"--stepwise": {refused, false, noSteps}, "--sw": {refused, false, noSteps}, "--stepwise-skip": {refused, false, noSteps}, "--sw-skip": {refused, false, noSteps},
	"--sw-reset": {kind: ours}, "--stepwise-reset": {kind: ours},
	"--lf": {kind: ours}, "--last-failed": {kind: ours}, "--ff": {kind: ours}, "--failed-first": {kind: ours}, "--nf": {kind: ours}, "--new-first": {kind: ours},
	"--lfnf": {kind: ours, value: true}, "--last-failed-no-failures": {kind: ours, value: true},
	"--setup-only": {refused, false, noTests}, "--setup-plan": {refused, false, noTests}, "--fixtures": {refused, false, noTests}, "--funcargs": {refused, false, noTests}, "--fixtures-per-test": {refused, false, noTests},
	"--markers": {refused, false, noTests}, "--cache-show": {refused, false, noTests}, "--version": {refused, false, noTests}, "-V": {refused, false, noTests}, "--help": {refused, false, noTests}, "-h": {refused, false, noTests},
}

// writingOptions have pytest or a plugin write files.
var writingOptions = strings.Fields(`--log-file --html --alluredir --report-log --json-report --cucumberjson --benchmark-json --benchmark-save --benchmark-autosave
	--mpl-generate-path --mpl-results-path --force-regen --regen-all --store-durations`)

// distUnits are what the values of --dist keep together. Workers say which files a group ties.
var distUnits = map[string]suite.Unit{"loadfile": suite.File, "loadgroup": suite.File, "loadscope": suite.Class}

// pytestValues are the values that pytest takes for options which it does not get, and so cannot refuse.
var pytestValues = map[string]string{
	"-n": `-?\d+|auto|logical`, "--numprocesses": `-?\d+|auto|logical`, "--maxprocesses": `-?\d+`,
	"--dist": "each|load|loadscope|loadfile|loadgroup|worksteal|no", "--lfnf": "all|none", "--last-failed-no-failures": "all|none",
}

// word is an option as it was given, with its value, or anything else.
type word struct {
	name, value string
	valued      bool
	given       []string // the arguments that it was made of
}

// check refuses an option of the table whose value is missing or wrong.
func (w word) check() error {
	o, known := pytestOptions[w.name]
	values := pytestValues[w.name]
	switch {
	case o.value && !w.valued:
		return usagef("%s: it takes a value", w.name)
	case known && o.kind != refused && !o.value && w.valued:
		return usagef("%s: it takes no value", w.name)
	case values != "" && !regexp.MustCompile("^("+values+")$").MatchString(w.value):
		return usagef("%s %s: it takes %s", w.name, w.value, english.OxfordWordSeries(strings.Split(strings.Replace(values, `-?\d+`, "a number", 1), "|"), "or"))
	}
	return nil
}

// takeArgs takes out the arguments after -- that concern the whole suite: for the part that one worker runs they would mean something else.
func takeArgs(a *app, f *testFlags, p *testPlan) error {
	if p.Framework == suiterun.Unittest {
		return f.unittestArgs(p)
	}
	if p.Framework != suiterun.Pytest {
		return nil
	}
	p.readSettings()
	keep, configured := []string{}, p.settings.MaxFail
	f.maxFail = configured
	dist, warnings, junit, processes := p.settings.Dist, p.settings.MaxWarnings, p.settings.JUnit, ""
	forgets := slices.Contains(p.Args, "--cache-clear") // what failed last
	for _, w := range pytestWords(p.Args) {
		if err := w.check(); err != nil {
			return err
		}
		switch w.name {
		case "--dist":
			dist = w.value
		case "--max-warnings":
			warnings = w.value
		case "--junitxml", "--junit-xml":
			junit = w.value
		case "--rootdir":
			if !filepath.IsLocal(p.FromRoot(w.value)) {
				return usagef("--rootdir %s: it is outside of what goes to the workers: --bundle names another root", w.value)
			}
		case "--snapshot-update":
			if f.shards == "" {
				f.shards = "1"
				a.note("labmesh: tests share their files of snapshots, so the suite runs in one piece; --artifact PATTERN brings those back")
			}
		case "-n", "--numprocesses":
			processes = w.value
		}
		if file, is := strings.CutPrefix(w.name, "@"); is {
			detect.TakeFile(&p.Suite, file)
		}
		if slices.Contains(writingOptions, w.name) && len(f.artifacts) == 0 {
			a.note("labmesh: what %s writes stays on the workers, a part for each interpreter: --artifact PATTERN brings it back, and --shards 1 keeps it whole", w.name)
		}
		switch o := pytestOptions[w.name]; o.kind {
		case refused:
			return usagef("%s: %s", w.name, o.why)
		case ours:
			if forgets && (w.name == "--lf" || w.name == "--last-failed") {
				continue
			}
			if err := f.takeOption(w); err != nil {
				return err
			}
			if w.name == "-v" || w.name == "--verbose" { // it also has failures show whole values
				keep = append(keep, "-v")
			}
		case spread: // pytest does not get it
		case located:
			if strings.Contains(w.name, "config") || w.name == "-c" {
				detect.TakeFile(&p.Suite, w.value)
			}
			keep = append(keep, w.name+seam(w.name)+p.FromRoot(w.value))
		default:
			if w.name == "--cov" && w.valued {
				w.given = []string{"--cov=" + p.FromRoot(w.value)}
			}
			keep = append(keep, w.given...)
		}
	}
	if configured > 0 && f.maxFail == configured && !f.failFast {
		a.note("labmesh: by the addopts of pytest the suite stops at %s; -- --maxfail=0 lets it go on", english.Plural(configured, "failure", "failures"))
	}
	if f.failFast = f.failFast || f.maxFail == 1; f.maxFail != 1 && f.maxFail+configured > 0 && max(f.retryFailed, f.retries) == 0 {
		keep = append(keep, fmt.Sprintf("--maxfail=%d", f.maxFail)) // no part of the suite has more failures than all of it may
	}
	if processes != "" {
		f.env = append(slices.Clone(f.env), testProcesses+"="+processes)
		a.note("labmesh: also with -n %s the suite runs on all slots of the workers; --shards N bounds how many at the same time", processes)
	}
	f.together = orElse(f.together, string(distUnits[dist]))
	if most, _ := strconv.Atoi(warnings); most > 0 && f.shards == "" { // pytest refuses what is no number
		f.shards = "1"
		a.note("labmesh: pytest is to count warnings up to %d, so the suite runs in one piece; with --shards N each piece may have that many", most)
	}
	p.Args = keep
	return f.junitOfPytest(junit)
}

// junitOfPytest has the report written that pytest is asked for, unless --junit names another. Like pytest it makes the directory.
func (f *testFlags) junitOfPytest(file string) error {
	if file == "" || f.junit != "" {
		return nil
	}
	if err := (*reportFile)(&f.junit).Set(file); err != nil {
		return usagef("--junitxml %s: %w", file, err)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return usagef("--junitxml %s: %w", file, err)
	}
	return nil
}

// readSettings reads the configuration of pytest that its arguments name, or that it finds.
func (p *testPlan) readSettings() {
	file, overrides := pytestConfig(p.Args)
	if file != "" {
		file = p.FromRoot(file)
	}
	p.settings = p.Settings(file, overrides)
}

// pytestConfig is what arguments have after -c and -o.
func pytestConfig(args []string) (file string, overrides []string) {
	for _, w := range pytestWords(args) {
		switch w.name {
		case "-c", "--config-file":
			file = w.value
		case "-o", "--override-ini":
			overrides = append(overrides, w.value)
		}
	}
	return file, overrides
}

// unittestArgs is takeArgs for unittest.
func (f *testFlags) unittestArgs(p *testPlan) error {
	keep := []string{}
	for _, w := range pytestWords(p.Args) {
		switch w.name {
		case "-f", "--failfast":
			f.failFast = true
		case "--durations":
			if err := f.takeOption(w); err != nil {
				return err
			}
		case "-s", "--start-directory", "-t", "--top-level-directory":
			return usagef("%s: the directory with the tests stands before --, and --env PYTHONPATH=DIRS says where else Python finds modules", w.name)
		default:
			keep = append(keep, w.given...)
		}
	}
	for i, arg := range keep {
		if !strings.HasPrefix(arg, "-") && arg != "discover" && (i == 0 || !unittestValued.MatchString(keep[i-1])) {
			return usagef("%s: tests stand before --, and options of unittest after it", arg)
		}
	}
	p.Args = keep
	return nil
}

// unittestValued is an option of unittest whose value is the next argument. It may follow others, or be cut short.
var unittestValued = regexp.MustCompile(`^(-[bcfqv]*[kp]|--p\w*)$`)

// seam is what stands between an option and its value in one argument.
func seam(name string) string {
	if strings.HasPrefix(name, "--") {
		return "="
	}
	return ""
}

// takeOption does for the whole suite what an option of pytest asks for.
func (f *testFlags) takeOption(w word) error {
	number := func(to *int) error {
		n, err := strconv.Atoi(w.value)
		if err != nil || n < 0 {
			return usagef("%s %s: it takes a number", w.name, w.value)
		}
		*to = n
		return nil
	}
	switch w.name {
	case "-x", "--exitfirst", "--sw-reset", "--stepwise-reset":
		f.maxFail = 1
	case "--maxfail":
		return number(&f.maxFail)
	case "--collect-only", "--collectonly", "--co":
		f.collectOnly = true
	case "--durations":
		if w.value == "0" {
			w.value = strconv.Itoa(math.MaxInt) // all
		}
		return number(&f.durations)
	case "--lf", "--last-failed":
		f.choice.LastFailed = true
	case "--ff", "--failed-first":
		f.choice.FailedFirst = true
	case "--nf", "--new-first":
		f.choice.NewFirst = true
	case "--lfnf", "--last-failed-no-failures":
		f.choice.OrNone = w.value == "none"
	case "-v", "--verbose":
		return f.shown.Set("A")
	case "-r":
		for _, letter := range w.value {
			_ = f.shown.Set(string(letter)) // pytest has letters for what is no verdict
		}
	}
	return nil
}

// pytestWords reads arguments as pytest does: -xvs is -x -v -s, and -n4 is -n 4.
func pytestWords(args []string) (words []word) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		w := word{name: arg, given: args[i : i+1]}
		if strings.HasPrefix(arg, "--") {
			w.name, w.value, w.valued = strings.Cut(arg, "=")
		} else if len(arg) > 2 && arg[0] == '-' && slices.Contains(strings.Fields(pytestShort), arg[:2]) {
			if w.name = arg[:2]; pytestOptions[w.name].value {
				w.value, w.valued = strings.TrimPrefix(arg[2:], "="), true
			} else {
				w.given = []string{w.name}
				args = slices.Concat(args[:i+1], []string{"-" + arg[2:]}, args[i+1:])
			}
		}
		if !w.valued && i+1 < len(args) && (pytestOptions[w.name].value || w.name == "--cov" && !strings.HasPrefix(args[i+1], "-")) {
			w.value, w.valued, w.given = args[i+1], true, args[i:i+2]
			i++
		}
		words = append(words, w)
	}
	return words
}

// listSuite prints what was collected, and runs nothing.
func listSuite(a *app, f *testFlags, rep *suiterun.Report) error {
	if a.json {
		return a.printJSON(suiteJSON(rep))
	}
	b := page{a: a, rep: rep, hints: newHinter(&f.ship, nil)}
	b.uncollected(suite.Uncollected(rep.Errors))
	skipped := 0
	for _, r := range rep.Results {
		if r.Case.Skipped == "" {
			fmt.Fprintln(&b, printable(r.Case.ID))
		} else {
			skipped++
		}
	}
	fmt.Fprintf(&b, "%d tests collected", len(rep.Results)-skipped)
	if skipped > 0 {
		fmt.Fprintf(&b, ", %d skipped", skipped)
	}
	if len(rep.Errors) > 0 {
		fmt.Fprintf(&b, ", %d not collected", len(rep.Errors))
	}
	if rep.Counts.Deselected > 0 {
		fmt.Fprintf(&b, ", %d deselected", rep.Counts.Deselected)
	}
	_, err := fmt.Fprintln(a.out, b.String())
	return err
}

// listVerdict is how a run ends that only collects.
func listVerdict(rep *suiterun.Report, p testPlan) error {
	switch {
	case len(rep.Errors) > 0:
		return exitError{exitFailed, ""}
	case rep.Counts.Total == 0:
		return suiteVerdict(rep, p, nil)
	}
	return nil
}
