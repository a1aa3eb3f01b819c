package junit

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/ends"
)

// Limits on a report.
const (
	BytesMax  = 1 << 30 // of the file; what comes after is not read
	CasesMax  = 1_000_000
	depthMax  = 200
	textMax   = 64 << 10 // bytes of an attribute, and of the beginning of a text; of a longer text the end is read too
	sampleMax = 1 << 10  // bytes looked at for the encoding

	PropertiesMax = 100 // of one case; others are not read
)

// Errors of Read, besides those of reading.
var (
	ErrNotJUnit = errors.New("it is no JUnit XML")
	ErrTooLarge = errors.New("it is too large")
)

// Result is one test case of a report that was read.
type Result struct {
	Class   string // its classname
	Name    string
	Suite   string // the name of the suite around it
	File    string // of the test case, or of the suite around it; often ""
	Verdict labmesh.TestVerdict
	Seconds float64
	Message string // of a failure, an error or a skip, with its text

	Properties []Property

	// AfterSkip says that a test of Node has failed after it had skipped itself. By the version, Node fails for that or does not.
	AfterSkip bool

	printed string // the end of the message, where that is what the test printed
}

// Read hands the test cases of a report to f, in order. Of a report that is cut
// off or damaged it hands over what comes before the damage, and returns an error.
func Read(r io.Reader, f func(Result)) (err error) {
	limited := &io.LimitedReader{R: r, N: BytesMax}
	text, err := newCleaner(limited)
	if err != nil {
		return err
	}
	d := xml.NewDecoder(text)
	d.Strict, d.Entity = false, xml.HTMLEntity
	p := parser{emit: f}
	for {
		t, err := d.Token()
		switch {
		case errors.Is(err, io.EOF) && !p.junit:
			return fmt.Errorf("%w: %s", ErrNotJUnit, p.what())
		case errors.Is(err, io.EOF) && p.cases == 0 && p.foreign != "":
			return fmt.Errorf("%w: it has <%s> in place of <testcase>", ErrNotJUnit, p.foreign)
		case errors.Is(err, io.EOF) && p.counted != "" && !p.bad:
			return fmt.Errorf("it counts %s of its tests as bad, and does not say which", p.counted)
		case errors.Is(err, io.EOF) && p.mute != nil:
			return p.mute
		case errors.Is(err, io.EOF):
			return nil
		case limited.N <= 0 && err != nil:
			return fmt.Errorf("%w: it has more than %d MiB", ErrTooLarge, BytesMax>>20)
		case err != nil && !p.junit:
			return fmt.Errorf("%w: %s: %w", ErrNotJUnit, p.what(), err)
		case err != nil:
			if p.into != nil {
				p.said()
			}
			if p.open != nil && p.open.Verdict.Bad() {
				f(*p.open)
			}
			return fmt.Errorf("it is cut off or damaged after %d test cases: %w", p.cases, err)
		}
		if err := p.take(t); err != nil {
			return err
		}
	}
}

// parser gathers test cases from the elements of a report.
type parser struct {
	emit    func(Result)
	junit   bool   // something of JUnit was seen
	first   string // the first element
	foreign string // an element in which another format has its tests
	tap     bool   // node-tap has written it
	depth   int
	cases   int

	tally
	suites []around // the suites around, the innermost last
	open   *Result
	at     int        // the depth of the open case
	whole  bool       // it stands for a suite
	into   *ends.Text // takes text, if not nil
	intoAt int
	prints bool   // what the open case printed goes into it
	head   string // the message of what is open in it
	heard
}

// heard is what the report has said of the open case, besides its verdict.
type heard struct {
	notRun  bool      // it did not run, as CTest has it
	known   bool      // its failure is expected: that counts for nothing
	worded  bool      // a failure of it has a text of its own
	decided bool      // an attribute has its result, as in Qt 5
	output  ends.Text // what it printed
}

// tally holds the counts of a report against its cases.
type tally struct {
	counted string // how many tests the report says were bad, "" for none
	bad     bool   // it says of one what was wrong with it
	mute    error  // a suite counts bad tests, and has none at all
}

// around is a suite with test cases in it.
type around struct {
	name string
	file string // its own or that of the suite around it; "" for none
	site string // where it failed as a whole, as NUnit has it
	owes bool   // it counts bad tests, and has not told of any test yet
}

func (p *parser) suite() around {
	if len(p.suites) == 0 {
		return around{}
	}
	return p.suites[len(p.suites)-1]
}

func (p *parser) what() string {
	if p.first == "" {
		return "it has no elements"
	}
	return fmt.Sprintf("it begins with <%s>", p.first)
}

