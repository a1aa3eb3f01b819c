package httpapi

import (
	"context"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// The fake has no webhooks and no nodes to restart: node/nodetest tests these routes on real nodes.
var errNoSuch = labmesh.Refuse(labmesh.NotFound, "no such thing")

func (*fake) ListWebhooks(context.Context) []api.Webhook { return nil }

func (*fake) AddWebhook(context.Context, api.WebhookRequest, string) (api.Webhook, error) {
	return api.Webhook{}, errNoSuch
}

func (*fake) ChangeWebhook(context.Context, string, api.WebhookChange, string) (api.Webhook, error) {
	return api.Webhook{}, errNoSuch
}

func (*fake) RemoveWebhook(context.Context, string, string) (api.Webhook, error) {
	return api.Webhook{}, errNoSuch
}

func (*fake) TestWebhook(context.Context, string) (api.WebhookTest, error) {
	return api.WebhookTest{}, errNoSuch
}

func (*fake) FailedMessages(context.Context, string) ([]api.FailedMessage, error) {
	return nil, errNoSuch
}

func (*fake) ResendMessages(context.Context, string, []string) (int, error) { return 0, errNoSuch }

func (*fake) DiscardMessages(context.Context, string, []string) (int, error) { return 0, errNoSuch }

func (*fake) UpgradePlan(context.Context) api.UpgradePlan { return api.UpgradePlan{} }

func (*fake) NodeBinary(context.Context, labmesh.NodeID) (api.NodeBinary, error) {
	return api.NodeBinary{}, errNoSuch
}

func (*fake) RestartNode(context.Context, labmesh.NodeID, string) (api.NodeBinary, error) {
	return api.NodeBinary{}, errNoSuch
}
