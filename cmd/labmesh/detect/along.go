package detect

// Where only a part of the root goes to the workers, what seems to be needed goes along.

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/content/pack"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

var (
	// manifests make a directory a project of another language.
	manifests = strings.Fields("package.json deno.json Cargo.toml pom.xml build.gradle build.gradle.kts CMakeLists.txt meson.build Gemfile composer.json")
	// hiddenConfig sets a test runner up. Other hidden files may hold secrets.
	hiddenConfig = regexp.MustCompile(`^\.(rspec|(mocha|babel|swc|tap|nyc|c8|browserslist)rc(\.\w+)?)$`)
	// nestedConfig does so from a hidden directory.
	nestedConfig = []string{".config/nextest.toml", ".mvn/jvm.config"}
)

// otherProject lists the entries of such a project for which there is room. A home directory is none, whatever lies in it.
func otherProject(root string) (names []string) {
	if isHome(root) || !slices.ContainsFunc(manifests, func(name string) bool { return isFile(filepath.Join(root, name)) }) {
		return nil
	}
	left := room{guessedBytesMax, guessedFilesMax}
	entries, _ := os.ReadDir(root) // who packs it says why not
	for _, e := range entries {
		name, at := e.Name(), filepath.Join(root, e.Name())
		if (!private.MatchString(name) || hiddenConfig.MatchString(name)) && !isMade(at) && left.take(at) {
			names = append(names, name)
		}
	}
	for _, name := range nestedConfig {
		if isFile(filepath.Join(root, name)) {
			names = append(names, name)
		}
	}
	return names
}

func isHome(dir string) bool {
	home, _ := os.UserHomeDir() // without one nothing is there
	a, errA := os.Stat(home)
	b, errB := os.Stat(dir)
	return errA == nil && errB == nil && os.SameFile(a, b)
}

// isMade reports whether a tool has filled a directory. What is in there may name paths of this machine, or be the report of an earlier run.
func isMade(dir string) bool {
	return slices.Contains([]string{"node_modules", "build", "target"}, filepath.Base(dir)) && isDir(dir) || isEnvironment(dir) ||
		isFile(filepath.Join(dir, "CMakeCache.txt")) || isDir(filepath.Join(dir, "meson-private"))
}

// What only seems to be needed goes along up to so many bytes and files in all: more may be a data set that workers have, or do without.
const (
	guessedBytesMax = 32 << 20
	guessedFilesMax = 5000
)

// private are paths that stay here though they seem to be needed.
var private = regexp.MustCompile(`(?i)(^|/)\.|secret|credential|passw|token[s.]|\bid_[a-z]+\d*$|\.(key|pem|p12)$`)

// TakeNamed has paths that tests name go along where only a part of the root does, and returns those that would have stayed here.
// What looks private does stay, and so do the directories of a home: a test may have the word "Documents" for another reason.
func TakeNamed(p *Suite, named []Use) (taken []Use) {
	left, sent := room{guessedBytesMax, guessedFilesMax}, p.Sent()
	if sent == nil || p.Framework == suiterun.Go {
		return nil
	}
	named = slices.Clone(named)
	for i := 0; i < len(named); i++ {
		name, at := named[i].Name, filepath.Join(p.Root, named[i].Name)
		switch {
		case !filepath.IsLocal(name), private.MatchString(name), isDir(at) && isHome(filepath.Dir(at)):
		case slices.ContainsFunc(sent, func(part string) bool { return lies(name, part) }):
		case slices.ContainsFunc(p.Ship, func(part string) bool { return lies(part, name) }): // by chance a directory above the tests has that name
		case !InEnvironment(p.Root, name) && !throughLink(p.Root, name) && left.take(at):
			p.Beside, sent, taken = append(p.Beside, name), append(sent, name), append(taken, named[i])
			if path.Ext(name) == ".py" {
				for _, module := range importedBy(p.Root, []string{name}) {
					named = append(named, Use{module, name})
				}
			}
		}
	}
	return taken
}

// TakeFile has a file go along that the framework is told to read, if it is in the root.
func TakeFile(p *Suite, file string) {
	abs, _ := filepath.Abs(file) // without it the file is not below
	rel, err := filepath.Rel(p.Root, abs)
	if rel = filepath.ToSlash(rel); err != nil || !filepath.IsLocal(rel) || !isFile(abs) {
		return
	}
	p.Asked = append(p.Asked, "!/"+pack.Literal(rel))
	if len(p.Ship) > 0 && !slices.Contains(p.Ship, rel) {
		p.Ship = append(p.Ship, rel)
	}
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
