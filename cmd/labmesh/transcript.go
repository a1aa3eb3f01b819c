package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// copyFrames copies what q asks for to w, byte for byte and nothing else, and says where that ended. What is
// to be told besides, above all what is missing, goes to said.
func copyFrames(ctx context.Context, c *client.Client, id labmesh.TaskID, q client.LogQuery, w io.Writer, said *notes) (api.LogPosition, error) {
	t := &transcript{stream: q.Stream, to: w, said: said, sum: sha256.New(), exact: q.After.Offset == 0 && !isTerminal(w)}
	for {
		after, err := t.copy(ctx, c, id, q)
		if errors.Is(err, errOther) { // what it prints this time is to be seen too
			q.After = api.LogPosition{Attempt: after.Attempt}
			continue
		}
		if err != nil {
			return after, fmt.Errorf("copy the %s of %s: %w", q.Stream, id, err)
		}
		if t.missing != "" {
			said.lose(t.missing)
		}
		return after, nil
	}
}

// transcript is one stream of a task's output on its way to a writer. When an attempt is lost its program
// begins again, and most print the same again: this is compared and not written twice.
type transcript struct {
	stream  string
	to      io.Writer
	said    *notes
	missing string // what is, in words; "" for nothing

	exact bool      // what was written is how the attempt's output begins
	sum   hash.Hash // of what was written
	n     int64     // bytes of it
	again hash.Hash // of what the attempt after it printed so far; nil when it is not compared
	seen  int64     // bytes that again is the hash of
}

// errOther says that an attempt prints something else than the one before it.
var errOther = errors.New("it prints something else than before")

// copy copies until the output ends.
func (t *transcript) copy(ctx context.Context, c *client.Client, id labmesh.TaskID, q client.LogQuery) (api.LogPosition, error) {
	r, err := c.Logs(ctx, id, q)
	if err != nil {
		return q.After, err
	}
	defer r.Close()
	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return r.Position(), t.join(true)
		}
		if err == nil {
			err = t.take(f)
		}
		if err != nil {
			return r.Position(), err
		}
	}
}

func (t *transcript) take(f api.LogFrame) error {
	switch f.Kind {
	case api.LogData:
		if last, ok := t.to.(*lastOf); ok && t.n == 0 && f.At.Offset > 0 {
			last.gap() // what comes before was not asked for
		}
		return t.write(f.Data)
	case api.LogGap:
		if last, ok := t.to.(*lastOf); ok {
			last.gap()
			return nil
		}
		t.missing = fmt.Sprintf("[labmesh: %d bytes of its %s, after the first %d, are left out: they are not kept]", f.Missing, t.stream, f.At.Offset)
		t.said.tell(t.missing)
		if t.again != nil {
			return t.join(true)
		}
		t.exact = false
	case api.LogNote: // each is about output that is not to be had
		t.missing = string(f.Text())
		t.said.tell(t.missing)
	case api.LogBegin:
		t.said.say(f)
		t.missing = ""
		t.begin()
	}
	return nil
}

// begin readies the transcript for the output of another attempt.
func (t *transcript) begin() {
	switch lines, isNews := t.to.(*news); {
	case isNews:
		lines.anew()
	case t.n == 0:
		t.exact = t.exact || !isTerminal(t.to)
	case t.exact:
		t.again, t.seen = sha256.New(), 0
	case !isTerminal(t.to):
		t.mixed()
	}
}

// mixed says that what is written is of more than one attempt.
func (t *transcript) mixed() {
	t.exact, t.again = false, nil
	t.said.lose("[labmesh: the " + t.stream + " of the attempt that was lost comes before that of the next one, which printed something else]")
}

func (t *transcript) write(p []byte) error {
	if t.again != nil {
		known := min(int64(len(p)), t.n-t.seen)
		t.again.Write(p[:known])
		t.seen += known
		p = p[known:]
		if err := t.join(false); err != nil {
			return err
		}
	}
	if len(p) == 0 {
		return nil
	}
	if t.exact {
		t.sum.Write(p)
	}
	t.n += int64(len(p))
	_, err := t.to.Write(p)
	return err
}

// join compares what an attempt prints with what the one before it printed, once it has printed as much, or nothing more comes.
func (t *transcript) join(over bool) error {
	if t.again == nil || t.seen < t.n && !over {
		return nil
	}
	if t.seen == t.n && bytes.Equal(t.again.Sum(nil), t.sum.Sum(nil)) {
		t.again = nil
		return nil
	}
	t.mixed()
	return errOther
}
