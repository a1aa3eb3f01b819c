package suite

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// workPaths are the paths by which programs know the work directory, the longest first. A data dir may have a link in its path.
func (c *chunk) workPaths() []string {
	work := c.a.Work()
	resolved, err := filepath.EvalSymlinks(work)
	switch {
	case err != nil || resolved == work:
		return []string{work}
	case len(resolved) > len(work):
		return []string{resolved, work}
	}
	return []string{work, resolved}
}

// fromRoot is text with paths as seen from the root of the suite. Where that is on this machine says nothing to people, and
// makes the same test or failure look like another elsewhere.
func (c *chunk) fromRoot(text string) string {
	for _, dir := range append(slices.Clip(c.roots), c.place) {
		if dir != "" {
			text = strings.ReplaceAll(strings.ReplaceAll(text, dir+string(filepath.Separator), ""), dir, ".")
		}
	}
	return text
}

// above reports whether a directory above the work directory has a file of this name. It is the worker's, and not the suite's.
func (c *chunk) above(name string) bool {
	for _, dir := range c.roots {
		if holder(filepath.Dir(dir), name) != "" {
			return true
		}
	}
	return false
}

// holder is the closest directory at or above dir that has a file of this name; "" where there is none.
func holder(dir, name string) string {
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// gitCeiling keeps git from taking a repository around the data dir, such as a home directory, for that of the suite.
func (c *chunk) gitCeiling() []string {
	if !c.above(".git") {
		return nil
	}
	return []string{"GIT_CEILING_DIRECTORIES=" + filepath.Dir(filepath.Dir(c.a.Dir))} // also of the places of Go
}

// goWorkspace does the same for Go, which runs in home.
func (c *chunk) goWorkspace(home string) []string {
	if !c.above("go.work") || strings.HasPrefix(holder(filepath.Join(c.a.Work(), home), "go.work"), c.a.Work()) {
		return nil
	}
	return []string{"GOWORK=off"}
}
