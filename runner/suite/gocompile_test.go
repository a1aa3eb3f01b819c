//go:build linux

package suite

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// compiler stands for Go's: it writes who it is into the files of its flags. The first starts another Go, and goes on with THEN once that
// waits for a lock or has ended. As in Go 1.28, what one calls its archive is that of another package for the other.
const compiler = `#!/bin/sh
if [ "$WHO" = first ]; then
	for lock in 00/*; do inode=$(stat -c %i "$lock"); done
	(WHO=second ID=$OTHER sh ./call.sh second 2.a; echo $? >code.part; mv code.part code) >/dev/null 2>&1 &
	until [ -e code ] || grep -q -- "-> FLOCK.*:$inode " /proc/locks; do sleep 0.01; done
	eval "$THEN"
fi
for arg; do
	case $arg in
	*.go | *cfg) ;;
	*/$WHO/*) echo "$WHO" >"${arg#-*=}" ;;
	esac
done
`

// compilerCall has that compile a package in a work directory, into an archive there.
const compilerCall = `work=$PWD/$1
sh ./link.sh 1 ./compile -o "$work/export/$2" -buildid "$ID" -importcfg "$work/importcfg" -asmhdr "$work/a.h" ${FLAG:+$FLAG "$work/a.o"} ${JOINED:+"$JOINED=$work/a.o"} "$work/a.go"
`

func TestAPackageIsCompiledOnceForChunksThatNeedItTogether(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/locks"); err != nil {
		t.Skip(err)
	}
	for name, c := range map[string]struct {
		other, then, second, says string
		more                      string // how it is told of a further file
		fails                     bool
	}{
		"the same":         {other: "1/1", second: "first"},
		"with an object":   {other: "1/1", more: "FLAG=-linkobj", second: "first"},
		"with a new file":  {other: "1/1", more: "FLAG=-new", second: "second"},
		"joined to a flag": {other: "1/1", more: "JOINED=-new", second: "second"},
		"another":          {other: "2/2", second: "second"},
		"with a message":   {other: "1/1", then: "echo can inline >&2", second: "second", says: "can inline\n"},
		"that fails":       {other: "1/1", then: "echo half >first/export/1.a; exit 2", second: "second", fails: true},
		"that is killed":   {other: "1/1", then: "kill -9 $PPID", second: "second", fails: true},
		"without a cache":  {other: "1/1", second: "second"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "a [b]")
			for _, below := range []string{"00", "first/export", "second/export"} {
				must.Do(t, os.MkdirAll(filepath.Join(dir, below), 0o700))
			}
			for file, text := range map[string][]byte{
				"link.sh": linkScript, "compile.sh": compileScript, "compile.txt": []byte(compiler), "call.sh": []byte(compilerCall), "second/export/1.a": []byte("other"),
			} {
				must.Do(t, os.WriteFile(filepath.Join(dir, file), text, 0o700))
			}
			const both = `cp compile.txt compile; ID=1/1 sh ./call.sh first 1.a; code=$?
				until [ -e code ]; do sleep 0.01; done; exit $code`
			cache := dir
			if name == "without a cache" {
				cache = filepath.Join(dir, "gone")
			}
			cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", both)
			cmd.Dir, cmd.Env = dir, []string{"PATH=/usr/bin:/bin", "GOCACHE=" + cache, "WHO=first", "OTHER=" + c.other, "THEN=" + c.then}
			files := []string{"code", "second/export/1.a", "second/export/2.a", "second/a.h"}
			if c.more != "" {
				cmd.Env, files = append(cmd.Env, c.more), append(files, "second/a.o")
			}
			if said, err := cmd.Output(); (err != nil) != c.fails || string(said) != c.says {
				t.Errorf("the first said %q, error %v", said, err)
			}
			var got []string
			for _, file := range files {
				got = append(got, strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(dir, file)))(t))))
			}
			if want := "0 other" + strings.Repeat(" "+c.second, len(files)-2); strings.Join(got, " ") != want {
				t.Errorf("the second has %q, want %q", got, want)
			}
			if left := must.Get(os.ReadDir(filepath.Join(dir, "00")))(t); len(left) > 0 {
				t.Errorf("%v are left", left)
			}
		})
	}
}
