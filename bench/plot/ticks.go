package plot

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// tick is a mark on an axis.
type tick struct {
	value float64
	label string // "" for none
}

// labelsMax is how many labels an axis of sizes has room for.
const labelsMax = 14

// sizes are ticks at the batch sizes that were measured, on an axis that is
// logarithmic. Where they are many, only some have labels.
func sizes(batches []int) []tick {
	if len(batches) == 0 {
		return nil
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(batches)))
	ticks := make([]tick, len(sorted))
	last := math.Inf(-1)
	room := math.Log(float64(sorted[len(sorted)-1])/float64(sorted[0])) / labelsMax
	for i, n := range sorted {
		ticks[i].value = float64(n)
		if at := math.Log(float64(n)); at-last >= room {
			ticks[i].label, last = strconv.Itoa(n), at
		}
	}
	return ticks
}

// decades are ticks at 1, 2 and 5 times the powers of ten; where the axis spans
// less than two of them, at even steps.
func decades(low, high float64) []tick {
	var ticks []tick
	steps := []float64{1, 2, 5}
	if high/low > 1e4 {
		steps = []float64{1}
	}
	for e := math.Floor(math.Log10(low)); e <= math.Ceil(math.Log10(high)); e++ {
		for _, s := range steps {
			if v := s * math.Pow(10, e); v >= low && v <= high {
				ticks = append(ticks, tick{v, strconv.FormatFloat(v, 'g', 4, 64)})
			}
		}
	}
	if len(ticks) < 3 {
		return even(low, high)
	}
	return ticks
}

// evenMax is the most steps of an even axis.
const evenMax = 6

// even are ticks at the multiples of a round step: 1, 2 or 5 times a power of ten.
func even(low, high float64) (ticks []tick) {
	power := math.Pow(10, math.Floor(math.Log10((high-low)/evenMax)))
	step := power
	for _, factor := range []float64{2, 5, 10} {
		if (high-low)/step > evenMax {
			step = factor * power
		}
	}
	for i := range evenMax + 1 {
		if v := (math.Ceil(low/step) + float64(i)) * step; v <= high {
			ticks = append(ticks, tick{v, strconv.FormatFloat(v, 'g', 6, 64)})
		}
	}
	return ticks
}

// dateSteps are the distances of ticks, with how each is written.
var dateSteps = []struct {
	step   time.Duration
	layout string
}{
	{time.Second, "15:04:05"}, {10 * time.Second, "15:04:05"}, {time.Minute, "15:04"}, {5 * time.Minute, "15:04"}, {15 * time.Minute, "15:04"}, {time.Hour, "Jan 2 15:04"}, {3 * time.Hour, "Jan 2 15:04"},
	{6 * time.Hour, "Jan 2 15:04"}, {12 * time.Hour, "Jan 2 15:04"}, {24 * time.Hour, "2006-01-02"}, {2 * 24 * time.Hour, "2006-01-02"},
	{7 * 24 * time.Hour, "2006-01-02"}, {14 * 24 * time.Hour, "2006-01-02"}, {28 * 24 * time.Hour, "2006-01-02"}, {91 * 24 * time.Hour, "2006-01-02"},
	{365 * 24 * time.Hour, "2006"}, {3650 * 24 * time.Hour, "2006"},
}

// datesMax is how many labels an axis of dates has room for.
const datesMax = 7

// dates are ticks at round times, in UTC.
func dates(low, high float64) (ticks []tick) {
	span := time.Duration((high - low) * float64(time.Second))
	s := dateSteps[len(dateSteps)-1]
	for _, candidate := range dateSteps {
		if span/candidate.step < datesMax {
			s = candidate
			break
		}
	}
	for at := time.Unix(int64(low), 0).UTC().Truncate(s.step); float64(at.Unix()) <= high && len(ticks) < 2*datesMax; at = at.Add(s.step) {
		if float64(at.Unix()) >= low {
			ticks = append(ticks, tick{float64(at.Unix()), at.Format(s.layout)})
		}
	}
	return ticks
}
