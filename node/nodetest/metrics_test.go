package nodetest_test

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/nodetest"
	"github.com/labmesh/labmesh/worker"
)

// adminOf gets a path from any node of a mesh, as an admin.
func adminOf(t *testing.T, m *nodetest.Mesh) func(node int, path string) (int, string) {
	t.Helper()
	key, _, err := m.Nodes[0].Service().CreateKey(t.Context(), httpapi.Caller{}, api.KeyRequest{Role: labmesh.RoleAdmin})
	must.Do(t, err)
	return func(node int, path string) (int, string) {
		w := request(m.Nodes[node], "GET "+path, key, "")
		return w.Code, w.Body.String()
	}
}

func TestMetricsCountEachThingOnceInTheMesh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		runner := &nodetest.Runner{Takes: time.Minute}
		m := nodetest.Start(t, 3, map[labmesh.Kind]worker.Runner{labmesh.Custom: runner})
		get := adminOf(t, m)
		lost := (m.Leader(t).Index + 1) % 3
		spec := labmesh.Spec{Kind: labmesh.Custom, Config: json.RawMessage(`{"name":"true"}`)}
		spec.Requirements.WorkerID = "nobody"
		m.Submit(t, 0, spec)
		began := time.Now()
		spec.Requirements.WorkerID, spec.StartAfter = labmesh.WorkerID("w"+strconv.Itoa(lost)), began.Add(10*time.Second)
		id := m.Submit(t, 0, spec)
		m.Wait(t, time.Minute, "it to run", func() bool { return runner.Running() == 1 })
		time.Sleep(time.Second)
		m.Cut(lost)
		time.Sleep(30 * time.Second)
		m.Heal(lost)
		m.End(t, 5*time.Minute, lost, id)
		time.Sleep(time.Second)
		sums := map[string]float64{}
		for i := range m.Nodes {
			_, text := get(i, "/metrics")
			for line := range strings.Lines(text) {
				name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
				n, _ := strconv.ParseFloat(value, 64) // a comment counts as 0
				sums[name] += n
			}
		}
		waited := 3 * time.Since(began).Seconds()
		for name, want := range map[string][2]float64{
			`attempts_total{cause="none"}`:                 {1, 1},
			`attempts_total{cause="worker_lost"}`:          {1, 1},
			`leases_lost_total`:                            {1, 1},
			`submit_to_start_seconds_count{type="custom"}`: {1, 1},
			`submit_to_start_seconds_sum{type="custom"}`:   {0, 5},
			`oldest_waiting_seconds{type="custom"}`:        {waited - 5, waited + 5},
			`oldest_waiting_seconds{type="test"}`:          {0, 0},
			`commit_seconds_count`:                         {5, 1000},
			`fsync_seconds_count`:                          {15, 3000},
		} {
			if got, ok := sums["labmesh_"+name]; !ok || got < want[0] || got > want[1] {
				t.Errorf("%s is %g on all nodes together, want %g to %g", name, got, want[0], want[1])
			}
		}
	})
}

func TestAlertsAndTheDashboardUseMetricsThatANodeHas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		get := adminOf(t, nodetest.Start(t, 1, nil))
		get(0, "/status") // requests are counted from the first one on
		_, text := get(0, "/metrics")
		for _, file := range []string{"alerts.yml", "grafana-dashboard.json"} {
			for _, name := range regexp.MustCompile(`labmesh_\w+`).FindAllString(string(must.Get(os.ReadFile("../../deploy/"+file))(t)), -1) {
				if !strings.Contains(text, "\n"+name+" ") && !strings.Contains(text, "\n"+name+"{") {
					t.Errorf("%s uses %s, which no node has", file, name)
				}
			}
		}
	})
}

func TestReplicasAndLeavesGiveProfilesOfThemselves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.Start(t, 1, nil)
		get := adminOf(t, m)
		m.JoinLeaf(t)
		for i := range m.Nodes {
			for name, want := range map[string]int{"heap": http.StatusOK, "cmdline": http.StatusNotFound, "profile?seconds=9999": http.StatusBadRequest} {
				if got, _ := get(i, "/debug/pprof/"+name); got != want {
					t.Errorf("%s of node %d: status %d, want %d", name, i, got, want)
				}
			}
			if _, text := get(i, "/metrics"); !strings.Contains(text, `{code="200",method="GET",route="/debug/pprof/{name}"} 1`) {
				t.Errorf("node %d did not answer for itself alone", i)
			}
		}
	})
}
