package suite

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

//go:embed plugin/*.py
var plugins embed.FS

// plan is what an interpreter is told to do. It is in a file: ids may be many,
// and of any kind.
type plan struct {
	Collect    bool     `json:"collect,omitempty"`
	Paths      []string `json:"paths"`
	Suite      []string `json:"suite,omitempty"` // the paths of the whole suite
	Args       []string `json:"args,omitempty"`
	Cases      []string `json:"cases,omitempty"`
	Places     places   `json:"places,omitempty"` // of Cases that may have other names in this interpreter
	Share      *Share   `json:"share,omitempty"`
	Timeout    float64  `json:"timeout,omitempty"` // seconds that a test may take
	FailFast   bool     `json:"fail_fast,omitempty"`
	Quarantine []string `json:"quarantine,omitempty"`
	Fatal      []string `json:"fatal,omitempty"` // keys of set-ups that are not to be tried again
	HashSeed   string   `json:"hash_seed,omitempty"`
	Repository string   `json:"repository,omitempty"`   // by which tests import a root that is a package
	Among      bool     `json:"among_others,omitempty"` // other programs of its suite may run on this machine meanwhile
	planFiles
}

// planFiles are the places of an interpreter on this machine.
type planFiles struct {
	Temp     string `json:"temp"`   // the TMPDIR of the attempt
	Events   string `json:"events"` // files for what it writes
	Stack    string `json:"stack"`
	Cache    string `json:"cache"`
	Coverage string `json:"coverage"`
	Compiled string `json:"compiled"`        // directory of compiled modules
	Released string `json:"released"`        // file of the cases that were given back, or taken on
	Before   int64  `json:"released_before"` // bytes of it that Cases rest on
	Listed   string `json:"listed"`          // file for the ids of the whole suite, of which a share is run
}

type places = map[string]labmesh.CasePlace

// pyChunk is a chunk of pytest or unittest.
type pyChunk struct {
	*chunk
	py   string // the interpreter
	work *division

	interrupts interrupts
	narrow     bool // interpreters import the files of their cases alone: another file of the suite has ended one
}

func newPyChunk(c *chunk) *pyChunk {
	return &pyChunk{chunk: c, work: &division{c: c, asked: make(chan change)}}
}

func (c *pyChunk) run(ctx context.Context) (o labmesh.Outcome, err error) {
	if c.py, err = c.m.Python(ctx, c.conf.Framework == Pytest); err != nil {
		return o, err
	}
	if err := c.unpackPlugins(); err != nil {
		return o, err
	}
	defer c.m.Compiled().leave(c.a, c.conf.Suite)
	defer c.keepCoverage()
	if c.conf.Collect {
		return c.collectPython(ctx)
	}
	if err := c.work.read(); err != nil {
		return labmesh.Outcome{}, fmt.Errorf("read what was given back: %w", err)
	}
	if c.a.Divides != nil {
		c.a.Divides(hiddenWork{c.work, output.NewRedactor(c.a.Secrets)})
		defer c.a.Divides(nil)
	}
	var s *session
	for n := 0; ; n++ {
		left := c.open()
		if c.clashed() { // all of it again: what came before may be what has the port
			left = slices.DeleteFunc(slices.Clone(c.conf.Cases), func(id string) bool { return !s.cases[id] })
		}
		named := n > 0 || c.conf.Share == nil // the first interpreter says which cases are in a share
		if named && len(left) == 0 || c.halted || ctx.Err() != nil || !c.await(ctx, strconv.Itoa(n), c.work.asked) {
			return c.outcome(ctx), nil
		}
		s = newSession(c, left)
		exit, err := c.interpret(ctx, n, c.planOf(n, left), s)
		if c.followPort(""); !s.found.whole && ctx.Err() == nil {
			c.failedToCollect(c.lastWords() + "\n" + ending(exit, nil))
		}
		c.turn.end()
		if err != nil && !errors.Is(err, errTooMuch) {
			return c.outcome(ctx), err
		}
		if ctx.Err() != nil && (s.last == nil || exit.Stopped) { // else it has come to its end, which counts
			return c.outcome(ctx), nil
		}
		if full := s.diskFull(); full != nil {
			return labmesh.Outcome{Cause: labmesh.CauseDisk, Error: full.Error(), Result: c.outcome(ctx).Result}, nil
		}
		more := c.clashed() || s.conclude(exit, err)
		if c.gaveWay = c.givesWay(s); c.gaveWay || !more && !c.clashed() { // its end may be what tells of the port
			return c.outcome(ctx), nil
		}
	}
}

// planOf is the plan of the n-th interpreter: to run cases, or the chunk's share, of which the first one says what is in it.
func (c *pyChunk) planOf(n int, cases []string) plan {
	if c.conf.Share != nil && n == 0 {
		return plan{Paths: c.conf.Paths, Args: c.conf.Args, Share: c.conf.Share, Timeout: c.conf.CaseTimeout, FailFast: c.conf.FailFast, Quarantine: c.conf.Quarantine}
	}
	suite := c.conf.Paths
	if c.narrow {
		suite = nil
	}
	return plan{Paths: files(cases), Suite: suite, Args: c.conf.Args, Cases: cases, Places: c.placesOf(cases), Timeout: c.conf.CaseTimeout, FailFast: c.conf.FailFast, Quarantine: c.conf.Quarantine,
		Fatal: c.deaths.fatal(setUpTries)}
}

