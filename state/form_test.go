package state

import (
	"encoding/json"
	"reflect"
	"testing"
)

// TestFormOfSnapshots: replicas compare hashes only where their builds write the same fields. Whoever adds a field to
// what a snapshot holds has it empty below a new feature level, and says so in the field's tag.
func TestFormOfSnapshots(t *testing.T) {
	t.Parallel()
	forms := map[int]string{8: "2aedcc57f39a", 9: "2559901d8bc9", 10: "be5ecf76797a"}
	if reflect.TypeFor[json.RawMessage]().Name() != "RawMessage" { // Go 1.27 has another encoder, which does not write all text alike
		forms = map[int]string{8: "9aa819b3d617", 9: "2b636cd01796", 10: "32bc3988f448"}
	}
	for level, want := range forms {
		if got := Form(level); got != want {
			t.Errorf("at level %d snapshots have the form %s, and had %s", level, got, want)
		}
	}
}
