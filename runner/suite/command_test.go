package suite

import (
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// mute is a machine whose programs say something for a time, and never end by themselves.
type mute struct {
	Machine
	says   time.Duration
	report string // that they write to the path in their last argument
}

func (m mute) Launch(ctx context.Context, a worker.Attempt, p worker.Program) (process.Exit, error) {
	if m.report != "" {
		if err := os.WriteFile(p.Args[len(p.Args)-1], []byte(m.report), 0o600); err != nil {
			return process.Exit{}, err
		}
	}
	for began := time.Now(); time.Since(began) < m.says; time.Sleep(time.Hour) {
		a.Output.Write("stdout", []byte("still there\n"))
	}
	<-ctx.Done()
	return process.Exit{Code: -1, Signal: 15, Stopped: true}, nil
}

func TestACommandEnds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		conf Config
		says time.Duration
		most time.Duration
		want string
	}{
		"that says nothing":       {Config{Command: []string{"tool", "{files}", "{junit}"}, Files: []string{"a", "b"}}, 0, silentMax, "tool was ended: it said nothing for 2h0m0s"},
		"that went on for a day":  {Config{Command: []string{"tool", "{files}", "{junit}"}, Files: []string{"a"}}, 24 * time.Hour, 25 * time.Hour, "it said nothing for 2h0m0s"},
		"with a time for a file":  {Config{Command: []string{"{file}", "{junit}"}, Files: []string{"a"}, CaseTimeout: 5}, 0, 5 * time.Second, "./a was ended: it ran longer than 5s"},
		"with a time for several": {Config{Command: []string{"tool", "{files}", "{junit}"}, Files: []string{"a", "b"}, CaseTimeout: 18000}, 0, 10 * time.Hour, "it ran longer than 10h0m0s"},
	} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			ch, cases := quietIn(t, dir, c.conf)
			must.Do(t, ch.a.Share(ownDir))
			ch.m = mute{says: c.says}
			began := time.Now()
			must.Get(ch.command(t.Context()))(t)
			if took := time.Since(began); took < c.most-time.Minute || took > c.most+time.Minute {
				t.Errorf("%s: it ended after %s, want %s", name, took, c.most)
			}
			if last := (*cases)[len(*cases)-1]; len(*cases) != len(c.conf.Files) || last.Verdict != labmesh.TestTimeout || !strings.Contains(last.Message, c.want) {
				t.Errorf("%s: %+v", name, *cases)
			}
		})
	}
}

func TestJestAndMochaEndSoonAfterTheirReport(t *testing.T) {
	t.Parallel()
	const begun = `<testsuite><testcase name="one"/>`
	for _, c := range []struct {
		program, report string
		timeout         float64
		after           time.Duration
	}{
		{"jest", begun + "</testsuite>", 0, lingerMax}, {"node_modules/.bin/mocha", begun + "</testsuite>", 0, lingerMax}, {"jest", begun + "</testsuite>", 600, 10 * time.Minute},
		{"mocha", begun, 0, silentMax}, {"mocha", " ", 0, silentMax}, {"jest", "", 0, silentMax}, {"majestic", begun + "</testsuite>", 0, silentMax},
	} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			ch, cases := quietIn(t, dir, Config{Command: []string{c.program, "{files}", "{junit}"}, Files: []string{"a"}, CaseTimeout: c.timeout})
			must.Do(t, ch.a.Share(ownDir))
			ch.m, ch.starts = mute{report: c.report}, starts{}
			began := time.Now()
			must.Get(ch.command(t.Context()))(t)
			last := (*cases)[len(*cases)-1]
			if took := time.Since(began).Round(time.Minute); took != c.after || last.Verdict != labmesh.TestTimeout || strings.Contains(last.Message, "--forceExit") != (c.after == lingerMax) {
				t.Errorf("%+v: after %s, %+v", c, took, *cases)
			}
		})
	}
}

func TestTheOutputOfASuiteWaitsForNoReader(t *testing.T) {
	t.Parallel()
	for suite, want := range map[string]time.Duration{"s1": 0, "": output.FirstWait} {
		synctest.Test(t, func(t *testing.T) {
			quiet, _ := quietIn(t, t.TempDir(), Config{})
			a, began := quiet.a, time.Now()
			a.Task.Spec = &labmesh.Spec{}
			a.Output.Patient()
			must.Get(newChunk(mute{}, a, Config{Suite: suite}))(t)
			a.Output.Write(output.Stdout, make([]byte, output.HeadBytesMax+2*output.TailBytesMax))
			if took := time.Since(began); took != want {
				t.Errorf("suite %q: it waited %s, want %s", suite, took, want)
			}
		})
	}
}
