package run

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// againBytesMax is for the config of a task that runs again: a task has room for 256 KiB, with all else.
const againBytesMax = 160 << 10

// Again is the config with which a task of a suite runs its tests once more. One that was told of them while it ran does not name
// them, and would pass without any: they are taken from the report. Where a task has no room for all, it gets those that failed.
func Again(id labmesh.TaskID, config json.RawMessage, report func(suite string) (*Report, error)) (json.RawMessage, error) {
	var conf chunkConfig
	if told := json.Unmarshal(config, &conf) == nil && conf.Share != nil; !told {
		return config, nil
	}
	rep, err := report(conf.Suite)
	if err != nil {
		return nil, err
	}
	for _, all := range []bool{true, false} {
		conf.Share, conf.Cases, conf.Quarantine = nil, nil, nil
		for i := range rep.Results {
			r := &rep.Results[i]
			if r.Case.Name == "" || !slices.ContainsFunc(r.Runs, func(run suite.Run) bool { return run.Task == id && (all || run.Verdict.Bad()) }) {
				continue
			}
			if conf.Cases = append(conf.Cases, r.Case.ID); r.Case.Quarantined {
				conf.Quarantine = append(conf.Quarantine, r.Case.ID)
			}
		}
		if config = encode(conf); len(conf.Cases) > 0 && len(config) <= againBytesMax {
			return config, nil
		}
	}
	return nil, errors.New("it ran no tests, or more than a task can name")
}
