package run

import (
	"slices"
	"strings"

	"github.com/labmesh/labmesh/suite"
)

// HomeHas, in the env of a suite's tasks, has the version of Python where the suite was submitted, and after blanks the plugins of its pytest.
const HomeHas = "MESH_TEST_HAS"

// noteUnlikeHome says which of these no worker has. Tests that only a plugin collects would be missing without a word.
func (c *Config) noteUnlikeHome(lists []suite.List) {
	words := strings.Fields(c.Task.Env[HomeHas])
	if len(words) == 0 || len(lists) == 0 || slices.ContainsFunc(lists, func(l suite.List) bool { return l.Python() == 0 }) {
		return
	}
	there := func(name string) bool {
		return slices.ContainsFunc(lists, func(l suite.List) bool { return slices.Contains(l.Has, name) })
	}
	if !there("python " + words[0]) {
		c.Note("labmesh: the tests ran with Python 3.%d, and yours is %s: --python %[2]s runs them with that", lists[0].Python(), words[0])
	}
	if lacking := slices.DeleteFunc(words[1:], there); len(lacking) > 0 {
		c.Note("labmesh: the workers lack plugins that your pytest has, and so their tests and checks: %s; --requirements installs them", strings.Join(lacking, ", "))
	}
}

// noteUncalled says that a command runs more files than it is given.
func (c *Config) noteUncalled(results []suite.Result) {
	if at := slices.IndexFunc(results, func(r suite.Result) bool { return r.Uncalled }); at >= 0 {
		c.Note("labmesh: the command also ran %q when it was given other files, which costs time; such tests count once. Its configuration may name files, as spec does for Mocha", results[at].Case.File)
	}
}
