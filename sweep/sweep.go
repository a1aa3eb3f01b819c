// Package sweep makes the tasks of a sweep: from a template, in which {name} stands for a value, and a matrix of
// values. Each task is a cell with a number, and the same number gives the same task for as long as the sweep is
// stored: another node may go on with it, or a newer build.
//
// The package is pure.
package sweep

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/taskfile"
)

// checkedMax is how many cells of a sweep are checked before it is submitted; of larger ones each value once.
const checkedMax = 2000

// Plan is a sweep whose cells can be made.
type Plan struct {
	name   string
	matrix *matrix
	task   *taskfile.Template
}

// same are the fields of a task that are the same for all cells of a sweep: who may submit it is asked once.
var same = []string{"type", "name", "secrets", "bundle", "depends_on", "depends_when"}

// New reads a sweep. All its cells have the name.
func New(name string, template, values json.RawMessage) (*Plan, error) {
	m, err := readMatrix(values)
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(template, &fields); err != nil || fields == nil {
		return nil, labmesh.RefuseField("template", "template: it should be a task, as a JSON object")
	}
	for _, field := range []string{"task_id", "idempotency_key"} {
		if fields[field] != nil {
			return nil, labmesh.RefuseField(field, "%s: each cell of a sweep has one of its own: leave it out", field)
		}
	}
	for _, field := range same {
		part, err := taskfile.ReadTemplate(orNull(fields[field]), m.names, "value")
		if err == nil && len(part.Unused()) < len(m.names) {
			return nil, labmesh.RefuseField(field, "%s: it is the same for all cells of a sweep, and holds no value of the matrix; the labels of a cell are its values", field)
		}
	}
	t, err := taskfile.ReadTemplate(template, m.names, "value")
	if err != nil {
		return nil, labmesh.Refuse(labmesh.Invalid, "%v", err)
	}
	return &Plan{name, m, t}, nil
}

func orNull(raw json.RawMessage) json.RawMessage {
	if raw == nil {
		return json.RawMessage("null")
	}
	return raw
}

// Names are those of the values, in the order of the matrix.
func (p *Plan) Names() []string { return p.matrix.names }

// Unused are the names that stand nowhere in the template.
func (p *Plan) Unused() []string { return p.task.Unused() }

// Cells is how many there are.
func (p *Plan) Cells() int { return p.matrix.cells() }

// Values are the values of a cell, in the order of their names; "" for what it lacks.
func (p *Plan) Values(cell int) []string { return p.matrix.values(cell) }

// Task is the task of a cell.
func (p *Plan) Task(cell int) (labmesh.Spec, error) {
	s, err := p.with(p.matrix.values(cell), taskfile.DecodeSpec)
	if err != nil {
		return s, fmt.Errorf("cell %d: %w", cell, err)
	}
	return s, nil
}

// with is the task with some values.
func (p *Plan) with(values []string, read func(json.RawMessage) (labmesh.Spec, error)) (labmesh.Spec, error) {
	raw, err := p.task.Fill(values)
	if err != nil {
		return labmesh.Spec{}, err
	}
	s, err := read(raw)
	if err != nil {
		return s, err
	}
	s.Name = p.name
	labels := make(map[string]string, len(s.Labels)+len(values))
	for i, name := range p.matrix.names {
		if values[i] != "" {
			labels[name] = label(values[i])
		}
	}
	maps.Copy(labels, s.Labels)
	s.Labels = labels
	api.Place(&s)
	return s, nil
}

// label is a value as a label can hold it.
func label(value string) string {
	value = strings.ReplaceAll(value, "\x00", "")
	if utf8.RuneCountInString(value) > api.LabelCharsMax {
		return string([]rune(value)[:api.LabelCharsMax-1]) + "…"
	}
	return value
}

// Check refuses a sweep if one of its cells cannot be submitted. Of a large one it looks at each value once.
func (p *Plan) Check() error {
	check := func(values []string) error {
		s, err := p.with(values, taskfile.ReadSpec)
		if err == nil && s.Kind == labmesh.Suite {
			err = labmesh.RefuseField("type", "type: a suite is no cell of a sweep")
		}
		if err == nil {
			err = api.ValidateSpec(taskfile.Local(s))
		}
		if err != nil {
			return fmt.Errorf("%w (%s)", err, p.matrix.describe(values))
		}
		return nil
	}
	n := p.Cells()
	if n <= checkedMax {
		for i := range n {
			if err := check(p.matrix.values(i)); err != nil {
				return err
			}
		}
		return nil
	}
	for a := range p.matrix.axes {
		values := p.matrix.values(0)
		for i := range min(p.matrix.axes[a].n, checkedMax) {
			values[a] = p.matrix.axes[a].at(i)
			if err := check(values); err != nil {
				return err
			}
		}
	}
	return check(p.matrix.values(n - 1))
}

// TaskID is the id of a cell of a sweep.
func TaskID(sweep string, cell int) labmesh.TaskID {
	return labmesh.TaskID(sweep + "." + strconv.Itoa(cell))
}

// Awaits looks at a task that all cells depend on, and that has ended: it is why there can be no cell; nil if all is well.
func Awaits(s *labmesh.Spec, id labmesh.TaskID, ended labmesh.Phase) error {
	if s.DependsWhen == "any" || (ended == labmesh.Completed) == (s.DependsWhen != "failed") {
		return nil
	}
	return labmesh.RefuseField("depends_on", "depends_on: task %s is %s", id, ended)
}
