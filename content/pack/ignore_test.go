package pack_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/content"
	"github.com/labmesh/labmesh/content/pack"
	"github.com/labmesh/labmesh/internal/must"
)

// git runs git in a directory, with no configuration but what the arguments give.
func git(t testing.TB, dir string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git here")
	}
	cmd := exec.CommandContext(t.Context(), "git", append([]string{"-c", "safe.directory=*", "-c", "protocol.file.allow=always", "-c", "user.name=t", "-c", "user.email=t@example.invalid"}, args...)...)
	var said strings.Builder // newer versions have more hints
	cmd.Dir, cmd.Stderr = dir, &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("git %q: %v: %s%s", args, err, out, &said)
	}
	return string(out)
}

func packed(t testing.TB, root string, opts pack.Options) []string {
	t.Helper()
	var c chunks
	return paths(t, &c, dir(t, &c, root, opts))
}

// ofAnotherUser gives a repository away that ignores c, and returns its directory d.
func ofAnotherUser(t *testing.T, root string) string {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("only root can give files away")
	}
	write(t, root, map[string]string{".git/info/exclude": "c\n"})
	for _, p := range []string{root, filepath.Join(root, ".git"), filepath.Join(root, ".git", "config")} {
		must.Do(t, os.Chown(p, 12345, 12345))
	}
	return filepath.Join(root, "d")
}

