package service

import (
	"math"
	"testing"

	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/store"
)

func TestEventsBeginNoLaterThanTheView(t *testing.T) {
	t.Parallel()
	all := httpapi.EventID{Index: 7, N: math.MaxInt32}
	for newest, want := range map[store.Position]httpapi.EventID{{}: all, {Index: 7, N: 1}: {Index: 7, N: 1}, {Index: 8}: all} {
		if got := heldBy(newest, 7); got != want {
			t.Errorf("%v: %v", newest, got)
		}
	}
}
