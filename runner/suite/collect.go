package suite

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Limits on what is collected.
const (
	collectedMax   = 1_000_000 // cases of a suite
	listedBytesMax = 32 << 20  // for their ids where they are collected on the way to a share
)

// listedName is the file, beside the plans, with the ids of all cases of a suite, of which a share is run: a JSON array.
const listedName = "listed"

// collected is one line of the list of what was collected.
type collected struct {
	ID     string `json:"id"`
	File   string `json:"file"`
	Name   string `json:"name"`
	Params string `json:"parameters,omitempty"`
	Error  string `json:"error,omitempty"` // why it could not be collected

	Skipped string `json:"skipped,omitempty"` // why this file skipped itself: it has this verdict
	Leaves  bool   `json:"leaves,omitempty"`  // it seems to leave state behind, on which later tests may rely
	Chained bool   `json:"chained,omitempty"` // tests of its file seem to read what earlier ones have left
	Joins   string `json:"joins,omitempty"`   // the first of several files whose tests do
	Races   bool   `json:"races,omitempty"`   // the race detector is to see the parallel tests of its package side by side
	Quick   bool   `json:"quick,omitempty"`   // nothing in the tests of its package says that they take long
	Slow    bool   `json:"slow,omitempty"`    // many of them sleep, start programs or have long loops
	Checked bool   `json:"checked,omitempty"` // its package looks for leaks when all its tests have passed
	Single  bool   `json:"single,omitempty"`  // its package is not to be split, as when it uses what a machine has once
	Tie     int    `json:"tie,omitempty"`     // the same for files that have tests of one xdist_group
	Marked  bool   `json:"marked,omitempty"`  // a mark skips it here
	Excused bool   `json:"excused,omitempty"` // a mark expects it to fail here
	Steady  bool   `json:"steady,omitempty"`  // no small number in its name seems to come from chance

	Watch labmesh.Watch `json:"watch,omitempty"`
	has
}

// collectPython collects the tests of pytest or unittest.
func (c *pyChunk) collectPython(ctx context.Context) (labmesh.Outcome, error) {
	s := newSession(c, nil)
	exit, err := c.interpret(ctx, 0, plan{Collect: true, Paths: c.conf.Paths, Args: c.conf.Args}, s)
	if err != nil {
		return labmesh.Outcome{}, err
	}
	if cause, message, stopped := worker.Stopped(ctx); stopped && (!s.done || s.cancelled) {
		return labmesh.Outcome{Cause: cause, Error: message}, nil
	}
	list := slices.Concat(chainedFiles(c.a.Work(), s.began, s.found.loaded, s.found.cases(s.found.items)), s.found.selfSkipped(c.chunk), s.found.errors(c.chunk))
	for _, l := range s.found.selfSkipped(c.chunk) {
		c.record(verdict{file: l.File, name: l.Name, verdict: labmesh.TestSkipped, message: l.Skipped})
	}
	if e := s.collectionEnded(exit); e != nil {
		list = append(list, *e)
	}
	return c.keepCollected(list, s.found.has(&c.a))
}

// cases are the cases with these ids.
func (f *found) cases(ids []string) []collected {
	list := make([]collected, 0, len(ids))
	for _, id := range ids {
		file, name, params := parts(id)
		list = append(list, collected{ID: id, File: file, Name: name, Params: params, Marked: f.marked[id], Excused: f.excused[id], Tie: f.ties[file]})
	}
	return list
}

// tie gives some files a number that no others have.
func (f *found) tie(files []string) {
	number := len(f.ties) + 1
	for _, file := range files {
		f.ties[file] = number
	}
}

// errors are the files that could not be collected.
func (f *found) errors(c *chunk) (list []collected) {
	for _, id := range f.order {
		file, name, _ := parts(id)
		list = append(list, collected{ID: id, File: file, Name: name, Error: c.message(f.broken[id] + f.lacks)})
	}
	return list
}

// selfSkipped are the files that skipped themselves as they were collected.
func (f *found) selfSkipped(c *chunk) (list []collected) {
	for _, id := range slices.Sorted(maps.Keys(f.skipped)) {
		file, name, _ := parts(id)
		list = append(list, collected{ID: id, File: file, Name: name, Skipped: c.message(cmp.Or(f.skipped[id], "it skipped itself"))})
	}
	return list
}

