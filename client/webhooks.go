package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/labmesh/labmesh/api"
)

// AddWebhook adds a webhook. The reply has its signing secret, which is not shown again.
func (c *Client) AddWebhook(ctx context.Context, r api.WebhookRequest) (hook api.Webhook, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: "/api/webhooks", in: r, out: &hook, once: true})
	return hook, err
}

// Webhooks lists the webhooks by name.
func (c *Client) Webhooks(ctx context.Context) ([]api.Webhook, error) {
	var list api.WebhookList
	err := c.do(ctx, call{method: http.MethodGet, path: "/api/webhooks", out: &list})
	return list.Webhooks, err
}

// ChangeWebhook changes, pauses or resumes a webhook. Its messages stay.
func (c *Client) ChangeWebhook(ctx context.Context, name string, change api.WebhookChange) (hook api.Webhook, err error) {
	err = c.do(ctx, call{method: http.MethodPatch, path: webhookPath(name), in: change, out: &hook})
	return hook, err
}

// RemoveWebhook removes a webhook with its messages, and returns it as it was.
func (c *Client) RemoveWebhook(ctx context.Context, name string) (hook api.Webhook, err error) {
	err = c.do(ctx, call{method: http.MethodDelete, path: webhookPath(name), out: &hook, once: true})
	return hook, err
}

// TestWebhook has the node post a test message, and returns what the receiver answered.
func (c *Client) TestWebhook(ctx context.Context, name string) (test api.WebhookTest, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: webhookPath(name) + "/test", out: &test, once: true})
	return test, err
}

// FailedMessages lists the dead letters of a webhook and its messages that wait for a retry.
func (c *Client) FailedMessages(ctx context.Context, name string) ([]api.FailedMessage, error) {
	var list api.FailedMessages
	err := c.do(ctx, call{method: http.MethodGet, path: webhookPath(name) + "/failed", out: &list})
	return list.Messages, err
}

// ResendMessages has failed messages of a webhook sent now, all of them without ids. It returns their number.
func (c *Client) ResendMessages(ctx context.Context, name string, ids ...string) (int, error) {
	return c.chooseMessages(ctx, webhookPath(name)+"/resend", ids)
}

// DiscardMessages forgets failed messages of a webhook, all of them without ids. It returns their number.
func (c *Client) DiscardMessages(ctx context.Context, name string, ids ...string) (int, error) {
	return c.chooseMessages(ctx, webhookPath(name)+"/discard", ids)
}

func (c *Client) chooseMessages(ctx context.Context, path string, ids []string) (int, error) {
	var count api.MessageCount
	err := c.do(ctx, call{method: http.MethodPost, path: path, in: api.MessageChoice{IDs: ids}, out: &count, once: true})
	return count.Messages, err
}

func webhookPath(name string) string { return "/api/webhooks/" + url.PathEscape(name) }
