//go:build linux

package suite

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// compiler stands for Go's: it writes who it is into an archive and a header. The first starts another Go, and goes on with THEN once that
// waits for a lock or has ended.
const compiler = `#!/bin/sh
if [ "$WHO" = first ]; then
	for lock in 00/*; do inode=$(stat -c %i "$lock"); done
	(WHO=second sh ./link.sh 1 "$0" -o second/a.a -buildid "$OTHER" -asmhdr second/a.h; echo $? >code.part; mv code.part code) >/dev/null 2>&1 &
	until [ -e code ] || grep -q -- "-> FLOCK.*:$inode " /proc/locks; do sleep 0.01; done
	eval "$THEN"
fi
echo "$WHO" >"$2"
echo "$WHO" >"$6"
`

func TestAPackageIsCompiledOnceForChunksThatNeedItTogether(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/locks"); err != nil {
		t.Skip(err)
	}
	for name, c := range map[string]struct {
		other, then, second, says string
		fails                     bool
	}{
		"the same":        {other: "1/1", second: "first"},
		"another":         {other: "2/2", second: "second"},
		"with a message":  {other: "1/1", then: "echo can inline >&2", second: "second", says: "can inline\n"},
		"that fails":      {other: "1/1", then: "echo half >first/a.a; exit 2", second: "second", fails: true},
		"that is killed":  {other: "1/1", then: "kill -9 $PPID", second: "second", fails: true},
		"without a cache": {other: "1/1", second: "second"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "a [b]")
			for _, below := range []string{"00", "first", "second"} {
				must.Do(t, os.MkdirAll(filepath.Join(dir, below), 0o700))
			}
			for file, text := range map[string][]byte{"link.sh": linkScript, "compile.sh": compileScript, "compile.txt": []byte(compiler)} {
				must.Do(t, os.WriteFile(filepath.Join(dir, file), text, 0o700))
			}
			const both = `cp compile.txt compile; sh ./link.sh 1 ./compile -o first/a.a -buildid 1/1 -asmhdr first/a.h; code=$?
				until [ -e code ]; do sleep 0.01; done; exit $code`
			cache := dir
			if name == "without a cache" {
				cache = filepath.Join(dir, "gone")
			}
			cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", both)
			cmd.Dir, cmd.Env = dir, []string{"PATH=/usr/bin:/bin", "GOCACHE=" + cache, "WHO=first", "OTHER=" + c.other, "THEN=" + c.then}
			if said, err := cmd.Output(); (err != nil) != c.fails || string(said) != c.says {
				t.Errorf("the first said %q, error %v", said, err)
			}
			var got []string
			for _, file := range []string{"code", "second/a.a", "second/a.h"} {
				got = append(got, strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(dir, file)))(t))))
			}
			if want := fmt.Sprintf("0 %s %[1]s", c.second); strings.Join(got, " ") != want {
				t.Errorf("the second has %q, want %q", got, want)
			}
			if left := must.Get(os.ReadDir(filepath.Join(dir, "00")))(t); len(left) > 0 {
				t.Errorf("%v are left", left)
			}
		})
	}
}
