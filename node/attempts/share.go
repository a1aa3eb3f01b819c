package attempts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/node/rpc"
)

// Limits on what is given back, and on lists of what was collected.
const (
	releaseBytes    = 2 * api.ReleaseBytesMax // of a request: names may take twice their length in JSON
	releaseAnswer   = 2 * time.Second         // for a worker to say what it gives back
	releasesAtOnce  = 512                     // one may be open for each slot, see [labmesh.WaitsAfter]
	collectedAnswer = 20 * time.Second        // for it to have collected a suite; who asks may ask again
	collectedBytes  = 256 << 20
)

// releaseRequest asks a node for parts of what an attempt there has not begun, or to have it do more of them.
type releaseRequest struct {
	Task    labmesh.TaskID `json:"task_id"`
	Attempt int            `json:"attempt"`
	Parts   []string       `json:"parts"`          // to be given back
	More    []string       `json:"more,omitempty"` // to be done, and with Next before all others; older nodes see nothing that is asked for
	Next    bool           `json:"next,omitempty"`
}

// releaseReply goes before the parts that were agreed on, which come as JSON, or before a list of what was collected.
type releaseReply struct {
	Refused *labmesh.Error `json:"refused,omitempty"`
	Bytes   int            `json:"bytes,omitempty"` // of the list
}

// collectedRequest asks a node for the list of a suite that an attempt there has collected.
type collectedRequest struct {
	Task    labmesh.TaskID `json:"task_id"`
	Attempt int            `json:"attempt"`
}

// ServeReleases gives back parts of what runs here, or takes some on.
func (a *Attempts) ServeReleases(ctx context.Context) error {
	return rpc.ServeUpTo(ctx, a.cfg.Host.Streams(rpc.ReleaseProtocol), releasesAtOnce, releaseBytes, func(ctx context.Context, c net.Conn, req releaseRequest) error {
		parts, err := a.localRelease(ctx, req)
		if err != nil {
			return rpc.Answer(c, releaseReply{Refused: rpc.Refusal(err)})
		}
		if err := rpc.Answer(c, releaseReply{}); err != nil {
			return err
		}
		return json.NewEncoder(c).Encode(parts)
	})
}

func (a *Attempts) localRelease(ctx context.Context, req releaseRequest) ([]string, error) {
	w := a.cfg.Worker()
	if w == nil {
		return nil, labmesh.Refuse(labmesh.NotFound, "this node takes no work")
	}
	work, err := w.Attempts.Divisible(req.Task, req.Attempt)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, releaseAnswer)
	defer cancel()
	if len(req.More) > 0 {
		return work.Extend(ctx, req.More, req.Next), nil
	}
	return work.Release(ctx, req.Parts), nil
}

// ServeCollected gives members the lists of suites that are collected here.
func (a *Attempts) ServeCollected(ctx context.Context) error {
	return rpc.Serve(ctx, a.cfg.Host.Streams(rpc.CollectedProtocol), func(ctx context.Context, c net.Conn, req collectedRequest) error {
		list, err := a.localCollected(ctx, req)
		if err != nil {
			return rpc.Answer(c, releaseReply{Refused: rpc.Refusal(err)})
		}
		if err := rpc.Answer(c, releaseReply{Bytes: len(list)}); err != nil {
			return err
		}
		_, err = c.Write(list)
		return err
	})
}

func (a *Attempts) localCollected(ctx context.Context, req collectedRequest) ([]byte, error) {
	w := a.cfg.Worker()
	if w == nil {
		return nil, labmesh.Refuse(labmesh.NotFound, "this node takes no work")
	}
	ctx, cancel := context.WithTimeout(ctx, collectedAnswer)
	defer cancel()
	return w.Attempts.Collected(ctx, req.Task, req.Attempt)
}

// Release has an attempt on a worker give back parts of its work that it has not begun.
func (a *Attempts) Release(ctx context.Context, w *labmesh.Worker, id labmesh.TaskID, attempt int, parts []string) ([]string, error) {
	return a.divide(ctx, w, releaseRequest{Task: id, Attempt: attempt, Parts: parts})
}

// Extend has an attempt on a worker do more parts of the work that others have a share of too, or do some next.
func (a *Attempts) Extend(ctx context.Context, w *labmesh.Worker, id labmesh.TaskID, attempt int, parts []string, next bool) ([]string, error) {
	return a.divide(ctx, w, releaseRequest{Task: id, Attempt: attempt, More: parts, Next: next})
}

func (a *Attempts) divide(ctx context.Context, w *labmesh.Worker, req releaseRequest) ([]string, error) {
	if w.Node == a.cfg.Host.ID() {
		return a.localRelease(ctx, req)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*releaseAnswer)
	defer cancel()
	body, _, err := a.ask(ctx, rpc.ReleaseProtocol, w, req)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var agreed []string
	if err := json.NewDecoder(io.LimitReader(body, releaseBytes)).Decode(&agreed); err != nil {
		return nil, fmt.Errorf("read what worker %s agreed to of %s: %w", w.ID, req.Task, err)
	}
	return agreed, nil
}

// Collected is the list of all tests of a suite of which an attempt on a worker has a share.
func (a *Attempts) Collected(ctx context.Context, w *labmesh.Worker, id labmesh.TaskID, attempt int) ([]byte, error) {
	req := collectedRequest{Task: id, Attempt: attempt}
	if w.Node == a.cfg.Host.ID() {
		return a.localCollected(ctx, req)
	}
	ctx, cancel := context.WithTimeout(ctx, collectedAnswer+releaseAnswer)
	defer cancel()
	body, reply, err := a.ask(ctx, rpc.CollectedProtocol, w, req)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if reply.Bytes > collectedBytes {
		return nil, fmt.Errorf("worker %s has a list of %d bytes for %s", w.ID, reply.Bytes, id)
	}
	list := make([]byte, reply.Bytes)
	if _, err := io.ReadFull(body, list); err != nil {
		return nil, labmesh.Refuse(labmesh.Unavailable, "the list that worker %s has of %s broke off: %v", w.ID, id, err)
	}
	return list, nil
}

// ask asks the node of a worker something about an attempt there.
func (a *Attempts) ask(ctx context.Context, protocol string, w *labmesh.Worker, req any) (io.ReadCloser, releaseReply, error) {
	body, reply, err := rpc.Ask[releaseReply](ctx, a.cfg.Host.Streams(protocol), w.Node, req)
	if err != nil {
		return nil, reply, labmesh.Refuse(labmesh.Unavailable, "its worker %s did not answer: %v", w.ID, err)
	}
	if reply.Refused != nil {
		return nil, reply, errors.Join(reply.Refused, body.Close())
	}
	return body, reply, nil
}
