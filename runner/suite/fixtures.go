package suite

import (
	"fmt"
	"maps"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
)

// Limits on what a result says of them.
const (
	fixturesBytesMax = labmesh.ResultBytesMax / 8
	fixtureReasonMax = 80 // characters
)

// fixtures are those of pytest that may skip tests, each by its name and a digest of its parameters, each setUpClass, and each guard: a call of
// skip that tests come by. Whoever runs the suite compares them between chunks.
type fixtures struct {
	SetUp     []string          `json:"fixtures,omitempty"`
	SkippedBy map[string]string `json:"skipped_by,omitempty"` // with the reason, or its beginning
}

// addFixtures gives a chunk those of an interpreter, as far as there is room. Their reasons are to read as the records of tests do.
func addFixtures(c *chunk, more fixtures) {
	f, hide := &c.fixtures, output.NewRedactor(c.a.Secrets)
	room := fixturesBytesMax - len(encode(f))
	fits := func(texts ...string) bool { room -= len(encode(texts)); return room >= 0 }
	for _, key := range slices.Sorted(maps.Keys(more.SkippedBy)) {
		if f.SkippedBy == nil {
			f.SkippedBy = map[string]string{}
		}
		if reason := fmt.Sprintf("%.*s", fixtureReasonMax, hide.String(c.message(more.SkippedBy[key]))); fits(key, reason) {
			f.SkippedBy[key] = reason
		}
	}
	for _, key := range more.SetUp {
		if !slices.Contains(f.SetUp, key) && fits(key) {
			f.SetUp = append(f.SetUp, key)
		}
	}
}
