package where

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
	"github.com/expr-lang/expr/parser/operator"
	"github.com/expr-lang/expr/parser/utils"
)

const unusable = "%.60s cannot be used: there are names, texts, numbers, and, or, not, ==, !=, <, <=, >, >=, in, matches, contains, startsWith, endsWith, +, -, * and /"

// parser builds a tree of expr's tokens by expr's precedences. The parser and the tree of expr would link all
// functions of that language and, by their use of reflection, every method of the program (decision 44).
type parser struct {
	tokens []lexer.Token // the last one is EOF, and stays
	err    *Error        // the first; after it there are no more tokens
}

// parse reads the tree of an expression. The error is an [*Error].
func parse(text string) (node, error) {
	tokens, err := lexer.Lex(file.NewSource(text))
	if e := (*file.Error)(nil); errors.As(err, &e) {
		return nil, &Error{At: e.From + 1, Message: e.Message}
	} else if err != nil {
		return nil, &Error{At: 1, Message: err.Error()}
	}
	p := &parser{tokens: tokens}
	n := p.expression(0)
	p.accept(lexer.Operator, ";")
	if t := p.next(); !t.Is(lexer.EOF) {
		p.unexpected(t)
	}
	if p.err != nil {
		return nil, p.err
	}
	return n, nil
}

func (p *parser) next() lexer.Token {
	t := p.tokens[0]
	if len(p.tokens) > 1 {
		p.tokens = p.tokens[1:]
	}
	return t
}

// accept passes over the next token if it is this one.
func (p *parser) accept(kind lexer.Kind, value string) bool {
	if !p.tokens[0].Is(kind, value) {
		return false
	}
	p.next()
	return true
}

func (p *parser) expect(kind lexer.Kind, value string) {
	if !p.accept(kind, value) {
		p.unexpected(p.next())
	}
}

func (p *parser) fail(t lexer.Token, format string, args ...any) node {
	if p.err == nil {
		p.err = &Error{At: placeOf(t).character(), Message: fmt.Sprintf(format, args...)}
	}
	p.tokens = p.tokens[len(p.tokens)-1:]
	return wordNode{}
}

func (p *parser) unexpected(t lexer.Token) node {
	switch {
	case t.Is(lexer.EOF):
		return p.fail(t, "it ends too early")
	case t.Is(lexer.Operator, "="):
		return p.fail(t, "= compares nothing: write ==")
	case t.Is(lexer.Identifier, "AND", "OR", "IN"):
		return p.fail(t, "unexpected token %s: write and, or and in with small letters", t)
	case t.Is(lexer.Operator, "let", "if", "?", "?."), t.Is(lexer.Bracket, "{"):
		return p.fail(t, unusable, t.Value)
	}
	return p.fail(t, "unexpected token %.80s", t)
}

func placeOf(t lexer.Token) place { return place(t.From + 1) }

// expression reads operands and the operators between them that bind at least as tightly as least.
func (p *parser) expression(least int) node {
	left := p.operand()
	for {
		t, width := p.tokens[0], 1
		negated := t.Is(lexer.Operator, "not") && operator.AllowedNegateSuffix(p.tokens[1].Value)
		if negated {
			t, width = p.tokens[1], 2
		}
		op, binary := operator.Binary[t.Value]
		if !t.Is(lexer.Operator) || !binary || op.Precedence < least {
			return left
		}
		p.tokens = p.tokens[width:]
		right := p.expression(op.Precedence + 1)
		left = binaryNode{placeOf(t), t.Value, left, right}
		if negated {
			left = unaryNode{placeOf(t), "not", left}
		}
		for operator.IsComparison(t.Value) && p.tokens[0].Is(lexer.Operator) && operator.IsComparison(p.tokens[0].Value) { // 4 <= slots <= 8
			t = p.next()
			link := binaryNode{placeOf(t), t.Value, right, p.expression(op.Precedence + 1)}
			left, right = binaryNode{placeOf(t), "&&", left, link}, link.right
		}
	}
}

func (p *parser) operand() node {
	t := p.next()
	op, unary := operator.Unary[t.Value]
	switch {
	case unary && t.Is(lexer.Operator):
		return unaryNode{placeOf(t), t.Value, p.expression(op.Precedence)}
	case t.Is(lexer.Identifier, "true", "false"):
		return literalNode{placeOf(t), t.Value == "true"}
	case t.Is(lexer.Identifier) && p.tokens[0].Is(lexer.Bracket, "("):
		return p.fail(t, unusable, t.Value+"(…)")
	case t.Is(lexer.Identifier):
		return p.members(wordNode{placeOf(t), t.Value})
	case t.Is(lexer.String):
		return literalNode{placeOf(t), t.Value}
	case t.Is(lexer.Number):
		return p.number(t)
	case t.Is(lexer.Bracket, "["):
		return p.list(t)
	case t.Is(lexer.Bracket, "("):
		n := p.expression(0)
		p.expect(lexer.Bracket, ")")
		return p.members(n)
	}
	return p.unexpected(t)
}

// members reads the rest of a name: .site or ["site"].
func (p *parser) members(n node) node {
	for {
		switch t := p.tokens[0]; {
		case p.accept(lexer.Operator, "."):
			if t = p.next(); !t.Is(lexer.Identifier) && (!t.Is(lexer.Operator) || !utils.IsValidIdentifier(t.Value)) { // tag.in is a name
				return p.fail(t, "expected name")
			}
			n = memberNode{placeOf(t), n, literalNode{placeOf(t), t.Value}}
		case p.accept(lexer.Bracket, "["):
			n = memberNode{placeOf(t), n, p.expression(0)}
			p.expect(lexer.Bracket, "]")
		default:
			return n
		}
	}
}

// list reads what follows the opening bracket of ["a", "b"].
func (p *parser) list(open lexer.Token) node {
	list := listNode{place: placeOf(open)}
	for p.err == nil && !p.accept(lexer.Bracket, "]") {
		list.items = append(list.items, p.expression(0))
		if !p.tokens[0].Is(lexer.Bracket, "]") {
			p.expect(lexer.Operator, ",")
		}
	}
	return list
}

func (p *parser) number(t lexer.Token) node {
	digits, base := strings.ToLower(strings.ReplaceAll(t.Value, "_", "")), 10 // 010 is ten
	if strings.ContainsAny(digits, "xob") {
		base = 0
	}
	if n, err := strconv.ParseInt(digits, base, 64); err == nil {
		return literalNode{placeOf(t), float64(n)}
	}
	if f, err := strconv.ParseFloat(digits, 64); err == nil && base == 10 && strings.ContainsAny(digits, ".e") {
		return literalNode{placeOf(t), f}
	}
	return p.fail(t, "%.60s is no number, or too large", t.Value)
}
