package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// downloadsMax is how many files are fetched at the same time.
const downloadsMax = 4

func newArtifactsCommand(a *app) *cobra.Command {
	var dir string
	var attempt int
	var f chosenFlags
	cmd := &cobra.Command{
		Use:   "artifacts ID[,ID…] [NAME…]",
		Short: "List or download the files that tasks left",
		Long: `List the files that a task's newest attempt left: those that match the task's
artifacts, and below .labmesh/ its complete output and what its runner keeps. With
-o download them all into a directory, or with NAMEs those: a path of the list, a
directory in it, or a pattern such as '**/*.xml'. With -o - one file goes to stdout.
Any node answers, whoever ran the task.

Several ids may have commas between them; --name, --label and --since choose tasks in place of ids.
The files of each then go into a directory of its own, named by its id.`,
		Example: `  labmesh artifacts "$(labmesh run --detach --artifact '*.txt' -- sh -c 'echo hello > a.txt')"
  labmesh artifacts ID -o results
  labmesh artifacts ID '**/*.xml' -o results
  labmesh artifacts ID .labmesh/stdout -o -
  labmesh artifacts --name train --since 1h '*.json' -o results`,
		Args: func(cmd *cobra.Command, words []string) error {
			if f.any() {
				return nil
			}
			return args(cobra.MinimumNArgs(1), "it takes a task id (labmesh tasks lists them)")(cmd, words)
		},
		RunE: func(cmd *cobra.Command, words []string) error {
			if attempt < 0 {
				return usagef("--attempt %d: attempts are numbered from 1", attempt)
			}
			c, err := a.client()
			if err != nil {
				return err
			}
			defer c.Close()
			if f.any() {
				tasks, err := f.tasks(cmd.Context(), c, client.TaskQuery{})
				if err != nil {
					return err
				}
				ids := make([]labmesh.TaskID, len(tasks))
				for i, t := range tasks {
					ids[i] = t.ID
				}
				return takeFromMany(cmd.Context(), a, c, ids, attempt, words, dir)
			}
			ids, err := findTasks(cmd.Context(), c, strings.Split(words[0], ","))
			switch {
			case err != nil:
				return err
			case len(ids) > 1:
				return takeFromMany(cmd.Context(), a, c, ids, attempt, words[1:], dir)
			}
			into := dir
			if len(words) > 1 {
				into = orElse(dir, ".")
			}
			if err = takeArtifacts(cmd.Context(), a, c, ids[0], attempt, words[1:], into); errors.As(err, new(usageError)) && !slices.ContainsFunc(words, noID) {
				if all, none := findTasks(cmd.Context(), c, words); none == nil { // these are no files, but tasks too
					return takeFromMany(cmd.Context(), a, c, all, attempt, nil, dir)
				}
			}
			return named(err, words[0])
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&dir, "output", "o", "", "download into this `DIRECTORY`, or with - one file to stdout")
	flags.IntVar(&attempt, "attempt", 0, "of this attempt (default the newest that left any)")
	f.bind(flags)
	return cmd
}

// noID reports whether a word cannot be the id of a task, or a part of one that the mesh made.
func noID(word string) bool { return strings.Trim(word, "0123456789abcdef-") != "" || len(word) < 6 }

// takeArtifacts lists the files that a task left, or downloads the named ones into dir.
func takeArtifacts(ctx context.Context, a *app, c *client.Client, id labmesh.TaskID, attempt int, names []string, dir string) error {
	list, err := c.ArtifactsOf(ctx, id, attempt)
	if err != nil {
		return err
	}
	left := leftBy{c, list.Task, list.Attempt}
	chosen, err := choose(list.Files, names)
	if err != nil {
		return err
	}
	switch {
	case dir == "-":
		return left.print(ctx, a.out, chosen)
	case dir == "" && a.json:
		return a.printJSON(list)
	case dir == "" || len(list.Files) == 0 && !a.json: // which it says
		return listArtifacts(a, list)
	}
	if err := left.download(ctx, a, chosen, dir); err != nil {
		return err
	}
	if a.json {
		list.Files = chosen
		return a.printJSON(list)
	}
	return nil
}

// takeFromMany lists the files that tasks left, or downloads them into a directory for each. A task that left none of names is passed over.
func takeFromMany(ctx context.Context, a *app, c *client.Client, ids []labmesh.TaskID, attempt int, names []string, dir string) error {
	if dir == "-" {
		return usagef("-o -: it takes one file of one task, and these are %d tasks", len(ids))
	}
	lists, t := []api.Artifacts{}, newTable(a.out, "TASK", "SIZE", "PATH")
	for _, id := range ids {
		list, err := c.ArtifactsOf(ctx, id, attempt)
		if err != nil {
			return named(err, string(id))
		}
		if list.Files = chooseAny(list.Files, names); len(list.Files) == 0 {
			continue
		}
		lists = append(lists, list)
		if dir != "" {
			if err := (leftBy{c, list.Task, list.Attempt}).download(ctx, a, list.Files, filepath.Join(dir, string(id))); err != nil {
				return err
			}
			continue
		}
		for _, f := range list.Files {
			t.line([]string{a.taskID(id), humanize.IBytes(uint64(f.Bytes)), printable(f.Path)})
		}
	}
	switch {
	case a.json:
		return a.printJSON(lists)
	case len(lists) == 0:
		a.note("None of %s left such files.", english.Plural(len(ids), "task", "tasks"))
	case dir == "":
		return t.flush()
	}
	return nil
}

// chooseAny picks the files that any of names means; without names all files.
func chooseAny(files []api.Artifact, names []string) (chosen []api.Artifact) {
	if len(names) == 0 {
		return files
	}
	for _, f := range files {
		for _, name := range names {
			if one, err := choose([]api.Artifact{f}, []string{name}); err == nil && len(one) > 0 {
				chosen = append(chosen, f)
				break
			}
		}
	}
	return chosen
}

// choose picks the files that names mean; without names all files.
func choose(files []api.Artifact, names []string) ([]api.Artifact, error) {
	if len(names) == 0 {
		return files, nil
	}
	picked := map[string]bool{}
	for _, name := range names {
		found := false
		name = strings.TrimPrefix(path.Clean(name), "/") // as a shell completes it, or a program knows it
		for _, f := range files {
			match, err := doublestar.Match(name, f.Path)
			if err != nil {
				return nil, usagef("%s is no pattern: check its brackets and braces", name)
			}
			if match || name == "." || f.Path == name || strings.HasPrefix(f.Path, strings.TrimSuffix(name, "/")+"/") {
				picked[f.Path], found = true, true
			}
		}
		if !found {
			return nil, usagef("it left no %q: without names labmesh artifacts lists what it left", name)
		}
	}
	out := files[:0:0]
	for _, f := range files {
		if picked[f.Path] {
			out = append(out, f)
		}
	}
	return out, nil
}

func listArtifacts(a *app, list api.Artifacts) error {
	if len(list.Files) == 0 {
		a.note("%s left no files: name those to keep with --artifact, or artifacts in the task", list.Task)
		return nil
	}
	t := newTable(a.out, "SIZE", "PATH")
	for _, f := range list.Files {
		size := humanize.IBytes(uint64(f.Bytes))
		name := printable(f.Path)
		switch {
		case f.Link != "":
			size, name = "link", name+" -> "+printable(f.Link)
		case f.Directory:
			size, name = "-", name+"/"
		}
		t.line([]string{size, name})
	}
	return t.flush()
}

// leftBy fetches the files that an attempt left.
type leftBy struct {
	c       *client.Client
	task    labmesh.TaskID
	attempt int
}

// print copies one file to w.
func (l leftBy) print(ctx context.Context, w io.Writer, chosen []api.Artifact) error {
	if len(chosen) != 1 || chosen[0].Link != "" || chosen[0].Directory {
		return usagef("-o - takes one file, and %d were chosen: name one of those that labmesh artifacts %s lists", len(chosen), l.task)
	}
	return l.fetch(ctx, chosen[0], w)
}

// download writes files below dir. Each appears whole or not at all, and nothing
// is written anywhere else, whatever their names are.
func (l leftBy) download(ctx context.Context, a *app, chosen []api.Artifact, dir string) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return usagef("-o %s: it takes a directory (-o - writes one file to stdout): %w", dir, err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return usageError{err}
	}
	defer root.Close()
	var total, done int64
	for _, f := range chosen {
		total += f.Bytes
	}
	var bar *progressbar.ProgressBar
	if isTerminal(a.err) {
		bar = progressbar.NewOptions64(total, progressbar.OptionSetWriter(a.err), progressbar.OptionSetDescription("fetching"),
			progressbar.OptionShowBytes(true), progressbar.OptionThrottle(progressEvery), progressbar.OptionClearOnFinish())
		defer bar.Clear() //nolint:errcheck // a bar that cannot be drawn is no reason to stop
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(downloadsMax)
	for _, f := range chosen {
		g.Go(func() error {
			if err := l.save(ctx, f, root, f.Path); err != nil {
				return fmt.Errorf("%s: %w", filepath.Join(dir, f.Path), err)
			}
			if bar != nil {
				_ = bar.Set64(atomic.AddInt64(&done, f.Bytes)) // as above
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	a.note("%s, %s, in %s", english.Plural(len(chosen), "file", "files"), humanize.IBytes(uint64(total)), dir)
	return nil
}

// save writes one file below root, at a path there.
func (l leftBy) save(ctx context.Context, f api.Artifact, root *os.Root, at string) error {
	name := filepath.FromSlash(at)
	if !filepath.IsLocal(name) {
		return labmesh.Refuse(labmesh.Invalid, "the node names a file outside the directory")
	}
	if f.Directory {
		return root.MkdirAll(name, 0o777)
	}
	if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return err
	}
	part := filepath.Join(filepath.Dir(name), ".labmesh-"+rand.Text()) // no name that another file has, here or among those to come
	if f.Link != "" {
		if !filepath.IsLocal(path.Join(path.Dir(at), f.Link)) {
			return labmesh.Refuse(labmesh.Invalid, "the node names a link out of the directory")
		}
		if err := root.Symlink(filepath.FromSlash(f.Link), part); err != nil {
			return err
		}
		return root.Rename(part, name)
	}
	mode := os.FileMode(0o666)
	if f.Executable {
		mode = 0o777
	}
	file, err := root.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	err = errors.Join(l.fetch(ctx, f, file), file.Close())
	if err == nil {
		return root.Rename(part, name)
	}
	return errors.Join(err, root.Remove(part))
}

// fetch copies the bytes of a file to w.
func (l leftBy) fetch(ctx context.Context, f api.Artifact, w io.Writer) error {
	r, err := l.c.ArtifactOf(ctx, l.task, l.attempt, f.Path)
	if err != nil {
		return err
	}
	defer r.Close()
	n, err := io.Copy(w, r)
	if err == nil && n != f.Bytes {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("%d of %d bytes came: %w", n, f.Bytes, err)
	}
	return nil
}
