package suite

import (
	"cmp"
	"maps"
	"slices"

	"github.com/labmesh/labmesh"
)

// starts are the seconds that tests took together, besides their own: a Go package to be built and linked, and in TestMain; a file or a
// class of Python to be set up and torn down. Of the files of a command they are all their time.
// Who divides the next run of the suite goes by them.
type starts map[string]float64

// Which of them a chunk tells.
const (
	startsBytesMax = labmesh.ResultBytesMax / 4
	setupLeast     = 0.02 // seconds
)

// hasRoom reports whether the result of a chunk has room for one more.
func (s starts) hasRoom(name string) bool {
	const around = 24 // bytes for the number, and what stands around both
	size := len(name) + around
	for other := range s {
		size += len(other) + around
	}
	return size <= startsBytesMax
}

// took notes the time of a run: each file has what its tests are said to take, and an equal part of the rest.
func (c *commandRun) took(seconds float64) {
	said := 0.0
	for _, f := range c.files {
		said += c.seconds[f]
	}
	for _, f := range c.files {
		switch {
		case !c.starts.hasRoom(f):
			return
		case said > seconds: // they ran side by side
			c.starts[f] = seconds * c.seconds[f] / said
		default:
			c.starts[f] = c.seconds[f] + (seconds-said)/float64(len(c.files))
		}
	}
}

// setUp notes what an interpreter took for what its tests share, the longest first.
func (c *pyChunk) setUp(took starts) {
	for _, name := range slices.SortedFunc(maps.Keys(took), func(a, b string) int { return cmp.Compare(took[b], took[a]) }) {
		switch {
		case took[name] < setupLeast:
			return
		case name == "":
			c.shared = max(c.shared, took[name])
		case c.starts.hasRoom(name):
			c.starts[name] = max(c.starts[name], took[name])
		}
	}
}
