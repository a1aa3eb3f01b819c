package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// result is what a finished program hands in. It fits in [labmesh.ResultBytesMax]
// whatever was printed: an excerpt of 4 KiB becomes at most six times that, and a longer one is made to fit.
type result struct {
	Runner          string `json:"runner,omitempty"`
	ExitCode        int    `json:"exit_code"`
	Signal          string `json:"signal,omitempty"`
	Summary         string `json:"summary,omitempty"`
	Stdout          string `json:"stdout"`
	Stderr          string `json:"stderr"`
	StdoutBytes     int64  `json:"stdout_bytes"`
	StderrBytes     int64  `json:"stderr_bytes"`
	StdoutTruncated bool   `json:"stdout_truncated,omitempty"`
	StderrTruncated bool   `json:"stderr_truncated,omitempty"`
}

// resultNumbersMax is what the fields of a result take that are no text, with their names.
const resultNumbersMax = 512

// usage is what a finished program used.
type usage struct {
	CPUSeconds    float64 `json:"cpu_seconds"`
	UserSeconds   float64 `json:"user_seconds"`
	SystemSeconds float64 `json:"system_seconds"`
	MaxRSSMB      float64 `json:"max_rss_mb,omitempty"` // MiB, of the largest process

	PeakMemoryMB  float64  `json:"peak_memory_mb,omitempty"`  // MiB, of all its processes at once, with files they had in memory
	LimitsNotHeld []string `json:"limits_not_held,omitempty"` // what this machine could not hold it to
}

// conclude makes the outcome of a program that ran.
func conclude(ctx context.Context, a worker.Attempt, exit process.Exit, r result) labmesh.Outcome {
	out, errs := a.Output.Excerpt(output.Stdout), a.Output.Excerpt(output.Stderr)
	if a.Unread {
		out, errs = a.Output.Fit(labmesh.ResultBytesMax - len(encode(r)) - resultNumbersMax)
	}
	r.ExitCode = exit.Code
	r.Stdout, r.StdoutBytes, r.StdoutTruncated = out.Text, out.Bytes, out.Truncated
	r.Stderr, r.StderrBytes, r.StderrTruncated = errs.Text, errs.Bytes, errs.Truncated
	if exit.Signal != 0 {
		r.Signal = portable.SignalName(exit.Signal)
	}
	o := labmesh.Outcome{
		Result: encode(r),
		Metrics: encode(usage{
			CPUSeconds:  (exit.User + exit.System).Seconds(),
			UserSeconds: exit.User.Seconds(), SystemSeconds: exit.System.Seconds(),
			MaxRSSMB: float64(exit.MaxRSS) / (1 << 20), PeakMemoryMB: float64(exit.PeakMemory) / (1 << 20), LimitsNotHeld: exit.NotHeld,
		}),
	}
	cause, message, stopped := worker.Stopped(ctx)
	oom, killed := outOfMemory(a, exit)
	switch {
	case exit.Stopped && stopped:
		o.Cause, o.Error = cause, message
	case killed:
		o.Cause, o.Error = labmesh.CauseOOM, oom
	case exit.Stopped: // by an earlier life of the node, which alone knew why
		o.Cause, o.Error = labmesh.CauseWorkerLost, "the node stopped the attempt, and was restarted"
	case exit.Signal != 0:
		o.Cause, o.Error = labmesh.CauseSignal, fmt.Sprintf("the program was killed by %s (%v)", r.Signal, exit.Signal)
	case exit.Code != 0:
		o.Cause, o.Error = labmesh.CauseExit, fmt.Sprintf("the program ended with exit code %d", exit.Code)
	default:
		o.OK = true
	}
	return o
}

func encode(v any) json.RawMessage {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil // it is made of strings and numbers: it cannot be
	}
	return bytes.TrimRight(b.Bytes(), "\n")
}
