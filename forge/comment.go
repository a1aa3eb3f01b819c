package forge

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// CommentBytesMax is where a comment is cut. GitHub takes 65,536 characters.
const CommentBytesMax = 65_000

// Comment is a comment that was written.
type Comment struct {
	ID      int64  `json:"id"`
	URL     string `json:"url,omitempty"` // GitLab names none
	Created bool   `json:"created"`       // false if an earlier one was updated
}

// account is who wrote a comment, or owns a token.
type account struct {
	ID   int64  `json:"id"`
	Type string `json:"type"`
}

// note is a comment as either server lists it.
type note struct {
	ID     int64   `json:"id"`
	Body   string  `json:"body"`
	URL    string  `json:"html_url"`
	User   account `json:"user"`   // on GitHub
	Author account `json:"author"` // on GitLab
}

// by reports whether me wrote the comment. The token of a GitHub App, such as that of Actions, has no account to ask for.
func (n *note) by(me account) bool {
	if me.ID == 0 {
		return n.User.Type == "Bot"
	}
	return n.User.ID == me.ID || n.Author.ID == me.ID
}

// quickAction is a line that GitLab would carry out with the rights of the token, such as /merge.
var quickAction = regexp.MustCompile(`(?m)^/\w+(\s|$)`)

// commentBody is text below a marker, as the server may get it.
func (r *Repository) commentBody(marker, text string) string {
	text = strings.NewReplacer("\r", "", "\x00", "").Replace(strings.ToValidUTF8(text, "\ufffd"))
	if len(marker)+len(text) > CommentBytesMax {
		text = "*The end of this text is left out: it is too long for a comment.*\n\n" + strings.ToValidUTF8(text[:max(CommentBytesMax-len(marker), 0)], "")
	}
	if r.Kind == GitLab {
		text = quickAction.ReplaceAllString(text, " $0")
	}
	return marker + "\n\n" + text
}

// SetComment makes text the one comment with this name on a pull or merge request. It knows its earlier comment by a hidden
// marker and by the author, and leaves those of other people alone.
func (r *Repository) SetComment(ctx context.Context, request int, name, text string) (c Comment, err error) {
	marker := "<!-- labmesh: " + url.QueryEscape(name) + " -->"
	body := map[string]string{"body": r.commentBody(marker, text)}
	list, one, update := r.path("/issues/%d/comments", request), r.path("/issues/comments"), http.MethodPatch
	if r.Kind == GitLab {
		list = r.path("/merge_requests/%d/notes", request)
		one, update = list, http.MethodPut
	}
	// Each try looks again: the server may have taken a comment whose answer was lost.
	err = r.retry(ctx, func() error {
		var me account
		if _, err := r.call(ctx, http.MethodGet, "/user", nil, &me); err != nil && (r.Kind == GitLab || !Denied(err)) {
			return err
		}
		old, err := first(ctx, r, list, url.Values{}, func(n *note) bool { return strings.HasPrefix(n.Body, marker) && n.by(me) })
		if err != nil {
			return err
		}
		method, path := http.MethodPost, list
		if old != nil {
			method, path = update, fmt.Sprintf("%s/%d", one, old.ID)
		}
		var written note
		_, err = r.call(ctx, method, path, body, &written)
		c = Comment{ID: written.ID, URL: written.URL, Created: old == nil}
		return err
	})
	return c, err
}

// RequestOf is the number of an open pull or merge request whose newest commit is this one, or 0.
// On GitHub head, if not empty, is the OWNER:BRANCH that it must come from.
func (r *Repository) RequestOf(ctx context.Context, commit, head string) (number int, err error) {
	type request struct {
		Number int                  // on GitHub
		Head   struct{ SHA string } // on GitHub
		IID    int                  // on GitLab
		SHA    string               // on GitLab
	}
	path, query := r.path("/pulls"), url.Values{"state": {"open"}}
	if r.Kind == GitLab {
		path, query = r.path("/merge_requests"), url.Values{"state": {"opened"}}
	} else if head != "" {
		query.Set("head", head)
	}
	err = r.retry(ctx, func() error {
		found, err := first(ctx, r, path, query, func(p *request) bool { return cmp.Or(p.Head.SHA, p.SHA) == commit })
		if found != nil {
			number = cmp.Or(found.Number, found.IID)
		}
		return err
	})
	return number, err
}
