package api_test

import (
	"errors"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

func TestCountFrom(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ field, message, wantField, wantMessage string }{
		{"tasks[3].secrets", "tasks[3].secrets: there is no X", "tasks[10003].secrets", "tasks[10003].secrets: there is no X"},
		{"tasks[0]", "tasks[0]: Missing", "tasks[10000]", "tasks[10000]: Missing"},
		{"tasks", "tasks: there are none", "tasks", "tasks: there are none"},
		{"from", "from: x", "from", "from: x"},
	} {
		var e *labmesh.Error
		if err := api.CountFrom(10_000, labmesh.RefuseField(c.field, "%s", c.message)); !errors.As(err, &e) || e.Field != c.wantField || e.Message != c.wantMessage || e.Reason != labmesh.Invalid {
			t.Errorf("%s became %+v", c.message, e)
		}
	}
	if err := errors.New("x"); api.CountFrom(1, err) != err || api.CountFrom(1, nil) != nil {
		t.Error("another error was changed")
	}
}
