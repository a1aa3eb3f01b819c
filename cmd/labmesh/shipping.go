package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/content/ages"
)

// Limits on what is kept and said of a directory that is shipped.
const (
	leftOutMax   = 10_000 // names, to look for in what a failure says
	refusedShown = 5
	privateShown = 10
)

// shipping says what of a directory goes to the workers, and knows afterwards
// what did not.
type shipping struct {
	noIgnore bool
	rules    []string // of --exclude and --include, in their order; the latter begin with !
	needs    needFlags

	root    string   // absolute; of the last directory that was packed
	paths   []string // what of it was sent; none for all
	leftOut []string
	refused map[string]error
	ages    *ages.List

	sent map[string]*shipping // by the ids of bundles, as it was when each was sent
}

// keep remembers what stayed here of the bundle id.
func (s *shipping) keep(id string) {
	if s.sent == nil {
		s.sent = map[string]*shipping{}
	}
	s.sent[id] = &shipping{root: s.root, leftOut: s.leftOut, refused: s.refused}
}

// bind adds the flags that choose what is shipped.
func (s *shipping) bind(flags *pflag.FlagSet) {
	flags.Var(ruleFlag{&s.rules, ""}, "exclude", "keep here what matches this `PATTERN`, as in .gitignore (repeatable)")
	flags.Var(ruleFlag{&s.rules, "!"}, "include", "take along what matches this `PATTERN`, also where it is ignored (repeatable; the last that matches counts)")
	flags.BoolVar(&s.noIgnore, "no-ignore", false, "take along what git ignores and .labmeshignore leaves out, too")
}

// check refuses flags that choose files where no directory is shipped.
func (s *shipping) check(bundle string) error {
	if (s.noIgnore || len(s.rules) > 0) && (bundle == "" || api.ValidContentID(bundle)) {
		return usagef("--exclude, --include and --no-ignore choose files of a directory: name it with --bundle")
	}
	return nil
}

// ruleFlag is --exclude or --include.
type ruleFlag struct {
	rules *[]string
	sign  string
}

func (f ruleFlag) String() string { return "" }
func (f ruleFlag) Type() string   { return "PATTERN" }

