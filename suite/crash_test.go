package suite_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/suite"
)

func TestTestsThatOneLineHasCrashedAreOneFault(t *testing.T) {
	t.Parallel()
	panics := func(test, how, site string) string {
		return fmt.Sprintf("./p::%s crashed panic: %s\n    a_test.go:3: a log of %[1]s\n\ngoroutine 7 [running]:\npanic({0x1})\n\t/go/runtime/panic.go:8\np.passOn()\n\tp/on.go:2\n"+
			"panic({0x2})\n\t/go/runtime/panic.go:8\nlist.Remove()\n\t/go/list/list.go:5\nm/p.remove()\n\t%[3]s +0x1d\np.%[1]s()\n\tp/a_test.go:4\n", test, how, site)
	}
	results := ended("go", panics("TestA", "index [3], in TestA/x", "p/lru.go:7"), panics("TestB", "index [4]", "p/lru.go:7"),
		panics("TestC", "index [3], in TestC/x", "p/lru.go:9"), panics("TestD", "nil map", "p/lru.go:7"))
	if got, want := faults(suite.Faults(results, (*suite.Result).Bad)), "2 panic: index [3] (p/lru.go:7)|1 panic: index [3] (p/lru.go:9), in TestC/x|1 panic: nil map (p/lru.go:7)|"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	trimmed := strings.NewReplacer("/go/", "", "m/p.remove()\n\t", "ex.org/l.Do()\n\tex.org/l@v1.0.0/l.go:2\nex.org/p.remove()\n\tex.org/")
	if got := faults(suite.Faults(ended("go", trimmed.Replace(panics("TestA", "no", "p/lru.go:7"))), (*suite.Result).Bad)); got != "1 panic: no (ex.org/p/lru.go:7)|" {
		t.Errorf("under -trimpath: %s", got)
	}
	dies := func(test, site string) string {
		return fmt.Sprintf("a.py::%s crashed SIGSEGV\nCurrent thread 0x1 (most recent call first):\n  File \"/usr/ctypes.py\", line 5 in at\n  File \"lib.py\", line %s in read\n  File \"a.py\", line 2 in %[1]s", test, site)
	}
	if got := faults(suite.Faults(ended("pytest", dies("t1", "7"), dies("t2", "7"), dies("t3", "9")), (*suite.Result).Bad)); got != "2 SIGSEGV (lib.py:7)|1 SIGSEGV (lib.py:9)|" {
		t.Error(got)
	}
}

func TestTestsThatHangAtOneLineAreOneFault(t *testing.T) {
	t.Parallel()
	const waits = "\n\ngoroutine 5 [chan receive]:\ntesting.(*T).Run(0x1)\n\t/go/testing.go:2\np.TestB(0x1)\n\ta_test.go:6"
	stuck := func(test string) string {
		return "\n\ngoroutine 6 [select]:\np.stuck()\n\tl.go:5\np." + test + "()\n\ta_test.go:3"
	}
	results := ended("go", "./p::TestA timeout too long"+stuck("TestA"), "./p::TestB timeout too long, in TestB/x"+waits+stuck("TestB.func1"))
	if got := faults(suite.Faults(results, (*suite.Result).Bad)); got != "2 too long (l.go:5)|" {
		t.Error(got)
	}
}
