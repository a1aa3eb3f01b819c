package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
)

func TestTheReasonOfAGoTestIsNoLineOfItsLog(t *testing.T) {
	t.Parallel()
	sources, dir := goSources{}, t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("t.Log(x)\nt.Errorf(x)\nhelp(t)\nrequire.True(t, x)\n"), 0o600))
	for text, want := range map[string]string{
		"a_test.go:1: up\n    a_test.go:2: first\n    a_test.go:2: second\n    a_test.go:1: down":     "a_test.go:2: first",
		"noise\n    a_test.go:3: up\n    a_test.go:3: bad\n    logger.go:9: down":                     "a_test.go:3: bad",
		"noise\n    a_test.go:4: \n        \tError Trace:\tx\n        \tError:      \tShould be true": "a_test.go:4: Should be true",
		"noise\n    a_test.go:99: no such line":                                                       "a_test.go:99: no such line",
		"a_test.go:1: said before t.Fail":                                                             "a_test.go:1: said before t.Fail",
	} {
		if got := sources.reasonFirst(dir, text); junit.Reason(got) != want || !strings.HasSuffix(got, text) {
			t.Errorf("%q, want the reason %q", got, want)
		}
	}
}

func TestAMessageThatIsCutKeepsItsReason(t *testing.T) {
	t.Parallel()
	secrets := map[string]string{"KEY": strings.Repeat("Z", 700)}
	frames := strings.Repeat("  File \"a.py\", line 1, in ü\n", 200)
	const want = "ValueError: [secret KEY]"
	raised := "ValueError: " + secrets["KEY"] + "\n"
	for _, text := range []string{
		frames + "E   " + raised + strings.Repeat("E   more\n", 900),
		frames + "E   " + raised + "--- Captured stdout call ---\n" + frames,
		"Traceback (most recent call last):\n" + frames + raised,
	} {
		if got := fit(text, labmesh.CaseMessageBytesMax, secrets); junit.Reason(got) != want || len(got) > labmesh.CaseMessageBytesMax || strings.Contains(got, "Z") {
			t.Errorf("the reason is %q in %d bytes", junit.Reason(got), len(got))
		}
	}
	if got := clip(frames+labmesh.LeftOut(1e9)+frames, 1000); !strings.Contains(got, "[labmesh: 100001") {
		t.Errorf("what was left out before is not counted: %s", got)
	}
}
