package pack

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var escaped = regexp.MustCompile(`\\(.)`)

// withLinked has the directories packed that some links lead to, in their place: those that a rule takes by their path with a slash
// at its end. No pattern follows a link, since it may lead anywhere.
func withLinked(dir string, opts Options) Options {
	also := map[string]string{}
	opts.Rules = slices.DeleteFunc(slices.Clone(opts.Rules), func(rule string) bool {
		name := escaped.ReplaceAllString(strings.Trim(strings.TrimPrefix(rule, "!"), "/"), "$1")
		if !strings.HasPrefix(rule, "!") || !strings.HasSuffix(rule, "/") || !filepath.IsLocal(name) || filepath.ToSlash(filepath.Clean(name)) != name {
			return false
		}
		if leadsAway(dir, name) {
			also[name] = filepath.Join(dir, name)
		}
		return also[name] != ""
	})
	maps.Copy(also, opts.Also)
	opts.Also = also
	return opts
}

// leadsAway reports whether a path of dir is a link to a directory that is neither in dir nor around it: there its rules are to hold.
func leadsAway(dir, name string) bool {
	abs, _ := filepath.Abs(dir) // without any of these there is no such directory
	root, _ := filepath.EvalSymlinks(abs)
	to, _ := filepath.EvalSymlinks(filepath.Join(abs, name))
	_, noLink := os.Readlink(filepath.Join(abs, name))
	info, err := os.Stat(to)
	holds := func(a, b string) bool { rel, _ := filepath.Rel(a, b); return filepath.IsLocal(rel) }
	return noLink == nil && err == nil && info.IsDir() && !holds(root, to) && !holds(to, root)
}
