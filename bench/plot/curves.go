package plot

import (
	"fmt"
	"io"
	"math"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/labmesh/labmesh/bench/report"
)

// linesMax bounds the curves of one drawing: more cannot be told apart.
const linesMax = 14

// Curves draws latency and throughput over the batch size, a line for each curve.
func Curves(w io.Writer, title string, set *report.CurveSet, f Format) error {
	curves := drawable(set.Curves)
	if more := len(curves) - linesMax; more > 0 {
		title, curves = fmt.Sprintf("%s (%d more are not drawn)", title, more), curves[:linesMax]
	}
	s, err := newSheet(f, 2*panel+lineHeight*vg.Length(len(curves))+margin)
	if err != nil {
		return err
	}
	var latency, throughput [][]spot
	var batches []int
	for i, c := range curves {
		latency, throughput = append(latency, latencies(c.Points)), append(throughput, throughputs(c.Points))
		for _, p := range c.Points {
			batches = append(batches, p.Batch)
		}
		legend(s.row(2*panel+lineHeight*vg.Length(i), lineHeight), i, c.Name)
	}
	x := logAxis("", latency, func(s spot) (float64, float64) { return s.x, s.x })
	x.ticks = func(_, _ float64) []tick { return sizes(batches) }
	spread := func(s spot) (float64, float64) { return min(s.low, s.y), max(s.high, s.y) }
	newChart(s.row(0, panel), title, x, logAxis("latency, median of runs (ms)", latency, spread)).curves(latency)
	x.name = "batch size (items)"
	newChart(s.row(panel, panel), "", x, logAxis("throughput (items/s)", throughput, spread)).curves(throughput)
	return s.write(w)
}

// legend draws the look of curve number i, and its name.
func legend(row draw.Canvas, i int, name string) {
	const half = 4 * vg.Millimeter
	line, dot := pen(i)
	at := vg.Point{X: row.Min.X + leftRoom + half, Y: row.Center().Y}
	row.StrokeLine2(line, at.X-half, at.Y, at.X+half, at.Y)
	row.DrawGlyph(dot, at)
	row.FillText(style(9, draw.XLeft, draw.YCenter), vg.Point{X: at.X + half + vg.Millimeter, Y: at.Y}, short(name))
}

// drawable are the curves that have points, without points that a logarithmic
// axis has no place for.
func drawable(curves []report.Curve) (out []report.Curve) {
	for _, c := range curves {
		var points []report.Size
		for _, p := range c.Points {
			if p.Batch > 0 && good(p.LowMS) && good(p.MedianMS) && good(p.HighMS) {
				points = append(points, p)
			}
		}
		if c.Points = points; len(points) > 0 {
			out = append(out, c)
		}
	}
	return out
}

// good reports whether v has a place on a logarithmic axis.
func good(v float64) bool { return v > 0 && !math.IsInf(v, 0) }

// logAxis is a logarithmic axis for the spans of all spots, with room around them: no spot lies on the frame, and no
// axis has length zero.
func logAxis(name string, curves [][]spot, span func(spot) (low, high float64)) axis {
	low, high := math.Inf(1), 0.0
	for _, s := range slices.Concat(curves...) {
		from, to := span(s)
		low, high = min(low, from), max(high, to)
	}
	if low > high { // there is no spot
		low, high = 1, 1
	}
	room := max(1.15, math.Pow(high/low, 0.05))
	return axis{name: name, low: low / room, high: high * room, log: true, ticks: decades}
}

// spot is a curve at one batch size, with its range.
type spot struct{ x, y, low, high float64 }

func latencies(points []report.Size) (out []spot) {
	for _, p := range points {
		out = append(out, spot{float64(p.Batch), p.MedianMS, p.LowMS, p.HighMS})
	}
	return out
}

func throughputs(points []report.Size) (out []spot) {
	for _, p := range points {
		if p.Throughput != nil && good(*p.Throughput) {
			out = append(out, spot{float64(p.Batch), *p.Throughput, *p.Throughput, *p.Throughput})
		}
	}
	return out
}

// curves draws a line through the spots of each curve, with a bar from low to high at each spot.
func (c chart) curves(all [][]spot) {
	const half = 0.9 * vg.Millimeter // of the ends of a bar
	for i, spots := range all {
		line, dot := pen(i)
		bar := draw.LineStyle{Color: line.Color, Width: vg.Points(0.8)}
		points := make([]vg.Point, len(spots))
		for j, s := range spots {
			points[j] = c.at(s.x, s.y)
			low, high := c.at(s.x, s.low), c.at(s.x, s.high)
			c.StrokeLines(bar, []vg.Point{low, high})
			for _, end := range []vg.Point{low, high} {
				c.StrokeLine2(bar, end.X-half, end.Y, end.X+half, end.Y)
			}
		}
		trace(c.Canvas, line, dot, points)
	}
}
