package suite

import (
	"bytes"
	"go/ast"
	"go/token"
	"regexp"
)

// removesHere is a call that removes something by a path from the directory of the package.
var removesHere = regexp.MustCompile(`\bos\.Remove(All)?\("[^/"]`)

// sharesFiles reports whether the file with a TestMain removes files of the package's directory. Tests leave them there, and
// later ones may rely on that.
func sharesFiles(source []byte) bool {
	return bytes.Contains(source, []byte("func TestMain(")) && removesHere.Match(source)
}

// leavesState reports whether a Go test sets a variable that is not its own, and does not set it back. Later tests may rely on
// that. It is a guess from the text of the function: what is set twice counts as set back, and what the function calls is not seen.
func leavesState(fn *ast.FuncDecl, file *token.File, source []byte) bool {
	own, set := map[string]bool{"_": true}, map[string][]ast.Expr{}
	assign := func(how token.Token, targets ...ast.Expr) {
		for _, to := range targets {
			if to == nil {
				continue
			}
			if name := string(source[file.Offset(to.Pos()):file.Offset(to.End())]); how == token.DEFINE {
				own[name] = true
			} else {
				set[name] = append(set[name], to)
			}
		}
	}
	declare := func(names []*ast.Ident) {
		for _, name := range names {
			own[name.Name] = true
		}
	}
	ast.Inspect(fn, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			assign(n.Tok, n.Lhs...)
		case *ast.RangeStmt:
			assign(n.Tok, n.Key, n.Value)
		case *ast.IncDecStmt:
			assign(n.Tok, n.X)
		case *ast.ValueSpec:
			declare(n.Names)
		case *ast.Field:
			declare(n.Names)
		}
		return true
	})
	for _, times := range set {
		if name := variableOf(times[0]); len(times) == 1 && name != "" && !own[name] {
			return true
		}
	}
	return false
}

// variableOf is the name that a.b[i] or *a begins with; "" where it begins with a call or the like.
func variableOf(e ast.Expr) string {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return variableOf(e.X)
	case *ast.IndexExpr:
		return variableOf(e.X)
	case *ast.StarExpr:
		return variableOf(e.X)
	}
	return ""
}
