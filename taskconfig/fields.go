package taskconfig

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// WrongType is the refusal of a field that holds JSON of another type than it should.
func WrongType(field string, e *json.UnmarshalTypeError) *labmesh.Error {
	return labmesh.RefuseField(field, "%s: it should be %s, not %s", field, typeWord(e.Type), e.Value)
}

// FieldOf is the field of a t that holds JSON of another type than it should. From Go 1.27 on the decoder also names the index or
// the key within that, which refusals do not have.
func FieldOf(t reflect.Type, e *json.UnmarshalTypeError) string {
	var kept []string
	for part := range strings.SplitSeq(e.Field, ".") {
		for t != nil && t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t != nil && t.Kind() == reflect.Map && t.Elem().Kind() != reflect.Struct {
			break
		}
		if t != nil && t.Kind() == reflect.Slice {
			if t = t.Elem(); strings.Trim(part, "0123456789") == "" {
				continue
			}
		}
		kept, t = append(kept, part), typeOfField(t, part)
	}
	return strings.Join(kept, ".")
}

// typeOfField is nil where t has no field that JSON calls so.
func typeOfField(t reflect.Type, name string) reflect.Type {
	if t == nil || t.Kind() != reflect.Struct {
		return nil
	}
	for _, f := range reflect.VisibleFields(t) {
		if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); strings.EqualFold(tag, name) {
			return f.Type
		}
	}
	return nil
}

// typeWord is what JSON calls values of type t, with its article.
func typeWord(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Map, reflect.Struct:
		return "an object"
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Pointer:
		return typeWord(t.Elem())
	}
	return "an integer"
}

// Unknown is the whole name of a field that a strict decoder of JSON does not know, as in requirements.hardwear, and the
// fields that its object may have. The decoder says the last part of the name alone.
func Unknown(name string, data json.RawMessage, t reflect.Type) (field string, known []string) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t.Kind() == reflect.Slice && t != reflect.TypeFor[json.RawMessage]():
		var list []json.RawMessage
		_ = json.Unmarshal(data, &list) // where it is no list there is nothing in it
		for i, one := range list {
			if field, known = Unknown(name, one, t.Elem()); known != nil {
				return fmt.Sprintf("[%d].%s", i, field), known
			}
		}
	case t.Kind() == reflect.Struct:
		types := map[string]reflect.Type{}
		for _, f := range reflect.VisibleFields(t) {
			if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); tag != "" {
				types[tag] = f.Type
				known = append(known, tag)
			}
		}
		var object map[string]json.RawMessage
		_ = json.Unmarshal(data, &object)
		for _, key := range slices.Sorted(maps.Keys(object)) {
			at := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, key) })
			if at < 0 && key == name {
				return name, known
			} else if at < 0 {
				continue
			}
			if field, in := Unknown(name, object[key], types[known[at]]); in != nil {
				return strings.Replace(key+"."+field, ".[", "[", 1), in
			}
		}
	}
	return name, nil
}
