package detect

import "testing"

func TestSourcesThatAskForTheirRepositoryAreKnown(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		`run(["git", "ls-files"])`:                             true,
		"run([\n    'git',\n    '-C', str(ROOT),\n 'describe'": true,
		`exec.Command("git", "--no-pager", "log")`:             true,
		`execFileSync('git', ['status'])`:                      true,
		"for f in $(git ls-files); do":                         true,
		"make\n  git diff --exit-code":                         true,
		`skipif(not (ROOT / ".git").exists())`:                 true,
		`path = join(dirname(__file__), '.git')`:               true,
		"git.Repo(search_parent_directories=True)":             true,
		`run("git status"); run("git init")`:                   false,
		`# as "git log" does`:                                  false,
		`"""Like git status, for a digit tag."""`:              false,
		`assert not os.path.exists(".git")`:                    false,
		`skipped = {".git", ".tox"}`:                           false,
		`assert (tmp_path / ".git").is_dir()`:                  false,
	} {
		if asksGit([]byte(text), false) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
	if !asksGit([]byte(`run("git describe")`), true) || asksGit([]byte(`run("git diff")`), true) {
		t.Error("code under test is to count only where it asks which commit it is")
	}
}
