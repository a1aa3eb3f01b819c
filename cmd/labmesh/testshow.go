package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// shownWarnings stands among the verdicts for the warnings of pytest.
const shownWarnings labmesh.TestVerdict = "warnings"

// shownFlag is --show: the verdicts that are listed at the end of a suite, besides the bad ones.
type shownFlag []labmesh.TestVerdict

// shownLetters are pytest's for what it sums up. Those of failures are listed anyway.
var shownLetters = map[rune][]labmesh.TestVerdict{
	's': {labmesh.TestSkipped}, 'x': {labmesh.TestXFailed}, 'X': {labmesh.TestXPassed}, 'p': {labmesh.TestPassed}, 'P': {labmesh.TestPassed}, 'f': nil, 'E': nil, 'N': nil, 'w': {shownWarnings},
	'a': {labmesh.TestSkipped, labmesh.TestXFailed, labmesh.TestXPassed},
	'A': {labmesh.TestPassed, labmesh.TestSkipped, labmesh.TestXFailed, labmesh.TestXPassed},
}

func (f *shownFlag) String() string { return "" }
func (f *shownFlag) Type() string   { return "WHAT" }

func (f *shownFlag) Set(text string) error {
	for word := range strings.SplitSeq(text, ",") {
		if v := labmesh.TestVerdict(strings.TrimSpace(word)); v == shownWarnings || slices.Contains(shownLetters['A'], v) {
			f.add(v)
			continue
		}
		for _, letter := range word {
			verdicts, known := shownLetters[letter]
			if !known {
				return fmt.Errorf("%q is none of skipped, xfailed, xpassed, passed and warnings, and no letters of pytest's for them, as in -rsx", word)
			}
			f.add(verdicts...)
		}
	}
	return nil
}

func (f *shownFlag) add(verdicts ...labmesh.TestVerdict) {
	for _, v := range verdicts {
		if !slices.Contains(*f, v) {
			*f = append(*f, v)
		}
	}
}

// chunkNotes is what the result of a chunk has for people.
type chunkNotes struct {
	Warnings []string `json:"warnings"`
	Snapshot string   `json:"snapshot"` // one that its tests wrote
}

// notesOf asks for the notes of chunks.
func notesOf(ctx context.Context, c *client.Client, ran []suiterun.Ran) ([]chunkNotes, error) {
	ids := make([]labmesh.TaskID, len(ran))
	for i, r := range ran {
		ids[i] = r.Task
	}
	tasks, err := fetchAll(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	notes := make([]chunkNotes, len(tasks))
	for i, t := range tasks {
		_ = json.Unmarshal(t.Result, &notes[i]) // one that did not come to its end has none
	}
	return notes, nil
}

// suiteWarnings are the warnings of all chunks, each once.
func suiteWarnings(ctx context.Context, c *client.Client, ran []suiterun.Ran) (list []string, err error) {
	notes, err := notesOf(ctx, c, ran)
	if err != nil {
		return nil, fmt.Errorf("ask for the warnings: %w", err)
	}
	for _, n := range notes {
		for _, w := range n.Warnings {
			if !slices.Contains(list, w) {
				list = append(list, w)
			}
		}
	}
	return list, nil
}
