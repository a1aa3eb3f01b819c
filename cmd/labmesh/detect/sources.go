package detect

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	osexec "os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// pythonPatience bounds the question to the interpreter here, which may be on a slow share of a busy machine.
const pythonPatience = 20 * time.Second

// inFind leads to a key of the table `packages.find` of setuptools, whether that is a section or within a line.
const inFind = `(?:packages\.find\].*\n(?:(?:[^\[\n].*)?\n)*?\s*|\bfind\.|\bfind\s*=\s*\{[^}]*?)`

// projectFiles say how a project is installed.
var projectFiles = []string{"pyproject.toml", "setup.cfg", "setup.py"}

// InProject reports whether this directory is in a Go module or a Python project. A home directory is no project of those below it.
func InProject() bool {
	here, _ := os.Getwd() // without it nothing above is looked at
	for dir := here; ; dir = filepath.Dir(dir) {
		has := func(name string) bool { return isFile(filepath.Join(dir, name)) }
		if has("go.mod") || slices.ContainsFunc(projectFiles, has) || dir != here && SetsUpPytest(dir) {
			return true
		}
		if above := filepath.Dir(dir); above == dir || isHome(dir) || isHome(above) {
			return false
		}
	}
}

// sourceSigns are how projects name the directories that hold their packages.
var sourceSigns = []*regexp.Regexp{
	regexp.MustCompile(`package[-_]dir\s*=\s*(?:dict\()?\{?\s*["']{2}\s*[:=]\s*["']([^"']+)["']`), // setuptools
	regexp.MustCompile(`(?m)^package_dir\s*=\s*(?:\n\s+)?=\s*(\S+)`),                              // in setup.cfg
	regexp.MustCompile(inFind + `where\s*=\s*\[?\s*["']?([^"'\s,\]]+)`),                           // setuptools, found
	regexp.MustCompile(`find_(?:namespace_)?packages\(\s*(?:where\s*=\s*)?["']([^"']+)["']`),      // in setup.py
	regexp.MustCompile(`\bfrom\s*=\s*["']([^"']+)["']`),                                           // poetry
}

// looseSigns are more. Other tools have settings of these names for a package.
var looseSigns = []*regexp.Regexp{
	regexp.MustCompile(`(?m)^\s*(?:package[-_]dir|python-source)\s*=\s*["']([^"']+)["']`), // pdm, maturin
	regexp.MustCompile(`(?m)^\s*packages\s*=\s*\[\s*["']([^"'/]+)/[^"']+["']`),            // hatch
	regexp.MustCompile(`(?m)^\s*sources\s*=\s*\[\s*["']([^"']+)["']`),
}

// packaged is in the files of a project that can be installed.
var packaged = regexp.MustCompile(`(?m)^\[(project|build-system|tool\.poetry|tool\.flit\.metadata|metadata|options)\]|setup\(`)

// editable prints the path of an interpreter, and as name=directory the packages that finders of editable installs know: those of
// setuptools, and of the library editables, which PDM and Hatch use.
const editable = `import sys
print(*sys.path, sep="\n")
for f in sys.meta_path:
    known = getattr(sys.modules.get(getattr(f, "__module__", "")), "MAPPING", None)
    if isinstance(known, dict):
        print(*("%s=%s" % package for package in known.items()), sep="\n")
    for name, file in dict(getattr(f, "__dict__", {}).get("_redirections", ())).items():
        print("%s=%s" % (name, file.rpartition("/" if file.endswith("/__init__.py") else ".")[0]))
`

// ofPython matches the directories of an interpreter or a virtual environment, which may lie in a project.
var ofPython = regexp.MustCompile(`(^|/)lib(64)?/(python|pypy)\d`)

// Project is how Python finds the project of a suite here. Workers have it installed nowhere.
type Project struct {
	// Sources are directories and archives in the root, as seen from there, in which it finds packages, or would once the project were installed.
	Sources []string
	// Late are more such directories, which would hide other modules.
	Late []Late
	// Built are packages of such directories that do not count: here they are installed with compiled modules, which their sources lack.
	Built []string
	// Unbuilt is such a package that counts all the same: it is in the directory where tests begin.
	Unbuilt string
	// Installed is empty where anything is Built: then that of the workers counts.
	Installed Installed
	// Packages are the directories of all that is installed here, also for development.
	Packages []string
	// Python is the version of the interpreter here, as 3.12; "" where it is not known.
	Python string
	// Unasked is why that interpreter has told nothing, if there is one.
	Unasked error
}

