package runner_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
)

// importHook is an editable install of the packages in the directory checkout beside it, to which that called build adds.
const importHook = `
import fcntl, os, sys
from importlib.machinery import PathFinder
beside = os.path.dirname(__file__)
def is_locked():
    with open(__file__) as own:
        try: fcntl.flock(own, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError: return True
class Finder:
    def find_spec(self, name, path=None, target=None):
        parts = name.split(".")
        if parts[0] in ("fast", "other"):
            vars(sys).setdefault("built_alone", is_locked())
            places = [os.path.join(beside, top, *parts) for top in ("checkout", "build")]
            spec = PathFinder.find_spec(name, [os.path.dirname(at) for at in places])
            if spec and spec.submodule_search_locations:
                spec.submodule_search_locations = places
            return spec
sys.meta_path.insert(0, Finder())
`

const findsWhatWasSent = `
import pkgutil, subprocess, sys, unittest
import fast.built, fast.changed, fast.new, other.conftest
class Case(unittest.TestCase):
    def test_here(self):
        self.assertEqual((fast.OF, fast.changed.OF, fast.new.OF, fast.built.OF, other.conftest.OF), ("sent", "sent", "sent", "worker", "worker"))
        self.assertIn("built", [module.name for module in pkgutil.iter_modules(fast.__path__)])
        self.assertTrue(sys.built_alone)
    def test_child(self):
        said = subprocess.check_output([sys.executable, "-Bc", "import fast.built, fast.changed; print(fast.changed.OF, fast.built.OF)"], cwd="/")
        self.assertEqual(said, b"sent worker\n")
`

// TestAnImportHookOfTheWorkerTakesTheFilesThatWereSent: else its own checkout is tested, or pytest finds two files for one module.
func TestAnImportHookOfTheWorkerTakesTheFilesThatWereSent(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const sent, own = "OF = 'sent'", "OF = 'worker'"
	site := siteOf(t, map[string]string{
		"sitecustomize.py": "import _fast_editable", "_fast_editable.py": importHook, "build/fast/built.py": own, "checkout/fast/__init__.py": own,
		"checkout/fast/changed.py": own, "checkout/fast/test_a.py": "", "checkout/other/__init__.py": "", "checkout/other/conftest.py": own,
	})
	tree := map[string]string{"conftest.py": sent, "fast/__init__.py": sent, "fast/changed.py": sent, "fast/new.py": sent, "fast/test_a.py": findsWhatWasSent}
	b := newBed(t)
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		a := b.attempt(t, tree, suite.Config{Framework: f, Paths: ids("fast"), Share: &suite.Share{Parts: 1}})
		a.Task.Spec.Env = map[string]string{"PYTHONPATH": site}
		if c := b.run(t, a); c.result.Passed != 2 {
			t.Errorf("%s: %+v\n%+v", f, c.outcome, c.cases)
		}
		a = b.attempt(t, tree, suite.Config{Framework: f, Paths: ids("fast"), Collect: true})
		a.Task.Spec.Env = map[string]string{"PYTHONPATH": site}
		b.run(t, a)
		list := string(must.Get(os.ReadFile(filepath.Join(a.Keep(), "collected.jsonl")))(t))
		if !strings.Contains(list, `"fast.built"`) || strings.Contains(list, `"fast.changed"`) {
			t.Errorf("%s: other workers are to learn of what was built here, and of that alone: %.200s", f, list)
		}
	}
}

// TestANamespaceThatTheWorkerHasMadeHoldsWhatWasSent, where a file of the worker makes it as Python starts.
func TestANamespaceThatTheWorkerHasMadeHoldsWhatWasSent(t *testing.T) {
	t.Parallel()
	needPytest(t)
	site := siteOf(t, map[string]string{"more/lab/a.py": "OF = 'worker'", "more/lab/b.py": "OF = 'worker'",
		"sitecustomize.py": "import sys, types\nsys.modules['lab'] = types.ModuleType('lab')\nsys.modules['lab'].__path__ = [__file__.replace('sitecustomize.py', 'more/lab')]"})
	tree := map[string]string{"src/lab/__init__.py": "", "src/lab/a.py": "OF = 'sent'", "test_a.py": "from lab import a, b\ndef test_a(): assert (a.OF, b.OF) == ('sent', 'worker')"}
	b := newBed(t)
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: ids("test_a.py"), Share: &suite.Share{Parts: 1}})
	a.Task.Spec.Env = map[string]string{"PYTHONPATH": "src:" + site}
	if c := b.run(t, a); c.result.Passed != 1 {
		t.Errorf("%+v\n%+v", c.outcome, c.cases)
	}
}

// siteOf is a directory of the worker with these files.
func siteOf(t *testing.T, files map[string]string) string {
	t.Helper()
	site := t.TempDir()
	for name, text := range files {
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(site, name)), 0o755))
		must.Do(t, os.WriteFile(filepath.Join(site, name), []byte(text), 0o644))
	}
	return site
}
