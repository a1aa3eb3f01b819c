package pack

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/git-pkgs/gitignore"

	"github.com/labmesh/labmesh"
)

// The files with the rules of what is left out. Ours override git's.
const (
	gitDir        = ".git"
	gitIgnore     = ".gitignore"
	labmeshIgnore = ".labmeshignore"
)

// builtSource marks the rules of Options.Built among ours.
const builtSource = "built"

// fate is what happens to the entries of a directory that no rule matches.
type fate int

const (
	asGit  fate = iota // what git ignores is left out
	taken              // the directory was ignored, and is taken all the same
	passed             // it is left out, and looked through for what was asked for
)

// ignore says what of a directory is packed. In a work tree git decides what
// belongs to it, elsewhere the same rules do, read by a library. A .labmeshignore
// has the word over both, and what was asked for over all.
type ignore struct {
	top  string // of the work tree, or the packed directory
	rel  string // from top to the packed directory, "" or with a slash at its end
	all  bool   // nothing is ignored but what is asked for
	git  *listing
	seen map[string]bool // directories whose rules were read

	// All match paths from top but asked, which has them from the packed directory.
	rules *gitignore.Matcher // git's, where it does not decide itself
	ours  *gitignore.Matcher
	asked *gitignore.Matcher
	paths [][]string      // the names of each pattern that was asked for
	used  map[string]bool // places of the rules that were asked for and matched

	tookBuilt func(path string) // may be nil
}

// newIgnore reads what holds for the packed directory from above.
func newIgnore(ctx context.Context, dir string, opts Options) (*ignore, error) {
	abs, err := filepath.Abs(dir)
	if err == nil {
		abs, err = filepath.EvalSymlinks(abs)
	}
	if err != nil {
		return nil, err
	}
	ig := &ignore{
		top: abs, all: opts.NoIgnore, seen: map[string]bool{}, used: map[string]bool{}, tookBuilt: opts.TookBuilt,
		rules: &gitignore.Matcher{}, ours: &gitignore.Matcher{}, asked: &gitignore.Matcher{},
	}
	if err := ig.ask(opts.Rules); err != nil {
		return nil, err
	}
	top := workTree(abs)
	if top != "" {
		ig.top = top
		if abs != top {
			ig.rel = filepath.ToSlash(strings.TrimPrefix(abs[len(top):], string(filepath.Separator))) + "/"
		}
		if !ig.all || opts.Private != nil {
			if err := ig.askGit(ctx, gitCommand{top: top, rel: ig.rel, pass: opts.Paths}, "", opts); err != nil {
				return nil, err
			}
		}
	}
	if ig.all {
		return ig, nil
	}
	for _, pattern := range opts.Built { // before any .labmeshignore is read: the last rule counts
		ig.ours.AddPatternsWithSource([]byte("!/"+Literal(ig.rel)+pattern), "", builtSource)
	}
	if ig.git == nil {
		addGitRules(ig.rules, userExcludes(ctx, ig.top), "")
		if _, common, err := gitDirs(ig.top); err == nil {
			addGitRules(ig.rules, filepath.Join(common, "info", "exclude"), "")
		}
	}
	return ig, ig.enter(".")
}

// ask takes the rules that were asked for.
func (ig *ignore) ask(rules []string) error {
	for i, r := range rules {
		before := len(ig.asked.Errors())
		ig.asked.AddPatternsWithSource(readable([]byte(r)), "", strconv.Itoa(i))
		if len(ig.asked.Errors()) > before || strings.Trim(r, " ") == "" || r[0] == '#' || strings.ContainsAny(r, "\n\r\x00") {
			return labmesh.Refuse(labmesh.Invalid, "%q is no pattern of files", strings.TrimPrefix(r, "!"))
		}
		if p, ok := strings.CutPrefix(r, "!"); ok {
			ig.paths = append(ig.paths, strings.Split(strings.Trim(p, "/"), "/"))
		}
	}
	return nil
}

// askGit adds what git says of a work tree. Where git has no answer for the one
// that is packed, its rules are read without it.
func (ig *ignore) askGit(ctx context.Context, git gitCommand, at string, opts Options) error {
	l := ig.git
	if l == nil {
		l = &listing{tracked: map[string]bool{}, parents: map[string]bool{}, ignored: map[string]bool{}}
	}
	err := l.add(ctx, git, at)
	switch {
	case err == nil:
		ig.git = l
	case ctx.Err() != nil:
		return ctx.Err()
	case !errors.Is(err, exec.ErrNotFound) && opts.Refused != nil:
		opts.Refused(at+gitDir, fmt.Errorf("it does not say which files belong to its work tree, so the rules in .gitignore do: %w", err))
	}
	return nil
}

// read reads the rules of a directory, named from top. Those above it were read before.
func (ig *ignore) read(name string) error {
	if ig.all || ig.seen[name] {
		return nil
	}
	ig.seen[name] = true
	at := name
	if name == "." {
		at = ""
	}
	if ig.git == nil {
		addGitRules(ig.rules, filepath.Join(ig.top, name, gitIgnore), at)
	}
	return addRules(ig.ours, filepath.Join(ig.top, name, labmeshIgnore), at)
}

// enter reads the rules on the way to a path that was asked for, and has them
// let it pass.
func (ig *ignore) enter(name string) error {
	for _, at := range steps(path.Join(ig.rel, name)) {
		if err := ig.read(path.Dir(at)); err != nil {
			return err
		}
		rule := []byte("!/" + Literal(at))
		ig.rules.AddPatterns(rule, "")
		ig.ours.AddPatterns(rule, "")
	}
	return nil
}

// steps are the directories on the way to a path, and the path: a, a/b, a/b/c.
func steps(p string) (out []string) {
	if p == "" || p == "." {
		return nil
	}
	for i, r := range p {
		if r == '/' {
			out = append(out, p[:i])
		}
	}
	return append(out, p)
}

