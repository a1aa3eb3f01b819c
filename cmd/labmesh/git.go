package main

import (
	"context"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/labmesh/labmesh/api"
)

// gitPatience bounds each question to git.
const gitPatience = 3 * time.Second

// gitLabels are labels that say what commit is checked out in dir: git_sha, branch,
// and git_dirty where files differ from it. There are none outside of git.
func gitLabels(dir string) map[string]string {
	labels := map[string]string{}
	sha := git(dir, "rev-parse", "--verify", "--quiet", "HEAD")
	if sha == "" {
		return labels
	}
	labels["git_sha"] = sha
	if branch := git(dir, "symbolic-ref", "--short", "--quiet", "HEAD"); branch != "" {
		labels["branch"] = shorten(printable(branch), 256)
	}
	if git(dir, "status", "--porcelain", "--untracked-files=no") != "" {
		labels["git_dirty"] = "true"
	}
	return labels
}

// withRepository adds to the labels of a suite which repository its files are of, or which directory outside of git.
// Tests of two repositories may have the same names.
func withRepository(labels map[string]string, root string) map[string]string {
	name := strings.TrimSuffix(strings.TrimRight(git(root, "config", "--get", "remote.origin.url"), "/"), ".git")
	name = name[strings.LastIndexAny(name, "/:")+1:]
	if name = orElse(name, filepath.Base(root)); name != string(filepath.Separator) {
		labels["repository"] = shorten(printable(name), 256)
	}
	return labels
}

// withCommit is the labels of a suite's tasks with those that git gives its files. What the
// labels say counts, and where there is no room for more (the suite adds one) they stay as they are.
func withCommit(labels, commit map[string]string) map[string]string {
	if all := joined(commit, labels); len(all) < api.LabelsMax {
		return all
	}
	return labels
}

// git is what a git command prints in dir, "" when it fails.
func git(dir string, args ...string) string { return strings.TrimSpace(gitOutput(dir, args...)) }

// gitOutput is the same with the blanks around it.
func gitOutput(dir string, args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), gitPatience)
	defer cancel()
	cmd := osexec.CommandContext(ctx, "git", args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if err != nil {
		return ""
	}
	return string(out)
}
