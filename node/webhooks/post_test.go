package webhooks

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
)

func TestTheSignatureMatchesThePublishedExample(t *testing.T) {
	t.Parallel()
	to := target{Key: must.Get(base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"))(t)}
	if got := to.sign("msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`)); got != "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=" {
		t.Error(got)
	}
}

// Nothing is dialled here.
func TestWhichAddressesAreLocal(t *testing.T) {
	t.Parallel()
	for host, local := range map[string]bool{
		"127.0.0.1": true, "127.8.9.1": true, "[::1]": true, "[::ffff:127.0.0.1]": true, "0.0.0.0": true, "[::]": true, "[::%lo]": true, "[::ffff:0.0.0.0]": true,
		"169.254.1.2": true, "[::ffff:169.254.1.2]": true, "[fe80::1%eth0]": true, "224.0.0.1": true, "unresolved": true,
		"10.0.0.5": false, "192.168.1.9": false, "192.0.2.1": false, "[2001:db8::1]": false,
	} {
		if err := refuseLocal("tcp", host+":80", nil); (err != nil) != local {
			t.Errorf("%s: %v", host, err)
		}
	}
}

func TestLoopbackNeedsPermissionAndRedirectsAreNotFollowed(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	m, to := newMesh(t), target{URL: server.URL + "/password"}
	p, hook := newPoster(Config{Sealer: m}), &labmesh.Webhook{Format: api.WebhookStandard}
	if err := to.sealInto(m, hook); labmesh.ReasonOf(err) != labmesh.Invalid {
		t.Errorf("added without permission: %v", err)
	}
	hook.AllowLocal = true
	must.Do(t, to.sealInto(m, hook))
	if a := p.post(t.Context(), hook, &labmesh.WebhookMessage{}); !strings.Contains(a.failure, "redirects") || requests.Load() != 1 {
		t.Errorf("%d requests: %+v", requests.Load(), a)
	}
	hook.AllowLocal = false // as for a name that resolves to loopback, with a connection still open
	if a := p.post(t.Context(), hook, &labmesh.WebhookMessage{}); !strings.Contains(a.failure, "--allow-local") || strings.Contains(a.failure, "password") || requests.Load() != 1 {
		t.Errorf("%d requests: %+v", requests.Load(), a)
	}
}

func TestChatMessagesAreOnlyText(t *testing.T) {
	t.Parallel()
	body := encode(api.WebhookPayload{Data: api.WebhookData{Summary: "<!here> @all [a](b) c_d & é"}})
	for format, want := range map[string]string{
		api.WebhookSlack:      "map[mrkdwn:false text:&lt;!here&gt; @all [a](b) c_d &amp; é]",
		api.WebhookMattermost: "map[text:<\u200b!here\\> @\u200ball \\[a\\](b) c\\_d & é]",
		api.WebhookDiscord:    "map[allowed_mentions:map[parse:[]] content:<\u200b!here\\> @\u200ball \\[a\\](b) c\\_d & é]",
	} {
		var got any
		must.Do(t, json.Unmarshal(must.Get(render(format, body))(t), &got))
		if fmt.Sprint(got) != want {
			t.Errorf("%s: %v", format, got)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for header, want := range map[string]time.Duration{"": 0, "soon": 0, "-3": 0, "1.5": 1500 * time.Millisecond, "999999": backoffMax, "Fri, 02 Jan 2026 03:05:05 GMT": time.Minute} {
		if got := retryAfter(header, now); got != want {
			t.Errorf("%q: %s", header, got)
		}
	}
}
