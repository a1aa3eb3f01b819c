package detect

import (
	"bytes"
	"cmp"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Limits on what is told of files that come first.
const (
	firstFiles = 2000
	nameLeast  = 4 // letters of the name of a file that holds data, for it to be looked for in programs
)

// Concerned lists the files with tests, or the Go packages, that a change of some files concerns, those first that it concerns most closely: what
// was changed, what imports that, and so on. Files are all there are; both are as seen from the root.
func (p *Suite) Concerned(files, changed []string) []string {
	var g imports
	switch p.Framework {
	case suiterun.Go:
		g = p.goImports(files)
		for i, file := range changed {
			changed[i] = g.packageOf(file)
		}
	case suiterun.Pytest, suiterun.Unittest:
		g = p.pythonImports(files, changed)
	}
	near := g.importers(changed)
	if p.Framework == suiterun.Go {
		near = slices.DeleteFunc(near, func(at string) bool { return !strings.HasSuffix(at, goTested) })
		for i := range near {
			near[i] = GoPattern(strings.TrimSuffix(near[i], goTested))
		}
	}
	return near[:min(len(near), firstFiles)]
}

// Recent lists the files with tests, or the Go packages, by when they were written, the newest first.
func (p *Suite) Recent() (files []string) {
	written := map[string]int64{}
	for _, at := range p.Paths {
		at, _, _ = strings.Cut(strings.TrimSuffix(at, "/..."), "::")
		at = filepath.Join(p.Root, filepath.FromSlash(at))
		list := slices.Values([]string{at})
		if isDir(at) {
			list = testFiles(at, testFilesLooked)
		}
		for file := range list {
			info, err := os.Stat(file)
			rel, away := filepath.Rel(p.Root, file)
			if err != nil || away != nil || p.Framework == suiterun.Go != strings.HasSuffix(file, "_test.go") || p.Framework != suiterun.Go && !strings.HasSuffix(file, ".py") {
				continue
			}
			if rel = filepath.ToSlash(rel); p.Framework == suiterun.Go {
				rel = GoPattern(path.Dir(rel))
			}
			written[rel] = max(written[rel], info.ModTime().UnixNano())
		}
	}
	for file := range written {
		files = append(files, file)
	}
	slices.SortFunc(files, func(a, b string) int { return cmp.Or(cmp.Compare(written[b], written[a]), strings.Compare(a, b)) })
	return files[:min(len(files), firstFiles)]
}

// imports says by whom each file, or directory of a Go package, is used.
type imports map[string][]string

func (g imports) add(by, of string) {
	if by != of {
		g[of] = append(g[of], by)
	}
}

// importers lists some files and all that use them, the closest first.
func (g imports) importers(of []string) (near []string) {
	seen := map[string]bool{}
	for next := slices.Clone(of); len(next) > 0; {
		slices.Sort(next)
		var further []string
		for _, file := range next {
			if !seen[file] {
				seen[file] = true
				near = append(near, file)
				further = append(further, g[file]...)
			}
		}
		next = further
	}
	return near
}

// pythonImports reads what the Python files of a project import of one another. A test uses each conftest.py above it, and a program the changed
// files that it names.
func (p *Suite) pythonImports(files, changed []string) imports {
	g, modules, packages := imports{}, map[string]string{}, map[string]bool{}
	python := slices.DeleteFunc(slices.Concat(files, changed), func(file string) bool { return !strings.HasSuffix(file, ".py") })
	for _, file := range python {
		packages[path.Dir(file)] = packages[path.Dir(file)] || path.Base(file) == "__init__.py"
	}
	for _, file := range python {
		whole := strings.TrimSuffix(strings.TrimSuffix(file, ".py"), "/__init__")
		top := path.Dir(file)
		for packages[top] && top != "." {
			top = path.Dir(top)
		}
		modules[strings.ReplaceAll(whole, "/", ".")] = file
		modules[strings.ReplaceAll(strings.TrimPrefix(whole, top+"/"), "/", ".")] = file
		if _, inner, ok := strings.Cut(whole, "src/"); ok { // where packages may lack an __init__.py
			modules[strings.ReplaceAll(inner, "/", ".")] = file
		}
	}
	var data []string
	for _, file := range changed {
		if name := path.Base(file); !strings.HasSuffix(file, ".py") && len(name) >= nameLeast {
			data = append(data, file)
		}
	}
	for _, file := range python {
		text := head(filepath.Join(p.Root, filepath.FromSlash(file)))
		for _, module := range importsOf(path.Dir(file), text) {
			for at := module; at != ""; at = at[:max(strings.LastIndexByte(at, '.'), 0)] { // what is around is imported too
				if of := modules[at]; of != "" {
					g.add(file, of)
				}
			}
		}
		for dir := path.Dir(file); path.Base(file) != "conftest.py"; dir = path.Dir(dir) {
			if of := modules[strings.Trim(strings.ReplaceAll(dir, "/", ".")+".conftest", ".")]; path.Dir(of) == dir && isPythonTest(path.Base(file)) {
				g.add(file, of)
			}
			if dir == "." || dir == "/" {
				break
			}
		}
		for _, of := range data {
			if bytes.Contains(text, []byte(path.Base(of))) {
				g.add(file, of)
			}
		}
	}
	return g
}

// goTested stands behind the directory of a package for its tests, which others do not import.
const goTested = "\x00tests"

// goImports reads which packages the packages of a project import, and their tests.
func (p *Suite) goImports(files []string) imports {
	g, dirs, names := imports{}, map[string]string{}, p.Imports()
	for _, file := range files {
		if dir := path.Dir(file); strings.HasSuffix(file, ".go") {
			dirs[names(dir)] = dir
		}
	}
	for _, file := range files {
		if !strings.HasSuffix(file, ".go") {
			continue
		}
		dir := path.Dir(file)
		by := dir
		if strings.HasSuffix(file, "_test.go") {
			by = dir + goTested
			g.add(by, dir)
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Root, filepath.FromSlash(file)), nil, parser.ImportsOnly)
		if err != nil {
			continue // the compiler says it better
		}
		for _, i := range f.Imports {
			if name, err := strconv.Unquote(i.Path.Value); err == nil && dirs[name] != "" {
				g.add(by, dirs[name])
			}
		}
	}
	for of, by := range g {
		slices.Sort(by)
		g[of] = slices.Compact(by)
	}
	return g
}

// packageOf is the directory of the package that a file belongs to: that of its data is around it.
func (g imports) packageOf(file string) string {
	for dir := path.Dir(file); ; dir = path.Dir(dir) {
		if len(g[dir]) > 0 || dir == "." || dir == "/" {
			return dir
		}
	}
}