func (p *parser) take(t xml.Token) error {
	switch t := t.(type) {
	case xml.StartElement:
		if p.depth++; p.depth > depthMax {
			return fmt.Errorf("it is damaged after %d test cases: its elements are more than %d deep", p.cases, depthMax)
		}
		return p.start(t)
	case xml.EndElement:
		p.end(t)
		p.depth--
	case xml.Comment:
		p.qtSays(t)
	case xml.CharData:
		if p.into != nil {
			p.into.Add(string(t))
		}
	}
	return nil
}

func (p *parser) start(t xml.StartElement) error {
	if p.first == "" {
		p.first = strings.ToValidUTF8(t.Name.Local[:min(len(t.Name.Local), 40)], "")
	}
	t.Name.Local = p.called(t.Name.Local)
	if n := len(p.suites); n > 0 && slices.Contains([]string{"testsuite", "testcase", "failure", "error"}, t.Name.Local) {
		p.suites[n-1].owes = false
	}
	switch name := t.Name.Local; name {
	case "testsuites":
		p.tap = attr(t, "name") == tapTitle
		p.count(t)
	case "testsuite":
		p.suites = append(p.suites, around{attr(t, "name"), cmp.Or(attr(t, "file"), p.suite().file), attr(t, "site"), p.count(t)})
	case "testcase":
		p.junit = true
		if p.cases++; p.cases > CasesMax {
			return fmt.Errorf("%w: it has more than %d test cases", ErrTooLarge, CasesMax)
		}
		p.begin(t)
	case "failure", "error", "skipped":
		p.bad = p.bad || name != "skipped"
		p.judge(t)
	case "test", "test-case", "testCase", "TestCase": // Check has the first within <testsuites>
		p.foreign = name
	case "flakyFailure", "flakyError", "rerunFailure", "rerunError":
		p.bad = true
	case "property":
		if p.open != nil && p.depth == p.at+2 && !p.tapSkips(t) && len(p.open.Properties) < PropertiesMax {
			p.open.Properties = append(p.open.Properties, Property{Text(attr(t, "name")), Text(attr(t, "value"))})
		}
	case "system-out", "system-err":
		if p.open != nil && p.depth == p.at+1 {
			p.into, p.intoAt, p.prints = &ends.Text{Each: textMax}, p.depth, true
		}
	}
	return nil
}

// count takes what the element of one or more suites says of how many tests were bad, and reports whether any was.
func (p *parser) count(t xml.StartElement) (some bool) {
	p.junit = true
	for _, count := range []string{attr(t, "failures"), attr(t, "errors")} {
		if n, err := strconv.Atoi(count); err == nil && n > 0 {
			p.counted, some = count, true
		}
	}
	return some
}

func (p *parser) begin(t xml.StartElement) {
	if p.into != nil { // this one is within a text, which ends here
		p.said()
	}
	if p.open != nil && p.open.Verdict.Bad() { // this one is within it
		p.emit(*p.open)
	}
	c := &Result{Class: attr(t, "classname"), Name: attr(t, "name"), File: attr(t, "file"), Verdict: labmesh.TestPassed, Seconds: seconds(cmp.Or(attr(t, "time"), attr(t, "duration")))}
	c.File, c.Suite = cmp.Or(c.File, p.suite().file), p.suite().name
	for _, how := range []string{attr(t, "status"), attr(t, "result")} {
		if c.Verdict.Bad() {
			break
		}
		switch strings.ToLower(how) {
		case "notrun", "disabled", "skipped", "ignored", "suppressed", "inconclusive":
			c.Verdict = labmesh.TestSkipped
		case "xfail":
			c.Verdict = labmesh.TestXFailed
		case "fail", "failed", "failure", "error", "broken", "timeout", "aborted", "interrupted", "crashed", "killed":
			c.Verdict, p.bad = labmesh.TestFailed, true
		}
	}
	if strings.EqualFold(attr(t, "success"), "false") {
		c.Verdict, p.bad = labmesh.TestFailed, true
	}
	p.open, p.at = c, p.depth
	p.heard = heard{notRun: attr(t, "status") == "notrun", decided: attr(t, "result") != "", output: ends.Text{Each: textMax}}
}

