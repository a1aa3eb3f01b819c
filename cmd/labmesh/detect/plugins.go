package detect

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// loudPlugins change no verdict, or are missed with an error.
var loudPlugins = strings.Fields("pytest_xdist pytest_cov pytest_mock pytest_sugar pytest_html pytest_metadata pytest_benchmark anyio hypothesis faker")

var pythonLibrary = regexp.MustCompile(`/python(3\.\d+)t?$`)

// versionOf is that of the interpreter with such a path, as 3.12; "" where that does not tell.
func versionOf(path []string) string {
	for _, dir := range path {
		if m := pythonLibrary.FindStringSubmatch(dir); m != nil {
			return m[1]
		}
	}
	return ""
}

// Plugins are the distributions that add to pytest here without being asked, in small letters; not those of the project.
func (p *Project) Plugins() (names []string) {
	for _, dir := range p.Packages {
		entries, _ := os.ReadDir(dir) // it need not be there
		for _, e := range entries {
			at := filepath.Join(dir, e.Name())
			if !strings.HasSuffix(at, "-info") {
				continue
			}
			name, points := strings.ToLower(e.Name()[:strings.IndexAny(e.Name(), ".-")]), headOf(at, "entry_points.txt")
			own := slices.ContainsFunc(p.Installed.Distributions, func(d Distribution) bool { return d.EntryPoints == points })
			if strings.Contains(points, "[pytest11]") && !own && !slices.Contains(loudPlugins, name) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
