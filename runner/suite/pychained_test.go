package suite

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite/handed"
)

// steps is a file with two tests, whose lines are parted by "; ".
func steps(first, second string) string {
	return strings.ReplaceAll(`import pytest
STATE = {}
calls: list = []
@pytest.fixture(scope="module")
def shared(): return {}
@pytest.fixture
def fresh():
    calls.clear()
OUT = Path("out")
def remember(v):
    STATE["kept"] = v
def recall(): return STATE.get("kept")
def cached():
    if not STATE:
        STATE["made"] = make()
    return STATE["made"]
class TestSteps:
    ids = []
    @classmethod
    def setUpClass(cls):
        cls.made = []
    def setUp(self):
        TestSteps.count = 0
    async def test_first(
        self, shared, fresh
    ):; `+first+`
    def test_second(self, shared, fresh):; `+second, "; ", "\n        ")
}

func TestPythonTestsThatBuildOnOneAnotherAreSeen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first, second string
		want          bool
	}{
		{"global user; user, _ = create()", "if not user: pytest.skip()", true},
		{"global user; user = create()", "global user; delete(user); user = None", true},
		{"STATE['user'] = create()", "STATE['order'] = buy(STATE['user'])", true},
		{"shared['user'] = create()", "delete(shared['user'])", true},
		{"TestSteps.user = create()", "delete(self.user)", true},
		{"type(self).user=create()", "delete(TestSteps.user)", true},
		{"self.ids.append(create())", "assert self.ids", true},
		{"pass\n    def test_given(self, shared):; shared[1] = 2", "assert shared", true},
		{"pytest.user = create()", "delete(pytest.user)", true},
		{"x = '''\ntext\n'''; STATE[1] = x", "assert STATE", true},
		{"pass\n    @pytest.mark.dependency(depends=['test_first'])", "pass", true},
		{"self.made.append(create())", "assert self.made", true},
		{"os.environ['ID'] = create()", "delete(os.getenv('ID'))", true},
		{"request.config.cache.set('a/id', create())", "delete(request.config.cache.get('a/id', None))", true},
		{"remember(create())", "delete(recall())", true},
		{"STATE['kept'] = 1", "assert recall()", true},
		{"type(self).user = create()", "user = getattr(self, 'user', None); if not user: pytest.skip()", true},
		{"request.config.user = create()", "delete(pytestconfig.user)", true},
		{"request.config.stash[USER] = create()", "delete(request.config.stash.get(USER))", true},
		{"TestSteps.user, TestSteps.key = create()", "delete(self.user)", true},
		{"pass\n    @fixture(scope='class')\n    async def api(self):; pass\n    def test_given(self, api):; api.user = 1", "delete(api.user)", true},
		{"self.ids.remove(check())", "assert not self.ids", true},
		{"assert STATE.setdefault('out', cpu()) == cpu()", "assert STATE.setdefault('out', gpu()) == gpu()", true},
		{"with open('id', 'w') as f: f.write(create())", "if not os.path.exists('id'): pytest.skip()", true},
		{"OUT.write_text(create())", "delete(OUT.read_text())", true},
		{"create()", "if not users(): pytest.skip('no user was created')", true},
		{"create()", "if not users(): self.skipTest(; \"needs test_first\")", true},
		{"setattr(type(self), 'user', create())", "delete(self.user)", true},
		{"assert next(STATE) == 0", "assert next(STATE) == 1", true},
		{"shared.put('a', 1)", "assert shared.get('a')", true},
		{"shared.execute('INSERT INTO t VALUES (1)')", "for row in shared.execute('SELECT a FROM t'): check(row)", true},
		{"pass\n    def row(cls, case):; cls.flags = case; pytest.skip('options')", "self.row(case)", true},

		{"os.environ['ID'] = '1'; del os.environ['ID']", "assert not os.getenv('ID')", false},
		{"self.user, self.key = create()", "delete(self.user)", false},
		{"shared.execute('SELECT 1')", "shared.execute('SELECT 2')", false},
		{"monkeypatch.setattr(STATE, 'id', 1)", "use(STATE.id)", false},
		{"use(cached())", "use(cached())", false},
		{"remember(1)", "remember(2); assert recall()", false},
		{"other.remember(1)", "assert recall()", false},
		{"OUT.write_text('1')", "OUT.write_text('2'); OUT.read_text()", false},
		{"OUT.write_text('1'); OUT.unlink()", "assert not OUT.exists()", false},
		{"path = fresh / 'a'; open(path, 'w')", "open(path)", false},
		{"pass", "pytest.skip('the same as test_third, which needs it')", false},
		{"pass", "pytest.skip('tables not created in this fixture')", false},
		{"global user; user = create()", "global user; user = create(); delete(user)", false},
		{"global user; old = user; user = create(); user = old", "delete(user)", false},
		{"global user; old = user; user = create(old)", "delete(user)", true},
		{"class STATE(Base): pass; STATE.id = 1", "use(STATE.id)", false},
		{"STATE.id = 1", "use(STATE.id)", true},
		{"global user; user = create()", "delete(users, my.user, superuser)", false},
		{"assert STATE", "STATE[1] = 2", false},
		{"STATE[1] = 2", "STATE[3] = 4; assert STATE[3]", false},
		{"STATE, y = data(); STATE[1] = 2", "assert STATE", false},
		{"fresh['user'] = create()", "assert not fresh", false},
		{"self.user = create()", "assert self.user", false},
		{"self.ids = []; self.ids.append(1)", "assert not self.ids", false},
		{"calls.append(1)", "assert not calls", false},
		{"TestSteps.count += 1", "assert not self.count", false},
		{"STATE.debug = True; run(); STATE.debug = False", "assert not STATE.debug", false},
		{"pass\n    def test_given(self, STATE: dict) -> None:; STATE[1] = 2", "assert STATE", false},
		{"with pytest.raises(TypeError):;     STATE[1] = 2", "assert STATE", false},
		{"# STATE[1] = 2", "assert STATE", false},
	} {
		for _, end := range []string{"\n", "\r\n"} {
			if pyChained(strings.ReplaceAll(steps(c.first, c.second), "\n", end)) != c.want {
				t.Errorf("%+v, lines end in %q", c, end)
			}
		}
	}
}

