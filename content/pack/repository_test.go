package pack_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/content"
	"github.com/labmesh/labmesh/content/pack"
	"github.com/labmesh/labmesh/internal/must"
)

// repository has two commits, a tag, a stash, a second branch, a staged file and a changed one. What is to stay here says "private".
func repository(t *testing.T, init ...string) string {
	t.Helper()
	root := write(t, filepath.Join(t.TempDir(), `a:"b" é`), map[string]string{"a": "private, and old", "kept": "private", "sub/é x": "1"})
	commit := func(text string, args ...string) {
		write(t, root, map[string]string{"a": text})
		git(t, root, args...)
	}
	git(t, root, append([]string{"init", "-qb", "main"}, init...)...)
	git(t, root, "add", ".")
	git(t, root, "commit", "-qm", "first")
	git(t, root, "tag", "-am", "one", "v1")
	git(t, root, "checkout", "-qb", "private")
	commit("private, on a branch", "commit", "-qam", "private")
	git(t, root, "checkout", "-qb", "work", "main")
	commit("second\n", "commit", "-qam", "second")
	commit("private, in the stash", "stash")
	commit("staged\n", "add", "a")
	commit("changed\n", "remote", "add", "origin", "https://private:private@example.org/a.git?private")
	git(t, root, "config", "http.extraheader", "private")
	git(t, root, "gc", "-q")
	return root
}

func copyOf(t *testing.T, root string, opts pack.Options) string {
	t.Helper()
	var c chunks
	m, to := dir(t, &c, root, opts), t.TempDir()
	must.Do(t, pack.Unpack(t.Context(), m, to, content.Bundle(), c.get(m)))
	if again := dir(t, &c, root, opts); again.ID() != m.ID() {
		t.Error("packed again, it has another id")
	}
	return to
}

func TestAnOutlineAnswersAsItsRepositoryAndKeepsWhatIsPrivate(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"sha1", "sha256"} {
		root := repository(t, "--object-format="+format)
		to := copyOf(t, root, pack.Options{Rules: []string{"kept"}, Outline: func(err error) { must.Do(t, err) }})
		for _, line := range []string{"describe --dirty", "ls-files -s", "log --format=%H%s -- a", "status --porcelain a sub", "diff a", "diff --cached", "branch --show-current", "diff --name-only main HEAD"} {
			if got, want := git(t, to, strings.Fields(line)...), git(t, root, strings.Fields(line)...); got != want {
				t.Errorf("git %s: %q, want %q", line, got, want)
			}
		}
		all := git(t, to, "cat-file", "--batch", "--batch-all-objects") + git(t, to, "config", "--local", "--list") + git(t, to, "for-each-ref")
		if strings.Contains(all, "private") || !strings.Contains(all, "=https://example.org/a.git\n") {
			t.Errorf("it holds %q", all)
		}
	}
}

func TestAnOutlineIsMadeOfAnyKindOfClone(t *testing.T) {
	t.Parallel()
	root, opts := repository(t), pack.Options{Outline: func(err error) { must.Do(t, err) }}
	for _, args := range [][]string{{"clone", "--depth=1", "--no-local", root}, {"clone", "--shared", root}, {"worktree", "add", "--detach"}, {"init"}} {
		at := filepath.Join(t.TempDir(), "clone")
		git(t, root, append(args, at)...)
		say := func(dir string) string {
			return git(t, dir, "rev-list", "--ignore-missing", "HEAD", "--") + git(t, dir, "status", "--porcelain")
		}
		if got, want := say(copyOf(t, at, opts)), say(at); got != want {
			t.Errorf("%q: %q, want %q", args, got, want)
		}
	}
}

func TestAnOutlineHasWhatIsStagedBeforeTheFirstCommit(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"sha1", "sha256"} {
		root := write(t, t.TempDir(), map[string]string{"a": "staged"})
		git(t, root, "init", "-q", "--object-format="+format)
		git(t, root, "add", "a")
		to := copyOf(t, root, pack.Options{Outline: func(err error) { must.Do(t, err) }})
		if got := git(t, to, "show", ":a"); got != "staged" {
			t.Errorf("%s: %q", format, got)
		}
	}
}

func TestAnOutlinePassesOverTheFilesThatItsRepositoryDoes(t *testing.T) {
	t.Parallel()
	root := repository(t)
	git(t, root, "commit", "-qam", "all")
	git(t, root, "sparse-checkout", "set", "--sparse-index", "none")
	git(t, root, "update-index", "--assume-unchanged", "a")
	write(t, root, map[string]string{"a": "for this machine"})
	to := copyOf(t, root, pack.Options{Outline: func(err error) { must.Do(t, err) }})
	for _, line := range []string{"status --porcelain", "describe --dirty", "ls-files -v"} {
		if got, want := git(t, to, strings.Fields(line)...), git(t, root, strings.Fields(line)...); got != want {
			t.Errorf("git %s: %q, want %q", line, got, want)
		}
	}
}

func TestRulesKeepAnOutlineHere(t *testing.T) {
	t.Parallel()
	root, outline := repository(t), func(error) { t.Error("an outline was made") }
	packed(t, filepath.Join(root, "sub"), pack.Options{Outline: outline})
	packed(t, root, pack.Options{Outline: outline, Rules: []string{"!.git"}})
	packed(t, root, pack.Options{Outline: outline, Rules: []string{".git"}, Unused: func(rule string) { t.Errorf("%s is unused", rule) }})
	if got := packed(t, write(t, root, map[string]string{".labmeshignore": ".git\n"}), pack.Options{Outline: outline}); slices.Contains(got, ".git/HEAD") {
		t.Errorf("%q", got)
	}
}

