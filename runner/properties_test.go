package runner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

// hasRecorded checks the verdict of a case and its properties.
func (c chunk) hasRecorded(t *testing.T, id string, v labmesh.TestVerdict, want string) {
	t.Helper()
	c.want(t, id, v, "")
	if _, got := junit.CutAppendix(c.cases[id].Message); fmt.Sprint(got) != want {
		t.Errorf("%s has %v, not %s", id, got, want)
	}
}

func TestPytestKeepsProperties(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const f, tests = "test_a.py::", `
import pytest

@pytest.fixture
def late(record_property):
    yield
    record_property("at", "teardown")

class Mute:
    def __str__(self): raise ValueError

def test_ok(record_property, late): record_property("key", "X-1"); record_property("key", 2)
def test_bad(record_property): record_property("ü", "\udcff\0"); print("x" * 9000); raise ValueError("why" + "\ny" * 9000)
def test_odd(record_property, request): record_property(None, Mute()); request.node.user_properties.append(1)
def test_large(record_property): [record_property("k", "\U0001f600" * 2000) for _ in range(1000)]
def test_secret(record_property): record_property("url", 'db://pa"ss<word'); record_property("long", "x" * 2040 + 'pa"ss<word')
def test_none(): pass
`
	b := newBed(t)
	a := b.attempt(t, map[string]string{"test_a.py": tests}, suite.Config{Framework: suite.Pytest,
		Cases: ids(f + strings.Join(ids("test_ok test_bad test_odd test_large test_secret test_none"), " "+f))})
	a.Secrets = map[string]string{"DB": `pa"ss<word`}
	c := b.run(t, a)
	c.hasRecorded(t, f+"test_ok", labmesh.TestPassed, "[{key X-1} {key 2} {at teardown}]")
	c.hasRecorded(t, f+"test_bad", labmesh.TestFailed, "[{ü \ufffd}]")
	c.hasRecorded(t, f+"test_odd", labmesh.TestPassed, "[{None <Mute>}]")
	c.hasRecorded(t, f+"test_large", labmesh.TestPassed, "[{labmesh some properties had no room}]")
	c.hasRecorded(t, f+"test_secret", labmesh.TestPassed, "[{url db://[secret DB]} {long [labmesh: 2050 characters left out]}]")
	if own, _ := junit.CutAppendix(c.cases[f+"test_bad"].Message); junit.Reason(own) != "ValueError: why" || c.cases[f+"test_none"].Message != "" {
		t.Errorf("%+v", c.cases)
	}
}

func TestGoKeepsAttributes(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	c := runChunk(t, map[string]string{"go.mod": "module example.com/x\n\ngo 1.25\n", "a_test.go": `package a
import "testing"
func TestA(t *testing.T) {
	t.Attr("key", "X 1")
	t.Run("s", func(t *testing.T) { t.Parallel(); t.Attr("k", ""); t.Skip("no") })
	t.Run("none", func(t *testing.T) {})
}`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA")})
	c.hasRecorded(t, ".::TestA", labmesh.TestPassed, "[{key X 1}]")
	c.hasRecorded(t, ".::TestA/s", labmesh.TestSkipped, "[{k }]")
	c.hasRecorded(t, ".::TestA/none", labmesh.TestPassed, "[]")
}
