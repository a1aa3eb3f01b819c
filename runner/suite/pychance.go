package suite

import (
	"regexp"
	"slices"
	"strings"
)

// pytest numbers the parameters that have no name. Where chance orders them, a number means another case in each interpreter: only
// one that runs them all runs each once. So such a file counts as a chain.

var (
	pyChance = regexp.MustCompile(`shuffle\(|\b(list|tuple|enumerate)\((frozen)?set\(|\blist\(\{[^:]*\}\)|params=((frozen)?set\(|\{)| in set\(`)
	pyFirst  = regexp.MustCompile(`[a-zA-Z_]0(-|$)`) // among the parameters of an id
)

// numberedFiles are those with tests that seem numbered.
func numberedFiles(list []collected) map[string]bool {
	files := map[string]bool{}
	for _, one := range list {
		if !files[one.File] && (strings.HasSuffix(one.Name, "_0") || strings.Contains(one.Params, "0") && pyFirst.MatchString(one.Params)) {
			files[one.File] = true
		}
	}
	return files
}

// byChance reports whether the file shuffles a list, or makes one of a set, while its tests are collected.
func (p *pyFile) byChance() bool {
	orders := func(line string) bool { return pyChance.MatchString(line) && !strings.Contains(line, "sorted(") }
	return slices.ContainsFunc(p.outer, orders) || slices.ContainsFunc(p.functions, func(f *pyFunction) bool {
		return !strings.HasPrefix(f.name, "test") && slices.ContainsFunc(f.lines, orders) &&
			(f.name == "pytest_generate_tests" || slices.ContainsFunc(p.outer, func(line string) bool { return pyNames(line, f.name) }))
	})
}
