package suite

import (
	"context"
	"errors"
	"path"
	"path/filepath"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// goChunk is a chunk whose tests `go test` runs. A test is named
// package::TestName, the package as a directory: ./dir, or . for the root.
type goChunk struct {
	*chunk
	flags   goFlags
	log     goLog
	sources *goSources
	alone   map[string]bool // tests that ran with others when their program died: the next run of each is by itself
	unbegun map[string]bool // packages whose tests have bad verdicts, though none was seen to begin

	place      string    // the path by which Go knows the work directory
	placed     time.Time // since when; no test had changed it then
	spoiled    []string  // packages that were given back, since they do not build there now
	errorsFrom int64     // where in stderr the run at hand begins
	crashes    []goCrash // that no single test has explained yet
}

func newGoChunk(c *chunk) *goChunk {
	return &goChunk{chunk: c, flags: splitArgs(c.conf.Args), log: goLog{out: c.a.Output, skip: c.a.Output.Size(output.Stdout)}, alone: map[string]bool{}, unbegun: map[string]bool{}, sources: newGoSources()}
}

func (c *goChunk) run(ctx context.Context) (o labmesh.Outcome, err error) {
	leave := c.takePlace()
	defer func() {
		if !errors.Is(err, process.ErrDetached) {
			leave()
		}
	}()
	if c.ownCache() {
		c.m.Compiled().inherit(c.a, c.conf.Suite)
		defer c.m.Compiled().leave(c.a, c.conf.Suite)
	}
	if c.flags.covers() {
		defer c.keepCover()
	}
	if c.conf.Collect {
		return c.collectGo(ctx)
	}
	defer watchSnapshots(c.place, files(c.conf.Cases))(&o)
	c.conf.FailFast = c.conf.FailFast || c.flags.on("failfast")
	var left []string
	for n := 0; ; n++ {
		if !c.clashed() { // else all of it again: what came before may be what has the port
			left, c.turn = c.open(), &turn{}
		}
		if c.giveUp(left) {
			if left = c.open(); c.conf.Suite != "" { // the rest goes back: after a restart this worker would number its programs otherwise
				left = nil
			}
		}
		if len(left) == 0 {
			for _, crash := range c.crashes {
				c.record(crash.verdict)
			}
		}
		if len(left) == 0 || c.halted || ctx.Err() != nil || !c.await(ctx, strconv.Itoa(n), nil) {
			return c.outcome(ctx), nil
		}
		run := c.nextGo(left, n)
		if n > 0 { // an earlier life of this worker may have begun the first
			c.errorsFrom = c.a.Output.Size(output.Stderr)
		}
		exit, err := c.supervise(ctx, c.launch(context.WithoutCancel(ctx), c.goInto(run.events, run.home, run.args(n))), run.events, run) // which says how it is to end
		c.turn.end()
		c.log.flush()
		if err != nil && !errors.Is(err, errTooMuch) {
			return c.outcome(ctx), err
		}
		if ctx.Err() != nil {
			run.stopped(exit)
			return c.outcome(ctx), nil
		}
		if c.clashed() {
			continue
		}
		if alone := run.conclude(exit, err); !c.clashed() { // its end may be what tells of the port
			for _, name := range alone {
				c.alone[name] = true
			}
		}
	}
}

// goHome is the directory of the module that a package, or a pattern of packages, is in, and its name there: Go
// sees no module below the directory that it is run in.
func (c *goChunk) goHome(pattern string) (home, rel string) {
	clean := path.Clean(pattern)
	for home = strings.TrimSuffix(clean, "/..."); home != "."; home = path.Dir(home) {
		if isModule(filepath.Join(c.a.Work(), filepath.FromSlash(home))) {
			return home, goDir(path.Clean("." + strings.TrimPrefix(clean, home)))
		}
	}
	return home, pattern
}

// goInto is Go with args, in a directory of the chunk's place, with its standard output in a file.
func (c *goChunk) goInto(file, home string, args []string) worker.Program {
	const script = `exec >>"$2" && cd "$1" && export PWD && shift 2 && exec go "$@"`
	p := worker.Program{Name: "/bin/sh", Args: append([]string{"-c", script, "sh", filepath.Join(c.place, home), file}, args...), Grace: grace, Env: c.dir.goWorkspace(home)}
	if c.ownCache() {
		p.Env = append(p.Env, "GOCACHE="+filepath.Join(c.file(compiledName), "go"))
	}
	return p
}

// ownCache reports whether Go cannot write to the cache of the user that tasks run as. Then it has a cache of the suite,
// which the next chunk gets.
func (c *goChunk) ownCache() bool { return c.a.Task.Spec.Requirements.Sandbox == labmesh.SandboxBubble }

// chosen reports whether a test would be run by these flags. By a pattern that is none, no test is: Go then gets it as it was
// given, and says what is wrong.
func (f goFlags) chosen(name string) bool {
	if times, _ := f.value("count"); times == "0" || !isPattern(f.run) || !isPattern(f.skip) {
		return false
	}
	if f.run != "" && !slices.ContainsFunc(alternatives(f.run), func(levels []string) bool { return matches(levels[0], name) }) {
		return false
	}
	return f.skip == "" || !slices.ContainsFunc(alternatives(f.skip), func(levels []string) bool { return len(levels) == 1 && matches(levels[0], name) })
}

// isPattern reports whether Go takes a value of -run or -skip.
func isPattern(pattern string) bool {
	return !slices.ContainsFunc(slices.Concat(alternatives(pattern)...), func(level string) bool {
		_, err := syntax.Parse(strings.Map(spaceless, level), syntax.Perl)
		return err != nil
	})
}

// matches reports whether Go would find that a pattern fits a name.
func matches(pattern, name string) bool {
	re, err := regexp.Compile(strings.Map(spaceless, pattern))
	return err != nil || re.MatchString(name)
}

// alternatives takes a pattern for tests apart as Go does: at each | outside of brackets, and what is between them at
// each /, which gives a pattern for the test and one for each level of subtests.
func alternatives(pattern string) (all [][]string) {
	levels, from, square, round := []string(nil), 0, 0, 0
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '[':
			square++
		case ']':
			square = max(square-1, 0)
		case '(':
			if square == 0 {
				round++
			}
		case ')':
			if square == 0 {
				round--
			}
		case '\\':
			i++
		case '/', '|':
			if square > 0 || round > 0 {
				continue
			}
			levels = append(levels, pattern[from:i])
			if from = i + 1; pattern[i] == '|' {
				all, levels = append(all, levels), nil
			}
		}
	}
	return append(all, append(levels, pattern[from:]))
}

