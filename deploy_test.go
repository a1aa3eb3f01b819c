package labmesh_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestEachAlertFiresWhenItShould(t *testing.T) {
	t.Parallel()
	rules, tests := must.Get(os.ReadFile("deploy/alerts.yml"))(t), must.Get(os.ReadFile("deploy/alerts_test.yml"))(t)
	for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if !strings.Contains(string(tests), `"`+alert[1]+`"`) {
			t.Errorf("no test has %s fire", alert[1])
		}
	}
	promtool(t, "check", "config", "--syntax-only", "deploy/prometheus.yml")
	promtool(t, "test", "rules", "deploy/alerts_test.yml")
}

func TestPrometheusReadsEachQueryOfTheDashboard(t *testing.T) {
	t.Parallel()
	var board struct {
		Panels []struct {
			Targets []struct {
				Expr string `json:"expr"`
			} `json:"targets"`
		} `json:"panels"`
	}
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("deploy/grafana-dashboard.json"))(t), &board))
	if len(board.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	rules := []byte("groups:\n- name: dashboard\n  rules:\n")
	for i, panel := range board.Panels {
		for k, target := range panel.Targets {
			rules = fmt.Appendf(rules, "  - {record: panel_%d_%d, expr: %q}\n", i+1, k, strings.ReplaceAll(target.Expr, "$__rate_interval", "1m"))
		}
	}
	file := filepath.Join(t.TempDir(), "rules.yml")
	must.Do(t, os.WriteFile(file, rules, 0o600))
	promtool(t, "check", "rules", file)
}
