package suite

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

// At home Go reads all packages before the first test runs. Here it reads some later, when tests may have written sources.

// inSuite is a package in one run of a suite.
type inSuite struct{ suite, dir string }

// takePlace finds the copy in which Go is to work. A chunk with a package that has to be built again keeps its own to itself.
func (c *goChunk) takePlace() (leave func()) {
	suite, dirs := c.conf.Suite, files(c.conf.Cases)
	if slices.ContainsFunc(dirs, func(dir string) bool { return c.m.Compiled().buildsAgain(inSuite{c.conf.Suite, dir}) }) {
		suite = ""
	}
	c.placed = time.Now()
	c.place, leave = c.a.SharedPlace(suite, dirs)
	c.dir.knownAs(c.place)
	return leave
}

// leavesSpoiled gives a package back that did not build in a copy which tests have changed, and reports whether it has. The next
// chunk has a fresh copy. That is done once.
func (c *goChunk) leavesSpoiled(s *goSession) bool {
	why, pkg := s.said.why(), inSuite{c.conf.Suite, s.dirOf}
	failed := strings.HasSuffix(why, "[build failed]\n") || strings.HasSuffix(why, "[setup failed]\n")
	if !failed || len(s.order) > 0 || pkg.suite == "" || c.m.Compiled().buildsAgain(pkg) || worker.Unchanged(c.place, c.placed) {
		return false
	}
	c.m.Compiled().buildAgain(pkg)
	c.spoiled = append(c.spoiled, s.dirOf)
	for _, id := range s.want {
		c.released[id] = true
	}
	c.conf.Cases = slices.DeleteFunc(c.conf.Cases, func(id string) bool { return c.released[id] })
	return true
}

// outcome is no success where a package was given back: a chunk that somebody runs by itself has no next one.
func (c *goChunk) outcome(ctx context.Context) labmesh.Outcome {
	o := c.chunk.outcome(ctx)
	if o.OK && len(c.spoiled) > 0 {
		o.OK, o.Cause = false, labmesh.CauseExit
		o.Error = c.spoiled[0] + " did not build after tests had changed the files around it: it needs a fresh copy"
	}
	return o
}

func (c *Compiled) buildAgain(pkg inSuite) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.again == nil || len(c.again) >= packagesMax {
		c.again = map[inSuite]bool{}
	}
	c.again[pkg] = true
}

func (c *Compiled) buildsAgain(pkg inSuite) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.again[pkg]
}
