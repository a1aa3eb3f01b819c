package top

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// Bounds of the picture.
const (
	widthMin    = 40
	heightMin   = 8
	warningsMax = 3
	boxesMax    = 8  // slots that are drawn one by one
	taskColumns = 40 // of a row about a task, without its name
)

var (
	dim    = lipgloss.NewStyle().Faint(true)
	strong = lipgloss.NewStyle().Bold(true)
	marked = lipgloss.NewStyle().Reverse(true)
	tones  = map[string]lipgloss.Style{
		"ok": lipgloss.NewStyle().Foreground(lipgloss.Green), "bad": lipgloss.NewStyle().Foreground(lipgloss.Red),
		"warn": lipgloss.NewStyle().Foreground(lipgloss.Yellow), "run": lipgloss.NewStyle().Foreground(lipgloss.Cyan), "idle": lipgloss.NewStyle(),
	}
)

// signs stand before the word of a state, so that none is told by colour alone.
var signs = map[string][2]string{
	"pending": {"○", "idle"}, "assigned": {"◔", "run"}, "running": {"●", "run"}, "cancelling": {"◑", "warn"}, "completed": {"✓", "ok"},
	"failed": {"✗", "bad"}, "cancelled": {"⊘", "idle"}, "timed_out": {"◷", "bad"},
	"active": {"●", "ok"}, "busy": {"●", "run"}, "draining": {"◑", "warn"}, "quarantined": {"⊘", "bad"}, "offline": {"○", "bad"},
}

// draw is the whole picture: lines as wide as the terminal, and as many as it has.
func (m *model) draw() string {
	width := max(m.width, widthMin)
	lines := m.head(width)
	room := 0
	if m.height > 0 {
		room = max(m.height, heightMin) - len(lines) - 3 // where the list is, the names of its columns, and the keys
	}
	if m.open != nil {
		lines = append(append(lines, ""), m.output(width, room+1)...)
	} else {
		lines = append(lines, m.table(width, room)...)
	}
	for i := range lines {
		lines[i] = ansi.Truncate(lines[i], width, "")
	}
	if m.height == 0 {
		return strings.Join(lines, "\n")
	}
	for len(lines) < max(m.height, heightMin)-1 {
		lines = append(lines, "")
	}
	return strings.Join(append(lines, m.foot(width)), "\n")
}

// head says how the mesh is.
func (m *model) head(width int) []string {
	s := &m.mesh.status
	slots, used := 0, 0
	for i := range m.mesh.workers {
		if m.mesh.workers[i].Status != string(labmesh.WorkerOffline) {
			slots, used = slots+m.mesh.workers[i].Slots, used+m.mesh.workers[i].SlotsUsed
		}
	}
	live := tones["ok"].Render("● live")
	if m.trouble != "" {
		live = tones["bad"].Render("○ not live")
	}
	left := fmt.Sprintf("%s  %s of %s, %d of %d slots taken", strong.Render("labmesh"), fmt.Sprint(s.Workers.Active), english.Plural(s.Workers.Total, "machine takes work", "machines take work"), used, slots)
	lines := []string{beside(left, live, width)}
	counts := fmt.Sprintf("running %d   waiting %d   ended %d", m.mesh.running(), m.mesh.sum(labmesh.Pending),
		m.mesh.sum(labmesh.Completed, labmesh.Failed, labmesh.Cancelled, labmesh.TimedOut))
	lines = append(lines, beside(counts, survival(s), width))
	warnings := s.Warnings
	if m.trouble != "" {
		warnings = append([]string{m.trouble}, warnings...)
	}
	for i, w := range warnings {
		if i == warningsMax {
			break
		}
		lines = append(lines, tones["warn"].Render(fit("! "+w, width)))
	}
	return lines
}

// survival says what the mesh survives at this moment.
func survival(s *api.Status) string {
	switch {
	case s.Leader == "":
		return "no leader just now"
	case len(s.StopsWithout) > 0:
		return "it stops when " + clean(s.StopsWithout[0].Hostname) + " does"
	case s.Survives == nil:
		return ""
	case *s.Survives == 0:
		return "it stops when one machine is lost"
	}
	return "it survives the loss of any " + english.PluralWord(*s.Survives, "machine", fmt.Sprintf("%d machines", *s.Survives))
}

// table is the list of the view, around the row that is chosen. room is how many rows there may be, 0 for all.
func (m *model) table(width, room int) []string {
	var names string
	var ids []string
	var row func(i int) string
	if m.view == viewMachines {
		list := m.shownWorkers()
		for i := range list {
			ids = append(ids, string(list[i].ID))
		}
		names = fmt.Sprintf("  %-16s %-13s %-13s %s", "MACHINE", "STATE", "SLOTS", "HAS")
		row = func(i int) string { return m.machine(&list[i], width) }
	} else {
		list := m.shownTasks()
		for _, t := range list {
			ids = append(ids, string(t.ID))
		}
		names = fmt.Sprintf("  %-12s %-*s %-14s %9s", "STATE", max(width-taskColumns, 4), "TASK", "MACHINE", "TIME")
		row = func(i int) string { return m.task(list[i], width) }
	}
	m.settle(ids)
	names = dim.Render(fit(names, width))
	if len(ids) == 0 {
		return []string{"", names, "  " + m.nothing()}
	}
	from, upto, place := 0, len(ids), ""
	if room > 0 && upto > room {
		from = min(max(m.row-room/2, 0), upto-room)
		upto = from + room
		place = fmt.Sprintf("%d to %d of %d", from+1, upto, len(ids))
		if all := m.mesh.sum(labmesh.Phases()...); m.view == viewTasks && m.filter == "" && all > len(ids) {
			place += fmt.Sprintf(" at hand, %d in all", all)
		}
	}
	lines := []string{beside("", dim.Render(place), width), names}
	for i := from; i < upto; i++ {
		line := row(i)
		if i == m.row && m.height > 0 {
			line = marked.Render(ansi.Strip(line))
		}
		lines = append(lines, line)
	}
	return lines
}

