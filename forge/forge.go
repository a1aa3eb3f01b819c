// Package forge writes to GitHub and GitLab: one comment on a pull or merge request, and the status of a commit.
//
// It knows nothing of the mesh. It sends its token to the host of [Repository.API] and to no other.
package forge

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Kind is the API that a server speaks.
type Kind string

// The kinds of server.
const (
	GitHub Kind = "github"
	GitLab Kind = "gitlab"
)

// Limits on requests and their answers.
const (
	requestTimeout = 30 * time.Second
	answerBytesMax = 128 << 20 // a page of GitLab's longest notes
	errorBytesMax  = 4 << 10
	redirectsMax   = 5
	pageItems      = 100
	pagesMax       = 100
)

// Repository is a repository on a server, and the token to write there.
type Repository struct {
	Kind  Kind
	API   string // such as https://api.github.com or https://gitlab.com/api/v4
	Name  string // OWNER/NAME; on GitLab the path or the number of the project
	Token string

	Transport http.RoundTripper                   // nil for the default
	Waiting   func(why error, wait time.Duration) // is called before each pause; may be nil
}

// path is the address of something in the repository, below the API.
func (r *Repository) path(format string, args ...any) string {
	base := "/repos/" + r.Name
	if r.Kind == GitLab {
		base = "/projects/" + url.PathEscape(r.Name)
	}
	return base + fmt.Sprintf(format, args...)
}

// call makes one request. in and out are JSON, and may be nil.
func (r *Repository) call(ctx context.Context, method, path string, in, out any) (http.Header, error) {
	var body bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&body).Encode(in); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, r.API+path, &body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+r.Token)
	req.Header.Set("Accept", "application/json")
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "labmesh")
	client := http.Client{Transport: r.Transport, Timeout: requestTimeout, CheckRedirect: sameRequest}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		return nil, r.refusalOf(resp)
	}
	if out != nil {
		if err := json.NewDecoder(io.LimitReader(resp.Body, answerBytesMax)).Decode(out); err != nil {
			return nil, fmt.Errorf("read the answer (is %s the API of the server?): %w", r.API, err)
		}
	}
	return resp.Header, nil
}

// sameRequest follows a redirect, as of a renamed repository, unless it leads to another server or turns a write into a read.
func sameRequest(next *http.Request, via []*http.Request) error {
	if first := via[0]; len(via) > redirectsMax || next.Method != first.Method || next.URL.Scheme != first.URL.Scheme || next.URL.Host != first.URL.Host {
		return http.ErrUseLastResponse
	}
	return nil
}

// first reads a list page by page, and returns the first item that matches, or nil.
// It counts the pages itself: the links of a server behind a proxy may name another host.
func first[T any](ctx context.Context, r *Repository, path string, query url.Values, match func(*T) bool) (*T, error) {
	query.Set("per_page", strconv.Itoa(pageItems))
	for page := range pagesMax {
		query.Set("page", strconv.Itoa(page+1))
		var items []T
		header, err := r.call(ctx, http.MethodGet, path+"?"+query.Encode(), nil, &items)
		if err != nil {
			return nil, err
		}
		for i := range items {
			if match(&items[i]) {
				return &items[i], nil
			}
		}
		if !strings.Contains(strings.Join(header.Values("Link"), ","), `rel="next"`) {
			return nil, nil
		}
	}
	return nil, fmt.Errorf("the list has more than %d pages", pagesMax)
}
