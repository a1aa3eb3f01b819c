package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// commandLabel is the framework in the records of a command.
const commandLabel = "junit"

// commandRun is one run of the command of a chunk.
type commandRun struct {
	*chunk
	out     commandOutput
	files   []string
	report  string
	place   string             // where it runs; "" for the work directory
	kept    string             // the name that the report is kept by
	name    string             // of the program
	late    string             // why it was ended, "" where it was not
	cut     bool               // it was stopped from here: a failure in its report may be of that
	outside bool               // its report has what failed outside of tests
	well    bool               // it has ended with 0
	none    bool               // see [commandRun.foundNone]
	bad     int                // verdicts before it
	names   map[[2]string]int  // how many cases had one, by file and name
	seconds map[string]float64 // that its cases took, by file
}

// command runs a chunk of a suite of any program that writes JUnit XML.
func (c *chunk) command(ctx context.Context) (o labmesh.Outcome, err error) {
	c.label = commandLabel
	c.conf.Files = unique(c.conf.Files)
	var place string
	if slices.ContainsFunc(c.conf.Command, namesCache) {
		var leave func()
		place, leave = c.a.Place()
		c.dir.knownAs(place)
		defer func() {
			if !errors.Is(err, process.ErrDetached) {
				leave()
			}
		}()
	}
	if !eachAlone(c.conf.Command) {
		return c.commandOn(ctx, place, c.conf.Files, junitName)
	}
	o = c.outcome(ctx)
	for i, f := range c.conf.Files {
		if o, err = c.commandOn(ctx, place, []string{f}, fmt.Sprintf("%d-%s", i+1, junitName)); err != nil || ctx.Err() != nil || c.halted {
			return o, err
		}
	}
	return o, nil
}

// namesCache reports whether a word of a command speaks of a cache. Jest and others key theirs by the path of the project.
func namesCache(word string) bool { return strings.Contains(strings.ToLower(word), "cache") }

// commandOn runs the command on some of the chunk's files, with a report of this name.
func (c *chunk) commandOn(ctx context.Context, place string, files []string, report string) (labmesh.Outcome, error) {
	for name := report; ; name = "again-" + name {
		r := commandRun{chunk: c, names: map[[2]string]int{}, seconds: map[string]float64{}, files: files, place: place, report: c.file(name), kept: report, bad: c.badCases()}
		if !c.await(ctx, name, nil) {
			return r.unfinished(ctx), nil
		}
		o, err := r.run(ctx)
		if c.turn.end(); err != nil || !c.clashed() || ctx.Err() != nil {
			return o, err
		}
	}
}

// begins is where the output of a run begins in the log. An earlier life of this worker may have begun it.
func (c *chunk) begins(report string) (at [2]int64, err error) {
	file := c.file(report + ".from")
	if f, err := c.a.OpenShared(file, os.O_RDONLY); err == nil {
		defer f.Close()
		if _, err := fmt.Fscan(f, &at[0], &at[1]); err == nil {
			return at, nil
		}
	}
	at = [2]int64{c.a.Output.Size(output.Stdout), c.a.Output.Size(output.Stderr)}
	return at, c.appendLine(file, fmt.Append(nil, at[0], at[1]))
}

func (c *commandRun) run(ctx context.Context) (labmesh.Outcome, error) {
	at, err := c.begins(filepath.Base(c.report))
	if err != nil {
		return labmesh.Outcome{}, err
	}
	c.out = commandOutput{of: c.a.Output, from: map[output.Stream]int64{output.Stdout: at[0], output.Stderr: at[1]}}
	args := expand(c.conf.Command, c.files, c.report)
	c.name = args[0]
	began := time.Now()
	exit, err := c.within(ctx, caseTimeout(&c.conf)*time.Duration(max(len(c.files), 1)), worker.Program{Name: args[0], Args: args[1:], Dir: c.place})
	switch why := c.notBegun(exit, err); {
	case why != "" && c.amongOthers && c.verdicts() == 0:
		c.halted = true
		return labmesh.Outcome{Cause: labmesh.CauseProgram, Error: why}, nil
	case why != "" && (err == nil || c.conf.Suite != "" && c.name != c.conf.Command[0]): // the next file may be a program that runs
		c.blame(verdict{verdict: labmesh.TestError, message: why}, nil)
		return c.outcome(ctx), nil
	case err != nil:
		return labmesh.Outcome{}, err
	}
	if _, _, stopped := worker.Stopped(ctx); stopped && exit.Stopped {
		return c.stopped(ctx), nil
	}
	if c.portWasTaken(exit) {
		return c.unfinished(ctx), nil
	}
	c.well = exit.Code == 0 && exit.Signal == 0 && !exit.Stopped
	c.none = c.foundNone(exit)
	seen, err := c.readReport(c.out.endOf(output.Stdout, printedMax))
	if c.judge(exit, seen, err); err == nil {
		c.took(time.Since(began).Seconds())
	}
	return c.outcome(ctx), nil
}

