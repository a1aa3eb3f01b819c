package suite

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh/process"
)

// Limits on one run of go test.
const (
	togetherMax  = 32       // packages
	patternAbout = 56 << 10 // bytes of the names of one package, and of all before the last: an argument may have 128 KiB
)

// goRun is one run of go test: of one package, or of several whole ones one after the other. To start Go for each of these would
// take about as long as to link it.
type goRun struct {
	c      *goChunk
	home   string // the module's directory
	events string
	all    []*goSession // of the packages, in their order
	last   time.Time    // when one of them ended

	interrupt   func() // once the chunk is cancelled
	interrupted bool   // how tests end after that says nothing of them
}

// nextGo takes from the cases that are left those for one run. The first of a chunk has one package, unless that started quickly
// here before: it builds, on all cores, what the others need too.
func (c *goChunk) nextGo(left []string, n int) *goRun {
	dir, cases := nextGroup(left, c.alone)
	home, _ := c.goHome(dir)
	r := &goRun{c: c, home: home, events: c.file("events." + strconv.Itoa(n)), last: time.Now()}
	r.add(dir, cases)
	module := c.modulePath(home)
	if n == 0 && !c.m.Compiled().starts(importPath(module, home, dir)) || module == "" || c.conf.FailFast || strings.Contains(c.flags.run, "/") || !c.whole(dir, cases) {
		return r
	}
	for size := 0; len(r.all) < togetherMax && size < patternAbout; {
		for _, id := range cases {
			size += len(id) - len(dir)
		}
		left = slices.DeleteFunc(slices.Clone(left), func(id string) bool { return strings.HasPrefix(id, dir+"::") })
		if len(left) == 0 {
			break
		}
		dir, cases = nextGroup(left, c.alone)
		if at, _ := c.goHome(dir); at == home && c.whole(dir, cases) {
			r.add(dir, cases)
		}
	}
	if len(r.all) > 1 {
		for _, s := range r.all {
			s.pkg = importPath(module, home, s.dirOf)
		}
	}
	return r
}

func (r *goRun) add(dir string, cases []string) {
	s := newGoSession(r.c, dir, cases)
	s.events = r.events
	s.repeats.again, s.repeats.main = runsAgain(filepath.Join(r.c.a.Work(), filepath.FromSlash(dir)))
	s.chooses = choosesItself(filepath.Join(r.c.a.Work(), filepath.FromSlash(dir)))
	s.repeats.again = s.repeats.again || r.c.flags.repeat()
	if r.all = append(r.all, s); len(r.all) > 1 {
		s.said.builds = r.all[0].said.builds // what does not build may be needed by several
	}
}

// importPath is that of the package in a directory, in the module at home.
func importPath(module, home, dir string) string {
	rel := path.Clean(dir)
	if home != "." {
		rel = strings.TrimPrefix(strings.TrimPrefix(rel, path.Clean(home)), "/")
	}
	return path.Join(module, rel)
}

var moduleLine = regexp.MustCompile(`(?m)^module[ \t]+"?([^\s"]+)"?`)

// modulePath is the name of the module in a directory; "" where that has none.
func (c *goChunk) modulePath(home string) string {
	text, err := os.ReadFile(filepath.Join(c.a.Work(), filepath.FromSlash(home), "go.mod"))
	if m := moduleLine.FindSubmatch(text); err == nil && m != nil {
		return string(m[1])
	}
	return ""
}

// whole reports whether cases are all tests of a package: then no pattern that has them chooses others too. A package that was run
// with others before, and did not end, is run by itself.
func (c *goChunk) whole(dir string, cases []string) bool {
	if c.alone[dir] || slices.ContainsFunc(cases, func(id string) bool { return c.alone[id] }) {
		return false
	}
	at := filepath.Join(c.a.Work(), filepath.FromSlash(dir))
	files := goTestFiles(at)
	names, err := GoTests(at, files)
	return err == nil && len(files) > 0 && !choosesItself(at) && !slices.ContainsFunc(names, func(name string) bool {
		return c.flags.chosen(name) && !slices.Contains(cases, dir+"::"+name)
	}) && !slices.ContainsFunc(cases, func(id string) bool { return strings.Contains(id[len(dir):], "/") })
}

