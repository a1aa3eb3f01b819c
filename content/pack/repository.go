package pack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Limits on the outline of a repository. It is packed for each run, and unpacked for each task.
const (
	outlineCommitsMax   = 20_000
	outlineFileBytesMax = 1 << 20
	outlineBytesMax     = 16 << 20
)

// outlineRefs are in an outline besides the branch at hand. Other branches, and the stash, may be private.
var outlineRefs = []string{"refs/tags", "refs/remotes", "refs/heads/main", "refs/heads/master"}

// repository packs a .git that is made for the tree: an outline where that was asked for, or a whole copy in place of a file that only
// points to a repository on this machine, as in a second work tree or a submodule.
func (t *trees) repository(ctx context.Context, ig *ignore, opts Options) error {
	at := slices.IndexFunc(t.entries, func(e entry) bool { return strings.HasPrefix(e.Path+"/", gitDir+"/") })
	pointer := at >= 0 && t.entries[at].Path == gitDir && t.entries[at].Regular()
	if !pointer && (at >= 0 || opts.Outline == nil || ig.rel != "" || workTree(ig.top) == "" || ig.keepsGit() || opts.WantsOutline != nil && !opts.WantsOutline()) {
		return nil
	}
	var err error
	if t.made, err = os.MkdirTemp("", "labmesh-git-"); err == nil {
		err = (&repoCopy{from: gitCommand{top: ig.top}, to: t.made, whole: pointer, files: t.small()}).write(ctx)
	}
	if pointer {
		t.entries = slices.Delete(t.entries, at, at+1)
	} else {
		opts.Outline(err)
	}
	switch {
	case err != nil && pointer:
		return t.refuse(opts, gitDir, err)
	case err != nil:
		return ctx.Err()
	}
	w, err := t.walker(ctx, t.made, gitDir, Options{Limits: opts.Limits})
	if err != nil {
		return err
	}
	return w.dir(w.root, ".", ".", taken)
}

// small are the files whose committed versions an outline has room for.
func (t *trees) small() map[string]bool {
	files, room := map[string]bool{}, int64(outlineBytesMax)
	for _, e := range t.entries {
		if e.size <= min(room, outlineFileBytesMax) {
			files[e.Path], room = true, room-e.size
		}
	}
	return files
}

// repoCopy makes a repository that stands alone. It has no hooks, and of the configuration, which may hold passwords, only where origin is.
type repoCopy struct {
	from  gitCommand
	to    string
	whole bool            // all versions of all files, on all branches
	files map[string]bool // else only these have content, as in HEAD and in the index
	err   error           // the first; nothing is done after it
}

func (r *repoCopy) write(ctx context.Context) error {
	_, common, err := gitDirs(r.from.top)
	if err != nil {
		return err
	}
	branch, commit := r.maybe(ctx, "symbolic-ref", "--quiet", "HEAD"), r.maybe(ctx, "rev-parse", "--quiet", "--verify", "HEAD")
	origin := withoutPassword(r.maybe(ctx, "config", "--get", "remote.origin.url"))
	head, names := commit, slices.Clone(outlineRefs)
	if branch != "" {
		head, names = "ref: "+branch, append(names, branch)
	}
	if r.whole {
		names = append(names, "refs/heads")
	}
	refs := r.ask(ctx, "", append([]string{"for-each-ref", "--format=%(objectname) %(refname)"}, names...)...)
	index, marked := marksOf(r.ask(ctx, "", "ls-files", "--stage", "-v", "-z"))
	r.err = cmp.Or(r.err, os.MkdirAll(filepath.Join(r.to, "refs", "heads"), 0o700), os.MkdirAll(filepath.Join(r.to, "objects", "pack"), 0o700))
	r.put("HEAD", head+"\n")
	r.put("packed-refs", refs)
	r.put("config", repoConfig(common))
	for _, name := range []string{"shallow", "info/exclude"} {
		if text, err := readSmall(filepath.Join(common, name)); err == nil && len(text) > 0 {
			r.put(name, string(text))
		}
	}
	contents := r.contents(index, 1)
	if commit != "" {
		contents += r.contents(r.ask(ctx, "", "ls-tree", "-r", "-z", commit), 2)
	}
	r.objects(ctx, common, tipsOf(commit, refs), contents)
	r.from.env = []string{"GIT_DIR=" + r.to}
	r.ask(ctx, index, "update-index", "-z", "--index-info")
	for _, mark := range slices.Sorted(maps.Keys(marked)) {
		r.ask(ctx, strings.Join(marked[mark], "\x00"), "update-index", "-z", mark, "--stdin")
	}
	if origin != "" {
		r.ask(ctx, "", "config", "--file", filepath.Join(r.to, "config"), "--", "remote.origin.url", origin)
	}
	return r.err
}

// marksOf takes the letters of ls-files -v off its listing. Marked are the files that git is not to compare with the work tree, as
// outside of a sparse checkout, by the flag of update-index that says so.
func marksOf(listing string) (index string, marked map[string][]string) {
	var plain strings.Builder
	marked = map[string][]string{}
	for entry := range strings.SplitAfterSeq(listing, "\x00") {
		letter, rest, _ := strings.Cut(entry, " ")
		_, name, _ := strings.Cut(strings.TrimSuffix(rest, "\x00"), "\t")
		switch plain.WriteString(rest); letter {
		case "S", "s":
			marked["--skip-worktree"] = append(marked["--skip-worktree"], name)
		case "h":
			marked["--assume-unchanged"] = append(marked["--assume-unchanged"], name)
		}
	}
	return plain.String(), marked
}

