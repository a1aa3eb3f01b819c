package suite

import (
	"maps"
	"slices"

	"github.com/labmesh/labmesh"
)

// fixturesBytesMax bounds what a result says of them.
const fixturesBytesMax = labmesh.ResultBytesMax / 8

// fixtures are those of pytest that may skip tests, each by its name and a digest of its parameters, and each setUpClass. Whoever runs the
// suite compares them between chunks.
type fixtures struct {
	SetUp     []string          `json:"fixtures,omitempty"`
	SkippedBy map[string]string `json:"skipped_by,omitempty"` // with the reason, or its beginning
}

// add takes those of an interpreter, as far as there is room.
func (f *fixtures) add(more fixtures) {
	room := fixturesBytesMax - len(encode(f))
	fits := func(texts ...string) bool { room -= len(encode(texts)); return room >= 0 }
	for _, key := range slices.Sorted(maps.Keys(more.SkippedBy)) {
		if f.SkippedBy == nil {
			f.SkippedBy = map[string]string{}
		}
		if fits(key, more.SkippedBy[key]) {
			f.SkippedBy[key] = more.SkippedBy[key]
		}
	}
	for _, key := range more.SetUp {
		if !slices.Contains(f.SetUp, key) && fits(key) {
			f.SetUp = append(f.SetUp, key)
		}
	}
}
