package lab_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/internal/zone"
	"github.com/labmesh/labmesh/lab"
)

// needsPrograms waits until both workers have begun. json is a module on both.
const needsPrograms = `import os, shutil, time, unittest
def setUpModule():
    open(os.path.join(os.environ["SIGNS"], os.environ["LABMESH_WORKER_ID"]), "w").close()
    while len(os.listdir(os.environ["SIGNS"])) < 2: time.sleep(0.01)
class T(unittest.TestCase):
    def test_zone(self): self.assertNotEqual(time.timezone, -(11 * 60 + 11) * 60)
    def test_locale(self): self.assertEqual((os.getenv("LC_ALL"), os.getenv("LC_TIME")), (None, "POSIX"))
    def test_files(self): self.assertNotEqual(os.popen("ulimit -n").read(), "999\n")
    def test_umask(self):
        mask = int(os.popen("umask").read(), 8)
        self.assertNotEqual(mask, 0o076)
        self.assertEqual(os.stat(__file__).st_mode & 0o777, 0o644 & ~mask)
    def test_needs(self): self.assertEqual(os.system("labtool"), 0)
    def test_bad(self):
        if not shutil.which("json"): self.skipTest("not here")
        self.fail()
`

// TestASuiteEndsAsOnTheWorkerThatHasItsPrograms, but not with the time zone, locale, umask and limits of that.
func TestASuiteEndsAsOnTheWorkerThatHasItsPrograms(t *testing.T) {
	t.Parallel()
	pythonFor(t, "unittest")
	if !zone.Known(zone.System()) {
		t.Skip("the time zone of this machine has no name")
	}
	programs, dir := t.TempDir(), t.TempDir()
	for _, name := range []string{"labtool", "json"} {
		must.WriteProgram(t, filepath.Join(programs, name), "#!/bin/sh\n")
	}
	places := []lab.Place{{}, {Run: []string{"sh", "-c", `umask 076 && ulimit -S -n 999 && exec env "$@"`, "sh", "LC_ALL=C", "TZ=ODD-11:11", "PATH=" + os.Getenv("PATH") + ":" + programs}}}
	n := start(t, lab.Config{Nodes: 2, Slots: 1, Place: func(i int) (lab.Place, error) { return places[i], nil }}).Nodes[0]
	for i := range 8 {
		must.Do(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("test_%d.py", i)), []byte(needsPrograms), 0o600))
	}
	cmd := n.Command(t.Context(), "test", "--env", "SIGNS="+t.TempDir(), dir)
	cmd.Env = append(cmd.Environ(), "LANG=C", "LC_ALL=", "LC_TIME=POSIX")
	out, _ := cmd.CombinedOutput() // the counts tell how it ended
	for _, want := range []string{"40 passed, 8 failed in", `which lacks "json, labtool"`} {
		if !strings.Contains(string(out), want) {
			t.Errorf("it does not say %q:\n%s", want, last(string(out), 3000))
		}
	}
}
