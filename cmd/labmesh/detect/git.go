package detect

import (
	"bytes"
	"regexp"
)

// gitThen leads from git to its command, in a line for a shell or in a list of words, also over -C DIR and --no-pager.
const gitThen = `git["']?(?:[\s,\[]+["']?(?:-C["']?[\s,]+\S+|--no-pager["']?))*[\s,\[]+["']?`

var (
	gitReads = regexp.MustCompile(`^` + gitThen + `(ls-files|ls-tree|rev-parse|rev-list|describe|log|show|status|diff|grep|tag|branch|symbolic-ref|check-ignore|archive)\b`)
	gitNames = regexp.MustCompile(`^` + gitThen + `(rev-parse|describe|log)\b`)
	gitMakes = regexp.MustCompile(`^` + gitThen + `(init|clone)\b`)
	// gitCalled ends where a command begins: in a string, or in a script.
	gitCalled = regexp.MustCompile(`(["'(]|(^|[;&|]|\bif|\brun|!)\s*)$`)
	// gitSought is a look at whether this is a work tree, or a library that opens it.
	gitSought = regexp.MustCompile(`(exists|isdir|Stat|existsSync)\(.*["'/]\.git["']|["']\.git["']\)\.(exists|is_dir)\(|__file__.*["'/]\.git["']|search_parent_directories=True|` +
		`git\.Repo\((["']\.["'])?\)|DetectDotGit: +true|from setuptools_scm import get_version|setuptools_scm\.get_version\(|^def git_pieces_from_vcs`)
	gitUnwanted = regexp.MustCompile(`^\s*(#|//|\*|assert not |self\.assertFalse)|tmp|[tT]emp`)
)

// asksGit reports whether a source seems to ask for the repository around it, and makes none of its own. Code under test must ask
// which commit it is: if it asks more, it is likely a tool for the repositories of others.
func asksGit(text []byte, underTest bool) (asks bool) {
	const reach = 200 // bytes of a command, and of the line before it
	for at := 0; ; at += len("git") {
		next := bytes.Index(text[at:], []byte("git"))
		if next < 0 {
			break
		}
		at += next
		before, after := text[max(at-reach, 0):at], text[at:min(at+reach, len(text))]
		before = before[bytes.LastIndexByte(before, '\n')+1:]
		switch makes := gitMakes.Match(after); {
		case !makes && !gitReads.Match(after), !gitCalled.Match(before), gitUnwanted.Match(before):
		case makes:
			return false
		case !underTest || gitNames.Match(after):
			asks = true
		}
	}
	for line := range linesWith(text, `.git"`, ".git'", "Repo(", "DetectDotGit", "setuptools_scm", "git_pieces") {
		asks = asks || gitSought.MatchString(line) && !gitUnwanted.MatchString(line)
	}
	return asks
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