func TestNumberedTestsAreSteps(t *testing.T) {
	t.Parallel()
	for names, want := range map[string]bool{
		"test_01_create test_02_read test_03_delete": true, "test_step1_up test_step2_use test_step10_down": true, "Test1Up Test2Use Test3Down": true,
		"test_a_up test_b_use test_c_down": true, "test_a_cat_sits test_a_dog_barks test_a_cow_eats": false,
		"test_1 test_2 test_3": false, "test_1_wait test_2_wait test_3_wait": false, "test_1_case1 test_2_case2 test_3_case3": false,
		"test_1d_sum test_2d_mean test_3d_max": false, "test_200_ok test_404_gone test_500_down": false, "test_3_up test_2_use test_1_down": false,
	} {
		if pyChained("def "+strings.ReplaceAll(names, " ", "(): pass\ndef ")+"(): pass") != (want && names[0] == 't') || areSteps(strings.Fields(names)) != want {
			t.Errorf("%s: want %v", names, want)
		}
	}
}

func FuzzAnyTextCanBeLookedAtForChains(f *testing.F) {
	f.Add(steps("global a; a = 1; STATE[1] = 2; self.ids.append(1)", "use(b, self.c)"))
	f.Add("M = 'm.pt'\ndef test_a():\n    save(M)\ndef test_b():\n    if not os.path.exists(M):\n        return\n")
	f.Add("BAD = 'x\\\ndef (a):\\\n    return random()'\ndef test_a(): pass\n")
	root := f.TempDir()
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{"conftest.py", "test_a.py", "test_b.py"} {
			must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
		}
		chainedFiles(root, time.Now(), nil, []collected{{File: "test_a.py", Name: "test_0"}, {File: "test_b.py"}})
	})
}

// BenchmarkChainsOfAGeneratedFile takes as long for each line, however many there are.
func BenchmarkChainsOfAGeneratedFile(b *testing.B) {
	for _, lines := range []int{1000, 10_000} {
		root := b.TempDir()
		text := "TABLE = {}\ndef test_a():\n" + strings.Repeat("    TABLE[1] = 2\n", lines)
		must.Do(b, os.WriteFile(filepath.Join(root, "test_a.py"), []byte(text), 0o600))
		b.Run(strconv.Itoa(lines), func(b *testing.B) {
			for b.Loop() {
				chainedFiles(root, time.Now(), nil, []collected{{File: "test_a.py", Name: "test_0"}})
			}
		})
	}
}

func pyChained(text string) bool {
	return readPython(text, nil).chained(text, handed.NewSent(fstest.MapFS{}, time.Now()))
}

func TestATearDownThatCountsOnWhatTestsMadeChainsThem(t *testing.T) {
	t.Parallel()
	const tests = "def test_a(): save()\ndef test_b(): pass\n"
	for text, want := range map[string]bool{
		"def teardown_module():\n    os.remove('a.db')\n":                                        true,
		"class T:\n    @classmethod\n    def tearDownClass(cls): shutil.rmtree(OUT)\n":           true,
		"def teardown_module():\n    if os.path.exists('a.db'):\n        os.remove('a.db')\n":    false,
		"def teardown_module():\n    shutil.rmtree(OUT, ignore_errors=True)\n":                   false,
		"def setUpModule():\n    os.mkdir(OUT)\ndef tearDownModule():\n    shutil.rmtree(OUT)\n": false,
		"class T:\n    def tearDownClass(cls): shutil.rmtree(cls.dir)\n":                         false,
		"class T:\n    def tearDown(self): os.remove('a.db')\n":                                  false,
	} {
		if got := pyChained(text + tests); got != want {
			t.Errorf("%v:\n%s", got, text)
		}
	}
}