// takeShare makes cases of the tests that an interpreter has found in the chunk's share, and notes them among that one's own.
func (c *pyChunk) takeShare(ids []string, own map[string]bool) {
	for _, id := range ids {
		if c.conf.Share != nil && !own[id] && !c.released[id] {
			own[id] = true
			c.conf.Cases = append(c.conf.Cases, id)
		}
	}
}

// placesOf are those of cases, as whoever collected them has found them.
func (c *pyChunk) placesOf(cases []string) places {
	if c.conf.Share == nil {
		return c.conf.Places
	}
	all, err := c.readListed()
	if err != nil {
		return nil // they are found by their names, or not
	}
	return labmesh.PlacesOf(cases, all)
}

// interpreter is the n-th interpreter of the chunk. It is set up by flags, not by variables, which the programs that tests start would get too.
func (c *pyChunk) interpreter(n int) worker.Program {
	p := worker.Program{Name: c.py, Args: []string{"-u", c.file("labmesh_" + string(c.conf.Framework) + ".py"), c.file("plan." + strconv.Itoa(n))}, Grace: grace}
	if seed := c.hashSeed(); seed != "" { // there is no flag for it: the interpreter takes it out again
		p.Env = []string{"PYTHONHASHSEED=" + seed}
	}
	return p
}

// hashSeed gives sets the same order in all interpreters of a run, and another in the next run; "" for a chunk of no run.
func (c *pyChunk) hashSeed() string {
	if c.conf.Suite == "" {
		return ""
	}
	return fmt.Sprint(max(crc32.ChecksumIEEE([]byte(c.conf.Suite)), 1))
}

// unpackPlugins writes our Python files beside the attempt's work directory.
func (c *pyChunk) unpackPlugins() error {
	entries, err := plugins.ReadDir("plugin")
	if err != nil {
		return err
	}
	for _, e := range entries {
		text, err := plugins.ReadFile(path.Join("plugin", e.Name()))
		if err != nil {
			return err
		}
		if err := c.a.WriteShared(c.file(e.Name()), text); err != nil {
			return fmt.Errorf("write the test plugin: %w", err)
		}
	}
	return nil
}

// interpret runs the n-th interpreter of the chunk by a plan.
func (c *pyChunk) interpret(ctx context.Context, n int, p plan, s *session) (process.Exit, error) {
	p, err := c.writePlan(n, p)
	if n == 0 {
		c.m.Compiled().inherit(c.a, c.conf.Suite)
	}
	if err != nil {
		return process.Exit{}, fmt.Errorf("write the plan of the tests: %w", err)
	}
	s.plan = p
	defer s.timedOut()
	return c.supervise(ctx, c.launch(context.WithoutCancel(ctx), c.interpreter(n)), p.Events, s) // which says how it is to end
}

// writePlan writes the plan of the n-th interpreter, and returns it with its files
// named. It may be there: that of an attempt that is taken up again
// is the same, and is being read perhaps.
func (c *pyChunk) writePlan(n int, p plan) (plan, error) {
	number := strconv.Itoa(n)
	p.Events, p.Stack, p.Cache = c.file("events."+number), c.file("stack."+number), filepath.Join(c.a.Tmp(), "pytest_cache")
	p.Coverage, p.HashSeed = c.file(pyCoverOf+number), c.hashSeed()
	p.Compiled, p.Released, p.Listed = c.file(compiledName), c.file(releasedName), c.file(listedName)
	p.Repository, p.Temp = c.a.Task.Spec.Labels["repository"], c.a.TMPDIR()
	p.Among = c.turn.seat.number > 0 && !c.a.Task.Spec.Requirements.Exclusive && c.conf.Try <= 1 // a retry uses the paths of the try before
	if n > 0 {
		p.Before = c.work.written
	}
	data, err := json.Marshal(p)
	if err != nil {
		return p, err
	}
	at := c.file("plan." + number)
	if err := c.a.WriteShared(at+".new", data); err != nil {
		return p, err
	}
	return p, os.Rename(at+".new", at)
}

// files lists the files of cases, or their Go packages, each once, in order.
func files(cases []string) []string {
	out := make([]string, 0, len(cases))
	for _, id := range cases {
		file, _, _ := strings.Cut(id, "::")
		out = append(out, file)
	}
	return unique(out)
}

// stream is where the framework prints what it says of failed tests.
func (c *pyChunk) stream() output.Stream {
	if c.conf.Framework == Unittest {
		return output.Stderr
	}
	return output.Stdout
}

// printed is how much is in the log of the attempt so far.
func (c *pyChunk) printed() int64 { return c.a.Output.Size(c.stream()) }
