package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// TestExamplesForBuildServersRun as far as labmesh reads their command lines.
func TestExamplesForBuildServersRun(t *testing.T) {
	t.Parallel()
	for _, file := range must.Get(filepath.Glob("../../examples/ci/*.yml"))(t) {
		var doc yaml.Node
		must.Do(t, yaml.Unmarshal(must.Get(os.ReadFile(file))(t), &doc))
		calls := 0
		var walk func(*yaml.Node)
		walk = func(n *yaml.Node) {
			for _, child := range n.Content {
				walk(child)
			}
			for line := range strings.Lines(n.Value) {
				if line = strings.TrimPrefix(line, "exec "); !strings.HasPrefix(line, "labmesh ") {
					continue
				}
				words := must.Get(splitWords(strings.TrimSpace(line)))(t)
				calls++
				cmd, rest, err := newRootCommand(newApp(nil, nil, nil, func(string) (string, bool) { return "", false })).Find(words[1:])
				if err == nil {
					err = cmd.ParseFlags(rest)
				}
				if err == nil {
					err = cmd.Args(cmd, cmd.Flags().Args())
				}
				if err != nil {
					t.Errorf("%s: %s: %v", file, line, err)
				}
			}
		}
		walk(&doc)
		if calls == 0 {
			t.Errorf("%s does not call labmesh", file)
		}
	}
}

func TestGitLabGetsWhatItReads(t *testing.T) {
	t.Parallel()
	for n, whole := range map[int]bool{10: true, 8000: false} {
		one := labmesh.TestCase{File: "a.py", Name: "x", Verdict: labmesh.TestFailed, Message: strings.Repeat("<a line>\n", 450) + "E   what was wrong"}
		r := suite.Report{Name: "x"}
		for range n {
			r.Results = append(r.Results, suite.Result{Case: suite.Case{File: one.File, Name: one.Name}, Verdict: one.Verdict, Runs: []suite.Run{{TestCase: one, Source: suite.Source{Task: "t1"}}}})
		}
		var b bytes.Buffer
		must.Do(t, writeForGitLab(r, &b))
		if text := b.String(); b.Len() > gitlabBytesMax || strings.Contains(text, "a line") != whole || strings.Contains(text, "<property") != whole || strings.Count(text, `message="what was wrong"`) != n {
			t.Errorf("%d failures: %d bytes, %.900s", n, b.Len(), text)
		}
		if r.Results[0].Runs[0].Task != "t1" {
			t.Error("the results were changed")
		}
	}
}
