package suites

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/labmesh/labmesh/internal/onecore"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/suite/run"
)

func TestASuiteSaysAgainWhyItWaits(t *testing.T) {
	t.Parallel()
	for waiting, want := range map[string]int{"": 1, "for a slot on gpu": 3} {
		synctest.Test(t, func(t *testing.T) {
			l := log{out: output.New(t.TempDir()), began: time.Now()}
			for range 25 {
				l.show(run.Progress{Waiting: waiting})
				time.Sleep(time.Second)
			}
			l.out.Close()
			if text := l.out.Excerpt(output.Stdout).Text; strings.Count(text, "\n") != want {
				t.Errorf("want %d lines:\n%s", want, text)
			}
		})
	}
}
