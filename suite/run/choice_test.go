package run

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/suite"
)

// TestWhatComesFirst of a suite, and what is left out.
func TestWhatComesFirst(t *testing.T) {
	t.Parallel()
	var cases []suite.Case
	for id := range strings.FieldsSeq("a::1 a::2 b::1 b::new c::1 d::new") {
		file, name, _ := strings.Cut(id, "::")
		cases = append(cases, suite.Case{ID: id, File: file, Name: name})
	}
	passed, failed := lastRun{at: 10}, lastRun{failed: true, at: 10}
	before := past{last: map[suiteCase]lastRun{{"a", "1", ""}: passed, {"a", "2", ""}: failed, {"b", "1", ""}: passed, {"c", "1", ""}: failed}}
	well := past{last: map[suiteCase]lastRun{{"a", "1", ""}: passed}}
	broken := past{last: before.last, broken: map[string]float64{"a": 9, "b": 11}}
	for _, c := range []struct {
		name   string
		choice Choice
		past   past
		want   string
	}{
		{"what failed last", Choice{LastFailed: true}, before, "a::2 c::1"},
		{"and what did not load since it ran", Choice{LastFailed: true}, broken, "a::2 b::1 b::new c::1"},
		{"where nothing did", Choice{LastFailed: true}, well, "a::1 a::2 b::1 b::new c::1 d::new"},
		{"or nothing", Choice{LastFailed: true, OrNone: true}, well, ""},
		{"failures first", Choice{FailedFirst: true}, before, "a::2 c::1 a::1 b::1 b::new d::new"},
		{"new tests first", Choice{NewFirst: true, Recent: []string{"d", "c", "b", "a"}}, before, "d::new b::new c::1 b::1 a::1 a::2"},
		{"what has changed first", Choice{Changed: []string{"./c", "x", "b"}}, past{}, "c::1 b::1 b::new a::1 a::2 d::new"},
		{"what failed and has changed", Choice{FailedFirst: true, Changed: []string{"b"}}, before, "a::2 c::1 b::1 b::new a::1 d::new"},
	} {
		chosen := c.choice.pick(cases, &c.past, "")
		var ids []string
		for _, one := range chosen {
			ids = append(ids, one.ID)
		}
		if got := strings.Join(ids, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
	got := ""
	for _, one := range (&Choice{FailedFirst: true, NewFirst: true}).pick(cases, &before, suite.File) {
		got += one.ID + " "
	}
	if got != "a::1 a::2 c::1 b::1 b::new d::new " {
		t.Errorf("tests that build on one another: %s", got)
	}
}

// TestTheRunsThatAreMeant are those of the same person on the same branch, if there are any.
func TestTheRunsThatAreMeant(t *testing.T) {
	t.Parallel()
	run := func(branch any, by, id, ago string) []any { return []any{branch, by, id, json.Number(ago)} }
	rows := [][]any{run("fix", "ben", "s4", "40"), run("main", "ben", "s3", "130"), run("main", "ann", "s2", "7300"), run(nil, "ann", "s1", "999999")}
	for _, c := range []struct{ branch, by, words, only string }{
		{"main", "ann", "runs of ann on branch main, the newest 2 hours ago (suite s2)", "submitted_by = 'ann'"},
		{"main", "joe", "runs on branch main, the newest 2 minutes ago (suite s3)", "= 'main'"},
		{"main", "", "runs on branch main, the newest 2 minutes ago (suite s3)", "= 'main'"},
		{"new", "ann", "runs of all branches, the newest 40 seconds ago (suite s4)", ""},
		{"", "ann", "runs of ann, the newest 11 days ago (suite s1)", "= ''"},
	} {
		words, only := nearest(rows, c.branch, c.by)
		if words != c.words || !strings.Contains(only, c.only) || c.only == "" && only != "" {
			t.Errorf("%s on %s: %s%s", c.by, c.branch, words, only)
		}
	}
}

func TestFailuresCountForTheFilesThatAReportCallsOtherwise(t *testing.T) {
	t.Parallel()
	files := []suite.Case{{File: "t/a.js"}, {File: "t/b.js"}, {File: "t/c.js"}}
	passed, failed, failedBefore := lastRun{at: 10}, lastRun{failed: true, at: 10}, lastRun{failed: true, at: 5}
	for want, last := range map[string]map[suiteCase]lastRun{
		"t/a.js":        {{file: "a.js"}: failed, {file: "t/a.js"}: {at: 5}, {file: "b.js"}: passed, {file: "u/c.js"}: failed},
		"t/b.js":        {{file: "b.js"}: passed, {file: "t/b.js"}: failedBefore},
		"t/b.js t/c.js": {{file: "t/a.js"}: {at: 10, suite: "another"}, {file: "t/b.js"}: {at: 5}, {file: "pay.Cart"}: failed},
		"":              {{file: "t/a.js"}: passed, {file: "pay.Cart"}: passed, {file: "a.js"}: failedBefore},
	} {
		p := past{last: last}
		p.attribute(files)
		var got []string
		for _, f := range (&Choice{LastFailed: true, OrNone: true}).pick(files, &p, "") {
			got = append(got, f.File)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q, want %s", got, want)
		}
	}
}
