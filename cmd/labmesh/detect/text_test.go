package detect

import (
	"strings"
	"testing"
)

func FuzzIndex(f *testing.F) {
	for _, text := range []string{"", "v", "env", "viron environ", "eenviron", "os.enviro", "xviron os.environ environ", "env[", "[env["} {
		for _, sign := range []string{"environ", "env[", "e", "[e"} {
			f.Add(text, sign)
		}
	}
	f.Fuzz(func(t *testing.T, text, sign string) {
		if got, want := index([]byte(text), sign), strings.Index(text, sign); got != want {
			t.Errorf("%q is at %d of %q, want %d", sign, got, text, want)
		}
	})
}
