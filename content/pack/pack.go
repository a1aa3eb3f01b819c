// Package pack turns a directory into a tree and back.
//
// [Dir] reads a directory and hands out its chunks; the same files make the
// same tree on any machine, whatever their times, owners and umask. [Unpack]
// writes a tree, and nothing outside the directory that it is given, however
// the tree was made.
package pack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"runtime"
	"slices"
	"time"

	chunkers "github.com/PlakarKorp/go-cdc-chunkers"
	_ "github.com/PlakarKorp/go-cdc-chunkers/chunkers/jc" // registers its algorithms
	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh/content"
)

// Where the stream is cut. These and the algorithm are part of what makes the
// same tree the same id: changed, old trees stay readable, but equal ones get
// new ids.
const (
	chunkAlgorithm = "jc-v1.0.0"
	chunkBytesMin  = 128 << 10
	chunkBytes     = 512 << 10 // the usual size
	chunkBytesMax  = content.ChunkBytesMax
)

// hashers is how many chunks are hashed and put at the same time, at most.
const hashers = 4

// To open or make a small file is work for a processor, not for the disk: several take a part of a tree each.
const (
	partsMax       = 4
	partFilesLeast = 200
)

func inParts[T any](files []T) iter.Seq[[]T] {
	return slices.Chunk(files, max(len(files)/min(partsMax, runtime.GOMAXPROCS(0))+1, partFilesLeast))
}

// Options say what is packed.
type Options struct {
	// Paths are what is taken of the directory: files, or directories with all
	// below them. Without any it is the whole directory. What is named here is
	// taken also where it is ignored; what is below it is not.
	Paths []string
	// Beside are more paths, with slashes, that are taken with Paths, unless they are ignored.
	Beside []string
	// Built are patterns of files that a build has made, from the directory on. They are taken though git ignores
	// them, but not from a directory that it ignores. A .labmeshignore has the word over them.
	Built []string
	// TookBuilt is called for each file that is taken for Built alone, but not for those in a directory that is.
	TookBuilt func(path string)
	// Outline, unless it is nil, has the top of a git work tree get a .git with its commits, tags and index, and no content but
	// the current one of files that are taken. It is called with what came of that; not where a rule takes .git, or leaves it out.
	Outline func(failed error)
	// WantsOutline, unless it is nil, says whether Outline counts. It is asked when the files are listed, so there is time to find that out.
	WantsOutline func() bool
	// NoIgnore also packs what git ignores and .labmeshignore leaves out, except .git.
	NoIgnore bool
	// Rules have the last word, also over NoIgnore: patterns as in .gitignore that
	// leave out what they match, or with a ! before them take it along. One with a
	// slash finds also what is in ignored directories, one that ends in .git the
	// repository itself. The path of a link with a slash at its end takes the whole directory that it leads to.
	Rules []string
	// Unused is called for each of Rules that matches nothing.
	Unused func(rule string)
	// Also are further directories, packed whole below a path of the tree:
	// {".labmesh": dir}. They take the place of what the first has there, and
	// one that does not exist is no error.
	Also map[string]string
	// Refused is called for each path that cannot be in a tree, such as a
	// socket or a link that leads out, which is then left out. Without it the
	// first such path is an error.
	Refused func(path string, why error)
	// LeftOut is called for each path that the rules leave out. A directory has a
	// slash at its end, and stands for all that is in it.
	LeftOut func(path string)
	// Private is called for each file that is packed though it looks like a key or
	// a password, git does not track it, and no rule asks for it.
	Private func(path string)
	// Packed is called for each regular file of the tree, in the order of the tree, with the time of its last change.
	Packed func(path string, written time.Time)
	// Begin is called when it is known what goes along, before the first chunk is put: of all
	// files that are there, LeftOut and Private have told by then.
	Begin func()

	content.Limits
}

// Put takes a chunk. It is called by several goroutines, in any order, and may
// be called twice for the same chunk; data is valid until it returns.
type Put func(ctx context.Context, c content.Chunk, data []byte) error

// Dir packs the directory root. Every chunk has been put when it returns; the
// manifest is for the caller to keep.
func Dir(ctx context.Context, root string, opts Options, put Put) (*content.Manifest, error) {
	opts.Limits = opts.Or()
	trees, err := survey(ctx, root, opts)
	if err != nil {
		return nil, fmt.Errorf("pack %s: %w", root, err)
	}
	defer trees.close()
	if err := trees.tellPrivate(ctx, opts); err != nil {
		return nil, fmt.Errorf("pack %s: %w", root, err)
	}
	if opts.Begin != nil {
		opts.Begin()
	}
	s := &stream{ctx: ctx, trees: trees, opts: opts}
	defer s.dir.close()
	defer s.close()
	chunks, err := cut(ctx, s, put)
	if err != nil {
		return nil, fmt.Errorf("pack %s: %w", root, err)
	}
	return &content.Manifest{Files: len(s.done), Bytes: s.bytes, Index: s.index, Chunks: chunks}, nil
}

// cut cuts a stream into chunks and puts them, several at a time.
func cut(ctx context.Context, r io.Reader, put Put) ([]content.Chunk, error) {
	c, err := chunkers.NewChunker(chunkAlgorithm, r, &chunkers.ChunkerOpts{
		MinSize: chunkBytesMin, NormalSize: chunkBytes, MaxSize: chunkBytesMax,
	})
	if err != nil {
		return nil, err
	}
	work, ctx := errgroup.WithContext(ctx)
	free := make(chan []byte, min(hashers, runtime.GOMAXPROCS(0)))
	for range cap(free) {
		free <- nil
	}
	var chunks []*content.Chunk
	for end := false; !end; {
		data, err := c.Next()
		end = errors.Is(err, io.EOF)
		if err != nil && !end {
			return nil, errors.Join(err, work.Wait())
		}
		if len(data) == 0 {
			break
		}
		var buf []byte
		select {
		case buf = <-free:
		case <-ctx.Done():
			return nil, work.Wait()
		}
		buf = append(buf[:0], data...) // Next reuses its own
		chunk := &content.Chunk{Size: uint32(len(buf))}
		chunks = append(chunks, chunk)
		work.Go(func() error {
			chunk.Hash = content.Sum(buf)
			err := put(ctx, *chunk, buf)
			free <- buf
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	out := make([]content.Chunk, len(chunks))
	for i, c := range chunks {
		out[i] = *c
	}
	return out, nil
}
