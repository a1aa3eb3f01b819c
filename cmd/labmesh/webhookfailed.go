package main

import (
	"context"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

func newWebhookFailedCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "failed NAME",
		Short:   "List dead letters, and messages that wait for a retry",
		Example: "  labmesh webhook failed chat\n  labmesh --json webhook failed chat     # with their payloads",
		Args:    oneWebhook(),
		RunE: func(cmd *cobra.Command, words []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.FailedMessages, error) {
				list, err := c.FailedMessages(ctx, words[0])
				return api.FailedMessages{Messages: list}, err
			}, func(list api.FailedMessages) error { return printFailedMessages(a, words[0], list.Messages) })
		},
	}
}

func printFailedMessages(a *app, name string, messages []api.FailedMessage) error {
	if len(messages) == 0 {
		a.note("Webhook %s has no failed messages.", name)
		return nil
	}
	t := newTable(a.out, "ID", "EVENT", "WHEN", "TRIES", "NEXT", "ERROR")
	for _, m := range messages {
		next := "now"
		if m.Dead {
			next = "dead"
		} else if m.Retry.After(a.now()) {
			next = ago(a.now(), m.Retry.Time)
		}
		t.row(m.ID, m.Payload.Type, ago(a.now(), m.Payload.Timestamp), m.Tries, next, m.Error)
	}
	err := t.flush()
	a.note("To send them now: labmesh webhook resend %s", name)
	return err
}

func newWebhookMessagesCommand(a *app, verb, about, done string, do func(*client.Client, context.Context, string, ...string) (int, error)) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " NAME [ID...]",
		Short:   about,
		Example: "  labmesh webhook " + verb + " chat\n  labmesh webhook " + verb + " chat msg_4f1c09a7b2d85e63c0aa",
		Args:    args(cobra.MinimumNArgs(1), "it takes the name of a webhook, and may take ids of messages"),
		RunE: func(cmd *cobra.Command, words []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.MessageCount, error) {
				n, err := do(c, ctx, words[0], words[1:]...)
				return api.MessageCount{Messages: n}, err
			}, func(count api.MessageCount) error {
				a.note("%s %s.", done, english.Plural(count.Messages, "message", ""))
				return nil
			})
		},
	}
}
