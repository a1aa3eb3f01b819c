package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

func webhookCommands(a *app) []*cobra.Command {
	cmd := &cobra.Command{
		Use:     "webhook",
		Aliases: []string{"webhooks"},
		Short:   "Post events to a chat channel or a URL of your own",
		Long: `Have the mesh post events to a URL: tasks and suites that end, workers that are
lost. Messages are signed as Standard Webhooks describe, and retried for a day.
It takes an admin key. docs/webhooks.md has the payloads and recipes.`,
		Example: `  labmesh webhook add chat - --format slack     # asks for the channel's URL
  labmesh webhook test chat
  labmesh webhook list`,
		Args: noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		newWebhookAddCommand(a), newWebhookListCommand(a), newWebhookTestCommand(a), newWebhookChangeCommand(a), newWebhookRemoveCommand(a),
		newWebhookPauseCommand(a, "pause", "Stop sending to a webhook; its events wait", true),
		newWebhookPauseCommand(a, "resume", "Send to a paused webhook again", false),
		newWebhookFailedCommand(a),
		newWebhookMessagesCommand(a, "resend", "Send failed messages again now: all, or those named", "Resending", (*client.Client).ResendMessages),
		newWebhookMessagesCommand(a, "discard", "Forget failed messages: all, or those named", "Discarded", (*client.Client).DiscardMessages),
	)
	return []*cobra.Command{cmd}
}

const allowLocalHelp = "allow loopback and link-local addresses, and the node's HTTPS_PROXY"

// webhookFlags are the flags for the fields of a webhook.
var webhookFlags = map[string]string{"events": "event", "project": "project", "labels": "label", "format": "format"}

func oneWebhook() cobra.PositionalArgs {
	return args(cobra.ExactArgs(1), "it takes the name of a webhook")
}

func newWebhookAddCommand(a *app) *cobra.Command {
	var req api.WebhookRequest
	var labels []string
	cmd := &cobra.Command{
		Use:   "add NAME URL",
		Short: "Add a webhook, and print its signing secret once",
		Long: `Add a webhook. It gets the events from now on. With - as the URL it is read from
stdin, which keeps the URL of a chat channel out of the shell's history.

Events:
  task.submitted  task.started  task.retried
  task.completed  task.failed   task.cancelled
  suite.started   suite.passed  suite.failed  suite.cancelled
  sweep.ended     worker.joined  worker.lost  worker.quarantined`,
		Example: `  labmesh webhook add chat - --format slack
  labmesh webhook add ci https://ci.example.org/hook --event 'suite.*'
  labmesh webhook add nightly - --format discord --label schedule=nightly`,
		Args: args(cobra.ExactArgs(2), "it takes a name and a URL"),
		RunE: func(cmd *cobra.Command, words []string) (err error) {
			req.Name = words[0]
			if req.Labels, err = pairs("label", labels); err != nil {
				return err
			}
			if req.URL, err = readWebhookURL(a, words[1]); err != nil {
				return err
			}
			if err := api.ValidateWebhook(&req); err != nil {
				return asFlag(err, webhookFlags)
			}
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.Webhook, error) {
				return c.AddWebhook(ctx, req)
			}, func(hook api.Webhook) error { return printWebhook(a, hook) })
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&req.Events, "event", api.WebhookEventsDefault(), "`TYPES` of event, or patterns such as 'task.*' and '*'")
	flags.StringVar(&req.Project, "project", "", "only tasks, suites and sweeps of this `PROJECT`")
	flags.StringArrayVar(&labels, "label", nil, "only tasks and suites with this label, as `KEY=VALUE` (repeatable)")
	flags.StringVar(&req.Format, "format", api.WebhookStandard, "`FORMAT` of the body: standard, slack, mattermost or discord")
	flags.BoolVar(&req.AllowLocal, "allow-local", false, allowLocalHelp)
	return cmd
}

// readWebhookURL is the URL on the command line, or for "-" the one on stdin.
func readWebhookURL(a *app, word string) (string, error) {
	if word != "-" {
		return word, nil
	}
	text, err := readSecret(a, "the URL", "")
	if text = strings.TrimSpace(text); err == nil && text == "" {
		err = usagef("there is no URL on stdin")
	}
	return text, err
}

// printWebhook confirms a new or changed webhook. Only a new secret goes to stdout; chat systems have no use for one.
func printWebhook(a *app, hook api.Webhook) error {
	a.note("Webhook %s posts to %s: %s.\nTry it: labmesh webhook test %[1]s", hook.Name, hook.Origin, webhookChoice(hook))
	if hook.Secret == "" || hook.Format != api.WebhookStandard {
		return nil
	}
	a.note("Its signing secret is shown only this once:")
	_, err := fmt.Fprintln(a.out, hook.Secret)
	return err
}

// webhookChoice says which events a webhook gets.
func webhookChoice(hook api.Webhook) string {
	words := []string{strings.Join(hook.Events, ", ")}
	if hook.Project != "" {
		words = append(words, "project "+string(hook.Project))
	}
	for _, key := range slices.Sorted(maps.Keys(hook.Labels)) {
		words = append(words, key+"="+hook.Labels[key])
	}
	return strings.Join(words, "; ")
}

