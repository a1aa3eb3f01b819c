package suite_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// partRecords reads lines of a name, a verdict and a reason.
func partRecords(framework, text string) (records []labmesh.TestCase) {
	for line := range strings.SplitSeq(text, "; ") {
		words := strings.SplitN(line+" ", " ", 3)
		records = append(records, labmesh.TestCase{Framework: framework, File: "f", Name: words[0], Verdict: labmesh.TestVerdict(words[1]), Message: words[2]})
	}
	return records
}

// TestWhatWasDoneInPartRunsWhereItMayDoMore, and keeps what it has done. So it does when another node takes the suite up.
func TestWhatWasDoneInPartRunsWhereItMayDoMore(t *testing.T) {
	t.Parallel()
	const half = "T/a passed; T/b skipped no GPU; T passed"
	for name, c := range map[string]struct {
		framework, cpu, gpu, want string
		one                       suite.Case
		imports                   []string
	}{
		"it fails there":      {cpu: half, gpu: "T/a passed; T/b failed; T failed", want: "T failed; T/a passed; T/b failed"},
		"each has its part":   {cpu: half, gpu: "T/a skipped; T/b passed; T passed", want: "T passed; T/a passed; T/b passed"},
		"all is skipped":      {cpu: half, gpu: "T skipped", want: "T passed; T/a passed; T/b skipped"},
		"it skips again":      {cpu: half, gpu: half, want: "T passed; T/a passed; T/b skipped"},
		"by its name":         {cpu: "T/cuda skipped; T passed", gpu: "T/cuda passed; T passed", want: "T passed; T/cuda passed"},
		"a program":           {cpu: "T/a skipped no zstd here; T passed", gpu: "T/a passed; T passed", want: "T passed; T/a passed"},
		"another reason":      {cpu: "T/a skipped not written yet; T passed", want: "T passed; T/a skipped"},
		"it has failed":       {cpu: "T/a skipped no GPU; T failed", want: "T failed; T/a skipped"},
		"in a chain":          {cpu: half, one: suite.Case{Signs: suite.Signs{Chained: true}}, want: "T passed; T/a passed; T/b skipped"},
		"pytest.xfail":        {framework: "pytest", cpu: "T xfailed needs CUDA", gpu: "T failed", want: "T failed"},
		"a known fault":       {framework: "pytest", cpu: "T xfailed rounds wrongly", want: "T xfailed"},
		"a mark on both":      {framework: "pytest", cpu: "T xfailed wrong on the GPU", one: suite.Case{Excused: true}, want: "T xfailed"},
		"that a module meets": {framework: "pytest", cpu: "T xfailed later\nModuleNotFoundError: No module named 'zstd.c'", gpu: "T failed", one: suite.Case{Excused: true}, want: "T failed"},
		"which nobody has":    {framework: "pytest", cpu: "T xfailed later\nModuleNotFoundError: No module named 'lz4'", one: suite.Case{Excused: true}, want: "T xfailed"},
		"more imports":        {framework: "pytest", cpu: "T xfailed no backend", gpu: "T failed", imports: []string{"zstd"}, want: "T failed"},
		"for a decorator":     {framework: "unittest", cpu: "T xfailed no backend", imports: []string{"zstd"}, want: "T xfailed"},
	} {
		for _, resumed := range []bool{false, true} {
			c.one.ID, c.one.File, c.one.Name = "f::T", "f", "T"
			q, framework := suite.New([]suite.Case{c.one}, suite.Options{}), cmp.Or(c.framework, "go")
			cpu, gpu := suite.Worker{ID: "cpu", Slots: 1, Traits: []string{"linux"}}, suite.Worker{ID: "gpu", Slots: 1, Traits: []string{"linux", "cuda"}}
			run := func(by labmesh.WorkerID, text string) {
				src := suite.Source{Task: labmesh.TaskID(by), Attempt: 1, Worker: by}
				if resumed {
					q.Resumed(src, partRecords(framework, text), false, start)
					return
				}
				chunk := hand(t, q, start)
				q.Recorded(chunk.ID, src, 0, partRecords(framework, text), start)
				if q.Ended(chunk.ID, src, suite.End{Started: true, OK: true}, start); chunk.Worker != by {
					t.Errorf("%s: %s has it", name, chunk.Worker)
				}
			}
			q.SetWorkers([]suite.Worker{cpu})
			run("cpu", c.cpu)
			q.SetWorkers([]suite.Worker{cpu, gpu})
			q.Listed(suite.List{By: "cpu", Cases: []suite.Case{c.one}, Has: []string{"go"}})
			if q.Listed(suite.List{By: "gpu", Cases: []suite.Case{c.one}, Has: []string{"go", "zstd"}, Imports: c.imports}); c.gpu != "" {
				run("gpu", c.gpu)
			}
			orders := q.Next(start)
			results, _ := q.Final()
			var got []string
			for _, r := range results {
				for _, run := range r.Runs {
					got = append(got, fmt.Sprint(r.Case.Name, " ", run.Verdict))
				}
			}
			if strings.Join(got, "; ") != c.want || len(orders) > 0 || !q.Done() {
				t.Errorf("%s, taken up %v: %q, and orders %+v", name, resumed, got, orders)
			}
		}
	}
}
