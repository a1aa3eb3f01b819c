package suite

import (
	"bytes"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// removesHere is a call that removes something by a path from the directory of the package.
var removesHere = regexp.MustCompile(`\bos\.Remove(All)?\("[^/"]`)

// sharesFiles reports whether the file with a TestMain removes files of the package's directory. Tests leave them there, and
// later ones may rely on that.
func sharesFiles(source []byte) bool {
	return bytes.Contains(source, []byte("func TestMain(")) && removesHere.Match(source)
}

// ofMachine is what a machine has once: a database server, or a fixed path that tests remove. Each pattern begins with plain text,
// which is found quickly.
var ofMachine = []*regexp.Regexp{
	regexp.MustCompile(`:(5432|3306|6379|27017|5672|9092|9200|11211)\b`),
	regexp.MustCompile(`"((postgres|postgresql|mysql|mongodb|redis|amqp)://|[A-Z_]*(DATABASE_UR[LI]|_DSN)")`),
	regexp.MustCompile(`dbname=`),
	regexp.MustCompile(`os\.Remove(All)?\(("(/var)?/tmp/[^"]+"|filepath\.Join\(os\.TempDir\(\), "[^"]+"\))\)`),
}

// A file may also give a fixed path a name first.
var (
	namesPath    = regexp.MustCompile(`= "(/var)?/tmp/[^"]+"\n`)
	changesFiles = regexp.MustCompile(`os\.(Remove|Mkdir\(|MkdirAll|WriteFile|Create\()`)
)

// usesMachine reports whether a test file names such a thing. At home no two programs of its package use that at the same time.
func usesMachine(source []byte) bool {
	return namesPath.Match(source) && changesFiles.Match(source) || slices.ContainsFunc(ofMachine, func(sign *regexp.Regexp) bool { return sign.Match(source) })
}

// checksLeaks is a TestMain that speaks of leaks, as one does that calls goleak.
var checksLeaks = regexp.MustCompile(`func TestMain\((.*\n+\t)*.*[lL]eak`)

// dropsFlags is a TestMain that keeps only the name of its program. Each part of its package would run all tests.
var dropsFlags = regexp.MustCompile(`func TestMain\((.*\n+\t)*.*os\.Args = (os\.Args\[0?:1\]|\[\]string\{(os\.Args\[0\]|"[^"]*")\})`)

var (
	speaksLate = regexp.MustCompile(`(?s)(time\.(Sleep|After)\(|\.Done\(\)).*\b(t\.(Error|Fatal|Fail|Log)|assert\.|require\.)`)
	waitsFor   = regexp.MustCompile(`<-|[wW]ait|Eventually|Lock\(|Read`)
)

// outlives reports whether a test starts a goroutine that speaks to it after a delay, and does not seem to wait for that.
// Go notices only while later tests keep the program running.
func outlives(fn *ast.FuncDecl, text func(ast.Node) string) (does bool) {
	ast.Inspect(fn, func(n ast.Node) bool {
		if _, is := n.(*ast.GoStmt); is && speaksLate.MatchString(text(n)) {
			does = does || !waitsFor.MatchString(strings.Replace(text(fn), text(n), "", 1))
		}
		return !does
	})
	return does
}

// goState is what the tests of a package seem to leave to one another.
type goState struct {
	leaving  map[string]bool  // tests that leave something behind
	declared map[string]bool  // variables of the test files
	uses     map[string]goUse // by function
	tests    []string         // so far
	atEnd    []string         // see [checkedAtEnd]
	texts    goTexts
	skips    bool // one of them skips itself for want of an earlier one
	parallel int  // of them run beside others
	slow     int  // of the others surely take time
	single   bool // they are not to be split, as when they use what a machine has once
	checked  bool // a TestMain looks for leaks
	long     bool // they may take long
}

// file takes what the text of a test file says of its package.
func (s *goState) file(f *ast.File, source []byte) {
	s.long = s.long || takesLong(f, slowNames)
	s.checked = s.checked || checksLeaks.Match(source)
	s.single = s.single || usesMachine(source) || dropsFlags.Match(source)
}

// declare takes a declaration at the top of a test file.
func (s *goState) declare(d ast.Decl, text func(ast.Node) string) {
	s.texts.declare(d, text)
	if vars, ok := d.(*ast.GenDecl); ok && vars.Tok == token.VAR {
		for _, spec := range vars.Specs {
			for _, name := range spec.(*ast.ValueSpec).Names {
				s.declared[name.Name] = true
			}
		}
	}
}

// watch says whether a TestMain may fail after the tests.
func (s *goState) watch() labmesh.Watch {
	if len(s.atEnd) > 0 {
		return labmesh.WatchFile
	}
	return labmesh.Unwatched
}

// chained reports whether a test reads what an earlier one has left in a variable of the test files or a file, or they are steps.
func (s *goState) chained() bool {
	return s.skips || areSteps(s.tests) || s.passesVariables() || s.texts.chained()
}

// passesVariables reports whether a test reads such a variable and does not replace it, or TestMain checks one in the end. The helpers
// that they name count as part of them.
func (s *goState) passesVariables() bool {
	left := map[string]bool{}
	for _, test := range s.tests {
		all := []goUse{s.uses[test]}
		for name := range all[0].named {
			if helper, is := s.uses[name]; is && name != test {
				all = append(all, helper)
			}
		}
		for name := range left {
			if slices.ContainsFunc(all, func(u goUse) bool { return u.named[name] }) && !slices.ContainsFunc(all, func(u goUse) bool { return u.sets[name] && !u.compares[name] }) {
				return true
			}
		}
		for _, u := range all {
			for _, name := range u.leaves {
				if s.declared[name] {
					left[name] = true
				}
			}
		}
	}
	for name := range left {
		if slices.ContainsFunc(s.atEnd, func(word string) bool { return word == name || s.uses[word].named[name] }) {
			return true
		}
	}
	return false
}

// test takes the next test.
func (s *goState) test(fn *ast.FuncDecl, text func(ast.Node) string) {
	s.skips = s.skips || skipsForEarlier(text(fn), s.tests)
	s.single = s.single || outlives(fn, text)
	if s.tests = append(s.tests, fn.Name.Name); isParallel(fn) {
		s.parallel++
	} else if takesLong(fn, surelySlow) {
		s.slow++
	}
	s.uses[fn.Name.Name] = useOf(fn, text)
	s.leaving[fn.Name.Name] = len(s.uses[fn.Name.Name].leaves) > 0
	s.texts.tests = append(s.texts.tests, handedBy(fn.Name.Name, text(fn), s.uses[fn.Name.Name]))
}

// helper takes a function that is no test.
func (s *goState) helper(fn *ast.FuncDecl, text func(ast.Node) string) {
	s.uses[fn.Name.Name] = useOf(fn, text)
	s.texts.helpers = append(s.texts.helpers, handedBy(fn.Name.Name, text(fn), s.uses[fn.Name.Name]))
	if params := fn.Type.Params.List; len(params) > 0 && isTestingM(params[0].Type) {
		s.atEnd = append(s.atEnd, checkedAtEnd(text(fn))...)
	}
}

// goUse is what a function does with names that are not its own.
type goUse struct {
	named, sets map[string]bool
	leaves      []string        // variables that it sets, and does not set back
	compares    map[string]bool // see [comparedIn]; only where it leaves some
}

// useOf is a guess from the text of the function: what is set twice counts as set back, and what the function calls is not seen.
func useOf(fn *ast.FuncDecl, text func(ast.Node) string) goUse {
	u := goUse{named: map[string]bool{}, sets: map[string]bool{}}
	own, set := map[string]bool{"_": true}, map[string][]ast.Expr{}
	assign := func(how token.Token, targets ...ast.Expr) {
		for _, to := range targets {
			if to == nil {
				continue
			}
			if name := text(to); how == token.DEFINE {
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
		case *ast.CallExpr:
			assign(token.ASSIGN, storedIn(n))
		case *ast.IncDecStmt:
			assign(n.Tok, n.X)
		case *ast.ValueSpec:
			declare(n.Names)
		case *ast.Ident:
			u.named[n.Name] = true
		case *ast.Field:
			declare(n.Names)
		}
		return true
	})
	for _, times := range set {
		name := variableOf(times[0])
		if u.sets[name] = !own[name]; len(times) == 1 && name != "" && !own[name] {
			u.leaves = append(u.leaves, name)
		}
	}
	for name := range own {
		delete(u.named, name)
	}
	if len(u.leaves) > 0 {
		u.compares = comparedIn(fn)
	}
	return u
}

// storedIn is the sync.Map or atomic value that a call seems to set, or nil.
func storedIn(call *ast.CallExpr) ast.Expr {
	if method, is := call.Fun.(*ast.SelectorExpr); is && method.Sel.Name == "Store" {
		return method.X
	}
	return nil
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
