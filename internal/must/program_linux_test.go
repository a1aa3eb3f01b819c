package must_test

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestProgramsRunWhileOthersAreWritten(t *testing.T) {
	for n := range 8 {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "program")
			for range 100 {
				must.WriteProgram(t, path, "#!/bin/sh\n")
				must.Do(t, exec.CommandContext(t.Context(), path).Run())
			}
		})
	}
}
