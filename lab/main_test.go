package lab_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
	"github.com/labmesh/labmesh/lab/labtest"
)

// The helpers that the tests of package chaos have too.
var (
	within  = labtest.Within
	until   = labtest.Until
	leader  = labtest.Leader
	submit  = labtest.Submit
	running = labtest.Running
	on      = labtest.On
	busy    = labtest.Busy
)

// bin is the labmesh under test, built once for all.
var bin string

func TestMain(m *testing.M) {
	if units, err := strconv.Atoi(os.Getenv(spinEnv)); err == nil {
		if err := spin(units); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	dir, err := os.MkdirTemp("", "labmesh-lab-")
	if err == nil {
		bin, err = lab.Build(context.Background(), dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		os.RemoveAll(dir) // the system sweeps temporary directories too
		os.Exit(code)
	}))
}

// start makes a mesh of the labmesh under test that lasts as long as the test.
func start(t testing.TB, cfg lab.Config) *lab.Mesh {
	t.Helper()
	cfg.Bin = bin
	return labtest.Start(t, cfg)
}

func last(s string, n int) string {
	if len(s) > n {
		return "…" + s[len(s)-n:]
	}
	return s
}

// nothing is what to do with a verdict that is looked at later.
func nothing(client.Verdict) {}

// program is a task that runs a program.
func program(name string, args ...string) labmesh.Spec {
	return labmesh.Spec{Kind: labmesh.Custom, Priority: api.PriorityDefault, Config: mustJSON(map[string]any{"name": name, "args": args}), Name: strings.TrimSpace(name + " " + strings.Join(args, " "))}
}

// shell is a task that runs a script.
func shell(script string) labmesh.Spec {
	return labmesh.Spec{Kind: labmesh.Custom, Priority: api.PriorityDefault, Config: mustJSON(map[string]any{"name": script, "shell": true})}
}

// testFile is a task that runs one of the repository's examples.
func testFile(t testing.TB, path string) labmesh.Spec {
	t.Helper()
	abs := must.Get(filepath.Abs(filepath.Join("..", "examples", path)))(t)
	return labmesh.Spec{Kind: labmesh.Test, Priority: api.PriorityDefault, Config: mustJSON(map[string]any{"test_file": abs}), Name: path}
}

func mustJSON(v any) json.RawMessage {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // strings and numbers always encode
	}
	return data
}

// run submits a task and waits for its verdict.
func run(t testing.TB, n *lab.Node, spec labmesh.Spec) api.TaskDetail {
	t.Helper()
	ids := submit(t, n, spec)
	if err := n.Client().Wait(within(t, 2*time.Minute), ids, nothing); err != nil { // others have the processors too
		t.Fatalf("wait for %s: %v\n%s", ids[0], err, must.Get(json.Marshal(task(t, n, ids[0])))(t))
	}
	return task(t, n, ids[0])
}

func task(t testing.TB, n *lab.Node, id labmesh.TaskID) api.TaskDetail {
	t.Helper()
	d, err := n.Client().Task(t.Context(), id)
	if err != nil {
		t.Fatalf("ask %s for %s: %v", n.Name, id, err)
	}
	return d
}
