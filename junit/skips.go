package junit

import (
	"bytes"
	"encoding/xml"
	"html"
	"regexp"

	"github.com/labmesh/labmesh"
)

// Some tools have no element for a test that is skipped. It would count as passed.

// tapTitle is the name of a report of node-tap.
const tapTitle = "TAP Tests"

// tapSkips takes a property by which node-tap says that the open case was skipped or is still to be written, and reports whether it is one.
func (p *parser) tapSkips(property xml.StartElement) bool {
	if name := attr(property, "name"); !p.tap || name != "skip" && name != "todo" {
		return false
	}
	why := attr(property, "value")
	if why == "true" {
		why = ""
	}
	p.skip(why)
	return true
}

var qtMessage = regexp.MustCompile(`\bmessage="([^"]*)"`)

// qtSays takes a comment by which Qt 5 says why the open case was skipped, or has aborted. One with a result has rows of data that
// were not skipped.
func (p *parser) qtSays(comment xml.Comment) {
	m := qtMessage.FindSubmatch(comment)
	if p.open == nil || m == nil {
		return
	}
	switch why := html.UnescapeString(string(m[1])); {
	case !p.decided && bytes.Contains(comment, []byte(` type="skip"`)):
		p.skip(why)
	case p.open.Message == "" && bytes.Contains(comment, []byte(` type="qfatal"`)):
		p.open.Message = why[:min(len(why), textMax)]
	}
}

func (p *parser) skip(why string) {
	if p.open.Verdict == labmesh.TestPassed {
		p.open.Verdict, p.open.Message = labmesh.TestSkipped, why
	}
}
