package suite

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// goEvent is a line of `go test -json`.
type goEvent struct {
	Time        time.Time
	Action      string
	Package     string
	ImportPath  string
	Test        string
	Elapsed     float64
	Output      string
	OutputType  string // from Go 1.27 on
	FailedBuild string
	Key, Value  string // of t.Attr
}

// parseGoEvent reads a line. One that is no event is output of a program.
func parseGoEvent(line []byte) goEvent {
	if e, ok := usualEvent(string(line)); ok {
		return e
	}
	var e goEvent
	if json.Unmarshal(line, &e) == nil && e.Action != "" {
		return e
	}
	e = goEvent{Action: "output", Output: string(line) + "\n"}
	if m := unbuilt.FindStringSubmatch(e.Output); m != nil { // older versions have no event for that
		e.Action, e.Package = "fail", m[1]
	}
	return e
}

// usualEvent reads a line whose fields are those that Go writes for tests, in its order. There are four for each subtest and one
// for each line of output, and package json takes over twice as long to read them.
func usualEvent(line string) (e goEvent, ok bool) {
	rest := fields(line)
	when := rest.text(`{"Time":`)
	e.Action, e.Package, e.Test, e.Output = rest.text(`,"Action":`), rest.text(`,"Package":`), rest.text(`,"Test":`), rest.text(`,"Output":`)
	e.OutputType = rest.text(`,"OutputType":`)
	return e, (rest == "}" || rest == `,"Elapsed":0}`) && e.Action != "" && utf8.ValidString(line) && e.Time.UnmarshalText([]byte(when)) == nil
}

// fields is what is left of a line of JSON.
type fields string

// text takes a key and its string. Where they do not come next, or Go would write the string otherwise than JSON does, it takes nothing.
func (f *fields) text(key string) string {
	rest, ok := strings.CutPrefix(string(*f), key)
	if !ok || !strings.HasPrefix(rest, `"`) {
		return ""
	}
	if text, after, ends := strings.Cut(rest[1:], `"`); ends && !strings.Contains(text, `\`) {
		*f = fields(after)
		return text
	}
	quoted, err := strconv.QuotedPrefix(rest)
	if err != nil {
		return ""
	}
	text, _ := strconv.Unquote(quoted) // it was just checked
	*f = fields(rest[len(quoted):])
	return text
}
