package suite

import (
	"testing"
	"time"
)

func TestSuitesOfOneRepositoryTakeTurnsWithOneAnother(t *testing.T) {
	t.Parallel()
	var turns Turns
	now := time.Now()
	enter := func(suite, repository string) *turn {
		one := &turn{mark: func([]byte) {}}
		if now = now.Add(kinAsksIn / 4); turns.enter(suite, repository, one, now) != nil {
			return nil
		}
		return one
	}
	a, stranger, b := enter("a", "r"), enter("s", "other"), enter("b", "r")
	if stranger.crowded() || !a.crowded() || !b.crowded() {
		t.Fatal("who had company")
	}
	if b.end(); enter("b", "r") != nil {
		t.Fatal("the second runs beside the first")
	}
	if a.end(); enter("a", "r") != nil {
		t.Fatal("the first goes on, though the second has waited")
	}
	if b = enter("b", "r"); b == nil || b.crowded() {
		t.Fatal("the second does not run alone")
	}
	began := now
	for a = nil; a == nil && now.Sub(began) < 2*kinPatience; {
		a = enter("a", "r")
	}
	if waited := now.Sub(began); a == nil || a.crowded() || waited < kinPatience-kinAsksIn {
		t.Fatalf("after %s: %+v", waited, a)
	}
}
