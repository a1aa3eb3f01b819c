package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
	"github.com/labmesh/labmesh/worker/artifacts"
)

const (
	ownArtifacts   = ".labmesh/" // what runners keep of a chunk, which no test wrote
	artifactsNamed = 5
)

// suiteFile is a file that a chunk of a suite left.
type suiteFile struct {
	api.Artifact
	Ran suiterun.Ran // by which it was written, and where
}

// suiteFiles lists the files that the chunks of a suite left and that match patterns, as in .gitignore, in the order of the chunks.
// Those below .labmesh/ are what runners keep, whatever the suite asks for. An error names the chunks
// whose files cannot be had; those of the others are there.
func suiteFiles(ctx context.Context, c *client.Client, ran []suiterun.Ran, patterns ...string) ([]suiteFile, error) {
	rules, err := artifacts.Parse(patterns)
	if err != nil {
		return nil, err
	}
	lists, errs := make([][]api.Artifact, len(ran)), make([]error, len(ran))
	var g errgroup.Group
	g.SetLimit(fetchersMax)
	for i, r := range ran {
		g.Go(func() error {
			list, err := c.ArtifactsOf(ctx, r.Task, r.Attempt)
			if err == nil && list.Tree == "" && r.Error != "" {
				err = errors.New(r.Error)
			}
			if err != nil {
				errs[i] = fmt.Errorf("the files that chunk %d left (%s): %w", r.Chunk, r.Task, err)
			}
			lists[i] = list.Files
			return nil
		})
	}
	_ = g.Wait() // errs has them
	var files []suiteFile
	for i, list := range lists {
		for _, f := range list {
			if !f.Directory && rules.Holds(f.Path) {
				files = append(files, suiteFile{f, ran[i]})
			}
		}
	}
	return files, errors.Join(errs...)
}

// copyTo copies what is in the file to w, all of it or with an error.
func (f *suiteFile) copyTo(ctx context.Context, c *client.Client, w io.Writer) error {
	return f.left(c).fetch(ctx, f.Artifact, w)
}

func (f *suiteFile) left(c *client.Client) leftBy {
	return leftBy{c, f.Ran.Task, f.Ran.Attempt}
}

// brought is a file that came back.
type brought struct {
	Path   string           `json:"path"` // in the directory where they are put
	Wrote  string           `json:"wrote"`
	Bytes  int64            `json:"bytes"`
	Task   labmesh.TaskID   `json:"task_id"`
	Worker labmesh.WorkerID `json:"worker_id"`
}

