package suite_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// Each job of a build server collects the suite anew, at another time.
func TestEachTestIsInOnePartWhateverItsParametersAreCalled(t *testing.T) {
	t.Parallel()
	const tests, parts = 1000, 4
	var sizes [parts]int
	for n := range tests {
		in := 0
		for part := range parts {
			c := suite.Case{File: "f.py", Name: fmt.Sprint("test_", n), Params: fmt.Sprint(n % 2 * (1_700_000_000 + part))}
			if c.ID = c.File + "::" + c.Name + "[" + c.Params + "]"; (suite.Shards{Part: part + 1, Parts: parts}).Has(c, "") {
				in++
				sizes[part]++
			}
		}
		if in != 1 {
			t.Fatalf("test %d is in %d parts", n, in)
		}
	}
	for _, size := range sizes {
		if size > tests/parts*12/10 {
			t.Errorf("the parts have %v tests", sizes)
		}
	}
}

func TestShardsHaveAllBetweenThem(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 9).Draw(t, "parts")
		var list []string
		for i := range rapid.IntRange(0, 200).Draw(t, "files") {
			list = append(list, fmt.Sprint("f", i))
		}
		seen := map[string]int{}
		for i := 1; i <= n; i++ {
			s := must.Get(suite.ParseShards(fmt.Sprintf("%d/%d", i, n)))(t)
			mine := s.Deal(list)
			if len(mine) > len(list)/n+1 {
				t.Fatalf("part %d of %d has %d of %d", i, n, len(mine), len(list))
			}
			for _, file := range mine {
				seen[file]++
			}
		}
		for _, file := range list {
			if seen[file] != 1 {
				t.Fatalf("%s is in %d parts", file, seen[file])
			}
		}
	})
	for _, s := range []string{"0", "-1", "3/2", "1/0", "x", "1/x", "/"} {
		if _, err := suite.ParseShards(s); err == nil {
			t.Errorf("%q was taken", s)
		}
	}
	if s, err := suite.ParseShards("8"); err != nil || s.Parallel != 8 || s.Part != 0 {
		t.Errorf("8 is %+v, %v", s, err)
	}
}

// TestWhatBelongsTogetherIsInOneChunkAndOneShard, however long it is.
func TestWhatBelongsTogetherIsInOneChunkAndOneShard(t *testing.T) {
	t.Parallel()
	var list []suite.Case
	for i := range 60 {
		name := fmt.Sprintf("C%d::t%d", i%7, i)
		list = append(list, suite.Case{ID: "f.py::" + name, File: "f.py", Name: name, Seconds: float64(i%5) / 10})
	}
	class := func(c suite.Case) string { return strings.Split(c.Name, "::")[0] }
	q := suite.New(list, suite.Options{Together: suite.Class})
	q.SetWorkers([]suite.Worker{{ID: "a", Slots: 2, Speed: 1}, {ID: "b", Slots: 2, Speed: 0.5}})
	at, now := map[string]suite.ChunkID{}, start
	for !q.Done() {
		for _, o := range q.Next(now) {
			c := o.Start
			src := suite.Source{Task: labmesh.TaskID(fmt.Sprint(c.ID)), Attempt: 1, Worker: c.Worker}
			q.Started(c.ID, now)
			for i, one := range c.Cases {
				if was, known := at[class(one)]; known && was != c.ID {
					t.Errorf("%s is in chunks %d and %d", class(one), was, c.ID)
				}
				at[class(one)] = c.ID
				q.Recorded(c.ID, src, i, []labmesh.TestCase{{File: one.File, Name: one.Name, Verdict: labmesh.TestPassed, Seconds: one.Seconds}}, now)
			}
			q.Ended(c.ID, src, suite.End{OK: true, Started: true}, now)
		}
		now = now.Add(time.Second)
	}
	if n := q.Counts().Passed; n != len(list) {
		t.Errorf("%d passed", n)
	}
	seen := map[string]int{}
	for part := 1; part <= 3; part++ {
		of := map[string]bool{}
		for _, c := range list {
			if (suite.Shards{Part: part, Parts: 3}).Has(c, suite.Class) {
				of[class(c)] = true
			}
		}
		for name := range of {
			seen[name]++
		}
	}
	for name, n := range seen {
		if n != 1 {
			t.Errorf("%s is in %d parts", name, n)
		}
	}
}
