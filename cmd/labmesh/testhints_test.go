package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestWhatTestsMayShareIsNamed(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]string{
		"FileExistsError: [Errno 17] File exists: '/tmp/db'":                                   "/tmp/db",
		"a_test.go:3: open /var/tmp/a.json: no such file or directory":                         "/var/tmp/a.json",
		`psycopg.errors.DuplicateDatabase: database "test_a" already exists`:                   "a database",
		"FileNotFoundError: [Errno 2] No such file or directory: 'src/tmp/a'":                  "",
		"open /tmp/lm3f9a/1/a: no such file or directory":                                      "",
		"assert 0\n--- other tests used the server at port 6379 of this machine meanwhile ---": "the server at port 6379",
		"assert '/tmp/a' == '/tmp/b'":                                                          "",
	} {
		if got := contested(reason, reason); got != want {
			t.Errorf("%s: %q, want %q", reason, got, want)
		}
	}
}

func TestAModuleThatWasNotSentIsNotToBeLookedFor(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(root, "lib"), 0o700))
	must.Do(t, os.WriteFile(filepath.Join(root, "lib", "calc.py"), nil, 0o600))
	for sent, want := range map[string]string{"": "--env PYTHONPATH=lib", "tests lib": "--env PYTHONPATH=lib", "tests": "--bundle ."} {
		h := hinter{ship: &shipping{root: root}, sent: strings.Fields(sent)}
		if got := h.module("No module named 'calc'"); len(got) != 1 || !strings.HasSuffix(got[0], want) {
			t.Errorf("%q was sent: %q", sent, got)
		}
	}
}

// TestANamesakeOfAModuleIsNoHint: to send it, or to have it searched, would hide the module that tests need.
func TestANamesakeOfAModuleIsNoHint(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		"app/__init__.py": "", "app/celery.py": "", "deploy/redis/redis.conf": "", "examples/flask/app.py": "", "torch/weights.pt": "", "lib/space/inner/a.py": "",
		"app/fast.pyx": "",
	})
	for module, want := range map[string]string{
		"celery": "", "redis": "", "flask": "--requirements installs it on the workers", "torch": "--requirements installs it on the workers", "space": "--env PYTHONPATH=lib",
		"app.fast": "builds it on each worker", "app.slow": "",
	} {
		h := hinter{ship: &shipping{root: root, leftOut: []string{"torch/"}}, here: root, has: equipment{modules: []string{tree(t, map[string]string{"torch.py": "", "flask/__init__.py": ""})}}}
		got := strings.Join(h.of("ModuleNotFoundError: No module named '"+module+"'"), "|")
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, want %q", module, got, want)
		}
	}
}

func TestAHintNamesWhatOnlyTheInstallationHas(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"src/app/__init__.py": "", "src/app/both.py": "", "build/lib/app/table.py": ""})
	site := tree(t, map[string]string{"app/both.py": "", "app/table.py": "", "app/data/a.json": "", "other/table.py": ""})
	for reason, want := range map[string]string{
		"ModuleNotFoundError: No module named 'app.table'":                                "app/table",
		"ImportError: cannot import name 'table' from partially initialized module 'app'": "app/table",
		"FileNotFoundError: [Errno 2] No such file or directory: 'src/app/data/a.json'":   "app/data/a.json",
		"ImportError: cannot import name 'both' from 'app'":                               "",
		"ImportError: cannot import name 'nowhere' from 'app'":                            "",
		"ImportError: cannot import name 'table' from 'other'":                            "",
	} {
		h := hinter{ship: &shipping{root: root, leftOut: []string{"build/"}}, here: root, has: equipment{modules: []string{site}}}
		if got, _, _ := strings.Cut(strings.Join(h.of(reason), "|"), " is installed here"); got != want {
			t.Errorf("%s: %q, want %q", reason, got, want)
		}
	}
}

