package forge

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf16"
)

// State is how far a check of a commit is.
type State string

// The states of a check.
const (
	Pending   State = "pending"
	Success   State = "success"
	Failure   State = "failure"
	Cancelled State = "cancelled"
)

// stateNames are the states as the servers call them.
var stateNames = map[State]map[Kind]string{
	Pending:   {GitHub: "pending", GitLab: "running"},
	Success:   {GitHub: "success", GitLab: "success"},
	Failure:   {GitHub: "failure", GitLab: "failed"},
	Cancelled: {GitHub: "error", GitLab: "canceled"},
}

// Valid reports whether s is one of the states.
func (s State) Valid() bool { return stateNames[s] != nil }

// descriptionCharsMax is what GitHub takes; GitLab takes more.
const descriptionCharsMax = 140

// Status is what a server shows beside a commit.
type Status struct {
	Name        string // a status replaces the one with the same name
	State       State
	Description string
	Link        string // may be empty
}

// SetStatus sets a status of a commit.
func (r *Repository) SetStatus(ctx context.Context, commit string, s Status) error {
	body := map[string]string{"context": s.Name, "state": stateNames[s.State][r.Kind], "description": description(s.Description)}
	if s.Link != "" {
		body["target_url"] = s.Link
	}
	return r.retry(ctx, func() error {
		_, err := r.call(ctx, http.MethodPost, r.path("/statuses/%s", url.PathEscape(commit)), body, &struct{}{})
		if e, ok := errors.AsType[*refusal](err); ok && s.State == Pending && strings.HasPrefix(e.message, "Cannot transition status") {
			return nil // GitLab has it running already, from a run that was killed
		}
		return err
	})
}

// description is text in one short line, without characters of four bytes, which GitHub refuses there.
func description(text string) string {
	chars := slices.DeleteFunc([]rune(strings.Join(strings.Fields(text), " ")), func(c rune) bool { return utf16.RuneLen(c) != 1 })
	if len(chars) > descriptionCharsMax {
		return string(chars[:descriptionCharsMax-1]) + "…"
	}
	return string(chars)
}
