package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/security"
)

func newInviteCommand(a *app) *cobra.Command {
	var role string
	var lasts string
	var uses int
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Make an invite: one string that lets another machine join",
		Long: `Make an invite and print it, alone on stdout. It holds the mesh id, addresses, a
secret, a role and when it expires: whoever has it can join, so pass it on like
a password. On the next machine labmesh up --join - asks for it, or reads it from a pipe.`,
		Example: `  labmesh invite
  labmesh invite --role worker --ttl 7d --uses 10
  labmesh invite | ssh lab2 labmesh up --join -`,
		Args: noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ttl, err := parseDays(lasts)
			if err != nil {
				return usagef("--ttl %s: it is how long the invite holds, like 36h or 7d", lasts)
			}
			req := api.InviteRequest{Role: labmesh.Role(role), TTLSeconds: ttl.Seconds(), Uses: uses}
			if err := api.ValidateInvite(&req); err != nil {
				return asFlag(err, map[string]string{"role": "role", "ttl_seconds": "ttl", "uses": "uses"})
			}
			c, err := a.client()
			if err != nil {
				return err
			}
			defer c.Close()
			reply, err := c.Invite(cmd.Context(), req)
			if err != nil {
				return err
			}
			if a.json {
				return a.printJSON(reply)
			}
			if st, err := c.Glance(cmd.Context()); err == nil && role == string(labmesh.RoleNode) {
				a.note("note: voters now: %s", votersSay(st))
			}
			noteLocal(a, reply.Invite)
			_, err = fmt.Fprintln(a.out, reply.Invite)
			return err
		},
	}
	cmd.AddCommand(newInviteListCommand(a), newInviteRevokeCommand(a))
	flags := cmd.Flags()
	flags.StringVar(&role, "role", string(api.InviteRoleDefault), "what it lets in: `node`, which may vote, or worker, which only works")
	flags.StringVar(&lasts, "ttl", "24h", "how `long` it holds, like 36h or 7d; at most 90d")
	flags.IntVar(&uses, "uses", api.InviteUsesDefault, "how many machines may come in by it")
	return cmd
}

// noteLocal says so when no other machine can come in by an invite.
func noteLocal(a *app, invite string) {
	inv, err := security.ParseInvite(invite)
	if err == nil && !slices.ContainsFunc(inv.Addrs, func(addr string) bool { return !mesh.Local(addr) }) {
		a.note("note: this invite opens on this machine only: no other reaches the node, which listens on loopback alone, or has no network. "+
			"To let others in, start it with --mesh-listen %s (or /ip6/::/tcp/4080)", mesh.DefaultListen)
	}
}

func newInviteListCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the invites: who may come in by them, until when",
		Example: "  labmesh invite list",
		Args:    args(cobra.NoArgs, "it takes no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.InviteList, error) {
				list, err := c.Invites(ctx)
				return api.InviteList{Invites: list}, err
			}, func(reply api.InviteList) error {
				t := newTable(a.out, "ID", "ROLE", "USES LEFT", "EXPIRES", "BY")
				for _, i := range reply.Invites {
					t.row(i.ID, i.Role, i.Uses, i.Expires.Local().Format(time.DateTime), i.By)
				}
				return t.flush()
			})
		},
	}
}

func newInviteRevokeCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "revoke ID…",
		Short:   "Revoke invites: nobody comes in by them any more; who is in stays in",
		Example: "  labmesh invite revoke 1f2e3d4c5b6a7988",
		Args:    args(cobra.MinimumNArgs(1), "it takes the ids of invites"),
		RunE: a.asks(func(ctx context.Context, c *client.Client, words []string) error {
			for _, id := range words {
				if _, err := c.RevokeInvite(ctx, id); err != nil {
					return fmt.Errorf("revoke invite %s: %w", id, err)
				}
				a.note("Invite %s is revoked.", id)
			}
			return nil
		}),
	}
}
