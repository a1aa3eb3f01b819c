// Package ends keeps the beginning and the end of a text of any length: programs say there what they do and why they stop.
package ends

import (
	"cmp"
	"fmt"
	"strings"
)

// Usual is how many bytes are kept of each end, unless a Text says otherwise.
const Usual = 4 << 10

// Text gathers text. The zero value is ready.
type Text struct {
	Each int // bytes that are kept of its beginning; of its end up to twice as many are

	head, tail []byte
	left       int // bytes left out between them
}

// Add appends s.
func (t *Text) Add(s string) {
	each := cmp.Or(t.Each, Usual)
	n := min(each-len(t.head), len(s))
	t.head, t.tail = append(t.head, s[:n]...), append(t.tail, s[n:]...)
	if over := len(t.tail) - each; over > each {
		t.left += over
		t.tail = append(t.tail[:0], t.tail[over:]...)
	}
}

// Head is the beginning of the text.
func (t *Text) Head() string { return string(t.head) }

// String is the text, with a line that says how much was left out. One that was cut is valid UTF-8.
func (t *Text) String() string {
	if t.left == 0 {
		return string(t.head) + string(t.tail)
	}
	return strings.ToValidUTF8(fmt.Sprintf("%s\n[labmesh: %d bytes left out here]\n%s", t.head, t.left, t.tail), "\uFFFD")
}
