package main

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// given is the secret that a flag names: "-" is a line of stdin, which a
// person at a terminal is asked for, "@FILE" is what a file holds, and all else is the secret itself.
func given(ctx context.Context, a *app, flag, value string) (string, error) {
	secret, err := cli.Given(ctx, a.in, a.err, flag, value)
	if err != nil && !errors.Is(err, context.Canceled) {
		err = usageError{err}
	}
	return secret, err
}

// readInvites reads what --join gives. A node that is in a mesh already goes on without an invite that is gone.
func readInvites(ctx context.Context, a *app, values []string, member bool) (invites []string, err error) {
	for _, value := range values {
		text, err := given(ctx, a, "join", value)
		if member && (errors.Is(err, cli.ErrNothingGiven) || errors.Is(err, fs.ErrNotExist)) {
			a.note("note: %v; this node goes on without: it is in a mesh already", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		found := slices.DeleteFunc(strings.Fields(text), func(word string) bool { return !strings.HasPrefix(word, cli.InviteMark) })
		if len(found) == 0 {
			found = []string{text} // the node says what is wrong with it
		}
		invites = append(invites, found...)
	}
	return invites, nil
}
