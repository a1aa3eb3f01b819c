package suite

import (
	"bytes"
	"go/ast"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// goTimes is a test that runs several times: what became of it, and of its subtests.
type goTimes struct {
	all    []verdict // the worst of each; the test itself last
	last   []labmesh.TestVerdict
	places map[string]int
}

// goRepeats are the verdicts of a package that wait for its end: on tests that run more than once, on tests that failed
// after they had passed, failures of which a TestMain may make nothing, and those whose panic may still come.
type goRepeats struct {
	again bool                // tests may run more than once
	main  bool                // the package has a TestMain
	held  map[string]*goTimes // by test
	fine  map[string]bool     // tests that ended well
	after []verdict           // failures of tests that had ended well
	stray *verdict            // of a test that nobody asked for, and that has ended the program

	panics goPanics
}

// waits reports whether a verdict on a test is to wait for the end of the package, of which so many tests run. The last one
// does: a TestMain may fail after it, and where the worker is lost before that, a test must be left for another to come there.
func (r *goRepeats) waits(v verdict, tests int) bool {
	return r.again || r.held[v.name] != nil || r.main && (v.verdict.Bad() || len(r.fine) == tests)
}

// hold puts the verdicts on one run of a test with the verdicts on its other runs: the worst one counts.
func (r *goRepeats) hold(top string, subs []verdict, v verdict) {
	h := r.held[top]
	if h == nil {
		h = &goTimes{places: map[string]int{}}
		r.held[top] = h
	}
	for _, v := range append(subs, v) {
		i, known := h.places[v.name]
		if !known {
			h.places[v.name] = len(h.all)
			h.all, h.last = append(h.all, v), append(h.last, v.verdict)
			continue
		}
		h.last[i] = v.verdict
		old := &h.all[i]
		seconds := old.seconds + v.seconds
		if v.verdict.Bad() && !old.verdict.Bad() || old.verdict == labmesh.TestSkipped {
			*old = v
		}
		old.seconds = seconds
	}
}

// heldOn is the verdict that waits on a test or a subtest of it; nil where none does.
func (r *goRepeats) heldOn(top, name string) *verdict {
	if h := r.held[top]; h != nil {
		if at, is := h.places[name]; is {
			return &h.all[at]
		}
	}
	return nil
}

// follow takes an event, and returns the verdicts that have waited for a panic alone, and in vain.
func (r *goRepeats) follow(e goEvent) (all []verdict) {
	for _, top := range r.panics.take(e) {
		if h := r.held[top]; h != nil && !r.again && !r.main {
			all = append(all, h.all...)
			delete(r.held, top)
		}
	}
	return all
}

// keepFailures forgets all that waits but the tests that have failed.
func (r *goRepeats) keepFailures() {
	r.after = nil
	maps.DeleteFunc(r.held, func(_ string, h *goTimes) bool {
		return !slices.ContainsFunc(h.all, func(v verdict) bool { return v.verdict.Bad() })
	})
}

// pardon stands before a failure that go test passes over.
const pardon = "it does not count, as for go test: its TestMain ended the package well\n"

// release returns the verdicts that waited, by the order of the tests. Where a package passed although a test had failed, its
// TestMain tried the test again, and the last run counts, or passes over the failure, which then is shown and does not count.
func (r *goRepeats) release(order []string, passed bool) (all []verdict) {
	if !passed {
		all = r.after
	}
	r.after = nil
	for _, name := range order {
		if h := r.held[name]; h != nil {
			delete(r.held, name)
			for i, v := range h.all {
				switch {
				case passed && !h.last[i].Bad():
					v.verdict = h.last[i]
				case passed && v.verdict.Bad():
					v.pardoned, v.message = true, pardon+v.message
				}
				all = append(all, v)
			}
		}
	}
	return all
}

// failedAfter takes a failure of a test that had ended well: something that it printed may have looked like its end. It counts
// unless the package ends well; then it was of another program, whose output a test showed.
func (r *goRepeats) failedAfter(top string, v verdict) {
	if !v.verdict.Bad() || !r.fine[top] {
		return
	}
	delete(r.fine, top)
	v.id, v.name, v.verdict = "", "", labmesh.TestError
	v.message = strings.TrimSpace(top + " failed after it had passed\n" + v.message)
	r.after = append(r.after, v)
}

var (
	packageLine = regexp.MustCompile(`(?m)^package (\w+)`)
	testLine    = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)[\pL\pN_]*)\(`)
)

// runsAgain reports whether tests of the package in a directory run more than once: its TestMain runs all for each of several
// databases, or until they pass, or two have one name, which package a and package a_test may have. It also reports whether there is a TestMain.
func runsAgain(dir string) (again, main bool) {
	of := map[string]string{} // packages, by the names of their tests
	for _, name := range goTestFiles(dir) {
		file := filepath.Join(dir, name)
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		if pkg := packageLine.FindSubmatch(text); pkg != nil {
			for _, name := range testLine.FindAllSubmatch(text, -1) {
				if other := of[string(name[1])]; other != "" && other != string(pkg[1]) {
					again = true
				}
				of[string(name[1])] = string(pkg[1])
			}
		}
		if !bytes.Contains(text, []byte("func TestMain(")) && !bytes.Contains(text, []byte("*testing.M")) {
			continue
		}
		f, err := parseGo(token.NewFileSet(), file, text)
		if err != nil {
			continue
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil {
				main = main || fn.Recv == nil && takesMain(fn)
				again = again || slices.ContainsFunc(fn.Type.Params.List, func(p *ast.Field) bool {
					return isTestingM(p.Type) && len(p.Names) == 1 && runs(fn.Body, p.Names[0].Name) > 1
				})
			}
		}
	}
	return again, main
}

// runs counts how often n calls m.Run, or hands m to another function. Once in a loop counts as two, and so does once in a function
// literal that is not called on the spot.
func runs(n ast.Node, m string) (calls int) {
	isM := func(e ast.Expr) bool {
		if f, ok := e.(*ast.SelectorExpr); ok && f.Sel.Name == "Run" {
			e = f.X
		}
		of, ok := e.(*ast.Ident)
		return ok && of.Name == m
	}
	onTheSpot := map[ast.Node]bool{}
	ast.Inspect(n, func(at ast.Node) bool {
		var repeated *ast.BlockStmt
		switch at := at.(type) {
		case *ast.ForStmt:
			repeated = at.Body
		case *ast.RangeStmt:
			repeated = at.Body
		case *ast.FuncLit:
			if !onTheSpot[at] {
				repeated = at.Body
			}
		case *ast.CallExpr:
			if onTheSpot[at.Fun] = true; isM(at.Fun) || slices.ContainsFunc(at.Args, isM) {
				calls++
			}
		}
		if repeated != nil {
			calls += 2 * runs(repeated, m)
		}
		return repeated == nil
	})
	return calls
}
