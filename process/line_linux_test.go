package process_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
)

// queue is a host with a line, for tests that watch who begins.
type queue struct {
	t     *testing.T
	h     *process.Host
	dir   string
	turns chan string // names, with "-" before those that were withdrawn
}

func newQueue(t *testing.T, window time.Duration) *queue {
	t.Helper()
	dir := t.TempDir()
	h := must.Get(process.Open(t.Context(), process.Config{Dir: filepath.Join(dir, "running"), Keeper: keep(), Window: window}))(t)
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
	return &queue{t, h, dir, make(chan string, 10)}
}

// command writes its name into a file, then waits for another to be there.
func (q *queue) command(name string) process.Command {
	c, o := sh(q.dir, "echo "+name+" >> began; until [ -e end-"+name+" ]; do sleep 0.01; done; exit 3")
	q.t.Cleanup(func() { o.Close() })
	c.Attempt, c.Ordinal, c.HandsOverSlot = name, 1, true
	return c
}

func (q *queue) end(name string) {
	q.t.Helper()
	if err := os.WriteFile(filepath.Join(q.dir, "end-"+name), nil, 0o600); err != nil {
		q.t.Fatal(err)
	}
}

func (q *queue) line(name string, c process.Command) *process.Waiting {
	q.t.Helper()
	w, err := q.h.Line(c, func(began bool) {
		if !began {
			name = "-" + name
		}
		q.turns <- name
	})
	if err != nil {
		q.t.Fatal(err)
	}
	return w
}

// run runs the program that waits for nobody, and returns once it runs.
func (q *queue) run(name string) (over <-chan process.Exit) {
	q.t.Helper()
	exits := make(chan process.Exit, 1)
	go func() {
		exit, err := q.h.Run(context.Background(), q.command(name))
		if err != nil {
			q.t.Errorf("%s: %v", name, err)
		}
		exits <- exit
	}()
	await(q.t, filepath.Join(q.dir, "began"))
	return exits
}

func (q *queue) began() []string {
	text, _ := os.ReadFile(filepath.Join(q.dir, "began"))
	return strings.Fields(string(text))
}

// turn is who left the line next.
func (q *queue) turn() string {
	q.t.Helper()
	select {
	case name := <-q.turns:
		return name
	case <-time.After(10 * time.Second):
		q.t.Fatalf("nobody leaves the line; begun: %v", q.began())
		return ""
	}
}

func TestTheFirstInLineStartsWhenAProgramEnds(t *testing.T) {
	t.Parallel()
	q := newQueue(t, time.Minute)
	a := q.run("a")
	missing := q.command("missing")
	missing.Path = filepath.Join(q.dir, "missing")
	first, b, c, d := q.line("missing", missing), q.line("b", q.command("b")), q.line("c", q.command("c")), q.line("d", q.command("d"))
	last := q.line("last", q.command("last"))
	if last.Withdraw(); q.turn() != "-last" { // so the keeper has heard of all before it
		t.Fatal("the last was not withdrawn")
	}
	if _, err := last.Run(t.Context()); !errors.Is(err, process.ErrWithdrawn) {
		t.Errorf("the last: %v", err)
	}
	if got := q.began(); !slices.Equal(got, []string{"a"}) {
		t.Errorf("begun before a ended: %v", got)
	}
	q.end("a")
	if got := []string{q.turn(), q.turn()}; !slices.Equal(got, []string{"missing", "b"}) { // one that cannot start holds up nobody
		t.Errorf("their turn came in the order %v", got)
	}
	if exit := <-a; exit.Code != 3 {
		t.Errorf("a: %+v", exit)
	}
	var start *process.StartError
	if _, err := first.Run(t.Context()); !errors.As(err, &start) || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a program that is not there: %v", err)
	}

	c.Withdraw()
	b.Withdraw() // it has begun, and goes on
	if got := q.turn(); got != "-c" {
		t.Errorf("withdrawn: %s", got)
	}
	if _, err := c.Run(t.Context()); !errors.Is(err, process.ErrWithdrawn) {
		t.Errorf("c: %v", err)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if _, err := d.Run(stopped); !errors.Is(err, process.ErrWithdrawn) {
		t.Errorf("d, which was stopped in line: %v", err)
	}
	e := q.line("e", q.command("e"))
	q.end("e")
	if exit, err := e.Run(t.Context()); err != nil || exit.Code != 3 { // it need not wait for b
		t.Errorf("e: %+v, %v", exit, err)
	}
	q.end("b")
	if exit, err := b.Run(t.Context()); err != nil || exit.Code != 3 {
		t.Errorf("b: %+v, %v", exit, err)
	}
	if got := slices.Sorted(slices.Values(q.began())); !slices.Equal(got, []string{"a", "b", "e"}) { // b and e run side by side
		t.Errorf("begun: %v", got)
	}
}

