package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/scheduler"
)

const (
	upgradePoll   = 200 * time.Millisecond
	upgradeSteady = 2 * time.Second // a node must stay ready this long before the next one restarts
	restartByHand = "`sudo systemctl restart labmesh`, or SIGTERM and `labmesh up` again"
)

// rollout restarts the nodes of a mesh one at a time.
type rollout struct {
	app     *app
	client  *client.Client
	dryRun  bool
	timeout time.Duration // for one node
}

func upgradeCommands(a *app) []*cobra.Command {
	r := rollout{app: a}
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Restart the nodes, one at a time, into the binary on their disks",
		Long: `Install the newer binary or package on the machines first: this command copies
nothing. It restarts each node that has a new binary, the leader last, and waits
until the node has caught up before it goes on. Running tasks go on (on Linux).

It restarts nothing if a new binary does not run with its node's settings, or if
the mesh would lose its quorum. It stops at the first node that does not return.
Run it again to go on. It takes an admin key.

It exits with 1 if a node is left that it cannot reach or cannot restart.`,
		Example: "  labmesh upgrade --dry-run\n  labmesh upgrade",
		Args:    args(cobra.NoArgs, "it takes no arguments"),
		RunE: a.asks(func(ctx context.Context, c *client.Client, _ []string) error {
			if r.timeout <= upgradeSteady {
				return usagef("--timeout %s: a node needs more than %s", r.timeout, upgradeSteady)
			}
			r.client = c
			return r.run(ctx)
		}),
	}
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "check the binaries and show the plan; restart nothing")
	cmd.Flags().DurationVar(&r.timeout, "timeout", 5*time.Minute, "how long to wait for each node")
	return []*cobra.Command{cmd}
}

func (r *rollout) run(ctx context.Context) error {
	plan, err := r.client.UpgradePlan(ctx)
	switch {
	case labmesh.ReasonOf(err) == labmesh.NotFound:
		return errors.New("the node runs a build without labmesh upgrade.\nRestart each node by hand this once, the leader last:\n  " + restartByHand)
	case err != nil:
		return err
	case r.app.json:
		err = r.follow(ctx, &plan)
		return errors.Join(err, r.app.printJSON(plan))
	}
	t := newTable(r.app.out, "NODE", "ROLE", "STATE", "RUNNING", "ON DISK")
	for _, n := range plan.Nodes {
		t.row(n.Hostname, n.Role, n.State, n.Running, n.Installed)
	}
	if err := t.flush(); err != nil {
		return err
	}
	return r.follow(ctx, &plan)
}

// follow restarts the outdated nodes of a plan, and updates them in it.
func (r *rollout) follow(ctx context.Context, plan *api.UpgradePlan) error {
	if plan.Refused != "" {
		return fmt.Errorf("nothing was restarted: %s", printable(string(plan.Refused)))
	}
	var todo []*api.NodeBinary
	for i := range plan.Nodes {
		if n := &plan.Nodes[i]; n.State == api.BinaryOutdated {
			todo = append(todo, n)
			if n.Role == "leader" && !plan.Failover {
				r.app.note("This mesh has no failover: it pauses while %s restarts.", cell(n.Hostname))
			}
		}
	}
	switch count := english.Plural(len(todo), "node", ""); {
	case len(todo) == 0:
		r.app.note("Nothing to restart: no node reports a new binary on its disk.")
	case r.dryRun:
		r.app.note("Would restart %s, in this order.", count)
	default:
		if err := r.restartAll(ctx, todo); err != nil {
			return err
		}
		r.app.note("Upgraded %s.", count)
	}
	return r.reportRest(plan)
}

func (r *rollout) restartAll(ctx context.Context, todo []*api.NodeBinary) error {
	for i := range todo {
		if s, err := r.client.Glance(ctx); err == nil && labmesh.NodeID(s.Leader) == todo[i].Node { // it leads since the plan was made
			todo[i], todo[len(todo)-1] = todo[len(todo)-1], todo[i]
		}
		name, began := cell(todo[i].Hostname), time.Now()
		r.app.note("[%d/%d] restarting %s", i+1, len(todo), name)
		if err := r.restart(ctx, todo[i]); err != nil {
			code := exitFailed
			if ctx.Err() != nil {
				code, err = exitInterrupted, errors.New("interrupted; a restart that has begun finishes by itself")
			}
			return exitError{code, fmt.Sprintf("stopped at %s: %s. Run labmesh upgrade again to go on", name, printable(err.Error()))}
		}
		took := time.Since(began) - upgradeSteady
		r.app.note("[%d/%d] %s runs %s and has caught up (%s)", i+1, len(todo), name, cell(string(todo[i].Running)), short(took))
		if took > scheduler.Lease {
			r.app.note("      that is over %s, so tasks that ran there may be run again", scheduler.Lease)
		}
	}
	return nil
}

// restart restarts a node and waits until it has been ready for upgradeSteady. The node that is asked may be away meanwhile.
func (r *rollout) restart(ctx context.Context, n *api.NodeBinary) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	var agreed bool
	var last api.NodeBinary
	for since := time.Now(); ctx.Err() == nil; sleep.For(ctx, upgradePoll) {
		if !agreed {
			err := r.client.RestartNode(ctx, n.Node, n.Boot)
			if agreed = err == nil; !agreed && ctx.Err() == nil && labmesh.ReasonOf(err) != labmesh.Unavailable {
				return err
			}
		}
		now, err := r.client.NodeBinary(ctx, n.Node)
		switch {
		case err != nil || !now.Ready || now.Boot == n.Boot || !last.Ready || now.Boot != last.Boot:
			since, last = time.Now(), now
		case time.Since(since) >= upgradeSteady:
			*n = now
			return nil
		}
	}
	n.State, n.Ready = api.BinaryUnreachable, false
	return fmt.Errorf("it is not back after %s; see its log (journalctl -u labmesh, or its terminal)", withoutZero(r.timeout))
}

// reportRest says what a person has to do. It returns an error if that includes nodes.
func (r *rollout) reportRest(plan *api.UpgradePlan) error {
	names := map[api.BinaryState][]string{}
	for _, n := range plan.Nodes {
		names[n.State] = append(names[n.State], cell(n.Hostname))
	}
	manual, away := names[api.BinaryManual], names[api.BinaryUnreachable]
	if len(manual) > 0 {
		r.app.note("Too old to restart on request: %s. Restart by hand, one at a time:\n  %s", strings.Join(manual, ", "), restartByHand)
	}
	if len(away) > 0 {
		r.app.note("No answer from %s. A node that is down starts with the binary on its disk.", strings.Join(away, ", "))
	}
	if n := len(plan.LightWorkers); n > 0 {
		r.app.note("Not restarted: %s, such as %s. To upgrade one:\n  labmesh drain WORKER, restart it when it is idle, labmesh undrain WORKER", english.Plural(n, "light worker", ""), cell(string(plan.LightWorkers[0])))
	}
	if left := len(manual) + len(away); left > 0 {
		return fmt.Errorf("%s left out", english.Plural(left, "node is", "nodes are"))
	}
	return nil
}
