package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// sameSignal is how long after a signal another one counts as the same. timeout sends it to its child and to its
// process group; sudo, make and npm pass on what the terminal has sent already.
const sameSignal = 500 * time.Millisecond

// UntilSignal is a context that ends at SIGINT or SIGTERM. A later one ends the process at once.
func UntilSignal() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(sameSignal, stop) })
	return ctx
}
