package main

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/forge/forgetest"
	"github.com/labmesh/labmesh/internal/must"
)

// forgeJobs starts a server, and returns the variables of a job of GitHub Actions and of GitLab CI that name it.
func forgeJobs(t *testing.T, token string) (s *forgetest.Server, github, gitlab map[string]string) {
	t.Helper()
	s = forgetest.New()
	web := httptest.NewServer(s)
	t.Cleanup(web.Close)
	return s,
		map[string]string{onGitHub: "true", "GITHUB_API_URL": web.URL + forgetest.GitHubPath, "GITHUB_REPOSITORY": forgetest.Repository, "GITHUB_SHA": forgetest.Commit, "GITHUB_TOKEN": token},
		map[string]string{"CI_API_V4_URL": web.URL + forgetest.GitLabPath, "CI_PROJECT_PATH": forgetest.Repository, "CI_COMMIT_SHA": forgetest.Commit, "GITLAB_TOKEN": token}
}

func TestCommentIsWrittenAndThenUpdated(t *testing.T) {
	t.Parallel()
	s, env, _ := forgeJobs(t, forgetest.AppToken)
	labmeshWith(t.Context(), "red", env, "ci", "comment", "-").want(t, 0, "comment written: request 7 of lab/app\n", "")
	labmeshWith(t.Context(), "green", env, "ci", "comment", "-").want(t, 0, "comment updated: request 7 of lab/app\n", "")
	labmeshWith(t.Context(), "old", env, "ci", "comment", "--commit", strings.Repeat("a", 40), "-").want(t, 0, "", "not the newest commit of an open request")
	labmeshWith(t.Context(), " \n", env, "ci", "comment", "-").want(t, exitUsage, "", "no text")
	if got := s.Comments(); len(got) != 1 || !strings.HasSuffix(got[0], "\ngreen") {
		t.Errorf("%q", got)
	}
}

func TestATokenThatMayNotWriteIsAWarning(t *testing.T) {
	t.Parallel()
	for token, why := range map[string]string{"": "GITLAB_TOKEN is not set", forgetest.ReadToken: "needs the scope api", "expired": "401"} {
		_, github, gitlab := forgeJobs(t, token)
		labmeshWith(t.Context(), "red", github, "ci", "comment", "-").want(t, 0, "", "::warning title=labmesh::no comment")
		labmeshWith(t.Context(), "red", gitlab, "ci", "comment", "-").want(t, 0, "", why)
		labmeshWith(t.Context(), "", gitlab, "ci", "status", "--", "echo", "ran").want(t, 0, "ran\n", why)
	}
}

func TestAProgramDecidesTheStatus(t *testing.T) {
	t.Parallel()
	summary := filepath.Join(t.TempDir(), "summary.md")
	for _, c := range []struct {
		program []string
		code    int
		want    string
	}{
		{[]string{"sh", "-c", `printf '### 1 of 2 tests failed\n\nmore' >"$0"; exit 1`, summary}, 1, "failure: 1 of 2 tests failed"},
		{[]string{"true"}, 0, "success: Passed in"}, // the summary is that of the run before
		{[]string{"sh", "-c", "kill -KILL $$"}, 137, "failure: Exit code 137"},
		{[]string{"sh", "-c", "exit 130"}, 130, "error: Cancelled"},
		{[]string{"/no/such/program"}, 127, "failure: Exit code 127"},
	} {
		s, env, _ := forgeJobs(t, forgetest.UserToken)
		r := labmeshWith(t.Context(), "", env, append([]string{"ci", "status", "--name", "n", "--summary", summary, "--"}, c.program...)...)
		if got := s.Statuses(); r.code != c.code || len(got) != 2 || got[0] != "n pending: Running" || !strings.HasPrefix(got[1], "n "+c.want) {
			t.Errorf("%q: %+v, statuses %q", c.program, r, got)
		}
	}
}

