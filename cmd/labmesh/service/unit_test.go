package service_test

import (
	"encoding/xml"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/labmesh/service"
	"github.com/labmesh/labmesh/internal/must"
)

// odd are words that units and property lists have characters of their own for.
var odd = []string{"--tag", "site=b 2", "--config", `C:\x "y"`, "--tag", "cost=5$ 20%h", "--hostname", "böse'r & <Rechner>", ""}

func TestSystemdTakesTheUnit(t *testing.T) {
	t.Parallel()
	tool, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not installed")
	}
	for _, as := range []string{"", "root"} {
		path := filepath.Join(t.TempDir(), "labmesh.service")
		must.Do(t, os.WriteFile(path, []byte(service.Systemd(service.Node{Program: "/bin/true", Args: odd, User: as})), 0o600))
		out, err := exec.Command(tool, "verify", "--man=no", path).CombinedOutput()
		said := slices.DeleteFunc(strings.Split(string(out), "\n"), func(line string) bool {
			return !strings.Contains(line, path) || strings.Contains(line, "DelegateSubgroup") // which systemd has from version 254 on
		})
		if err != nil || len(said) > 0 {
			t.Errorf("as %q: %v\n%s", as, err, out)
		}
	}
}

func TestUnitKeepsWords(t *testing.T) {
	t.Parallel()
	unit := service.Systemd(service.Node{Program: "/usr/bin/labmesh", Args: odd, User: "lab"})
	want := `ExecStart=/usr/bin/labmesh up --tag "site=b 2" --config "C:\\x \"y\"" --tag "cost=5$$ 20%%h" --hostname "böse'r & <Rechner>" ""` + "\n"
	if !strings.Contains(unit, want) || !strings.Contains(unit, "\nUser=lab\n") || !strings.Contains(unit, "WantedBy=multi-user.target") {
		t.Errorf("%s\nlacks %s", unit, want)
	}
	if own := service.Systemd(service.Node{Program: "/x"}); strings.Contains(own, "User=") || !strings.Contains(own, "WantedBy=default.target") {
		t.Errorf("a service of one's own: %s", own)
	}
}

func TestPropertyListKeepsWords(t *testing.T) {
	t.Parallel()
	var list struct {
		Words []string `xml:"dict>array>string"`
	}
	must.Do(t, xml.Unmarshal([]byte(service.Launchd(service.Node{Program: "/usr/local/bin/labmesh", Args: odd, Log: "/tmp/log"})), &list))
	if want := append([]string{"/usr/local/bin/labmesh", "up"}, odd...); !slices.Equal(list.Words, want) {
		t.Errorf("%q, want %q", list.Words, want)
	}
}

var update = flag.Bool("update", false, "write the unit of the packages")

func TestPackagesCarryTheSameUnit(t *testing.T) {
	t.Parallel()
	const path = "../../../packaging/labmesh.service"
	if *update {
		must.Do(t, os.WriteFile(path, []byte(service.Packaged()), 0o644))
	}
	if string(must.Get(os.ReadFile(path))(t)) != service.Packaged() {
		t.Errorf("%s is out of date: run this test with -update", path)
	}
}

func TestUnitTakesNothingFromTasks(t *testing.T) {
	t.Parallel()
	inherited := regexp.MustCompile(`(?m)^(Protect|Private|Restrict|MemoryDeny|NoNewPrivileges|OOMScoreAdjust|DynamicUser|SystemCall).*`)
	if found := inherited.FindAllString(service.Packaged(), -1); found != nil {
		t.Errorf("tasks would inherit %q", found)
	}
}
