package suite

import (
	"strings"
	"testing"
)

func TestTestsThatPassFilesByASharedDirectoryAreAChain(t *testing.T) {
	t.Parallel()
	const (
		empty = `return factory.mktemp("out")`
		train = `save(train(), out / "model")`
		loads = `path = out / "model"; check(torch.load(path))`
		skips = `if not (out / "model").exists():;     pytest.skip("nothing to do")`
	)
	for _, c := range []struct {
		fixture, first, second string
		want                   bool
	}{
		{empty, "run(out)", skips, true},
		{empty, train, loads, true},
		{empty, "run(out)", `for f in out.glob("*.csv"):;     check(f)`, true},
		{empty, train, `with open(out / "model", "rb") as f:;     check(f)`, true},
		{`with TemporaryDirectory() as d:;     yield Path(d)`, train, loads, true},
		{`d = mkdtemp(); yield d; shutil.rmtree(d)`, train, loads, true},

		{`d = factory.mktemp("out"); fill(d); return d`, train, loads, false},
		{`return Path("data")`, train, loads, false},
		{empty, "pass", skips, false},
		{empty, train, `path = out / "other"; save(1, path); assert path.exists()`, false},
		{empty, train, `with open(out / "model", "wb") as f:;     dump(f)`, false},
		{empty, train, `path = out / "other"; assert not path.exists()`, false},
	} {
		text := "@pytest.fixture(scope='module')\ndef out(factory):; " + c.fixture + "\ndef test_a(out):; " + c.first + "\ndef test_b(out):; " + c.second
		if isChained(t, strings.ReplaceAll(text, "; ", "\n    "), "test_a", "test_b") != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestOtherSharedDirectoriesAreSeen(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`class T(TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = tempfile.mkdtemp()
    def test_a(self):
        train(self.dir)
    def test_b(self):
        if not os.path.exists(os.path.join(self.dir, "model")):
            self.skipTest("nothing to do")`,
		`@pytest.fixture(scope="module")
def out(tmp_path_factory):
    return tmp_path_factory.mktemp("out")
def test_a(out):
    train(out)
def test_b(
    out: Path,  # of the model:
) -> None:
    check(load(out))`,
		`def test_a(n, tmp_path_factory):
    first=tmp_path_factory.getbasetemp()/"first"
    if not first.exists():
        first.write_text(run(n))`,
	} {
		if !isChained(t, text, "test_a[1]", "test_a[2]") {
			t.Error(text)
		}
	}
}
