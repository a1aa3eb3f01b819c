package detect

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// How a pyproject.toml or requirements.txt names other projects that it takes packages from.
var (
	memberLine  = regexp.MustCompile(`(?m)^(?:(?:-e|--editable)[ =]*(?:file:)?([\w.][\w./-]*)|(?:[\w.-]+ *@ *)?(?:file:)?([\w.][\w.-]*/[\w./-]*))(?:$|[\s\[#])`)
	memberList  = ofWorkspace("members")
	excludeList = ofWorkspace("exclude")
	memberWord  = regexp.MustCompile(`["']([^"']+)["']`)
	memberPath  = regexp.MustCompile(`=\s*\{[^}\n]*\bpath\s*=\s*["']([^"']+)|(?:file:///\$\{PROJECT_ROOT\}|\{root:uri\})/([^\s"'#;]+)`)
)

// ofWorkspace matches a list in the table of a workspace.
func ofWorkspace(key string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^\[tool\.uv\.workspace\].*\n(?:(?:[^\[\n].*)?\n)*?\s*` + key + `\s*=\s*\[([^\]]*)`)
}

// membersOf are the projects that the one in a directory takes packages from, by their paths or as members of a workspace of uv.
// All are seen from root.
func membersOf(root, dir string) (all []string) {
	for queue := []string{dir}; len(queue) > 0; queue = queue[1:] {
		text := headOf(filepath.Join(root, queue[0]), "pyproject.toml")
		named := func(by *regexp.Regexp, in string) (dirs []string) {
			for _, m := range by.FindAllStringSubmatch(in, -1) {
				found, _ := fs.Glob(os.DirFS(root), path.Join(queue[0], strings.Join(m[1:], ""))) // a bad pattern names nothing
				dirs = append(dirs, found...)
			}
			return dirs
		}
		excluded := named(memberWord, group(excludeList, text))
		members := slices.DeleteFunc(named(memberWord, group(memberList, text)), func(at string) bool { return slices.Contains(excluded, at) })
		members = slices.Concat(members, named(memberPath, text), named(memberLine, headOf(filepath.Join(root, queue[0]), "requirements.txt")))
		for _, at := range members {
			if project, _ := projectOf(root, at); project == filepath.Join(root, at) && at != "." && !slices.Contains(all, at) {
				all, queue = append(all, at), append(queue, at)
			}
		}
	}
	return all
}

// members guesses the directories of the projects that some others take packages from. Where anything of the root is installed
// here, Python has said which count.
func (g *guesser) members(of []string) {
	if len(g.found.Installed.Distributions) > 0 {
		return
	}
	root := g.suite.Root
	slices.Sort(of)
	for _, dir := range slices.Compact(of) {
		dir, _ = filepath.Rel(root, dir) // it is there
		for _, member := range membersOf(root, filepath.ToSlash(dir)) {
			g.member(member)
		}
	}
}

// member adds the directories that hold the packages of a project, or else its own.
func (g *guesser) member(project string) {
	root, at := g.suite.Root, filepath.Join(g.suite.Root, project)
	sources, _ := sourcesOf(root, project)
	if sources = slices.DeleteFunc(sources, func(dir string) bool { return !isDir(dir) || ofOtherLanguage(dir) }); len(sources) == 0 && isBuilt(at) {
		sources = []string{at}
	}
	for _, dir := range sources {
		if rel := sourceDir(g.suite.Root, dir); rel != "" && !slices.Contains(g.seen, dir) && builtElsewhere(dir, g.installed) == "" {
			g.found.add(root, Late{Dir: rel, Guessed: true}, g.standard)
		}
		g.seen = append(g.seen, dir)
	}
}

// isBuilt reports whether a project is a package. Others, such as examples, are not installed, and their modules may have any name.
func isBuilt(dir string) bool {
	return isFile(filepath.Join(dir, "setup.py")) || strings.Contains(headOf(dir, "pyproject.toml"), "[build-system]")
}
