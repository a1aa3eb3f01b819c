package suite

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailuresWithoutOutputAreWaitedForOnceInALook(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ids []string
		for n := range 100 {
			ids = append(ids, fmt.Sprintf("a.py::test_%d", n))
		}
		c, cases := quietIn(t, t.TempDir(), Config{Framework: Pytest, Cases: ids})
		s, began := newSession(newPyChunk(c), ids), time.Now()
		for n, id := range ids {
			if n == 50 {
				s.look(time.Now())
			}
			s.line(fmt.Appendf(nil, `{"e":"end","id":%q,"verdict":"failed"}`, id))
		}
		if took := time.Since(began); took != 100*time.Millisecond || len(*cases) != len(ids) {
			t.Errorf("%d verdicts in %s of virtual time", len(*cases), took)
		}
	})
}
