package suite_test

import (
	"encoding/xml"
	"io"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

// FuzzJUnit: whatever a test says, the file is valid XML and tells of each case once.
func FuzzJUnit(f *testing.F) {
	f.Add("tests/test_a.py", "T::test_b", "x-\x00", "assert 1 == \xff\x1b[31m]]>", uint8(0))
	f.Add("", "", "", "", uint8(5))
	f.Fuzz(func(t *testing.T, file, name, params, message string, n uint8) {
		verdicts := []labmesh.TestVerdict{"failed", "passed", "error", "skipped", "crashed", "timeout", "xfailed", "xpassed", ""}
		v := verdicts[int(n)%len(verdicts)]
		c := suite.Case{ID: name, File: file, Name: name, Params: params, Quarantined: n > 128}
		run := func(v labmesh.TestVerdict) suite.Run {
			return suite.Run{TestCase: labmesh.TestCase{Verdict: v, Message: message, Seconds: -1}, Source: suite.Source{Task: labmesh.TaskID(name), Worker: labmesh.WorkerID(message)}}
		}
		res := suite.Result{Case: c, Verdict: v}
		if v != "" {
			res.Runs = []suite.Run{run("failed"), run(v)}
		}
		var b strings.Builder
		r := suite.Report{Name: name, Started: start, Results: []suite.Result{res}, Errors: []suite.CollectError{{File: file, Message: message}}}
		must.Do(t, r.WriteJUnit(&b))
		cases, bad := 0, 0
		for d := xml.NewDecoder(strings.NewReader(b.String())); ; {
			tok, err := d.Token()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatalf("it is no XML: %v\n%s", err, b.String())
			}
			if s, ok := tok.(xml.StartElement); ok {
				switch s.Name.Local {
				case "testcase":
					cases++
				case "failure", "error", "skipped":
					bad++
				}
			}
		}
		if want := 2; cases != want || bad < 1 {
			t.Fatalf("%d cases, %d of them bad", cases, bad)
		}
	})
}

// TestPropertiesAreInTheReportAndNotInTheReason, also where another node has taken the suite up.
func TestPropertiesAreInTheReportAndNotInTheReason(t *testing.T) {
	t.Parallel()
	one, src := record("a", labmesh.TestSkipped), suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
	one.Message = "not today" + junit.Appendix([]junit.Property{{Name: "key", Value: "X<1"}})
	for _, resumed := range []bool{false, true} {
		q := suite.New(casesOf("a"), suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		if resumed {
			q.Resumed(src, []labmesh.TestCase{one}, false, start)
		} else {
			q.Recorded(hand(t, q, start).ID, src, 0, []labmesh.TestCase{one}, start)
		}
		var b strings.Builder
		must.Do(t, suite.Report{Results: q.Results()}.WriteJUnit(&b))
		if text := b.String(); !strings.Contains(text, `<property name="key" value="X&lt;1">`) || !strings.Contains(text, ">not today</skipped>") {
			t.Errorf("resumed %v: %s", resumed, text)
		}
	}
}
