package run

import (
	"encoding/json"
	"fmt"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// addSummaryError fails a suite whose summary has failed for want of a test that passed, if it has none at all.
// A chunk cannot know that, and pytest alone would fail so too.
func (l *link) addSummaryError(rep *Report) error {
	if rep.Framework != Pytest || rep.Part || rep.Counts.Passed+rep.Counts.Bad > 0 {
		return nil
	}
	for _, ran := range rep.Ran {
		var task api.TaskDetail
		if err := l.again(func() (err error) {
			task, err = l.cfg.Mesh.Task(l.work, ran.Task)
			return err
		}); err != nil {
			return fmt.Errorf("read how %s ended: %w", ran.Task, err)
		}
		var result struct {
			Error string `json:"summary_error"`
		}
		if json.Unmarshal(task.Result, &result) != nil || result.Error == "" {
			continue
		}
		name := string(Pytest)
		failure := labmesh.TestCase{Framework: name, File: name, Verdict: labmesh.TestError, Try: 1, Message: "no test has passed, and a summary failed: " + result.Error}
		rep.Results = append(rep.Results, suite.Result{Case: suite.Case{ID: name, File: name}, Verdict: failure.Verdict, Runs: []suite.Run{{TestCase: failure, Source: ran.Source}}})
		rep.Counts.Total++
		rep.Counts.Errors++
		rep.Counts.Bad++
		return nil
	}
	return nil
}
