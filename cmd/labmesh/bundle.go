package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/schollz/progressbar/v3"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// tellAfter is how long an upload takes that is worth a word.
const tellAfter = 2 * time.Second

// Each task carries the order in which the files of its bundle were written.
const (
	timesBytesMax = 4 << 10
	timesOfAllMax = 1 << 20 // of the tasks of one command
)

// shipped is a bundle as tasks name it.
type shipped struct {
	id    string
	times string // their [labmesh.TimesVariable], if they get one
}

// give makes it the bundle of a task.
func (b shipped) give(task *labmesh.Spec) {
	if task.Bundle = b.id; b.times != "" {
		setUnlessGiven(task, labmesh.TimesVariable, b.times)
	}
}

// bundleOf is the bundle that a word names, for so many tasks: a directory here, which is
// uploaded, or the id of one that was uploaded before.
func (s *shipping) bundleOf(ctx context.Context, a *app, c *client.Client, word string, tasks int) (b shipped, err error) {
	if err := checkBundle(word); err != nil || api.ValidContentID(word) {
		return shipped{id: word}, err
	}
	if b.id, err = s.upload(ctx, a, c, word); err == nil && s.ages.Builds {
		b.times = s.ages.Text(b.id, min(timesBytesMax, timesOfAllMax/max(tasks, 1)))
	}
	return b, err
}

// checkBundle refuses a word that names no bundle, before anything is asked of a node.
func checkBundle(word string) error {
	info, err := os.Stat(word)
	switch {
	case api.ValidContentID(word) || err == nil && info.IsDir():
		return nil
	case err == nil:
		return usagef("the bundle %s is a file: name the directory to ship", word)
	}
	return usagef("the bundle %q is neither a directory here nor the id of one that was uploaded: %w", word, err)
}

// upload packs a directory and sends what the mesh lacks of it, with its
// progress on a terminal.
func (s *shipping) upload(ctx context.Context, a *app, c *client.Client, dir string) (id string, err error) {
	began := a.now()
	opts := client.BundleOptions{}
	if isTerminal(a.err) {
		bar := progressbar.NewOptions64(-1,
			progressbar.OptionSetWriter(a.err), progressbar.OptionSetDescription("packing "+printable(filepath.Base(dir))),
			progressbar.OptionShowBytes(true), progressbar.OptionThrottle(progressEvery), progressbar.OptionClearOnFinish())
		opts.Progress = func(s client.BundleStats) {
			bar.Describe(fmt.Sprintf("packing %s, %s sent", printable(filepath.Base(dir)), humanize.IBytes(uint64(s.SentBytes))))
			_ = bar.Set64(s.Bytes) // a bar that cannot be drawn is no reason to stop
		}
		opts.Begin = func() { _ = bar.Clear() } // a note may follow
		defer bar.Clear()                       //nolint:errcheck // as above
	}
	id, stats, err := s.send(ctx, a, c, dir, opts)
	if err != nil {
		return "", err
	}
	if isTerminal(a.err) || a.now().Sub(began) > tellAfter {
		a.note("labmesh: bundle %.12s…: %s, %s, of which %s were sent", id, english.Plural(stats.Files, "file", "files"), humanize.IBytes(uint64(stats.Bytes)), humanize.IBytes(uint64(stats.SentBytes)))
	}
	return id, nil
}

// uploadAll uploads the directories that tasks name as their bundles, each once.
func (s *shipping) uploadAll(ctx context.Context, a *app, c *client.Client, specs []labmesh.Spec) error {
	known := map[string]shipped{}
	for i := range specs {
		word := specs[i].Bundle
		if word == "" {
			continue
		}
		if known[word].id == "" {
			b, err := s.bundleOf(ctx, a, c, word, len(specs))
			if err != nil {
				return err
			}
			known[word] = b
		}
		known[word].give(&specs[i])
	}
	return nil
}
