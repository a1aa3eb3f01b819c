package detect

import "testing"

func TestSourcesThatAskForTheirRepositoryAreKnown(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		`run(["git", "ls-files"])`:                                         true,
		"run([\n    'git',\n    '-C', str(ROOT),\n 'describe'":             true,
		`exec.Command("git", "--no-pager", "log")`:                         true,
		`execFileSync('git', ['status'])`:                                  true,
		"for f in $(git ls-files); do":                                     true,
		"make\n  git diff --exit-code":                                     true,
		`skipif(not (ROOT / ".git").exists())`:                             true,
		`path = join(dirname(__file__), '.git')`:                           true,
		"git.Repo(search_parent_directories=True)":                         true,
		`_git("ls-files", "-z")`:                                           true,
		"run_git(\n    ROOT,\n    ['describe']":                            true,
		`gitOutput(t, "..", "status", "--short")`:                          true,
		`runGit(t, repoRoot(t), "diff")`:                                   true,
		`run([GIT, "-C", str(ROOT), "ls-files"])`:                          true,
		`run([which("git"), "check-attr"])`:                                true,
		`run(["git", "-c", "core.quotepath=off", "ls-files"])`:             true,
		"execSync(`git log ${range}`)":                                     true,
		"Repo(PROJECT_ROOT).tags":                                          true,
		`git.PlainOpen("..")`:                                              true,
		"git(d, 'init')\ngit(REPO, 'ls-files')":                            true,
		"run(['git', *args], cwd=ROOT)\n_git('log')\nrun(['git', 'init'])": true,
		"git(tmp_path, 'init')\ngit(repo, 'log')\nopen(ROOT / 'a')":        false,
		`git(tmp_path, "log")`:                                             false,
		"Shows what `git log` does.":                                       false,
		`digits, "tagged"`:                                                 false,
		`run("git status"); run("git init")`:                               false,
		`# as "git log" does`:                                              false,
		`"""Like git status, for a digit tag."""`:                          false,
		`assert not os.path.exists(".git")`:                                false,
		`skipped = {".git", ".tox"}`:                                       false,
		`assert (tmp_path / ".git").is_dir()`:                              false,
	} {
		if asksGit([]byte(text), false) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
	if !asksGit([]byte(`run("git describe")`), true) || asksGit([]byte(`run("git diff")`), true) || !asksGit([]byte(`run("git diff", cwd=ROOT)`), true) {
		t.Error("code under test is to count only where it asks which commit it is, or names the project")
	}
}