func TestGitDecidesWhatBelongsToItsWorkTree(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files map[string]string
		init  []string
		git   [][]string
		more  func(t *testing.T, root string) string // what is packed, if it is not root
		want  []string
	}{
		"a private file below what is brought back": {
			files: map[string]string{".gitignore": ".env\n/*\n!/src\n", "src/.env": "x", "src/a": "1", "other": "2"},
			want:  []string{"src/a"},
		},
		"one file of an ignored directory's contents": {
			files: map[string]string{".gitignore": "data/**\n!data/keep.json\n", "data/keep.json": "1", "data/big": "2", "data/more/x": "3"},
			want:  []string{".gitignore", "data/keep.json"},
		},
		"all but some kinds": {
			files: map[string]string{".gitignore": "*\n!*/\n!*.c\n", "a.c": "1", "a.txt": "2", "d/b.c": "3", "d/b.txt": "4"},
			want:  []string{"a.c", "d/b.c"},
		},
		"the user's own excludes": {
			files: map[string]string{".env": "x", "a": "1", "mine": ".env\nmine\n"},
			git:   [][]string{{"config", "core.excludesFile", "mine"}},
			more: func(t *testing.T, root string) string {
				git(t, root, "config", "core.excludesFile", filepath.Join(root, "mine"))
				return root
			},
			want: []string{"a"},
		},
		"a second work tree": {
			files: map[string]string{"a": "1"},
			git:   [][]string{{"add", "."}, {"commit", "-qm", "x"}},
			more: func(t *testing.T, root string) string {
				second := filepath.Join(t.TempDir(), "second")
				git(t, root, "worktree", "add", "-q", second)
				write(t, root, map[string]string{".git/info/exclude": ".env\n"})
				return write(t, second, map[string]string{".env": "x", "b": "2"})
			},
			want: []string{"a", "b"},
		},
		"tracked though ignored, in a clone of another user": {
			files: map[string]string{".gitignore": "*.csv\n", "d/a.csv": "1", "d/b.csv": "2", "d/c": "3"},
			git:   [][]string{{"add", "-f", "d/a.csv"}},
			more:  ofAnotherUser,
			want:  []string{"a.csv"},
		},
		"the same with SHA-256": {
			init:  []string{"--object-format=sha256"},
			files: map[string]string{".gitignore": "*.csv\n", "d/a.csv": "1", "d/b.csv": "2", "d/c": "3"},
			git:   [][]string{{"add", "-f", "d/a.csv", ".gitignore"}},
			more:  ofAnotherUser,
			want:  []string{"a.csv"},
		},
		"files that are tracked and gone": {
			files: map[string]string{"a": "1", "d/gone": "2"},
			git:   [][]string{{"add", "."}},
			more: func(t *testing.T, root string) string {
				must.Do(t, os.RemoveAll(filepath.Join(root, "d")))
				return root
			},
			want: []string{"a"},
		},
		"a sparse checkout": {
			files: map[string]string{"in/a": "1", "out/b": "2", ".gitignore": "*.key"},
			git:   [][]string{{"add", "."}, {"commit", "-qm", "x"}, {"sparse-checkout", "set", "in"}},
			more: func(t *testing.T, root string) string {
				return write(t, root, map[string]string{"in/x.key": "x", "in/new": "3"})
			},
			want: []string{".gitignore", "in/a", "in/new"},
		},
		"a repository within, by its own rules": {
			files: map[string]string{"a": "1", "lib/.gitignore": "*.o\n", "lib/b.c": "2", "lib/b.o": "3", "lib/deep/.env": "x", ".gitignore": "*.key\n", "lib/x.key": "x", "lib/tracked.key": "y"},
			more: func(t *testing.T, root string) string {
				git(t, root, "init", "-q", "lib")
				git(t, filepath.Join(root, "lib"), "add", "tracked.key")
				write(t, root, map[string]string{"lib/.git/info/exclude": ".env\n"})
				return root
			},
			want: []string{".gitignore", "a", "lib/.gitignore", "lib/b.c", "lib/tracked.key"},
		},
		"a submodule": {
			files: map[string]string{"a": "1"},
			more: func(t *testing.T, root string) string {
				other := write(t, t.TempDir(), map[string]string{"m": "1", ".gitignore": ".env\n"})
				git(t, other, "init", "-q")
				git(t, other, "add", ".")
				git(t, other, "commit", "-qm", "x")
				git(t, root, "submodule", "--quiet", "add", other, "sub")
				return write(t, root, map[string]string{"sub/.env": "x", "sub/new": "2", ".gitignore": "*.key\n", "sub/x.key": "x"})
			},
			want: []string{".gitignore", ".gitmodules", "a", "sub/.gitignore", "sub/m", "sub/new"},
		},
		"a project below the top, through a link": {
			files: map[string]string{".gitignore": ".env\n/p/local\n", "p/.env": "x", "p/local": "x", "p/q/.env": "x", "p/q/a": "1"},
			more: func(t *testing.T, root string) string {
				link := filepath.Join(t.TempDir(), "link")
				must.Do(t, os.Symlink(filepath.Join(root, "p"), link))
				return link
			},
			want: []string{"q/a"},
		},
		"an ignored directory that is asked for": {
			files: map[string]string{".gitignore": ".env\n[b]uild/\n", "[b]uild/a": "0", "build/[x] y/.env": "x", "build/[x] y/a": "1", "build/b": "2"},
			more:  func(_ *testing.T, root string) string { return filepath.Join(root, "build", "[x] y") },
			want:  []string{"a"},
		},
		"empty directories": {
			files: map[string]string{".gitignore": "build/\n*.log\n", "build/none/": "", "run/": "", "logs/a.log": "1", "logs/old/": "", "new/in/": ""},
			want:  []string{".gitignore", "logs/old", "new/in", "run"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := write(t, t.TempDir(), c.files)
			git(t, root, append([]string{"init", "-q"}, c.init...)...)
			for _, args := range c.git {
				git(t, root, args...)
			}
			if c.more != nil {
				root = c.more(t, root)
			}
			if got := packed(t, root, pack.Options{}); !slices.Equal(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func TestWithoutGitTheSameRulesHold(t *testing.T) {
	config := write(t, t.TempDir(), map[string]string{"git/ignore": "mine\n"})
	root := write(t, t.TempDir(), map[string]string{".gitignore": ".env\n/*\n!/src\n!/mine\n", "src/.env": "x", "src/a": "1", "src/mine": "x", "src/theirs": "x", "other": "x"})
	git(t, root, "init", "-q")
	git(t, root, "commit", "-q", "--allow-empty", "-m", "x")
	second := filepath.Join(t.TempDir(), "second")
	git(t, root, "worktree", "add", "-q", second)
	write(t, root, map[string]string{".git/info/exclude": "theirs\n"})
	write(t, second, map[string]string{"a": "1", "mine": "x", "theirs": "x"})
	t.Setenv("PATH", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", config)
	for dir, want := range map[string]string{root: "src/a", filepath.Join(root, "src"): "a", second: "a"} {
		if got := packed(t, dir, pack.Options{}); !slices.Equal(got, []string{want}) {
			t.Errorf("%s: %q, want %q", dir, got, want)
		}
	}
}

// Without git its rules are read by a library: git itself says whether rightly.
func TestRulesAreReadAsGitReadsThem(t *testing.T) {
	t.Parallel()
	repository, plain := t.TempDir(), t.TempDir()
	git(t, repository, "init", "-q")
	names := []string{"a", "b", "ab", "a.o", "b.o", ".env", "a b", "a[b]", "é", "#a", "!a", `a\b`}
	n := 0
	rapid.Check(t, func(rt *rapid.T) {
		name := rapid.SampledFrom(names)
		part := rapid.OneOf(name, rapid.SampledFrom([]string{"*", "**", "***", "?", "*.o", "a*", "[ab]", "[!a]", "[^a]*", "[a-b].o", "[[:alpha:]]", `\a`, `a\ b`, `\#a`, `\!a`, "*b*", ".*", "[]a]"}))
		pattern := rapid.Custom(func(rt *rapid.T) string {
			return rapid.SampledFrom([]string{"", "", "", "!", "!", "#", " "}).Draw(rt, "sign") + rapid.SampledFrom([]string{"", "", "/"}).Draw(rt, "root") +
				strings.Join(rapid.SliceOfN(part, 1, 3).Draw(rt, "parts"), "/") + rapid.SampledFrom([]string{"", "", "/", " ", "\t", "\r", `\`, "[", "[b", "/**", "/*"}).Draw(rt, "end")
		})
		rules := rapid.Custom(func(rt *rapid.T) string {
			return rapid.SampledFrom([]string{"", "", "\ufeff"}).Draw(rt, "mark") + strings.Join(rapid.SliceOfN(pattern, 0, 5).Draw(rt, "patterns"), "\n")
		})
		files := map[string]string{}
		for _, p := range rapid.SliceOfN(rapid.SliceOfN(name, 1, 4), 1, 25).Draw(rt, "paths") {
			files[strings.Join(p, "/")] = "x"
		}
		for p := range files {
			for other := range files {
				if strings.HasPrefix(other, p+"/") {
					delete(files, p)
				}
			}
		}
		for _, in := range []string{"", "a/", "b/", "a/b/"} {
			if _, file := files[strings.TrimSuffix(in, "/")]; !file && rapid.IntRange(0, 2).Draw(rt, "rules in "+in) > 0 {
				files[in+".gitignore"] = rules.Draw(rt, "rules")
			}
		}
		for p := range files { // what .gitignore files were put below
			for other := range files {
				if strings.HasPrefix(other, p+"/") {
					delete(files, p)
				}
			}
		}
		n++
		in := write(t, filepath.Join(repository, fmt.Sprint(n)), files)
		want := strings.Split(strings.TrimSuffix(git(t, in, "ls-files", "-z", "-co", "--exclude-standard"), "\x00"), "\x00")
		want = slices.DeleteFunc(want, func(p string) bool { return p == "" })
		slices.SortFunc(want, content.ComparePaths)
		if got := packed(t, write(t, filepath.Join(plain, fmt.Sprint(n)), files), pack.Options{}); !slices.Equal(got, want) {
			rt.Errorf("%q:\n%q, and git says\n%q", files, got, want)
		}
	})
}

func TestOwnRulesAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	const rules = "*.key\n/data/\nGröße\n"
	wide := func(mark string, at func(u uint16) string) string {
		for _, u := range utf16.Encode([]rune(strings.ReplaceAll(rules, "\n", "\r\n"))) {
			mark += at(u)
		}
		return mark
	}
	little := func(u uint16) string { return string([]byte{byte(u), byte(u >> 8)}) }
	files := map[string]string{"a.key": "x", "data/x": "x", "Größe": "x", "b": "1"}
	for name, text := range map[string]string{
		"UTF-8": rules, "a mark": "\ufeff" + rules, "CRLF": strings.ReplaceAll(rules, "\n", "\r\n"),
		"UTF-16": wide("\xff\xfe", little), "big end first": wide("\xfe\xff", func(u uint16) string { return string([]byte{byte(u >> 8), byte(u)}) }),
	} {
		root := write(t, write(t, t.TempDir(), files), map[string]string{".labmeshignore": text})
		if got := packed(t, root, pack.Options{}); !slices.Equal(got, []string{".labmeshignore", "b"}) {
			t.Errorf("%s: %q", name, got)
		}
	}
	for name, text := range map[string]string{
		"Latin-1": "a\nGr\xf6\xdfe\n", "UTF-16 without a mark": wide("", little), "a pattern without an end": "ok\na[b\n", "too much": strings.Repeat("#", 2<<20), "a directory": "",
	} {
		file := ".labmeshignore"
		if text == "" {
			file += "/x"
		}
		root := write(t, write(t, t.TempDir(), files), map[string]string{file: text})
		var c chunks
		if _, err := pack.Dir(t.Context(), root, pack.Options{}, c.put); labmesh.ReasonOf(err) != labmesh.Invalid || !strings.Contains(err.Error(), ".labmeshignore") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhatWasBuiltGoesThoughGitIgnoresIt(t *testing.T) {
	t.Parallel()
	for _, inGit := range []bool{false, true} {
		top := write(t, t.TempDir(), map[string]string{
			"p [1]/.gitignore": "build/\n*.so\n!kept.so\n", "p [1]/.labmeshignore": "private.so\n", "p [1]/env/.gitignore": "*\n", "p [1]/env/lib/e.so": "",
			"p [1]/a.so": "", "p [1]/pkg/b.py": "", "p [1]/pkg/b.so": "", "p [1]/pkg/private.so": "", "p [1]/build/c.so": "", "p [1]/kept.so": "", "p [1]/not.so": "",
			"p [1]/found/.gitignore": "*\n", "p [1]/found/a/b": "",
		})
		if inGit {
			git(t, top, "init", "-q")
		}
		var told []string
		got := packed(t, filepath.Join(top, "p [1]"), pack.Options{Built: []string{"**/*.so", "found", "found/**"}, Rules: []string{"not.so"}, TookBuilt: func(p string) { told = append(told, p) }})
		if want := []string{".gitignore", ".labmeshignore", "a.so", "found/.gitignore", "found/a/b", "kept.so", "pkg/b.py", "pkg/b.so"}; !slices.Equal(got, want) {
			t.Errorf("in git: %v: %q, want %q", inGit, got, want)
		}
		if slices.Sort(told); !slices.Equal(told, []string{"a.so", "found/.gitignore", "pkg/b.so"}) {
			t.Errorf("in git: %v: told of %q", inGit, told)
		}
	}
}

func TestRulesThatAreAskedForHaveTheLastWord(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		".gitignore": "build/\n*.so\n_version.py\n", ".labmeshignore": "notes\n", "a.py": "1", "_version.py": "2", "x.so": "3", "notes/n": "4",
		"build/lib/y.so": "5", "build/gen/z.py": "6", "build/top": "7", "src/b.py": "8",
	}
	rest := []string{".gitignore", ".labmeshignore", "a.py", "src/b.py"}
	for _, inGit := range []bool{false, true} {
		root := write(t, t.TempDir(), files)
		if inGit {
			git(t, root, "init", "-q")
		}
		for _, c := range []struct {
			rules     string
			all       bool
			more, not []string
		}{
			{rules: "!_version.py", more: []string{"_version.py"}},
			{rules: "!*.so", more: []string{"x.so"}},
			{rules: "!build", more: []string{"build/gen/z.py", "build/lib/y.so", "build/top"}},
			{rules: "!build/gen/z.py", more: []string{"build/gen/z.py"}},
			{rules: "!/build/*/y.so", more: []string{"build/lib/y.so"}},
			{rules: "!**/z.py", more: []string{"build/gen/z.py"}},
			{rules: "!build\nbuild/lib", more: []string{"build/gen/z.py", "build/top"}},
			{rules: "build\n!build/top", more: []string{"build/top"}},
			{rules: "!notes", more: []string{"notes/n"}},
			{rules: "*.py", not: []string{"a.py", "src/b.py"}},
			{rules: "*.py\n!src/b.py", not: []string{"a.py"}},
			{rules: "src", not: []string{"src/b.py"}},
			{rules: "src\n!src/b.py"},
			{rules: "build\n*.so\n_version.py", all: true, more: []string{"notes/n"}},
		} {
			want := slices.DeleteFunc(append(slices.Clone(rest), c.more...), func(p string) bool { return slices.Contains(c.not, p) })
			slices.SortFunc(want, content.ComparePaths)
			if got := packed(t, root, pack.Options{Rules: strings.Split(c.rules, "\n"), NoIgnore: c.all}); !slices.Equal(got, want) {
				t.Errorf("in git: %v, %q:\n%q, want\n%q", inGit, c.rules, got, want)
			}
		}
		var unused []string
		packed(t, root, pack.Options{Rules: []string{"!_version.py", ".evn", "src", "!z.py", "!build/gen/z.py"}, Unused: func(r string) { unused = append(unused, r) }})
		if !slices.Equal(unused, []string{".evn", "!z.py"}) {
			t.Errorf("unused: %q", unused)
		}
		if got := packed(t, root, pack.Options{Rules: []string{"!.git"}}); slices.Contains(got, ".git/HEAD") != inGit {
			t.Errorf("with .git: %q", got)
		}
		for _, bad := range []string{"a[", "", "!", "a\nb"} {
			var c chunks
			if _, err := pack.Dir(t.Context(), root, pack.Options{Rules: []string{bad}}, c.put); labmesh.ReasonOf(err) != labmesh.Invalid {
				t.Errorf("%q: %v", bad, err)
			}
		}
	}
}

func TestWhatStaysHereAndWhatLooksPrivateIsTold(t *testing.T) {
	t.Parallel()
	root := write(t, t.TempDir(), map[string]string{
		".gitignore": "build/\n*.o\n", "build/x": "1", "a.o": "2", "src/b.o": "3", "a": "4", ".env": "x", "tracked.pem": "x", "conf/.env": "x", "id_ed25519": "x", "id_ed25519.pub": "y",
	})
	git(t, root, "init", "-q")
	git(t, root, "add", "tracked.pem")
	for _, pipe := range []string{"src/pipe", "src/pipe.o"} {
		must.Do(t, syscall.Mkfifo(filepath.Join(root, pipe), 0o644))
	}
	var left, private, refused []string
	opts := pack.Options{Rules: []string{"!/.env"}, LeftOut: func(p string) { left = append(left, p) }, Private: func(p string) { private = append(private, p) }}
	opts.Refused = func(p string, _ error) { refused = append(refused, p) }
	packed(t, root, opts)
	slices.Sort(left)
	if !slices.Equal(left, []string{".git/", "a.o", "build/", "src/b.o", "src/pipe.o"}) || !slices.Equal(refused, []string{"src/pipe"}) {
		t.Errorf("left out: %q, refused: %q", left, refused)
	}
	if !slices.Equal(private, []string{"conf/.env", "id_ed25519"}) {
		t.Errorf("private: %q", private)
	}
	private = nil
	opts.NoIgnore = true
	if packed(t, root, opts); !slices.Equal(private, []string{"conf/.env", "id_ed25519"}) {
		t.Errorf("private, with nothing ignored: %q", private)
	}
}

func TestWhatLooksPrivateIsToldBeforeAnythingIsSent(t *testing.T) {
	t.Parallel()
	root := write(t, t.TempDir(), map[string]string{"a": strings.Repeat("0123456789abcdef", 1<<18), "z/.env": "x"})
	var c chunks
	var private []string
	begun := 0
	dir(t, &c, root, pack.Options{Private: func(p string) { private = append(private, p) }, Begin: func() {
		if begun++; len(c.m) > 0 || !slices.Equal(private, []string{"z/.env"}) {
			t.Errorf("%d chunks were put, and told of was %q", len(c.m), private)
		}
	}})
	if begun != 1 || len(c.m) == 0 {
		t.Errorf("begun %d times, %d chunks", begun, len(c.m))
	}
}

func TestWhatLooksPrivateAmongManyFilesIsToldInOrder(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	var want, private []string
	for i := range 900 {
		name := fmt.Sprintf("d%02d/f%03d", i/50, i)
		if files[name] = "x"; i%7 == 0 {
			files[name], want = "-----BEGIN PRIVATE KEY-----", append(want, name)
		}
	}
	if packed(t, write(t, t.TempDir(), files), pack.Options{Private: func(p string) { private = append(private, p) }}); !slices.Equal(private, want) {
		t.Errorf("%q", private)
	}
}

func TestTheDataDirOfANodeStaysHere(t *testing.T) {
	t.Parallel()
	root := write(t, t.TempDir(), map[string]string{"a": "1", "data/n/node.key": "x", "data/n/lock": "", "data/n/api.json": "{}", "data/b": "2"})
	if got := packed(t, root, pack.Options{Private: func(p string) { t.Error(p) }}); !slices.Equal(got, []string{"a", "data/b"}) {
		t.Errorf("%q", got)
	}
	if got := packed(t, root, pack.Options{Rules: []string{"!data/n"}}); len(got) != 5 {
		t.Errorf("asked for: %q", got)
	}
}

func TestFilesThatLookPrivate(t *testing.T) {
	t.Parallel()
	const key, certificate = "-----BEGIN OPENSSH PRIVATE KEY-----\nx", "-----BEGIN CERTIFICATE-----\nx"
	yes := map[string]string{
		".env": "", ".env.local": "", ".env.production": "", "prod.env": "", "server.pem": "x", "both.pem": certificate + "\n" + key, "tls.key": "", "TLS.KEY": "", "id_rsa": "", "id_rsa.old": "",
		"id_work": "", "credentials": "", "credentials.json": "", "credentials-prod.yml": "", ".netrc": "", ".npmrc": "//registry.example/:_authToken=abc\n", ".pypirc": "", "kubeconfig": "",
		"lab.kubeconfig": "", "deploy_key": key, "config": "users:\n- user:\n    client-key-data: eA==\n", "lab-1a2b.json": `{"type": "service_account", "private_key": "x"}`, "secrets.toml": "", "cert.p12": "",
	}
	no := map[string]string{
		".env.example": "A=", ".env.sample": "", ".env.dist": "", "example.env": "", "cacert.pem": certificate, "id_rsa.pub": "", "id_map.csv": "", "credentials.py": "", "credentials_test.go": "",
		".npmrc": "registry=https://registry.example/\n//registry.example/:_authToken=${TOKEN}\n", "config": "x", "a.json": `{"key": 1}`, "keys.txt": "", "monkey": "", "environment.yml": "", "secret_santa.py": "",
	}
	for want, files := range map[bool]map[string]string{true: yes, false: no} {
		var got []string
		root := write(t, t.TempDir(), files)
		packed(t, root, pack.Options{Private: func(p string) { got = append(got, p) }})
		if slices.Sort(got); want && !slices.Equal(got, slices.Sorted(maps.Keys(yes))) || !want && len(got) > 0 {
			t.Errorf("%v: %q", want, got)
		}
	}
}

// Files go while a tree is packed: servers, editors and other tests remove theirs.
func TestWhatIsRemovedMeanwhileStopsNothing(t *testing.T) {
	t.Parallel()
	big := strings.Repeat("0123456789abcdef", 1<<16)
	root := write(t, t.TempDir(), map[string]string{"a": big, "b": big, "c/d": big, "e": "1"})
	var c chunks
	var told []string
	opts := pack.Options{Private: func(string) {}, Refused: func(p string, why error) {
		if !errors.Is(why, os.ErrNotExist) {
			t.Error(p, why)
		}
		told = append(told, p)
	}}
	write(t, root, map[string]string{".env": "the first that is read"})
	opts.Private = func(string) { _ = os.RemoveAll(filepath.Join(root, "c")) }
	if got := paths(t, &c, dir(t, &c, root, opts)); !slices.Equal(got, []string{".env", "a", "b", "e"}) || !slices.Equal(told, []string{"c/d"}) {
		t.Errorf("%q, and told of %q", got, told)
	}
	write(t, root, map[string]string{"c/d": big})
	opts.Refused = nil
	if got := paths(t, &c, dir(t, &c, root, opts)); !slices.Equal(got, []string{".env", "a", "b", "e"}) {
		t.Errorf("%q", got)
	}
}

// TestSlashesThatAreNoBorders: outside of work trees a library reads the patterns.
func TestSlashesThatAreNoBorders(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	for _, name := range []string{"abc", "a-c", "a.c", "a0c", "a9c", "ac", "foo", "x]y", "x/y", "a\\b", "one/two"} {
		files[name], files["sub/"+name], files["sub/foo-"+name+"/z"] = "1", "1", "1"
	}
	with, without := write(t, t.TempDir(), files), write(t, t.TempDir(), files)
	git(t, with, "init", "-q")
	for _, pattern := range []string{
		"a[/b]c", "a[b/]c", "a[/]c", "a[!/]c", "a[^/b]c", "a[/-9]c", "a[+-/]c", "a[.-0]c", `a[\/b]c`, "sub/a[/b]c", "**/a[/b]c", "!a[/b]c", "a[/b]c/", "a[/b", "x[]/]y", "x[[:punct:]/]y",
		`sub\/abc`, `\/foo`, `foo\/`, `foo\/ `, `sub\/**`, `one\/two`, `a\\b`, `/a[/b]c`, "a[/b]c ", "# a[/b]c", "*[/c]", "a?[/c]", `sub/foo-a[/b]c/`,
	} {
		for _, root := range []string{with, without} {
			write(t, root, map[string]string{".gitignore": "*0c\n" + pattern + "\n"})
		}
		want := strings.Split(strings.TrimSuffix(git(t, with, "ls-files", "-z", "-co", "--exclude-standard"), "\x00"), "\x00")
		slices.Sort(want)
		got := packed(t, without, pack.Options{})
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s\n%q\n%q", pattern, got, want)
		}
	}
}

func TestAnyNameCanBeAskedFor(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"a\nb", "Icon\r", "a[1] ", `*\?`} {
		root := write(t, t.TempDir(), map[string]string{".gitignore": "*\n", name: "1", "a b": "2", "Icons": "3"})
		if got := packed(t, root, pack.Options{Rules: []string{"!/" + pack.Literal(name)}}); !slices.Equal(got, []string{name}) {
			t.Errorf("%q: %q", name, got)
		}
	}
}