// objects makes the pack with the history behind some tips, and with the contents of files. Both are lists of objects.
func (r *repoCopy) objects(ctx context.Context, common, tips, contents string) {
	dir := filepath.Join(r.to, "objects", "pack")
	shallow, _ := readSmall(filepath.Join(common, "shallow")) // most have none
	kept := keptPackOf(common, tips, contents, string(shallow))
	if r.err != nil || !r.whole && (kept.copyTo(dir) || r.tooLong(ctx, tips, keptPackOf(common, tips, string(shallow)))) {
		return
	}
	objects := r.history(ctx, tips) + contents
	// Git writes a pack into the first directory of objects before it names it. Without a search for deltas it is the same each time.
	r.from.env = []string{"GIT_OBJECT_DIRECTORY=" + filepath.Join(r.to, "objects"), "GIT_ALTERNATE_OBJECT_DIRECTORIES=" + quotedPath(filepath.Join(common, "objects"))}
	r.ask(ctx, objects, "pack-objects", "--quiet", "--window=0", "--delta-base-offset", filepath.Join(dir, "pack"))
	if r.err == nil && !r.whole && strings.Count(objects, "\n") >= keptObjectsLeast {
		_ = kept.replaceBy(dir) // else the next run makes it again
	}
}

// bySSH is an address as scp takes it.
var bySSH = regexp.MustCompile(`^(\w+@)?[\w.-]+:[\w./~-]+$`)

// withoutPassword is the address of a remote without what may let somebody in; "" where it is a path, or nobody can tell.
func withoutPassword(remote string) string {
	if u, err := url.Parse(remote); err == nil && u.Host != "" && !strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
	}
	if strings.HasPrefix(remote, "file:") {
		return ""
	}
	return bySSH.FindString(remote)
}

// quotedPath is a path for a list that colons divide.
func quotedPath(p string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(p) + `"`
}

// bySHA256 is how the configuration of a repository says that its objects, also in its index, have such names.
var bySHA256 = regexp.MustCompile(`(?im)^\s*objectformat\s*=\s*"?sha256`)

// repoConfig is the configuration of a repository that can have the objects and the index of another.
func repoConfig(common string) string {
	if config, _ := readSmall(filepath.Join(common, "config")); bySHA256.Match(config) { // without one it is SHA-1
		return "[core]\n\trepositoryformatversion = 1\n\tbare = false\n[extensions]\n\tobjectformat = sha256\n"
	}
	return "[core]\n\trepositoryformatversion = 0\n\tbare = false\n"
}

// tipsOf lists a commit and the objects of some refs, one on each line.
func tipsOf(commit, refs string) string {
	tips := strings.Fields(commit)
	for line := range strings.Lines(refs) {
		tips = append(tips, strings.Fields(line)[0])
	}
	return strings.Join(tips, "\n")
}

// history lists the objects that some others lead to.
func (r *repoCopy) history(ctx context.Context, from string) string {
	if r.whole {
		return r.ask(ctx, from, "rev-list", "--stdin", "--objects")
	}
	return r.ask(ctx, from, "rev-list", "--stdin", "--objects", "--filter=blob:none")
}

// tooLong fails where some tips have more commits behind them than an outline may have. To count so many takes git 0.15 s: an empty pack
// is kept, which says so to the next run.
func (r *repoCopy) tooLong(ctx context.Context, tips string, none keptPack) bool {
	if _, err := os.Stat(string(none)); err != nil {
		if r.ask(ctx, tips, "rev-list", "--stdin", "--max-count=1", "--skip="+strconv.Itoa(outlineCommitsMax)) == "" {
			return false
		}
		_ = none.replaceBy(filepath.Join(r.to, "objects", "pack")) // which is still empty. Else the next run counts again
	}
	r.err = fmt.Errorf("it has more than %d commits", outlineCommitsMax)
	return true
}

// contents lists the objects of those files in a listing that are to have content. Field is where its entries name them.
func (r *repoCopy) contents(listing string, field int) string {
	const submodule = "160000"
	var objects strings.Builder
	for entry := range strings.SplitSeq(listing, "\x00") {
		about, name, _ := strings.Cut(entry, "\t")
		if words := strings.Fields(about); len(words) > field && words[0] != submodule && (r.whole || r.files[name]) {
			objects.WriteString(words[field] + "\n")
		}
	}
	return objects.String()
}

func (r *repoCopy) ask(ctx context.Context, in string, args ...string) (out string) {
	if r.err == nil {
		out, r.err = r.from.output(ctx, in, args...)
	}
	return out
}

// maybe is the answer to a question that may have none.
func (r *repoCopy) maybe(ctx context.Context, args ...string) string {
	out, _ := r.from.output(ctx, "", args...) // the next question says what is wrong
	return strings.TrimSpace(out)
}

func (r *repoCopy) put(name, text string) {
	file := filepath.Join(r.to, name)
	r.err = cmp.Or(r.err, errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)))
}
