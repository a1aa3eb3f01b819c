package suite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/locale"
	"github.com/labmesh/labmesh/internal/wildcard"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Machine is where chunks run.
type Machine interface {
	// Launch runs p for a, in a's work directory, and waits for it.
	Launch(ctx context.Context, a worker.Attempt, p worker.Program) (process.Exit, error)
	// NoProgram reports whether an error of Launch says that the program is not here, or cannot run here.
	NoProgram(err error) bool
	// Python is a Python interpreter, with pytest if that is asked for.
	Python(ctx context.Context, pytest bool) (string, error)
	// Compiled is what chunks leave to one another; always the same.
	Compiled() *Compiled
	// Turns knows the programs that run here; always the same.
	Turns() *Turns
	// Deaths knows where programs have crashed or hung here; always the same.
	Deaths() *Deaths
}

// Names of files. What interpreters read and write is in the attempt's directory
// for temporary files, which every sandbox lets them use.
const (
	ownDir        = "labmesh-suite" // in the one for temporary files: plans, events and plugins
	collectedName = "collected.jsonl"
	junitName     = "junit.xml"
	anchorName    = ".labmesh" // in TMPDIR, which os.removedirs and rmdir -p would remove when it is empty
)

// grace is how long an interpreter that is to be killed has to end by itself.
const grace = time.Second

// chunk is one chunk under way.
type chunk struct {
	m    Machine
	a    worker.Attempt
	conf Config
	dir  workDir

	amongOthers bool // other workers do what this one cannot

	label      string // of the framework, in test cases
	quarantine map[string]bool
	ended      map[string]bool // cases of the config that have a verdict
	counts     map[labmesh.TestVerdict]int
	bad        int // verdicts that make the chunk fail
	halted     bool
	released   map[string]bool // cases that were given back
	absent     []string        // cases that no interpreter here knows by their names
	starts     starts          // of Go packages, or of files and classes
	shared     float64         // seconds that fixtures of the session took in an interpreter
	turn       *turn           // of the program at hand
	deaths     *tryDeaths
	remarks
}

// remarks are what the result of a chunk says besides verdicts.
type remarks struct {
	warnings     []string // each once
	gaveWay      bool     // see [labmesh.GiveWayVariable]
	fixtures     fixtures
	summaryError string // it counts if no other chunk of the suite has a test that passed either
}

func (r *remarks) warn(text string) {
	if text = clip(text, warningBytesMax); !slices.Contains(r.warnings, text) && len(r.warnings) < warningsMax {
		r.warnings = append(r.warnings, text)
	}
}

// Run runs a chunk. An error says why it could not be run at all.
func Run(ctx context.Context, m Machine, a worker.Attempt, conf Config) (labmesh.Outcome, error) {
	return whileThereIsRoom(ctx, a, func(ctx context.Context, a worker.Attempt) (labmesh.Outcome, error) { return runChunk(ctx, m, a, conf) })
}

func runChunk(ctx context.Context, m Machine, a worker.Attempt, conf Config) (labmesh.Outcome, error) {
	c, err := newChunk(m, a, revealed(output.NewRedactor(a.Secrets), conf))
	if err != nil {
		return labmesh.Outcome{}, err
	}
	c.deaths = m.Deaths().of(c)
	switch c.conf.Framework {
	case Go:
		return newGoChunk(c).run(ctx)
	case Command:
		note := watchSnapshots(a.Work(), dirsOf(c.conf.Files))
		o, err := c.command(ctx)
		note(&o)
		return o, err
	}
	return newPyChunk(c).run(ctx)
}

func newChunk(m Machine, a worker.Attempt, conf Config) (*chunk, error) {
	if _, err := os.Lstat(filepath.Join(a.Tmp(), ownDir)); errors.Is(err, fs.ErrNotExist) { // else tests have run, and TMPDIR is theirs
		_ = os.Mkdir(filepath.Join(a.TMPDIR(), anchorName), 0o755) // most do without
	}
	if err := a.Share(ownDir); err != nil {
		return nil, fmt.Errorf("make the chunk's directory: %w", err)
	}
	if conf.Suite != "" {
		a.Output.ExpectNoReader() // a suite follows results, and tests that print much would stand still
	}
	c := &chunk{m: m, a: a, conf: conf, dir: newWorkDir(a), label: string(conf.Framework), quarantine: map[string]bool{}, ended: map[string]bool{}, counts: map[labmesh.TestVerdict]int{}, released: map[string]bool{}, starts: starts{}, turn: &turn{}}
	for _, id := range conf.Quarantine {
		c.quarantine[id] = true
	}
	c.amongOthers = conf.Suite != "" && a.Task.Spec.Env[labmesh.OthersVariable] != ""
	if lacked := locale.Lacked(strings.Fields(a.Task.Spec.Env[labmesh.LocaleVariable]), locale.Installed); len(lacked) > 0 {
		c.warn(fmt.Sprintf("%s lacks a locale, which locale-gen there adds: tests ran without %s", a.Worker, strings.Join(lacked, " ")))
	}
	c.conf.Cases = unique(conf.Cases)
	if (c.conf.Collect || c.conf.Share != nil) && len(c.conf.Paths) == 0 {
		c.conf.Paths = []string{"."}
	}
	return c, nil
}

