package suite

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// shardsMax bounds --shards.
const shardsMax = 10_000

// filesEach is how many of a suite's files there must be for each slot that begins before they are collected.
const filesEach = 4

// Shards is what --shards says: how many chunks may be under way, or which part
// of the suite to run.
type Shards struct {
	Parallel int // 0 for as many as there are slots
	Part     int // from 1; 0 for all
	Parts    int
}

// ParseShards reads N, or I/N.
func ParseShards(s string) (Shards, error) {
	wrong := fmt.Errorf("%q is neither a number of chunks at the same time, such as 8, nor a part of the suite, such as 2/5", s)
	if s == "" {
		return Shards{}, nil
	}
	part, parts, isPart := strings.Cut(s, "/")
	a, err := strconv.Atoi(part)
	if err != nil || a < 1 || a > shardsMax {
		return Shards{}, wrong
	}
	if !isPart {
		return Shards{Parallel: a}, nil
	}
	n, err := strconv.Atoi(parts)
	if err != nil || n < a || n > shardsMax {
		return Shards{}, wrong
	}
	return Shards{Part: a, Parts: n}, nil
}

// String is s as [ParseShards] reads it.
func (s Shards) String() string {
	switch {
	case s.Parts > 0:
		return fmt.Sprintf("%d/%d", s.Part, s.Parts)
	case s.Parallel > 0:
		return strconv.Itoa(s.Parallel)
	}
	return ""
}

// Share is a part of a suite that a worker can tell from the ids of the cases alone,
// before anybody has collected them. Part counts from 0.
type Share struct {
	Part  int `json:"part"`
	Parts int `json:"parts"`
}

// The shares that slots begin with: the whole suite, and nothing of it. An id is in that by a chance of one in a thousand million.
var (
	all     = Share{Part: 0, Parts: 1}
	Nothing = Share{Part: 0, Parts: 1 << 30}
)

// Holds reports whether the case with an id is in s: those are whose CRC-32 (IEEE)
// leaves Part when it is divided by Parts, but for those whose id each worker may make another.
func (s Share) Holds(id string) bool {
	return s == all || s.Parts > 0 && !unsteady(id) && int(crc32.ChecksumIEEE([]byte(id))%uint32(s.Parts)) == s.Part
}

// digitsSteady are in the parameters of a case at most, if it is to be in a share. runner/suite/plugin/labmesh_events.py has the same.
const digitsSteady = 9

// unsteady reports whether the parameters in an id look like a time, an address or chance, of which each interpreter has its own.
func unsteady(id string) bool {
	at := strings.IndexByte(id, '[')
	if at < 0 {
		return false
	}
	digits := 0
	for _, c := range []byte(id[at:]) {
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	return digits > digitsSteady || strings.Contains(id[at:], " at 0x")
}

// Openings are the shares that slots begin with before anybody knows the cases. One begins with the suite at its first case. The others
// collect it, and take over parts that are further on as soon as it is known what there is. Where a suite has few files nobody else
// begins: it may be over before others have loaded their interpreters. Busy is how many slots it kept busy last time, 0 where nobody knows.
// Of a suite that is to run in part, or in another order, nobody runs a
// test before it is known what there is.
func Openings(slots, files, busy int, part bool) []Share {
	if slots == 0 || files == 0 {
		return nil
	}
	n := min(slots, max(files/filesEach, busy))
	if n < 2 || n <= slots/2 || busy == 1 {
		n = 1
	}
	shares := slices.Repeat([]Share{Nothing}, n)
	if !part {
		shares[0] = all
	}
	return shares
}

// Pick is the part of the cases that s asks for. The parts of a suite have
// nothing in common, are about equal in number and depend on nothing but the ids, so that
// machines that know nothing of each other run all of it between them. What belongs together is in one part.
func (s Shards) Pick(cases []Case, together Unit) []Case {
	if s.Part == 0 {
		return cases
	}
	unit := func(c Case) string {
		if together == "" {
			return c.ID
		}
		return together.of(c)
	}
	hashes := map[string]uint64{}
	for _, c := range cases {
		h := fnv.New64a()
		h.Write([]byte(unit(c))) // it cannot fail
		hashes[unit(c)] = h.Sum64()
	}
	units := slices.SortedFunc(maps.Keys(hashes), func(a, b string) int {
		return cmp.Or(cmp.Compare(hashes[a], hashes[b]), strings.Compare(a, b))
	})
	mine := map[string]bool{}
	for place, u := range units {
		mine[u] = place%s.Parts == s.Part-1
	}
	return slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return !mine[unit(c)] })
}
