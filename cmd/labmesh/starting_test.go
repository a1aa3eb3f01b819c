package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node/datadir"
)

// onWrite is a stream that does something when it is written to.
type onWrite func()

func (do onWrite) Write(p []byte) (int, error) {
	do()
	return len(p), nil
}

func TestACommandWaitsForANodeThatStartsForTheFirstTime(t *testing.T) {
	t.Parallel()
	for _, then := range []string{"it is ready", "Ctrl-C", "it has ended"} {
		t.Run(then, func(t *testing.T) {
			t.Parallel()
			dir, interrupted := t.TempDir(), make(chan struct{})
			must.Do(t, must.Get(datadir.Open(dir))(t).Close()) // a start that has failed
			if then != "it has ended" {
				defer must.Get(datadir.Open(dir))(t).Close()
			}
			a := newApp(nil, io.Discard, onWrite(func() {
				if then == "Ctrl-C" {
					close(interrupted)
					return
				}
				must.Do(t, os.WriteFile(filepath.Join(dir, "api.json"), []byte(`{"url":"http://127.0.0.1:1"}`), 0o600))
			}), func(string) (string, bool) { return "", false })
			a.dataDir, a.interrupted = dir, interrupted
			got := "it is ready"
			switch c, err := a.client(); {
			case err == nil:
				must.Do(t, c.Close())
			case exitCode(err) == exitInterrupted:
				got = "Ctrl-C"
			case strings.Contains(err.Error(), "no labmesh node found"):
				got = "it has ended"
			default:
				t.Fatal(err)
			}
			if got != then {
				t.Errorf("it has ended as for %q", got)
			}
		})
	}
}