func unique(list []string) []string {
	seen := make(map[string]bool, len(list))
	out := make([]string, 0, len(list))
	for _, s := range list {
		if !seen[s] {
			seen[s] = true
			out = append(out, s)
		}
	}
	return out
}

// file is the path of a file that the chunk and its programs use.
func (c *chunk) file(name string) string { return filepath.Join(c.a.Tmp(), ownDir, name) }

// filesLike are the paths of the files whose paths begin with prefix. It is no pattern, whatever the data dir is called.
func filesLike(prefix string) (files []string) {
	dir, name := filepath.Split(prefix)
	entries, _ := os.ReadDir(dir) // what cannot be read has none
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), name) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files
}

// keep writes a file among the files to keep.
func (c *chunk) keep(name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(c.a.Keep(), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(c.a.Keep(), name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

// verdict is how one case ended.
type verdict struct {
	id      string // as the config names it, "" for one that it does not name
	file    string
	name    string
	params  string
	verdict labmesh.TestVerdict
	seconds float64
	message string
	log     string

	properties []junit.Property
	pardoned   bool // it failed, and its framework does not count that
}

// record hands in a verdict. A case gets one only.
func (c *chunk) record(v verdict) {
	if c.clashes(v) {
		return
	}
	if v.id != "" {
		if c.ended[v.id] {
			return
		}
		c.ended[v.id] = true
	}
	if v.verdict.Bad() {
		v.message += c.turn.starved(v.message)
	}
	t := labmesh.TestCase{Suite: c.conf.Suite, Framework: c.label, File: clipName(v.file), Name: clipName(v.name), Params: clipName(v.params),
		Verdict: v.verdict, Seconds: max(v.seconds, 0), Try: max(c.conf.Try, 1), Message: c.message(v.message, v.properties...), Log: v.log}
	t.Quarantined = v.pardoned || v.id != "" && (c.quarantine[v.id] || (c.conf.Share != nil || len(c.a.Secrets) > 0) && likeAny(c.conf.Quarantine, v.id)) || v.file != "" && c.quarantine[v.file] || c.quarantine[v.file+"::"+v.name]
	if top, _, sub := strings.Cut(v.name, "/"); sub && c.conf.Framework == Go && c.quarantine[v.file+"::"+top] {
		t.Quarantined = true
	}
	c.counts[v.verdict]++
	if v.verdict.Bad() && !t.Quarantined {
		c.bad++
		c.halted = c.halted || c.conf.FailFast
	}
	if c.a.Record != nil {
		c.a.Record([]labmesh.TestCase{t})
	}
}

// open lists the cases without a verdict, in order.
func (c *chunk) open() []string {
	return slices.DeleteFunc(slices.Clone(c.conf.Cases), func(id string) bool { return c.ended[id] })
}

// result is what a chunk that ran cases hands in.
type result struct {
	Framework Framework `json:"framework"`
	Passed    int       `json:"passed"`
	Failed    int       `json:"failed"`
	Errors    int       `json:"errors"`
	Skipped   int       `json:"skipped"`
	XFailed   int       `json:"xfailed,omitempty"`
	XPassed   int       `json:"xpassed,omitempty"`
	Crashed   int       `json:"crashed"`
	Timeouts  int       `json:"timeouts"`
	Released  int       `json:"released,omitempty"` // given back, for others to run
	Starts    starts    `json:"starts,omitempty"`
	Shared    float64   `json:"shared_seconds,omitempty"`
	Absent    []string  `json:"absent,omitempty"` // of those that did not run: there are none of these names here
	GaveWay   bool      `json:"gave_way,omitempty"`
	Warnings  []string  `json:"warnings,omitempty"`
	Summary   string    `json:"summary_error,omitempty"`
	NotRun    []string  `json:"not_run"`
	More      int       `json:"not_run_more,omitempty"` // not run and not listed, for want of room
	fixtures
}

// Limits on the warnings of a chunk, each a line with the place that it is of.
const (
	warningsMax     = 50
	warningBytesMax = 400
)

// notRunBytesMax bounds the list of what was not run.
const notRunBytesMax = labmesh.ResultBytesMax / 8

// outcome is how the chunk ended, once nothing runs any more.
func (c *chunk) outcome(ctx context.Context) labmesh.Outcome {
	n := c.counts
	r := result{Framework: c.conf.Framework, Passed: n[labmesh.TestPassed], Failed: n[labmesh.TestFailed], Errors: n[labmesh.TestError], Skipped: n[labmesh.TestSkipped],
		XFailed: n[labmesh.TestXFailed], XPassed: n[labmesh.TestXPassed], Crashed: n[labmesh.TestCrashed], Timeouts: n[labmesh.TestTimeout], Released: len(c.released), GaveWay: c.gaveWay, Warnings: c.warnings, Summary: c.summaryError, Starts: c.starts, Shared: c.shared, fixtures: c.fixtures, NotRun: []string{}}
	size := 0
	for i, id := range slices.Concat(c.absent, c.open()) {
		if size += len(id) + 4; size > notRunBytesMax {
			r.More++
			continue
		}
		r.NotRun = append(r.NotRun, strings.ToValidUTF8(id, "\uFFFD"))
		if i < len(c.absent) {
			r.Absent = r.NotRun[:i+1]
		}
	}
	o := labmesh.Outcome{OK: true, Result: encode(r)}
	if cause, message, stopped := worker.Stopped(ctx); stopped && len(r.NotRun)+r.More > 0 {
		o.OK, o.Cause, o.Error = false, cause, message
	} else if c.bad > 0 || len(c.absent) > 0 {
		o.OK, o.Cause, o.Error = false, labmesh.CauseExit, c.summary()
	}
	return o
}

// summary counts the bad verdicts in words.
func (c *chunk) summary() string {
	var words []string
	for _, bad := range []struct {
		verdict labmesh.TestVerdict
		what    string
	}{{labmesh.TestFailed, "failed"}, {labmesh.TestError, "with errors"}, {labmesh.TestCrashed, "crashed"}, {labmesh.TestTimeout, "timed out"}} {
		if n := c.counts[bad.verdict]; n > 0 {
			words = append(words, fmt.Sprintf("%d %s", n, bad.what))
		}
	}
	all := len(c.absent)
	if all > 0 {
		words = append(words, fmt.Sprintf("%d not found here", all))
	}
	return fmt.Sprintf("of %d tests: %s", all+c.verdicts(), strings.Join(words, ", "))
}

// verdicts counts those that were recorded.
func (c *chunk) verdicts() (n int) {
	for _, k := range c.counts {
		n += k
	}
	return n
}

// likeAny reports whether a pattern in a quarantine fits an id.
func likeAny(quarantine []string, id string) bool {
	return slices.ContainsFunc(quarantine, func(entry string) bool {
		pattern, is := strings.CutPrefix(entry, labmesh.QuarantinePattern)
		return is && wildcard.Match(pattern, id)
	})
}

// badCases counts the bad verdicts, also those in quarantine.
func (c *chunk) badCases() (n int) {
	for v, k := range c.counts {
		if v.Bad() {
			n += k
		}
	}
	return n
}

// lastWords is the end of what was printed, to explain what went wrong.
func (c *chunk) lastWords() string {
	out, errs := c.a.Output.Excerpt(output.Stdout).Text, c.a.Output.Excerpt(output.Stderr).Text
	return strings.TrimSpace(tail(out, 1500) + "\n" + tail(errs, 2000))
}

func tail(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8("…"+s[len(s)-most:], "")
}

// span names the part of a stream where the output of a case is.
func span(s output.Stream, from, to int64) string {
	if to <= from {
		return ""
	}
	return fmt.Sprintf("%s:%d-%d", s, from, to)
}

// message is text as it goes with a case, with the properties of that at its end.
func (c *chunk) message(text string, properties ...junit.Property) string {
	properties = hideIn(properties, c.a.Secrets)
	for i, p := range properties {
		if p.Name == junit.Attachment {
			properties[i].Value = junit.Text(c.dir.fromRoot(string(p.Value)))
		}
	}
	end := junit.Appendix(properties)
	return fit(c.dir.fromRoot(text), labmesh.CaseMessageBytesMax-len(end), c.a.Secrets) + end
}

func encode(v any) json.RawMessage {
	data, err := json.Marshal(v)
	if err != nil {
		return nil // it is made of strings and numbers: it cannot be
	}
	return data
}
