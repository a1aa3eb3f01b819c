package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/labmesh/labmesh/report"
)

const (
	onBuildkite     = "BUILDKITE"
	annotateTimeout = 30 * time.Second
)

// annotateBuild has the agent of Buildkite show a summary on the page of the build. Each command of each step has an annotation
// of its own, which a retry of the job replaces.
func annotateBuild(a *app, run *report.Run) error {
	style := "error"
	switch {
	case run.Interrupted:
		style = "warning"
	case run.OK:
		style = "success"
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", a.getenv("BUILDKITE_STEP_ID"), a.getenv("BUILDKITE_LABEL"), a.getenv("BUILDKITE_PARALLEL_JOB"), os.Args[1:]))
	agent, err := osexec.LookPath(filepath.Join(a.getenv("BUILDKITE_BIN_PATH"), "buildkite-agent"))
	if err != nil {
		agent = "buildkite-agent" // in a container it is somewhere else
	}
	ctx, cancel := context.WithTimeout(context.Background(), annotateTimeout) // also after a signal
	defer cancel()
	cmd := osexec.CommandContext(ctx, agent, "annotate", "--style", style, "--context", fmt.Sprintf("labmesh-%x", id[:8]))
	cmd.Stdin = strings.NewReader(run.Markdown())
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("buildkite-agent annotate: %w %s", err, printable(report.LastLines(strings.TrimSpace(string(said)), 1)))
	}
	return nil
}
