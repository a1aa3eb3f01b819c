package suite

import (
	"go/ast"
	"slices"
	"strconv"
	"strings"
)

// slowNames are what tests use that wait, start programs or try things at random.
var slowNames = map[string][]string{
	"time":    strings.Fields("Sleep After Since Until Tick NewTimer NewTicker Millisecond Second Minute"),
	"testing": {"Short", "Benchmark"}, "exec": {"Command", "CommandContext"}, "testscript": {"Run"},
	"quick": {"Check", "CheckEqual"}, "rapid": {"Check"},
}

// surelySlow are those of them that take time whatever their arguments.
var surelySlow = map[string][]string{"time": {"Sleep"}, "testing": {"Short"}, "exec": {"Command", "CommandContext"}}

// slowTests is how many tests that use these make a package slow.
const slowTests = 10

// manyRounds of a loop may take a second.
const manyRounds = 10_000

// takesLong reports whether a test file or a test uses one of some names or has a long loop, outside of benchmarks.
func takesLong(code ast.Node, names map[string][]string) (long bool) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return !long && !goNamed(n.Name.Name, "Benchmark")
		case *ast.SelectorExpr:
			long = long || slices.Contains(names[variableOf(n.X)], n.Sel.Name)
		case *ast.ForStmt:
			bound, is := n.Cond.(*ast.BinaryExpr)
			long = long || is && isMany(bound.Y)
		case *ast.RangeStmt:
			long = long || isMany(n.X)
		case *ast.ValueSpec:
			long = long || slices.ContainsFunc(n.Values, isMany)
		}
		return !long
	})
	return long
}

func isMany(e ast.Expr) bool {
	literal, is := e.(*ast.BasicLit)
	if !is {
		return false
	}
	n, err := strconv.ParseFloat(strings.ReplaceAll(literal.Value, "_", ""), 64)
	return err == nil && n >= manyRounds
}

// isParallel reports whether a test says at its top level that it runs beside others.
func isParallel(fn *ast.FuncDecl) bool {
	return fn.Body != nil && slices.ContainsFunc(fn.Body.List, func(s ast.Stmt) bool {
		if s, is := s.(*ast.ExprStmt); is {
			if call, is := s.X.(*ast.CallExpr); is {
				method, is := call.Fun.(*ast.SelectorExpr)
				return is && method.Sel.Name == "Parallel"
			}
		}
		return false
	})
}