// list reads what the interpreter of a share has found in the whole suite, as keepCollected leaves it.
func (s *session) list() worker.Collected {
	others := slices.Concat(s.found.selfSkipped(s.c.chunk), s.found.errors(s.c.chunk))
	f := found{ties: maps.Clone(s.found.ties), marked: maps.Clone(s.found.marked), excused: maps.Clone(s.found.excused), modules: s.found.modules, python: s.found.python, imported: s.found.imported, unrun: s.found.unrun,
		loaded: s.found.loaded, deselected: s.found.deselected} // it is asked while the session goes on
	return func() ([]byte, error) {
		ids, err := s.c.readListed()
		if err != nil {
			return nil, err
		}
		var b bytes.Buffer
		err = encodeCollected(&b, s.c.a.Secrets, append(chainedFiles(s.c.a.Work(), s.began, f.loaded, f.cases(ids)), others...), f.has(&s.c.a))
		return b.Bytes(), err
	}
}

// tellBroken gives whoever asks for the list of the suite the reason why there is none. Else a task that only collects would import it all
// again to say that, as it does for one who asks too late.
func (c *pyChunk) tellBroken(s *session, exit process.Exit) {
	if s.plan.Share == nil || c.a.Collects == nil || s.found.listed || len(s.found.items) > 0 || s.found.importing != "" {
		return
	}
	why := s.collectionEnded(exit)
	if why == nil {
		return
	}
	var b bytes.Buffer
	err := encodeCollected(&b, c.a.Secrets, slices.Concat(s.found.selfSkipped(c.chunk), s.found.errors(c.chunk), []collected{*why}), s.found.has(&c.a))
	c.a.Collects(func() ([]byte, error) { return b.Bytes(), err })
}

// readListed reads the ids of the whole suite, as the interpreter of a share has left them.
func (c *pyChunk) readListed() (ids []string, err error) {
	f, err := c.a.OpenShared(c.file(listedName), os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := json.NewDecoder(io.LimitReader(f, listedBytesMax)).Decode(&ids); err != nil {
		return nil, fmt.Errorf("read the list of tests: %w", err)
	}
	return ids, nil
}

// collectionEnded is an error of the collection as a whole, or nil.
func (s *session) collectionEnded(exit process.Exit) *collected {
	const interrupted, noTests = 2, 5 // exit codes of pytest
	switch {
	case s.found.whole && len(s.found.items) > 0:
		return nil // hooks at the end of a session may count on tests that ran, as for their mean time
	case !s.done && s.found.importing != "":
		return &collected{ID: s.found.importing, File: clipName(s.found.importing), Error: s.c.message(s.fellImporting(s.how(exit, nil)))}
	case s.done && (exit.Code == 0 || exit.Code == noTests || len(s.found.order) > 0 && exit.Code <= interrupted):
		return nil
	}
	why := fmt.Sprintf("%s could not collect: %s\n%s", s.c.conf.Framework, s.how(exit, nil)+s.stopped, s.c.lastWords()+s.found.lacks)
	return &collected{ID: s.found.brokeOff, File: clipName(s.found.brokeOff), Error: s.c.message(why + readCaptured(s.c.chunk, s.plan.Stack).sections())}
}

// collection is the result of a chunk that collects.
type collection struct {
	Framework Framework `json:"framework"`
	Cases     int       `json:"cases"`
	Errors    int       `json:"errors"`
}

// keepCollected writes the list of what was collected among the files to keep.
func (c *chunk) keepCollected(list []collected, h has) (labmesh.Outcome, error) {
	r := collection{Framework: c.conf.Framework}
	for _, l := range list {
		if l.Error != "" {
			r.Errors++
		} else {
			r.Cases++
		}
	}
	if r.Cases > collectedMax {
		return labmesh.Outcome{Cause: labmesh.CauseConfig, Error: fmt.Sprintf("the suite has %d tests, more than %d: give fewer paths", r.Cases, collectedMax)}, nil
	}
	if err := c.keep(collectedName, func(w io.Writer) error {
		buffered := bufio.NewWriter(w)
		return errors.Join(encodeCollected(buffered, c.a.Secrets, list, h), buffered.Flush())
	}); err != nil {
		return labmesh.Outcome{}, fmt.Errorf("keep the list of tests: %w", err)
	}
	return labmesh.Outcome{OK: true, Result: encode(r)}, nil
}

func encodeCollected(w io.Writer, secrets map[string]string, list []collected, h has) error {
	enc, hide := json.NewEncoder(w), output.NewRedactor(secrets)
	enc.SetEscapeHTML(false)
	for _, line := range list {
		line.has, h = h, has{}
		line = withoutSecrets(hide, line)
		if err := enc.Encode(&line); err != nil {
			return err
		}
	}
	return nil
}
