package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
)

func TestASchedulesTaskIsThatOfTheCommandLine(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	var got api.ScheduleRequest
	at := ""
	n.override = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/api/schedules") {
			return false
		}
		at = r.Method + " " + r.URL.RequestURI()
		_ = json.NewDecoder(r.Body).Decode(&got)
		answer(w, 200, api.ScheduleReply{Name: "nightly", Next: api.Time{Time: time.Date(2026, 1, 3, 1, 0, 0, 0, time.UTC)}})
		return true
	}
	n.labmesh(t, "schedule", "set", "nightly", "--cron", "0 2 * * *", "--zone", "Europe/Berlin", "--missed", "skip", "--retries", "2", "--", "echo", "--cron").
		want(t, 0, "nightly: next at 2026-01-03 02:00, by the clock of Europe/Berlin\n", "")
	if at != "PUT /api/schedules/nightly" || got.Cron != "0 2 * * *" || got.Zone != "Europe/Berlin" || got.Missed != labmesh.MissedSkip || got.Spec.Retry.MaxRetries != 2 || string(got.Spec.Config) != `{"name":"echo","args":["--cron"]}` {
		t.Errorf("%s %+v", at, got)
	}
	n.labmesh(t, "schedule", "pause", "nightly", "--project", "vision").want(t, 0, "nightly: paused: labmesh schedule resume nightly\n", "")
	if at != "POST /api/schedules/nightly/pause?project=vision" {
		t.Error(at)
	}
	for message, words := range map[string][]string{
		"say when with --cron":     {"x", "--", "true"},
		"not 5: minute, hour":      {"x", "--cron", "0 2 *", "--", "true"},
		"no time zone":             {"x", "--cron", "@daily", "--zone", "Berlin", "--", "true"},
		"either a file":            {"x", "--cron", "@daily"},
		"--retries describes":      {"x", "--cron", "@daily", "--retries", "2", "task.yaml"},
		"no such file":             {"x", "--cron", "@daily", "task.yaml"},
		"a name, and either a fil": {"--cron", "@daily", "--", "true"},
	} {
		n.labmesh(t, append([]string{"schedule", "set"}, words...)...).want(t, 2, "", message)
	}
}

// TestRerunLeavesNothingOut: what a spec may ask for is asked for again, unless it was for the one time.
func TestRerunLeavesNothingOut(t *testing.T) {
	t.Parallel()
	d := api.TaskDetail{Task: api.Task{ID: "t1", Kind: labmesh.Custom, Name: "n", Priority: 3}, Config: json.RawMessage(`{"name":"x"}`)}
	fill(reflect.ValueOf(&d).Elem())
	d.ID, d.Kind = "t1", labmesh.Custom
	once := []string{"TaskID", "IdempotencyKey", "DependsOn", "DependsWhen", "StartAfter", "Deadline", "Attach"}
	s := reflect.ValueOf(again(&d))
	for _, f := range reflect.VisibleFields(s.Type()) {
		if left := s.FieldByIndex(f.Index).IsZero(); left != slices.Contains(once, f.Name) {
			t.Errorf("%s is left out: %t", f.Name, left)
		}
	}
	if got := again(&d).Labels[rerunLabel]; got != "t1" {
		t.Errorf("it names %q as the first", got)
	}
	d.ID, d.Labels = "t2", map[string]string{rerunLabel: "t1"}
	if got := again(&d).Labels[rerunLabel]; got != "t1" {
		t.Errorf("once more, it names %q as the first", got)
	}
	suite := labmesh.Spec{Kind: labmesh.Suite, Config: json.RawMessage(`{"suite":"old","framework":"pytest","task":{"priority":2,"deadline":"2026-01-01T00:00:00Z","depends_on":["a"]}}`)}
	if next := suite.Again("new"); next.TaskID != "suite-new" || string(next.Config) != `{"framework":"pytest","suite":"new","task":{"priority":2}}` || suite.TaskID != "" {
		t.Errorf("a suite once more: %+v", next)
	}
}

// fill gives each field a value that is not zero.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint64:
		v.SetUint(1)
	case reflect.Float64:
		v.SetFloat(1)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(v.Type()) {
			if f.IsExported() && len(f.Index) == 1 && v.Type() != reflect.TypeFor[time.Time]() {
				fill(v.FieldByIndex(f.Index))
			}
		}
	}
}

