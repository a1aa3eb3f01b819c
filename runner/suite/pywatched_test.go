package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

func TestChecksAfterTheTestsAreSeen(t *testing.T) {
	t.Parallel()
	fixture := func(scope, body string) string {
		return "@pytest.fixture(scope=" + scope + ", autouse=True)\ndef check(request):; " + body
	}
	const helpers = "def all_closed():\n    assert not leaks()\ndef stop(): pass\nclass Server:\n    def close(self): raise Closed()\n"
	for text, want := range map[string]labmesh.Watch{
		fixture(`"session"`, "yield; assert not leaks()"):                                            labmesh.WatchSession,
		fixture(`'package'`, "with pool() as p:;     yield p; verify_closed(p)"):                     labmesh.WatchSession,
		fixture(`"module"`, "yield; if leaks():;     pytest.fail('a leak')"):                         labmesh.WatchFile,
		fixture(`"class"`, "def end():;     raise Leak(); request.addfinalizer(end)"):                labmesh.WatchFile,
		fixture(`"session"`, "assert start(); yield; stop()"):                                        labmesh.Unwatched,
		fixture(`"session"`, "assert start(); return 1"):                                             labmesh.Unwatched,
		fixture(`"function"`, "yield; assert not leaks()"):                                           labmesh.Unwatched,
		"def pytest_sessionfinish(session):; if leaks():;     session.exitstatus = 1":                labmesh.WatchSession,
		"def pytest_sessionfinish(session):; session.exitstatus = ExitCode.TESTS_FAILED":             labmesh.WatchSession,
		"def pytest_sessionfinish(session, exitstatus):; if exitstatus == 5: session.exitstatus = 0": labmesh.Unwatched,
		"def tearDownModule(): assert not leaks()":                                                   labmesh.WatchFile,
		"def teardown_module(): helpers.all_closed()":                                                labmesh.WatchFile,
		fixture(`"session"`, "yield; all_closed()"):                                                  labmesh.WatchSession,
		fixture(`"session"`, "yield; server.close()"):                                                labmesh.Unwatched,
		"atexit.register(helpers.all_closed)":                                                        labmesh.WatchSession,
		"def own(): assert not leaks()\ndef tearDownModule(): own()":                                 labmesh.WatchFile,
		"atexit.register(helpers.stop)":                                                              labmesh.Unwatched,
		"@atexit.register\ndef last():; os._exit(len(leaks()))":                                      labmesh.WatchSession,
		"def tearDownModule():; server.stop()":                                                       labmesh.Unwatched,
		"def last():; if leaks():;     os._exit(1)\natexit.register(last)":                           labmesh.WatchSession,
		"def last():; rmtree(DIR)\natexit.register(last)":                                            labmesh.Unwatched,
		"def test_a():; atexit.register(os._exit, 1)":                                                labmesh.WatchSession,
		"def last():; assert not leaks()\nunittest.addModuleCleanup(last)":                           labmesh.WatchFile,
	} {
		for _, in := range []string{"conftest.py", "a/b/test_a.py", "plugin.py"} {
			root := t.TempDir()
			must.Do(t, os.MkdirAll(filepath.Join(root, "a", "b"), 0o700))
			must.Do(t, os.WriteFile(filepath.Join(root, in), []byte("import helpers\n"+strings.ReplaceAll(text, "; ", "\n    ")+"\n"), 0o600))
			must.Do(t, os.WriteFile(filepath.Join(root, "helpers.py"), []byte(helpers), 0o600))
			list := chainedFiles(root, time.Now(), loaded{in: true, "helpers.py": false}, []collected{{File: "a/b/test_a.py"}, {File: "test_b.py"}})
			if other := list[1].Watch; list[0].Watch != want || (other != labmesh.Unwatched) != (in != "a/b/test_a.py" && want != labmesh.Unwatched) {
				t.Errorf("%q in %s: %d, and %d of another file, want %d", text, in, list[0].Watch, other, want)
			}
		}
	}
}
