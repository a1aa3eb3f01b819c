// Package taskfile reads tasks as people write them down: YAML, JSON or JSON Lines,
// and tables whose rows fill a template.
//
// Text stays as it was typed. Where a field of a task holds text, the letters of the
// file are its value, whatever YAML would make of them: 1.10, 007, 2026-03-01 and yes
// reach the program so. What could be meant in two ways is refused, with its line, its
// field and what to write instead.
//
// The package is pure.
package taskfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/bench"
	"github.com/labmesh/labmesh/each"
	"github.com/labmesh/labmesh/saved"
	"github.com/labmesh/labmesh/taskconfig"
)

// Task is a task of a file. With ForEach it stands for one task for each of what
// that names. With Matrix it stands for a sweep: Source is its template, and Spec has its name and bundle alone.
type Task struct {
	labmesh.Spec
	ForEach string
	Matrix  json.RawMessage
	When    *api.When       // it is to be submitted at set times
	Source  json.RawMessage // the task as JSON
	Place   string          // where it is from, e.g. task 2 (line 7)

	at func(field string) int
}

// Blame says where in its file a task has what the mesh refused.
func (t *Task) Blame(refused *labmesh.Error) error {
	err := fmt.Errorf("%s: %w", t.Place, refused)
	if line := t.at(refused.Field); line > 0 && !strings.HasSuffix(t.Place, fmt.Sprintf("(line %d)", line)) {
		return fmt.Errorf("%w (line %d)", err, line)
	}
	return err
}

// item is one task of an input, not yet checked.
type item struct {
	raw  json.RawMessage
	line int                    // where it begins
	at   func(field string) int // the line of one of its fields
}

// Parse reads and checks the tasks of a file with the given extension: one, a list,
// or several one after the other. All are checked as the mesh will check them.
func Parse(data []byte, ext string) ([]Task, error) {
	data, err := saved.Text(data)
	if err != nil {
		return nil, err
	}
	split := splitYAML
	switch {
	case isJSON(data, ext):
		split = splitJSON
	case bytes.Contains(data, []byte("matrix")):
		split = splitSweeps
	}
	items, err := split(data)
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, errors.New("there is no task in it")
	}
	tasks := make([]Task, len(items))
	for i, it := range items {
		if tasks[i], err = it.task(); err != nil {
			return nil, fmt.Errorf("task %d (line %d): %w", i+1, it.line, err)
		}
		tasks[i].Place, tasks[i].at = fmt.Sprintf("task %d (line %d)", i+1, it.line), it.at
	}
	return tasks, nil
}

func isJSON(data []byte, ext string) bool {
	switch strings.ToLower(ext) {
	case ".json", ".jsonl", ".ndjson":
		return true
	case ".yaml", ".yml":
		return false
	}
	start := bytes.TrimLeft(data, " \t\r\n")
	return len(start) > 0 && (start[0] == '{' || start[0] == '[')
}

// splitSweeps finds the tasks of a file in which {name} may stand for a value: where one of them has a matrix.
func splitSweeps(data []byte) ([]item, error) {
	items, err := templates(data)
	if slices.ContainsFunc(items, func(it item) bool { return fieldOf(it.raw, "matrix") != nil }) {
		return items, nil
	}
	plain, plainErr := splitYAML(data)
	if plainErr != nil && err != nil {
		return nil, err
	}
	return plain, plainErr
}

// fieldOf is a field of a JSON object, nil where it has none of the name.
func fieldOf(raw json.RawMessage, name string) json.RawMessage {
	var fields map[string]json.RawMessage
	if json.Unmarshal(raw, &fields) != nil {
		return nil
	}
	return fields[name]
}

// task reads and checks one task. Its error ends in the line of the field at fault,
// where the task does not begin there.
func (it item) task() (Task, error) {
	t, err := parseTask(it.raw)
	var refused *labmesh.Error
	if err != nil && (strings.HasSuffix(err.Error(), "a string, not number") || strings.HasSuffix(err.Error(), "a string, not bool")) {
		err = fmt.Errorf("%w: put it in quotes", err)
	}
	if errors.As(err, &refused) && refused.Field != "" {
		if line := it.at(refused.Field); line > 0 && line != it.line {
			return t, fmt.Errorf("%w (line %d)", err, line)
		}
	}
	return t, err
}