func TestRerunAndWait(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	n.fate = func(s labmesh.Spec, d *api.TaskDetail) {
		d.Task.Labels, d.Labels = s.Labels, s.Labels
		switch s.Name {
		case "bad":
			d.Status, d.Cause, d.Result = labmesh.Failed, api.Text(labmesh.CauseExit), json.RawMessage(`{"exit_code":7}`)
		case "good":
			d.Status = labmesh.Completed
		}
	}
	for _, name := range []string{"bad", "good", "long"} {
		n.labmesh(t, "run", "--detach", "--name", name, "x")
	}
	n.labmesh(t, "wait", "t1").want(t, 7, "", "")
	n.labmesh(t, "wait", "t2").want(t, 0, "", "")
	n.labmesh(t, "wait", "t1", "t2").want(t, 1, "", "1 completed, 1 failed")
	n.labmesh(t, "wait", "--timeout", "50ms", "t3").want(t, exitTimedOut, "", "they go on")
	n.labmesh(t, "wait", "t9").want(t, 2, "", "t9")
	n.labmesh(t, "rerun", "--failed").want(t, 0, "t4\n", "")
	if got := n.specs[3]; got.Name != "bad" || got.Labels[rerunLabel] != "t1" {
		t.Errorf("%+v", got)
	}
	n.labmesh(t, "rerun", "--failed").want(t, 0, "t5\n", "") // of the two that are the same the newest
	n.labmesh(t, "run", "--detach", "--name", "bad", "--label", "suite=s1", "x")
	n.tasks["t6"].Kind = labmesh.Test
	n.tasks["t6"].Task.Labels[rerunLabel] = "suite-s1-1"
	n.labmesh(t, "rerun", "--failed", "t6").want(t, 2, "", "it takes task ids, or --failed")
	n.labmesh(t, "rerun", "--failed").want(t, 0, "t7\n", "") // the part of a suite is left to the suite
	if got := n.specs[6]; got.Labels[labmesh.SuiteLabel] != "" {
		t.Errorf("%+v", got)
	}
	n.labmesh(t, "rerun").want(t, 2, "", "it takes task ids, or --failed")
	// A part of an id stands for it where no other task has the same.
	n.labmesh(t, "task", "t").want(t, 2, "", "t is part of the ids of 7 tasks")
	if r := n.labmesh(t, "task", "5"); !strings.Contains(r.stdout, "t5") {
		t.Errorf("%+v", r)
	}
	if r := n.labmesh(t, "__complete", "cancel", "t"); !strings.Contains(r.stdout, "t5\tbad, failed") {
		t.Errorf("%+v", r)
	}
}

func TestAListOfTasksFitsATerminal(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	l := &taskList{a: &app{now: func() time.Time { return now }}}
	var tasks []api.Task
	for i := range 3 {
		id := labmesh.TaskID(fmt.Sprintf("01a29cd8-beaa-7d31-b7b0-76d77c9f9a5%d", i))
		tasks = append(tasks, api.Task{ID: id, Kind: labmesh.Custom, Name: api.Text(strings.Repeat("界", 30*i)), Does: "python3 train.py 'a b'", Status: labmesh.Cancelling, Worker: api.Text(strings.Repeat("w", 30*i)),
			Created: api.Time{Time: now.Add(-47*time.Hour - 59*time.Minute)}, Started: api.Time{Time: now.Add(-59*time.Minute - 59*time.Second)}})
	}
	tasks[2].ID = "suite-0ad0829ae88-open-1"
	var out bytes.Buffer
	must.Do(t, l.print(t.Context(), &out, tasks, 80))
	for line := range strings.Lines(out.String()) {
		if n := ansi.StringWidth(strings.TrimRight(line, "\n")); n > 80 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	if !strings.Contains(out.String(), "7c9f9a50        python3 train.py 'a…") {
		t.Error(out.String())
	}
}

func TestALabelDoesNotMakeATestPartOfASuite(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	n.fate = func(s labmesh.Spec, d *api.TaskDetail) {
		d.Task.Labels, d.Kind, d.Status = s.Labels, labmesh.Test, labmesh.Failed
	}
	n.labmesh(t, "run", "--detach", "--label", "suite=smoke", "x")
	n.labmesh(t, "rerun", "--failed").want(t, 0, "t2\n", "")
}