// called is the program in words for the user, who has not typed the shell that reads a line.
func (c *commandRun) called() string {
	if c.name == "sh" && slices.Contains(c.conf.Command, "-c") {
		return "the command"
	}
	return c.name
}

// notBegun is why the command, or a program that it calls, could not start; "" where it did.
func (c *commandRun) notBegun(exit process.Exit, err error) string {
	const cannotRun, notFound = 126, 127 // exit codes of shells, and of the loader
	if err != nil && c.m.NoProgram(err) {
		return err.Error()
	}
	if report, none := os.Lstat(c.report); err != nil || exit.Code != cannotRun && exit.Code != notFound || none == nil && (report.Size() > 0 || report.IsDir()) {
		return ""
	}
	reason := cannotStart.FindString(c.out.lastWords())
	if reason == "" {
		return ""
	}
	return fmt.Sprintf("%s\n%s ended with %s%s", reason, c.called(), ending(exit, nil), c.out.saidLast())
}

// portWasTaken reports whether the run failed for a port that another program of the suite may have had.
func (c *commandRun) portWasTaken(exit process.Exit) bool {
	err := readReports(c.report, func(t junit.Result) { c.clashes(verdict{verdict: t.Verdict, message: t.Message}) })
	if err != nil || exit.Code != 0 || exit.Signal != 0 {
		c.clashes(verdict{verdict: labmesh.TestError})
	}
	return c.clashed()
}

// stopped is the outcome of a command that was not let run to its end.
func (c *commandRun) stopped(ctx context.Context) labmesh.Outcome {
	c.cut = true
	_, _ = c.readReport("") // there may be some already
	return c.unfinished(ctx)
}

// unfinished is the outcome of a chunk whose command has not run to its end.
func (c *commandRun) unfinished(ctx context.Context) labmesh.Outcome {
	o := c.outcome(ctx)
	cause, message, _ := worker.Stopped(ctx)
	o.OK, o.Cause, o.Error = false, cause, message
	return o
}

// keepReport puts the report among the files to keep, and says where it is there.
func (c *commandRun) keepReport() (string, error) {
	kept := filepath.Join(c.a.Keep(), c.kept)
	if info, err := os.Lstat(c.report); err == nil && (info.Mode().IsRegular() || info.IsDir()) { // else it was moved, as by an earlier life of this worker
		return kept, errors.Join(os.MkdirAll(c.a.Keep(), 0o700), os.Rename(c.report, kept))
	}
	return kept, nil
}

