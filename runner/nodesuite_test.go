package runner_test

import (
	osexec "os/exec"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/runner/suite"
)

// TestNodeEndsAsItDoesAlone runs the command of the manual with the Node of this machine. It holds for 18.20 to 25.
func TestNodeEndsAsItDoesAlone(t *testing.T) {
	t.Parallel()
	needProgram(t, "node")
	if osexec.CommandContext(t.Context(), "node", "-e", "process.exit(require('node:test/reporters').junit ? 0 : 1)").Run() != nil {
		t.Skip("this Node writes no JUnit XML")
	}
	const (
		head  = "const {test, describe, before, after} = require('node:test');\n"
		known = "test('known', () => { throw Error('no news') });"
		late  = "test('a', () => { setTimeout(() => { throw Error('the reason') }, 50) });"
	)
	b := newBed(t)
	run := func(t *testing.T, source string) chunk {
		t.Helper()
		return b.run(t, b.attempt(t, map[string]string{"x.cjs": head + source}, suite.Config{Framework: suite.Command, Files: []string{"x.cjs"}, Command: []string{
			"node", "--test", "--test-reporter=junit", "--test-reporter-destination={junit}", "--test-reporter=spec", "--test-reporter-destination=stdout", "{file}",
		}}))
	}
	for name, c := range map[string]struct{ source, want, blamed string }{
		"tests":                  {"test('a', () => {}); test('b', () => { throw Error('the reason') }); test('c', {skip: true}, () => {})", "test::a passed,test::b failed,test::c skipped", "test::b"},
		"a file that throws":     {"throw Error('the reason')", " failed", ""},
		"a hook of a group":      {"describe('g', () => { before(() => { throw Error('the reason') }); test('a', () => {}) })", "test::a failed", "test::a"},
		"a hook of the file":     {"after(() => { throw Error('the reason') }); test('a', () => {})", "test::a passed, failed", ""},
		"a test around subtests": {known + "test('p', async t => { await t.test('a', () => {}); throw Error('the reason') })", "test::known failed,test::a passed,p failed", "p"},
		"a late error":           {late, "test::a passed, failed", ""},
		"beside a failure":       {late + known, "test::a passed,test::known failed, failed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := run(t, c.source)
			for _, group := range []string{"g", "p"} { // Node 26 takes it for the class of its tests
				if _, is := got.cases["x.cjs::"+group+"::a"]; is {
					named := strings.NewReplacer("test::a", group+"::a")
					c.want, c.blamed = named.Replace(c.want), named.Replace(c.blamed)
				}
			}
			if want := "x.cjs::" + strings.ReplaceAll(c.want, ",", "\nx.cjs::") + "\n"; got.verdicts() != want {
				t.Errorf("%swant\n%s", got.verdicts(), want)
			}
			if reason, _, _ := strings.Cut(got.cases["x.cjs::"+c.blamed].Message, "\n"); !strings.Contains(reason, "the reason") {
				t.Errorf("the reason is %q", reason)
			}
		})
	}

	const skips = "test('a', t => { t.skip(); throw Error('it goes on') })"
	want := "x.cjs::test::a skipped\n"
	if osexec.CommandContext(t.Context(), "node", "-e", head+skips).Run() != nil {
		want = "x.cjs::test::a failed\n"
	}
	if got := run(t, skips).verdicts(); got != want {
		t.Errorf("a failure after a skip: %swant %s", got, want)
	}
}
