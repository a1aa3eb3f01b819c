package top

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
)

var update = flag.Bool("update", false, "write the golden files")

var noon = time.Date(2026, 5, 6, 12, 0, 0, 0, time.UTC)

func before(d time.Duration) api.Time { return api.Time{Time: noon.Add(-d)} }

func task(id, name string, status labmesh.Phase, worker string, age time.Duration) api.EventTask {
	t := api.EventTask{Task: api.Task{ID: labmesh.TaskID(id), Name: api.Text(name), Kind: labmesh.Custom, Status: status, Priority: 1, Worker: api.Text(worker), Created: before(age + time.Second)}}
	if status != labmesh.Pending {
		t.Started = before(age)
	}
	if status.Final() {
		t.Ended = before(age)
	}
	return t
}

// lab is a small mesh with something of everything.
func lab() *model {
	one := 1
	m := &model{now: noon, width: 80, height: 24}
	m.mesh.load(news{
		status: api.Status{Workers: api.WorkerCounts{Total: 3, Active: 2}, Leader: "n1", Survives: &one,
			Tasks: map[string]int{"running": 2, "pending": 1, "failed": 1, "completed": 12, "total": 16}, Warnings: []string{"the disk of attic is nearly full"}},
		workers: []api.WorkerSummary{
			{ID: "w2", Hostname: "机器-二", Status: "busy", Slots: 2, SlotsUsed: 2, Capabilities: api.CapabilitiesSummary{CPUs: 2, MemoryGB: 4}},
			{ID: "w1", Hostname: "attic", Status: "active", Slots: 64, SlotsUsed: 1, Capabilities: api.CapabilitiesSummary{CPUs: 64, MemoryGB: 256, GPUs: 2, GPU: "NVIDIA RTX 4090"}},
			{ID: "w3", Hostname: "shed", Status: "offline", Reason: "not heard of for 20 s", Slots: 4},
		},
		tasks: []api.EventTask{
			task("t1", "sweep lr=0.1", labmesh.Running, "w1", 90*time.Second),
			task("t2", "训练 🚀 a name that is far too long for the column that it stands in, and goes on", labmesh.Running, "w2", 3*time.Hour),
			task("t3", "waits", labmesh.Pending, "", 5*time.Second),
			task("t4", "\x1b[2J\x1b]0;owned\x07evil\u202egnp\r\nname", labmesh.Failed, "w1", 2*time.Minute),
			task("t5", "", labmesh.Completed, "w1", 26*time.Hour),
		},
	})
	e := task("t4", "\x1b[2J\x1b]0;owned\x07evil\u202egnp\r\nname", labmesh.Failed, "w1", 2*time.Minute)
	e.Error = "exit code 3"
	m.apply(&api.Event{Type: labmesh.TaskEnded, Task: &e})
	return m
}

