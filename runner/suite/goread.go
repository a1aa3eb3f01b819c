package suite

import (
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// GoTests lists what `go test` runs of some files in a directory, in its order: tests, then fuzz tests with their seeds, then
// examples with an output.
func GoTests(dir string, names []string) ([]string, error) {
	all, _, err := readGoTests(dir, names)
	return all, err
}

// readGoTests is GoTests, and says which of them seem to leave state behind.
func readGoTests(dir string, names []string) (all []string, state *goState, err error) {
	var fuzz, examples []string
	state = &goState{leaving: map[string]bool{}, declared: map[string]bool{}, uses: map[string]goUse{}, texts: goTexts{dir: dir}}
	files, shared := token.NewFileSet(), false
	for _, name := range names {
		at := filepath.Join(dir, name)
		if info, err := os.Stat(at); err != nil || !info.Mode().IsRegular() {
			return nil, nil, errors.Join(err, fmt.Errorf("%s is no file", name))
		}
		source, err := os.ReadFile(at)
		if err != nil {
			return nil, nil, err
		}
		f, err := parseGo(files, at, source)
		if err != nil {
			return nil, state, err
		}
		shared = shared || sharesFiles(source)
		state.file(f, source)
		file := files.File(f.Pos())
		text := func(n ast.Node) string { return string(source[file.Offset(n.Pos()):file.Offset(n.End())]) }
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			switch {
			case !ok || fn.Recv != nil:
				state.declare(d, text)
			case goNamed(fn.Name.Name, "Test") && !takesMain(fn):
				state.test(fn, text)
			case goNamed(fn.Name.Name, "Fuzz"):
				fuzz = append(fuzz, fn.Name.Name)
			case !goNamed(fn.Name.Name, "Benchmark"):
				state.helper(fn, text)
			}
		}
		shown := doc.Examples(f)
		slices.SortFunc(shown, func(a, b *doc.Example) int { return a.Order - b.Order })
		for _, e := range shown {
			if e.Output != "" || e.EmptyOutput {
				examples = append(examples, "Example"+e.Name)
			}
		}
	}
	for _, name := range state.tests {
		state.leaving[name] = state.leaving[name] || shared
	}
	return slices.Concat(state.tests, fuzz, examples), state, nil
}

// parseGo reads a file. Methods may have type parameters, as from Go 1.27 on: the parser of an older Go objects, and reads on.
func parseGo(files *token.FileSet, name string, source []byte) (*ast.File, error) {
	f, err := parser.ParseFile(files, name, source, parser.ParseComments|parser.SkipObjectResolution|parser.AllErrors)
	if list, is := errors.AsType[scanner.ErrorList](err); is {
		err = slices.DeleteFunc(list, func(e *scanner.Error) bool { return e.Msg == "method must have no type parameters" }).Err()
	}
	return f, err
}

// spaceless is a character as the names of subtests have it.
func spaceless(r rune) rune {
	if unicode.IsSpace(r) {
		return '_'
	}
	return r
}

// goNamed reports whether a function has the name of a test: what follows the prefix does not begin with a small letter.
func goNamed(name, prefix string) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	first, _ := utf8.DecodeRuneInString(rest)
	return ok && (rest == "" || !unicode.IsLower(first))
}

// takesMain reports whether a function is what runs the tests, and no test: func TestMain(m *testing.M).
func takesMain(fn *ast.FuncDecl) bool {
	return fn.Name.Name == "TestMain" && len(fn.Type.Params.List) == 1 && isTestingM(fn.Type.Params.List[0].Type)
}

// isTestingM reports whether a type is *testing.M, however that package is imported.
func isTestingM(t ast.Expr) bool {
	of, ok := t.(*ast.StarExpr)
	if !ok {
		return false
	}
	switch of := of.X.(type) {
	case *ast.SelectorExpr:
		return of.Sel.Name == "M"
	case *ast.Ident:
		return of.Name == "M"
	}
	return false
}