func TestWhetherAnOutlineIsWantedIsAskedWhenTheFilesAreListed(t *testing.T) {
	t.Parallel()
	root := write(t, repository(t), map[string]string{".labmeshignore": "late\n", "sub/late": ""})
	for _, wanted := range []bool{false, true} {
		var said []string
		to := copyOf(t, root, pack.Options{
			LeftOut:      func(p string) { said = append(said, p) },
			Outline:      func(err error) { must.Do(t, err) },
			WantsOutline: func() bool { return wanted && slices.Contains(said, "sub/late") },
		})
		if _, err := os.Stat(filepath.Join(to, ".git")); (err == nil) != wanted {
			t.Errorf("wanted: %v, and of .git: %v", wanted, err)
		}
	}
}

func TestTheRepositoryOfASecondWorkTreeStandsAlone(t *testing.T) {
	t.Parallel()
	root, second := repository(t), filepath.Join(t.TempDir(), "second")
	git(t, root, "worktree", "add", second)
	to := copyOf(t, second, pack.Options{Rules: []string{"!.git"}})
	must.Do(t, os.RemoveAll(root))
	if git(t, to, "fsck"); git(t, to, "show", "v1:a") != "private, and old" {
		t.Error("it lacks an older version")
	}
}

func TestALinkByTheWholePathLeadsIntoTheCopy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	write(t, root, map[string]string{"data/x": "1", "a/b": "-> " + root + "/data/", "top": "-> " + root, "beside": "-> " + root + "2", "out": "-> " + root + "/../x"})
	got := read(t, copyOf(t, root, pack.Options{Refused: func(string, error) {}}))
	if len(got) != 3 || got["a/b"] != "-> ../data" || got["top"] != "-> ." {
		t.Errorf("%q", got)
	}
}

func TestALinkThatIsNamedAsADirectoryIsFollowed(t *testing.T) {
	t.Parallel()
	away := write(t, t.TempDir(), map[string]string{"x": "1", ".env": "2", "sub/a.key": "3", "b.raw": "4"})
	root := write(t, t.TempDir(), map[string]string{"a/d[1]": "-> " + away, "other": "-> " + away, "up": "-> .."})
	var private []string
	got := packed(t, root, pack.Options{Rules: []string{`!a/d\[1]/`, "!other", "!up/", "!*/", "*.key", "*.raw"}, Refused: func(string, error) {}, Private: func(p string) { private = append(private, p) }})
	if !slices.Equal(got, []string{"a/d[1]/.env", "a/d[1]/x"}) || len(private) != 1 {
		t.Errorf("%q, of which %q are private", got, private)
	}
}

func TestALongHistoryHasNoOutline(t *testing.T) {
	t.Parallel()
	root := repository(t)
	long := exec.CommandContext(t.Context(), "git", "-C", root, "fast-import", "--quiet")
	long.Stdin = strings.NewReader(strings.Repeat("commit refs/remotes/origin/long\ncommitter a <a@example.org> 1 +0000\ndata 0\n\n", 20_001))
	must.Do(t, long.Run())
	var failed error
	outlined := func() bool { // it packs twice
		_, err := os.Stat(filepath.Join(copyOf(t, root, pack.Options{Outline: func(err error) { failed = err }}), ".git"))
		return err == nil
	}
	if outlined() || failed == nil || !strings.Contains(failed.Error(), "more than 20000 commits") {
		t.Errorf("there is an outline, or none for %v", failed)
	}
	if kept := must.Get(fs.Glob(os.DirFS(root), ".git/labmesh-outline/*"))(t); len(kept) != 1 {
		t.Errorf("for the next run it keeps %q", kept)
	}
	git(t, root, "update-ref", "-d", "refs/remotes/origin/long")
	if !outlined() || failed != nil {
		t.Errorf("without the long branch there is none: %v", failed)
	}
}

func TestALargeOutlineIsKeptWhileItHolds(t *testing.T) {
	t.Parallel()
	root, many := repository(t), map[string]string{}
	for i := range 1100 {
		many["many/"+strconv.Itoa(i)] = strconv.Itoa(i)
	}
	git(t, write(t, root, many), "add", "many")
	git(t, root, "commit", "-qm", "many")
	outline := func(rules ...string) string {
		return copyOf(t, root, pack.Options{Rules: rules, Outline: func(err error) { must.Do(t, err) }})
	}
	kept := func() os.FileInfo {
		t.Helper()
		packs := must.Get(fs.Glob(os.DirFS(root), ".git/labmesh-outline/*/*.pack"))(t)
		if len(packs) != 1 {
			t.Fatalf("it keeps %q", packs)
		}
		return must.Get(os.Stat(filepath.Join(root, packs[0])))(t)
	}
	outline()
	first := kept()
	write(t, root, map[string]string{"a": "edited", "new": "not added"})
	if got := git(t, outline(), "show", "HEAD:kept"); !strings.Contains(got, "private") || !kept().ModTime().Equal(first.ModTime()) {
		t.Errorf("after an edit it was made again, or has %q", got)
	}
	if all := git(t, outline("kept"), "cat-file", "--batch", "--batch-all-objects"); strings.Contains(all, "private") {
		t.Error("it has a file that is excluded now")
	}
	git(t, root, "tag", "-am", "two", "v2")
	if got := git(t, outline("kept"), "describe"); strings.TrimSpace(got) != "v2" {
		t.Errorf("after a tag it is at %q", got)
	}
	kept()
}
