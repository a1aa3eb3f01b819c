package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/service"
	"github.com/labmesh/labmesh/node/suites"
)

// within is a listener that this process alone can reach.
type within struct {
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func newWithin() *within { return &within{conns: make(chan net.Conn), done: make(chan struct{})} }

func (l *within) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *within) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *within) Addr() net.Addr { return &net.UnixAddr{Name: "within", Net: "unix"} }

func (l *within) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return ours, nil
	case <-l.done:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// suites runs the suites that the mesh gives this node. Each speaks the node's API as whoever submitted it.
func (r *replicaNode) suites() *suites.Runner {
	return &suites.Runner{Mesh: func(t *labmesh.Task) (suites.Mesh, func(), error) {
		by, err := r.submitter(t)
		if err != nil {
			return nil, nil, err
		}
		l := newWithin()
		srv := httpapi.NewServer(r.door, r.logger)
		srv.Handler = httpapi.As(by, r.door)
		var served sync.WaitGroup
		served.Go(func() { _ = srv.Serve(l) }) // until it is closed
		transport := &http.Transport{DialContext: l.dial, MaxIdleConnsPerHost: suiteConns, DisableCompression: true}
		c, err := client.New(client.Config{URL: "http://localhost", Transport: transport, UserAgent: "labmesh-suite"})
		done := func() {
			transport.CloseIdleConnections()
			_ = srv.Close()
			served.Wait()
		}
		if err != nil {
			done()
			return nil, nil, err
		}
		return suiteMesh{c, r.service, t.Project}, done, nil
	}}
}

const suiteConns = 16 // kept open for one suite

// submitter is whoever submitted a task, by their key.
func (r *replicaNode) submitter(t *labmesh.Task) (httpapi.Caller, error) {
	id := t.By[strings.LastIndexByte(t.By, '/')+1:]
	k, ok := r.replica.View().Access.Key(id)
	if !ok {
		return httpapi.Caller{}, fmt.Errorf("the key %q, with which the suite was submitted, is not there", id)
	}
	by, err := r.service.CallerOf(k, time.Now())
	by.RequireSigned = false // nobody can have changed what does not leave this process
	return by, err
}

// suiteMesh is the mesh as a suite has it.
type suiteMesh struct {
	*client.Client
	service *service.Service
	project string
}

// Why also tells of the tasks of other projects, which a submitter may not see: a suite makes way for them, and shows nothing of that.
func (m suiteMesh) Why(ctx context.Context, id labmesh.TaskID) (api.Why, error) {
	if t, err := m.service.Task(ctx, id); err == nil && t.Project != m.project {
		return m.service.Why(ctx, id)
	}
	return m.Client.Why(ctx, id)
}

// Query asks what is known of the suite's tests. The questions are the node's own: also those may have them answered who
// may not write SQL.
func (m suiteMesh) Query(ctx context.Context, q api.QueryRequest) (reply api.QueryReply, err error) {
	r, err := m.service.Query(ctx, httpapi.Query{SQL: q.SQL, MaxRows: q.MaxRows})
	if err != nil {
		return reply, err
	}
	data, err := json.Marshal(r)
	if err != nil {
		return reply, fmt.Errorf("encode rows: %w", err)
	}
	d := json.NewDecoder(bytes.NewReader(data)) // values as a client has them
	d.UseNumber()
	return reply, d.Decode(&reply)
}
