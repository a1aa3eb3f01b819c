package suite

import (
	"context"
	"errors"
	"regexp"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

// noSpace is how programs, and SQLite in them, say that a disk is full.
var noSpace = regexp.MustCompile(`(?i)no space left on device|ENOSPC|disk is full`)

var errFilled = errors.New("tests found no space on the disk of their worker, which others have filled")

// whileThereIsRoom ends a chunk of a suite at the first failure that a full disk has caused, and records nothing from then on: the
// suite runs these tests again. Where the chunk has filled the disk itself, the failure counts.
func whileThereIsRoom(ctx context.Context, a worker.Attempt, run func(context.Context, worker.Attempt) (labmesh.Outcome, error)) (labmesh.Outcome, error) {
	if a.DiskFilled == nil || a.Record == nil || !a.Task.OfSuite() {
		return run(ctx, a)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	filled := func() bool { return errors.Is(context.Cause(ctx), errFilled) }
	record := a.Record
	a.Record = func(cases []labmesh.TestCase) {
		if ctx.Err() == nil && slices.ContainsFunc(cases, lacksRoom) && a.DiskFilled() {
			stop(errFilled)
		}
		if !filled() {
			record(cases)
		}
	}
	o, err := run(ctx, a)
	if filled() {
		return labmesh.Outcome{Cause: labmesh.CauseDisk, Error: errFilled.Error()}, nil
	}
	return o, err
}

// lacksRoom reports whether a full disk may explain a verdict.
func lacksRoom(c labmesh.TestCase) bool {
	command := c.Framework == commandLabel
	if !c.Verdict.Bad() || c.Name == "" && !command { // after the last test none is left to run again
		return false
	}
	mute := command || c.Framework == string(Go) // what they say goes to a file, and is cut off without a word
	return noSpace.MatchString(c.Message) || mute && (c.Verdict == labmesh.TestError || c.Verdict == labmesh.TestCrashed)
}
