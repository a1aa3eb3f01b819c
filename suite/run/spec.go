package run

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

type places = map[string]labmesh.CasePlace

// chunkConfig is the config of a task that runs a chunk, or collects.
type chunkConfig struct {
	Suite      string       `json:"suite"`
	Framework  Framework    `json:"framework"`
	Collect    bool         `json:"collect,omitempty"`
	Paths      []string     `json:"paths,omitempty"`
	Cases      []string     `json:"cases,omitempty"`
	Share      *suite.Share `json:"share,omitempty"`
	Places     places       `json:"places,omitempty"`
	Args       []string     `json:"args,omitempty"`
	Timeout    float64      `json:"case_timeout_seconds,omitempty"`
	Try        int          `json:"try,omitempty"`
	FailFast   bool         `json:"fail_fast,omitempty"`
	Quarantine []string     `json:"quarantine,omitempty"`
	Command    []string     `json:"command,omitempty"`
	Files      []string     `json:"files,omitempty"`
	Others     bool         `json:"others,omitempty"`
}

// TaskName is the name of a suite, which may list many files, as a task can have it.
func TaskName(name string) string {
	if runes := []rune(name); len(runes) > api.NameCharsMax {
		return string(runes[:api.NameCharsMax-1]) + "…"
	}
	return name
}

// patternsBytesMax is the room for a quarantine beside the cases of a chunk.
const patternsBytesMax = 32 << 10

// chunkSpec is the task that runs a chunk. Listed are the cases as each worker has collected them.
func (c *Config) chunkSpec(id labmesh.TaskID, chunk *suite.Chunk, listed func(labmesh.WorkerID) []string) labmesh.Spec {
	conf := chunkConfig{
		Suite: c.ID, Framework: c.Framework, Args: slices.Concat(c.Select, c.Args), Timeout: c.CaseTimeout.Seconds(), Try: chunk.Try,
		FailFast: c.FailFast && c.Retries == 0, Command: c.Command, Others: len(c.Files) > 1,
	}
	if c.Quarantine != nil && (c.Framework == Go || c.Framework == Command) {
		conf.FailFast = false // the list may have a subtest, or a test of a file, and the worker is told of cases alone
	}
	switch c.Framework {
	case Pytest, Unittest:
		conf.Paths = c.Paths // each interpreter collects what the framework does alone
	case Go:
		conf.Paths = slices.DeleteFunc(slices.Clone(c.Paths), func(p string) bool { return !strings.Contains(p, "::") }) // tests that were named
	}
	if chunk.Placed && c.Framework != Go {
		ids := make([]string, len(chunk.Cases))
		for i := range ids {
			ids[i] = chunk.Cases[i].ID
		}
		conf.Places = labmesh.PlacesOf(ids, listed(chunk.Cases[0].Home))
	}
	for _, one := range chunk.Cases {
		if one.Whole {
			conf.Files = append(conf.Files, one.File)
		} else {
			conf.Cases = append(conf.Cases, one.ID)
		}
		if one.Quarantined {
			conf.Quarantine = append(conf.Quarantine, one.ID)
		}
	}
	if len(c.Task.Secrets) > 0 { // they may hide a part of an id, which only the worker has
		if patterns, _ := c.Quarantine.ForChunk(time.Now()); len(encode(patterns)) <= patternsBytesMax {
			conf.Quarantine = append(conf.Quarantine, patterns...)
		}
	}
	if chunk.Large {
		conf.Cases, conf.Share = nil, &suite.Nothing
	}
	s := c.spec(conf, fmt.Sprintf("%s, chunk %d", c.Name, chunk.ID))
	s.TaskID, s.MaxAttempts = id, 1 // what does not end goes back into the queue
	bind(&s, chunk.Worker)
	return s
}

// withOthers is env for a task that may leave to other workers what it cannot do.
func withOthers(env map[string]string) map[string]string {
	with := map[string]string{labmesh.OthersVariable: "1"}
	maps.Copy(with, env)
	return with
}

// spec is a task of the suite.
func (c *Config) spec(conf chunkConfig, name string) labmesh.Spec {
	s := c.Task
	s.Kind = labmesh.Test
	s.Config = encode(conf)
	s.Name = TaskName(name)
	needs := c.Framework.tools()
	if e := s.Environment; e != nil && c.Framework == Pytest && len(e.Files) > 0 {
		needs = Unittest.tools() // pytest is installed with the rest
	}
	tools := slices.Concat(s.Requirements.Tools, needs)
	slices.Sort(tools)
	s.Requirements.Tools = slices.Compact(tools)
	s.Labels = map[string]string{labmesh.SuiteLabel: c.ID}
	if maps.Copy(s.Labels, c.Task.Labels); s.SuiteID() != c.ID {
		s.Labels[labmesh.SuiteIDLabel] = c.ID
	}
	return s
}

// suiteID is [labmesh.Spec.SuiteID] in SQL.
const suiteID = `coalesce(labels->>'suite_id', labels->>'suite')`

// taskID names a task of the suite: other attempts have other names for theirs.
func (c *Config) taskID(name string) labmesh.TaskID {
	if c.Attempt > 1 {
		return labmesh.TaskID(fmt.Sprintf("%s%s.%d-%s", api.SuiteTaskPrefix, c.ID, c.Attempt, name))
	}
	return labmesh.TaskID(api.SuiteTaskPrefix + c.ID + "-" + name)
}

// runsWider names the programs that take files as patterns, or add those of their configuration.
var runsWider = regexp.MustCompile(`\b(mocha|vitest|jest)\b`)

// commandHas reports whether the command has a placeholder.
func (c *Config) commandHas(placeholder string) bool {
	return slices.ContainsFunc(c.Command, func(arg string) bool { return strings.Contains(arg, placeholder) })
}

// commandFiles are the files to run the command for. One that is not told of them runs all its tests each time: the first stands for all.
func (c *Config) commandFiles() []string {
	if c.commandHas("{file}") || c.commandHas("{files}") {
		return c.Files
	}
	return c.Files[:min(len(c.Files), 1)]
}