// open reads the rules of a directory that is looked through, and has git list
// what belongs to it where it is a work tree of its own.
func (ig *ignore) open(ctx context.Context, name string, list []fs.DirEntry, opts Options) error {
	_, listed := ig.lists(name)
	if listed && slices.ContainsFunc(list, func(d fs.DirEntry) bool { return d.Name() == gitDir }) {
		if err := ig.askGit(ctx, gitCommand{top: filepath.Join(ig.top, ig.rel, name)}, name+"/", opts); err != nil {
			return err
		}
		ig.dropIgnored(ctx, name)
	}
	ig.addSpecial(ctx, name, list)
	if !slices.ContainsFunc(list, func(d fs.DirEntry) bool { return d.Name()[0] == '.' }) {
		return nil // no file of rules
	}
	return ig.read(path.Join(ig.rel, name))
}

// addSpecial has sockets, pipes and devices belong to the work tree, which git
// passes over, so that people are told that they stay here.
func (ig *ignore) addSpecial(ctx context.Context, dir string, list []fs.DirEntry) {
	var found []string
	for _, d := range list {
		if d.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
			found = append(found, ig.rel+path.Join(dir, d.Name()))
		}
	}
	if ig.git == nil || len(found) == 0 {
		return
	}
	ignored := gitCommand{top: ig.top}.ignores(ctx, found)
	for _, p := range found {
		if !slices.Contains(ignored, p) {
			ig.git.tracked[strings.TrimPrefix(p, ig.rel)] = false
		}
	}
}

// dropIgnored leaves out what is new in a repository within this one, and what
// this one ignores: its rules may be what keeps a private file here.
func (ig *ignore) dropIgnored(ctx context.Context, nested string) {
	asked := []string{ig.rel + nested}
	for p, tracked := range ig.git.tracked {
		if !tracked && strings.HasPrefix(p, nested+"/") {
			asked = append(asked, ig.rel+p)
		}
	}
	ignored := gitCommand{top: ig.top}.ignores(ctx, asked)
	if slices.Contains(ignored, asked[0]) {
		return // all of it is, and it was asked for
	}
	for _, p := range ignored {
		delete(ig.git.tracked, strings.TrimPrefix(p, ig.rel))
	}
}

// lists says whether git counts a path to its work tree, and tracks it.
func (ig *ignore) lists(name string) (tracked, listed bool) {
	if ig.git == nil {
		return false, false
	}
	tracked, listed = ig.git.tracked[name]
	return tracked, listed
}

func (ig *ignore) tracks(name string) bool {
	tracked, _ := ig.lists(name)
	return tracked
}

// decide says whether a path is taken, and what becomes of what is in it. Named
// is one that was asked for by itself.
func (ig *ignore) decide(name string, dir bool, in fate) (take bool, below fate, named bool) {
	slash := name
	if dir {
		slash += "/"
	}
	usual := ig.all || in == taken || in == asGit && !ig.gitIgnores(name, dir)
	take, below = usual, in
	built := false
	if r := ig.ours.MatchDetail(ig.rel + slash); r.Matched && in != passed {
		take, built = !r.Ignored, r.Source == builtSource && !usual
	}
	if r := ig.asked.MatchDetail(slash); r.Matched {
		take, named, built = !r.Ignored, !r.Ignored, false
		ig.used[r.Source] = true
	}
	if !dir {
		if built && ig.tookBuilt != nil {
			ig.tookBuilt(name)
		}
		return take, below, named
	}
	switch {
	case !take && ig.leadsToAsked(name):
		take, below = true, passed
	case take && !usual:
		below = taken
	}
	if below == passed || named {
		ig.allow(name)
	}
	return take, below, named
}

// allow has the rules let a directory pass, so that they speak of what is in it.
func (ig *ignore) allow(name string) {
	ig.asked.AddPatterns([]byte("!/"+Literal(name)), "")
	ig.ours.AddPatterns([]byte("!/"+Literal(ig.rel+name)), "")
}

func (ig *ignore) gitIgnores(name string, dir bool) bool {
	if ig.git == nil {
		return ig.rules.MatchPath(ig.rel+name, dir)
	}
	if _, listed := ig.lists(name); listed || !dir {
		return !listed
	}
	return !ig.git.parents[name] && ig.git.ignored[name]
}

// leadsToAsked says whether something below a directory was asked for by its path.
func (ig *ignore) leadsToAsked(dir string) bool {
	names := strings.Split(dir, "/")
	return slices.ContainsFunc(ig.paths, func(p []string) bool {
		for i, name := range names {
			if i == len(p)-1 {
				return false
			}
			if p[i] == "**" {
				return true
			}
			if ok, err := path.Match(p[i], name); !ok || err != nil {
				return false
			}
		}
		return true
	})
}

// wantsGit says whether a .git was asked for by its name: other rules do not speak of it.
func (ig *ignore) wantsGit(name string) bool {
	r := ig.asked.MatchDetail(name + "/")
	ig.used[r.Source] = true
	return r.Negate && slices.ContainsFunc(ig.paths, func(p []string) bool { return p[len(p)-1] == gitDir })
}

// keepsGit says whether a rule keeps the repository here.
func (ig *ignore) keepsGit() bool {
	return ig.asked.MatchDetail(gitDir+"/").Ignored || ig.ours.MatchDetail(gitDir+"/").Ignored
}

// unused tells of the rules that were asked for and match nothing: they may be mistyped.
func (ig *ignore) unused(opts Options) {
	for i, r := range opts.Rules {
		if !ig.used[strconv.Itoa(i)] && opts.Unused != nil {
			opts.Unused(r)
		}
	}
}
