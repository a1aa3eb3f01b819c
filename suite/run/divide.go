package run

import (
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// requestBytesMax is for the names of the cases in one request.
const requestBytesMax = 100 << 10

// requests are cases in as many parts as it takes to ask a chunk about them.
func requests(cases []string) (parts [][]string) {
	for len(cases) > 0 {
		n, size := 1, len(cases[0])
		for ; n < len(cases) && size+len(cases[n]) <= requestBytesMax; n++ {
			size += len(cases[n])
		}
		parts, cases = append(parts, cases[:n]), cases[n:]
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

// extend asks a chunk to run more cases, and returns those that it will.
func (l *link) extend(id labmesh.TaskID, cases []string) (taken []string, err error) {
	for _, part := range requests(cases) {
		reply, err := l.cfg.Mesh.Extend(l.work, id, api.ExtendRequest{Cases: part})
		if taken = append(taken, reply.Taken...); err != nil || len(reply.Taken) < len(part) {
			return taken, err
		}
	}
	return taken, nil
}
