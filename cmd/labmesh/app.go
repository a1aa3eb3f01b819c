package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/labmesh/labmesh/client"
	"github.com/spf13/cobra"
)

// app is what all commands share: the streams, the environment and the global flags.
type app struct {
	in      io.Reader
	out     io.Writer // results
	err     io.Writer // everything else
	lookup  func(string) (string, bool)
	environ func() []string // for the names that lookup may know
	now     func() time.Time

	interrupted <-chan struct{} // by Ctrl-C

	addr, key, dataDir string
	json, noColor      bool

	asked bool // a node was asked: a refusal is about the key
	began bool // the command line was understood: errors are no longer about usage
}

func newApp(in io.Reader, out, errw io.Writer, lookup func(string) (string, bool)) *app {
	return &app{in: in, out: &lockedWriter{w: out}, err: &lockedWriter{w: errw}, lookup: lookup, environ: os.Environ, now: time.Now}
}

// lockedWriter lets several goroutines write to one stream, a whole write at a time.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

// client is a client of the node that the global flags or this machine name.
func (a *app) client() (*client.Client, error) { return a.patientClient(0) }

// patientClient is a client that waits longer than others for a node that is
// not well; 0 is the usual time.
func (a *app) patientClient(patience time.Duration) (*client.Client, error) {
	if err := a.awaitFirstStart(); err != nil {
		return nil, err
	}
	cfg, err := client.Discover(client.Where{Addr: a.addr, Key: a.key, DataDir: a.dataDir, Getenv: a.getenv})
	if err != nil {
		return nil, err
	}
	cfg.UserAgent = "labmesh/" + version()
	cfg.Patience = patience
	a.asked = true
	return client.New(cfg)
}

func (a *app) getenv(name string) string {
	value, _ := a.lookup(name)
	return value
}

// explain says on stderr what went wrong, in one line.
func (a *app) explain(err error) {
	if err == nil || err.Error() == "" {
		return
	}
	message := strings.TrimSpace(err.Error())
	if exitCode(err) == exitDenied && a.asked && message == "Authentication required" {
		message += " (pass a key with --api-key, or as the user who runs the node let labmesh find it; a node that joined with --role worker has none: ask another with --addr)"
	}
	fmt.Fprintln(a.err, a.paint(a.err, red, "labmesh:"), message)
}

// note says something on stderr.
func (a *app) note(format string, args ...any) { fmt.Fprintf(a.err, format+"\n", args...) }

// asks is what a command runs that asks the node: do, with a client that is closed after it.
func (a *app) asks(do func(ctx context.Context, c *client.Client, words []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, words []string) error {
		c, err := a.client()
		if err != nil {
			return err
		}
		defer c.Close()
		return do(cmd.Context(), c, words)
	}
}

// show asks the node and prints what it says: as JSON with --json, else by write.
func show[T any](ctx context.Context, a *app, ask func(context.Context, *client.Client) (T, error), write func(T) error) error {
	c, err := a.client()
	if err != nil {
		return err
	}
	defer c.Close()
	v, err := ask(ctx, c)
	switch {
	case err != nil:
		return err
	case a.json:
		return a.printJSON(v)
	}
	return write(v)
}

// printJSON prints v as a result.
func (a *app) printJSON(v any) error {
	enc := json.NewEncoder(a.out)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// Colours, as terminals take them.
const (
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	dim    = "\x1b[2m"
	bold   = "\x1b[1m"
	plain  = "\x1b[0m"
)

// paint colours s when w is a terminal and colour is wanted.
func (a *app) paint(w io.Writer, colour, s string) string {
	if s == "" || a.noColor || a.getenv("NO_COLOR") != "" || !isTerminal(w) {
		return s
	}
	return colour + s + plain
}

func isTerminal(w io.Writer) bool {
	if l, ok := w.(*lockedWriter); ok {
		w = l.w
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
