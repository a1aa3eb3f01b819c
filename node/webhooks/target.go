package webhooks

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/security"
)

// target is the sealed part of a webhook. The URL is in it because the URL of a chat channel is its password.
type target struct {
	URL string `json:"url"`
	Key []byte `json:"key"`
}

func openTarget(sealer security.Sealer, hook *labmesh.Webhook) (t target, err error) {
	plain, err := sealer.Open(hook.Target)
	if err != nil {
		return t, err
	}
	err = json.Unmarshal(plain, &t)
	return t, err
}

// sealInto makes t the target of a webhook. It refuses early what the dialer would refuse for certain.
func (t target) sealInto(sealer security.Sealer, hook *labmesh.Webhook) error {
	u, err := url.Parse(t.URL)
	if err != nil {
		return labmesh.RefuseField("url", "url: it cannot be parsed")
	}
	if addr, _ := netip.ParseAddr(u.Hostname()); !hook.AllowLocal && (isLocal(addr) || strings.EqualFold(u.Hostname(), "localhost")) {
		return labmesh.RefuseField("url", "url: %v", localError(u.Hostname()))
	}
	plain, err := json.Marshal(t)
	if err != nil {
		return err
	}
	hook.Origin = u.Scheme + "://" + u.Host
	hook.Target, err = sealer.Seal(plain)
	return err
}

// secret is the key as the libraries of Standard Webhooks take it.
func (t target) secret() string { return "whsec_" + base64.StdEncoding.EncodeToString(t.Key) }

// sign is the webhook-signature header of a request.
func (t target) sign(id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, t.Key)
	fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// isLocal reports whether an address leads to this machine or its link, where services trust whoever reaches them.
func isLocal(addr netip.Addr) bool {
	addr = addr.WithZone("").Unmap()
	return addr.IsLoopback() || addr.IsUnspecified() || addr.IsLinkLocalUnicast() || addr.IsMulticast()
}

func localError(host string) error {
	return fmt.Errorf("%s is a loopback or link-local address; a webhook needs --allow-local (allow_local) to reach it", host)
}
