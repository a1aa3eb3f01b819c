package node

import "github.com/labmesh/labmesh/node/upgrade"

// newUpgrader makes what restarts n on request. A replica's log must be open.
func newUpgrader(n *Node) *upgrade.Upgrader {
	return upgrade.New(upgrade.Config{
		Program: n.cfg.Program, Version: n.cfg.Version, Host: n.members.host, Replica: n.members.replica.Load(),
		Trusted: n.members.trusted, Ready: n.arrival.ready, Logger: n.cfg.Logger,
		Withdraw: func() {
			if l := n.local.Load(); l != nil {
				l.withdraw()
			}
		},
	})
}