// bringArtifacts brings the files that tests wrote and that match patterns into dir, each to the place where it was
// written, as seen from the root of the suite. What several chunks wrote is there once if it is the same everywhere,
// and else once for each chunk, with its number in the name. So is a file that somebody has changed here since a time.
func bringArtifacts(ctx context.Context, a *app, c *client.Client, ran []suiterun.Ran, patterns []string, dir string, since time.Time) ([]brought, error) {
	files, missing := suiteFiles(ctx, c, allNumbered(ran), patterns...)
	files = slices.DeleteFunc(files, func(f suiteFile) bool { return strings.HasPrefix(f.Path, ownArtifacts) })
	if len(files) == 0 {
		if missing == nil {
			a.note("labmesh: no test wrote a file that matches --artifact %s", printable(strings.Join(patterns, ", ")))
		}
		return nil, missing
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	copies := map[string][]suiteFile{}
	for _, f := range files {
		copies[f.Path] = append(copies[f.Path], f)
	}
	var mu sync.Mutex
	var got []brought
	var g errgroup.Group
	g.SetLimit(downloadsMax)
	for name, of := range copies {
		g.Go(func() error {
			one, err := bring(ctx, c, root, name, of, since)
			mu.Lock()
			defer mu.Unlock()
			got = append(got, one...)
			if err != nil {
				missing = errors.Join(missing, fmt.Errorf("%s: %w", filepath.Join(dir, name), err))
			}
			return nil
		})
	}
	_ = g.Wait() // missing has them
	slices.SortFunc(got, func(x, y brought) int { return strings.Compare(x.Path, y.Path) })
	noteBrought(a, got, dir)
	return got, missing
}

// allNumbered gives numbers to the chunks that ran before another node took the suite up.
func allNumbered(ran []suiterun.Ran) []suiterun.Ran {
	var last suite.ChunkID
	for _, r := range ran {
		last = max(last, r.Chunk)
	}
	ran = slices.Clone(ran)
	for i := range ran {
		if ran[i].Chunk == 0 {
			last++
			ran[i].Chunk = last
		}
	}
	return ran
}

// bring saves the copies of one file that chunks wrote; equal copies once.
func bring(ctx context.Context, c *client.Client, root *os.Root, name string, copies []suiteFile, since time.Time) (got []brought, err error) {
	here, missing := root.Lstat(filepath.FromSlash(name))
	edited := missing == nil && here.ModTime().After(since)
	aside := edited || len(copies) > 1
	for _, f := range copies {
		at := name
		if aside {
			at = numbered(name, int(f.Ran.Chunk))
		}
		if err := f.left(c).save(ctx, f.Artifact, root, at); err != nil {
			return got, err
		}
		if !slices.ContainsFunc(got, func(b brought) bool { return same(root, b.Path, at) }) {
			got = append(got, brought{at, name, f.Bytes, f.Ran.Task, f.Ran.Worker})
		} else if err := root.Remove(filepath.FromSlash(at)); err != nil {
			return got, err
		}
	}
	if aside && len(got) == 1 && (!edited || same(root, got[0].Path, name)) {
		err = root.Rename(filepath.FromSlash(got[0].Path), filepath.FromSlash(name))
		got[0].Path = name
	}
	return got, err
}

// numbered is a path with the number of a chunk in it, before the extension if there is one.
func numbered(name string, chunk int) string {
	ext := path.Ext(name)
	if ext == path.Base(name) {
		ext = "" // as of .coverage
	}
	return fmt.Sprintf("%s.chunk-%d%s", strings.TrimSuffix(name, ext), chunk, ext)
}

// same reports whether two files, or links, are equal.
func same(root *os.Root, a, b string) bool {
	a, b = filepath.FromSlash(a), filepath.FromSlash(b)
	x, errX := root.Lstat(a)
	y, errY := root.Lstat(b)
	if errX != nil || errY != nil || (x.Mode()^y.Mode())&(os.ModeType|0o100) != 0 || x.Size() != y.Size() {
		return false
	}
	if x.Mode()&os.ModeSymlink != 0 {
		to, errX := root.Readlink(a)
		other, errY := root.Readlink(b)
		return errX == nil && errY == nil && to == other
	}
	f, err := root.Open(a)
	if err != nil {
		return false
	}
	defer f.Close()
	g, err := root.Open(b)
	if err != nil {
		return false
	}
	defer g.Close()
	return equal(f, g)
}

// equal reports whether two readers have the same to say.
func equal(f, g io.Reader) bool {
	x, y := make([]byte, 64<<10), make([]byte, 64<<10)
	for {
		n, errX := io.ReadFull(f, x)
		m, errY := io.ReadFull(g, y)
		switch {
		case !bytes.Equal(x[:n], y[:m]):
			return false
		case errX != nil:
			return errors.Is(errX, errY) && (errors.Is(errX, io.EOF) || errors.Is(errX, io.ErrUnexpectedEOF))
		}
	}
}

// noteBrought says what came back, and which files have several forms.
func noteBrought(a *app, got []brought, dir string) {
	if len(got) == 0 {
		return
	}
	var bytes int64
	var names []string
	forms := map[string][]string{}
	for _, b := range got {
		bytes += b.Bytes
		names = append(names, printable(b.Path))
		if b.Path != b.Wrote {
			forms[b.Wrote] = append(forms[b.Wrote], printable(b.Path))
		}
	}
	if n := len(names) - artifactsNamed; n > 0 {
		names = append(names[:artifactsNamed], fmt.Sprintf("and %d more", n))
	}
	a.note("labmesh: %s that tests wrote, %s, in %s: %s", english.Plural(len(got), "file", "files"), humanize.IBytes(uint64(bytes)), printable(dir), strings.Join(names, ", "))
	shown := 0
	for _, b := range got {
		all := forms[b.Wrote]
		if delete(forms, b.Wrote); len(all) == 0 {
			continue
		}
		if shown++; shown > artifactsNamed {
			a.note("labmesh: … and %d more that differ by chunk", len(forms)+1)
			return
		}
		if len(all) == 1 {
			a.note("labmesh: %s was changed here meanwhile, and stays so: what tests wrote is %s", printable(b.Wrote), all[0])
			continue
		}
		a.note("labmesh: %s: %d chunks wrote it, each otherwise: %s", printable(b.Wrote), len(all), strings.Join(all[:min(len(all), artifactsNamed)], ", "))
	}
}

// wanted are the patterns of --artifact. Those with a slash count from wherever tests run: the root of what is shipped, and of Go each package.
func (f *testFlags) wanted(p *testPlan) []string {
	patterns := f.artifacts
	if here, err := os.Getwd(); err == nil {
		patterns = seenFrom(p.Root, here, patterns)
	}
	if p.Framework != suiterun.Go {
		return patterns
	}
	out := slices.Clone(patterns)
	for _, typed := range patterns {
		if rest, drop := strings.CutPrefix(typed, "!"); strings.Contains(strings.TrimSuffix(rest, "/"), "/") && rest[0] != '/' {
			rest = "**/" + strings.TrimPrefix(rest, "./")
			if drop {
				rest = "!" + rest
			}
			out = append(out, rest)
		}
	}
	return out
}

// seenFrom has patterns with a slash count from the root of what is shipped, where tests run, and from here: people type what they see.
func seenFrom(root, here string, given []string) []string {
	var patterns []string
	for _, typed := range given {
		patterns = append(patterns, anchored(root, here, typed)...)
	}
	rel, err := filepath.Rel(root, here)
	if err != nil || rel == "." || !filepath.IsLocal(rel) {
		return patterns
	}
	out := slices.Clone(patterns)
	for _, typed := range patterns {
		p, drop := strings.CutPrefix(typed, "!")
		if !strings.Contains(strings.TrimSuffix(p, "/"), "/") || strings.HasPrefix(p, "/") {
			continue
		}
		p, dir := strings.CutSuffix(p, "/")
		if p = path.Join(globQuote.Replace(filepath.ToSlash(rel)), p); dir {
			p += "/"
		}
		if drop {
			p = "!" + p
		}
		out = append(out, p)
	}
	return out
}

// anchored are the readings of a pattern that may begin with the path of the root, or lead upwards from here.
func anchored(root, here, typed string) []string {
	p := strings.TrimPrefix(typed, "!")
	sign := typed[:len(typed)-len(p)]
	if below, is := strings.CutPrefix(path.Join(here, p), root+"/"); is && strings.HasPrefix(p, "../") {
		return []string{sign + "/" + below}
	}
	if below, is := strings.CutPrefix(p, root+"/"); is && below != "" {
		return []string{sign + "/" + below, typed}
	}
	return []string{typed}
}

var globQuote = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "{", `\{`)
