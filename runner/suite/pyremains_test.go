package suite

import (
	"fmt"
	"strings"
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

func TestTheStackOfAPythonWithoutTheGILComesBeforeThatOfC(t *testing.T) {
	t.Parallel()
	c, _ := quietIn(t, t.TempDir(), Config{Framework: Pytest})
	got := newPyChunk(c).stacks("Fatal Python error: Aborted\n\n<Cannot show all threads while the GIL is disabled>\nStack (most recent call first):\n" +
		"  File \"a.py\", line 4 in f\n\nCurrent thread's C stack trace (most recent call first):\n  Binary file \"python3\", at +0x1\n")
	if want := "Fatal Python error: Aborted\n\nCurrent thread 0x0 (most recent call first):\n  File \"a.py\", line 4 in f\n\nCurrent thread's C"; !strings.HasPrefix(got, want) {
		t.Error(got)
	}
}
