package run_test

import (
	"slices"
	"testing"

	"github.com/labmesh/labmesh/suite/run"
)

func TestAFailureOfNoTestIsOfTheSuite(t *testing.T) {
	t.Parallel()
	var p run.Progress
	p.Failed = []string{"a::b", ""}
	var said []string
	p.Failures(new(int), func(what, id string) { said = append(said, what+" "+id) })
	if want := []string{"FAILED a::b", "FAILED the suite"}; !slices.Equal(said, want) {
		t.Errorf("%q, want %q", said, want)
	}
}
