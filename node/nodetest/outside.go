package nodetest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
)

// toReceiver hands the requests of webhooks to the receiver of a mesh, without a network.
type toReceiver struct{ mesh *Mesh }

// RoundTrip answers one request.
func (t toReceiver) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	t.mesh.Receiver.ServeHTTP(w, r)
	return w.Result(), nil
}

// Binary is the binary on the disk of a node. It counts restarts; [Mesh.Halt] and [Mesh.Run] carry one out.
type Binary struct {
	New, Broken atomic.Bool
	Restarts    atomic.Int32
}

// Replaced reports whether the binary is new.
func (b *Binary) Replaced() bool { return b.New.Load() }

// Check fails if the binary is broken.
func (b *Binary) Check(context.Context) (string, error) {
	if b.Broken.Load() {
		return "", errors.New("the binary is broken")
	}
	return "next", nil
}

// Restart counts a restart.
func (b *Binary) Restart() { b.Restarts.Add(1) }
