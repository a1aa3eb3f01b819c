package plot

import (
	"cmp"
	"fmt"
	"image/color"
	"io"
	"math"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/labmesh/labmesh/bench/report"
	"github.com/labmesh/labmesh/stats"
)

// panelsMax bounds the series of one drawing.
const panelsMax = 8

// Trends draws series over time, each in a panel of its own: those that changed
// first. A change is a line with its size and its commit; levels are the medians between.
func Trends(w io.Writer, title string, t *report.Trends, f Format) error {
	series := slices.DeleteFunc(slices.Clone(t.Series), func(s report.Trend) bool { return len(s.Points) == 0 })
	if more := len(series) - panelsMax; more > 0 {
		slices.SortStableFunc(series, func(a, b report.Trend) int {
			return cmp.Or(cmp.Compare(len(b.Changes), len(a.Changes)), cmp.Compare(len(b.Points), len(a.Points)))
		})
		title, series = fmt.Sprintf("%s (%d more series are not drawn)", title, more), series[:panelsMax]
	}
	s, err := newSheet(f, low*vg.Length(max(1, len(series)))+heading)
	if err != nil {
		return err
	}
	large := style(11, draw.XCenter, draw.YTop)
	s.FillText(large, vg.Point{X: s.Center().X, Y: s.Max.Y - 2*vg.Millimeter}, short(title))
	if len(series) == 0 {
		s.FillText(large, s.Center(), "no results")
	}
	for i := range series {
		if err := drawTrend(s.row(heading+low*vg.Length(i), low), &series[i]); err != nil {
			return fmt.Errorf("draw %s: %w", name(&series[i]), err)
		}
	}
	return s.write(w)
}

func name(t *report.Trend) string {
	return fmt.Sprintf("%s %s, batch %d: %s", t.Model, t.Precision, t.Batch, t.Variant)
}

// drawTrend draws one series.
func drawTrend(cell draw.Canvas, t *report.Trend) error {
	times, ms := make([]float64, len(t.Points)), make([]float64, len(t.Points))
	for i, p := range t.Points {
		if times[i], ms[i] = float64(p.Time.Unix()), p.MedianMS; math.IsNaN(ms[i]) || math.IsInf(ms[i], 0) {
			return fmt.Errorf("a median is %g", ms[i])
		}
	}
	y := evenAxis("median latency (ms)", ms, cmp.Or(math.Abs(slices.Max(ms))*0.01, 1), even)
	y.high += (y.high - y.low) * 0.3 // room for what changes are called
	c := newChart(cell, name(t), evenAxis("time (UTC)", times, 1, dates), y)
	points := make([]vg.Point, len(ms))
	for i := range points {
		points[i] = c.at(times[i], ms[i])
	}
	_, dot := pen(0)
	trace(c.Canvas, draw.LineStyle{Color: color.RGBA{150, 180, 205, 255}, Width: vg.Points(0.6)}, dot, points)
	level := func(from, upto int) {
		median := stats.Median(ms[from:upto])
		c.StrokeLines(draw.LineStyle{Color: color.Black, Width: vg.Points(1.2)}, []vg.Point{c.at(times[from], median), c.at(times[upto-1], median)})
	}
	from := 0
	for i := range t.Changes {
		change := &t.Changes[i]
		level(from, change.At)
		from = change.At
		c.change(change, (points[from-1].X+points[from].X)/2, i%2)
	}
	level(from, len(ms))
	return nil
}

// evenAxis is an axis for values, with room around them and a length of at least least.
func evenAxis(name string, values []float64, least float64, ticks func(low, high float64) []tick) axis {
	low, high := slices.Min(values), slices.Max(values)
	room := max((high-low)*0.05, least/2)
	return axis{name: name, low: low - room, high: high + room, ticks: ticks}
}

// change draws a line at x, red where the series became slower, and says in one of two rows by how much and with which commit.
func (c chart) change(change *report.Change, x vg.Length, row int) {
	line, _ := pen(2)
	if change.Outcome == stats.Regression {
		line, _ = pen(1)
	}
	line.Width, line.Dashes = vg.Points(1.2), []vg.Length{vg.Points(4), vg.Points(2)}
	c.StrokeLine2(line, x, c.Min.Y, x, c.Max.Y)
	words, gap := style(9, draw.XLeft, draw.YTop), vg.Points(4)
	if words.Color = line.Color; x > c.Center().X {
		words.XAlign, gap = draw.XRight, -gap
	}
	c.FillText(words, vg.Point{X: x + gap, Y: c.Max.Y - vg.Length(row)*vg.Points(11)}, label(change))
}

// commitChars are shown of a commit.
const commitChars = 10

func label(c *report.Change) string {
	commit := c.FirstCommit
	if len(commit) > commitChars {
		commit = commit[:commitChars]
	}
	return fmt.Sprintf("%+.1f %% %s", 100*c.Share, commit)
}
