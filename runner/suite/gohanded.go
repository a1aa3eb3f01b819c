package suite

import (
	"go/ast"
	"go/doc"
	"os"
	"strings"
	"time"

	"github.com/labmesh/labmesh/runner/suite/handed"
)

// goTexts are the tests of a Go package as package handed reads them.
type goTexts struct {
	dir            string
	outer          []string
	tests, helpers []*handed.Function
}

// declare takes the constants and variables of a declaration, which may be paths.
func (t *goTexts) declare(d ast.Decl, text func(ast.Node) string) {
	all, is := d.(*ast.GenDecl)
	if !is {
		return
	}
	for _, spec := range all.Specs {
		if one, is := spec.(*ast.ValueSpec); is && len(one.Names) == 1 && len(one.Values) == 1 {
			t.outer = append(t.outer, one.Names[0].Name+" = "+strings.Join(strings.Fields(text(one.Values[0])), " "))
		}
	}
}

func handedBy(name, text string, use goUse) *handed.Function {
	_, body, _ := strings.Cut(text, "{")
	lines := strings.Split(body, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
	}
	return &handed.Function{Name: name, Lines: lines, Shares: func(name string) bool { return use.named[name] && !doc.IsPredeclared(name) }}
}

// chained reports whether a test needs a file that an earlier one leaves, or a variable of the environment.
func (t *goTexts) chained() bool {
	return handed.NewSource(t.outer, t.helpers).Chained(t.tests, handed.NewSent(os.DirFS(t.dir), time.Now()))
}
