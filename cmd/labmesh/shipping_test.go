package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh/internal/must"
)

// project makes files below a fresh directory; one that ends in a slash is a directory.
func project(t *testing.T, files ...string) string {
	t.Helper()
	root := t.TempDir()
	for _, f := range files {
		p := filepath.Join(root, f)
		err := os.MkdirAll(filepath.Dir(p), 0o755)
		if strings.HasSuffix(f, "/") {
			err = os.MkdirAll(p, 0o755)
		} else if err == nil {
			err = os.WriteFile(p, []byte("def test_it():\n    pass\n"), 0o644)
		}
		must.Do(t, err)
	}
	return root
}

func TestFailuresNameWhatStayedHere(t *testing.T) {
	t.Parallel()
	base := project(t, "lib/go.mod", "repo/.git/", "repo/pkg/_version.py", "repo/pkg/__init__.py", "repo/build/gen/api.js", "repo/build/gen/model.rb", "repo/conf/local.yaml", "repo/data one/x.csv", "repo/sub/own/a.txt", "repo/sub/mod.py",
		"repo/sub/tests/t.py", "repo/src/proto/api_pb2.py", "repo/agent.sock", "repo/web/node_modules/express/index.js")
	root := filepath.Join(base, "repo")
	s := shipping{
		root: root, leftOut: []string{".git/", "pkg/_version.py", "build/", "conf/local.yaml", "data one/", "src/proto/api_pb2.py", "cache/", "web/node_modules/"},
		refused: map[string]error{"agent.sock": errors.New("it is a socket")},
	}
	for failure, want := range map[string]string{
		"ModuleNotFoundError: No module named 'pkg._version'":                                                        "pkg/_version.py is here and was not sent: --include pkg/_version.py",
		"ImportError: cannot import name '_version' from 'pkg' (/tmp/w/pkg/__init__.py)":                             "pkg/_version.py is here and was not sent: --include pkg/_version.py",
		"ModuleNotFoundError: No module named 'proto.api_pb2'":                                                       "src/proto/api_pb2.py is here and was not sent: --include src/proto/api_pb2.py",
		"FileNotFoundError: [Errno 2] No such file or directory: 'conf/local.yaml'":                                  "conf/local.yaml is here and was not sent: --include conf/local.yaml",
		"java.nio.file.NoSuchFileException: conf/local.yaml":                                                         "conf/local.yaml is here and was not sent: --include conf/local.yaml",
		`Failed asserting that file "conf/local.yaml" exists.`:                                                       "conf/local.yaml is here and was not sent: --include conf/local.yaml",
		"Expected <string>: conf/local.yaml to exist":                                                                "conf/local.yaml is here and was not sent: --include conf/local.yaml",
		"cannot load such file -- build/gen/model":                                                                   "build/gen/model.rb is here and was not sent: --include build/gen/model.rb",
		"cat: local.yaml: No such file or directory":                                                                 "conf/local.yaml is here and was not sent: --include conf/local.yaml",
		"open /var/lib/labmesh/work/a-1/conf/local.yaml: no such file or directory":                                  "conf/local.yaml is here and was not sent: --include conf/local.yaml",
		"Error: Cannot find module '/tmp/w/build/gen/api.js'\nRequire stack:\n- /tmp/w/index.js":                     "build/gen/api.js is here and was not sent: --include build/gen/api.js",
		"ls: cannot access 'build': No such file or directory":                                                       "build is here and was not sent: --include build",
		`(128, b'fatal: not a git repository (or any of the parent directories): .git\n')`:                           ".git is here and was not sent: --include .git",
		"fatal: not a git repository (or any of the parent directories): .git":                                       ".git is here and was not sent: --include .git",
		"LookupError: setuptools-scm was unable to detect version for /tmp/w.":                                       ".git is here and was not sent: --include .git",
		"connect agent.sock: no such file or directory":                                                              "agent.sock is here and could not be sent: it is a socket",
		"go: example.com/lib@v0.0.0 (replaced by ../lib): reading ../lib/go.mod: open /x: no such file or directory": "../lib is here and was not sent: --bundle ..",
		"Error: Cannot find module 'express'":                                                                        "web/node_modules is here and was not sent: --include web/node_modules",
		"ModuleNotFoundError: No module named 'numpy'":                                                               "",
		"AssertionError: conf/local.yaml was wrong":                                                                  "",
		"sh: 1: cache: not found":                                                                                    "",
		"FileNotFoundError: [Errno 2] No such file or directory: '/etc/labmesh/x.csv'":                               "",
	} {
		lines := s.missing(root, missingWords([]string{"some line\n" + failure}))
		if want == "" && len(lines) > 0 || want != "" && !slices.Contains(lines, want) {
			t.Errorf("%s\n%q, want %q", failure, lines, want)
		}
	}
	sub := filepath.Join(root, "sub")
	for _, failure := range []string{"No such file or directory: 'own/a.txt'", "No such file or directory: '/tmp/w/own/a.txt'", "No module named 'mod'"} {
		if lines := s.missing(sub, missingWords([]string{failure})); len(lines) != 1 || !strings.Contains(lines[0], "--bundle .") {
			t.Errorf("%s: %q", failure, lines)
		}
	}
}

func TestPatternsAreAsSeenFromHereToo(t *testing.T) {
	root := project(t, "sub/a/x", "top")
	t.Chdir(filepath.Join(root, "sub"))
	var s shipping
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	s.bind(flags)
	must.Do(t, flags.Parse([]string{"--exclude", "*.key", "--include", "a/x", "--exclude", "!odd", "--exclude", "../top", "--exclude", filepath.Join(root, "sub", "b") + "/", "--include", "c/"}))
	want := []string{"*.key", "!a/x", "!/sub/a/x", `\!odd`, "../top", "/top", root + "/sub/b/", "/sub/b/", "!c/"}
	got, typed := s.of(root)
	if !slices.Equal(got, want) || typed["/top"] != "../top" {
		t.Errorf("%q, want %q", got, want)
	}
	if err := flags.Parse([]string{"--exclude", ""}); err == nil {
		t.Error("an empty pattern was taken")
	}
}
