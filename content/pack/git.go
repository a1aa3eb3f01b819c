package pack

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	gitTimeout   = time.Minute // for git to list what is in a work tree
	gitOutputMax = 256 << 20
	gitWordsMax  = 300 // bytes of what it says when it refuses
)

// listing is what git says of a directory of a work tree. Paths are relative to
// that directory.
type listing struct {
	tracked map[string]bool // the files that belong to it, and whether git tracks them
	parents map[string]bool // the directories of these
	ignored map[string]bool // the directories that are ignored with all that is in them
}

// add asks git for what belongs to a directory, which is at a path of the packed one.
func (l *listing) add(ctx context.Context, git gitCommand, at string) error {
	files, ignored, err := git.ask(ctx)
	if err != nil && !errors.Is(err, exec.ErrNotFound) && ctx.Err() == nil {
		borrowed, end, berr := git.borrow(ctx)
		if berr != nil {
			return err
		}
		defer end()
		if files, ignored, berr = borrowed.ask(ctx); berr == nil {
			err = nil // else the first is what a person can mend
		}
	}
	if err != nil {
		return err
	}
	rel := git.rel
	place := func(p string) string { return at + strings.TrimSuffix(strings.TrimPrefix(p, rel), "/") }
	for _, line := range files {
		if len(line) < 3 || !strings.HasPrefix(line[2:], rel) {
			continue
		}
		p := place(line[2:])
		l.tracked[p] = l.tracked[p] || line[0] != '?'
		addParents(l.parents, p)
	}
	holds := map[string]bool{} // git names a directory, and what is ignored in it, where itself it is not
	for _, p := range ignored {
		addParents(holds, place(p))
	}
	for _, p := range ignored {
		if strings.HasSuffix(p, "/") && strings.HasPrefix(p, rel) && !holds[place(p)] {
			l.ignored[place(p)] = true
		}
	}
	return nil
}

func addParents(m map[string]bool, p string) {
	for i := strings.LastIndexByte(p, '/'); i > 0 && !m[p[:i]]; i = strings.LastIndexByte(p[:i], '/') {
		m[p[:i]] = true
	}
}

// gitCommand asks git for what belongs to a directory of a work tree.
type gitCommand struct {
	top  string
	rel  string   // from there to the directory, "" or with a slash at its end
	pass []string // paths in it that were asked for: they are not ignored, as little as the directory
	args []string // before the command
	more []string // of ls-files
	env  []string
}

// ask lists the files that belong to the directory, each after a letter that is
// ? for untracked files, and the ignored ones.
func (g gitCommand) ask(ctx context.Context) (files, ignored []string, err error) {
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		files, err = g.list(ctx, "-t", "-c", "-o")
		return err
	})
	both.Go(func() (err error) {
		ignored, err = g.list(ctx, "-o", "-i", "--directory")
		return err
	})
	return files, ignored, both.Wait()
}

// gitEnv is the environment without variables that name another work tree, as in a hook.
func gitEnv() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains([]string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_NAMESPACE", "GIT_PREFIX"}, name)
	})
}

// list lists files by git's own rules.
func (g gitCommand) list(ctx context.Context, flags ...string) ([]string, error) {
	args := slices.Concat([]string{"ls-files", "-z", "--exclude-standard"}, g.more, flags)
	passed := map[string]bool{}
	for _, p := range append([]string{"."}, g.pass...) {
		for _, at := range steps(path.Join(g.rel, filepath.ToSlash(p))) {
			if !passed[at] {
				args = append(args, "--exclude=!/"+Literal(at))
			}
			passed[at] = true
		}
	}
	if args = append(args, "--"); g.rel != "" {
		args = append(args, g.rel)
	}
	g.env = append(slices.Clip(g.env), "GIT_LITERAL_PATHSPECS=1")
	return g.run(ctx, "", args...)
}

// ignores returns the paths that the rules of the work tree ignore, whatever is in its
// index, and none where git has no answer.
func (g gitCommand) ignores(ctx context.Context, paths []string) []string {
	out, err := g.run(ctx, strings.Join(paths, "\x00"), "check-ignore", "--no-index", "-z", "--stdin")
	if err != nil {
		return nil
	}
	return out
}

// run runs git, which reads in and prints a list that NUL divides.
func (g gitCommand) run(ctx context.Context, in string, args ...string) ([]string, error) {
	out, err := g.output(ctx, in, args...)
	if err != nil {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(out, "\x00"), "\x00"), nil
}

