package suite

import (
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// leave leaves cases that are not here to others, and returns the rest: those that have come back from them with their places.
func (c *pyChunk) leave(ids []string, placed places) (rest []string) {
	var absent []string
	for _, id := range ids {
		if _, last := placed[id]; last || c.conf.Suite == "" {
			rest = append(rest, id)
		} else {
			absent = append(absent, id)
		}
	}
	c.leaveAbsent(absent)
	return rest
}

// leaveAbsent leaves cases without a verdict to whoever runs the suite, and knows where they were collected.
func (c *chunk) leaveAbsent(ids []string) {
	absent := make(map[string]bool, len(ids))
	for _, id := range ids {
		absent[id] = !c.ended[id]
	}
	for _, id := range c.conf.Cases {
		if absent[id] {
			c.absent = append(c.absent, id)
		}
	}
	c.conf.Cases = slices.DeleteFunc(c.conf.Cases, func(id string) bool { return absent[id] })
}

// explainMissing gives a verdict to a case that was not found.
func (s *session) explainMissing(id string) {
	within := func(at string) bool {
		return id == at || strings.HasPrefix(id, at+"::") || strings.HasPrefix(id, at+"/")
	} // a class, a file or a directory
	for at, why := range s.found.skipped {
		if within(at) {
			s.say(id, labmesh.TestSkipped, 0, why)
			return
		}
	}
	for at, why := range s.found.broken {
		if within(at) {
			s.say(id, labmesh.TestError, 0, "it could not be collected: "+why)
			return
		}
	}
	s.say(id, labmesh.TestError, 0, "there is no such test here now: it was collected, but is not found any more: are its parameters the same on every machine and in every run? --shards 1 on one --worker runs all in the interpreter that collects them")
}
