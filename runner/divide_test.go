package runner_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
	mesh "github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/worker"
)

// divisible are the files of a suite whose tests say that they ran, and of which the first of all waits for a file "on".
func divisible(framework suite.Framework, files, tests int) (tree map[string]string, all []string) {
	tree = map[string]string{"noted.py": `import os, time
def note(name):
    with open("ran", "a") as f:
        f.write(name + "\n")
def wait():
    end = time.monotonic() + 30
    while not os.path.exists("on") and time.monotonic() < end:
        time.sleep(0.002)
`}
	for f := range files {
		text := "import pytest\nfrom noted import note, wait\n@pytest.fixture(scope='module')\ndef one():\n    note('up')\n    yield 1\n    note('down')\n"
		if framework == suite.Unittest {
			text = "import unittest\nfrom noted import note, wait\nclass T(unittest.TestCase):\n    @classmethod\n    def setUpClass(cls): note('up')\n    @classmethod\n    def tearDownClass(cls): note('down')\n"
		}
		file := fmt.Sprintf("test_%d.py", f)
		for i := range tests {
			id := fmt.Sprintf("%s::test_%02d", file, i)
			how := "def test_%02d(one):\n    "
			if framework == suite.Unittest {
				id, how = fmt.Sprintf("%s::T::test_%02d", file, i), "    def test_%02d(self):\n        "
			}
			text += fmt.Sprintf(how, i)
			if f+i == 0 {
				text += "wait(); "
			}
			text += fmt.Sprintf("note(%q)\n", id)
			all = append(all, id)
		}
		tree[file] = text
	}
	return tree, all
}

// ran reads what the tests of an attempt noted.
func ran(t *testing.T, a worker.Attempt) (tests []string, ups int) {
	t.Helper()
	data := must.Get(os.ReadFile(filepath.Join(a.Work(), "ran")))(t)
	open := 0
	for line := range strings.FieldsSeq(string(data)) {
		switch line {
		case "up":
			open++
			ups++
		case "down":
			open--
		default:
			tests = append(tests, line)
		}
		if open < 0 || open > 1 {
			t.Errorf("what is set up for files overlaps:\n%s", data)
		}
	}
	if open != 0 {
		t.Errorf("something was not taken down:\n%s", data)
	}
	return tests, ups
}

// What a chunk gives back while it runs it does not run; all else it does, and what is set up for files
// is taken down when the last test that needs it is over.
func TestReleasedCasesAreLeftToOthers(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		for name, want := range map[string][]int{
			"some":                 {1, 3, 4, 5, 11},
			"the rest of the file": {1, 2},
			"all but one":          {1, 2, 3, 4, 5, 6, 7, 8, 9, 10},
			"all":                  {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11},
		} {
			t.Run(string(framework)+", "+name, func(t *testing.T) {
				t.Parallel()
				tree, all := divisible(framework, 4, 3)
				var released []string
				for _, i := range want {
					released = append(released, all[i])
				}
				giveBack(t, framework, tree, all, released, released)
			})
		}
	}
}

// TestAFileThatIsToGoWholeStaysOnceItHasBegun: its tests may build on one another.
func TestAFileThatIsToGoWholeStaysOnceItHasBegun(t *testing.T) {
	t.Parallel()
	tree, all := divisible(suite.Unittest, 3, 3)
	giveBack(t, suite.Unittest, tree, all, append(slices.Clone(all[1:6]), labmesh.WholeFile(all[0]), labmesh.WholeFile(all[3])), all[3:6])
}

func TestALoopWithItsOwnListLeavesReleasedCasesToOthers(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree, all := divisible(suite.Pytest, 3, 3)
	tree["conftest.py"] = loopOver("list(session.items)")
	released := []string{all[1], all[2], all[5], all[8]}
	giveBack(t, suite.Pytest, tree, all, released, released)
}