// nothing says what to type where there is nothing.
func (m *model) nothing() string {
	switch {
	case m.filter != "":
		return "Nothing matches the filter: esc clears it"
	case m.view == viewMachines:
		return "No machine: labmesh invite lets one in"
	case m.view == viewNow:
		return "Nothing runs, waits or failed in the last hour"
	}
	return "Nothing has run here yet: labmesh run -- hostname"
}

func (m *model) task(t *api.EventTask, width int) string {
	what := nameOf(t)
	if t.Error != "" && t.Status != labmesh.Completed {
		what += ": " + string(t.Error)
	}
	since := t.Created.Time
	switch {
	case t.Status.Final():
		since = t.Ended.Time
	case t.Status != labmesh.Pending && !t.Started.IsZero():
		since = t.Started.Time
	}
	long := short(m.now.Sub(since))
	if t.Status.Final() {
		long += " ago"
	}
	host := "-"
	if t.Worker != "" && t.Status != labmesh.Pending {
		host = m.mesh.host(t.Worker)
	}
	return fmt.Sprintf("  %s %s %s %9s", state(string(t.Status), 12), fit(what, max(width-taskColumns, 4)), fit(host, 14), long)
}

func (m *model) machine(w *api.WorkerSummary, width int) string {
	slots := fmt.Sprintf("%d of %d", w.SlotsUsed, w.Slots)
	if w.Slots <= boxesMax {
		slots = strings.Repeat("■", min(w.SlotsUsed, w.Slots)) + strings.Repeat("□", max(w.Slots-w.SlotsUsed, 0)) + " " + fmt.Sprintf("%d/%d", w.SlotsUsed, w.Slots)
	}
	has := fmt.Sprintf("%d CPUs, %.0f GiB", w.Capabilities.CPUs, w.Capabilities.MemoryGB)
	if gpus := w.Capabilities.Accelerators(); gpus != "" {
		has += ", " + gpus
	}
	if w.Reason != "" {
		has = string(w.Reason)
	}
	return fmt.Sprintf("  %s %s %s %s", fit(m.mesh.host(api.Text(w.ID)), 16), state(w.Status, 13), fit(slots, 13), fit(has, width-47))
}

// output is the end of what a task printed, below what became of it.
func (m *model) output(width, room int) []string {
	t := m.open
	lines := []string{strings.TrimRight(m.task(t, width), " ")}
	if t.Error != "" {
		lines = append(lines, tones["bad"].Render(fit("  "+string(t.Error), width)))
	}
	printed := strings.Split(strings.TrimRight(m.log, "\n"), "\n")
	if left := room - len(lines) - 1; len(printed) > left {
		printed = printed[len(printed)-max(left, 1):]
	}
	lines = append(lines, dim.Render(fit("  the end of its output", width)))
	for _, l := range printed {
		lines = append(lines, fit(lastWritten(l), width))
	}
	return lines
}

// foot is what the keys do, or what is asked.
func (m *model) foot(width int) string {
	switch {
	case m.ask != nil:
		return marked.Render(fit(m.ask.question()+"  y yes   any other key no", width))
	case m.typing:
		return fit("/"+m.filter+"█  enter keeps it, esc clears it", width)
	case m.said != "":
		return tones["warn"].Render(fit(m.said, width))
	case m.open != nil:
		return fit("esc back   c cancel   q quit", width)
	}
	keys := ""
	for i, name := range []string{"now", "machines", "tasks"} {
		key := fmt.Sprintf("%d %s", i+1, name)
		if view(i) == m.view {
			key = marked.Render(key)
		}
		keys += key + "  "
	}
	keys += map[view]string{viewMachines: "↑↓  enter its tasks  d drain"}[m.view]
	if m.view != viewMachines {
		keys += "↑↓  enter output  c cancel"
	}
	keys += "  / filter"
	if m.filter != "" {
		keys += ": " + clean(m.filter)
	}
	return ansi.Truncate(keys+"  q quit", width, "…")
}

// wholeProject begins the name of a suite of all tests, and of its tasks.
var wholeProject = regexp.MustCompile(`^\.(/(\.\.\.)?)?(, |$)`)

// nameOf is what people call a task. A suite is named by its paths, which tell little without the repository.
func nameOf(t *api.EventTask) string {
	switch name := string(t.Name); {
	case t.Repository == "":
	case wholeProject.MatchString(name):
		return t.Repository + strings.TrimLeft(name, "./")
	default:
		return t.Repository + ": " + name
	}
	return cmp.Or(string(t.Name), t.Does, string(t.ID))
}

func state(word string, width int) string {
	sign, ok := signs[word]
	if !ok {
		sign = [2]string{"·", "idle"}
	}
	return tones[sign[1]].Render(fit(sign[0]+" "+strings.ReplaceAll(word, "_", " "), width))
}

// short is a length of time in a few letters.
func short(d time.Duration) string {
	switch d = max(d, 0); {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm%02d", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%02d", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd", int(d.Hours()/24))
}
