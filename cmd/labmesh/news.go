package main

import (
	"sync"

	"github.com/labmesh/labmesh/bench"
)

// news passes on the whole lines by which a suite or a benchmark says how far it is. Unlike the output of a program they are
// not kept: what the next attempt says is wanted at once, and need not be what the last one said.
type news struct {
	line func(string)
	once bool // what an earlier attempt has said is left out

	mu      sync.Mutex
	lines   bench.Lines
	attempt int            // how many came before this one
	first   map[string]int // the attempt that first said a line
}

func (w *news) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines.Each = w.pass
	return w.lines.Write(p)
}

func (w *news) pass(line string) {
	by, said := w.first[line]
	if said && by < w.attempt {
		return
	}
	if w.once {
		if w.first == nil {
			w.first = map[string]int{}
		}
		w.first[line] = w.attempt
	}
	w.line(line)
}

// anew is told that another attempt begins. The last one may have been lost amid a line.
func (w *news) anew() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = bench.Lines{}
	w.attempt++
}
