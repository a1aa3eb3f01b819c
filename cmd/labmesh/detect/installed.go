package detect

import (
	"encoding/json"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Limits on what is taken of a distribution.
const (
	distributionBytesMax = 64 << 10 // of each file
	topLevelMax          = 20
)

// Installed is what an installation adds to the sources of a project.
type Installed struct {
	Distributions []Distribution `json:"distributions,omitempty"`
	// Packages are directories of the root, by the names that they are imported by and do not have themselves.
	Packages map[string]string `json:"packages,omitempty"`
	// Versions are the texts of modules that a build writes among the sources, and that only the installation has, by their paths in the root.
	Versions map[string]string `json:"versions,omitempty"`
}

// Distribution is what importlib.metadata tells of a project.
type Distribution struct {
	Name        string `json:"name"`
	Version     string `json:"version"`
	Metadata    string `json:"metadata"`
	EntryPoints string `json:"entry_points"`
	// Scripts are the files of the root that the installation has copied to the PATH.
	Scripts []string `json:"scripts,omitempty"`
	// TopLevel are its outermost modules and packages.
	TopLevel []string `json:"top_level,omitempty"`
	Origin
	// Compiled says that it has modules or programs that were compiled outside of its sources.
	Compiled bool `json:"-"`
}

// Origin is what PEP 610 has recorded of an installation.
type Origin struct {
	From     string `json:"from,omitempty"` // a directory, as seen from the root
	Editable bool   `json:"editable,omitempty"`
}

var (
	// field matches the fields of metadata that programs ask for. The others are long, and for people.
	field     = regexp.MustCompile(`(?m)^(Metadata-Version|Name|Version|Summary|Author|Author-email|Home-page|Project-URL|License|License-Expression|Requires-Python|Requires-Dist|Provides-Extra): (.*)\n`)
	plainWord = regexp.MustCompile(`^\w[\w.+!-]*$`)
	// onPath matches the programs in the list of installed files.
	onPath = regexp.MustCompile(`(?m)^(?:\.\./)+bin/(\w[\w.+-]*),`)
	// inTopLevel matches there a file of Python, and the outermost part of its name.
	inTopLevel = regexp.MustCompile(`(?m)^(\w+)(?:/[^,\n]*)?\.py,`)
	// compiledFile matches there a compiled module, or the import hook by which meson-python and scikit-build-core bring such.
	compiledFile = regexp.MustCompile(`(?m)\.so,|^_(?:[^\W_]\w*_)?editable\w*\.py,`)
	// fileWord matches what may be a path in the configuration of a project.
	fileWord = regexp.MustCompile(`[\w./+-]+`)
)

// installedFrom are the distributions in the directories of Python's path that were installed from a directory of root: for
// development, or from one that holds some of the tests.
func installedFrom(root string, tests, path []string) (all []Distribution) {
	root, _ = filepath.EvalSymlinks(root) // without it nothing is below it
	for _, dir := range path {
		entries, _ := os.ReadDir(dir) // it need not be there
		for _, e := range entries {
			at := filepath.Join(dir, e.Name())
			var d Distribution
			if origin := cameFrom(at, root, tests); origin.From != "" {
				d = readDistribution(at, "METADATA", origin)
				d.Scripts, d.Compiled = scriptsOf(at, root, filepath.Join(root, origin.From)), isCompiled(at)
			} else if filepath.Ext(at) == ".egg-info" && isSource(root, dir) {
				d = readDistribution(at, "PKG-INFO", Origin{})
			}
			if plainWord.MatchString(d.Name) && plainWord.MatchString(d.Version) && !slices.ContainsFunc(all, func(o Distribution) bool { return o.Name == d.Name }) {
				all = append(all, d)
			}
		}
	}
	return all
}

// renamedIn are the packages in root, as seen from there, among those that finders know by name. Those within another are left to that.
func renamedIn(root string, known map[string]string) map[string]string {
	root, _ = filepath.EvalSymlinks(root) // without it nothing is below it
	packages := map[string]string{}
	for name, dir := range known {
		within := slices.ContainsFunc(slices.Collect(maps.Keys(known)), func(outer string) bool { return strings.HasPrefix(name, outer+".") })
		dir, _ = filepath.EvalSymlinks(dir) // what is not there is nowhere
		if rel, err := filepath.Rel(root, dir); err == nil && !within && filepath.Base(dir) != name && plainWord.MatchString(name) && isSource(root, dir) {
			packages[name] = filepath.ToSlash(rel)
		}
	}
	return packages
}

// withParents adds to a path the directories that hold the packages which finders know by their own names. A finder shows nothing else
// of such a directory. Where something there would hide a directory of root or of here, as one tests/ another, its packages are
// linked instead: by name, as seen from root.
func withParents(path []string, known map[string]string, root, here string) (more []string, linked map[string]string) {
	more, linked = slices.Clone(path), map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		dir, parent := known[name], filepath.Dir(known[name])
		if filepath.Base(dir) != name || slices.Contains(more, parent) {
			continue
		}
		entries, _ := os.ReadDir(parent) // it need not be there
		hides := slices.ContainsFunc(entries, func(e os.DirEntry) bool {
			other := strings.TrimSuffix(e.Name(), ".py")
			return known[other] == "" && hasModule(parent, other) && slices.ContainsFunc([]string{root, here}, func(at string) bool {
				return isDir(filepath.Join(at, other)) && !hasModule(at, other)
			})
		})
		if rel, err := filepath.Rel(root, dir); hides && err == nil && filepath.IsLocal(rel) && isDir(dir) {
			linked[name] = filepath.ToSlash(rel)
		} else {
			more = append(more, parent)
		}
	}
	return more, linked
}

