package junit

import (
	"bufio"
	"encoding/xml"
	"strconv"
)

// encoder writes the elements of a report, each on a line of its own. The encoder of encoding/xml takes many times as long, and
// everybody waits for that at the end of a suite. An error of the writer stays with it until it is flushed.
type encoder struct {
	w     *bufio.Writer
	depth int
	bare  bool // the element at hand has no children so far
}

// attribute is an attribute. One without a value is left out unless it is required.
type attribute struct {
	name     string
	value    Text
	required bool
}

func (e *encoder) report(r *Report) {
	var all totals
	each := make([]totals, len(r.Suites))
	for i := range r.Suites {
		each[i] = r.Suites[i].totals()
		all.add(each[i])
	}
	e.open("testsuites", all.attrs(attribute{name: "name", value: r.Name})...)
	for i, s := range r.Suites {
		e.open("testsuite", append(each[i].attrs(attribute{"name", s.Name, true}), attribute{name: "timestamp", value: Text(s.Timestamp)})...)
		for j := range s.Cases {
			e.testCase(&s.Cases[j])
		}
		e.close("testsuite")
	}
	e.close("testsuites")
}

func (t totals) attrs(name attribute) []attribute {
	count := func(name string, n int) attribute { return attribute{name: name, value: Text(strconv.Itoa(n))} }
	return []attribute{name, count("tests", t.tests), count("failures", t.failures), count("errors", t.errors), count("skipped", t.skipped), t.time.attribute()}
}

func (s Seconds) attribute() attribute {
	return attribute{name: "time", value: Text(strconv.FormatFloat(float64(max(s, 0)), 'f', 3, 64))}
}

func (e *encoder) testCase(c *Case) {
	e.open("testcase", attribute{"name", c.Name, true}, attribute{"classname", c.Class, true}, attribute{name: "file", value: c.File}, c.Time.attribute())
	if len(c.Properties) > 0 {
		e.open("properties")
		for _, p := range c.Properties {
			e.leaf("property", "", attribute{"name", p.Name, true}, attribute{"value", p.Value, true})
		}
		e.close("properties")
	}
	e.problem("failure", c.Failure)
	e.problem("error", c.Error)
	e.problem("skipped", c.Skipped)
	e.tries("flakyFailure", c.Flaky)
	e.tries("rerunFailure", c.Rerun)
	e.ifAny("system-out", c.Stdout)
	e.ifAny("system-err", c.Stderr)
	e.close("testcase")
}

func (p *Problem) attrs() []attribute {
	return []attribute{{name: "message", value: p.Message}, {name: "type", value: p.Type}}
}

func (e *encoder) problem(name string, p *Problem) {
	if p != nil {
		e.leaf(name, p.Text, p.attrs()...)
	}
}

// tries have their texts in elements of their own, in which Jenkins looks for them.
func (e *encoder) tries(name string, tries []*Problem) {
	for _, p := range tries {
		e.open(name, p.attrs()...)
		e.ifAny("stackTrace", p.Text)
		e.close(name)
	}
}

func (e *encoder) ifAny(name string, text Text) {
	if text != "" {
		e.leaf(name, text)
	}
}

func (e *encoder) leaf(name string, text Text, attrs ...attribute) {
	e.open(name, attrs...)
	e.text(text)
	e.close(name)
}

func (e *encoder) open(name string, attrs ...attribute) {
	e.line()
	e.write("<", name)
	for _, a := range attrs {
		if a.value != "" || a.required {
			e.write(" ", a.name, `="`)
			e.text(a.value)
			e.write(`"`)
		}
	}
	e.write(">")
	e.depth, e.bare = e.depth+1, true
}

func (e *encoder) close(name string) {
	if e.depth--; !e.bare {
		e.line()
	}
	e.write("</", name, ">")
	e.bare = false
}

func (e *encoder) line() {
	const indent = "\n          " // for the deepest element
	e.write(indent[:1+2*e.depth])
}

func (e *encoder) text(t Text) {
	for _, b := range []byte(t) {
		if b < ' ' || b > '~' || b == '<' || b == '>' || b == '&' || b == '"' || b == '\'' {
			_ = xml.EscapeText(e.w, []byte(t.Plain())) // Flush has the error
			return
		}
	}
	e.write(string(t))
}

func (e *encoder) write(parts ...string) {
	for _, part := range parts {
		_, _ = e.w.WriteString(part) // Flush has the error
	}
}
