package detect

import (
	"bytes"
	"regexp"
)

const (
	// gitOption may stand between git and its command.
	gitOption = `(?:-[Cc]["']?[\s,]+\S+|--no-(?:pager|optional-locks)["']?)`
	// gitThen leads from git to its command, in a line for a shell or in a list of words.
	gitThen = `git(?:["']\)?)?(?:[\s,\[]+["']?` + gitOption + `)*[\s,\[]+["']?`
	// gitGets does so from a function or variable that has git in its name, as in run_git(root, "log") and [GIT, "log"].
	gitGets     = `\w+[(,]\s*(?:(?:[\w.]+(?:\([\w.]*\))?|"[./]+"|["']` + gitOption + `),\s*){0,3}(?:(?:\[|\[\]string\{)\s*)?f?["']`
	gitCommands = `(ls-files|ls-tree|rev-parse|rev-list|describe|log|shortlog|show|status|diff|grep|blame|tag|branch|symbolic-ref|for-each-ref|` +
		`merge-base|cat-file|check-ignore|check-attr|archive|init|clone)\b`
)

var (
	gitLine = regexp.MustCompile(`^` + gitThen + gitCommands)
	gitCall = regexp.MustCompile(`^` + gitGets + gitCommands)
	// gitCalled ends where a command begins: in a string, also one in backquotes that is an argument, or in a script.
	gitCalled = regexp.MustCompile(`(["'(]|\(\x60|(^|[;&|]|\bif|\brun|!)\s*)$`)
	// gitHere names the directory of the project.
	gitHere = regexp.MustCompile(`ROOT|\bREPO|__file__|__dirname|(repo|module|project)Root\(`)
	// gitSought is a look at whether this is a work tree, or a library that opens it.
	gitSought = regexp.MustCompile(`(exists|isdir|Stat|existsSync)\(.*["'/]\.git["']|["']\.git["']\)\.(exists|is_dir)\(|__file__.*["'/]\.git["']|search_parent_directories=True|` +
		`git\.Repo\(\)|(Repo|Repository|PlainOpen)\(["'][./]+["']\)|\bRepo\((str\()?[A-Z_]*ROOT|DetectDotGit: +true|` +
		`from setuptools_scm import get_version|setuptools_scm\.get_version\(|^def git_pieces_from_vcs`)
	gitUnwanted = regexp.MustCompile(`^\s*(#|//|\*|assert not |self\.assertFalse)|tmp|[tT]emp`)
)

// asksGit reports whether a source seems to ask for the repository around it. Two kinds must name the directory of the
// project for that: one that makes a repository of its own, and code under test that asks more than which commit it is, since that is
// likely a tool for the repositories of others.
func asksGit(text []byte, underTest bool) bool {
	var asks, tool, makes, here bool
	for before, after := range around(text, "git", "Git", "GIT") {
		command := gitCommand(before, after)
		switch command {
		case "":
		case "init", "clone":
			makes = true
			continue
		case "rev-parse", "describe", "log":
			asks = true
		default:
			asks, tool = asks || !underTest, true
		}
		if !here && (command != "" || len(after) > len("git") && isQuote(after[len("git")])) {
			call, _, _ := bytes.Cut(after, []byte(")\n"))
			here = gitHere.Match(call)
		}
	}
	for line := range linesWith(text, `.git"`, ".git'", "Repo(", "Repository(", "PlainOpen(", "DetectDotGit", "setuptools_scm", "git_pieces") {
		asks = asks || gitSought.MatchString(line) && !gitUnwanted.MatchString(line)
	}
	return asks && !makes || here && (asks || tool)
}

func isQuote(b byte) bool { return b == '"' || b == '\'' }

// gitCommand is the command that git gets at a place in a source, such as log; "" for none, and for a question to a temporary directory.
func gitCommand(before, after []byte) string {
	m := gitLine.FindSubmatch(after)
	if m == nil || !gitCalled.Match(before) {
		m = gitCall.FindSubmatch(after)
	}
	if m == nil || gitUnwanted.Match(before) {
		return ""
	}
	if command := string(m[1]); command == "init" || command == "clone" || !gitUnwanted.Match(m[0]) {
		return command
	}
	return ""
}

// versionByGit is in the files of a project whose build asks git which version it is.
var versionByGit = regexp.MustCompile(`setuptools[-_](scm|git[-_]versioning)|use_scm_version|hatch-vcs|versioneer|versioningit|dynamic-versioning|source\s*=\s*["']scm["']|\bpbr\b`)

// BuildAsksGit is the file by which the project in root does so; "" where there is none.
func BuildAsksGit(root string) string {
	for _, name := range projectFiles {
		if versionByGit.MatchString(headOf(root, name)) {
			return name
		}
	}
	return ""
}
