package detect

// Outside git a directory may hold anything, so only a part of it goes to the workers.

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// only lists what goes to the workers where no project tells: the targets, and
// what sets up the frameworks around them. Nothing means all.
func (p *Suite) only(targets []target) (ship []string) {
	add := func(rel string) {
		if !slices.Contains(ship, rel) {
			ship = append(ship, rel)
		}
	}
	around := append([]string{"__init__.py"}, coverageConfigs...)
	for _, config := range pytestConfigs {
		around = append(around, config.name)
	}
	for _, t := range targets {
		rel, err := filepath.Rel(p.Root, t.abs)
		if err != nil || rel == "." {
			return nil
		}
		add(filepath.ToSlash(rel))
		for dir := filepath.Dir(rel); ; dir = filepath.Dir(dir) {
			for _, name := range around {
				if _, err := os.Stat(filepath.Join(p.Root, dir, name)); err == nil {
					add(filepath.ToSlash(filepath.Join(dir, name)))
				}
			}
			if dir == "." {
				break
			}
		}
	}
	return ship
}

// projectAround lists what of the root makes up a project of Python of which only some paths are sent: its modules, its packages and
// the directories that hold more of them, or the tests. Without these a worker would test the version that it has installed.
// Where nothing says that the root is a project, only what the tests import counts.
func (p *Suite) projectAround() (names []string) {
	if p.Framework == suiterun.Command && len(p.Ship) > 0 {
		return otherProject(p.Root)
	}
	if p.Framework != suiterun.Pytest && p.Framework != suiterun.Unittest {
		return nil
	}
	if isDir(filepath.Join(p.Root, failedExamples)) {
		names = append(names, failedExamples)
	}
	var parts []string
	configured := slices.ContainsFunc(pytestConfigs, func(c pytestConfig) bool { return holds(filepath.Join(p.Root, c.name), c.sign) })
	for _, at := range p.Ship {
		if sources, found := sourcesOf(p.Root, at); found || configured {
			parts = append(append(parts, sources...), filepath.Join(p.Root, at))
		}
	}
	switch {
	case len(p.Ship) == 0:
		return names
	case len(parts) == 0:
		return append(names, importedBy(p.Root, p.Ship)...)
	}
	entries, _ := os.ReadDir(p.Root) // who packs it says why not
	for _, e := range entries {
		at := filepath.Join(p.Root, e.Name())
		within := func(part string) bool { return part == at || strings.HasPrefix(part, at+string(filepath.Separator)) }
		if ext := filepath.Ext(at); ext == ".py" || ext == ".so" || holds(filepath.Join(at, "__init__.py"), "") || slices.ContainsFunc(parts, within) {
			names = append(names, e.Name())
		}
	}
	return names
}

var (
	// manifests make a directory a project of another language.
	manifests = strings.Fields("package.json deno.json Cargo.toml pom.xml build.gradle build.gradle.kts CMakeLists.txt meson.build Gemfile composer.json")
	// hiddenConfig sets a test runner up. Other hidden files may hold secrets.
	hiddenConfig = regexp.MustCompile(`^\.(rspec|(mocha|babel|swc|tap)rc(\.\w+)?)$`)
)

// otherProject lists the entries of such a project for which there is room. A home directory is none, whatever lies in it.
func otherProject(root string) (names []string) {
	home, _ := os.UserHomeDir() // without one the root is not it
	if root == home || !slices.ContainsFunc(manifests, func(name string) bool { return isFile(filepath.Join(root, name)) }) {
		return nil
	}
	left := room{guessedBytesMax, guessedFilesMax}
	entries, _ := os.ReadDir(root) // who packs it says why not
	for _, e := range entries {
		name, at := e.Name(), filepath.Join(root, e.Name())
		if (name[0] != '.' || hiddenConfig.MatchString(name)) && !isMade(at) && left.take(at) {
			names = append(names, name)
		}
	}
	return names
}

// isMade reports whether a tool has filled a directory. What is in there may name paths of this machine, or be the report of an earlier run.
func isMade(dir string) bool {
	return slices.Contains([]string{"node_modules", "build", "target"}, filepath.Base(dir)) || isEnvironment(dir) ||
		isFile(filepath.Join(dir, "CMakeCache.txt")) || isDir(filepath.Join(dir, "meson-private"))
}

// What only seems to be needed goes along up to so many bytes and files in all: more may be a data set that workers have, or do without.
const (
	guessedBytesMax = 32 << 20
	guessedFilesMax = 5000
)

// TakeNamed has paths that tests name go along where only a part of the root does, and returns those that would have stayed here.
// Hidden ones do stay, such as a .env.
func TakeNamed(p *Suite, named []Use) (taken []Use) {
	left, sent := room{guessedBytesMax, guessedFilesMax}, p.Sent()
	if sent == nil || p.Framework == suiterun.Go {
		return nil
	}
	for _, use := range named {
		switch name := use.Name; {
		case !filepath.IsLocal(name), strings.Contains("/"+name, "/."):
		case slices.ContainsFunc(sent, func(part string) bool { return lies(name, part) }):
		case slices.ContainsFunc(p.Ship, func(part string) bool { return lies(part, name) }): // by chance a directory above the tests has that name
		case !InEnvironment(p.Root, name) && !throughLink(p.Root, name) && left.take(filepath.Join(p.Root, name)):
			p.Beside, sent, taken = append(p.Beside, name), append(sent, name), append(taken, use)
		}
	}
	return taken
}

// throughLink reports whether a path below root is a link, or leads through one.
func throughLink(root, name string) bool {
	info, err := os.Lstat(filepath.Join(root, name))
	return name != "." && (err != nil || info.Mode()&fs.ModeSymlink != 0 || throughLink(root, path.Dir(name)))
}

// lies reports whether a path is another, or below it.
func lies(name, within string) bool { return name == within || strings.HasPrefix(name, within+"/") }

// room is how much may still go along.
type room struct{ bytes, files int64 }

// take makes room for what is at and below a path, and reports whether there was enough.
func (r *room) take(at string) bool {
	left := *r
	err := filepath.WalkDir(at, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := d.Info(); err == nil {
			left.bytes -= info.Size()
		}
		if left.files--; left.files < 0 || left.bytes < 0 {
			return fs.SkipAll
		}
		return nil
	})
	if err != nil || left.files < 0 || left.bytes < 0 {
		return false
	}
	*r = left
	return true
}

// Sent lists what goes to the workers where not all of the root does.
func (p *Suite) Sent() []string {
	if len(p.Ship) == 0 {
		return nil
	}
	apart := slices.DeleteFunc(slices.Clone(p.Ship), func(at string) bool { return slices.Contains(p.Beside, strings.Split(at, "/")[0]) })
	return append(apart, p.Beside...)
}

// Unsent is a file or directory that stays here though it is on the way to what is sent, and not hidden; "" where there is none.
func (p *Suite) Unsent() string {
	sent := p.Sent()
	ways := map[string]bool{}
	for _, at := range sent {
		for at != "." {
			at = path.Dir(at)
			ways[at] = true
		}
	}
	for _, dir := range slices.Backward(slices.Sorted(maps.Keys(ways))) { // first what is close to the tests
		entries, _ := os.ReadDir(filepath.Join(p.Root, dir)) // who packs it says why not
		for _, e := range entries {
			at := path.Join(dir, e.Name())
			within := func(part string) bool { return lies(at, part) }
			if !ways[at] && !slices.ContainsFunc(sent, within) && !strings.HasPrefix(e.Name(), ".") && e.Name() != "__pycache__" {
				return at
			}
		}
	}
	return ""
}
