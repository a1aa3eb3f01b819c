package where

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// patternsMax bounds how many characters all patterns of an expression compare a text with at a time.
const patternsMax = 500

// compiler makes functions of the parts of an expression.
type compiler struct {
	asks     []asked // names that the term has so far
	patterns int     // the size of all patterns so far
}

// part makes a truth, number, text or words of a part of an expression.
func (c *compiler) part(n node) (any, error) {
	switch n := n.(type) {
	case literalNode:
		switch v := n.value.(type) {
		case bool:
			return truth(func(facts) bool { return v }), nil
		case float64:
			return number(func(facts) float64 { return v }), nil
		case string:
			return text(func(facts) string { return v }), nil
		}
	case wordNode, memberNode:
		return c.name(n)
	case unaryNode:
		return c.unary(n)
	case binaryNode:
		return c.binary(n)
	}
	return nil, fault(n, unusable, n)
}

func (c *compiler) name(n node) (any, error) {
	path, ok := pathOf(n)
	if !ok {
		return nil, fault(n, "%.60s is no name", n)
	}
	value := find(path)
	if value == nil {
		e := fault(first(n), "there is no %.60s", path)
		if e.Unknown = path; !strings.HasPrefix(path, ofDevice) {
			e.Unknown, _, _ = strings.Cut(path, ".")
		}
		return nil, e
	}
	if !slices.ContainsFunc(c.asks, func(a asked) bool { return a.name == path }) {
		c.asks = append(c.asks, asked{path, value, strings.HasPrefix(path, ofDevice)})
	}
	return value, nil
}

// first is where a name begins.
func first(n node) node {
	for {
		m, ok := n.(memberNode)
		if !ok {
			return n
		}
		n = m.of
	}
}

// pathOf is a name with its dots: tag.site, also for tag["site"].
func pathOf(n node) (string, bool) {
	switch n := n.(type) {
	case wordNode:
		return n.word, true
	case memberNode:
		of, ok := pathOf(n.of)
		key, isText := valueOf[string](n.key)
		if ok && isText {
			return of + "." + key, true
		}
	}
	return "", false
}

func (c *compiler) unary(n unaryNode) (any, error) {
	part, err := c.part(n.of)
	if err != nil {
		return nil, err
	}
	switch not := n.operator == "not" || n.operator == "!"; of := part.(type) {
	case truth:
		if not {
			return truth(func(f facts) bool { return !of(f) }), nil
		}
	case number:
		if n.operator == "-" {
			return number(func(f facts) float64 { return -of(f) }), nil
		}
		if n.operator == "+" {
			return of, nil
		}
	}
	return nil, fault(n, "%s stands before %s, which is %s: parentheses say what it belongs to, as in not (os == \"linux\")", n.operator, n.of, kind(part))
}

func (c *compiler) binary(n binaryNode) (any, error) {
	if e := dashed(n); e != nil {
		return nil, e
	}
	left, err := c.part(n.left)
	if err != nil {
		return nil, err
	}
	if list, ok := n.right.(listNode); ok && n.operator == "in" {
		return c.among(n, left, list)
	}
	right, err := c.part(n.right)
	if err != nil {
		return nil, err
	}
	var made any
	switch a := left.(type) {
	case truth:
		if b, ok := right.(truth); ok {
			made = ofTruths(n.operator, a, b)
		}
	case number:
		if b, ok := right.(number); ok {
			made = ofNumbers(n.operator, a, b)
		}
	case text:
		if b, ok := right.(words); ok && n.operator == "in" {
			made = truth(func(f facts) bool { return b.has(f, a(f)) })
		} else if b, ok := right.(text); ok && n.operator == "matches" {
			return c.matches(n, a)
		} else if ok {
			made = ofTexts(n.operator, a, b)
		}
	}
	if made == nil {
		return nil, fault(n, "%s does not go with %s, which is %s, and %s, which is %s%s", n.operator, n.left, kind(left), n.right, kind(right), quoteHint(left, right))
	}
	return made, nil
}

func quoteHint(left, right any) string {
	_, a := left.(text)
	_, b := right.(number)
	if a && b {
		return ": text stands in quotes"
	}
	return ""
}

