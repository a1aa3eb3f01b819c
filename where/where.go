// Package where judges workers by the expressions that tasks give, such as
//
//	gpu.memory_gb >= 40 and os == "linux" and tag.site == "b2"
//
// The grammar is that of github.com/expr-lang/expr, less all that can loop or grow: an expression has names, values and
// operators, and takes a time that its length bounds. It is pure: an [Expression] may be used by many at a time.
package where

import (
	"fmt"

	"github.com/labmesh/labmesh"
)

// BytesMax bounds the text of an expression.
const BytesMax = 2 << 10

// Expression is something that holds of a worker or does not.
type Expression struct {
	terms  []term
	device bool // a term asks for something of a device
}

// term is a part of an expression: all parts must hold.
type term struct {
	node   node // for its text
	holds  truth
	asks   []asked
	device bool
}

// Error is why a text is no expression.
type Error struct {
	At      int    // the character at which it was seen, counted from 1
	Message string // for people
	Unknown string // a name that is none of [Known]; "" where something else is wrong
}

func (e *Error) Error() string { return fmt.Sprintf("at character %d: %s", e.At, e.Message) }

func fault(n node, format string, args ...any) *Error {
	return &Error{At: n.character(), Message: fmt.Sprintf(format, args...)}
}

// Compile reads an expression. The error is an [*Error].
func Compile(text string) (*Expression, error) {
	if len(text) > BytesMax {
		return nil, &Error{At: BytesMax, Message: fmt.Sprintf("it has %d bytes; at most %d are allowed", len(text), BytesMax)}
	}
	tree, err := parse(text)
	if err != nil {
		return nil, err
	}
	return compile(tree)
}

func compile(tree node) (*Expression, error) {
	e, c := &Expression{}, compiler{}
	for _, n := range and(tree, nil) {
		c.asks = nil
		made, err := c.part(n)
		if err != nil {
			return nil, err
		}
		holds, ok := made.(truth)
		if !ok {
			return nil, fault(n, "%s is %s, and not true or false: compare it with something", n, kind(made))
		}
		t := term{node: n, holds: holds, asks: c.asks}
		for _, a := range c.asks {
			t.device = t.device || a.device
		}
		e.terms, e.device = append(e.terms, t), e.device || t.device
	}
	return e, nil
}

// and lists the parts of an expression that must all hold.
func and(n node, terms []node) []node {
	if b, ok := n.(binaryNode); ok && (b.operator == "and" || b.operator == "&&") {
		return and(b.right, and(b.left, terms))
	}
	return append(terms, n)
}

// Holds reports whether the expression holds of a worker. What it asks of a GPU must hold of a single one that answers.
func (e *Expression) Holds(w *labmesh.Worker) bool {
	if !e.hold(facts{w, nil}, false) {
		return false
	}
	if !e.device {
		return true
	}
	found := false
	for i := range w.Capabilities.Devices {
		if d := &w.Capabilities.Devices[i]; isGPU(d) {
			if found = true; e.hold(facts{w, d}, true) {
				return true
			}
		}
	}
	return !found && e.hold(facts{w, &noDevice}, true)
}

// HoldsWith reports whether the expression holds of a worker and this device of it.
func (e *Expression) HoldsWith(w *labmesh.Worker, d *labmesh.Device) bool {
	return e.hold(facts{w, d}, false) && e.hold(facts{w, d}, true)
}

// hold reports whether all terms hold that ask for something of a device, or all others.
func (e *Expression) hold(f facts, device bool) bool {
	for i := range e.terms {
		if t := &e.terms[i]; t.device == device && !t.holds(f) {
			return false
		}
	}
	return true
}
