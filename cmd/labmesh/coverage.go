package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	osexec "os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/report"
	"github.com/labmesh/labmesh/suite/cover"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// coverMerge merges the data of coverage.py, and reports.
//
//go:embed covermerge.py
var coverMerge string

// coverageFiles is what the interpreters of a suite keep of what they covered.
const coverageFiles = ownArtifacts + "coverage.*"

// pyAsked is what pytest-cov was asked for, by arguments or the configuration of the suite.
type pyAsked struct {
	Report       map[string]*string `json:"report"` // what each goes to, or leaves out
	Source       []string           `json:"source"` // nil for all
	Config       string             `json:"config"`
	Append       bool               `json:"append"`
	FailUnder    *float64           `json:"fail_under"`
	Precision    int                `json:"precision"` // digits to which the total is rounded for that; 0 for those of the configuration
	EvenIfFailed bool               `json:"even_if_failed"`
}

// covers reports whether pytest is known to measure what tests cover. Workers know better: they read all of its configuration.
func (p *testPlan) covers() bool {
	return slices.ContainsFunc(p.Args, func(arg string) bool { return strings.HasPrefix(arg, "--cov") }) || p.settings.Covers
}

// pythonCoverage merges what the interpreters of a suite covered, and writes the reports where pytest would have. It
// returns what is printed of them. An error says why that is not whole, or not enough.
func pythonCoverage(ctx context.Context, a *app, c *client.Client, p testPlan, rep *suiterun.Report) (text string, err error) {
	if p.Framework != suiterun.Pytest || rep.Interrupted || len(rep.Ran) == 0 {
		return "", nil
	}
	files, unlisted := suiteFiles(ctx, c, rep.Ran, "/"+coverageFiles)
	if len(files) == 0 && (unlisted == nil || !p.covers()) {
		return "", nil
	}
	defer func() {
		if err != nil {
			a.note("labmesh: coverage: %s", printable(err.Error()))
		}
	}()
	dir, err := os.MkdirTemp("", "labmesh-coverage-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	data, asked, missing := coverageData(ctx, c, files, dir)
	missing = errors.Join(unlisted, missing)
	if len(data) == 0 {
		return "", errors.Join(missing, errors.New("no worker has measured any"))
	}
	if !asked.EvenIfFailed && !rep.OK() {
		return "", missing
	}
	maps.DeleteFunc(asked.Report, func(_ string, to *string) bool { return to != nil && !p.mayWrite(a, *to) })
	python := pythonWith(ctx, "coverage")
	if python == "" {
		return "", errors.Join(missing, errors.New("no python3 here has the module coverage, which merges what the workers measured: install it (pip install coverage), and run the suite again"))
	}
	text, total, missed, err := mergeCoverage(ctx, python, data, asked, p.Root)
	if err = errors.Join(missing, err); err == nil && missed > 0 {
		err = exitError{exitFailed, cover.TooLow(total, missed)}
	}
	return text, err
}

// endedItsProgram is a test that crashed or ran out of time, if only once; "" where none did. Such a program writes no coverage.
func endedItsProgram(rep *suiterun.Report) string {
	for i := range rep.Results {
		for _, run := range rep.Results[i].Runs {
			if run.Verdict == labmesh.TestCrashed || run.Verdict == labmesh.TestTimeout {
				return rep.Results[i].Case.ID
			}
		}
	}
	return ""
}

// mergeCoverage has coverage.py merge data of a suite that ran in copies of root, and write here what was asked for. It returns what that
// prints, the total in percent, and the required total if that is missed.
func mergeCoverage(ctx context.Context, python string, data []string, asked pyAsked, root string) (text string, total, missed float64, err error) {
	plan, err := json.Marshal(map[string]any{"data": data, "asked": asked, "root": root})
	if err != nil {
		return "", 0, 0, err
	}
	var out, errs bytes.Buffer
	cmd := osexec.CommandContext(ctx, python, "-c", coverMerge, string(plan))
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); ctx.Err() != nil && err != nil {
		return "", 0, 0, errors.New("interrupted before the reports were written")
	} else if err != nil {
		return out.String(), 0, 0, fmt.Errorf("merge it: %w: %s", err, report.LastLines(strings.TrimSpace(errs.String()), report.FailureLines))
	}
	text, last := cutLast(strings.TrimSpace(out.String()))
	if _, err = fmt.Sscan(last, &total, &missed); err != nil {
		return text, 0, 0, fmt.Errorf("read its total: %w: %s", err, errs.String())
	}
	if words := strings.TrimSpace(errs.String()); words != "" {
		err = errors.New(report.LastLines(words, report.FailureLines))
	}
	return text, total, missed, err
}

// cutLast splits off the last line.
func cutLast(text string) (before, last string) {
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		return text[:i+1], text[i+1:]
	}
	return "", text
}

// coverageData fetches what the interpreters of a suite covered into dir.
func coverageData(ctx context.Context, c *client.Client, files []suiteFile, dir string) (data []string, asked pyAsked, missing error) {
	for i, f := range files {
		var content bytes.Buffer
		err := f.copyTo(ctx, c, &content)
		switch {
		case err != nil:
		case path.Ext(f.Path) == ".json":
			err = json.Unmarshal(content.Bytes(), &asked)
		default:
			data = append(data, filepath.Join(dir, fmt.Sprintf("data.%d", i)))
			err = os.WriteFile(data[len(data)-1], content.Bytes(), 0o600)
		}
		if err != nil {
			missing = errors.Join(missing, fmt.Errorf("what %s covered: %w", f.Ran.Task, err))
		}
	}
	return data, asked, missing
}

// pythonWith is an interpreter here that has a module, or "".
func pythonWith(ctx context.Context, module string) string {
	candidates := []string{"python3", "/usr/bin/python3"}
	if env := os.Getenv("VIRTUAL_ENV"); env != "" {
		candidates = slices.Insert(candidates, 0, filepath.Join(env, "bin", "python3"))
	}
	for _, python := range candidates {
		if osexec.CommandContext(ctx, python, "-c", "import importlib.util, sys; sys.exit(importlib.util.find_spec(sys.argv[1]) is None)", module).Run() == nil { // to import it takes as long as to merge
			return python
		}
	}
	return ""
}

// writeCoverage prints a report of coverage: above the summary, or beside the JSON of it.
func writeCoverage(a *app, text string) {
	out := a.out
	if a.json {
		out = a.err
	}
	fmt.Fprint(out, text) // as with all that is for people
}
