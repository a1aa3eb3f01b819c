package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/forge"
)

func newCommentCommand(a *app) *cobra.Command {
	var f forgeFlags
	cmd := &cobra.Command{
		Use:   "comment [flags] FILE",
		Short: "Write or update one comment on a pull or merge request",
		Long: `Post the Markdown in FILE (- is stdin) on the pull or merge request of this job.
The next call with the same --name updates that comment and adds no other.

Exit code: 0 written, and also when the commit has no open request or the token
may not write, which is a warning; 1 the server failed; 2 bad usage.`,
		Example: `  labmesh test tests --summary summary.md
  labmesh ci comment summary.md
  labmesh ci comment --name benchmarks --request 12 bench.md`,
		Args: args(cobra.ExactArgs(1), "it takes one file, such as the --summary of labmesh test"),
		RunE: func(cmd *cobra.Command, words []string) error {
			if f.job.Request < 0 {
				return usagef("--request %d: it is the number of a pull or merge request", f.job.Request)
			}
			if err := f.complete(a); err != nil {
				return err
			}
			text, err := readMarkdown(a.in, words[0])
			if err != nil {
				return usageError{err}
			}
			return f.write(a, "comment", "pull-requests", func() error { return postComment(cmd.Context(), a, &f, text) })
		},
	}
	f.bind(cmd.Flags(), "comment")
	cmd.Flags().IntVar(&f.job.Request, "request", 0, "`NUMBER` of the request (default that of the commit)")
	return cmd
}

// readMarkdown reads as much of a file as a comment can hold.
func readMarkdown(in io.Reader, file string) (string, error) {
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return "", err
		}
		defer f.Close() // it is only read
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, forge.CommentBytesMax))
	text := strings.TrimPrefix(string(data), "\ufeff")
	if err == nil && strings.TrimSpace(text) == "" {
		err = fmt.Errorf("%s: there is no text in it", file)
	}
	return text, err
}

func postComment(ctx context.Context, a *app, f *forgeFlags, text string) error {
	request := f.job.Request
	if request == 0 {
		commit, err := f.commit()
		if err != nil {
			return err
		}
		if request, err = f.job.RequestOf(ctx, commit, f.job.Head); err != nil {
			return err
		}
		if request == 0 {
			a.note("labmesh: no comment: %.12s is not the newest commit of an open request in %s", commit, f.job.Name)
			return nil
		}
	}
	c, err := f.job.SetComment(ctx, request, f.name, text)
	if err != nil {
		return err
	}
	if a.json {
		return a.printJSON(c)
	}
	did := "updated"
	if c.Created {
		did = "written"
	}
	_, err = fmt.Fprintf(a.out, "comment %s: %s\n", did, orElse(printable(c.URL), fmt.Sprintf("request %d of %s", request, f.job.Name)))
	return err
}
