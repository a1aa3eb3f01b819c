package suite

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/worker"
)

const (
	compiledName = "compiled" // in the attempt's own directory for suites: modules as Python keeps them
	compiledMost = 64         // of them are remembered

	quickStart  = time.Second // in which a Go package starts whose imports are compiled
	packagesMax = 10_000      // of which it is remembered
)

// Compiled remembers where the ended chunks of suites left the modules that Python compiled for
// them, and Go where it may write nowhere else, for the next chunk of the same project on this worker, which
// would compile all of it again. The files are in the attempts' own directories, and go with these. The zero value is ready to
// use, by several goroutines too.
type Compiled struct {
	mu    sync.Mutex
	left  []leftover       // the oldest first
	quick map[string]bool  // Go packages, by import path: the last start was quick
	again map[inSuite]bool // Go packages that did not build in a copy which tests had changed
}

// started notes how long a Go package took before its first test.
func (c *Compiled) started(pkg string, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.quick == nil || len(c.quick) >= packagesMax {
		c.quick = map[string]bool{}
	}
	c.quick[pkg] = took <= quickStart
}

func (c *Compiled) starts(pkg string) (quickly bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.quick[pkg]
}

type leftover struct {
	of  origin
	dir string // of the attempt
}

// origin is whose modules they are: nobody gets what the tests of another submitter may have written there.
type origin struct{ by, project, repository, bundle, suite string }

// originOf has later runs of a repository find the modules of earlier ones, as in __pycache__ at home. Tests in a sandbox
// are not trusted, so what they leave stays within their run.
func originOf(a worker.Attempt, suite string) origin {
	spec := a.Task.Spec
	of := origin{by: a.Task.By, project: a.Task.Project, repository: spec.Labels["repository"]}
	if of.repository == "" || spec.Requirements.Sandbox != labmesh.SandboxNone {
		of.bundle, of.suite = spec.Bundle, suite
	}
	return of
}

// inherit gives a what an ended chunk of the same origin left, if there is anything.
func (c *Compiled) inherit(a worker.Attempt, suite string) {
	for {
		from, ok := c.take(originOf(a, suite))
		if !ok || pass(from, a.Dir) == nil {
			return
		}
	}
}

func (c *Compiled) take(of origin) (dir string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, l := range slices.Backward(c.left) {
		if l.of == of {
			c.left = slices.Delete(c.left, i, i+1)
			return l.dir, true
		}
	}
	return "", false
}

// leave says that a has ended.
func (c *Compiled) leave(a worker.Attempt, suite string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.left) >= compiledMost {
		c.left = slices.Delete(c.left, 0, 1)
	}
	c.left = append(c.left, leftover{originOf(a, suite), a.Dir})
}

// pass moves the modules from one attempt's directory to another's. Tests may have put links
// in place of directories: none is followed that leads out of the attempt's own.
func pass(from, to string) error {
	source, err := openOwn(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := openOwn(to)
	if err != nil {
		return err
	}
	defer target.Close()
	return portable.Move(source, target, compiledName)
}

func openOwn(dir string) (*os.File, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.Open(filepath.Join(filepath.Base(worker.Attempt{Dir: dir}.Tmp()), ownDir))
}
