package forge

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestAJobIsCompletedFromItsSurroundings(t *testing.T) {
	t.Parallel()
	const (
		actions = "GITHUB_API_URL=https://hub.test/api/v3/ GITHUB_REPOSITORY=lab/app GITHUB_SHA=merge GITHUB_TOKEN=h GITLAB_TOKEN=l"
		gitlab  = "CI_API_V4_URL=https://lab.test/api/v4 CI_PROJECT_PATH=ann/app CI_COMMIT_SHA=c1 GITHUB_TOKEN=h GITLAB_TOKEN=l"
		pull    = `{"pull_request": {"number": 7, "head": {"sha": "c2"}}}`
	)
	for _, c := range []struct {
		given                    Job
		env, event, origin, want string
	}{
		{env: actions, event: `{}`, want: "github https://hub.test/api/v3 lab/app h merge #0"},
		{env: actions, event: pull, want: "h c2 #7"},
		{env: actions, event: pull, given: Job{Commit: "c9"}, want: "h c9 #0"},
		{env: actions, event: `{"workflow_run": {"head_sha": "c3", "head_branch": "fix", "head_repository": {"owner": {"login": "ann"}}}}`, want: "lab/app h c3 #0 ann:fix"},
		{env: actions, event: `{`, want: "GITHUB_EVENT_PATH"},
		{env: gitlab, want: "gitlab https://lab.test/api/v4 ann/app l c1 #0"},
		{env: gitlab + " CI_MERGE_REQUEST_PROJECT_PATH=lab/sub/app CI_MERGE_REQUEST_IID=4", want: "lab/sub/app l c1 #4"},
		{origin: "git@github.com:lab/.github.git", want: "github https://api.github.com lab/.github "},
		{origin: "https://u:p@gitlab.com/lab/sub/app/", want: "gitlab https://gitlab.com/api/v4 lab/sub/app "},
		{origin: "ssh://git@lab.test:2222/lab/app.git", env: "GITLAB_TOKEN=l", given: Job{Repository: Repository{API: "http://lab.test"}}, want: "gitlab http://lab.test lab/app l"},
		{origin: "git@hub.test:lab/app", env: "GITHUB_TOKEN=h", want: "--api-url"},
		{origin: "git@github.com:lab/app", given: Job{Repository: Repository{Kind: GitLab}}, want: "--api-url"},
		{origin: "file:///srv/app", env: "GITHUB_API_URL=https://hub.test", want: "--repo"},
		{env: actions + " GITHUB_REPOSITORY=lab/..", want: "--repo"},
		{env: actions + " GITHUB_TOKEN=a\x01b", want: "more than a token"},
		{want: "--forge"},
	} {
		env := map[string]string{}
		for pair := range strings.FieldsSeq(c.env) {
			name, value, _ := strings.Cut(pair, "=")
			env[name] = value
		}
		if c.event != "" {
			env["GITHUB_EVENT_PATH"] = filepath.Join(t.TempDir(), "event.json")
			must.Do(t, os.WriteFile(env["GITHUB_EVENT_PATH"], []byte(c.event), 0o600))
		}
		j := c.given
		err := j.Complete(func(name string) string { return env[name] }, c.origin)
		got := fmt.Sprintf("%s %s %s %s %s #%d %s", j.Kind, j.API, j.Name, j.Token, j.Commit, j.Request, j.Head)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %s %s: %q, want %q", c.env, c.event, c.origin, got, c.want)
		}
	}
}
