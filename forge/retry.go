package forge

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh/internal/sleep"
)

// Limits on trying again.
const (
	triesMax    = 5
	waitFirst   = time.Second // doubled with each try
	waitLimited = time.Minute // at a rate limit that names no time, as GitHub asks
	waitsMax    = 3 * time.Minute
)

// refusal is an answer that is no success.
type refusal struct {
	status  int
	message string
	limited time.Duration // until a rate limit ends; 0 if it is none
}

func (e *refusal) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("the server answered %d %s: %.200s", e.status, http.StatusText(e.status), e.message), ": ")
}

// Denied reports whether err says that the token may not do what was asked. Both servers answer 404 for what a token may not see.
func Denied(err error) bool {
	e, ok := errors.AsType[*refusal](err)
	return ok && e.limited == 0 && (e.status == http.StatusUnauthorized || e.status == http.StatusForbidden || e.status == http.StatusNotFound)
}

func (r *Repository) refusalOf(resp *http.Response) *refusal {
	var body struct{ Message, Error any }
	_ = json.NewDecoder(io.LimitReader(resp.Body, errorBytesMax)).Decode(&body) // the page of a proxy adds nothing to its status
	e := &refusal{status: resp.StatusCode}
	switch to := resp.Header.Get("Location"); {
	case to != "":
		e.message = "see " + to
	case body.Message != nil:
		e.message = fmt.Sprint(body.Message)
	case body.Error != nil:
		e.message = fmt.Sprint(body.Error)
	}
	e.message = strings.ReplaceAll(e.message, r.Token, "…")
	if e.status == http.StatusForbidden || e.status == http.StatusTooManyRequests {
		e.limited = limitEnds(resp.Header, time.Now())
		if e.limited == 0 && (e.status == http.StatusTooManyRequests || strings.Contains(e.message, "rate limit")) {
			e.limited = waitLimited
		}
	}
	return e
}

// limitEnds is how long the headers of an answer ask to wait; 0 if they do not.
func limitEnds(h http.Header, now time.Time) time.Duration {
	if seconds, err := strconv.ParseInt(h.Get("Retry-After"), 10, 32); err == nil {
		return max(time.Duration(seconds)*time.Second, waitFirst)
	}
	either := func(name string) string { return cmp.Or(h.Get("X-"+name), h.Get(name)) }
	reset, err := strconv.ParseInt(either("RateLimit-Reset"), 10, 64)
	if err != nil || either("RateLimit-Remaining") != "0" {
		return 0
	}
	if theirs, err := http.ParseTime(h.Get("Date")); err == nil { // the clocks may differ
		now = theirs
	}
	return max(time.Unix(reset, 0).Sub(now), waitFirst)
}

// waitAfter is the pause after so many tries, the last of which ended in err; 0 if another try will not help.
func waitAfter(err error, tries int) time.Duration {
	backoff := waitFirst << (tries - 1)
	if e, ok := errors.AsType[*refusal](err); ok {
		if e.status >= http.StatusInternalServerError || e.status == http.StatusConflict { // GitLab sets one status of a commit at a time
			return backoff
		}
		return e.limited
	}
	if errors.As(err, new(*url.Error)) && !errors.As(err, new(*tls.CertificateVerificationError)) {
		return backoff
	}
	return 0
}

// retry calls try again while the server is down or limits the rate.
func (r *Repository) retry(ctx context.Context, try func() error) error {
	left := waitsMax
	for tries := 1; ; tries++ {
		err := try()
		wait := waitAfter(err, tries)
		if wait == 0 || tries == triesMax || ctx.Err() != nil {
			return err
		}
		if left -= wait; left < 0 {
			return fmt.Errorf("%w; try again in %s", err, wait.Round(time.Second))
		}
		if r.Waiting != nil {
			r.Waiting(err, wait)
		}
		if !sleep.For(ctx, wait) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}
