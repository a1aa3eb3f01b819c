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

// qtSkips takes a comment by which Qt 5 says that the open case was skipped. One with a result has rows of data that were not.
func (p *parser) qtSkips(comment xml.Comment) {
	if p.open == nil || p.decided || !bytes.Contains(comment, []byte(` type="skip"`)) {
		return
	}
	if m := qtMessage.FindSubmatch(comment); m != nil {
		p.skip(html.UnescapeString(string(m[1])))
	}
}

func (p *parser) skip(why string) {
	if p.open.Verdict == labmesh.TestPassed {
		p.open.Verdict, p.open.Message = labmesh.TestSkipped, why
	}
}
