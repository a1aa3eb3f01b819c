//go:build unix

package suite

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// linker stands for Go's: it says that it ran, and writes a program of 40 KiB that begins with its id.
const linker = `#!/bin/sh
echo linked
case $* in *external*) : >"${1#*=}/go.o" ;; *broken*) exit 2 ;; esac
while [ "$1" != -o ]; do shift; done
printf '%-40960s' "$3" >"$2"
command -p chmod +x "$2"
`

func TestATestProgramIsLinkedOnlyWhereItMayDiffer(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a [b]")
	tool, script, out := filepath.Join(dir, "link"), filepath.Join(dir, "link.sh"), filepath.Join(dir, "a.test")
	must.Do(t, os.MkdirAll(filepath.Join(dir, "00"), 0o700))
	must.Do(t, os.WriteFile(script, linkScript, 0o600))
	must.Do(t, os.WriteFile(tool+".txt", []byte(linker), 0o700))
	must.Do(t, exec.CommandContext(t.Context(), "cp", tool+".txt", tool).Run()) // no child of this process has it open then
	kept := func() []string { return filesLike(filepath.Join(dir, "00", "labmesh-")) }
	for i, c := range []struct {
		pkg, id, flag string
		damage        func(file string) error
		links         bool
		kept          int
	}{
		{pkg: "a", id: "1/x", links: true, kept: 1},
		{pkg: "a", id: "1/x", kept: 1},
		{pkg: "a", id: "2/x", links: true, kept: 1},
		{pkg: "a", id: "2/x", damage: func(file string) error { return os.WriteFile(file, make([]byte, 40<<10), 0o600) }, links: true, kept: 1},
		{pkg: "a", id: "2/x", damage: func(file string) error { return os.Chmod(file, 0o600) }, links: true, kept: 1},
		{pkg: "a", id: "2/x", kept: 1},
		{pkg: "b", id: "3/x", flag: "external", links: true, kept: 1},
		{pkg: "b", id: "3/x", flag: "external", links: true, kept: 1},
		{pkg: "b", id: "3/x", flag: "@flags", links: true, kept: 1},
		{pkg: "b", id: "3/x", flag: "broken", links: true, kept: 1},
		{pkg: "a", id: "2/x", flag: "-race", links: true, kept: 2},
		{pkg: "b", id: "3/x", links: true, kept: 2},
	} {
		if c.damage != nil {
			must.Do(t, c.damage(kept()[0]))
		}
		cmd := exec.CommandContext(t.Context(), "/bin/sh", script, "100", tool, "-o", out, "-buildid="+c.id, c.flag)
		cmd.Env = []string{"GOCACHE=" + dir, "TOOLEXEC_IMPORTPATH=" + c.pkg, "PATH=/none"}
		said, err := cmd.CombinedOutput()
		if (err != nil) != (c.flag == "broken") || string(said) != map[bool]string{true: "linked\n"}[c.links] || len(kept()) != c.kept {
			t.Fatalf("run %d, %+v: it said %q and kept %q, error %v", i, c, said, kept(), err)
		}
		if program, _ := os.ReadFile(out); err == nil && !strings.HasPrefix(string(program), "-buildid="+c.id+" ") {
			t.Errorf("run %d has the program %.20q", i, program)
		}
		must.Do(t, errors.Join(os.RemoveAll(out), os.RemoveAll(out+".tmp")))
	}
}