func giveBack(t *testing.T, framework suite.Framework, tree map[string]string, all, asked, want []string) {
	t.Helper()
	b := newBed(t)
	a := b.attempt(t, tree, suite.Config{Framework: framework, Cases: all})
	given := make(chan []string, 1)
	a.Divides = func(work worker.Divisible) {
		if work == nil {
			return
		}
		go func() { // while the first test waits
			given <- work.Release(t.Context(), append([]string{"no such", all[0]}, asked...))
			if err := os.WriteFile(filepath.Join(a.Work(), "on"), nil, 0o600); err != nil {
				t.Error(err)
			}
		}()
	}
	c := b.run(t, a)
	if got := <-given; !slices.Equal(got, want) {
		t.Fatalf("gave back %v, want %v", got, want)
	}
	left := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.Contains(want, id) })
	files := map[string]bool{}
	for _, id := range left {
		file, _, _ := strings.Cut(id, "::")
		files[file] = true
		c.want(t, id, labmesh.TestPassed, "")
	}
	if got, ups := ran(t, a); !slices.Equal(got, left) || !slices.Equal(c.order, left) || ups != len(files) {
		t.Errorf("ran %v\nrecorded %v\nwant %v; of %d files, want %d", got, c.order, left, ups, len(files))
	}
	if !c.outcome.OK || !strings.Contains(string(c.outcome.Result), fmt.Sprintf(`"released":%d,"not_run":[]`, len(want))) {
		t.Errorf("%+v", c.outcome)
	}
}

// A chunk that knows the whole suite runs more of it than it had, also where that is asked for while its last test runs. What is
// set up for the session is so once.
func TestChunkTakesOnCases(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		t.Run(string(framework), func(t *testing.T) {
			t.Parallel()
			b := newBed(t)
			tree, all := divisible(framework, 4, 3)
			tree["conftest.py"] = "import pytest\nfrom noted import note\n@pytest.fixture(scope='session', autouse=True)\ndef whole():\n    note('session')\n    yield\n    note('session')\n"
			alone := suite.Share{Part: int(crc32.ChecksumIEEE([]byte(all[0])) % (1 << 30)), Parts: 1 << 30}
			a := b.attempt(t, tree, suite.Config{Framework: framework, Share: &alone})
			want := []string{all[1], all[4], all[5], "test_0.py::no_such"}
			got := make(chan []string, 1)
			a.Divides = func(work worker.Divisible) {
				if work == nil {
					return
				}
				go func() { // while the first test waits
					got <- work.Extend(t.Context(), append(want, all[1]), false)
					if next := work.Extend(t.Context(), []string{all[0], all[5], all[7]}, true); !slices.Equal(next, []string{all[5], all[7]}) {
						t.Errorf("%v come next", next)
					}
					if err := os.WriteFile(filepath.Join(a.Work(), "on"), nil, 0o600); err != nil {
						t.Error(err)
					}
				}()
			}
			c := b.run(t, a)
			if taken := <-got; !slices.Equal(taken, want) {
				t.Fatalf("took %v, want %v", taken, want)
			}
			c.want(t, "test_0.py::no_such", labmesh.TestError, "there is no such test here now")
			order, _ := ran(t, a)
			if framework == suite.Pytest {
				if len(order) != 7 || order[0] != "session" || order[6] != "session" {
					t.Fatalf("ran %v", order)
				}
				order = order[1:6]
			}
			if !slices.Equal(order, []string{all[0], all[5], all[7], all[1], all[4]}) {
				t.Errorf("ran %v", order)
			}
		})
	}
}

// Whenever it is asked, and in whatever order: a chunk runs exactly what it had, without what it agreed to give back, and
// with what it agreed to take on.
func TestEachCaseIsRunWhereItWasAgreed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		_, all := divisible(framework, 1, 1)
		half := mesh.Share{Part: int(crc32.ChecksumIEEE([]byte(all[0])) % 2), Parts: 2} // the one with the first test
		for _, share := range []*suite.Share{nil, {Part: half.Part, Parts: half.Parts}} {
			t.Run(fmt.Sprintf("%s, share %v", framework, share != nil), func(t *testing.T) {
				t.Parallel()
				b := newBed(t)
				tree, all := divisible(framework, 10, 40)
				conf := suite.Config{Framework: framework, Cases: all}
				mine := map[string]bool{}
				for _, id := range all {
					mine[id] = share == nil || half.Holds(id)
				}
				if share != nil {
					conf.Cases, conf.Share = nil, share
				}
				a := b.attempt(t, tree, conf)
				given, taken := 0, 0
				var over atomic.Bool
				done := make(chan struct{})
				a.Divides = func(work worker.Divisible) {
					if work == nil {
						over.Store(true)
						return
					}
					go func() {
						defer close(done)
						ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
						defer cancel()
						on := false
						for i, n := 0, 0; !over.Load() && ctx.Err() == nil; i, n = (i+7)%len(all), n+1 {
							once, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
							some := all[i:min(i+2, len(all))]
							if n%3 == 2 {
								for _, id := range work.Extend(once, some, n%2 == 0) {
									if !mine[id] {
										mine[id] = true
										taken++
									}
								}
							} else {
								for _, id := range work.Release(once, some) {
									mine[id] = false
									given++
								}
							}
							cancel()
							if given > 0 && !on { // the first test waits for it
								on = os.WriteFile(filepath.Join(a.Work(), "on"), nil, 0o600) == nil
							}
						}
					}()
				}
				b.run(t, a)
				<-done
				got, _ := ran(t, a)
				if given == 0 || (taken > 0) != (share != nil) {
					t.Errorf("%d were given back and %d taken on", given, taken)
				}
				want := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return !mine[id] })
				slices.Sort(got)
				slices.Sort(want)
				if !slices.Equal(got, want) {
					t.Errorf("%d ran, want %d:\n%v\n%v", len(got), len(want), got, want)
				}
			})
		}
	}
}