// cameFrom is where a distribution was installed from; zero unless workers have that on their path.
func cameFrom(info, root string, tests []string) Origin {
	var origin struct {
		URL string
		Dir struct{ Editable bool } `json:"dir_info"`
	}
	if filepath.Ext(info) != ".dist-info" || json.Unmarshal([]byte(headOf(info, "direct_url.json")), &origin) != nil {
		return Origin{}
	}
	from, err := url.Parse(origin.URL)
	if err != nil || from.Scheme != "file" {
		return Origin{}
	}
	dir, err := filepath.EvalSymlinks(from.Path)
	holds := func(test string) bool { return isSource(dir, filepath.Join(root, strings.Split(test, "::")[0])) }
	if err == nil && isSource(root, dir) && (origin.Dir.Editable || slices.ContainsFunc(tests, holds)) {
		rel, _ := filepath.Rel(root, dir) // it is in there
		return Origin{filepath.ToSlash(rel), origin.Dir.Editable}
	}
	return Origin{}
}

// scriptsOf are the sources of the programs that were installed from a project, as seen from root. An installation does not say where
// it took them: they are where the configuration names them, or in the usual directories.
func scriptsOf(info, root, project string) (scripts []string) {
	var named []string
	for _, file := range projectFiles {
		named = append(named, fileWord.FindAllString(headOf(project, file), -1)...)
	}
	for _, m := range onPath.FindAllStringSubmatch(headOf(info, "RECORD"), -1) {
		for _, word := range slices.Concat(named, []string{"bin/" + m[1], "scripts/" + m[1]}) {
			if filepath.Base(word) != m[1] || headOf(project, word) == "" {
				continue
			}
			if rel, err := filepath.Rel(root, filepath.Join(project, word)); err == nil && filepath.IsLocal(rel) {
				scripts = append(scripts, filepath.ToSlash(rel))
				break
			}
		}
	}
	return scripts
}

// isCompiled reports whether a distribution is for one platform, and has its compiled code where it is installed. One for any Python has programs.
func isCompiled(info string) bool {
	wheel := headOf(info, "WHEEL")
	return !strings.Contains(wheel, "-none-any") && (strings.Contains(wheel, "-none-") || compiledFile.MatchString(headOf(info, "RECORD")))
}

// isSource reports whether a directory is in root, and of no environment there.
func isSource(root, dir string) bool {
	dir, _ = filepath.EvalSymlinks(dir) // what is not there is nowhere
	rel, err := filepath.Rel(root, dir)
	return err == nil && filepath.IsAbs(dir) && filepath.IsLocal(rel) && !ofPython.MatchString(filepath.ToSlash(rel))
}

// topLevelOf are the outermost modules of a distribution. The files of an editable one are not those of its project.
func topLevelOf(info string, editable bool) (names []string) {
	if names = append(names, strings.Fields(headOf(info, "top_level.txt"))...); len(names) == 0 && !editable {
		for _, m := range inTopLevel.FindAllStringSubmatch(headOf(info, "RECORD"), -1) {
			names = append(names, m[1])
		}
	}
	names = slices.Compact(slices.DeleteFunc(names, func(name string) bool { return !plainWord.MatchString(name) }))
	return names[:min(len(names), topLevelMax)]
}

func readDistribution(info, file string, origin Origin) Distribution {
	d := Distribution{EntryPoints: headOf(info, "entry_points.txt"), TopLevel: topLevelOf(info, origin.Editable), Origin: origin}
	fields, _, _ := strings.Cut(headOf(info, file), "\n\n")
	for _, m := range field.FindAllStringSubmatch(fields+"\n", -1) {
		switch d.Metadata += m[0]; m[1] {
		case "Name":
			d.Name = m[2]
		case "Version":
			d.Version = m[2]
		}
	}
	return d
}

// headOf is the beginning of a text file; "" where there is none.
func headOf(dir, name string) string {
	text := head(filepath.Join(dir, name))
	return strings.ReplaceAll(string(text[:min(len(text), distributionBytesMax)]), "\r\n", "\n")
}
