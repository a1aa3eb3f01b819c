package nodetest_test

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/nodetest"
	"github.com/labmesh/labmesh/worker"
)

// TestAScheduleOutlivesItsLeader: each of its times submits one task, whoever leads then.
func TestAScheduleOutlivesItsLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.Start(t, 3, map[labmesh.Kind]worker.Runner{labmesh.Custom: &nodetest.Runner{}})
		by, spec := httpapi.Caller{Name: "ada"}, labmesh.Spec{Kind: labmesh.Custom, Config: json.RawMessage(`{"name":"true"}`)}
		set := func(s labmesh.Schedule) {
			t.Helper()
			s.Spec = &spec
			m.Wait(t, time.Minute, "the schedule "+s.Name+" to be set", func() bool {
				_, err := m.Nodes[1].Service().SetSchedule(t.Context(), by, s)
				return err == nil
			})
		}
		set(labmesh.Schedule{Name: "often", Cron: "* * * * *"})
		set(labmesh.Schedule{Name: "never", Cron: "* * * * *", Paused: true})
		// submitted are the minutes of the hour in which tasks of a schedule came, as a node sees it.
		submitted := func(n *nodetest.Node, name string) (minutes []int) {
			t.Helper()
			tasks, _, err := n.Service().ListTasks(t.Context(), httpapi.TaskFilter{Labels: map[string]string{"schedule": name}, Limit: 100})
			must.Do(t, err)
			for _, task := range tasks {
				minutes = append(minutes, task.Created.Minute())
			}
			return minutes
		}
		first := time.Now().Truncate(time.Minute).Add(time.Minute)
		time.Sleep(time.Until(first.Add(90 * time.Second)))
		want := func(n *nodetest.Node, last int) {
			t.Helper()
			minutes := []int{}
			for i := range last {
				minutes = append(minutes, first.Minute()+i)
			}
			if got := submitted(n, "often"); !slices.Equal(got, minutes) {
				t.Errorf("tasks came at the minutes %d, want %d", got, minutes)
			}
		}
		old := m.Leader(t)
		want(old, 2)
		m.Cut(old.Index)
		time.Sleep(2 * time.Minute)
		want(m.Leader(t, old.Index), 4)
		m.Heal(old.Index)
		time.Sleep(time.Minute)
		want(old, 5)
		if got := submitted(old, "never"); got != nil {
			t.Errorf("a paused schedule submitted at %d", got)
		}
		if _, err := old.Service().RunSchedule(t.Context(), by, "never"); err != nil || len(submitted(old, "never")) != 1 {
			t.Errorf("run by hand: %v", err)
		}
		s, err := old.Service().PauseSchedule(t.Context(), by, "never", false)
		if err != nil || time.Until(s.Next) > time.Minute || !s.Next.After(time.Now()) {
			t.Errorf("resumed, it goes on at %s: %v", s.Next, err)
		}
		m.Stop(t)
	})
}

// TestMissedTimes: the whole mesh is without power for three times of its schedules.
func TestMissedTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.Start(t, 1, map[labmesh.Kind]worker.Runner{labmesh.Custom: &nodetest.Runner{}})
		by, spec := httpapi.Caller{Name: "ada"}, labmesh.Spec{Kind: labmesh.Custom, Config: json.RawMessage(`{"name":"true"}`)}
		time.Sleep(time.Until(time.Now().Truncate(10 * time.Minute).Add(11 * time.Minute)))
		want := map[labmesh.MissedPolicy]int{labmesh.MissedOnce: 1, labmesh.MissedSkip: 0, labmesh.MissedAll: 3}
		name := func(p labmesh.MissedPolicy) string { return "s" + string(p) }
		for policy := range want {
			must.Get(m.Nodes[0].Service().SetSchedule(t.Context(), by, labmesh.Schedule{Name: name(policy), Cron: "*/10 * * * *", Missed: policy, Spec: &spec}))(t)
		}
		m.Halt(t, 0)
		time.Sleep(34 * time.Minute)
		m.Run(t, 0)
		time.Sleep(time.Minute)
		for policy, n := range want {
			tasks, _, err := m.Nodes[0].Service().ListTasks(t.Context(), httpapi.TaskFilter{Labels: map[string]string{"schedule": name(policy)}, Limit: 100})
			if err != nil || len(tasks) != n {
				t.Errorf("missed %q: %d tasks, want %d: %v", policy, len(tasks), n, err)
			}
		}
		m.Stop(t)
	})
}
