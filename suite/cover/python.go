package cover

import (
	"fmt"
	"slices"
	"strconv"
)

// Tally is what coverage.py has counted in one interpreter, or in all that were added. The zero value has none.
// runner/suite/plugin/labmesh_cover.py writes it.
type Tally struct {
	Required  float64         `json:"required"`  // percent
	Precision int             `json:"precision"` // digits to which the total is rounded for that
	Files     map[string]File `json:"files"`
}

// File is a source in a [Tally].
type File struct {
	All    int      `json:"all"`    // statements and branches
	Missed [][2]int `json:"missed"` // of these: the line of a statement and 0, or the lines that a branch leads from and to
}

// Add takes in another interpreter of the suite. Versions of Python differ in what they count: missed is what each has missed.
func (t *Tally) Add(other *Tally) {
	if t.Files == nil {
		t.Required, t.Precision, t.Files = other.Required, other.Precision, map[string]File{}
	}
	t.Required = min(t.Required, other.Required)
	for name, f := range other.Files {
		if before, known := t.Files[name]; known {
			missed := make(map[[2]int]bool, len(f.Missed))
			for _, at := range f.Missed {
				missed[at] = true
			}
			f = File{max(f.All, before.All), slices.DeleteFunc(slices.Clone(before.Missed), func(at [2]int) bool { return !missed[at] })}
		}
		t.Files[name] = f
	}
}

// Percent is the total as pytest-cov has it: 0 where no file was measured, 100 where they are empty.
func (t *Tally) Percent() float64 {
	all, missed := 0, 0
	for _, f := range t.Files {
		all, missed = all+f.All, missed+len(f.Missed)
	}
	switch {
	case len(t.Files) == 0:
		return 0
	case all == 0:
		return 100
	}
	return 100 * float64(all-missed) / float64(all)
}

// digitsMax is the precision that coverage.py takes at most.
const digitsMax = 9

// Low reports whether the total is less than is required. Nothing is rounded up to 100.
func (t *Tally) Low() bool {
	total := t.Percent()
	if t.Required < 100 {
		total, _ = strconv.ParseFloat(strconv.FormatFloat(total, 'f', min(t.Precision, digitsMax), 64), 64) // as Python rounds
	}
	return total < t.Required
}

// TooLow says that a total is less than is required.
func TooLow(total, required float64) string {
	return fmt.Sprintf("%.2f %% is less than the %g %% that are required", total, required)
}
