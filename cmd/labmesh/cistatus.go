package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	osexec "os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/forge"
)

// What happens after a signal. Build servers kill a job ten seconds after it.
const (
	lastStatusTimeout = 5 * time.Second
	passSignalAfter   = 2 * time.Second // the program has usually had the signal too, and a second one would cut its cleanup short
)

// The exit codes of a program that did not exit, as shells have them.
const (
	exitNotStarted = 127
	exitBySignal   = 128 // plus the signal
)

// commitStatus is one call of `labmesh ci status`.
type commitStatus struct {
	forgeFlags
	a                          *app
	description, summary, link string
}

func newCommitStatusCommand(a *app) *cobra.Command {
	s := &commitStatus{a: a}
	cmd := &cobra.Command{
		Use:   "status [flags] STATE|-- PROG ARGS…",
		Short: "Set the status of a commit, or run a program that decides it",
		Long: `Set the status of a commit to a STATE: pending, success, failure or cancelled.
This is for runs outside a build server, such as those of labmesh schedule.

With a program: set pending, run the program here, then set success or failure
by its exit code, or cancelled after a signal. The program does not inherit the
token. The exit code is the program's, also when no status could be set.`,
		Example: `  labmesh ci status --name nightly -- labmesh test tests
  labmesh ci status --summary s.md -- labmesh test tests --summary s.md
  labmesh ci status failure --name gpu --description 'no driver'`,
		Args: func(cmd *cobra.Command, words []string) error {
			if dash := cmd.ArgsLenAtDash(); dash == 0 && len(words) > 0 || dash < 0 && len(words) == 1 && forge.State(words[0]).Valid() {
				return nil
			}
			return usagef("ci status: it takes pending, success, failure or cancelled, or -- and a program; see `%s --help`", cmd.CommandPath())
		},
		RunE: func(cmd *cobra.Command, words []string) (err error) {
			if u, err := url.Parse(s.link); s.link != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https") {
				return usagef("--link: it is a URL that begins with https:// or http://")
			}
			if err := s.complete(a); err != nil {
				return err
			}
			if s.job.Commit, err = s.commit(); err != nil {
				return err
			}
			ctx, stop := untilGone(cmd.Context())
			defer stop()
			if cmd.ArgsLenAtDash() == 0 {
				return s.around(ctx, words)
			}
			return s.set(ctx, forge.State(words[0]), s.verdict(time.Time{}))
		},
	}
	flags := cmd.Flags()
	s.bind(flags, "status")
	flags.StringVar(&s.description, "description", "", "`TEXT` to show beside the status")
	flags.StringVar(&s.summary, "summary", "", "show the first line of this `FILE`, its verdict")
	flags.StringVar(&s.link, "link", "", "`URL` that the status links to")
	return cmd
}

func (s *commitStatus) set(ctx context.Context, state forge.State, text string) error {
	return s.write(s.a, "status", "statuses", func() error {
		err := s.job.SetStatus(ctx, s.job.Commit, forge.Status{Name: s.name, State: state, Description: cmp.Or(s.description, text), Link: s.link})
		if err == nil {
			s.a.note("labmesh: status %s of %s at %.12s: %s", printable(s.name), s.job.Name, s.job.Commit, state)
		}
		return err
	})
}

// setOrWarn sets the status, also shortly after a signal. A server that is down does not stop the program.
func (s *commitStatus) setOrWarn(ctx context.Context, state forge.State, text string) {
	late, cancel := outlast(ctx, lastStatusTimeout)
	defer cancel()
	if err := s.set(late, state, text); err != nil {
		s.a.warn(err.Error())
	}
}

// summaryTime is when the summary was written; zero if there is none.
func (s *commitStatus) summaryTime() time.Time {
	info, err := os.Stat(s.summary)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// verdict is the first line of the summary, unless that still has the time of an earlier run.
func (s *commitStatus) verdict(earlier time.Time) string {
	if s.summaryTime().Equal(earlier) {
		return ""
	}
	text, _ := readMarkdown(s.a.in, s.summary) // the state is worth setting without it
	line, _, _ := strings.Cut(strings.TrimLeft(text, "# \r\n"), "\n")
	return line
}

// around runs a program between a pending status and a final one.
func (s *commitStatus) around(ctx context.Context, words []string) error {
	s.setOrWarn(ctx, forge.Pending, "Running")
	earlier, began := s.summaryTime(), s.a.now()
	cancelled := make(chan struct{})
	finished := context.AfterFunc(ctx, func() { // at once: the program may take longer to end than this process is given
		defer close(cancelled)
		s.setOrWarn(ctx, forge.Cancelled, "Cancelled")
	})
	err := runWithoutTokens(ctx, s.a, words)
	took := short(s.a.now().Sub(began))
	switch code := exitCode(err); {
	case !finished():
		<-cancelled
		return exitError{exitInterrupted, ""}
	case code == exitInterrupted, code == exitBySignal+int(syscall.SIGTERM):
		s.setOrWarn(ctx, forge.Cancelled, "Cancelled")
	case code == exitDone:
		s.setOrWarn(ctx, forge.Success, cmp.Or(s.verdict(earlier), "Passed in "+took))
	default:
		s.setOrWarn(ctx, forge.Failure, cmp.Or(s.verdict(earlier), fmt.Sprintf("Exit code %d after %s", code, took)))
	}
	return err
}

// runWithoutTokens runs a program on the streams of this one. Its error has the program's exit code.
func runWithoutTokens(ctx context.Context, a *app, words []string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	late, cancel := outlast(ctx, passSignalAfter)
	defer cancel()
	cmd := osexec.CommandContext(late, words[0], words[1:]...)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, orderlyEnd
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.in, fileBehind(a.out), fileBehind(a.err)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, forge.GitHub.TokenVariable()+"=") || strings.HasPrefix(v, forge.GitLab.TokenVariable()+"=")
	})
	err := cmd.Run()
	if exit, ok := errors.AsType[*osexec.ExitError](err); ok {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return exitError{exitBySignal + int(status.Signal()), words[0] + ": " + exit.Error()}
		}
		return exitError{exit.ExitCode(), ""}
	}
	if cmd.Process == nil {
		return exitError{exitNotStarted, err.Error()}
	}
	return err
}

// fileBehind is the file that w writes to, so that a program finds its terminal; else w.
func fileBehind(w io.Writer) io.Writer {
	if l, ok := w.(*lockedWriter); ok {
		if f, ok := l.w.(*os.File); ok {
			return f
		}
	}
	return w
}

// outlast is a context that ends some time after ctx.
func outlast(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(by, cancel) })
	return late, func() { stop(); cancel() }
}
