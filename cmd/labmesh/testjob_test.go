package main

import (
	"encoding/json"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/locale"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestATryOfAJobOnAnotherMachineResumesTheSameSuite(t *testing.T) {
	t.Parallel()
	keyOf := func(config, files string) string {
		var job suiterun.Job
		must.Do(t, json.Unmarshal([]byte(config), &job))
		return string(must.Get(json.Marshal(inEachTry(job, files)))(t))
	}
	withEnv := func(name, value string) string { return `{"task": {"env": {"` + name + `": "` + value + `"}}}` }
	plain := keyOf(`{}`, "a")
	for config, same := range map[string]bool{
		`{"suite": "1", "task": {"bundle": "with an outline", "deadline": "2027-01-01T00:00:00Z"}}`: true,
		`{"imports": ["numpy"], "programs": ["git"], "starts": {"test_a.py": ["git"]}}`:             true,
		withEnv(labmesh.ZoneVariable, "Europe/Berlin"):                                              true,
		withEnv(labmesh.UmaskVariable, "077"):                                                       true,
		withEnv(labmesh.LocaleVariable, locale.Plain):                                               true,
		withEnv(labmesh.LocaleVariable, "LANG=de_DE.UTF-8"):                                         false,
		withEnv("BACKEND", "cuda"):                                                                  false,
		`{"shards": "1/2"}`:                                                                         false,
	} {
		if got := keyOf(config, "a"); (got == plain) != same {
			t.Errorf("%s: %s, against %s", config, got, plain)
		}
	}
	if keyOf(`{}`, "b") == plain {
		t.Error("other files make no other suite")
	}
}
