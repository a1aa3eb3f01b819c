package suite

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// event is a line that the Python side writes.
type event struct {
	Kind    string              `json:"e"`
	ID      string              `json:"id"`
	More    []string            `json:"more"` // items that were collected after that one, or files that are tied
	Of      string              `json:"of"`   // of a run that nobody has collected: the test that it repeats, else its own id
	Text    string              `json:"text"`
	Stops   string              `json:"stops"` // why the framework was told to run no more tests
	Verdict labmesh.TestVerdict `json:"verdict"`
	Seconds float64             `json:"seconds"`
	Code    int                 `json:"code"`
	Minor   int                 `json:"minor"`
	Count   int                 `json:"count"`
	Port    int                 `json:"port"`
	Modules []string            `json:"modules"`
	Loaded  loaded              `json:"loaded"`
	Setups  starts              `json:"setups"` // at the end: what tests share took so long, by file or class; "" is the session
	Ahead   []string            `json:"ahead"`  // which comes next, or has just begun; none at the end

	Properties []junit.Property `json:"properties"` // that a test has recorded
	fixtures
}

// Kinds of event.
const (
	kindItem        = "item"        // collected
	kindTied        = "tied"        // files have tests of one xdist_group
	kindMarked      = "marked"      // a mark skips a test here
	kindExcused     = "excused"     // a mark expects it to fail here
	kindDeselected  = "deselected"  // so many tests are left out, as by -k
	kindUnrun       = "unrun"       // pytest would run it, and unittest does not
	kindPython      = "python"      // its minor version
	kindModules     = "modules"     // that are installed, and later what pytest knows and what was built
	kindListed      = "listed"      // all of the suite, of which a share is run here
	kindError       = "error"       // a file that could not be collected
	kindSkipped     = "skipped"     // a file that skipped itself
	kindImporting   = "importing"   // a file is about to be imported
	kindBrokeOff    = "broke off"   // a file has ended the collection
	kindCollected   = "collected"   // tests are about to run, or would
	kindMissing     = "missing"     // a case that was asked for and is not there
	kindStart       = "start"       // of a test
	kindAhead       = "ahead"       // which test comes next
	kindSetUp       = "set up"      // of what tests share; without an id, that is over
	kindTearDown    = "tear down"   // of what tests share; without a text, that is over
	kindEnd         = "end"         // of a test
	kindInterrupted = "interrupted" // a test ended the session
	kindStopped     = "stopped"     // why the framework has stopped, in its words
	kindWarning     = "warning"     // of the framework or the tests
	kindSummary     = "summary"     // why one has failed after a part of the suite in which no test passed
	kindTimeout     = "timeout"     // the supervisor's: the test is to be killed
	kindTaken       = "taken"       // a port is in use, and not by this interpreter
	kindNextPort    = "next port"   // and it has bound the one beside, or that socket to another
	kindBinds       = "binds"       // a fixed port
	kindReached     = "reached"     // it has connected to a port of this machine that it never had
	kindWrites      = "writes"      // to a fixed path
	kindReads       = "reads"       // a file there, or names it to a program
	kindRefused     = "refused"     // a lock there; without a text, it has got what it asked for
	kindInUse       = "in use"      // a test has printed so, and the framework keeps that to itself
	kindDone        = "done"
	kindExiting     = "exiting" // its exit handlers begin
)

// testsFailed is the exit code of both frameworks that says no more than that tests failed.
const testsFailed = 1

// badUsage is that of pytest for a test that was named and is not there, among others.
const badUsage = 4

// session is what is known of one interpreter.
type session struct {
	c     *pyChunk
	cases map[string]bool // that it was to run; of a share, once it has named them
	plan  plan
	found found
	began time.Time

	running   string
	shared    sharedAtHand
	ahead     []string  // the case that came next when it last said so; nil before it has
	since     time.Time // when running was seen
	from      int64     // where its output begins in the log
	seen      int64     // how much was in the log at the last look
	output    testOutput
	late      lateTest
	cancelled bool // it was interrupted from here: how tests end after that says nothing of them
	interrupt string
	well      bool // the test that ended the session said that all is well
	ended     int  // verdicts
	bad       int  // those that were bad before it
	told      bool
	closing
}

// found is what an interpreter found as it collected tests.
type found struct {
	items      []string
	broken     map[string]string // by file: why it could not be collected
	order      []string          // of broken
	skipped    map[string]string // by file: why it skipped itself
	missing    []string          // cases that were asked for and are not there
	marked     map[string]bool   // tests that a mark skips
	excused    map[string]bool   // and those that one expects to fail
	ties       map[string]int    // by file: the same number for those that are tied
	modules    []string
	python     string // its version, among the names of what the machine has
	lacks      string // what each failure ends in, where that is too old, or pytest lacks an option
	imported   []string
	loaded     loaded
	unrun      []string
	deselected int
	importing  string // the file at hand
	brokeOff   string // the file that has ended the collection, as by sys.exit
	whole      bool   // the collection came to its end
	listed     bool   // the interpreter knows all tests of the suite, and can run each of them
}

