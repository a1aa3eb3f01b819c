package run

import (
	"errors"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// requestBytesMax is for the names of the cases in one request, as JSON.
const requestBytesMax = 100 << 10

// collectsAfter is how long a chunk has taken to refuse cases that has not collected its suite yet. Others refuse at once.
const collectsAfter = time.Second

var errCollects = errors.New("it still collects the suite")

// requests are cases in as many parts as it takes to ask a chunk about them.
func requests(cases []string) (parts [][]string) {
	room := 0
	for _, id := range cases {
		size := len(encode(id))
		if size > room {
			parts, room = append(parts, nil), requestBytesMax
		}
		parts[len(parts)-1], room = append(parts[len(parts)-1], id), room-size
	}
	return parts
}

// release asks a chunk for cases, and returns those that it gave. The last come first: an interpreter that
// passes over some to later ones cannot come back to them.
func (l *link) release(id labmesh.TaskID, cases []string) (given []string, err error) {
	for _, part := range slices.Backward(requests(cases)) {
		reply, err := l.cfg.Mesh.Release(l.work, id, part)
		if given = append(given, reply.Released...); err != nil || len(reply.Released) == 0 {
			return given, err
		}
	}
	return given, nil
}

// extend asks a chunk to run more cases, and returns those that it will. A fresh one has only just begun.
func (l *link) extend(id labmesh.TaskID, cases []string, fresh bool) (taken []string, err error) {
	for _, part := range requests(cases) {
		reply, err := l.offer(id, part, fresh && len(taken) == 0)
		if taken = append(taken, reply.Taken...); err != nil || len(reply.Taken) < len(part) {
			return taken, err
		}
	}
	return taken, nil
}

// offer asks a chunk to run cases until it has collected its suite: on a slower machine than the first that takes longer than a
// worker waits. A fresh one may also still wait for its files.
func (l *link) offer(id labmesh.TaskID, cases []string, fresh bool) (api.ExtendReply, error) {
	for {
		began := time.Now()
		reply, err := l.cfg.Mesh.Extend(l.work, id, api.ExtendRequest{Cases: cases})
		collects := err == nil && len(reply.Taken) == 0 && time.Since(began) >= collectsAfter
		if !collects && (!fresh || labmesh.ReasonOf(err) != labmesh.Conflict || !sleep(l.work, tickEvery)) {
			return reply, err
		}
		if t, unknown := l.cfg.Mesh.Task(l.work, id); unknown != nil || t.Status.Final() {
			return reply, err
		}
	}
}
