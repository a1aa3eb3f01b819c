package main

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestResultsThatTestsRewriteAreSaidToStayThere(t *testing.T) {
	t.Parallel()
	for arg, want := range map[string]bool{"-update": true, "--force-regen": true, "--update-goldens": true, "-update=false": false, "--record-mode=none": false, "update": false,
		"--updateSnapshot": true, "--inline-snapshot=create,fix": true, "--inline-snapshot=report": false, "UPDATE_SNAPS=true": true, "UPDATE_SNAPS=0": false} {
		r, notes := runOf("", suiterun.Go, nil)
		r.p.Args = []string{arg}
		if r.noteRewritten(); (notes.Len() > 0) != want {
			t.Errorf("%s: %q", arg, notes)
		}
	}
	r, notes := runOf("", suiterun.Pytest, nil)
	r.p.Args, r.f.env = []string{"--force-regen"}, []string{"BLESS=1"}
	if r.noteRewritten(); !strings.Contains(notes.String(), "BLESS=1") { // of the option a line has told as it was read
		t.Errorf("%q", notes)
	}
}

func attaching(task labmesh.TaskID, file junit.Text) suite.Run {
	return suite.Run{Source: suite.Source{Task: task}, Properties: []junit.Property{{Name: junit.Attachment, Value: file}}}
}

func TestAFailureSaysHowItsFilesComeBack(t *testing.T) {
	t.Parallel()
	ship := &shipping{root: tree(t, map[string]string{"tests/sent.png": "", "out/old.png": ""}), leftOut: []string{"out/"}}
	saying := func(message string) suite.Run { return suite.Run{TestCase: labmesh.TestCase{Message: message}} }
	for _, c := range []struct {
		run  suite.Run
		want string
	}{
		{attaching("", "out/a/1.png"), "'out/**'"}, {attaching("", "tests/shots/a/1.png"), "'tests/shots/**'"}, {attaching("", "tests/new.png"), "tests/new.png"},
		{attaching("", "tests/sent.png"), ""}, {attaching("", "/tmp/a.png"), ""}, {attaching("", "https://ex.org/a.png"), ""},
		{saying("E   Failed: File not found in data directory, created:\nE   - tests/test_a/b.yml"), "'tests/test_a/**'"},
		{saying("the screenshot was saved to 'page.png'"), "page.png"}, {saying("created user.name"), ""}, {saying(">   assert 'saved to a.png' in log"), ""},
	} {
		got := strings.Join((&hinter{ship: ship}).ofWritten(c.run), "")
		if (got == "") != (c.want == "") || got != "" && !strings.Contains(got, "--artifact "+c.want+" ") {
			t.Errorf("%v: %q, want %s", c.run, got, c.want)
		}
		if got := (&hinter{ship: ship, brings: true}).ofWritten(c.run); got != nil {
			t.Errorf("with --artifact: %q", got)
		}
	}
}

func TestAttachmentsAreWhereTheirFilesWereBrought(t *testing.T) {
	t.Parallel()
	results := []suite.Result{{Verdict: labmesh.TestFailed, Runs: []suite.Run{attaching("1", "b.png"), attaching("3", "a.png"), attaching("2", "same.png"), attaching("2", "a.png")}}}
	attachBrought(results, []brought{{Path: "a.chunk-1.png", Wrote: "a.png", Task: "1"}, {Path: "a.chunk-2.png", Wrote: "a.png", Task: "2"}, {Path: "same.png", Wrote: "same.png", Task: "1"}}, "got")
	for i, want := range []junit.Text{"b.png", "a.png", "got/same.png", "got/a.chunk-2.png"} {
		if got := results[0].Runs[i].Properties[0].Value; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	var file strings.Builder
	if err := (suite.Report{Results: results}).WriteJUnit(&file); err != nil || !strings.Contains(file.String(), "<system-out>[[ATTACHMENT|got/a.chunk-2.png]]") {
		t.Errorf("%v\n%s", err, &file)
	}
}
