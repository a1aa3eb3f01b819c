package where

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/expr-lang/expr/ast"
	exprparser "github.com/expr-lang/expr/parser"
	"pgregory.net/rapid"
)

// fromExpr is a tree of expr as one of this package. What that has no node for becomes a name that there is not.
func fromExpr(n ast.Node) node {
	switch n := n.(type) {
	case *ast.BoolNode:
		return literalNode{value: n.Value}
	case *ast.IntegerNode:
		return literalNode{value: float64(n.Value)}
	case *ast.FloatNode:
		return literalNode{value: n.Value}
	case *ast.StringNode:
		return literalNode{value: n.Value}
	case *ast.IdentifierNode:
		return wordNode{word: n.Value}
	case *ast.MemberNode:
		return memberNode{of: fromExpr(n.Node), key: fromExpr(n.Property)}
	case *ast.UnaryNode:
		return unaryNode{operator: n.Operator, of: fromExpr(n.Node)}
	case *ast.BinaryNode:
		return binaryNode{operator: n.Operator, left: fromExpr(n.Left), right: fromExpr(n.Right)}
	case *ast.ArrayNode:
		var list listNode
		for _, item := range n.Nodes {
			list.items = append(list.items, fromExpr(item))
		}
		return list
	}
	return wordNode{word: "unusable"}
}

var places = regexp.MustCompile(`place:\d+`)

// shape is a tree without its places; "" if it is no expression.
func shape(tree node) string {
	if _, err := compile(tree); err != nil {
		return ""
	}
	return places.ReplaceAllString(fmt.Sprintf("%#v", tree), "")
}

// agreeWithExpr checks a text against expr's own parser, which earlier builds used: both accept it with the same tree, or neither.
func agreeWithExpr(t interface{ Fatalf(string, ...any) }, text string) {
	var want, got string
	if tree, err := exprparser.Parse(text); err == nil {
		want = shape(fromExpr(tree.Node))
	}
	if tree, err := parse(text); err == nil {
		got = shape(tree)
	}
	if got != want {
		t.Fatalf("%q is read as\n%s\nand by expr as\n%s", text, got, want)
	}
}

func TestParseAgreesWithExpr(t *testing.T) {
	t.Parallel()
	pick := func(r *rapid.T, words ...string) string { return rapid.SampledFrom(words).Draw(r, "word") }
	number := func(r *rapid.T) string {
		one := func() string {
			return pick(r, "slots", "-gpus", "+1", "010", "0x1E", "0b11", "0o7", "1_000", ".5", "1e3", "(cpus - 1)", `resources["a-b"]`, "(resources).in", "99999999999999999999")
		}
		text := one()
		for range rapid.IntRange(0, 2).Draw(r, "operators") {
			text += pick(r, " + ", " - ", " * ", " / ") + one()
		}
		return text
	}
	term := func(r *rapid.T) string {
		switch pick(r, "chain", "list", "text", "truth") {
		case "chain":
			text := number(r)
			for range rapid.IntRange(1, 3).Draw(r, "links") {
				text += pick(r, " < ", " >= ", " <= ", " == ") + number(r)
			}
			return text
		case "list":
			return number(r) + pick(r, " in ", " not in ") + pick(r, "[]", "[1]", "[1, 2.5,]", "[,]", "[1 2]")
		case "text":
			return pick(r, "os", `'a\n'`, "`b`") + pick(r, " != ", " not contains ", " matches ", " not in ", " not == ") + pick(r, "tag.not", `"x"`, "tools")
		}
		return pick(r, "true", "not gpu.mig", "!!false", "not (slots > 1)", "gpu.mig == true /* so */")
	}
	rapid.Check(t, func(r *rapid.T) {
		text := term(r)
		for range rapid.IntRange(0, 3).Draw(r, "terms") {
			if text += pick(r, " and ", " or ", " && ", " || ") + term(r); rapid.Bool().Draw(r, "parentheses") {
				text = "(" + text + ")"
			}
		}
		agreeWithExpr(r, text+pick(r, "", ";", " // so"))
	})
}

func FuzzParseAgreesWithExpr(f *testing.F) {
	for _, text := range []string{`gpu.name not matches "A|H" and tag["site"] in ["b2",];`, `1 < -slots * 0x2 <= 8. or !(os == 'a')`, "not", "os not", strings.Repeat("[", 99)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { agreeWithExpr(t, text[:min(len(text), BytesMax)]) })
}
