package main

import (
	"context"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/content/pack"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// What tests write stays on the workers unless --artifact names it.

var (
	// rewrites are options by which tests write their expected results anew.
	rewrites = regexp.MustCompile(`^--?(test\.|force-)?(update|regen|regenerate|rewrite|overwrite|record|accept|bless)([-_][\w-]+|Snapshots?)?(=(true|1|all))?$|^--inline-snapshot=.*(create|fix|update|trim)`)
	// rewritesBy are such variables, with their values.
	rewritesBy = regexp.MustCompile(`^(UPDATE_(SNAPS|SNAPSHOTS?|GOLDENS?|EXPECT)|(INSTA|GOLDEN|SNAPSHOT)_UPDATE|BLESS)=(1|true|always|yes)$`)
	// quotedSource is a line of the test in its failure.
	quotedSource = regexp.MustCompile(`(?m)^(    |>).*`)
	// savedFile has a file that a failure says it has written.
	savedFile = regexp.MustCompile(`(?i)\b(?:created|saved|written|wrote)(?: \w+){0,3}:?\s+(?:E +- )?['"]?([\w./-]+\.(?:png|jpe?g|svg|pdf|html|snap|golden|ya?ml|json|csv|txt|npz|zip))\b`)
)

// noteRewritten says that what such an option or variable changes would be lost.
func (r *testRun) noteRewritten() {
	words := slices.Concat(r.p.Args, r.p.Command, r.f.env)
	at := slices.IndexFunc(words, func(word string) bool {
		said := r.p.Framework == suiterun.Pytest && slices.Contains(writingOptions, word)
		return !said && (rewrites.MatchString(word) || rewritesBy.MatchString(word))
	})
	if at >= 0 && len(r.f.artifacts) == 0 {
		r.a.note("labmesh: files that %s changes stay on the workers: --artifact PATTERN brings them back", printable(words[at]))
	}
}

// noteSnapshot says that tests have written a snapshot: they have compared nothing, and will not until it is here.
func (r *testRun) noteSnapshot(ctx context.Context, rep *suiterun.Report) {
	if len(r.f.artifacts) > 0 || rep.Interrupted || rep.Framework != suiterun.Go && rep.Framework != suiterun.Command {
		return
	}
	notes, _ := notesOf(ctx, r.c, rep.Ran) // the verdicts do not depend on them
	if at := slices.IndexFunc(notes, func(n chunkNotes) bool { return n.Snapshot != "" }); at >= 0 {
		pattern := "**/" + pack.Literal(path.Base(path.Dir(notes[at].Snapshot))) + "/**"
		r.a.note("labmesh: tests have written snapshots such as %s, which stay on the workers: --artifact %s brings them back", printable(notes[at].Snapshot), printable(shellWord(pattern)))
	}
}

func attachments(run suite.Run) (names []string) {
	for _, p := range run.Properties {
		if p.Name == junit.Attachment {
			names = append(names, string(p.Value))
		}
	}
	return names
}

// written are the files that a run has attached, or that its message says it wrote, as seen from the root.
func written(run suite.Run) []string {
	names := attachments(run)
	for _, m := range savedFile.FindAllStringSubmatch(quotedSource.ReplaceAllString(run.Message, ""), missingShown) {
		names = append(names, m[1])
	}
	return slices.DeleteFunc(names, func(name string) bool { return !filepath.IsLocal(name) || strings.Contains(name, "://") })
}

// ofWritten are hints for files that a failure speaks of, and that have stayed on its worker.
func (h *hinter) ofWritten(run suite.Run) []string {
	if h.ship.root == "" || h.brings {
		return nil
	}
	var lines []string
	for _, name := range written(run) {
		if pattern := h.ship.unsentAround(path.Clean(name)); pattern != "" {
			lines = append(lines, "what tests write stays on the workers: --artifact "+printable(shellWord(pattern))+" brings it back")
		}
	}
	return h.fresh(lines)
}

// unsentAround is a pattern for the topmost directory around a file that was not sent, or else for the file; "" where that was sent.
func (s *shipping) unsentAround(name string) (pattern string) {
	for at, below := name, ""; at != "."; at, below = path.Dir(at), "/**" {
		if within(at, s.leftOut) || present(s.root, at) != at {
			pattern = pack.Literal(at) + below
		}
	}
	return pattern
}

// attachBrought has the attachments of tests name the places in dir to which their files were brought.
func attachBrought(results []suite.Result, files []brought, dir string) {
	copies := map[junit.Text][]brought{}
	for _, f := range files {
		copies[junit.Text(f.Wrote)] = append(copies[junit.Text(f.Wrote)], f)
	}
	for i := range results {
		for _, run := range results[i].Runs {
			for j, p := range run.Properties {
				of := copies[p.Value] // equal ones are there once
				if own := slices.IndexFunc(of, func(f brought) bool { return f.Task == run.Task || len(of) == 1 }); own >= 0 && p.Name == junit.Attachment {
					run.Properties[j].Value = junit.Text(path.Join(filepath.ToSlash(dir), of[own].Path))
				}
			}
		}
	}
}
