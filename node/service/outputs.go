package service

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/content"
	"github.com/labmesh/labmesh/node/files"
	"github.com/labmesh/labmesh/worker"
)

// openFetchTime bounds how long outputs are fetched that are asked for and are elsewhere.
const openFetchTime = 9 * time.Minute

// outputs takes in bundles, and gives out the files that attempts left.
type outputs struct {
	files  *files.Files
	tasks  *Tasks
	logger *slog.Logger
}

// MissingChunks are those of hashes that this node does not hold.
func (s *outputs) MissingChunks(_ context.Context, hashes []string) ([]string, error) {
	wanted := make([]content.Hash, len(hashes))
	for i, h := range hashes {
		var err error
		if wanted[i], err = content.ParseID(h); err != nil {
			return nil, err
		}
	}
	var out []string
	for _, h := range s.files.Store.Missing(wanted) {
		out = append(out, h.String())
	}
	return out, nil
}

// PutChunk keeps a chunk of a bundle to come.
func (s *outputs) PutChunk(ctx context.Context, data []byte) error {
	return storeFull(s.files.Store.Put(ctx, content.Sum(data), data))
}

// storeFull says that a disk is full in a way that a client can act on.
func storeFull(err error) error {
	if err != nil && worker.DiskFull(err) {
		return labmesh.Refuse(labmesh.Exhausted, "the disk of this node is full: make room there, or upload through another node")
	}
	return err
}

// PutBundle checks a manifest whose chunks are all here, and keeps it.
func (s *outputs) PutBundle(ctx context.Context, manifest []byte) (api.Bundle, error) {
	m, err := content.DecodeManifest(manifest)
	if err != nil {
		return api.Bundle{}, err
	}
	if err := files.BundleLimits.Check(m); err != nil {
		return api.Bundle{}, err
	}
	hashes := make([]content.Hash, len(m.Chunks))
	for i, c := range m.Chunks {
		hashes[i] = c.Hash
	}
	if n := len(s.files.Store.Missing(hashes)); n > 0 {
		return api.Bundle{}, labmesh.Refuse(labmesh.Conflict, "%d of its %d chunks are not here: send those that POST /api/bundles/missing names", n, len(m.Chunks))
	}
	s.files.Need(m.ID())
	id, err := s.files.Store.PutManifest(ctx, m)
	if err != nil {
		return api.Bundle{}, storeFull(err)
	}
	if _, err := s.files.Store.List(ctx, id); err != nil { // which checks every path and link
		return api.Bundle{}, err
	}
	s.files.SpreadLater(id)
	return api.Bundle{ID: id, Files: m.Files, Bytes: m.Bytes}, nil
}

// left are the outputs of an attempt, or for 0 of the newest that left any.
func (s *outputs) left(ctx context.Context, id labmesh.TaskID, attempt int) (labmesh.Outputs, int, error) {
	t, err := s.tasks.Task(ctx, id)
	if err != nil {
		return labmesh.Outputs{}, 0, err
	}
	var found *labmesh.Outputs
	number, known := 0, attempt == 0
	for i := range t.History {
		a := &t.History[i]
		known = known || a.Number == attempt
		if a.Outputs != nil && (attempt == 0 || a.Number == attempt) {
			found, number = a.Outputs, a.Number
		}
	}
	if t.Outputs != nil && (attempt == 0 || attempt == t.Attempt) {
		found, number = t.Outputs, t.Attempt
	}
	switch {
	case found != nil:
		return *found, number, nil
	case !known && attempt != t.Attempt:
		return labmesh.Outputs{}, 0, labmesh.Refuse(labmesh.NotFound, "task %s has no attempt %d", id, attempt)
	}
	return labmesh.Outputs{}, attempt, nil
}

// Artifacts lists the files that an attempt left.
func (s *outputs) Artifacts(ctx context.Context, id labmesh.TaskID, attempt int) (api.Artifacts, error) {
	o, number, err := s.left(ctx, id, attempt)
	list := api.Artifacts{Task: id, Attempt: number, Tree: o.Tree, Bytes: o.Bytes}
	if err != nil || o.Tree == "" {
		return list, err
	}
	if err := s.haveOutputs(ctx, id, o.Tree, s.files.HaveList); err != nil {
		return list, err
	}
	files, err := s.files.Store.List(ctx, o.Tree)
	for i := range files {
		list.Files = append(list.Files, artifact(&files[i]))
	}
	return list, err
}

// OpenArtifact reads a file that an attempt left.
func (s *outputs) OpenArtifact(ctx context.Context, id labmesh.TaskID, attempt int, path string) (api.Artifact, io.ReadCloser, error) {
	o, number, err := s.left(ctx, id, attempt)
	if err != nil {
		return api.Artifact{}, nil, err
	}
	if o.Tree == "" {
		return api.Artifact{}, nil, labmesh.Refuse(labmesh.NotFound, "task %s left no files yet", id)
	}
	haveFile := func(ctx context.Context, tree string, search time.Duration) error {
		return s.files.HaveFile(ctx, tree, path, search)
	}
	if err := s.haveOutputs(ctx, id, o.Tree, haveFile); err != nil {
		return api.Artifact{}, nil, err
	}
	r, f, err := s.files.Store.OpenFile(ctx, o.Tree, path)
	if labmesh.ReasonOf(err) == labmesh.NotFound {
		err = labmesh.Refuse(labmesh.NotFound, "attempt %d of %s left no %q: labmesh artifacts %s lists what it left", number, id, path, id)
	}
	if err != nil {
		return api.Artifact{}, nil, err
	}
	return artifact(&f), r, nil
}

// haveOutputs fetches what is wanted of outputs that are not on this node.
func (s *outputs) haveOutputs(ctx context.Context, id labmesh.TaskID, tree string, have func(context.Context, string, time.Duration) error) error {
	bounded, cancel := context.WithTimeout(ctx, openFetchTime)
	defer cancel()
	err := have(bounded, tree, searchTime)
	if err == nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	s.logger.InfoContext(ctx, "outputs not fetched", "task", id, "tree", tree, "err", err)
	return labmesh.Refuse(labmesh.NotFound, "no node that can be reached has the files that %s left: the one that has them is away, or they had to make room for others", id)
}

func artifact(f *content.File) api.Artifact {
	a := api.Artifact{Path: f.Path, Bytes: f.Size, Executable: f.Kind == content.Executable, Link: f.Target, Directory: f.Kind == content.EmptyDir}
	a.Escape()
	return a
}
