package suites

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh/suite/cover"
	"github.com/labmesh/labmesh/suite/run"
)

// What the interpreters of a suite have counted of its coverage, and the bounds on reading that.
const (
	tallyFiles    = ".labmesh/coverage.*.json"
	tallyBytesMax = 16 << 20
	tallyReaders  = 4
	tallyPatience = 30 * time.Second
)

// errNoTally says that an interpreter has counted nothing: no total is required, it cannot know the total, or its labmesh is older.
var errNoTally = errors.New("no tally of the coverage")

// lowCoverage says why the chunks of a suite have not covered enough for pytest-cov. It is "" where they have, or that is not known.
func lowCoverage(ctx context.Context, files Files, ran []run.Ran) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, tallyPatience)
	defer cancel()
	var mu sync.Mutex
	var all cover.Tally
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(tallyReaders)
	for _, chunk := range ran {
		g.Go(func() error {
			err := eachTally(ctx, files, chunk, func(one *cover.Tally) {
				mu.Lock()
				defer mu.Unlock()
				all.Add(one)
			})
			if err != nil {
				return fmt.Errorf("read what %s covered: %w", chunk.Task, err)
			}
			return nil
		})
	}
	switch err := g.Wait(); {
	case errors.Is(err, errNoTally):
		return "", nil
	case err != nil || !all.Low():
		return "", err
	}
	return cover.TooLow(all.Percent(), all.Required), nil
}

// eachTally reads those of a chunk's interpreters.
func eachTally(ctx context.Context, files Files, chunk run.Ran, take func(*cover.Tally)) error {
	list, err := files.ArtifactsOf(ctx, chunk.Task, chunk.Attempt)
	if err != nil {
		return err
	}
	if list.Tree == "" && chunk.Error != "" {
		return errors.New(chunk.Error)
	}
	for _, f := range list.Files {
		if is, _ := path.Match(tallyFiles, f.Path); !is { // the pattern is sound
			continue
		}
		body, err := files.ArtifactOf(ctx, chunk.Task, chunk.Attempt, f.Path)
		if err != nil {
			return err
		}
		var said struct {
			Tally *cover.Tally `json:"tally"`
		}
		if err := errors.Join(json.NewDecoder(io.LimitReader(body, tallyBytesMax)).Decode(&said), body.Close()); err != nil {
			return err
		}
		if said.Tally == nil {
			return errNoTally
		}
		take(said.Tally)
	}
	return nil
}