func TestAStatusIsSetByItsState(t *testing.T) {
	t.Parallel()
	s, _, env := forgeJobs(t, forgetest.UserToken)
	labmeshWith(t.Context(), "", env, "ci", "status", "failure", "--description", "no driver").want(t, 0, "", "failure")
	labmeshWith(t.Context(), "", env, "ci", "status", "green").want(t, exitUsage, "", "pending, success")
	labmeshWith(t.Context(), "", env, "ci", "status", "success", "--link", "here").want(t, exitUsage, "", "--link")
	labmeshWith(t.Context(), "", env, "ci", "status", "success", "--commit", "no such").want(t, exitUsage, "", "no commit")
	if got := s.Statuses(); !slices.Equal(got, []string{"labmesh failed: no driver"}) {
		t.Errorf("%q", got)
	}
}

func TestOutputIsNoWorkflowCommand(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"::error::x\n \t::add-mask::y": ": :error::x\n \t: :add-mask::y",
		"50%\r\u00a0::group::x":        "50%\r\u00a0: :group::x",
		"see ###[error]x":              "see ### [error]x",
		"a::b\n: ::c\n#[derive]":       "a::b\n: ::c\n#[derive]",
	} {
		for size := range len(text) {
			var got strings.Builder
			e := commandEscaper{w: &got}
			for piece := range slices.Chunk([]byte(text), size+1) {
				must.Get(e.Write(piece))(t)
			}
			if got.String() != want {
				t.Errorf("%q in pieces of %d: %q", text, size+1, got.String())
			}
		}
	}
}

func TestOnlyAnnotationsAreCommandsAndJSONKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	const said = "##[add-mask]x"
	n := newFakeNode(t)
	n.fate = func(_ labmesh.Spec, t *api.TaskDetail) { t.Status, t.Error = labmesh.Failed, said }
	r := n.with(t, t.Context(), `{"type":"custom","config":{"name":"x"}}`, map[string]string{onGitHub: "true"}, "submit", "--wait", "--json")
	var ended []struct{ Error string }
	must.Do(t, json.Unmarshal([]byte(r.stdout), &ended))
	if before, _, annotated := strings.Cut(r.err, "\n::error title="); !annotated || strings.Contains(r.stdout+before, said) || ended[0].Error != said {
		t.Errorf("%+v", r)
	}
}

func TestBuildkiteGetsTheSummaryFromItsAgent(t *testing.T) {
	t.Parallel()
	agent := filepath.Join(t.TempDir(), "buildkite-agent")
	annotate := func(script, step string, f summaryFlags) (call, said string) {
		must.WriteProgram(t, agent, "#!/bin/sh\nexec >\"$0.call\"\n"+script)
		must.Do(t, os.WriteFile(agent+".call", nil, 0o600))
		env := map[string]string{onBuildkite: "true", "BUILDKITE_BIN_PATH": filepath.Dir(agent), "BUILDKITE_STEP_ID": step}
		var stderr strings.Builder
		if a := newApp(nil, nil, &stderr, func(name string) (string, bool) { v, ok := env[name]; return v, ok }); f.wanted(a) {
			f.write(a, badRun(), ".")
		}
		return string(must.Get(os.ReadFile(agent + ".call"))(t)), stderr.String()
	}
	const record = `echo "$@"; cat`
	first, _ := annotate(record, "1", summaryFlags{})
	retried, _ := annotate(record, "1", summaryFlags{})
	other, _ := annotate(record, "2", summaryFlags{})
	if !strings.HasPrefix(first, "annotate --style error --context labmesh-") || !strings.HasSuffix(first, badRun().Markdown()) || retried != first || other == first {
		t.Errorf("first %q\nretried %q\nother %q", first, retried, other)
	}
	if call, _ := annotate(record, "1", summaryFlags{markdown: agent + ".md"}); call != "" {
		t.Errorf("with --summary: %q", call)
	}
	if _, said := annotate("echo no job >&2; exit 1", "1", summaryFlags{}); !strings.Contains(said, "no job") {
		t.Errorf("of an agent that fails: %q", said)
	}
}