// parseTask reads and checks one task and what it is to be done for.
func parseTask(raw json.RawMessage) (t Task, err error) {
	t.Source = raw
	if t.When, raw, err = api.CutWhen(raw); err != nil {
		return t, err
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(raw, &fields) == nil && fields["matrix"] != nil {
		if fields[each.Label] != nil {
			return t, labmesh.RefuseField(each.Label, "%s: a task has either that or a matrix", each.Label)
		}
		if t.When != nil {
			return t, labmesh.RefuseField("schedule", "schedule: a task has either that or a matrix")
		}
		t.Matrix = fields["matrix"]
		delete(fields, "matrix")
		t.Source = encode(fields)
		_ = json.Unmarshal(fields["name"], &t.Name) // who makes its tasks checks them
		_ = json.Unmarshal(fields["bundle"], &t.Bundle)
		return t, nil
	}
	if fields[each.Label] != nil {
		if err := json.Unmarshal(fields[each.Label], &t.ForEach); err != nil {
			return t, labmesh.RefuseField(each.Label, "%s: it is a text such as %s", each.Label, each.Worker)
		}
		if refused := each.Check(t.ForEach); refused != nil {
			return t, refused
		}
		delete(fields, each.Label)
		if raw, err = json.Marshal(fields); err != nil {
			return t, err
		}
	}
	t.Spec, err = ReadSpec(raw)
	return t, err
}

// ReadSpec reads and checks one task.
func ReadSpec(raw json.RawMessage) (labmesh.Spec, error) {
	s := labmesh.Spec{Priority: api.PriorityDefault}
	raw, err := api.Moments(sharedGPU(raw), time.Local)
	if err != nil {
		return s, err
	}
	if refused := api.CheckText(raw); refused != nil {
		return s, refused
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	err = d.Decode(&s)
	var wrong *json.UnmarshalTypeError
	switch {
	case errors.As(err, &wrong) && wrong.Field == "":
		return s, errors.New("a task should be an object")
	case errors.As(err, &wrong):
		return s, taskconfig.WrongType(taskconfig.FieldOf(reflect.TypeFor[labmesh.Spec](), wrong), wrong)
	case err != nil && strings.HasPrefix(err.Error(), "json: unknown field "):
		name := strings.Trim(strings.TrimPrefix(err.Error(), "json: unknown field "), `"`)
		field, _ := taskconfig.Unknown(name, raw, reflect.TypeFor[labmesh.Spec]())
		return s, labmesh.RefuseField(field, "%s: there is no such field%s", field, meant(name))
	case err != nil:
		return s, err
	}
	return s, api.ValidateSpec(Local(s))
}

// DecodeSpec reads a task of which one like it was checked before.
func DecodeSpec(raw json.RawMessage) (labmesh.Spec, error) {
	s := labmesh.Spec{Priority: api.PriorityDefault}
	err := json.Unmarshal(sharedGPU(raw), &s)
	return s, err
}

// sharedGPU is a task with gpu_share in place of gpus, where that is a part of one.
func sharedGPU(raw json.RawMessage) json.RawMessage {
	if !bytes.Contains(raw, []byte(`"gpus"`)) {
		return raw
	}
	var task, needs map[string]json.RawMessage
	if json.Unmarshal(raw, &task) != nil || json.Unmarshal(task["requirements"], &needs) != nil || needs["gpu_share"] != nil {
		return raw
	}
	if part, err := strconv.ParseFloat(string(needs["gpus"]), 64); err != nil || part <= 0 || part >= 1 {
		return raw
	}
	needs["gpu_share"] = needs["gpus"]
	delete(needs, "gpus")
	task["requirements"] = encode(needs)
	return encode(task)
}

// meant names the field of a task that somebody may have meant by another name.
func meant(name string) string {
	var known []string
	for _, t := range []reflect.Type{taskShape, reflect.TypeFor[labmesh.Requirements](), reflect.TypeFor[labmesh.Limits](), reflect.TypeFor[labmesh.RetryPolicy]()} {
		for _, f := range reflect.VisibleFields(t) {
			if field, _, _ := strings.Cut(f.Tag.Get("json"), ","); field != "" && field != "-" {
				known = append(known, field)
			}
		}
	}
	if hint := bench.Hint(name, known); strings.HasPrefix(hint, "did you mean") {
		return ": " + hint
	}
	return ""
}

// Local is s as it can be checked before its bundle, a directory here, is uploaded.
func Local(s labmesh.Spec) *labmesh.Spec {
	if s.Bundle != "" && !api.ValidContentID(s.Bundle) {
		s.Bundle = strings.Repeat("0", 64) // it will have one
	}
	return &s
}
