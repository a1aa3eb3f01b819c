package main

import (
	"cmp"
	"regexp"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh/forge"
)

// ciCommands write to GitHub and GitLab. They ask no node.
func ciCommands(a *app) []*cobra.Command {
	ci := &cobra.Command{
		Use:   "ci",
		Short: "Report to GitHub or GitLab: a comment, a commit status",
		Long: `Report results to GitHub or GitLab, with the token in GITHUB_TOKEN or
GITLAB_TOKEN. Server, repository and commit come from the variables of GitHub
Actions or GitLab CI, else from the git clone here. See docs/ci.md.`,
		Example: `  labmesh ci comment summary.md
  labmesh ci status --name nightly -- labmesh test tests`,
		Args: noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	ci.AddCommand(newCommentCommand(a), newCommitStatusCommand(a))
	return []*cobra.Command{ci}
}

// forgeNameBytesMax bounds the name of a comment or a status.
const forgeNameBytesMax = 100

var wholeCommit = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// forgeFlags say where a comment or a status goes.
type forgeFlags struct {
	job  forge.Job
	name string
}

func (f *forgeFlags) bind(flags *pflag.FlagSet, what string) {
	flags.StringVar(&f.name, "name", "labmesh", "replace the "+what+" with this `NAME`")
	flags.StringVar((*string)(&f.job.Kind), "forge", "", "`KIND` of server: github or gitlab")
	flags.StringVar(&f.job.API, "api-url", "", "`URL` of its API, e.g. https://HOST/api/v4")
	flags.StringVar(&f.job.Name, "repo", "", "the repository, as `OWNER/NAME`")
	flags.StringVar(&f.job.Commit, "commit", "", "the `COMMIT` (default that of the job, else HEAD)")
}

// complete fills in what the flags leave open.
func (f *forgeFlags) complete(a *app) error {
	if f.name == "" || len(f.name) > forgeNameBytesMax {
		return usagef("--name: it has 1 to %d bytes", forgeNameBytesMax)
	}
	if err := f.job.Complete(a.getenv, git(".", "config", "--get", "remote.origin.url")); err != nil {
		return usageError{err}
	}
	f.job.Waiting = func(why error, wait time.Duration) {
		a.note("labmesh: %s; trying again in %s", printable(why.Error()), wait.Round(time.Second))
	}
	return nil
}

// commit is the whole hash of the commit that is meant.
func (f *forgeFlags) commit() (string, error) {
	name := cmp.Or(f.job.Commit, "HEAD")
	if wholeCommit.MatchString(name) {
		return name, nil
	}
	if hash := git(".", "rev-parse", "--verify", "--quiet", "--end-of-options", name+"^{commit}"); hash != "" {
		return hash, nil
	}
	return "", usagef("git knows no commit %s here: pass its whole hash with --commit", printable(name))
}

// write calls do if there is a token. A token that is missing or may not write is a warning: jobs of forks get no better one.
// permission is what a token of GitHub needs for it.
func (f *forgeFlags) write(a *app, what, permission string, do func() error) error {
	variable := f.job.Kind.TokenVariable()
	if f.job.Token == "" {
		a.warn("no " + what + ": " + variable + " is not set")
		return nil
	}
	err := do()
	if err == nil {
		return nil
	}
	problem := "no " + what + " in " + f.job.Name + ": " + printable(err.Error())
	if !forge.Denied(err) {
		return exitError{exitCode(err), problem}
	}
	needs := `the permission "` + permission + `: write"`
	if f.job.Kind == forge.GitLab {
		needs = "the scope api and the role Developer (CI_JOB_TOKEN has neither)"
	}
	a.warn(problem + "; " + variable + " needs " + needs + " there")
	return nil
}
