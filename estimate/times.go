// Package estimate is the one memory of how long work takes: a test, a task, and what comes before either, such as imports,
// building and linking. It is pure: the caller tells it what ran before, how long that took, and how fast machines are.
//
// [Times] knows work, in seconds on a machine of speed 1. A [Machine] is so many times as fast.
package estimate

import (
	"math"
	"slices"
)

// secondsKept is how many of the newest runs count for a mean.
const secondsKept = 201

// least is the least that work is thought to take, in seconds.
const least = 0.001

// Work is what runs again and again: a test with its parameters, or a task with its arguments.
type Work struct {
	Group   string // the file of a test, or the program of a task: what is in it takes alike time
	Name    string
	Variant string // the parameters, or the arguments
}

// Basis is what an estimate was taken from, in words for people.
type Basis string

// The bases, the best first.
const (
	Own     Basis = "its own runs"
	Alike   Basis = "runs of the same group"
	Others  Basis = "runs of other work"
	Nothing Basis = "no run"
)

// Estimate is how long work is thought to take.
type Estimate struct {
	Seconds float64 // on a machine of speed 1
	From    Basis
	Runs    int     // that it was taken from
	Most    float64 // that any of them took
}

// Beside is the estimate while new work of the same group has run for so many seconds, and has not ended.
func (e Estimate) Beside(running float64) float64 {
	switch e.From {
	case Own:
		return e.Seconds
	case Alike:
		return max(e.Seconds, (e.Seconds*float64(e.Runs)+running)/float64(e.Runs+1))
	}
	return max(e.Seconds, running)
}

// Times are how long work took, on a machine of speed 1.
type Times struct {
	Lag Lag

	usual  float64
	own    map[Work]Estimate
	all    []float64
	groups map[string][]float64
	other  Estimate            // of work whose group never ran
	alike  map[string]Estimate // of work of a group that never ran itself
}

// NewTimes is an empty memory. Usual is how long work takes while nothing is known.
func NewTimes(usual float64) *Times {
	t := &Times{usual: usual, own: map[Work]Estimate{}, groups: map[string][]float64{}}
	t.Renew(0)
	return t
}

// Took takes in that work took so many seconds, or did so in the middle of earlier runs.
func (t *Times) Took(w Work, seconds float64) {
	t.own[w] = Estimate{seconds, Own, 1, max(t.own[w].Most, seconds)}
	t.all = keep(t.all, seconds)
	t.groups[w.Group] = keep(t.groups[w.Group], seconds)
}

func keep(list []float64, seconds float64) []float64 {
	if list = append(list, seconds); len(list) > 2*secondsKept {
		list = append(list[:0], list[len(list)-secondsKept:]...)
	}
	return list
}

// Renew has estimates rest on all that was taken in. Running is how many seconds the work has run that has not ended: what ends first is quick,
// and alone would say too little.
func (t *Times) Renew(running float64) {
	t.other = Estimate{t.usual, Nothing, 0, 0}
	if n := len(t.all); n > 0 {
		t.other = Estimate{max(mean(t.all, t.usual)+running/float64(n+1), least), Others, n, slices.Max(t.all)}
	}
	t.alike = make(map[string]Estimate, len(t.groups))
	for group, list := range t.groups {
		t.alike[group] = Estimate{max(mean(list, t.other.Seconds), least), Alike, len(list), slices.Max(list)}
	}
}

// mean is that of a list with one more of the usual length: a few runs say little. It is no median, as sums of estimates are planned.
func mean(list []float64, usual float64) float64 {
	sum := usual
	for _, s := range list {
		sum += s
	}
	return sum / float64(len(list)+1)
}

// Runs is how many runs are known, of the newest.
func (t *Times) Runs() int { return t.other.Runs }

// Founded reports whether estimates rest on runs more than on what is usual: these are many, or have taken as long together.
func (t *Times) Founded() bool {
	return len(t.all) >= secondsKept || mean(t.all, 0)*float64(len(t.all)+1) >= t.usual
}

// Seen is how long work takes by its runs alone, and by what runs now, for so many seconds; 0 while nothing has run.
func (t *Times) Seen(running float64) float64 {
	if running > 0 || len(t.all) == 0 {
		return mean(t.all, running)
	}
	return mean(t.all[1:], t.all[0])
}

// Of is how long work takes.
func (t *Times) Of(w Work) Estimate {
	if e, ok := t.own[w]; ok {
		return e
	}
	return t.OfGroup(w.Group)
}

// OfGroup is how long work of a group takes that never ran itself.
func (t *Times) OfGroup(group string) Estimate {
	if e, ok := t.alike[group]; ok {
		return e
	}
	return t.other
}

// errorRuns is how many runs show how far estimates are off.
const errorRuns = 20

// Error is how far estimates were from what work took.
type Error struct {
	runs          int
	off, expected float64 // sums of squares, of the difference and of the estimate
}

// Took takes in how long work took, and was expected to take.
func (e *Error) Took(expected, took float64) {
	e.runs++
	e.off += (took - expected) * (took - expected)
	e.expected += expected * expected
}

// Part is the usual error as a part of an estimate, infinite while too few runs show it.
func (e *Error) Part() float64 {
	if e.runs < errorRuns || e.expected == 0 {
		return math.Inf(1)
	}
	return math.Sqrt(e.off / e.expected)
}
