package run

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

func TestAPartRunsAgainWhatItRan(t *testing.T) {
	t.Parallel()
	rep := &Report{}
	ran := func(in labmesh.TaskID, name string, v labmesh.TestVerdict) {
		run := suite.Run{TestCase: labmesh.TestCase{Verdict: v}, Source: suite.Source{Task: in}}
		rep.Results = append(rep.Results, suite.Result{Case: suite.Case{ID: name, Name: name}, Runs: []suite.Run{run}})
	}
	ran("small", "a", labmesh.TestPassed)
	ran("small", "b", labmesh.TestFailed)
	ran("large", "c", labmesh.TestFailed)
	for i := range 200 {
		ran("large", fmt.Sprint(strings.Repeat("n", 1000), i), labmesh.TestPassed)
	}
	config := func(cases ...string) string { return string(encode(chunkConfig{Cases: cases})) }
	for id, want := range map[labmesh.TaskID]string{"small": config("a", "b"), "large": config("c"), "idle": ""} {
		got, err := Again(id, encode(chunkConfig{Share: &suite.Nothing}), func(string) (*Report, error) { return rep, nil })
		if string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%s: %.100s, %v", id, got, err)
		}
	}
}