func newWebhookChangeCommand(a *app) *cobra.Command {
	var change api.WebhookChange
	var allowLocal bool
	cmd := &cobra.Command{
		Use:     "change NAME [URL]",
		Short:   "Change the URL, events or secret of a webhook; its messages stay",
		Example: "  labmesh webhook change ci https://ci2.example.org/hook\n  labmesh webhook change ci --new-secret",
		Args:    args(cobra.RangeArgs(1, 2), "it takes the name of a webhook, and may take a new URL"),
		RunE: func(cmd *cobra.Command, words []string) (err error) {
			if len(words) > 1 {
				if change.URL, err = readWebhookURL(a, words[1]); err != nil {
					return err
				}
			}
			if cmd.Flags().Changed("allow-local") {
				change.AllowLocal = &allowLocal
			}
			if err := api.ValidateWebhookChange(&change); err != nil {
				return asFlag(err, webhookFlags)
			}
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.Webhook, error) {
				return c.ChangeWebhook(ctx, words[0], change)
			}, func(hook api.Webhook) error { return printWebhook(a, hook) })
		},
	}
	cmd.Flags().StringSliceVar(&change.Events, "event", nil, "`TYPES` of event, in place of those before")
	cmd.Flags().BoolVar(&change.NewSecret, "new-secret", false, "sign with a new secret from now on, and print it")
	cmd.Flags().BoolVar(&allowLocal, "allow-local", false, allowLocalHelp)
	return cmd
}

func newWebhookPauseCommand(a *app, verb, about string, paused bool) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " NAME",
		Short:   about,
		Example: "  labmesh webhook " + verb + " chat",
		Args:    oneWebhook(),
		RunE: func(cmd *cobra.Command, words []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.Webhook, error) {
				return c.ChangeWebhook(ctx, words[0], api.WebhookChange{Paused: &paused})
			}, func(hook api.Webhook) error {
				a.note("Webhook %s is %sd, with %s queued.", hook.Name, verb, english.Plural(hook.Queued, "message", ""))
				return nil
			})
		},
	}
}

func newWebhookRemoveCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "remove NAME",
		Aliases: []string{"rm"},
		Short:   "Remove a webhook with its undelivered messages",
		Example: "  labmesh webhook remove chat",
		Args:    oneWebhook(),
		RunE: func(cmd *cobra.Command, words []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.Webhook, error) {
				return c.RemoveWebhook(ctx, words[0])
			}, func(hook api.Webhook) error {
				a.note("Webhook %s is removed, with %s.", hook.Name, english.Plural(hook.Queued+hook.DeadLetters, "undelivered message", ""))
				return nil
			})
		},
	}
}

func newWebhookListCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the webhooks and how far their delivery is",
		Example: "  labmesh webhook list\n  labmesh --json webhook list",
		Args:    args(cobra.NoArgs, "it takes no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) (api.WebhookList, error) {
				list, err := c.Webhooks(ctx)
				return api.WebhookList{Webhooks: list}, err
			}, func(list api.WebhookList) error { return printWebhooks(a, list.Webhooks) })
		},
	}
}

func printWebhooks(a *app, hooks []api.Webhook) error {
	if len(hooks) == 0 {
		a.note("There are no webhooks. Add one: labmesh webhook add NAME URL")
		return nil
	}
	t := a.newList("NAME", "TO", "DELIVERED", "QUEUED", "DEAD", "EVENTS")
	for _, hook := range hooks {
		queued := fmt.Sprint(hook.Queued)
		if hook.QueueFull {
			queued += "+"
		}
		t.row(hook.Name, hook.Origin, hook.Delivered, queued, hook.DeadLetters, webhookChoice(hook))
	}
	err := t.flush()
	for _, hook := range hooks {
		if hook.Paused != "" {
			a.note("%s is paused because %s: labmesh webhook resume %[1]s", hook.Name, printable(string(hook.Paused)))
		}
		if n := hook.Failing + hook.DeadLetters; n > 0 {
			a.note("%s has %s: labmesh webhook failed %[1]s", hook.Name, english.Plural(n, "failed message", ""))
		}
		if hook.Dropped > 0 {
			a.note("%s had too many dead letters: the oldest %d were dropped", hook.Name, hook.Dropped)
		}
	}
	return err
}

func newWebhookTestCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "test NAME",
		Short: "Post a test message, and show what the receiver answers",
		Long: `Post a message of the type webhook.test, once, from the node that you ask. Real
messages come from the leader, so every voter must be able to reach the URL.`,
		Example: "  labmesh webhook test chat",
		Args:    oneWebhook(),
		RunE: a.asks(func(ctx context.Context, c *client.Client, words []string) error {
			test, err := c.TestWebhook(ctx, words[0])
			switch {
			case err != nil:
			case a.json:
				err = a.printJSON(test)
			case test.Error == "":
				_, err = fmt.Fprintf(a.out, "Delivered: HTTP %d after %s.\n", test.Status, short(time.Duration(test.Seconds*float64(time.Second))))
			case test.Answer != "":
				a.note("The receiver says: %s", cell(test.Answer))
			}
			if err == nil && test.Error != "" {
				return exitError{exitFailed, "not delivered: " + printable(string(test.Error))}
			}
			return err
		}),
	}
}