func newSession(c *pyChunk, cases []string) *session {
	s := &session{c: c, began: time.Now(), cases: make(map[string]bool, len(cases)), found: found{ties: map[string]int{}, marked: map[string]bool{}, excused: map[string]bool{}, broken: map[string]string{}, skipped: map[string]string{}}, seen: c.printed(), output: newTestOutput(c), bad: c.badCases()}
	for _, id := range cases {
		if s.cases[id] = true; c.ended[id] {
			s.ended++ // it runs again for a port: how the interpreter ends still counts
		}
	}
	return s
}

// line takes the next event of the interpreter.
func (s *session) line(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil {
		return // not ours
	}
	if s.late.id != "" {
		return // the signal that asks for its stacks may wake it
	}
	s.c.followLock(e.Kind)
	if s.c.followPort(e.Kind); s.c.turn.clashed {
		return // it does not count
	}
	if e.Of != "" && !s.cases[e.ID] {
		s.cases[e.ID], s.c.quarantine[e.ID] = true, s.c.quarantine[e.Of] || likeAny(s.c.conf.Quarantine, e.Of)
		delete(s.c.ended, e.ID) // an interpreter before may have had one too
	}
	if e.Stops != "" {
		s.toldToStop(s.c.conf.Framework, e.Stops, s.c.open(), s.running)
	}
	switch e.Kind {
	case kindItem:
		ids := append([]string{e.ID}, e.More...)
		s.found.items = append(s.found.items, ids...)
		s.c.takeShare(ids, s.cases)
	case kindTied:
		s.found.tie(e.More)
	case kindListed:
		s.found.listed = true
		if s.c.a.Collects != nil {
			s.c.a.Collects(s.list())
		}
	case kindError:
		s.c.failedToCollect(e.Text)
		why := cmp.Or(e.Text, "it could not be collected") // lists know an error by its text
		if s.ahead == nil {
			s.found.broke(e.ID, why)
		} else { // as by a plugin that collects more while tests run: no list has that
			s.c.record(verdict{file: string(s.c.conf.Framework), verdict: labmesh.TestError, message: "amid the tests it could not collect " + e.ID + "\n" + why})
		}
	case kindSkipped:
		if s.found.skipped[e.ID] = e.Text; yields(e.Text) {
			s.c.clash(forPort)
		}
	case kindMissing:
		s.found.missing = append(s.found.missing, e.ID)
	case kindImporting:
		s.found.importing, s.found.imported = e.ID, append(s.found.imported, e.ID)
	case kindBrokeOff:
		s.found.brokeOff = e.ID
	case kindMarked:
		s.found.marked[e.ID] = true
	case kindExcused:
		s.found.excused[e.ID] = true
	case kindDeselected:
		s.found.deselected = e.Count
	case kindUnrun:
		s.found.unrun = append(s.found.unrun, e.ID)
	case kindPython:
		s.found.runsOn(e.Minor, s.c.a)
	case kindModules:
		s.found.modules = append(e.Modules, s.found.modules...)
		s.found.lacks += e.Text
		s.found.loaded = e.Loaded // the last has them
	case kindCollected:
		s.found.importing, s.found.whole, s.ahead = "", true, e.Ahead
		s.c.turn.collected(skippedOf(&s.found, &s.plan), s.found.listed && len(s.found.broken) == 0) // else it has not seen all marks
		s.c.compareSkips()
	case kindStart:
		s.running, s.shared.down, s.since, s.from, s.told = e.ID, "", time.Time{}, s.seen, false
		s.output.testBegins()
	case kindAhead:
		if s.waits() {
			s.since = time.Time{} // that was no test's time
		}
		if s.ahead = e.Ahead; s.waits() && s.c.a.Flush != nil {
			s.c.a.Flush() // it gets more, or may end, when its verdicts are known
		}
	case kindSetUp:
		s.shared.setsUp(s.c.chunk, e.ID)
	case kindTearDown:
		s.shared.down = strings.TrimSpace(e.Text)
	case kindEnd:
		s.end(e)
	case kindTimeout:
		if s.running == e.ID && s.cases[e.ID] {
			s.late, s.running = lateTest{e.ID, s.output.remains(s.plan.Stack)}, ""
		}
	case kindWarning:
		s.c.warn(e.Text)
	case kindSummary:
		s.c.warn("a summary failed in an interpreter in which no test had passed: " + e.Text)
		s.c.summaryError = clip(e.Text, warningBytesMax)
	case kindBinds:
		s.c.turn.seat.bind(e.Port)
	case kindReached:
		s.c.turn.reach(e.Port)
	case kindWrites:
		s.c.turn.paths.writes(&s.c.turn.seat, e.Text)
	case kindReads:
		s.c.turn.paths.reads(&s.c.turn.seat, e.Text)
	case kindRefused:
		s.c.turn.paths.refused = e.Text
	case kindInUse:
		s.c.turn.said = true
	case kindStopped:
		if e.Text != "" && s.interrupt == "" {
			s.stopped = ": " + e.Text
		}
	case kindInterrupted:
		s.interrupt, s.well = e.Text, e.Verdict == labmesh.TestSkipped
	case kindExiting:
		s.exiting, s.doneAt = true, time.Time{}
	case kindDone:
		s.done, s.code, s.failedBy, s.found.importing = true, e.Code, e.Text, ""
		s.c.setUp(e.Setups)
		addFixtures(s.c.chunk, e.fixtures)
	}
}

