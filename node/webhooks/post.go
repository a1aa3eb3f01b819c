package webhooks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/security"
)

// Limits of one request.
const (
	postTimeout    = 20 * time.Second
	idleTimeout    = 30 * time.Second // of a connection that is kept for the next request
	answerBytesMax = 64 << 10         // of the receiver's headers, and of its body
)

// poster makes signed requests. It follows no redirects.
type poster struct {
	guarded, open *http.Client // for webhooks without and with AllowLocal; they share no connection
	sealer        security.Sealer
	userAgent     string
}

func newPoster(cfg Config) *poster {
	client := func(dialer *net.Dialer, proxy func(*http.Request) (*url.URL, error)) *http.Client {
		c := &http.Client{Transport: cfg.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
		if c.Transport == nil {
			dialer.Timeout = postTimeout
			c.Transport = &http.Transport{
				DialContext: dialer.DialContext, Proxy: proxy, TLSHandshakeTimeout: postTimeout,
				MaxIdleConnsPerHost: parallelMax, IdleConnTimeout: idleTimeout, MaxResponseHeaderBytes: answerBytesMax,
			}
		}
		return c
	}
	return &poster{
		guarded: client(&net.Dialer{Control: refuseLocal}, nil), // a proxy would dial what the guard cannot see
		open:    client(&net.Dialer{}, http.ProxyFromEnvironment),
		sealer:  cfg.Sealer, userAgent: "labmesh/" + cfg.Version,
	}
}

// refuseLocal checks the address that is about to be dialled, after its name was resolved.
func refuseLocal(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err == nil && isLocal(to.Addr()) {
		return localError(to.Addr().String())
	}
	return err
}

// answer is the outcome of one request.
type answer struct {
	failure    string // "" if the message was delivered; never has the URL or the receiver's words
	status     int    // 0 without an answer
	body       string // its start
	retryAfter time.Duration
}

// post tries once to deliver a message.
func (p *poster) post(ctx context.Context, hook *labmesh.Webhook, m *labmesh.WebhookMessage) answer {
	ctx, cancel := context.WithTimeoutCause(ctx, postTimeout, fmt.Errorf("no answer within %s", postTimeout))
	defer cancel()
	resp, err := p.send(ctx, hook, m)
	if err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err
		}
		return answer{failure: cut(err.Error())}
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, answerBytesMax)) // the status decides
	a := answer{status: resp.StatusCode, body: cut(string(bytes.TrimSpace(body)))}
	if a.status/100 != 2 {
		a.failure = strings.TrimSpace(fmt.Sprintf("HTTP %d %s", a.status, http.StatusText(a.status)))
		a.retryAfter = retryAfter(resp.Header.Get("Retry-After"), time.Now())
	}
	if a.status/100 == 3 {
		a.failure += ": redirects are not followed"
	}
	return a
}

func (p *poster) send(ctx context.Context, hook *labmesh.Webhook, m *labmesh.WebhookMessage) (*http.Response, error) {
	to, err := openTarget(p.sealer, hook)
	if err != nil {
		return nil, err
	}
	body, err := render(hook.Format, m.Body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", p.userAgent)
	req.Header.Set("Webhook-Id", m.ID)
	req.Header.Set("Webhook-Timestamp", timestamp)
	req.Header.Set("Webhook-Signature", to.sign(m.ID, timestamp, body))
	req.Header["Idempotency-Key"] = nil // not sent: it lets net/http repeat at once if the receiver had closed a kept connection
	if hook.AllowLocal {
		return p.open.Do(req)
	}
	return p.guarded.Do(req)
}

// retryAfter is the wait that a Retry-After header asks for, in seconds or by a date, up to backoffMax.
func retryAfter(header string, now time.Time) time.Duration {
	wait, _ := time.ParseDuration(header + "s") // 0 for anything else
	if at, err := http.ParseTime(header); err == nil {
		wait = at.Sub(now)
	}
	return min(max(wait, 0), backoffMax)
}