// goTestFiles are the names of the test files in a directory, for all systems.
func goTestFiles(dir string) (names []string) {
	list, _ := os.ReadDir(dir) // Go says best what is wrong
	for _, e := range list {
		if strings.HasSuffix(e.Name(), "_test.go") && !hidden(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}

var choiceFlag = regexp.MustCompile(`"test\.(run|skip)"`)

// choosesItself reports whether the tests in a directory read or set the flags that choose tests, as those do that run only when -run names them.
func choosesItself(dir string) bool {
	return slices.ContainsFunc(goTestFiles(dir), func(name string) bool {
		text, err := os.ReadFile(filepath.Join(dir, name))
		return err == nil && choiceFlag.Match(text)
	})
}

// choice are the flags that have just these cases run. Where the package looks at -run, that stays as it was given, and -skip names the other tests.
func (r *goRun) choice(cases []string) []string {
	c, s := r.c, r.all[0]
	named := func(id string) bool {
		return slices.Contains(c.conf.Paths, id) || strings.Contains(id[len(s.dirOf):], "/")
	}
	byRun := goChoice(runPattern(cases, c.flags.run), c.flags.skip)
	if !s.chooses || slices.ContainsFunc(cases, named) {
		return byRun
	}
	at := filepath.Join(c.a.Work(), filepath.FromSlash(s.dirOf))
	names, err := GoTests(at, goTestFiles(at))
	if err != nil {
		return byRun
	}
	switch others := quoted(slices.DeleteFunc(names, func(name string) bool { return s.want[name] != "" })); {
	case len(others) > 2*patternAbout:
		return byRun
	case others != "":
		return goChoice(c.flags.run, c.flags.skip, "^("+others+")$")
	}
	return goChoice(c.flags.run, c.flags.skip)
}

// goChoice writes -run and, where there is anything to skip, -skip, which Go has from 1.20 on.
func goChoice(run string, skips ...string) []string {
	if skips = slices.DeleteFunc(skips, func(pattern string) bool { return pattern == "" }); len(skips) > 0 {
		return []string{"-run=" + run, "-skip=" + strings.Join(skips, "|")}
	}
	return []string{"-run=" + run}
}

// args are those of the n-th run.
func (r *goRun) args(n int) []string {
	var cases, packages []string
	for _, s := range r.all {
		for _, id := range s.want {
			cases = append(cases, id)
		}
		_, pkg := r.c.goHome(s.dirOf)
		packages = append(packages, pkg)
	}
	slices.Sort(cases)
	args := []string{"test", "-json", "-count=1"}
	if len(r.all) > 1 {
		args = append(args, "-p=1") // a chunk has one slot
	}
	if r.c.conf.CaseTimeout > 0 {
		args = append(args, "-timeout=0s") // else Go's own holds
	}
	if r.c.conf.FailFast {
		args = append(args, "-failfast")
	}
	return slices.Concat(args, r.c.linkArgs(), r.c.coverArgs(n), packages, r.choice(cases), r.c.flags.rest, r.c.flags.own) // flags that the tests define are none of Go's
}

// now is the package that Go is at.
func (r *goRun) now() *goSession {
	for _, under := range []bool{true, false} {
		for _, s := range r.all {
			if !s.over && (s.built || !under) {
				return s
			}
		}
	}
	return r.all[len(r.all)-1]
}

func (r *goRun) line(line []byte) {
	e := parseGoEvent(line)
	if r.interrupted {
		r.c.log.write(e.Output)
		return
	}
	s := r.now()
	if i := slices.IndexFunc(r.all, func(s *goSession) bool { return s.pkg == e.Package }); i >= 0 && s.late == nil {
		s = r.all[i]
	}
	if s.began.IsZero() {
		s.began = r.last
	}
	if s.event(e); s.over && r.last.Before(e.Time) {
		r.last = e.Time
	}
}

func (r *goRun) look(now time.Time) (kill bool) {
	s := r.now()
	if r.interrupt == nil {
		return s.look(now)
	}
	r.c.log.flush()
	if !s.clean && !r.interrupted {
		r.interrupted = true
		r.interrupt()
	}
	return false
}

// cancel has Go ended as Ctrl-C would: it then waits for the test program, which may remove what it has made. One whose tests
// are over is left to end first, since its TestMain is at that.
func (r *goRun) cancel(l *launched, why error) { r.interrupt = func() { l.interrupt(why) } }

// stopped gives the verdicts that waited for packages which have come to their end, where the chunk is not to go on. Of one that was
// interrupted it gives the failures: to run them again would be a retry that nobody has asked for.
func (r *goRun) stopped(exit process.Exit) {
	for _, s := range r.all {
		if s.clean && s.over || s.late != nil {
			s.conclude(exit, nil)
		} else if retries := s.repeats.again && s.repeats.main; r.interrupted && !retries {
			s.repeats.keepFailures()
			s.release()
		}
	}
}

// conclude gives verdicts to the cases that the end of Go decides. What it returns is to be run by itself.
func (r *goRun) conclude(exit process.Exit, err error) (alone []string) {
	for _, s := range r.all {
		if len(r.all) > 1 {
			alone = append(alone, s.dirOf)
			if !s.over && !s.built && s.late == nil || unbuilt.MatchString(s.said.why()) {
				continue // Go did not come to it, or does not say which errors are its
			}
		}
		if !r.c.leavesSpoiled(s) {
			alone = append(alone, s.conclude(exit, err)...)
		}
	}
	return alone
}
