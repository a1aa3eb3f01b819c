package chaos

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
)

// goodEvidence is a benchmark, a test that is meant to fail, and a program that ran again, in two ledgers.
func goodEvidence() evidence {
	ledger := []record{
		{ID: "b", Key: "1", Name: "benchmark #1", Kind: labmesh.Benchmark, Status: labmesh.Completed, Attempt: 1, Worker: "n2", Accepted: 1, Batches: []int{1, 2}},
		{ID: "t", Key: "2", Name: "test #2", Kind: labmesh.Test, Status: labmesh.Failed, Attempt: 1, Worker: "n2", Accepted: 1, Exit: 1, Stdout: "4 from attempt 1 of t\n"},
		{ID: "p", Key: "3", Name: "program #6", Kind: labmesh.Custom, Status: labmesh.Completed, Attempt: 2, Worker: "n3", Accepted: 1, Stdout: "36 from attempt 2 of p\n"},
	}
	return evidence{
		acknowledged: []labmesh.TaskID{"b", "t", "p"},
		ledgers:      map[string][]record{"n1": ledger, "n2": slices.Clone(ledger)},
		runs: []Run{
			{Task: "t", Attempt: 1, Worker: "n2", Ended: true},
			{Task: "p", Attempt: 1, Worker: "n2", Ended: true},
			{Task: "p", Attempt: 2, Worker: "n3", Ended: true},
		},
	}
}

func TestGoodEvidencePasses(t *testing.T) {
	t.Parallel()
	v := goodEvidence().judge()
	if v.Err() != nil || v.Kinds[labmesh.Test] != (Count{Tasks: 1, Meant: 1}) || v.Kinds[labmesh.Custom] != (Count{Tasks: 1, Completed: 1, Again: 1}) {
		t.Errorf("%v, %+v", v.Err(), v.Kinds)
	}
}

func TestAFlawInOneLedgerFailsItsCheck(t *testing.T) {
	t.Parallel()
	const lost, twice, wrong = "is lost", "two results", "is right"
	for name, c := range map[string]struct {
		check string
		flaw  func(e evidence, r []record)
	}{
		"a missing task":         {lost, func(e evidence, r []record) { e.ledgers["n2"] = r[1:] }},
		"a task that waits":      {lost, func(_ evidence, r []record) { r[2].Status = labmesh.Pending }},
		"two rows":               {twice, func(e evidence, r []record) { e.ledgers["n2"] = append(r, r[0]) }},
		"two accepted attempts":  {twice, func(_ evidence, r []record) { r[2].Accepted = 2 }},
		"one submit, two tasks":  {twice, func(_ evidence, r []record) { r[2].Key = r[1].Key }},
		"a failure that passes":  {wrong, func(_ evidence, r []record) { r[1].Status = labmesh.Completed }},
		"another exit code":      {wrong, func(_ evidence, r []record) { r[1].Exit = 137 }},
		"an old attempt's line":  {wrong, func(_ evidence, r []record) { r[2].Stdout = "36 from attempt 1 of p\n" }},
		"another worker":         {wrong, func(_ evidence, r []record) { r[2].Worker = "n2" }},
		"a missing measurement":  {wrong, func(_ evidence, r []record) { r[0].Batches = []int{1} }},
		"a result without a run": {wrong, func(e evidence, _ []record) { e.runs[2].Ended = false }},
	} {
		e := goodEvidence()
		c.flaw(e, e.ledgers["n2"])
		v := e.judge()
		if v.Err() == nil || (v.Lost == 1) != (c.check == lost) || (v.Double == 1) != (c.check == twice) {
			t.Errorf("%s: %s: %v", name, v, v.Err())
		}
		for _, check := range v.Checks {
			if (len(check.Problems) > 0) != strings.Contains(check.Name, c.check) {
				t.Errorf("%s: %+v", name, check)
			}
		}
	}
}

func TestAProcessPlanKillsTheLeaderAndBreaksOneNodeAtATime(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		d := time.Duration(seed) * time.Second
		p := NewProcessPlan(seed, 3, d)
		if first := p.Faults[0]; first.Kind != Kill || first.Node != Leader || !slices.Equal(p.Faults, NewProcessPlan(seed, 3, d).Faults) {
			t.Fatal(p)
		}
		if d >= 30*time.Second && slices.Equal(p.Faults, NewProcessPlan(seed+1, 3, d).Faults) {
			t.Fatalf("the next seed has the same faults as %s", p)
		}
		for i, f := range p.Faults[1:] {
			if before := p.Faults[i]; f.At <= before.At+before.For || f.At+f.For > d || f.Node >= 3 {
				t.Fatal(p)
			}
		}
	}
}