// dashed finds names after a dot that have a dash, which would be a minus.
func dashed(n binaryNode) *Error {
	of, isMember := n.left.(memberNode)
	rest, isName := n.right.(wordNode)
	if n.operator != "-" || !isMember || !isName || find(rest.word) != nil {
		return nil
	}
	path, _ := pathOf(of)
	head, key, _ := strings.Cut(path, ".")
	return fault(n, "the - is a minus: write %s[%q]", head, key+"-"+rest.word)
}

func ofTruths(operator string, a, b truth) any {
	switch operator {
	case "and", "&&":
		return truth(func(f facts) bool { return a(f) && b(f) })
	case "or", "||":
		return truth(func(f facts) bool { return a(f) || b(f) })
	case "==":
		return truth(func(f facts) bool { return a(f) == b(f) })
	case "!=":
		return truth(func(f facts) bool { return a(f) != b(f) })
	}
	return nil
}

func ofNumbers(operator string, a, b number) any {
	switch operator {
	case "==":
		return truth(func(f facts) bool { return a(f) == b(f) })
	case "!=":
		return truth(func(f facts) bool { return a(f) != b(f) })
	case "<":
		return truth(func(f facts) bool { return a(f) < b(f) })
	case "<=":
		return truth(func(f facts) bool { return a(f) <= b(f) })
	case ">":
		return truth(func(f facts) bool { return a(f) > b(f) })
	case ">=":
		return truth(func(f facts) bool { return a(f) >= b(f) })
	case "+":
		return number(func(f facts) float64 { return a(f) + b(f) })
	case "-":
		return number(func(f facts) float64 { return a(f) - b(f) })
	case "*":
		return number(func(f facts) float64 { return a(f) * b(f) })
	case "/":
		return number(func(f facts) float64 { return a(f) / b(f) })
	}
	return nil
}

func ofTexts(operator string, a, b text) any {
	switch operator {
	case "==":
		return truth(func(f facts) bool { return a(f) == b(f) })
	case "!=":
		return truth(func(f facts) bool { return a(f) != b(f) })
	case "contains":
		return truth(func(f facts) bool { return strings.Contains(a(f), b(f)) })
	case "startsWith":
		return truth(func(f facts) bool { return strings.HasPrefix(a(f), b(f)) })
	case "endsWith":
		return truth(func(f facts) bool { return strings.HasSuffix(a(f), b(f)) })
	}
	return nil
}

// among makes a truth of x in ["a", "b"].
func (c *compiler) among(n binaryNode, left any, list listNode) (any, error) {
	var texts []string
	var numbers []float64
	for _, item := range list.items {
		if v, ok := valueOf[string](item); ok {
			texts = append(texts, v)
		} else if v, ok := valueOf[float64](item); ok {
			numbers = append(numbers, v)
		}
	}
	if a, ok := left.(text); ok && len(texts) == len(list.items) {
		return truth(func(f facts) bool { return slices.Contains(texts, a(f)) }), nil
	}
	if a, ok := left.(number); ok && len(numbers) == len(list.items) {
		return truth(func(f facts) bool { return slices.Contains(numbers, a(f)) }), nil
	}
	return nil, fault(n, "%s is %s, and must be in a list of the same: [\"a\", \"b\"] or [1, 2]", n.left, kind(left))
}

// matches makes a truth of a text that a pattern is to be found in.
func (c *compiler) matches(n binaryNode, a text) (any, error) {
	pattern, ok := valueOf[string](n.right)
	if !ok {
		return nil, fault(n, "a pattern is a text in quotes, and %s is none", n.right)
	}
	size := len(pattern)
	if strings.Contains(pattern, "{") { // it may repeat parts
		tree, err := syntax.Parse(pattern, syntax.Perl)
		if err != nil {
			return nil, fault(n.right, "%v", err)
		}
		size = sizeOf(tree)
	}
	if c.patterns += size; c.patterns > patternsMax {
		return nil, fault(n.right, "its patterns are too large together: they come to %d characters, with repeats, and %d are allowed", c.patterns, patternsMax)
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fault(n.right, "%v", err)
	}
	return truth(func(f facts) bool { return re.MatchString(a(f)) }), nil
}

// sizeOf is how many characters a pattern compares a text with at a time.
func sizeOf(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += sizeOf(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}
