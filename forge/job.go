package forge

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// Job is what a run is about, and where to write of it.
type Job struct {
	Repository
	Commit  string // empty if it is not known
	Request int    // the number of the pull or merge request; 0 if it is not known
	Head    string // OWNER:BRANCH of the commit, in a workflow that follows another one on GitHub
}

var (
	remoteURL      = regexp.MustCompile(`^(?:[a-z+]+://(?:[^/]*@)?([^/:]+)(?::\d+)?/|(?:[^/@]*@)?([^/:]+):)([^/].*?)(?:\.git)?/*$`)
	repositoryName = map[Kind]*regexp.Regexp{GitHub: regexp.MustCompile(`^[\w-]+/\.*[\w-][\w.-]*$`), GitLab: regexp.MustCompile(`^\w[\w.-]*(/[\w.-]+)*$`)}
	publicHosts    = map[string]Repository{
		"github.com": {Kind: GitHub, API: "https://api.github.com"},
		"gitlab.com": {Kind: GitLab, API: "https://gitlab.com/api/v4"},
	}
)

// TokenVariable names the variable that holds the token for this kind of server.
func (k Kind) TokenVariable() string { return strings.ToUpper(string(k)) + "_TOKEN" }

// Complete fills in what j does not say: from the variables of a build server, else from origin, the URL that the repository was
// cloned from. It assumes a public server only if origin names it, so that the token of a private one never goes there.
func (j *Job) Complete(getenv func(string) string, origin string) error {
	var cloned Repository
	if m := remoteURL.FindStringSubmatch(origin); m != nil {
		cloned = publicHosts[strings.ToLower(m[1]+m[2])]
		cloned.Name = m[3]
	}
	j.Kind = cmp.Or(j.Kind, kindBy(getenv("GITHUB_API_URL"), getenv("CI_API_V4_URL")), cloned.Kind, kindBy(getenv(GitHub.TokenVariable()), getenv(GitLab.TokenVariable())))
	var told Job
	switch j.Kind {
	case GitHub:
		var err error
		if told, err = githubJob(getenv); err != nil {
			return err
		}
	case GitLab:
		told = gitlabJob(getenv)
	default:
		return errors.New("say which server has the repository: --forge github or --forge gitlab")
	}
	if cloned.Kind != j.Kind {
		cloned.API = ""
	}
	j.API = strings.TrimRight(cmp.Or(j.API, told.API, cloned.API), "/")
	j.Token = strings.TrimSpace(getenv(j.Kind.TokenVariable()))
	if j.Name == "" && j.Commit == "" { // else the request of the build server may be another one
		j.Request, j.Head = cmp.Or(j.Request, told.Request), told.Head
	}
	j.Name, j.Commit = cmp.Or(j.Name, told.Name, cloned.Name), cmp.Or(j.Commit, told.Commit)
	return j.check()
}

// kindBy is the kind of server whose variable is set, if only one is.
func kindBy(github, gitlab string) Kind {
	switch {
	case github != "" && gitlab == "":
		return GitHub
	case gitlab != "" && github == "":
		return GitLab
	}
	return ""
}

func (j *Job) check() error {
	switch u, err := url.Parse(j.API); {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || strings.ContainsAny(j.API, "?#"):
		return errors.New("name the API of the server with --api-url, such as https://api.github.com, https://HOST/api/v3 (GitHub Enterprise) or https://HOST/api/v4 (GitLab)")
	case !repositoryName[j.Kind].MatchString(j.Name):
		return errors.New("name the repository with --repo OWNER/NAME")
	case strings.ContainsFunc(j.Token, func(c rune) bool { return c <= ' ' || c > '~' }):
		return fmt.Errorf("%s holds more than a token: look for a space or a line end in it", j.Kind.TokenVariable())
	}
	return nil
}

// githubJob reads what GitHub Actions tells a job. In a pull request GITHUB_SHA is a trial merge, and after another workflow it is
// the default branch, so the event counts first.
func githubJob(getenv func(string) string) (Job, error) {
	var event struct {
		Pull struct {
			Number int
			Head   struct{ SHA string }
		} `json:"pull_request"`
		Run struct {
			SHA    string                                 `json:"head_sha"`
			Branch string                                 `json:"head_branch"`
			From   struct{ Owner struct{ Login string } } `json:"head_repository"`
		} `json:"workflow_run"`
	}
	if file := getenv("GITHUB_EVENT_PATH"); file != "" {
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &event)
		}
		if err != nil {
			return Job{}, fmt.Errorf("read the event in GITHUB_EVENT_PATH: %w", err)
		}
	}
	j := Job{Commit: cmp.Or(event.Pull.Head.SHA, event.Run.SHA, getenv("GITHUB_SHA")), Request: event.Pull.Number}
	j.API, j.Name = getenv("GITHUB_API_URL"), getenv("GITHUB_REPOSITORY")
	if owner := event.Run.From.Owner.Login; owner != "" {
		j.Head = owner + ":" + event.Run.Branch
	}
	return j, nil
}

// gitlabJob reads what GitLab CI tells a job. The merge request of a fork is in another project than its pipeline.
func gitlabJob(getenv func(string) string) Job {
	j := Job{Commit: cmp.Or(getenv("CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"), getenv("CI_COMMIT_SHA"))}
	j.API, j.Name = getenv("CI_API_V4_URL"), cmp.Or(getenv("CI_MERGE_REQUEST_PROJECT_PATH"), getenv("CI_PROJECT_PATH"))
	j.Request, _ = strconv.Atoi(getenv("CI_MERGE_REQUEST_IID")) // the pipeline of a branch has none
	return j
}
