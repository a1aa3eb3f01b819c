package api

import (
	"errors"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
)

func TestABadWebhookIsRefusedWithoutItsURL(t *testing.T) {
	t.Parallel()
	const url = "https://example.org/password"
	for _, c := range []struct {
		field string
		r     WebhookRequest
	}{
		{"name", WebhookRequest{Name: url, URL: "chat"}},
		{"name", WebhookRequest{Name: "..", URL: url}},
		{"url", WebhookRequest{Name: "a"}},
		{"url", WebhookRequest{Name: "a", URL: "example.org/password"}},
		{"url", WebhookRequest{Name: "a", URL: "file:///password"}},
		{"url", WebhookRequest{Name: "a", URL: url + "\n"}},
		{"events", WebhookRequest{Name: "a", URL: url, Events: []string{"suite.*", "task"}}},
		{"events", WebhookRequest{Name: "a", URL: url, Events: []string{"*", "*"}}},
		{"format", WebhookRequest{Name: "a", URL: url, Format: "irc"}},
		{"project", WebhookRequest{Name: "a", URL: url, Project: "a b"}},
	} {
		refused, ok := errors.AsType[*labmesh.Error](ValidateWebhook(&c.r))
		if !ok || refused.Field != c.field || strings.Contains(refused.Message, "password") {
			t.Errorf("%+v: %v", c.r, refused)
		}
	}
}
