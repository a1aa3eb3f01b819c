package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/labmesh/labmesh/api"
)

// Webhooks manages the URLs to which the mesh posts events. Requests are valid when they get here.
type Webhooks interface {
	AddWebhook(ctx context.Context, r api.WebhookRequest, by string) (api.Webhook, error)
	ListWebhooks(ctx context.Context) []api.Webhook
	ChangeWebhook(ctx context.Context, name string, c api.WebhookChange, by string) (api.Webhook, error)
	RemoveWebhook(ctx context.Context, name, by string) (api.Webhook, error)
	// TestWebhook posts a test message from this node. A failed delivery is in the result and is no error.
	TestWebhook(ctx context.Context, name string) (api.WebhookTest, error)
	FailedMessages(ctx context.Context, name string) ([]api.FailedMessage, error)
	// ResendMessages and DiscardMessages take all failed messages without ids, and return how many they took.
	ResendMessages(ctx context.Context, name string, ids []string) (int, error)
	DiscardMessages(ctx context.Context, name string, ids []string) (int, error)
}

type webhookAPI struct{ hooks Webhooks }

func (a *webhookAPI) routes() []route {
	bad := []int{400, 404, 409, 413, 503}
	return []route{
		{method: "POST", path: "/api/webhooks", may: admins, byKey: true, serve: a.add,
			summary: "Add a webhook; the reply shows its signing secret once", in: api.WebhookRequest{}, out: api.Webhook{}, errors: []int{400, 409, 413, 503}},
		{method: "GET", path: "/api/webhooks", may: admins, serve: a.list,
			summary: "List the webhooks and how far their delivery is", out: api.WebhookList{}},
		{method: "PATCH", path: "/api/webhooks/{name}", may: admins, byKey: true, serve: a.change,
			summary: "Change, pause or resume a webhook; its messages stay", in: api.WebhookChange{}, out: api.Webhook{}, errors: bad},
		{method: "DELETE", path: "/api/webhooks/{name}", may: admins, serve: a.remove,
			summary: "Remove a webhook with its messages", out: api.Webhook{}, errors: []int{404, 503}},
		{method: "POST", path: "/api/webhooks/{name}/test", may: admins, serve: a.test, wait: time.Minute,
			summary: "Post a test message from this node, and say what the receiver answered", out: api.WebhookTest{}, errors: []int{404, 503}},
		{method: "GET", path: "/api/webhooks/{name}/failed", may: admins, serve: a.failed,
			summary: "List the dead letters of a webhook, and its messages that wait for a retry", out: api.FailedMessages{}, errors: []int{404}},
		{method: "POST", path: "/api/webhooks/{name}/resend", may: admins, serve: withMessages(a.hooks.ResendMessages),
			summary: "Send failed messages again now", in: api.MessageChoice{}, out: api.MessageCount{}, errors: bad},
		{method: "POST", path: "/api/webhooks/{name}/discard", may: admins, serve: withMessages(a.hooks.DiscardMessages),
			summary: "Forget failed messages", in: api.MessageChoice{}, out: api.MessageCount{}, errors: bad},
	}
}

func (a *webhookAPI) add(w http.ResponseWriter, r *http.Request, c Caller) error {
	var req api.WebhookRequest
	if err := readJSON(w, r, &req); err != nil {
		return err
	}
	if err := api.ValidateWebhook(&req); err != nil {
		return err
	}
	doneOf(r).target = req.Name
	hook, err := a.hooks.AddWebhook(r.Context(), req, c.Who())
	if err != nil {
		return err
	}
	return sendJSON(w, hook)
}

func (a *webhookAPI) list(w http.ResponseWriter, r *http.Request, _ Caller) error {
	return sendJSON(w, api.WebhookList{Webhooks: orNone(a.hooks.ListWebhooks(r.Context()))})
}

func (a *webhookAPI) change(w http.ResponseWriter, r *http.Request, c Caller) error {
	var req api.WebhookChange
	if err := readJSON(w, r, &req); err != nil {
		return err
	}
	if err := api.ValidateWebhookChange(&req); err != nil {
		return err
	}
	hook, err := a.hooks.ChangeWebhook(r.Context(), r.PathValue("name"), req, c.Who())
	if err != nil {
		return err
	}
	return sendJSON(w, hook)
}

func (a *webhookAPI) remove(w http.ResponseWriter, r *http.Request, c Caller) error {
	hook, err := a.hooks.RemoveWebhook(r.Context(), r.PathValue("name"), c.Who())
	if err != nil {
		return err
	}
	return sendJSON(w, hook)
}

func (a *webhookAPI) test(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if err := readOptional(w, r, &struct{}{}); err != nil {
		return err
	}
	test, err := a.hooks.TestWebhook(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	return sendJSON(w, test)
}

func (a *webhookAPI) failed(w http.ResponseWriter, r *http.Request, _ Caller) error {
	list, err := a.hooks.FailedMessages(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	return sendJSON(w, api.FailedMessages{Messages: orNone(list)})
}

// withMessages serves a route that does something with chosen messages of a webhook.
func withMessages(do func(context.Context, string, []string) (int, error)) func(http.ResponseWriter, *http.Request, Caller) error {
	return func(w http.ResponseWriter, r *http.Request, _ Caller) error {
		var req api.MessageChoice
		if err := readOptional(w, r, &req); err != nil {
			return err
		}
		n, err := do(r.Context(), r.PathValue("name"), req.IDs)
		if err != nil {
			return err
		}
		doneOf(r).count = n
		return sendJSON(w, api.MessageCount{Messages: n})
	}
}