// TestALineDoesNotMoveForThoseWhoAreStopped: whoever stops one may be about to stop all.
func TestALineDoesNotMoveForThoseWhoAreStopped(t *testing.T) {
	t.Parallel()
	q := newQueue(t, time.Minute)
	ctx, stop := context.WithCancel(t.Context())
	over := make(chan process.Exit, 1)
	go func() {
		exit, _ := q.h.Run(ctx, q.command("a"))
		over <- exit
	}()
	await(t, filepath.Join(q.dir, "began"))
	b := q.line("b", q.command("b"))
	stop()
	if exit := <-over; !exit.Stopped {
		t.Errorf("a: %+v", exit)
	}
	b.Withdraw()
	if got := q.turn(); got != "-b" {
		t.Errorf("%s left the line", got)
	}
	if _, err := b.Run(t.Context()); !errors.Is(err, process.ErrWithdrawn) {
		t.Errorf("b: %v", err)
	}
}

// TestALineStandsStillWithoutTheLease: who waits in it may be another machine's by now.
func TestALineStandsStillWithoutTheLease(t *testing.T) {
	t.Parallel()
	const window = 300 * time.Millisecond
	q := newQueue(t, window)
	a := q.run("a")
	b := q.line("b", q.command("b"))
	q.h.Renewed(boottime() - 2*window)
	q.end("a")
	<-a
	q.end("b")
	if got := q.began(); !slices.Equal(got, []string{"a"}) {
		t.Errorf("begun: %v", got)
	}
	if exit, err := b.Run(t.Context()); err != nil || exit.Code != 3 { // whoever says so knows
		t.Errorf("b: %+v, %v", exit, err)
	}
}

func TestWhoWaitsInLineIsGoneWithItsAgent(t *testing.T) {
	t.Parallel()
	q := newQueue(t, time.Minute)
	c := q.command("a")
	over := make(chan error, 1)
	go func() {
		_, err := q.h.Run(context.Background(), c)
		over <- err
	}()
	await(t, filepath.Join(q.dir, "began"))
	b := q.line("b", q.command("b"))
	if !q.h.Detach() {
		t.Fatal("it cannot be detached")
	}
	if err := <-over; !errors.Is(err, process.ErrDetached) {
		t.Errorf("a: %v", err)
	}
	if _, err := b.Run(t.Context()); !errors.Is(err, process.ErrDetached) {
		t.Errorf("b: %v", err)
	}
	if _, err := q.h.Line(q.command("c"), func(bool) {}); !errors.Is(err, process.ErrDetached) {
		t.Errorf("c: %v", err)
	}
	if err := q.h.Close(); err != nil {
		t.Error(err)
	}
	next := must.Get(process.Open(t.Context(), process.Config{Dir: filepath.Join(q.dir, "running"), Keeper: keep(), Window: time.Minute}))(t)
	defer next.Close()
	if left := next.Attempts(); len(left) != 1 || left["a"] == 0 {
		t.Errorf("left: %v", left)
	}
	q.end("a")
	c.Output = output.New(q.dir)
	defer c.Output.Close()
	began := make(chan bool, 1)
	w, err := next.Line(c, func(b bool) { began <- b })
	if err != nil || !<-began {
		t.Fatalf("what an earlier life began waits in line: %v", err)
	}
	if exit, err := w.Run(t.Context()); err != nil || exit.Code != 3 {
		t.Errorf("a, taken up: %+v, %v", exit, err)
	}
	if got := q.began(); !slices.Equal(got, []string{"a"}) {
		t.Errorf("begun: %v", got)
	}
}
