package run

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// reportOf has n results, whose texts look like the marks between lines.
func reportOf(n int) *Report {
	rep := &Report{ID: "s", Name: resultsOpen, Stopped: resultsClose, Counts: suite.Counts{Total: n}}
	for i := range n {
		name := fmt.Sprintf("test_it[%d]", i)
		run := suite.Run{TestCase: labmesh.TestCase{File: "tests/test_a.py", Name: name, Verdict: labmesh.TestPassed, Seconds: 0.001, Message: resultsApart + resultsClose}}
		rep.Results = append(rep.Results, suite.Result{Case: suite.Case{ID: run.File + "::" + name, File: run.File, Name: name}, Verdict: run.Verdict, Runs: []suite.Run{run}})
	}
	return rep
}

func TestAReportIsPlainJSONForOlderBuilds(t *testing.T) {
	t.Parallel()
	for _, n := range []int{0, 1, resultsInLine, resultsInLine + 1, 3 * resultsInLine} {
		want := reportOf(n)
		data, err := want.Encode()
		must.Do(t, err)
		var byOlder Report
		must.Do(t, json.Unmarshal(data, &byOlder))
		if !reflect.DeepEqual(&byOlder, want) {
			t.Errorf("an older build reads %d of %d results, or others", len(byOlder.Results), n)
		}
		ofOlder, err := json.Marshal(want)
		must.Do(t, err)
		for by, data := range map[string][]byte{"this build": data, "an older one": ofOlder} {
			if got, err := DecodeReport(data); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%d results, written by %s, are read otherwise: %v", n, by, err)
			}
		}
	}
}

func TestADamagedReportIsAnError(t *testing.T) {
	t.Parallel()
	data, err := reportOf(2 * resultsInLine).Encode()
	must.Do(t, err)
	for _, size := range []int{0, len(resultsOpen), len(data) / 2, len(data) - 1} {
		if _, err := DecodeReport(data[:size]); err == nil {
			t.Errorf("%d of %d bytes are a report", size, len(data))
		}
	}
	data[len(resultsOpen)] = 0
	if _, err := DecodeReport(data); err == nil {
		t.Error("a result that is no JSON is passed over")
	}
}

// BenchmarkReportAtTheEnd is what is done with 60,000 results after the last test, in one piece and in lines.
func BenchmarkReportAtTheEnd(b *testing.B) {
	rep := reportOf(60_000)
	for name, encode := range map[string]func() ([]byte, error){"whole": func() ([]byte, error) { return json.Marshal(rep) }, "lines": rep.Encode} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				data, err := encode()
				must.Do(b, err)
				_, err = DecodeReport(data)
				must.Do(b, err)
			}
		})
	}
}
