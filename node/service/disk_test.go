package service

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestFilesAreCountedAgainWhenTheFiguresAreStale(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := &diskUse{dir: dir, ledger: filepath.Join(dir, "ledger.duckdb")}
	s := &Mesh{disk: d}
	taken := func() int64 {
		s.Disk() // which begins to count, if it is time
		d.mu.Lock()
		looking := d.looking
		if d.mu.Unlock(); looking != nil {
			<-looking
		}
		return s.Disk().Kinds[0].Bytes
	}
	if got := taken(); got != 0 || s.Disk().Total == 0 {
		t.Fatalf("an empty data dir: %+v", s.Disk())
	}
	must.Do(t, os.WriteFile(d.ledger, bytes.Repeat([]byte("row"), 10_000), 0o600))
	if got := taken(); got != 0 {
		t.Errorf("it was counted again at once: %d bytes", got)
	}
	if d.stale = time.Now().Add(-time.Second); taken() == 0 {
		t.Error("it was not counted again")
	}
}
