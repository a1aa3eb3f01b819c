package zone

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestAZoneIsNamedByItsLink(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		"../usr/share/zoneinfo/Europe/Berlin": "Europe/Berlin", "/var/db/timezone/zoneinfo/Asia/Tokyo": "Asia/Tokyo", "/usr/share/zoneinfo/Etc/UTC": UTC, "/etc/other": "",
	} {
		link := filepath.Join(t.TempDir(), "localtime")
		must.Do(t, os.Symlink(target, link))
		if got := at(link); got != want {
			t.Errorf("%s is %q, want %q", target, got, want)
		}
	}
	file := filepath.Join(t.TempDir(), "localtime")
	if got := at(file); got != UTC {
		t.Errorf("none is %q", got)
	}
	must.Do(t, os.WriteFile(file, nil, 0o600))
	if got := at(file); got != "" {
		t.Errorf("a copy is %q", got)
	}
}