// picture compares what is drawn with a file, and sees to it that it fits the terminal.
func picture(t *testing.T, name string, m *model) {
	t.Helper()
	drawn := m.draw()
	got := trimmed(ansi.Strip(drawn)) + "\n"
	for i, line := range strings.Split(drawn, "\n") {
		if w := ansi.StringWidth(line); w > m.width {
			t.Errorf("%s: line %d is %d wide: %q", name, i+1, w, line)
		}
	}
	if n := strings.Count(drawn, "\n") + 1; n != m.height {
		t.Errorf("%s: %d lines, not %d", name, n, m.height)
	}
	path := filepath.Join("testdata", name+".txt")
	if *update {
		must.Do(t, os.MkdirAll("testdata", 0o755))
		must.Do(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want := must.Get(os.ReadFile(path))(t)
	if got != string(want) {
		t.Errorf("%s differs; go test -update writes it\ngot:\n%s\nwant:\n%s", path, got, want)
	}
}

func TestPictures(t *testing.T) {
	t.Parallel()
	m := lab()
	picture(t, "now", m)
	m.press("2")
	picture(t, "machines", m)
	m.press("3")
	picture(t, "tasks", m)
	m.press("down")
	m.press("enter")
	m.log = "epoch 1\repoch 2\r\n\x1b[31mred\x1b[0m \x1b[2Jend\tof it\n"
	picture(t, "output", m)
	picture(t, "empty", &model{now: noon, width: 80, height: 24})
}

func TestALongListSaysWhereItIs(t *testing.T) {
	t.Parallel()
	m := &model{now: noon, width: 80, height: 24, view: viewTasks, mesh: known{status: api.Status{Tasks: map[string]int{"pending": 5000}}}}
	for i := range 5000 {
		e := task(fmt.Sprintf("t%04d", i), "", labmesh.Pending, "", time.Hour-time.Duration(i)*time.Millisecond)
		m.apply(&api.Event{Type: labmesh.TaskSubmitted, Task: &e})
	}
	if n := len(m.mesh.tasks); n > 2*tasksMax {
		t.Errorf("%d tasks are kept", n)
	}
	m.press("end")
	text := ansi.Strip(m.draw())
	if all := fmt.Sprintf("of %d at hand, 5000 in all", len(m.mesh.tasks)); !strings.Contains(text, all) || m.row != len(m.mesh.tasks)-1 {
		t.Errorf("row %d, and no %q in\n%s", m.row, all, text)
	}
	m.press("up")
	at := m.chosen
	first := task("a", "", labmesh.Running, "w1", time.Second)
	m.apply(&api.Event{Type: labmesh.TaskStarted, Task: &first})
	m.draw()
	if m.chosen != at {
		t.Errorf("%s was chosen, and when another task came %s", at, m.chosen)
	}
}

func TestKeysAskBeforeTheyEndSomething(t *testing.T) {
	t.Parallel()
	m := lab()
	m.press("3")
	if got := m.press("c"); got != nil || m.ask == nil || !strings.Contains(m.draw(), "Cancel 训练") {
		t.Fatalf("%+v, %+v", got, m.ask)
	}
	if got := m.press("n"); got != nil || m.ask != nil {
		t.Errorf("no: %+v, %+v", got, m.ask)
	}
	m.press("c")
	if got := m.press("y"); got == nil || got.do != "cancel" || got.task != "t2" {
		t.Errorf("yes: %+v", got)
	}
	m.press("2")
	m.press("d")
	if got := m.press("y"); got == nil || got.do != "drain" || got.worker != "w1" {
		t.Errorf("drain: %+v", got)
	}
	for _, key := range []string{"/", "s", "h", "e", "d", "x", "backspace", "enter"} {
		if got := m.press(key); got != nil {
			t.Errorf("%s in a filter: %+v", key, got)
		}
	}
	if got := m.shownWorkers(); m.filter != "shed" || len(got) != 1 || got[0].ID != "w3" {
		t.Errorf("%q shows %+v", m.filter, got)
	}
	if got := m.press("q"); got == nil || got.do != "quit" {
		t.Errorf("q: %+v", got)
	}
}

// BenchmarkDraw is what an event costs, with as many tasks as are kept.
func BenchmarkDraw(b *testing.B) {
	m := lab()
	for i := range 2 * tasksMax {
		e := task(fmt.Sprintf("p%04d", i), "sweep", labmesh.Pending, "", time.Hour)
		m.apply(&api.Event{Type: labmesh.TaskSubmitted, Task: &e})
	}
	for b.Loop() {
		m.draw()
	}
}

// TestAnOldAnswerUndoesNothing: what happened while a node was asked counts more than its answer.
func TestAnOldAnswerUndoesNothing(t *testing.T) {
	t.Parallel()
	s := &screen{model: *lab()}
	s.Update(gone{}) // it is reached, and asked
	s.ask()          // and once more
	ended := task("t1", "sweep", labmesh.Completed, "w1", 0)
	s.Update(happened{{Type: labmesh.TaskEnded, Task: &ended}})
	for range 2 {
		s.Update(asked{news: news{tasks: []api.EventTask{task("t1", "sweep", labmesh.Running, "w1", time.Minute)}}})
		if got := s.model.mesh.tasks["t1"].Status; got != labmesh.Completed {
			t.Fatalf("it is %s", got)
		}
	}
	if s.missed || s.asking != 0 || len(s.during) > 0 {
		t.Errorf("missed %t, asking %d, during %d", s.missed, s.asking, len(s.during))
	}
	s.Update(gone{errors.New("it is gone")})
	if s.model.trouble == "" || s.refresh() != nil {
		t.Error("the screen does not say that the node is gone, or it is asked all the same")
	}
}

func TestASuiteSpeaksForItsParts(t *testing.T) {
	t.Parallel()
	m := &model{now: noon}
	add := func(id string, kind labmesh.Kind, status labmesh.Phase, cause labmesh.Cause) {
		e := task(id, "", status, "w1", time.Minute)
		e.Kind, e.Cause = kind, api.Text(cause)
		m.apply(&api.Event{Type: labmesh.TaskEnded, Task: &e})
	}
	add("suite-a", labmesh.Suite, labmesh.Failed, labmesh.CauseTests)
	add("suite-a-open-1", labmesh.Test, labmesh.Failed, labmesh.CauseExit)
	add("suite-a.2-tests-1", labmesh.Test, labmesh.Failed, labmesh.CauseExit)
	add("suite-a-lost", labmesh.Test, labmesh.Failed, labmesh.CauseWorkerLost)
	add("suite-flaky", labmesh.Suite, labmesh.Completed, "")
	add("suite-flaky-open-1", labmesh.Test, labmesh.Failed, labmesh.CauseExit)
	add("suite-terminal-open-1", labmesh.Test, labmesh.Failed, labmesh.CauseExit)
	if got := strings.Join(m.ids(), " "); got != "suite-a suite-a-lost suite-terminal-open-1" {
		t.Error(got)
	}
	if m.view = viewTasks; len(m.ids()) != 7 {
		t.Errorf("all tasks: %v", m.ids())
	}
}

func TestASuiteIsCalledByItsRepository(t *testing.T) {
	t.Parallel()
	for name, want := range map[api.Text]string{
		".": "apples", "./...": "apples", "., chunk 2": "apples, chunk 2", "tests": "apples: tests", "./core, chunk 2": "apples: ./core, chunk 2",
	} {
		if got := nameOf(&api.EventTask{Task: api.Task{Name: name, Repository: "apples"}}); got != want {
			t.Errorf("%s is called %q, want %q", name, got, want)
		}
	}
}