func (f *found) broke(file, why string) {
	if _, ok := f.broken[file]; !ok {
		f.order = append(f.order, file)
	}
	f.broken[file] = why
}

func (s *session) end(e event) {
	if s.running == e.ID {
		s.running = ""
	}
	if s.cancelled {
		return
	}
	switch e.Verdict {
	case labmesh.TestPassed, labmesh.TestFailed, labmesh.TestError, labmesh.TestSkipped, labmesh.TestXFailed, labmesh.TestXPassed:
		if passOn(s.c.deaths, &e); e.Stops != "" && s.stops != "" {
			e.Text, s.blamed = e.Text+junit.Stops(s.stops), true
		}
		if e.Of != "" { // nobody would miss it
			s.say(e.ID, e.Verdict, e.Seconds, e.Text, e.Properties...)
			return
		}
		s.sayLast()
		if s.last = &e; e.Verdict.Bad() || s.ahead == nil || len(s.ahead) > 0 {
			s.sayLast()
		}
	}
}

// sayLast records the verdict that was held back. An interpreter may fail after its tests: where its worker is lost
// before that, a test must be left, or no other interpreter would come to that end.
func (s *session) sayLast() {
	if e := s.last; e != nil {
		s.last = nil
		s.say(e.ID, e.Verdict, e.Seconds, e.Text, e.Properties...)
	}
}

// say records the verdict on a case.
func (s *session) say(id string, v labmesh.TestVerdict, seconds float64, message string, properties ...junit.Property) {
	if s.cases[id] && s.c.ended[id] && v.Bad() {
		s.bad-- // it ran again, and explains the exit code
	}
	if !s.cases[id] || s.c.ended[id] {
		return // nobody asked, or it is known
	}
	if s.ended++; v == labmesh.TestCrashed || v == labmesh.TestTimeout {
		s.shared.endedIn(s.c.chunk, v, strings.TrimPrefix(message, crashedAt(id)))
	}
	file, name, params := parts(id)
	if v.Bad() {
		s.output.await(s.from)
		message += s.found.lacks + s.c.turn.servers.note(&s.c.turn.seat)
	}
	log := ""
	if s.from >= 0 {
		log = span(s.c.stream(), s.from, s.c.printed())
	}
	s.c.record(verdict{id: id, file: file, name: name, params: params, verdict: v, seconds: seconds, message: message, log: log, properties: properties})
}

// look kills an interpreter whose test has run for too long, or that does not
// end although it is done.
func (s *session) look(now time.Time) (kill bool) {
	s.seen = s.c.printed()
	s.output.look()
	s.c.turn.servers.watch(&s.c.turn.seat, now)
	s.c.compareSkips()
	if now.Sub(s.c.turn.refused) > nextPortWithin {
		s.c.followPort("")
	}
	switch {
	case s.late.id != "":
		return true
	case s.done && s.doneAt.IsZero():
		s.doneAt = now
	case s.done:
		s.lingered = now.Sub(s.doneAt) > s.endWithin(&s.c.conf)
		return s.lingered
	case s.running == "" || s.waits() || s.cancelled:
	case s.since.IsZero():
		s.since = now
	case s.c.conf.CaseTimeout > 0 && !s.told && now.Sub(s.since) >= caseTimeout(&s.c.conf)+overdueAfter:
		data, err := json.Marshal(map[string]string{"e": kindTimeout, "id": s.running})
		s.told = err == nil && s.c.appendLine(s.plan.Events, data) == nil // its turn comes with the next look
	}
	return false
}

