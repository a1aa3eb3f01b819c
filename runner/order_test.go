package runner_test

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

const lists = `import copy, glob, inspect, os, pathlib, pickle, posix, shutil, unittest
from os import listdir

class Keeps:
    ls = os.listdir

SEEN = [os.listdir("data"), [os.fsdecode(name) for name in listdir(path=b"data")], Keeps().ls(os.path.abspath("data")), next(os.walk("data"))[2],
        [p.name for p in pathlib.Path("data").iterdir()], [p.name for p in pathlib.Path("data").glob("*")], [p.name for p in pathlib.Path().rglob("?.txt")],
        [os.path.basename(p) for p in glob.glob("data/*")]]
OUTSIDE = os.listdir("/")
WAS = inspect.isbuiltin(listdir), os.scandir in os.supports_fd or posix.scandir not in os.supports_fd

class Case(unittest.TestCase):
    def test_order(self):
        for seen in SEEN:
            self.assertEqual("".join(name[0] for name in seen), "fadbcegh")
        self.assertEqual(OUTSIDE, sorted(OUTSIDE))
    def test_else(self):
        self.assertEqual(WAS[0], inspect.isbuiltin(posix.listdir))
        self.assertTrue(WAS[1])
        self.assertTrue(os.listdir is listdir is posix.listdir)
        self.assertEqual(pickle.loads(pickle.dumps(copy.deepcopy(Keeps.ls)))("data"), posix.listdir("data"))
        self.assertEqual(Keeps.ls("data"), posix.listdir("data"))
        self.assertNotIn("MESH_TEST_ORDER", os.environ)
`

// TestDirectoriesAreListedAsAtHome, and what is not known of there by name: tests that are made of files are often numbered.
func TestDirectoriesAreListedAsAtHome(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree, order := map[string]string{"test_a.py": lists}, ""
	for _, name := range "hgfedcba" {
		tree["data/"+string(name)+".txt"] = ""
	}
	for _, name := range "fxad" {
		order += fmt.Sprintf("%06x", crc32.ChecksumIEEE([]byte("data/"+string(name)+".txt"))&0xffffff)
	}
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		b := newBed(t)
		a := b.attempt(t, tree, suite.Config{Framework: f, Share: &suite.Share{Parts: 1}})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_ORDER": order}
		c := b.run(t, a)
		c.want(t, "test_a.py::Case::test_order", labmesh.TestPassed, "")
		c.want(t, "test_a.py::Case::test_else", labmesh.TestPassed, "")
	}
}

// TestShuffledTestsKeepTheirPlaces where their names change: else another would run for the one that fails.
func TestShuffledTestsKeepTheirPlaces(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"conftest.py": "import random\ndef pytest_collection_modifyitems(items): random.shuffle(items)\n", "test_a.py": `import time, pytest
@pytest.mark.parametrize("n", range(20), ids=lambda n: "%c-%f" % (ord("a") + n, time.time()))
def test_v(n): assert 0, "<%c>" % (ord("a") + n)
`}
	var all []string
	for _, l := range b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Collect: true})).collected {
		all = append(all, l.ID)
	}
	c := b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Cases: all[:10], Places: labmesh.PlacesOf(all[:10], all)}))
	for _, id := range all[:10] {
		_, params, _ := strings.Cut(id, "[")
		c.want(t, id, labmesh.TestFailed, "<"+params[:1]+">")
	}
}

// TestPluginsThatShuffleHaveOneSeed in a run of a suite, unless they were given one, and a failure names it.
func TestPluginsThatShuffleHaveOneSeed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": "def test_a(): assert 0\n", "conftest.py": `def pytest_addoption(parser):
    parser.addoption("--seed", dest="randomly_seed", default="default", type=lambda word: word if word == "default" else int(word))
`}
	for args, seed := range map[string]uint32{"": crc32.ChecksumIEEE([]byte("s")), "--seed=7": 7} {
		c := b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Args: ids(args), Cases: ids("test_a.py::test_a")}))
		c.want(t, "test_a.py::test_a", labmesh.TestFailed, fmt.Sprintf("--randomly-seed=%d ", seed))
	}
}

// TestASetOfParametersHasOneOrder, though paths and addresses are others in each interpreter.
func TestASetOfParametersHasOneOrder(t *testing.T) {
	t.Parallel()
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": `import pathlib, pytest
class Thing:
    def __init__(self, name): self.name = name
@pytest.mark.parametrize("p", {pathlib.Path(name).resolve() for name in "84269173"} | {Thing("0"), Thing("5")})
def test_p(p, request): assert request.node.name == "test_p[p%d]" % "0512346789".index(p.name)
`}, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}})
	if c.result.Passed != 10 {
		t.Error(c.verdicts())
	}
}

// TestABucketTurnsRandomOrderOn, so a failure names its seed then too.
func TestABucketTurnsRandomOrderOn(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "def test_a(): assert 0\n", "conftest.py": `def pytest_addoption(parser):
    parser.addoption("--seed", dest="random_order_seed", default="default:1")
    parser.addoption("--bucket", dest="random_order_bucket", default="default:module")
`}
	said := fmt.Sprintf("--random-order-seed=%d ", crc32.ChecksumIEEE([]byte("s")))
	for args, want := range map[string]bool{"": false, "--bucket=class": true} {
		c := runChunk(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Args: ids(args), Cases: ids("test_a.py::test_a")})
		if got := c.cases["test_a.py::test_a"].Message; strings.Contains(got, said) != want {
			t.Errorf("with %q: %s", args, got)
		}
	}
}