func TestAHintSaysWhoSetsDjangoUp(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"web/manage.py": "os.environ.setdefault('DJANGO_SETTINGS_MODULE', 'shop.settings')", "web/polls/tests.py": ""})
	for _, c := range []struct{ here, message, want string }{
		{"web/polls", "django.core.exceptions.ImproperlyConfigured: Requested setting DEBUG, but settings are not configured. You must", "--ds=shop.settings "},
		{".", "django.core.exceptions.AppRegistryNotReady: Apps aren't loaded yet.", "--ds=MODULE "},
		{"web", "django.core.exceptions.ImproperlyConfigured: The SECRET_KEY setting must not be empty.", ""},
	} {
		h := hinter{ship: &shipping{root: root}, here: filepath.Join(root, c.here)}
		if got := strings.Join(h.of(c.message), "|"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", c.message, got, c.want)
		}
	}
}

func TestAHintSaysThatAPathIsOfAnEarlierRun(t *testing.T) {
	t.Parallel()
	root := filepath.Join(tree(t, map[string]string{"units/a.txt": ""}), "units")
	const missed = "E   FileNotFoundError: [Errno 2] No such file or directory: "
	for message, want := range map[string]bool{
		missed + "'/var/lib/labmesh/attempts/0_0060/1/named/units/a.txt'":                          true,
		"a_test.go:3: open /srv/attempts/0_0060/2/work/a.txt: no such file or directory":           true,
		missed + "'/var/lib/labmesh/attempts/0_0060/1/named/models/a.txt'":                         false, // ../models of this run
		missed + "'a.txt'\n--- Captured stdout ---\nread /srv/attempts/0_0060/1/named/units/a.txt": false,
	} {
		h := hinter{ship: &shipping{root: root}, here: root}
		if got := strings.Join(h.of(message), "|"); strings.Contains(got, "earlier run") != want {
			t.Errorf("%q: %q", message, got)
		}
	}
}

func TestAHintSaysWhoHasSetPythonPath(t *testing.T) {
	t.Parallel()
	const check = `assert os.getenv("PYTHONPATH") is None`
	for _, c := range []struct {
		message     string
		finds, want bool
	}{
		{">       " + check + "\nE       AssertionError: assert 'src' is None", true, true},
		{"  File \"a.py\", line 3, in test_a\n    self.assertNotIn('PYTHONPATH', os.environ)\nAssertionError", true, true},
		{"    " + check + "\n>   assert 0\nE   assert 0", true, false},
		{">       " + check + "\nE       AssertionError: assert 'src' is None", false, false},
	} {
		h := hinter{ship: &shipping{root: t.TempDir()}, finds: c.finds}
		if got := strings.Join(h.of(c.message), "|"); strings.Contains(got, "--env PYTHONPATH= ") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestAHintSaysThatTheNodeHasItsPort(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]bool{
		"a_test.go:71: listen tcp :8080: bind: address already in use":                   true,
		">   s.bind(('', 8080))\nE   OSError: [Errno 98] Address already in use":         true,
		"a_test.go:71: listen tcp :18080: bind: address already in use":                  false,
		">   assert url == 'http://localhost:8080'\nE   AssertionError: another address": false,
	} {
		if got := portOfNode(message); (got != nil) != want {
			t.Errorf("%q: %q", message, got)
		}
	}
}

func TestAFailureForAProgramOfThisMachineGetsAHint(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"test_a.py": ""})
	bin := t.TempDir()
	must.WriteProgram(t, bin+"/dot", "#!/bin/sh\n")
	const noFile = "E   FileNotFoundError: [Errno 2] No such file or directory: 'dot'\n"
	for message, want := range map[string]bool{
		">   raise child_exception_type(errno_num, err_msg, err_filename)\n" + noFile: true,
		">   open('dot')\n" + noFile:   false,
		"/bin/sh: 1: dot: not found":   true,
		"Error: spawnSync dot ENOENT":  true,
		"/bin/sh: 1: neato: not found": false,
	} {
		h := hinter{ship: &shipping{root: root}, here: root, has: equipment{programs: []string{bin}}}
		if got := h.of(message); strings.Contains(strings.Join(got, ""), "seems to lack dot") != want {
			t.Errorf("%s: %q", message, got)
		}
	}
}
