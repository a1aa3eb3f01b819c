package where

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/parser/operator"
	"github.com/expr-lang/expr/parser/utils"
)

// node is a part of an expression as it was written.
type node interface {
	fmt.Stringer
	character() int
}

// place is the character at which a node stands, counted from 1.
type place int

func (p place) character() int { return int(p) }

// The kinds of nodes.
type (
	literalNode struct {
		place
		value any // a bool, float64 or string
	}
	wordNode struct {
		place
		word string
	}
	memberNode struct { // of.key, or of["key"]
		place
		of, key node
	}
	unaryNode struct {
		place
		operator string
		of       node
	}
	binaryNode struct {
		place
		operator    string
		left, right node
	}
	listNode struct {
		place
		items []node
	}
)

// valueOf is the value of a literal of one type.
func valueOf[T bool | float64 | string](n node) (T, bool) {
	l, _ := n.(literalNode)
	v, ok := l.value.(T)
	return v, ok
}

func (n literalNode) String() string {
	switch v := n.value.(type) {
	case string:
		return strconv.Quote(v)
	case float64:
		return strconv.FormatFloat(v, 'g', 15, 64)
	}
	return fmt.Sprint(n.value)
}

func (n wordNode) String() string { return n.word }

func (n memberNode) String() string {
	if key, ok := valueOf[string](n.key); ok && utils.IsValidIdentifier(key) {
		return n.of.String() + "." + key
	}
	return fmt.Sprintf("%s[%s]", n.of, n.key)
}

func (n unaryNode) String() string {
	of := grouped(n.of, operator.Unary[n.operator].Precedence)
	if n.operator == "not" {
		return "not " + of
	}
	return n.operator + of
}

func (n binaryNode) String() string {
	own := operator.Binary[n.operator].Precedence
	return grouped(n.left, own) + " " + n.operator + " " + grouped(n.right, own+1)
}

func (n listNode) String() string {
	items := make([]string, len(n.items))
	for i, item := range n.items {
		items[i] = item.String()
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// grouped is the text of a node, in parentheses if its operator binds less tightly than least.
func grouped(n node, least int) string {
	if b, ok := n.(binaryNode); ok && operator.Binary[b.operator].Precedence < least {
		return "(" + b.String() + ")"
	}
	return n.String()
}