// judge takes an element that says how the open test case ended, or that a suite failed as a whole, as one does that could
// not be loaded: that is a case of its own.
func (p *parser) judge(t xml.StartElement) {
	if p.open == nil && t.Name.Local != "skipped" {
		p.open, p.at = &Result{Name: p.suite().name, File: p.suite().file}, p.depth-1
		p.whole, p.junit = true, true
	}
	if p.open == nil {
		return
	}
	if p.depth != p.at+1 {
		if t.Name.Local != "skipped" && !p.open.Verdict.Bad() { // in a list of them, or a step of the test
			p.open.Verdict = labmesh.TestFailed
		}
		return
	}
	kind := attr(t, "type")
	if p.open.Verdict == labmesh.TestSkipped && t.Name.Local != "skipped" && !p.known {
		if kind == "cancelledByParent" { // Node says so of all tests below a hook that failed, and counts this one as skipped
			return
		}
		p.open.Message = "" // why it was to be skipped is not why it failed
		p.open.AfterSkip = kind == "testCodeFailure"
	}
	v := map[string]labmesh.TestVerdict{"failure": labmesh.TestFailed, "error": labmesh.TestError, "skipped": labmesh.TestSkipped}[t.Name.Local]
	switch head := attr(t, "message"); {
	case v == labmesh.TestSkipped && (kind == "todo" || strings.HasSuffix(head, "!mayfail")): // of Node, of Catch2: what follows may be a failure
		p.known = true
	case strings.HasSuffix(kind, `\RiskyTestError`), kind == "TodoTestSucceeded", kind == "WARN", strings.HasPrefix(kind, "WARN_"):
		v = labmesh.TestPassed // warnings of PHPUnit, prove and doctest: where they count, the exit code says so
	case kind == "pytest.xfail", v == labmesh.TestSkipped && head == "expected test failure": // the latter of nose2
		v = labmesh.TestXFailed
	case v == labmesh.TestSkipped && p.notRun && head != "" && !strings.HasPrefix(head, "SKIP_"):
		v = labmesh.TestError // CTest calls it skipped here, and failed everywhere else: its program is not there, or a fixture failed
	}
	p.bad = p.bad || v.Bad()
	if !p.open.Verdict.Bad() || v == labmesh.TestFailed {
		p.open.Verdict = v
	}
	p.into, p.intoAt = &ends.Text{Each: textMax}, p.depth
	cocotb := strings.Trim(attr(t, "error_type")+": "+attr(t, "error_msg"), ": ")
	if p.head = cmp.Or(attr(t, "message"), cocotb); p.head == "" && kind != "pytest.skip" && !strings.EqualFold(kind, t.Name.Local) {
		p.head = kind
	}
	if p.head == "true" && t.Name.Local == "skipped" { // Node's word for no reason
		p.head = ""
	}
}

func (p *parser) end(t xml.EndElement) {
	if p.into != nil && p.depth == p.intoAt {
		p.said()
	}
	switch p.called(t.Name.Local) {
	case "testcase":
		if p.open != nil && p.depth == p.at {
			if p.open.Verdict.Bad() && !p.worded { // CTest and others have the reason in what was printed
				p.open.printed = strings.TrimSpace(p.output.String())
				p.open.Message = strings.TrimSpace(p.open.Message + "\n" + p.open.printed)
			}
			if p.open.Verdict.Bad() && p.known {
				p.open.Verdict = labmesh.TestXFailed
			}
			p.emit(*p.open)
			p.open = nil
		}
	case "testsuite":
		if p.suite().owes {
			p.mute = fmt.Errorf("its suite %.200q counts tests as bad, and does not say which", p.suite().name)
		}
		if len(p.suites) > 0 {
			p.suites = p.suites[:len(p.suites)-1]
		}
	}
}

// said takes the text of an element of the open case that has ended.
func (p *parser) said() {
	text := strings.TrimSpace(p.into.String())
	p.into = nil
	if p.prints {
		p.open.Properties = WithAttachments(p.open.Properties, text)
		if p.prints = false; text != "" {
			p.output.Add(text + "\n")
		}
		return
	}
	if first, rest, more := strings.Cut(text, "\n"); more && !strings.Contains(p.head, " ") &&
		(p.open.calledBy(first) || first == p.open.Name && strings.HasPrefix(p.head, `PHPUnit\`)) {
		p.head, text = "", rest // PHPUnit says which test it is, and then why
	}
	p.worded = p.worded || text != "" && (text != p.head || !howItEnded.MatchString(text))
	if text = message(p.head, text); p.open.Message != "" && text != "" {
		p.open.Message += "\n"
	}
	if len(p.open.Message) < textMax {
		p.open.Message += text
	}
	if p.whole {
		p.emit(*p.open)
		p.open, p.whole = nil, false
	}
}

// calledBy reports whether a line begins with the class and the name of the case.
func (r *Result) calledBy(line string) bool {
	class, name, _ := strings.Cut(line, "::")
	return strings.ReplaceAll(class, `\`, ".") == r.Class && strings.HasPrefix(name, r.Name)
}

func attr(t xml.StartElement, name string) string {
	for _, a := range t.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// seconds reads a time as people of any country write it, also with separators for thousands: of two kinds of
// separators, and of one that stands there once, the last is the decimal point.
func seconds(s string) float64 {
	s = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '\'' || r == '’' {
			return -1
		}
		return r
	}, s)
	if i := strings.LastIndexAny(s, ".,"); i >= 0 {
		whole, point := s[:i], "."
		if strings.IndexByte(whole, s[i]) >= 0 {
			point = "" // there are several: they are between thousands
		}
		s = strings.NewReplacer(".", "", ",", "").Replace(whole) + point + s[i+1:]
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) || f < 0 {
		return 0
	}
	return f
}
