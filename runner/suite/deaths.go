package suite

import (
	"maps"
	"slices"
	"sync"

	"github.com/labmesh/labmesh"
)

const (
	placesMax = 10_000 // are remembered of one try of a suite
	triesMax  = 16     // of suites are remembered
)

// Deaths remembers where programs of suites have crashed or hung on a worker: in a set-up that tests share, or in a Go package.
// Without that each test there would cost another start, or another timeout. The zero value is ready to use, by several goroutines too.
type Deaths struct {
	mu    sync.Mutex
	tries []*tryDeaths // the oldest first
}

// tryDeaths are those of one try of a suite, by the keys of their places.
type tryDeaths struct {
	of  origin
	try int

	mu sync.Mutex
	at map[string]deaths
}

// deaths are those at one place.
type deaths struct {
	count     int
	outlasted bool                // by one program: others may only have waited for what that had
	verdict   labmesh.TestVerdict // of the last
	message   string
}

// of are those that count for a chunk. One of no suite has its own.
func (d *Deaths) of(c *chunk) *tryDeaths {
	own := &tryDeaths{of: origin{by: c.a.Task.By, project: c.a.Task.Project, suite: c.conf.Suite}, try: max(c.conf.Try, 1), at: map[string]deaths{}}
	if c.conf.Suite == "" {
		return own
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.tries, func(t *tryDeaths) bool { return t.of == own.of && t.try == own.try }); i >= 0 {
		return d.tries[i]
	}
	if d.tries = append(d.tries, own); len(d.tries) > triesMax {
		d.tries = slices.Delete(d.tries, 0, 1)
	}
	return own
}

func (t *tryDeaths) get(key string) deaths {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.at[key]
}

func (t *tryDeaths) change(key string, how func(*deaths)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if one, is := t.at[key]; is || len(t.at) < placesMax {
		how(&one)
		t.at[key] = one
	}
}

// fatal are the keys of the places that no program has outlasted, and at which so many have died.
func (t *tryDeaths) fatal(count int) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.at)), func(key string) bool { return t.at[key].count < count || t.at[key].outlasted })
}
