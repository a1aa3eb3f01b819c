package webhooks

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/api"
)

// discordCharsMax is the longest message that Discord takes.
const discordCharsMax = 2000

// Submitters write names and errors. These rules keep that text from formatting a message or notifying a channel.
var (
	slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	noMentions   = strings.NewReplacer("@", "@\u200b", "<", "<\u200b")
	markdown     = regexp.MustCompile("[\\\\`*_~|\\[\\]>]")
)

// render is the body of the request for a queued payload. A chat system gets the summary as plain text.
func render(format string, body []byte) ([]byte, error) {
	if format == api.WebhookStandard {
		return body, nil
	}
	var payload api.WebhookPayload
	if err := json.Unmarshal(body, &payload); err != nil {
		return nil, fmt.Errorf("read the queued message: %w", err)
	}
	escaped := noMentions.Replace(markdown.ReplaceAllString(payload.Data.Summary, `\$0`))
	switch format {
	case api.WebhookSlack:
		return json.Marshal(map[string]any{"text": slackEscapes.Replace(payload.Data.Summary), "mrkdwn": false})
	case api.WebhookMattermost:
		return json.Marshal(map[string]any{"text": escaped})
	case api.WebhookDiscord:
		return json.Marshal(map[string]any{"content": fmt.Sprintf("%.*s", discordCharsMax, escaped), "allowed_mentions": map[string]any{"parse": []string{}}})
	}
	return nil, fmt.Errorf("this build does not know the format %q", format)
}
