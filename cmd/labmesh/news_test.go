package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

func TestASuiteThatAnotherNodeTakesUpIsFollowedOn(t *testing.T) {
	t.Parallel()
	both := func(first, second string) []api.LogFrame {
		return slices.Concat([]api.LogFrame{printed(1, 0, first)}, left(1), []api.LogFrame{printed(2, 0, second)})
	}
	streams := map[string][]api.LogFrame{
		"stdout": both(strings.Repeat("{}\n", 100)+`{"cou`, `{"stalled":"test_slow"}`+"\n"),
		"stderr": both("FAILED test_a\nno room\nno room\n", "it goes on\nFAILED test_a\nFAILED test_b\n"),
	}
	n := newFakeNode(t)
	n.override = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/logs") {
			return false
		}
		var wire []byte
		if q := r.URL.Query(); q.Get("after") != "2-0" { // who asks again has waited for the end
			for _, f := range streams[q.Get("stream")] {
				wire = f.AppendTo(wire)
			}
		}
		w.Header().Set("Content-Type", api.LogFramesType)
		_, _ = w.Write(api.LogFrame{Kind: api.LogEnd}.AppendTo(wire))
		return true
	}
	said := n.labmesh(t, "test", "--follow", string(n.add(labmesh.Spec{Kind: labmesh.Suite}))).err
	for text, times := range map[string]int{"test_slow has had no result": 1, "it goes on": 1, "FAILED test_a": 1, "FAILED test_b": 1, "no room": 2, "something else": 0} {
		if got := strings.Count(said, text); got != times {
			t.Errorf("%q is there %d times, not %d:\n%s", text, got, times, said)
		}
	}
}

func TestNewsComeInWholeLinesOfBoundedLength(t *testing.T) {
	t.Parallel()
	var got []string
	w := news{line: func(line string) { got = append(got, line) }}
	long := strings.Repeat("x", 64<<10)
	for _, part := range []string{"a", "b\r\n\nc", "\n" + long, "\n" + long, "more\nd\nhalf"} {
		_, _ = w.Write([]byte(part))
	}
	w.anew()
	_, _ = w.Write([]byte("d\n"))
	if want := []string{"ab", "", "c", long, "", "d", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %.10q", got)
	}
}
