package plot

import (
	"image/color"
	"math"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Room around the frame of a chart.
const (
	leftRoom   = 19 * vg.Millimeter // for the labels and the name of the vertical axis
	rightRoom  = 8 * vg.Millimeter
	titleRoom  = 7 * vg.Millimeter
	bottomRoom = 11 * vg.Millimeter
	tickLength = 1.2 * vg.Millimeter
)

var (
	axisLine = draw.LineStyle{Color: color.Black, Width: vg.Points(0.5)}
	gridLine = draw.LineStyle{Color: color.Gray{Y: 200}, Width: vg.Points(0.4)}
)

// axis is the range of values that one side of a chart shows.
type axis struct {
	name      string
	low, high float64 // low < high, and above 0 on a logarithmic axis
	log       bool
	ticks     func(low, high float64) []tick
}

// share is how far along the axis a value lies: 0 at its start, 1 at its end.
func (a axis) share(v float64) float64 {
	if a.log {
		return math.Log(v/a.low) / math.Log(a.high/a.low)
	}
	return (v - a.low) / (a.high - a.low)
}

// chart is two axes with a grid, to be drawn on.
type chart struct {
	draw.Canvas // within the axes
	x, y        axis
}

// newChart draws a title, two axes and their grid in a cell of a sheet.
func newChart(cell draw.Canvas, title string, x, y axis) chart {
	c := chart{draw.Crop(cell, leftRoom, -rightRoom, bottomRoom, -titleRoom), x, y}
	middle := c.Center()
	cell.FillText(style(10, draw.XCenter, draw.YCenter), vg.Point{X: middle.X, Y: c.Max.Y + titleRoom/2}, short(title))
	cell.FillText(style(9, draw.XCenter, draw.YBottom), vg.Point{X: middle.X, Y: cell.Min.Y + vg.Millimeter}, x.name)
	upright := style(9, draw.XCenter, draw.YTop)
	upright.Rotation = math.Pi / 2
	cell.FillText(upright, vg.Point{X: cell.Min.X + vg.Millimeter, Y: middle.Y}, y.name)
	for _, t := range x.ticks(x.low, x.high) {
		at := c.X(x.share(t.value))
		c.StrokeLine2(gridLine, at, c.Min.Y, at, c.Max.Y)
		c.StrokeLine2(axisLine, at, c.Min.Y-tickLength, at, c.Min.Y)
		c.FillText(style(9, draw.XCenter, draw.YTop), vg.Point{X: at, Y: c.Min.Y - tickLength}, t.label)
	}
	for _, t := range y.ticks(y.low, y.high) {
		at := c.Y(y.share(t.value))
		c.StrokeLine2(gridLine, c.Min.X, at, c.Max.X, at)
		c.StrokeLine2(axisLine, c.Min.X-tickLength, at, c.Min.X, at)
		c.FillText(style(9, draw.XRight, draw.YCenter), vg.Point{X: c.Min.X - 2*tickLength, Y: at}, t.label)
	}
	c.StrokeLines(axisLine, []vg.Point{{X: c.Min.X, Y: c.Max.Y}, c.Min, {X: c.Max.X, Y: c.Min.Y}})
	return c
}

// at is where a pair of values lies on the sheet.
func (c chart) at(x, y float64) vg.Point {
	return vg.Point{X: c.X(c.x.share(x)), Y: c.Y(c.y.share(y))}
}

// trace draws a line through points, with a dot on each.
func trace(c draw.Canvas, line draw.LineStyle, dot draw.GlyphStyle, points []vg.Point) {
	c.StrokeLines(line, points)
	for _, p := range points {
		c.DrawGlyph(dot, p)
	}
}
