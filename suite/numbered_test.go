package suite_test

import (
	"slices"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestNumberedCasesRunWhereThereAreMost: device0 is the GPU of one worker, and the processor of another, which begins first.
func TestNumberedCasesRunWhereThereAreMost(t *testing.T) {
	t.Parallel()
	list := func(by labmesh.WorkerID, params []string) suite.List {
		l := suite.List{By: by}
		for _, p := range params {
			l.Cases = append(l.Cases, suite.Case{ID: "f.py::t[" + p + "]", File: "f.py", Name: "t", Params: p, Home: by})
		}
		return l
	}
	for name, c := range map[string]struct {
		cpu, gpu, want []string
		verdict        labmesh.TestVerdict
	}{
		"numbered":     {[]string{"a-device0"}, []string{"a-device0", "a-device1"}, []string{"a-device0", "a-device1"}, labmesh.TestPassed},
		"failed":       {[]string{"device0"}, []string{"device0", "device1"}, []string{"device1"}, labmesh.TestFailed},
		"named":        {[]string{"float16", "cuda:0"}, []string{"float16", "float32", "cuda:0", "cuda:1"}, []string{"cuda:1", "float32"}, labmesh.TestPassed},
		"other types":  {[]string{"float64"}, []string{"float16"}, []string{"float16"}, labmesh.TestPassed},
		"digests":      {[]string{"abc0"}, []string{"abc0", "abc7"}, []string{"abc7"}, labmesh.TestPassed},
		"as many":      {[]string{"dtype0-cpu"}, []string{"dtype0-cpu", "dtype0-cuda"}, []string{"dtype0-cuda"}, labmesh.TestPassed},
		"on one alone": {[]string{"mps-dtype0"}, []string{"cuda-dtype0", "cuda-dtype1"}, []string{"cuda-dtype0", "cuda-dtype1"}, labmesh.TestPassed},
	} {
		for way := range 3 {
			lists, early := []suite.List{list("cpu", c.cpu), list("gpu", c.gpu)}, way == 0
			if way == 2 && c.cpu[0] == c.gpu[0] { // the GPU has collected first
				slices.Reverse(lists)
			}
			q := suite.New(lists[0].Cases, suite.Options{Divisible: true})
			q.SetWorkers([]suite.Worker{{ID: "cpu", Slots: 1, Speed: 1}, {ID: "gpu", Slots: 1, Speed: 1}})
			first, src := q.Opened("cpu", suite.Share{Parts: 1}, start), suite.Source{Task: "t", Attempt: 1, Worker: "cpu"}
			steps := []func(){func() { q.Listed(lists[0]); q.Listed(lists[1]) }, func() {
				for i, p := range c.cpu {
					q.Recorded(first.ID, src, i, []labmesh.TestCase{{File: "f.py", Name: "t", Params: p, Verdict: c.verdict}}, start)
				}
			}}
			if early {
				slices.Reverse(steps)
			}
			steps[0]()
			steps[1]()
			q.Ended(first.ID, src, suite.End{Started: true, OK: true}, start)
			var got []string
			for orders := q.Next(start); len(orders) > 0; orders = q.Next(start) {
				for _, o := range orders {
					there := suite.Source{Task: "u", Attempt: 1, Worker: o.Start.Worker}
					for i, one := range o.Start.Cases {
						got = append(got, one.Params)
						q.Recorded(o.Start.ID, there, i, []labmesh.TestCase{{File: "f.py", Name: "t", Params: one.Params, Verdict: labmesh.TestPassed}}, start)
					}
					if q.Ended(o.Start.ID, there, suite.End{Started: true, OK: true}, start); o.Start.Worker != "gpu" {
						t.Errorf("%s: %+v", name, o.Start)
					}
				}
			}
			slices.Sort(got)
			if n := q.Counts(); !slices.Equal(got, c.want) || !q.Done() || (n.Bad > 0) != c.verdict.Bad() {
				t.Errorf("%s, way %d: the GPU has run %q; %+v", name, way, got, n)
			}
			if id, by := suite.Uneven(lists); name == "numbered" && (id != "f.py::t[a-device0]" || by != "gpu") || (name == "named" || name == "as many") && id != "" {
				t.Errorf("%s: uneven is %q on %q", name, id, by)
			}
		}
	}
}

func TestNumberedNamesAreUnevenInPython(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		file, first, second string
		want                bool
	}{
		{"f.py", "T::test_0", "T::test_1", true}, {"f.py", "test_1", "test_2", true}, {"f.py", "T_0::test", "T_1::test", true},
		{"f.py", "test_int8", "test_int16", false}, {"./pkg", "Test0", "Test1", false},
	} {
		cases := []suite.Case{{ID: c.first, File: c.file, Name: c.first}, {ID: c.second, File: c.file, Name: c.second}}
		if id, _ := suite.Uneven([]suite.List{{Cases: cases[:1]}, {Cases: cases}}); (id == c.first) != c.want {
			t.Errorf("%+v: %q", c, id)
		}
	}
}
