package service

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestFilesAreCountedOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		ledger := filepath.Join(dir, "ledger.duckdb")
		s := &Mesh{disk: &diskUse{dir: dir, ledger: ledger}}
		taken := func() int64 {
			s.Disk() // which begins to count, if it is time
			synctest.Wait()
			return s.Disk().Kinds[0].Bytes
		}
		if got := s.Disk(); got == nil || got.Total == 0 || got.Kinds[0].Bytes != 0 {
			t.Fatalf("an empty data dir: %+v", got)
		}
		must.Do(t, os.WriteFile(ledger, bytes.Repeat([]byte("row"), 10_000), 0o600))
		if got := taken(); got != 0 {
			t.Errorf("it was counted again at once: %d bytes", got)
		}
		time.Sleep(diskFresh + time.Second)
		if taken() == 0 {
			t.Error("it was not counted again after a minute")
		}
	})
}
