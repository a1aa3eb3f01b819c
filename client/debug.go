package client

import (
	"context"
	"io"
	"net/url"
)

// Metrics opens the metrics of the node, as Prometheus reads them. The caller bounds the time by ctx, and closes them.
func (c *Client) Metrics(ctx context.Context) (io.ReadCloser, error) {
	return c.openOnce(ctx, "/metrics", nil)
}

// Goroutines opens the stacks of the node's goroutines, as text. It takes an admin key. The caller bounds the time by ctx, and closes them.
func (c *Client) Goroutines(ctx context.Context) (io.ReadCloser, error) {
	return c.openOnce(ctx, "/debug/pprof/goroutine", url.Values{"debug": {"1"}})
}