func (f ruleFlag) Set(pattern string) error {
	if strings.TrimSpace(pattern) == "" {
		return errors.New("it is empty")
	}
	if f.sign == "" && strings.ContainsAny(pattern[:1], "!#") {
		pattern = `\` + pattern // it is a name, and neither takes along nor is a comment
	}
	*f.rules = append(*f.rules, f.sign+pattern)
	return nil
}

// of are the rules for a directory. Patterns with a slash are as seen from there,
// or from here: people type what they see.
func (s *shipping) of(root string) (rules []string, from map[string]string) {
	from = map[string]string{} // what was typed, by rule
	for _, typed := range s.rules {
		r := typed
		rules, from[r] = append(rules, r), typed
		p, include := strings.CutPrefix(r, "!")
		if !strings.Contains(strings.TrimSuffix(p, "/"), "/") {
			continue
		}
		abs, err := filepath.Abs(p)
		if err != nil {
			continue
		}
		rel, err := filepath.Rel(root, abs)
		if err != nil || rel == "." || !filepath.IsLocal(rel) {
			continue
		}
		r = "/" + filepath.ToSlash(rel)
		if strings.HasSuffix(p, "/") {
			r += "/"
		}
		if include {
			r = "!" + r
		}
		rules, from[r] = append(rules, r), typed
	}
	return rules, from
}

// included are the paths that --include names from the top of a directory, with slashes.
func (s *shipping) included(root string) (paths []string) {
	rules, _ := s.of(root)
	for _, rule := range rules {
		if pattern, includes := strings.CutPrefix(rule, "!"); includes {
			pattern, _, _ = strings.Cut(pattern, "/**")
			found, _ := fs.Glob(os.DirFS(root), strings.Trim(pattern, "/")) // a pattern that matches nothing is named later
			paths = append(paths, found...)
		}
	}
	return paths
}

// send packs a directory, sends what the mesh lacks of it, and says on stderr
// what stays here and what should perhaps.
func (s *shipping) send(ctx context.Context, a *app, c *client.Client, dir string, opts client.BundleOptions) (id string, stats client.BundleStats, err error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return "", stats, err
	}
	s.root, s.leftOut, s.refused, s.ages = root, nil, map[string]error{}, &ages.List{}
	var order, private []string
	rules, typed := s.of(root)
	unused := map[string]bool{}
	if needed, all := s.needs.along(root); all {
		opts.Paths = nil
	} else if len(opts.Paths) > 0 {
		opts.Paths = slices.Concat(opts.Paths, needed)
	}
	s.paths = opts.Paths
	opts.NoIgnore, opts.Rules = s.noIgnore, append(opts.Rules, rules...)
	opts.Unused = func(r string) { unused[r] = true }
	opts.Refused = func(p string, why error) {
		order = append(order, p)
		s.refused[p] = why
	}
	opts.LeftOut = func(p string) {
		if len(s.leftOut) < leftOutMax {
			s.leftOut = append(s.leftOut, p)
		}
	}
	opts.Private = func(p string) { private = append(private, p) }
	opts.Packed = s.ages.Add
	begin := opts.Begin
	opts.Begin = func() {
		if begin != nil {
			begin()
		}
		notePrivate(a, private)
	}
	id, stats, err = c.UploadBundle(ctx, dir, opts)
	if err == nil {
		noteUnused(a, rules, typed, unused)
		noteRefused(a, order, s.refused)
		s.keep(id)
	}
	return id, stats, err
}

// noteUnused names patterns that matched nothing, in any of their readings.
func noteUnused(a *app, rules []string, typed map[string]string, unused map[string]bool) {
	used := map[string]bool{}
	for _, r := range rules {
		used[typed[r]] = used[typed[r]] || !unused[r]
	}
	for _, r := range rules {
		if used[typed[r]] {
			continue
		}
		used[typed[r]] = true // it is named once
		p, include := strings.CutPrefix(typed[r], "!")
		switch {
		case !include:
			a.note("labmesh: --exclude %s: nothing that goes along matches it", printable(p))
		case strings.Contains(p, "/"):
			a.note("labmesh: --include %s: nothing here matches it", printable(p))
		default:
			a.note("labmesh: --include %s: nothing here matches it; what is in an ignored directory is named with that, as build/%[1]s", printable(p))
		}
	}
}

// noteRefused says what could not be packed.
func noteRefused(a *app, paths []string, why map[string]error) {
	var gone, odd []string
	for _, p := range paths {
		if errors.Is(why[p], fs.ErrNotExist) {
			gone = append(gone, p)
		} else {
			odd = append(odd, p)
		}
	}
	for _, p := range odd[:min(len(odd), refusedShown)] {
		text := why[p].Error()
		if !strings.Contains(text, strconv.Quote(p)) {
			text = p + ": " + text
		}
		a.note("labmesh: not sent: %s", printable(text))
	}
	if n := len(odd) - refusedShown; n > 0 {
		a.note("labmesh: … and %d more that cannot be packed", n)
	}
	if len(gone) > 0 {
		a.note("labmesh: %s went while the directory was packed, such as %s", english.Plural(len(gone), "file", "files"), printable(gone[0]))
	}
}

// notePrivate names files that look like keys and are about to be sent.
func notePrivate(a *app, paths []string) {
	if len(paths) == 0 {
		return
	}
	var names, flags []string
	for _, p := range paths[:min(len(paths), privateShown)] {
		names = append(names, printable(p))
		flags = append(flags, "--exclude "+shellWord(p))
	}
	if n := len(paths) - privateShown; n > 0 {
		names = append(names, english.Plural(n, "more", "more"))
	}
	a.note("labmesh: goes to workers, though by name or content it may be a key or a password, and git does not track it: %s", strings.Join(names, ", "))
	a.note("labmesh: keep it here with %s, or a line in .labmeshignore; --include NAME says that it is meant to go", printable(strings.Join(flags, " ")))
}
