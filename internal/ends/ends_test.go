package ends

import (
	"fmt"
	"strings"
	"testing"
)

func TestBothEndsAreKept(t *testing.T) {
	t.Parallel()
	var text Text
	for i := range 100_000 {
		text.Add(fmt.Sprintln(i))
	}
	got := text.String()
	if !strings.HasPrefix(got, "0\n1\n") || !strings.HasSuffix(got, "99998\n99999\n") || !strings.Contains(got, "left out here") || len(got) > 4*Usual {
		t.Errorf("%d bytes: %.40q … %q", len(got), got, got[len(got)-40:])
	}
}

func TestOnlyWhatIsTooLongIsCut(t *testing.T) {
	t.Parallel()
	for added, want := range map[string]string{
		"":          "",
		"ääää":      "ääää",
		"ääääääää!": "ä\uFFFD\n[labmesh: 11 bytes left out here]\nä!",
	} {
		text := Text{Each: 3}
		if text.Add(added); text.String() != want || text.Head() != added[:min(len(added), 3)] {
			t.Errorf("%q, want %q", text.String(), want)
		}
	}
}
