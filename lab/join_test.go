package lab_test

import (
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

func TestWhoMayNotJoinIsToldWhy(t *testing.T) {
	t.Parallel()
	m := start(t, lab.Config{Nodes: 1, Slots: 1, Args: []string{"--max-replicas", "2"}})
	n := m.Nodes[0]
	invite := func(r api.InviteRequest) string {
		reply := must.Get(n.Client().Invite(t.Context(), r))(t)
		return reply.Invite
	}
	once, brief := invite(api.InviteRequest{Uses: 1}), invite(api.InviteRequest{TTLSeconds: 1})
	expired := time.Now().Add(1100 * time.Millisecond)
	up := func(flags ...string) []string {
		return append([]string{"up", "--port", "0", "--mesh-listen", "/ip4/127.0.0.1/tcp/0"}, flags...)
	}
	refused := func(name string, says []string, args ...string) {
		t.Helper()
		began := time.Now()
		cmd := lab.NewNode(bin, t.TempDir()).Command(within(t, 30*time.Second), args...)
		out, err := cmd.CombinedOutput()
		if err == nil || cmd.ProcessState.ExitCode() < 1 {
			t.Errorf("%s: labmesh up ended with %v: %s", name, err, out)
		}
		for _, s := range says {
			if !strings.Contains(string(out), s) {
				t.Errorf("%s: %q does not say %q", name, last(string(out), 1500), s)
			}
		}
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("%s: it took %s to say so", name, took.Round(time.Second))
		}
	}
	refused("no invite at all", []string{"invite"}, up("--join", "hello")...)
	cut := m.Invite()[:len(m.Invite())-20]
	refused("a cut invite", []string{"invite"}, up("--join", cut)...)
	refused("a flag that makes no sense", []string{"--slots"}, up("--slots", "many")...)
	refused("TLS and none", []string{"--insecure-http"}, up("--insecure-http", "--tls-cert", "c", "--tls-key", "k")...)

	second := must.Get(m.Join(t.Context(), "--join", once))(t)
	refused("a used-up invite", []string{"used"}, up("--join", once)...)
	until(t, 5*time.Second, "the invite expires", func() bool { return time.Now().After(expired) })
	refused("an expired invite", []string{"expired"}, up("--join", brief)...)
	refused("a leaf that founds", []string{"--leaf", "--join"}, up("--leaf")...)

	refused("a data dir in use", []string{"in use", n.Dir}, "up", "--port", "0", "--data-dir", n.Dir)
	u := must.Get(url.Parse(n.URL()))(t)
	_, port, err := net.SplitHostPort(u.Host)
	must.Do(t, err)
	refused("a port in use", []string{port, "in use"}, "up", "--port", port, "--mesh-listen", "/ip4/127.0.0.1/tcp/0")

	if d := run(t, second, on(second, program("true"))); d.Status != labmesh.Completed {
		t.Errorf("the mesh is the worse for it: a task is %s", d.Status)
	}
}

// TestANewcomerIsGivenWorkBeforeItsToolsHaveAnswered has an interpreter that takes
// some seconds to say its version.
func TestANewcomerIsGivenWorkBeforeItsToolsHaveAnswered(t *testing.T) {
	t.Parallel()
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	slow := filepath.Join(t.TempDir(), "python3")
	must.WriteProgram(t, slow, "#!/bin/sh\nsleep 2.5\necho 3.99.1\n")
	n := m.NewNode()
	must.Do(t, errors.Join(os.MkdirAll(n.Dir, 0o700), os.Mkdir(filepath.Join(n.Dir, "engines"), 0o755))) // else it is told what others here found out
	n.Put(lab.Place{Run: []string{"env", "LABMESH_PYTHON=" + slow}})
	ids := submit(t, m.Nodes[0], on(n, program("true")))
	must.Do(t, n.Start(within(t, 30*time.Second)))
	ready := time.Now()
	w := must.Get(n.Client().Worker(t.Context(), n.Worker()))(t)
	if early := ready.Sub(w.Registered.Time); early < 2*time.Second {
		t.Errorf("it was registered %s before it had looked at its machine", early)
	}
	if got := w.Full.Tools["python3"]; got != "3.99.1" {
		t.Errorf("a node that is ready has python3 %q", got)
	}
	must.Do(t, n.Client().Wait(within(t, 30*time.Second), ids, nothing))
}