// A chunk that knows a suite that took long to collect waits for more of it, as the next would have to collect it again,
// until it hears that there will be none. That is no test's time.
func TestChunkWaitsForMore(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		t.Run(string(framework), func(t *testing.T) {
			t.Parallel()
			b := newBed(t)
			tree := map[string]string{"test_a.py": "import time, unittest\ntime.sleep(6)\nclass T(unittest.TestCase):\n" + methods(3)}
			all := ids("test_a.py::T::test_0 test_a.py::T::test_1 test_a.py::T::test_2")
			alone := suite.Share{Part: int(crc32.ChecksumIEEE([]byte(all[0])) % (1 << 30)), Parts: 1 << 30}
			a := b.attempt(t, tree, suite.Config{Framework: framework, Share: &alone, CaseTimeout: 1})
			got := make(chan []string, 1)
			var over time.Time
			flushed := false
			a.Flush = func() { flushed = true }
			a.Divides = func(work worker.Divisible) {
				if work == nil {
					return
				}
				go func() {
					taken := work.Extend(t.Context(), all[1:2], false) // once it has collected
					time.Sleep(1500 * time.Millisecond)                // longer than a test may take
					if framework == suite.Pytest && len(work.Release(t.Context(), []string{labmesh.WaitsAfter + all[1]})) != 1 {
						t.Error("it does not say that it waits")
					}
					taken = append(taken, work.Extend(t.Context(), all[2:], false)...)
					time.Sleep(100 * time.Millisecond)
					over = time.Now()
					got <- append(taken, work.Release(t.Context(), []string{labmesh.NothingMore})...)
				}()
			}
			c := b.run(t, a)
			if took := <-got; !slices.Equal(took, all[1:]) || !slices.Equal(c.order, all) || c.result.Passed != 3 {
				t.Errorf("it took on %v and ran %v: %s", took, c.order, c.verdicts())
			}
			if !flushed {
				t.Error("its verdicts waited for others while it waited for more")
			}
			if late := time.Since(over); late > time.Second {
				t.Errorf("it ended %s after it had heard that there is nothing more", late)
			}
			for id, tc := range c.cases {
				if tc.Seconds > 0.5 {
					t.Errorf("%s is said to have taken %g s", id, tc.Seconds)
				}
			}
		})
	}
}

// To share out 50,000 tests takes seconds, however soon they were collected.
func TestChunkWaitsLongerForMoreOfALargeSuite(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const many = "import unittest\nclass T(unittest.TestCase): pass\nfor i in range(50000): setattr(T, 'test_%05d' % i, lambda self: None)\n"
	want := ids("test_a.py::T::test_00000 test_a.py::T::test_00001")
	a := b.attempt(t, map[string]string{"test_a.py": many}, suite.Config{Framework: suite.Unittest, Share: (*suite.Share)(&mesh.Nothing)})
	a.Divides = func(work worker.Divisible) {
		if work == nil {
			return
		}
		go func() {
			for len(work.Extend(t.Context(), want[:1], false)) == 0 && t.Context().Err() == nil { // it still collects
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(4 * time.Second) // twice what it waits for more of a small suite
			work.Extend(t.Context(), want[1:], false)
			work.Release(t.Context(), []string{labmesh.NothingMore})
		}()
	}
	if c := b.run(t, a); !slices.Equal(c.order, want) {
		t.Errorf("it ran %v, want %v", c.order, want)
	}
}