// output is what git prints when it reads in.
func (g gitCommand) output(ctx context.Context, in string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "git", slices.Concat(g.args, []string{"-c", "core.fsmonitor=false", "-c", "core.precomposeUnicode=false"}, args)...)
	cmd.Dir, cmd.Stdin = g.top, strings.NewReader(in)
	cmd.Env = slices.Concat(gitEnv(), g.env, []string{"GIT_OPTIONAL_LOCKS=0", "GIT_NO_LAZY_FETCH=1", "LC_ALL=C"})
	out, said := limited{most: gitOutputMax}, limited{most: gitOutputMax}
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Run(); err != nil {
		if text := strings.Join(strings.Fields(said.text.String()), " "); text != "" {
			err = errors.New(text[:min(len(text), gitWordsMax)])
		}
		return "", fmt.Errorf("git: %w", cmp.Or(out.full, err))
	}
	return out.text.String(), nil
}

// borrow has git read the index of a work tree whose configuration it does not
// trust, since another user owns it: from an empty repository of our own. The
// index and the patterns are data; nothing in them can be run.
func (g gitCommand) borrow(ctx context.Context) (_ gitCommand, end func(), err error) {
	dir, common, err := gitDirs(g.top)
	if err != nil {
		return g, nil, err
	}
	own, err := os.MkdirTemp("", "labmesh-git-")
	if err != nil {
		return g, nil, err
	}
	end = func() { _ = os.RemoveAll(own) } // if it stays, it is an empty directory
	if err = errors.Join(os.Mkdir(filepath.Join(own, "objects"), 0o700), os.Mkdir(filepath.Join(own, "refs"), 0o700),
		os.WriteFile(filepath.Join(own, "HEAD"), []byte("ref: refs/heads/none\n"), 0o600),
		os.WriteFile(filepath.Join(own, "config"), []byte(repoConfig(common)), 0o600)); err != nil {
		end()
		return g, nil, err
	}
	g.env = []string{"GIT_DIR=" + own, "GIT_WORK_TREE=" + g.top, "GIT_INDEX_FILE=" + filepath.Join(dir, "index")}
	if exclude := filepath.Join(common, "info", "exclude"); isFile(exclude) {
		g.more = append(g.more, "--exclude-from="+exclude)
	}
	if file := excludesFile(ctx, own, "--file="+filepath.Join(common, "config")); file != "" {
		g.args = append(g.args, "-c", "core.excludesFile="+file)
	}
	return g, end, nil
}

// excludesFile is what the configuration of git in dir names as the user's own
// rules, or "". The flags choose one of its files.
func excludesFile(ctx context.Context, dir string, flags ...string) string {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "git", append([]string{"config", "--type=path", "--get", "core.excludesFile"}, flags...)...)
	cmd.Dir, cmd.Env = dir, gitEnv()
	out, err := cmd.Output()
	if err != nil {
		return ""
	}
	return string(bytes.TrimSuffix(out, []byte("\n")))
}

// gitDirs are the directories of git for a work tree, and for all work trees of
// its repository.
func gitDirs(top string) (dir, common string, err error) {
	dir = filepath.Join(top, ".git")
	info, err := os.Stat(dir)
	if err != nil {
		return "", "", err
	}
	if !info.IsDir() {
		if dir, err = pointer(dir, "gitdir: ", top); err != nil {
			return "", "", err
		}
	}
	if common, err = pointer(filepath.Join(dir, "commondir"), "", dir); err != nil {
		return dir, dir, nil //nolint:nilerr // it is the only work tree
	}
	return dir, common, nil
}

// pointer reads a file that names a directory, as seen from another.
func pointer(file, prefix, from string) (string, error) {
	data, err := readSmall(file)
	if err != nil {
		return "", err
	}
	to, ok := strings.CutPrefix(strings.TrimSpace(string(data)), prefix)
	switch {
	case !ok || to == "":
		return "", fmt.Errorf("%s names no directory", file)
	case filepath.IsAbs(to):
		return to, nil
	}
	return filepath.Join(from, to), nil
}

func isFile(p string) bool {
	info, err := os.Stat(p)
	return err == nil && info.Mode().IsRegular()
}

// limited takes no more than so many bytes. It embeds no buffer: io.Copy would use the ReadFrom of that.
type limited struct {
	text strings.Builder
	most int
	full error // once it has refused some
}

func (l *limited) Write(p []byte) (int, error) {
	if l.text.Len()+len(p) > l.most {
		l.full = fmt.Errorf("it prints more than %d bytes", l.most)
		return 0, l.full
	}
	return l.text.Write(p)
}

// workTree is the top of the git work tree that dir is in, or "".
func workTree(dir string) string {
	for {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
		up := filepath.Dir(dir)
		if up == dir {
			return ""
		}
		dir = up
	}
}
