// Package taskconfig says what the config of a custom, a test or a suite task may hold. Whoever takes a task asks it, and
// so does the runner of a node, so that what is taken can be run. The types of the configs are words of the mesh, such as
// [labmesh.CustomConfig]; for benchmarks [labmesh/bench.Config] does the same.
//
// The package is pure.
package taskconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/bench"
)

// Check refuses a config that does not suit the kind of its task. Fields that nodes do not know are left alone, since
// a light worker may know them; [CheckForNode] refuses them.
func Check(kind labmesh.Kind, config json.RawMessage) *labmesh.Error {
	return check(kind, config, false)
}

// CheckForNode refuses what the runner of a node would refuse, in the same words.
func CheckForNode(kind labmesh.Kind, config json.RawMessage) *labmesh.Error {
	return check(kind, config, true)
}

func check(kind labmesh.Kind, config json.RawMessage, strict bool) (refused *labmesh.Error) {
	switch {
	case kind == labmesh.Custom:
		_, refused = parse(config, strict, checkCustom)
	case kind == labmesh.Test && IsChunk(config):
		_, refused = parse(config, strict, checkChunk)
	case kind == labmesh.Test:
		_, refused = parse(config, strict, checkTest)
	case kind == labmesh.Suite:
		_, refused = parse(config, false, checkSuite) // the mesh reads it by itself
	}
	return refused
}

// Custom reads the config of a custom task for the runner of a node.
func Custom(config json.RawMessage) (labmesh.CustomConfig, *labmesh.Error) {
	return parse(config, true, checkCustom)
}

// Test reads the config of a test task that runs one file, for the runner of a node.
func Test(config json.RawMessage) (labmesh.TestConfig, *labmesh.Error) {
	return parse(config, true, checkTest)
}

// Chunk reads the config of a test task that is a chunk of a suite, for the runner of a node.
func Chunk(config json.RawMessage) (labmesh.ChunkConfig, *labmesh.Error) {
	return parse(config, true, checkChunk)
}

// IsChunk reports whether the config of a test task is that of a chunk of a suite: it names a framework, and no file.
func IsChunk(config json.RawMessage) bool {
	var c struct {
		Framework any `json:"framework"`
		File      any `json:"test_file"`
	}
	return json.Unmarshal(config, &c) == nil && c.Framework != nil && c.File == nil
}

// parse reads a config, which must be an object, and checks it. Strict refuses fields that C does not have.
func parse[C any](config json.RawMessage, strict bool, check func(*C) *labmesh.Error) (c C, refused *labmesh.Error) {
	if len(config) == 0 || string(config) == "null" {
		return c, missing("config")
	}
	d := json.NewDecoder(bytes.NewReader(config))
	if strict {
		d.DisallowUnknownFields()
	}
	err := d.Decode(&c)
	if err == nil {
		if _, end := d.Token(); !errors.Is(end, io.EOF) {
			return c, labmesh.RefuseField("config", "config: something follows its end")
		}
		return c, check(&c)
	}
	var wrong *json.UnmarshalTypeError
	if errors.As(err, &wrong) {
		return c, WrongType(strings.TrimSuffix("config."+FieldOf(reflect.TypeFor[C](), wrong), "."), wrong)
	}
	if name, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
		field, known := Unknown(strings.Trim(name, `"`), config, reflect.TypeFor[C]())
		return c, refuse(field, "there is no such field: %s", bench.Hint(field[strings.LastIndexByte(field, '.')+1:], known))
	}
	return c, labmesh.RefuseField("config", "config: %s", strings.TrimPrefix(err.Error(), "json: "))
}

func missing(field string) *labmesh.Error {
	return labmesh.RefuseField(field, "Missing required field: %s", field)
}

// refuse makes a refusal of a field of the config.
func refuse(field, format string, args ...any) *labmesh.Error {
	return labmesh.RefuseField("config."+field, "config."+field+": "+format, args...)
}
