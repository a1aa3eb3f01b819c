package lab_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// shown lists the ids of the invites that a node has made for its own machine, and of the valid ones among them.
func shown(t *testing.T, n *lab.Node) (all, open []string) {
	t.Helper()
	for _, i := range must.Get(n.Client().Invites(t.Context()))(t) {
		if i.By == "up" {
			all = append(all, i.ID)
			if i.Uses > 0 {
				open = append(open, i.ID)
			}
		}
	}
	return all, open
}

func TestANodeShowsOneInviteForAsLongAsItOpens(t *testing.T) {
	t.Parallel()
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	const said = "this invite opens on this machine only" // once the node has shown one
	again := func() {
		t.Helper()
		before := strings.Count(n.Log(), said)
		must.Do(t, n.Stop())
		must.Do(t, n.Start(within(t, 30*time.Second)))
		if err := lab.Until(within(t, 30*time.Second), func() bool { return strings.Count(n.Log(), said) > before }); err != nil {
			t.Fatalf("it shows no invite: %v", err)
		}
	}
	again()
	again()
	all, _ := shown(t, n)
	if len(all) != 1 {
		t.Fatalf("after three starts there are %d invites", len(all))
	}
	must.Get(n.Client().RevokeInvite(t.Context(), all[0]))(t)
	again()
	if all, open := shown(t, n); len(all) != 2 || len(open) != 1 {
		t.Errorf("after the revoked one there are %q, and %q open", all, open)
	}
}

// TestAMemberFindsARenumberedMeshByAnInvite: each start takes another port, so neither node knows where the other is.
func TestAMemberFindsARenumberedMeshByAnInvite(t *testing.T) {
	t.Parallel()
	m := start(t, lab.Config{Nodes: 2, Slots: 1})
	first, second := m.Nodes[0], m.Nodes[1]
	for _, n := range []*lab.Node{second, first} {
		must.Do(t, n.Stop())
	}
	must.Do(t, first.Start(within(t, 30*time.Second)))
	invite, code := say(t, first, "invite")
	if code != 0 {
		t.Fatal(invite)
	}
	cmd := second.Command(within(t, time.Minute), "up", "--port", "0", "--mesh-listen", "/ip4/127.0.0.1/tcp/0", "--no-work", "--join", "-")
	cmd.Stdin = strings.NewReader(invite[max(strings.Index(invite, "labmesh1:"), 0):])
	var log strings.Builder
	cmd.Stderr = &log
	must.Do(t, cmd.Start())
	defer func() {
		_, _ = cmd.Process.Signal(os.Interrupt), cmd.Wait()
		if t.Failed() {
			t.Log(last(log.String(), 2000))
		}
	}()
	until(t, 30*time.Second, "the second is back", func() bool {
		peers, err := first.Client().Peers(t.Context())
		if err != nil {
			return false
		}
		for _, p := range peers.Peers {
			if p.Node == second.ID() {
				return p.Reached
			}
		}
		return false
	})
}
