package suite

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
)

// Go tests may compare what they find: each holds its result against that of the first, or TestMain looks at all in the end.
// Each part of a package would compare only its own.

var (
	goFailsTest = regexp.MustCompile(`^(\w+\.(Error|Fatal|Fail)\w*|(assert|require)\.\w+)$`)
	goFailsMain = regexp.MustCompile(`(os\.Exit\(| = |return )[1-9]\b|log\.Fatal|panic\(`)
)

// comparedIn are the names on which it depends whether a function fails its test, unless it has replaced their values by then.
func comparedIn(fn *ast.FuncDecl) map[string]bool {
	compared, replaced := map[string]bool{}, map[string]bool{}
	ast.PreorderStack(fn, nil, func(n ast.Node, around []ast.Node) bool {
		var targets []ast.Expr
		switch n := n.(type) {
		case *ast.AssignStmt:
			targets = n.Lhs
		case *ast.CallExpr:
			if to := storedIn(n); to != nil {
				targets = []ast.Expr{to}
			} else if failsTest(n) {
				for _, name := range append(namesIn(n), askedBy(around)...) {
					compared[name] = compared[name] || !replaced[name]
				}
			}
		}
		for _, to := range targets {
			name := variableOf(to)
			replaced[name] = replaced[name] || !slices.Contains(askedBy(around), name)
		}
		return true
	})
	return compared
}

// askedBy are the names in the condition of the innermost if among some nodes.
func askedBy(around []ast.Node) []string {
	for _, n := range slices.Backward(around) {
		if branch, is := n.(*ast.IfStmt); is {
			return append(namesIn(branch.Init), namesIn(branch.Cond)...)
		}
	}
	return nil
}

func failsTest(call *ast.CallExpr) bool {
	method, is := call.Fun.(*ast.SelectorExpr)
	if !is {
		return false
	}
	of, is := method.X.(*ast.Ident)
	isText := method.Sel.Name == "Error" && len(call.Args) == 0 // of an error
	return is && of.Name != "fmt" && !isText && goFailsTest.MatchString(of.Name+"."+method.Sel.Name)
}

func namesIn(root ast.Node) (names []string) {
	if root == nil {
		return nil
	}
	for n := range ast.Preorder(root) {
		if id, is := n.(*ast.Ident); is {
			names = append(names, id.Name)
		}
	}
	return names
}

// checkedAtEnd are the names in what a TestMain does after its tests, if it may fail there.
func checkedAtEnd(main string) []string {
	if _, after, _ := strings.Cut(main, ".Run()"); goFailsMain.MatchString(after) {
		return strings.FieldsFunc(after, isNoWord)
	}
	return nil
}
