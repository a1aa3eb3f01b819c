package detect

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// TestPaths are what pytest runs here when it is given no path: those of its testpaths that are there. File and overrides are as
// after -c and -o. Where a path may be the name of a module, as with --pyargs, one that is not there stays.
func TestPaths(file string, overrides []string, modules bool) (paths []string) {
	file = cmp.Or(file, configIn("."))
	here, _ := os.Getwd() // without it a file must be named from here
	if dir := filepath.Dir(file); dir != "." && dir != here {
		return nil // they count only in the directory of their file
	}
	conf := readConfig(file)
	patterns := conf.words("testpaths")
	for _, one := range overrides {
		if value, is := strings.CutPrefix(one, "testpaths="); is {
			patterns = wordsOf(value)
		}
	}
	if modules || slices.Contains(conf.words("addopts"), "--pyargs") {
		return patterns
	}
	for _, pattern := range patterns {
		found, _ := doublestar.FilepathGlob(pattern, doublestar.WithNoHidden(), doublestar.WithNoFollow()) // a bad pattern finds none
		slices.Sort(found)
		paths = append(paths, found...)
	}
	return paths
}

// AddedOptions are the addopts of pytest in this directory, or in the file after -c.
func AddedOptions(file string) []string {
	return readConfig(cmp.Or(file, configIn("."))).words("addopts")
}

// SetsUpPytest reports whether a directory has a configuration of pytest.
func SetsUpPytest(dir string) bool { return configIn(dir) != "" }

// Shadowed is the configuration of pytest in this directory, where pytest would take one further down when it is given these paths; else "".
func Shadowed(paths []string) string {
	if own := configIn("."); own != (&Suite{Root: ".", Paths: paths}).configFile() {
		return own
	}
	return ""
}
