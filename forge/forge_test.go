package forge

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh/forge/forgetest"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
)

// inMemory hands every request to a handler, whatever its host.
type inMemory http.HandlerFunc

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r.Clone(r.Context()))
	return w.Result(), nil
}

func repository(kind Kind, token string, h inMemory) *Repository {
	path := map[Kind]string{GitHub: forgetest.GitHubPath, GitLab: forgetest.GitLabPath}[kind]
	return &Repository{Kind: kind, API: "https://forge.test" + path, Name: forgetest.Repository, Token: token, Transport: h}
}

func TestOneCommentIsUpdatedAmongManyOfOthers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind  Kind
		token string
	}{{GitHub, forgetest.UserToken}, {GitHub, forgetest.AppToken}, {GitLab, forgetest.UserToken}} {
		s := forgetest.New()
		set := func(token, name, text string) Comment {
			return must.Get(repository(c.kind, token, s.ServeHTTP).SetComment(t.Context(), forgetest.Request, name, text))(t)
		}
		set(forgetest.OtherToken, "tests", "the same marker")
		var before Comment
		for i := range 2 * pageItems { // it is on the second page from either end
			if i == pageItems {
				before = set(c.token, "tests", "red")
			}
			set(c.token, fmt.Sprint("tests --> ", i), "quotes <!-- labmesh: tests -->")
		}
		want := s.Comments()
		want[pageItems+1] = "<!-- labmesh: tests -->\n\ngreen"
		if after := set(c.token, "tests", "green"); !before.Created || after.Created || after.ID != before.ID || !slices.Equal(s.Comments(), want) {
			t.Errorf("%v: first %+v, then %+v", c, before, after)
		}
	}
}

func TestACommentWhoseAnswerIsLostIsNotWrittenTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := forgetest.New()
		r := repository(GitHub, forgetest.AppToken, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				w.WriteHeader(http.StatusBadGateway)
			}
			s.ServeHTTP(w, r)
		})
		must.Get(r.SetComment(t.Context(), forgetest.Request, "tests", "red"))(t)
		if len(s.Comments()) != 1 {
			t.Error(s.Comments())
		}
	})
}

func TestAnyTextMakesAComment(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind       Kind
		text, want string
	}{
		{GitHub, strings.Repeat("aé€", 40_000), "left out"},
		{GitLab, "/merge\r\n\r/close\n/label ~x\n/usr/bin/go\n\xff\x00", "\n /merge\n /close\n /label ~x\n/usr/bin/go\n\ufffd"},
	} {
		s := forgetest.New()
		must.Get(repository(c.kind, forgetest.UserToken, s.ServeHTTP).SetComment(t.Context(), forgetest.Request, "tests", c.text))(t)
		if got := s.Comments()[0]; !strings.Contains(got, c.want) {
			t.Errorf("%s: %.200q", c.kind, got)
		}
	}
}

func TestRefusalsAreWaitedOutOrReported(t *testing.T) {
	type header = map[string]string
	const date, unix = "Thu, 01 Jan 2026 00:00:00 GMT", 1767225600
	for name, c := range map[string]struct {
		status, times int
		header        header
		message       string
		waits         time.Duration
		err           string
		denied        bool
	}{
		"retry after":      {status: 403, times: 2, header: header{"Retry-After": "20"}, waits: 40 * time.Second},
		"GitHub's reset":   {status: 403, times: 1, header: header{"Date": date, "X-RateLimit-Remaining": "0", "X-RateLimit-Reset": fmt.Sprint(unix + 90)}, waits: 90 * time.Second},
		"GitLab's reset":   {status: 429, times: 1, header: header{"Date": date, "RateLimit-Remaining": "0", "RateLimit-Reset": fmt.Sprint(unix + 9)}, waits: 9 * time.Second},
		"no time is named": {status: 403, times: 1, message: "You have exceeded a secondary rate limit", waits: time.Minute},
		"too long a wait":  {status: 403, times: 1, header: header{"Retry-After": "3600"}, err: "try again in 1h"},
		"a conflict":       {status: 409, times: 1, waits: time.Second},
		"down":             {status: 503, times: 99, waits: 15 * time.Second, err: "503"},
		"no right":         {status: 403, times: 1, header: header{"X-RateLimit-Remaining": "9", "X-RateLimit-Reset": "1"}, err: "403", denied: true},
		"the token echoed": {status: 401, times: 1, message: "bad " + forgetest.UserToken, err: "bad …", denied: true},
		"renamed":          {status: 307, times: 1, header: header{"Location": "?moved"}},
		"another host":     {status: 307, times: 1, header: header{"Location": "https://sub.forge.test/"}, err: "see https://sub.forge.test/"},
		"a login page":     {status: 302, times: 1, header: header{"Location": "/login"}, err: "see /login"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := forgetest.New(), time.Now()
			err := repository(GitHub, forgetest.UserToken, func(w http.ResponseWriter, r *http.Request) {
				if c.times--; c.times < 0 {
					s.ServeHTTP(w, r)
					return
				}
				for name, value := range c.header {
					w.Header().Set(name, value)
				}
				w.WriteHeader(c.status)
				fmt.Fprintf(w, `{"message": %q}`, c.message)
			}).SetStatus(t.Context(), forgetest.Commit, Status{State: Success})
			if set := len(s.Statuses()) == 1; set != (c.err == "") || set != (err == nil) || !strings.Contains(fmt.Sprint(err), c.err) || Denied(err) != c.denied || time.Since(began) != c.waits {
				t.Errorf("%s: %v after %s, statuses %q", name, err, time.Since(began), s.Statuses())
			}
		})
	}
}

func TestAWaitEndsWithItsContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := repository(GitLab, forgetest.UserToken, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) })
	r.Waiting = func(error, time.Duration) { cancel() }
	if _, err := r.RequestOf(ctx, forgetest.Commit, ""); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestStatusesAreInTheWordsOfTheServer(t *testing.T) {
	t.Parallel()
	for kind, states := range map[Kind][]string{GitHub: {"pending", "pending", "success", "failure", "error"}, GitLab: {"running", "success", "failed", "canceled"}} {
		s := forgetest.New()
		for _, state := range []State{Pending, Pending, Success, Failure, Cancelled} {
			status := Status{Name: "nightly", State: state, Description: "a\n🎉" + strings.Repeat("é", 200), Link: "https://lab.test"}
			must.Do(t, repository(kind, forgetest.UserToken, s.ServeHTTP).SetStatus(t.Context(), forgetest.Commit, status))
		}
		if !slices.EqualFunc(s.Statuses(), states, func(got, state string) bool {
			return got == "nightly "+state+": a "+strings.Repeat("é", 137)+"… https://lab.test"
		}) {
			t.Errorf("%s: %q", kind, s.Statuses())
		}
	}
}

func TestARequestIsFoundByItsNewestCommit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind         Kind
		commit, head string
		want         int
	}{
		{GitHub, forgetest.Commit, "", forgetest.Request}, {GitHub, forgetest.Commit, forgetest.Head, forgetest.Request}, {GitLab, forgetest.Commit, "", forgetest.Request},
		{GitHub, forgetest.Commit, "bob:fix", 0}, {GitHub, "older", forgetest.Head, 0}, {GitLab, "older", "", 0},
	} {
		if got := must.Get(repository(c.kind, forgetest.ReadToken, forgetest.New().ServeHTTP).RequestOf(t.Context(), c.commit, c.head))(t); got != c.want {
			t.Errorf("%v: %d", c, got)
		}
	}
}