// Project asks the interpreter here, and reads the files of the project.
func (p *Suite) Project(ctx context.Context) Project {
	if p.Framework != suiterun.Pytest && p.Framework != suiterun.Unittest {
		return Project{}
	}
	var found Project
	seen, packages, err := pythonFinds(ctx)
	if !errors.Is(err, osexec.ErrNotFound) {
		found.Unasked = err
	}
	here, _ := os.Getwd() // `python -m pytest` looks there too; without it nothing is found
	seen, linked := withParents(seen, packages, p.Root, here)
	var standard, installed []string
	for _, dir := range seen {
		if rel := sourceDir(p.Root, dir); rel != "" {
			found.add(p.Root, Late{Dir: rel}, slices.Concat(standard, installed))
		}
		if name := filepath.Base(dir); name == "site-packages" || name == "dist-packages" {
			installed = append(installed, dir)
		} else if ofPython.MatchString(dir) && !strings.Contains(dir, "-packages/") {
			standard = append(standard, dir)
		}
	}
	found.Installed = Installed{Distributions: installedFrom(p.Root, p.Paths, append(slices.Clone(seen), here)), Packages: renamedIn(p.Root, packages)}
	maps.Copy(found.Installed.Packages, linked)
	g := guesser{p, &found, seen, standard, installed}
	projects := []string{p.Root}
	for _, t := range p.Paths {
		at, _, _ := strings.Cut(t, "::")
		g.around(at)
		if dir, _ := projectOf(p.Root, at); dir != "" {
			projects = append(projects, dir)
		}
	}
	g.members(projects)
	found.Installed.Versions = versionsElsewhere(p.Root, projects, installed)
	if name := builtElsewhere(here, installed); name != "" && slices.ContainsFunc(installed, func(site string) bool { return hasModule(site, name) }) { // else an import hook joins the two
		found.Unbuilt = name
	}
	if len(found.Built) > 0 {
		found.Installed = Installed{}
	}
	others := slices.DeleteFunc(slices.Clone(seen), func(dir string) bool { return ofPython.MatchString(dir) || isSource(p.Root, dir) })
	found.Packages, found.Python = slices.Concat(installed, others), versionOf(seen)
	return found
}

// sourceDir is a directory or archive as seen from the root; "" where it is not there, not of the project, or fits no PYTHONPATH.
func sourceDir(root, dir string) string {
	rel, err := filepath.Rel(root, dir)
	if rel = filepath.ToSlash(rel); err != nil || !filepath.IsLocal(rel) || strings.ContainsRune(rel, filepath.ListSeparator) || !holds(dir, "") || ofPython.MatchString(rel) {
		return ""
	}
	return rel
}

// pythonFinds are the directories in which the interpreter here finds packages, and those of packages that it knows by name.
func pythonFinds(ctx context.Context) (dirs []string, packages map[string]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, pythonPatience)
	defer cancel()
	python := osexec.CommandContext(ctx, "python3", "-c", editable)
	python.WaitDelay = time.Second // a shim may have left a program behind
	out, err := python.Output()
	if err != nil && !errors.Is(err, osexec.ErrWaitDelay) {
		return nil, nil, cmp.Or(ctx.Err(), err)
	}
	packages = map[string]string{}
	for dir := range strings.Lines(string(out)) {
		if dir = strings.TrimSpace(dir); filepath.IsAbs(dir) {
			dirs = append(dirs, dir)
		} else if name, at, is := strings.Cut(dir, "="); is {
			packages[name] = at
		}
	}
	return dirs, packages, nil
}

// projectOf is the directory of the project around a path below root, and what its files say; "" where there is none.
func projectOf(root, below string) (dir string, texts [][]byte) {
	for at := path.Clean(below); ; at = path.Dir(at) {
		dir = filepath.Join(root, filepath.FromSlash(at))
		for _, name := range projectFiles {
			if text := head(filepath.Join(dir, name)); packaged.Match(text) {
				texts = append(texts, text)
			}
		}
		if len(texts) > 0 {
			return dir, texts
		}
		if at == "." || at == "/" {
			return "", nil
		}
	}
}

// named are the paths that the files of the project in dir have where one of the signs is.
func named(dir string, texts [][]byte, signs ...*regexp.Regexp) (paths []string) {
	for _, text := range texts {
		for _, sign := range signs {
			for _, m := range sign.FindAllSubmatch(text, -1) {
				paths = append(paths, filepath.Join(dir, filepath.FromSlash(string(m[1]))))
			}
		}
	}
	return paths
}

// sourcesOf are the directories that hold the packages of the project around a path below root, as its files say.
// Found is whether there is such a project.
func sourcesOf(root, below string) (dirs []string, found bool) {
	dir, texts := projectOf(root, below)
	if dir == "" {
		return nil, false
	}
	dirs = append(named(dir, texts, sourceSigns...), slices.DeleteFunc(named(dir, texts, looseSigns...), func(at string) bool {
		return isFile(at) || // the source of an extension
			isFile(filepath.Join(at, "__init__.py")) && filepath.Base(at) != "src" // that one has it by mistake
	})...)
	if !holds(filepath.Join(dir, "src", "__init__.py"), "") {
		dirs = append(dirs, filepath.Join(dir, "src")) // where all tools look that are not told otherwise
	}
	return dirs, true
}
