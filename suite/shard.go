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

// Has reports whether a case is in the part that s asks for. That depends on its id alone, not on which other cases there are:
// the parts may be collected on unlike machines, and still run all of the suite between them. What belongs together is in one part.
func (s Shards) Has(c Case, together Unit) bool {
	unit := c.ID
	switch {
	case s.Part == 0:
		return true
	case together != "":
		unit = together.of(c)
	case unsteady(c.ID):
		unit = c.File + "::" + c.Name
	}
	return int(crc32.ChecksumIEEE([]byte(unit))%uint32(s.Parts)) == s.Part-1
}

// Deal is the part that s asks for of the files of a command. All parts know the same files, so each can have as many.
func (s Shards) Deal(files []string) []string {
	if s.Part == 0 {
		return files
	}
	hashes := map[string]uint64{}
	for _, file := range files {
		h := fnv.New64a()
		h.Write([]byte(file)) // it cannot fail
		hashes[file] = h.Sum64()
	}
	dealt := slices.SortedFunc(maps.Keys(hashes), func(a, b string) int {
		return cmp.Or(cmp.Compare(hashes[a], hashes[b]), strings.Compare(a, b))
	})
	mine := map[string]bool{}
	for place, file := range dealt {
		mine[file] = place%s.Parts == s.Part-1
	}
	return slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !mine[file] })
}
