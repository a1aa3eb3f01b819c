package cover_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh/suite/cover"
)

func TestProfilesAreMerged(t *testing.T) {
	t.Parallel()
	const go126 = "mode: count\nc.go:3.19,8.11 3 1\nc.go:8.11,8.23 1 1\nc.go:8.38,12.3 2 0\nc.go:17.9,17.9 0 0\nc.go:18.9,19.6 1 0\n"
	const go127 = "mode: count\nc.go:4.2,5.1 1 1\nc.go:7.2,8.11 2 1\nc.go:8.13,8.23 1 0\nc.go:9.3,10.1 1 1\nc.go:11.3,12.1 1 1\nc.go:17.9,17.9 0 0\nc.go:19.3,19.6 1 0\n"
	for name, c := range map[string]struct {
		parts       []string
		want, share string
	}{
		"covered in one": {[]string{"mode: set\nx/a.go:3.1,5.2 2 0\nx/a.go:10.1,12.2 1 1\n", "mode: set\nx/a.go:3.1,5.2 2 1\nx/b/b.go:1.1,2.2 1 0\n"},
			"mode: set\nx/a.go:3.1,5.2 2 1\nx/a.go:10.1,12.2 1 1\nx/b/b.go:1.1,2.2 1 0\n", "coverage: 75.0% of statements"},
		"counted": {[]string{"mode: count\nx/a.go:3.1,5.2 2 3\nx/a.go:3.1,5.2 2 1\n", "mode: count\nx/a.go:3.1,5.2 2 4\n"},
			"mode: count\nx/a.go:3.1,5.2 2 8\n", "coverage: 100.0% of statements"},
		"more than a number holds": {[]string{"mode: atomic\nx/a.go:3.1,5.2 1 9223372036854775807\n", "mode: atomic\nx/a.go:3.1,5.2 1 7\n"},
			"mode: atomic\nx/a.go:3.1,5.2 1 9223372036854775807\n", "coverage: 100.0% of statements"},
		"of an older Go and a newer": {[]string{go126, go127},
			"mode: count\nc.go:3.19,8.11 3 2\nc.go:8.11,8.23 1 1\nc.go:8.38,12.3 2 1\nc.go:17.9,17.9 0 0\nc.go:18.9,19.6 1 0\n", "coverage: 85.7% of statements"},
		"of a newer Go and an older": {[]string{go127, go126},
			"mode: count\nc.go:4.2,5.1 1 2\nc.go:7.2,8.11 2 2\nc.go:8.13,8.23 1 1\nc.go:9.3,10.1 1 1\nc.go:11.3,12.1 1 1\nc.go:17.9,17.9 0 0\nc.go:19.3,19.6 1 0\n", "coverage: 85.7% of statements"},
		"odd names":     {[]string{"mode: set\r\nC:/a b:c.go:3.1,5.2 1 0\r\n"}, "mode: set\nC:/a b:c.go:3.1,5.2 1 0\n", "coverage: 0.0% of statements"},
		"no statements": {[]string{"mode: set\n"}, "mode: set\n", "coverage: [no statements]"},
		"nothing":       {[]string{""}, "", "coverage: [no statements]"},
	} {
		var p cover.Profile
		for _, part := range c.parts {
			if err := p.Add(strings.NewReader(part)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		var b strings.Builder
		if n, err := p.WriteTo(&b); err != nil || int(n) != b.Len() || b.String() != c.want {
			t.Errorf("%s: %d bytes, %v\n%s", name, n, err, b.String())
		}
		if _, all := p.Shares(); all.String() != c.share {
			t.Errorf("%s: %s, want %s", name, all, c.share)
		}
	}
}

func TestWhatIsNoProfileIsRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"x/a.go:3.1,5.2 1 1\n", "mode: set\nhello\n", "mode: set\nx/a.go:3.1,5.2 1\n", "mode: set\nx/a.go:3.1,5.2,6.7 1 1\n", "mode: set\nx/a.go:3.1,5.2 1 -1\n", "mode: set\nmode: count\n"} {
		if err := new(cover.Profile).Add(strings.NewReader(text)); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