// readReport keeps a report, records its test cases and
// returns the files that they are of. What the run has printed fills the gaps in the reports of Node, Deno and Meson.
func (c *commandRun) readReport(printed string) (seen map[string]bool, err error) {
	seen = map[string]bool{}
	kept, err := c.keepReport()
	if err != nil {
		return seen, err
	}
	log, hide := span(output.Stdout, c.out.from[output.Stdout], c.a.Output.Size(output.Stdout)), output.NewRedactor(c.a.Secrets)
	take := func(t junit.Result) {
		v := c.caseOf(t)
		switch why := t.Why(hide.String); {
		case why != "":
			v.message = why + "\n" + v.message
		case v.verdict.Bad() && v.message == "":
			v.message = c.out.mentions(t.Name)
		case v.verdict.Bad() && onlyAType.MatchString(v.message):
			v.message = cmp.Or(c.out.printedOf(t.Name), v.message)
		case v.verdict.Bad() && len(c.files) == 1 && strings.HasPrefix(v.message, perlEnded):
			v.message = strings.TrimSpace(c.out.perlDied() + "\n" + v.message)
		case v.verdict.Bad() && v.name == "" && strings.HasPrefix(v.message, nodeFileFailed):
			v.message = strings.TrimSpace(c.out.fileSays(t) + "\n" + v.message)
		}
		if c.none {
			v.message = strings.TrimSpace(v.message + "\n" + junit.NoneChosen)
		}
		v.name = c.numbered(v.file, v.name)
		v.log = log
		seen[v.file] = true
		c.seconds[v.file] += min(max(v.seconds, 0), silentMax.Seconds())
		if !c.cut || !v.verdict.Bad() {
			c.record(v)
		}
	}
	meson, deno := readMeson(printed), readDeno(printed)
	if c.well {
		printed = "" // what reads like a failure there is none
	}
	node, ctest, late := readNode(printed), readCTest(printed), c.lateErrors(printed)
	err = readReports(kept, func(t junit.Result) {
		if deno.outdated(t) {
			return
		}
		if t.AfterSkip && c.well {
			t.Verdict, t.Message = labmesh.TestSkipped, "it has failed after t.skip(), which Node passes over: "+t.Message
		}
		ctest.take(&t)
		if meson.take(&t); t.Verdict.Bad() {
			c.outside = c.outside || standsForOutside(t)
			late = slices.DeleteFunc(late, func(l junit.Result) bool { return l.Name == c.dir.fromRoot(t.Name) })
			if cause := node.take(t); cause != "" {
				t.Message = cause + "\n" + nodeCancelled
			}
		}
		take(t)
	})
	if err == nil {
		for _, t := range meson.unreported() {
			c.outside = true // its output has that of the test
			take(t)
		}
		for _, t := range slices.Concat(node.unreported(), late, denoFailures(printed)) {
			take(t)
		}
	}
	return seen, err
}

// caseOf says which file of the run a test case belongs to.
func (c *commandRun) caseOf(t junit.Result) verdict {
	t.Class, t.Name = c.dir.fromRoot(t.Class), c.dir.fromRoot(t.Name)
	v := verdict{file: c.fileOf(t), name: t.Name, verdict: t.Verdict, seconds: t.Seconds, message: t.Message, properties: t.Properties}
	for i, p := range v.properties {
		if p.Name == junit.Attachment {
			v.properties[i].Value = junit.Text(c.attached(string(p.Value)))
		}
	}
	switch {
	case t.Class == "test" && slices.Contains(c.files, t.Name): // a file as a whole, as Node has it
		v.file, v.name = t.Name, ""
	case t.Class != "" && t.Class != v.file && t.Class != t.Name:
		v.name = t.Class + "::" + t.Name
	}
	return v
}

// attached is a file that a report attaches, as seen from the root where it is below that. Tools name it from there, or from the report.
func (c *commandRun) attached(name string) string {
	for _, from := range []string{"", filepath.Dir(c.report), c.report} {
		rel := c.dir.fromRoot(filepath.Join(from, name))
		if _, err := os.Lstat(filepath.Join(c.dir.path, rel)); err == nil && filepath.IsLocal(rel) {
			return filepath.ToSlash(rel)
		}
	}
	return name
}

// numbered tells cases apart that have one name in a report, as those of one test with several parameters or in several
// browsers do: they are not tries of one case. The second is name[2].
func (c *commandRun) numbered(file, name string) string {
	at := [2]string{file, name}
	if c.names[at]++; c.names[at] > 1 {
		return c.numbered(file, fmt.Sprintf("%s[%d]", name, c.names[at])) // another case may be called so
	}
	return name
}

func (c *commandRun) fileOf(t junit.Result) string {
	name := filepath.ToSlash(c.dir.fromRoot(t.File))
	if filepath.IsAbs(name) {
		if rel, err := filepath.Rel(c.a.Work(), name); err == nil {
			name = rel
		}
	}
	name = strings.TrimPrefix(name, "./")
	for _, f := range c.files {
		if name == f || name == strings.TrimPrefix(f, "./") {
			return f
		}
	}
	switch {
	case len(c.files) == 1 && (eachAlone(c.conf.Command) || !c.conf.Others && !isCalled(c.files[0], t.Class)): // else it would be called otherwise among more files
		return c.files[0]
	case name != "":
		return name
	}
	return cmp.Or(t.Class, c.dir.fromRoot(t.Suite))
}

// isCalled reports whether the class of a case is its file, as Deno and Bats have it.
func isCalled(file, class string) bool { return class == "./"+file || class == filepath.Base(file) }
