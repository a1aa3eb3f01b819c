package pack

import (
	"os/exec"
	"testing"
)

func TestWhatAProgramPrintsIsBounded(t *testing.T) {
	t.Parallel()
	out := limited{most: 1 << 20}
	cmd := exec.CommandContext(t.Context(), "head", "-c", "3000000", "/dev/zero")
	cmd.Stdout = &out
	if err := cmd.Run(); err == nil || out.full == nil || out.text.Len() > out.most {
		t.Errorf("%d bytes were kept of %d, and it ended with %v and %v", out.text.Len(), out.most, err, out.full)
	}
}
