package runner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

// TestMesonEndsAsItDoesAlone runs the command of the manual with the Meson of this machine. It holds for 1.0 and 1.12.
func TestMesonEndsAsItDoesAlone(t *testing.T) {
	t.Parallel()
	needProgram(t, "meson")
	const tap = "protocol: 'tap', "
	b := newBed(t)
	for name, c := range map[string]struct{ script, options, want, reason string }{
		"it passes":               {"echo 1..1; echo ok 1", tap, "passed", ""},
		"a subtest fails":         {"echo 1..2; echo ok 1; echo not ok 2", tap, "passed failed", "1/2 subtests passed"},
		"and ends the program":    {"echo 1..2; echo not ok 1; kill -ABRT $$", tap, "failed", "SIGABRT"},
		"and a crash follows":     {"echo 1..2; echo not ok 1; kill -SEGV $$", tap, "failed crashed", "SIGSEGV"},
		"it bails out":            {"echo 1..2; echo ok 1; echo Bail out! 2 is not 3; kill -ABRT $$", tap, "passed failed", "2 is not 3"},
		"it ends early":           {"echo 1..2; echo ok 1", tap, "passed failed", "Too few tests"},
		"it ends badly":           {"echo 1..1; echo ok 1; exit 3", tap, "passed failed", "exit status 3"},
		"it hangs":                {"echo 1..2; echo ok 1; exec sleep 600", tap + "timeout: 5", "passed timeout", "TIMEOUT"},
		"it hangs, without TAP":   {"exec sleep 600", "timeout: 1", "timeout", "TIMEOUT"},
		"it crashes, without TAP": {"echo loading; kill -SEGV $$", "", "failed", "SIGSEGV: loading"},
		"it should fail":          {"echo 1..1; echo not ok 1", tap + "should_fail: true", "xfailed", ""},
		"and does not":            {"echo 1..1; echo ok 1", tap + "should_fail: true", "passed failed", "UNEXPECTEDPASS"},
		"it prints such a line":   {"echo 1/1 other ERROR 0.01s; echo no luck; exit 1", "", "failed", "no luck"},
	} {
		t.Run(name, func(t *testing.T) {
			build := fmt.Sprintf("project('p')\ntest('a b', find_program('sh'), args: ['a.sh'], workdir: meson.source_root(), suite: ['x', 'y'], %s)", c.options)
			got := b.run(t, b.attempt(t, map[string]string{"meson.build": build, "a.sh": c.script}, suite.Config{Framework: suite.Command, Files: []string{"meson.build"}, Command: []string{
				"sh", "-c", "meson setup build && meson test -C build --print-errorlogs; s=$?; mv build/meson-logs/testlog.junit.xml $1; exit $s", "sh", "{junit}",
			}}))
			var verdicts []string
			var reason string
			for _, id := range got.order {
				verdicts, reason = append(verdicts, string(got.cases[id].Verdict)), junit.Reason(got.cases[id].Message)
			}
			if strings.Join(verdicts, " ") != c.want || !strings.Contains(reason, c.reason) {
				t.Errorf("%s%s\nwant %s: %s", got.verdicts(), reason, c.want, c.reason)
			}
		})
	}
}