// nextGroup takes from the cases that are left those to run in one program: of
// one package as many as a pattern takes, a subtest or one that is to run alone by itself.
func nextGroup(left []string, alone map[string]bool) (dir string, cases []string) {
	single := func(id string) bool {
		_, name, _ := strings.Cut(id, "::")
		return alone[id] || strings.Contains(name, "/")
	}
	size := 0
	for _, id := range left {
		of, name, _ := strings.Cut(id, "::")
		switch {
		case len(cases) == 0:
			dir, cases = of, []string{id}
			if single(id) {
				return dir, cases
			}
		case of == dir && !single(id):
			if size += len(name) + 1; size > patternAbout {
				return dir, cases
			}
			cases = append(cases, id)
		}
	}
	return dir, cases
}

// runPattern chooses just these tests. What was asked for of their subtests stays.
func runPattern(cases []string, asked string) string {
	names := make([]string, len(cases))
	for i, id := range cases {
		_, name, _ := strings.Cut(id, "::")
		names[i] = name
	}
	if len(names) == 1 && strings.Contains(names[0], "/") {
		levels := strings.Split(names[0], "/")
		for i := range levels {
			levels[i] = "^" + regexp.QuoteMeta(levels[i]) + "$"
		}
		return strings.Join(levels, "/")
	}
	all := "^(" + quoted(names) + ")$"
	if !strings.Contains(asked, "/") {
		return all
	}
	var parts []string
	for _, levels := range alternatives(asked) {
		mine := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !matches(levels[0], name) })
		if len(mine) > 0 {
			parts = append(parts, strings.Join(append([]string{"^(" + quoted(mine) + ")$"}, levels[1:]...), "/"))
		}
	}
	if len(parts) == 0 {
		return all // they were named, not found by the pattern
	}
	return strings.Join(parts, "|")
}

// quoted is a pattern that fits just these names.
func quoted(names []string) string {
	out := make([]string, len(names))
	for i, name := range names {
		out[i] = regexp.QuoteMeta(name)
	}
	return strings.Join(out, "|")
}

// goDir names the package in a directory.
func goDir(rel string) string {
	if rel == "." {
		return rel
	}
	return "./" + rel
}

// goLog writes what tests print to the log of the attempt. After a restart of
// the worker all is read again, and what is in the log is not written again.
type goLog struct {
	out  *output.Output
	skip int64
	at   int64
	held []byte // until the next flush
}

func (l *goLog) write(s string) {
	l.at += int64(len(s))
	n := min(l.skip, int64(len(s)))
	l.skip -= n
	if l.held = append(l.held, s[n:]...); len(l.held) >= 64<<10 {
		l.flush()
	}
}

// flush is due after each look at the events. A write for each line would take longer than most subtests.
func (l *goLog) flush() {
	if len(l.held) > 0 {
		l.out.Write(output.Stdout, l.held)
		l.held = l.held[:0]
	}
}

var _ watcher = (*goSession)(nil)
