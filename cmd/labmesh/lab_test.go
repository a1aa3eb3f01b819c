package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestLabRefusesBadFlagsBeforeItStarts(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--mode both":                "none of all",
		"--mode worker":              "needs --coordinator",
		"--num-workers 0":            "1 to 16",
		"--chaos --num-workers 1":    "at least 2 workers",
		"--chaos --mode coordinator": "needs --mode all",
		"--seed 3":                   "add --chaos",
		"--run-time soon":            "number of seconds",
		"--run-time -5":              "number of seconds",
		"--run-time 2d":              "up to 24h",
		"--host 0.0.0.0":             "loopback",
		"--junit missing/lab.xml":    "cannot write",
		"--summary .":                "is a directory",
	} {
		if r := labmeshWith(t.Context(), "", nil, strings.Fields("lab "+line)...); r.code != exitUsage || !strings.Contains(r.err, want) {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestLabRunTimeIsSecondsOrHasAUnit(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{"60": time.Minute, "1.5": 1500 * time.Millisecond, "0": 0, "10m": 10 * time.Minute} {
		if got, err := parseRunTime(text); got != want || err != nil {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
}

func TestLabOverwritesNoLedger(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "lab.duckdb")
	for _, end := range []string{".1", ".2"} {
		must.Do(t, os.WriteFile(path, []byte("checksumDUCK"+end), 0o600))
		if old := must.Get(setLedgerAside(path))(t); old != path+end || !strings.HasSuffix(string(must.Get(os.ReadFile(old))(t)), end) {
			t.Errorf("it is now %s", old)
		}
	}
	must.Do(t, os.WriteFile(path, []byte("the only copy of a thesis"), 0o600))
	if old, err := setLedgerAside(path); err == nil {
		t.Errorf("another kind of file is now %s", old)
	}
}
