package suite

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

// clip is text as valid UTF-8 of at most so many bytes: its beginning and its
// end, with a mark between them where something was left out.
func clip(text string, most int) string { return clipWith(text, "", most) }

// leftOut is the mark where text was cut before.
var leftOut = regexp.MustCompile(`\n\[labmesh: (\d{1,15}) bytes left out here\]\n`)

// clipWith is clip, with a note after the mark.
func clipWith(text, note string, most int) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if len(text) <= most {
		return text
	}
	const mark = "\n[labmesh: %d bytes left out here]\n"
	room := most - len(mark) - 20 - len(note)
	if room < 0 {
		return strings.ToValidUTF8(text[:most], "")
	}
	head := text[:room/3]
	tail := text[len(text)-(room-room/3):]
	for len(head) > 0 && !utf8.ValidString(head) {
		head = head[:len(head)-1]
	}
	for len(tail) > 0 && !utf8.RuneStart(tail[0]) {
		tail = tail[1:]
	}
	cut := text[len(head) : len(text)-len(tail)]
	n := len(cut)
	if m := leftOut.FindStringSubmatch(cut); m != nil {
		before, _ := strconv.Atoi(m[1]) // they are digits
		n += before - len(m[0])
	}
	return head + fmt.Sprintf(mark, n) + note + tail
}

// fit cuts the message of a case to its size, and keeps its reason and what could not be torn down: verdicts go by that.
// Secrets are hidden first: nobody would know half of one.
func fit(message string, most int, secrets map[string]string) string {
	if len(message) <= most {
		return clip(message, most)
	}
	message = output.NewRedactor(secrets).String(message)
	reason, down := junit.Reason(message), junit.SharedTearDown(message)
	if short := clip(message, most); junit.Reason(short) == reason && junit.SharedTearDown(short) == down {
		return short
	}
	note := junit.Stated(reason)
	if !strings.HasPrefix(message, down) {
		note += clipName(down) + "\n"
	}
	return clipWith(message, note, most)
}

// outerLines is how many at the end of a stack name its test, above the framework.
const outerLines = 8

// endsOf is a text of about so many bytes: its last lines, and as many of its first as there is room for, one at least.
func endsOf(text string, most, last int) string {
	lines := slices.Collect(strings.Lines(text))
	to := max(len(lines)-last, 0)
	from, size := 0, len(strings.Join(lines[to:], ""))
	for ; from < to && (from == 0 || size+len(lines[from]) <= most); from++ {
		size += len(lines[from])
	}
	if from+1 >= to {
		return text
	}
	return strings.Join(slices.Replace(lines, from, to, fmt.Sprintf("\t... %d lines left out\n", to-from)), "")
}

// hideIn is properties without secrets. They are hidden before they are encoded, which might change them.
func hideIn(properties []junit.Property, secrets map[string]string) (hidden []junit.Property) {
	if len(properties) == 0 {
		return nil
	}
	r := output.NewRedactor(secrets)
	for _, p := range properties {
		hidden = append(hidden, junit.Property{Name: junit.Text(r.String(p.Name.Plain())), Value: junit.Text(r.String(p.Value.Plain()))})
	}
	return hidden
}

// clipName makes a name fit; one that was too long stays unlike all others.
func clipName(name string) string {
	name = strings.ToValidUTF8(name, "\uFFFD")
	if len(name) <= labmesh.CaseNameBytesMax {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	end := "…" + hex.EncodeToString(sum[:8])
	return strings.ToValidUTF8(name[:labmesh.CaseNameBytesMax-len(end)], "") + end
}

// parts splits the id of a Python test, as in tests/test_a.py::TestX::test_y[1-a],
// into its file, its name there and its parameters.
func parts(id string) (file, name, params string) {
	file, name, _ = strings.Cut(id, "::")
	if i := strings.IndexByte(name, '['); i > 0 && strings.HasSuffix(name, "]") && i < len(name)-2 {
		name, params = name[:i], name[i+1:len(name)-1]
	}
	return clipName(file), clipName(name), clipName(params)
}