// cancel ends the interpreter as Ctrl-C would, so that fixtures remove what they have made. One that is about to end is left to it.
func (s *session) cancel(l *launched, why error) {
	if ends := s.done || s.c.halted || s.ahead != nil && len(s.ahead) == 0 && (s.running == "" || s.c.conf.Framework == Pytest); !ends {
		s.cancelled = true
		l.interrupt(why)
	}
}

// diskFull is why an interpreter that did not come to its end could not say so:
// that is no crash of a test.
func (s *session) diskFull() error {
	if s.done {
		return nil
	}
	if err := s.c.appendLine(s.plan.Events, []byte("{}")); worker.DiskFull(err) {
		return fmt.Errorf("record what the tests did: %w", err)
	}
	if filled := s.c.a.DiskFilled; filled != nil && noSpace.MatchString(s.c.lastWords()) && filled() { // a few bytes may still fit
		return errFilled
	}
	return nil
}

// conclude gives verdicts to the cases that the end of the interpreter decides.
// It reports whether the chunk goes on in another.
func (s *session) conclude(exit process.Exit, err error) (more bool) {
	s.sayLast()
	if s.lingered && s.exiting {
		s.failedOutside("after the last of its tests it was killed", fmt.Sprintf("an exit handler, or a process that it waits for, took over %s", s.endWithin(&s.c.conf)))
	}
	if s.lingered { // alone it exits so, once its last thread has ended
		exit = process.Exit{Code: s.code}
	}
	how := s.how(exit, err)
	crashed := s.cases[s.running] && !s.c.ended[s.running] && s.late.id == ""
	switch {
	case crashed && s.well && exit.Code == 0 && exit.Signal == 0:
		s.say(s.running, labmesh.TestSkipped, 0, how)
	case crashed:
		s.crashed(exit, how)
	}
	s.from = -1 // what follows has no output of its own
	if s.fellOverOthers() {
		s.c.narrow = true
		return true
	}
	if s.found.importing != "" && !s.done {
		s.file(s.found.importing, labmesh.TestCrashed, s.fellImporting(how))
		how += " while it imported " + s.found.importing
	}
	for _, id := range s.c.leave(s.found.missing, s.plan.Places) {
		s.explainMissing(id)
	}
	if err == nil && exit.Signal == 0 && !exit.OOM { // else another try may end otherwise
		s.c.tellBroken(s, exit)
	}
	died := exit.Code != 0 || exit.Signal != 0
	switch {
	case s.c.halted:
		return false
	case crashed || s.late.id != "":
		return true
	case !s.done && s.ended > 0:
		if died && s.found.importing == "" { // else the tests of a file have crashed
			s.failedOutside("between two tests, or after the last, it ended", how+s.stopped)
		}
		return true
	case s.plan.Share != nil && !s.found.listed && s.c.conf.Suite != "" && exit.Code == badUsage:
		return false // its collection broke off: another worker may do better
	case s.ended > 0:
		if when, why := s.unexplained(exit, s.c.badCases() > s.bad || len(s.found.broken) > 0, how); died && when != "" {
			s.failedOutside(when, why)
		}
		return false // it ended early because it was told to, as by -x
	}
	if s.done && s.ahead == nil { // as where a conftest.py needs what this machine lacks
		s.c.leave(s.c.open(), s.plan.Places)
	}
	for _, id := range s.c.open() {
		if s.well && !died { // as by a hook that finds no hardware
			s.say(id, labmesh.TestSkipped, 0, how)
			continue
		}
		s.say(id, labmesh.TestError, 0, fmt.Sprintf("%s ended without running it: %s\n%s", s.c.conf.Framework, how, s.c.lastWords()))
	}
	return false
}

// fellOverOthers reports whether the interpreter ended as it imported a file with none of its cases. They can run without.
func (s *session) fellOverOthers() bool {
	return s.found.importing != "" && !s.done && len(s.plan.Suite) > 0 && !slices.Contains(s.plan.Paths, s.found.importing)
}

// failedOutside records what went wrong with the interpreter while no test ran.
func (s *session) failedOutside(when, how string) {
	if s.c.badCases() > 0 {
		how += "\n--- the end of its output ---" // the reason of a test in there is not this one's
	}
	s.c.record(verdict{file: string(s.c.conf.Framework), verdict: labmesh.TestError, message: fmt.Sprintf("%s: %s\n%s%s", when, how, s.c.lastWords(), junit.Stops(s.stops))})
}

// file gives a verdict to all cases of a file.
func (s *session) file(file string, v labmesh.TestVerdict, message string) {
	for _, id := range s.c.open() {
		if of, _, _ := strings.Cut(id, "::"); of == file {
			s.say(id, v, 0, message)
		}
	}
}
