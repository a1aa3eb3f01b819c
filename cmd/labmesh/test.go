package main

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Defaults and limits of `labmesh test`.
const (
	quarantineDefault  = ".labmesh-quarantine"
	quarantineBytesMax = 4 << 20
	testPatience       = 2 * time.Minute // with a node that restarts
	lostAfter          = 5 * time.Second // without its node, it says so
)

// testFlags are the flags of `labmesh test`.
type testFlags struct {
	taskFlags
	jobFlags
	framework, command        string
	keywords                  []string
	retryFailed               int
	failFast, collectOnly     bool
	maxFail                   int // failures, 0 for any number
	shards, quarantine, junit string
	durations                 int
	together                  string
	artifactsDir              string
	shown                     shownFlag
	choice                    choiceFlags
	told                      summaryFlags
	began                     time.Time // when the command did
}

func newTestCommand(a *app) *cobra.Command {
	f := &testFlags{}
	cmd := &cobra.Command{
		Use:   "test [flags] PATH… [-- ARGS…]",
		Short: "Run a suite of tests on all workers that fit, and sum up what failed",
		Long: `Run the tests of PATHs spread over all workers that fit: pytest, unittest or go test,
or with --command anything that writes JUnit XML. The git work tree that holds the
PATHs goes along (without what git ignores and .labmeshignore names; outside git the
PATHs do, with the sources of their project), so a worker needs the interpreter and what
the tests import from elsewhere.

One worker collects the tests. Then each gets as many as it will do in its share of
the time that is left, long ones first, so that all finish together: how long a test
takes is known from earlier runs. What a lost worker had not finished is run by
another; a test that crashes its interpreter is named, and the others go on.

A node of the mesh runs the suite, and another takes it up when that one is lost. Ctrl-C
cancels it; when the terminal is closed it goes on, as it does with --detach, and
--follow shows its end, from any machine.

PATH is a file, a directory, or one test as in tests/test_a.py::test_b. ARGS after --
go to the framework. A PATH that is a program and no test of these kinds is run as
one task, whose exit code is the verdict; the workers must see it at the same path.
Without a PATH it runs what pytest does without one, where this directory configures pytest;
else, within a Python project or a Go module, all below this directory.

Exit code: 0 all passed, also on a later try (flaky) or in quarantine; 1 some failed
or could not be collected; 2 no tests, or bad usage; 3 no node; 130 interrupted.`,
		Example: `  labmesh test tests/
  labmesh test tests -k "not slow" --retry-failed 2 --junit report.xml
  labmesh test tests/test_model.py::test_loss --timeout 30s --hardware cuda
  labmesh test ./pkg/... --fail-fast -- -race
  labmesh test tests --changed --fail-fast
  labmesh test tests --last-failed
  labmesh test tests --artifact 'screenshots/**' --artifact '*.log'
  labmesh test --follow "$(labmesh test --detach tests)"
  labmesh test --command 'mytool --junit {junit} {files}' checks/*.x
  labmesh test --command '{file} --gtest_output=xml:{junit}' build/*_test`,
		Args: func(cmd *cobra.Command, words []string) error {
			if f.follow != "" {
				return args(cobra.NoArgs, "--follow takes a suite, and no test files")(cmd, words)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, words []string) error {
			if err := f.checkJob(); err != nil {
				return err
			}
			f.began = time.Now()
			a.escapeCommands()
			ctx, stop := untilGone(cmd.Context())
			defer stop()
			cmd.SetContext(ctx)
			if f.follow != "" {
				return takeUpSuite(ctx, a, f, f.follow)
			}
			paths, rest := words, []string(nil)
			if n := cmd.ArgsLenAtDash(); n >= 0 {
				paths, rest = words[:n], words[n:]
			}
			return testPaths(cmd.Context(), a, f, paths, rest)
		},
	}
	flags := cmd.Flags()
	f.bind(flags)
	flags.Lookup("timeout").Usage = "end a test that runs longer, and go on with the others (default never)"
	flags.Lookup("retries").Usage = "the same as --retry-failed; of a program: run it again this often"
	flags.IntVar(&f.retryFailed, "retry-failed", 0, "try tests that failed again this often, alone, the last time on another worker; one that passes then is flaky")
	flags.BoolVar(&f.failFast, "fail-fast", false, "stop at the first test that failed")
	flags.StringArrayVarP(&f.keywords, "keyword", "k", nil, "only tests that match this `EXPRESSION` of the framework (pytest -k, unittest -k, go -run)")
	f.choice.bind(flags)
	flags.StringVar(&f.shards, "shards", "", "`N`: at most so many pieces at the same time; I/N: only part I of N, e.g. 2/5")
	flags.StringVar(&f.framework, "framework", "", "pytest, unittest or go (default by what is in the files)")
	flags.StringVar(&f.command, "command", "", "run files by this `COMMAND`, with {files} where their names go, or {file} to run it for each alone, and {junit} where it writes its results")
	flags.StringVar(&f.quarantine, "quarantine", "", "`FILE` of tests whose failures are shown and not counted (default "+quarantineDefault+" if it is there)")
	flags.StringVar(&f.bundle, "bundle", "", "`DIRECTORY` that goes to the workers (default the git work tree that holds the PATHs, else the PATHs)")
	f.ship.bind(flags)
	flags.StringVar(&f.together, "together", "", "tests of one `UNIT`, class or file, build on each other: one worker runs them, in their order")
	flags.Var((*reportFile)(&f.junit), "junit", "write the results to this `FILE` as JUnit XML")
	f.told.bind(flags)
	flags.StringArrayVar(&f.artifacts, "artifact", nil, "bring back the files that tests write and that match this `PATTERN`, as in .gitignore, e.g. '*.png' or 'out/**' (repeatable)")
	flags.StringVar(&f.artifactsDir, "artifacts-dir", "", "put them into this `DIRECTORY` (default where the tests wrote them, in the directory that went to the workers)")
	flags.VarP(&f.shown, "show", "r", "list at the end, with their reasons, `WHAT` is not listed else: skipped, xfailed, xpassed, passed, warnings, or pytest's letters for them, as in -rsx")
	flags.IntVar(&f.durations, "durations", 0, "show the `N` slowest tests")
	f.bindJob(flags)
	cmd.SetFlagErrorFunc(testFlagError)
	return cmd
}

// testFlagError says where the flags of a framework go. Go's -race and -run look like a bad value of -r.
func testFlagError(cmd *cobra.Command, err error) error {
	missing, unknown := errors.AsType[*pflag.NotExistError](err)
	wrong, valued := errors.AsType[*pflag.InvalidValueError](err)
	err, example := cmd.Root().FlagErrorFunc()(cmd, err), "./... -- -race"
	switch {
	case unknown && missing.GetSpecifiedShortnames() == "":
		example = ". -- --" + missing.GetSpecifiedName()
	case unknown && len(missing.GetSpecifiedShortnames()) == 1:
		example = ". -- -" + missing.GetSpecifiedName()
	case !unknown && (!valued || wrong.GetFlag().Shorthand != "r"):
		return err
	}
	return fmt.Errorf("%w; flags of the framework follow --, as in labmesh test %s", err, example)
}

// testPaths runs what paths are: a suite, or programs.
func testPaths(ctx context.Context, a *app, f *testFlags, paths, rest []string) (err error) {
	if len(paths) == 0 {
		if paths, rest, err = f.defaultPaths(a, rest); err != nil {
			return err
		}
	}
	if err := writable(f.junit); err != nil {
		return err
	}
	if f.collectOnly && f.outlives() {
		return usagef("--collect-only lists tests here: leave out --detach, --key, --resume and --on-signal")
	}
	if f.artifactsDir != "" && len(f.artifacts) == 0 {
		return usagef("--artifacts-dir %s: say with --artifact which files are to come back, e.g. --artifact '*.png'", f.artifactsDir)
	}
	p, err := f.plan(paths, rest)
	if err != nil {
		return err
	}
	if p.Programs {
		return testPrograms(ctx, a, f, paths, rest)
	}
	if p.Framework == suiterun.Go {
		if err := f.goArgs(a, &p); err != nil {
			return err
		}
	}
	notePaths(a, &p)
	if err := asHere(a, f, &p); err != nil {
		return err
	}
	if err := takeArgs(a, f, &p); err != nil {
		return err
	}
	cfg, err := suiteConfig(a, f, p)
	if err != nil {
		return err
	}
	c, err := a.patientClient(testPatience)
	if err != nil {
		return err
	}
	defer c.Close()
	return (&testRun{a: a, c: c, f: f, p: p}).run(ctx, cfg)
}

// testPrograms runs each path as a task of its own.
func testPrograms(ctx context.Context, a *app, f *testFlags, paths, rest []string) error {
	if f.resume != "" || f.onSignal == signalDetaches {
		return usagef("--resume and --on-signal detach are for suites, and %s is run as a program: name its --framework or a --command", paths[0])
	}
	f.retries = max(f.retries, f.retryFailed)
	specs, err := f.tests(paths, rest, a.lookup)
	if err != nil {
		return err
	}
	c, err := a.client()
	if err != nil {
		return err
	}
	defer c.Close()
	return runTests(ctx, a, c, specs, f)
}

// suiteConfig is how to run a suite, without its bundle.
func suiteConfig(a *app, f *testFlags, p testPlan) (cfg suiterun.Config, err error) {
	id := uuid.New()
	cfg = suiterun.Config{
		ID: hex.EncodeToString(id[:5]), Name: orElse(f.name, p.Name),
		Tests:       suiterun.Tests{Framework: p.Framework, Paths: p.Paths, Files: p.Files, Select: p.Choose, Args: p.Args, Command: p.Command, TestFiles: p.Counted},
		CaseTimeout: f.timeout, Retries: max(f.retryFailed, f.retries), FailFast: f.failFast, MaxFail: f.maxFail, CollectOnly: f.collectOnly, Note: a.note, Patience: testPatience,
	}
	if cfg.Retries < 0 || f.timeout < 0 || f.durations < 0 {
		return cfg, usagef("--retry-failed, --timeout and --durations: they are 0 or more")
	}
	if cfg.Together = suite.Unit(f.together); f.together != "" && cfg.Together != suite.Class && cfg.Together != suite.File {
		return cfg, usagef("--together %s: it is class or file", f.together)
	}
	if cfg.Shards, err = suite.ParseShards(f.shards); err != nil {
		return cfg, usagef("--shards: %w", err)
	}
	if cfg.Quarantine, err = readQuarantine(a, f.quarantine, p.Root); err != nil {
		return cfg, err
	}
	if cfg.Choice, err = f.choice.choice(a, &p); err != nil {
		return cfg, err
	}
	task := f.taskFlags
	task.bundle = p.Root // which --requirements names files of
	task.timeout, task.retries, task.backoff, task.name = 0, 0, 0, ""
	probe := map[string]any{"framework": "pytest", "collect": true, "args": slices.Concat(cfg.Select, cfg.Args, cfg.Command)} // the tasks have configs of their own
	task.artifacts = f.wanted(&p)
	if cfg.Task, err = task.spec(labmesh.Test, probe, a.lookup); err != nil {
		return cfg, err
	}
	if n := cfg.Task.Requirements.Nodes; n > 1 {
		return cfg, usagef("--nodes %d: each test of a suite runs on one worker; --shards %[1]d bounds how many run at a time", n)
	}
	cfg.Outputs = len(f.artifacts) > 0 || p.covers() || p.goCovers()
	return cfg, nil
}

// testPlan is what `labmesh test` runs.
type testPlan struct {
	detect.Suite
	followed bool            // it was submitted by another command
	foreign  bool            // and with another key
	settings detect.Settings // of pytest
	appended bool            // its command ends with arguments that came after --
	setUps   []string        // files that were named, and are in its command instead
	hooked   string          // see [detect.SetUps]
}

// plan finds out what is to be run, and how.
func (f *testFlags) plan(words, rest []string) (p testPlan, err error) {
	if f.bundle == "" {
		words = followLink(words)
	}
	ask := detect.Ask{Words: words, Args: rest, Framework: f.framework, Keywords: f.keywords, Bundle: f.bundle}
	if f.command != "" {
		if ask.Command, err = commandWords(f.command, rest); err != nil {
			return p, err
		}
		p.appended = len(rest) > 0
		if cmp.Or(f.keywords...) != "" {
			return p, usagef("-k: a --command chooses its tests itself: put it in there")
		}
	}
	if p.Suite, err = detect.Find(ask); err != nil {
		return p, err
	}
	p.shareSetUps()
	return p, nil
}
