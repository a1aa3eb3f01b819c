package run

import (
	"bytes"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh/suite"
)

// A report is plain JSON, whose results come first, in lines of resultsInLine. So all processors can write and read them: of a large suite
// that takes a second each, while nothing else runs.
const (
	resultsInLine = 1000
	resultsOpen   = "{\"Results\":[\n"
	resultsApart  = ",\n"
	resultsClose  = "\n],"
)

// Encode is the report as JSON.
func (r *Report) Encode() ([]byte, error) {
	if len(r.Results) <= resultsInLine {
		return json.Marshal(r)
	}
	rest, err := json.Marshal(struct {
		*Report
		Results []suite.Result `json:",omitempty"`
	}{Report: r})
	if err != nil {
		return nil, err
	}
	lines, err := eachAtOnce(slices.Collect(slices.Chunk(r.Results, resultsInLine)), func(some []suite.Result) ([]byte, error) {
		list, err := json.Marshal(some)
		if err != nil {
			return nil, err
		}
		return list[1 : len(list)-1], nil
	})
	return slices.Concat([]byte(resultsOpen), bytes.Join(lines, []byte(resultsApart)), []byte(resultsClose), rest[1:]), err
}

// DecodeReport reads what [Report.Encode] has written, or any other JSON of a report.
func DecodeReport(data []byte) (*Report, error) {
	r := new(Report)
	inLines, opens := bytes.CutPrefix(data, []byte(resultsOpen))
	lines, rest, closes := bytes.Cut(inLines, []byte(resultsClose))
	if !opens || !closes {
		return r, json.Unmarshal(data, r)
	}
	parts, err := eachAtOnce(bytes.Split(lines, []byte(resultsApart)), func(line []byte) (some []suite.Result, err error) {
		err = json.Unmarshal(fmt.Appendf(nil, "[%s]", line), &some)
		return some, err
	})
	if err != nil {
		return nil, err
	}
	r.Results = slices.Concat(parts...)
	return r, json.Unmarshal(fmt.Appendf(nil, "{%s", rest), r)
}

// eachAtOnce is what f makes of each part, by all processors.
func eachAtOnce[From, To any](parts []From, f func(From) (To, error)) ([]To, error) {
	made := make([]To, len(parts))
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for i, part := range parts {
		g.Go(func() (err error) {
			made[i], err = f(part)
			return err
		})
	}
	err := g.Wait()
	return made, err
}
