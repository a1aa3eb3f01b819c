package estimate

import (
	"cmp"
	"slices"
)

const (
	speedLeast, speedMost = 0.05, 20
	changedBy             = 20
	// faith is by how many seconds of work the speed weighs that was known before.
	faith = 2.0
	// startsKept is how many starts tell what one takes as well as the first guess.
	startsKept = 5
)

// Machine is how fast a machine is; 1 is the middle of the mesh.
type Machine struct {
	Before   float64 // its speed in earlier runs; 0 where there were none
	Measured float64 // its speed when it was calibrated, against the [Middle]; 0 when it was not

	expected, took float64 // seconds of what it ran since
}

// Middle is the speed in the middle of machines that were calibrated, 0 where there are none.
func Middle(calibrated []float64) float64 {
	known := slices.DeleteFunc(slices.Clone(calibrated), func(speed float64) bool { return speed <= 0 })
	if len(known) == 0 {
		return 0
	}
	slices.Sort(known)
	return known[len(known)/2]
}

// Speed rests on earlier runs, or else on the calibration, and more and more on what ran since.
func (m *Machine) Speed() float64 {
	before := cmp.Or(m.Before, m.Measured, 1)
	return min(max((m.expected+faith)/(m.took+faith/before), speedLeast), speedMost)
}

// Proved reports whether runs have shown the speed.
func (m *Machine) Proved() bool { return m.Before > 0 || m.took >= faith }

// Ran takes in how long work took here, and would on a machine of speed 1. Work that is changedBy times as slow as was thought says nothing of
// the machine.
func (m *Machine) Ran(expected, took float64) {
	if expected > 0 && took*m.Speed() <= changedBy*expected {
		m.expected += expected
		m.took += max(took, least)
	}
}

// Start is what it takes before work begins: to start an interpreter and import, or to build and link.
type Start struct {
	Seconds float64 // a guess at first

	seen int
}

// Took takes in how many seconds a start took.
func (s *Start) Took(seconds float64) {
	s.seen++
	s.Seconds += (seconds - s.Seconds) / float64(min(s.seen+1, startsKept))
}
