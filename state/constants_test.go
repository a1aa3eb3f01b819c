package state

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// limits are all numbers in the rules of the state, outside of before10.go. They bound what is kept, and name forms, units and
// levels. None of them judges a task or a worker: the leader does that (package scheduler), and its numbers may change freely.
// Whoever changes a number here has replicas of two builds hold different states. It needs a new feature level, and the
// old number stays for the levels below.
var limits = map[string]string{
	// For how long and how much is kept.
	"inviteKeep": "30 * 24 * time.Hour", "keyKeep": "30 * 24 * time.Hour", "PartsFor": "15 * time.Minute", "PartsBytesMax": "512 << 20",
	"outcomesMax": "8", "programsMax": "512", "runsMax": "16", "workBytes": "4096", "keptMax": "1024", "keptBytesMax": "8 << 20", "rememberMax": "16_384", "entryCases": "1 << 20", "useKeep": "28", "sweepsKept": "256",

	// All of a device, where parts are added up.
	"wholeDevice": "1.001",

	// The wait before a task runs again that the mesh itself lost, as the backoff of a task's own failures is one of the mesh's rules.
	"backoffInfra": "time.Second", "backoffInfraMax": "30 * time.Second",

	// Feature levels.
	"accessLevel": "4", "lightLevel": "4", "grantLevel": "11", "runsLevel": "12",
}

// inline are the numbers within functions: units, sizes of buffers and of names.
var inline = map[string]string{
	"batch.go": "20", "cluster.go": "time.Microsecond 2", "form.go": "6", "class.go": "2 8", "order.go": "3 2", "outcome.go": "time.Second", "retention.go": "time.Second",
	"secret.go": "1024", "shares.go": "1000", "snapshot.go": "16 16", "sweep.go": "20", "task.go": "time.Second",
}

// TestTheStateJudgesNothing: a rule of judgement needs a number that somebody tunes. There is none outside of
// before10.go, neither as a constant nor within a function.
func TestTheStateJudgesNothing(t *testing.T) {
	t.Parallel()
	files := must.Get(os.ReadDir("."))(t)
	found := map[string]bool{}
	for _, f := range files {
		if !strings.HasSuffix(f.Name(), ".go") || strings.HasSuffix(f.Name(), "_test.go") || f.Name() == "before10.go" {
			continue
		}
		fset := token.NewFileSet()
		file := must.Get(parser.ParseFile(fset, f.Name(), nil, parser.SkipObjectResolution))(t)
		var within []string
		ast.Inspect(file, func(n ast.Node) bool {
			if v, ok := n.(*ast.ValueSpec); ok {
				for i, value := range v.Values {
					name, text := v.Names[i].Name, types.ExprString(value)
					if !tuned(value) {
						continue
					}
					if found[name] = true; limits[name] != text {
						t.Errorf("%s: %s = %s: it is %q in this test", fset.Position(v.Pos()), name, text, limits[name])
					}
				}
				return false
			}
			if e, ok := n.(ast.Expr); ok && number(e) {
				within = append(within, types.ExprString(e))
				return false
			}
			return true
		})
		if got := strings.Join(within, " "); got != inline[f.Name()] {
			t.Errorf("%s has the numbers %q within functions, and had %q", f.Name(), got, inline[f.Name()])
		}
	}
	for name := range limits {
		if !found[name] {
			t.Errorf("%s is there no more", name)
		}
	}
}

// tuned reports whether there is a number in e.
func tuned(e ast.Expr) (found bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		e, ok := n.(ast.Expr)
		found = found || ok && number(e)
		return !found
	})
	return found
}

// number reports whether e is a number other than 0 and 1, or a unit of time.
func number(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return (e.Kind == token.INT || e.Kind == token.FLOAT) && e.Value != "0" && e.Value != "1"
	case *ast.SelectorExpr:
		x, ok := e.X.(*ast.Ident)
		return ok && x.Name == "time" && slices.Contains(strings.Fields("Nanosecond Microsecond Millisecond Second Minute Hour"), e.Sel.Name)
	}
	return false
}
