// Package crontab reckons the times of a line of a crontab, on the clock of a time zone.
//
// Where that clock is put forward or back, a time of day still comes once (RFC 5545, 3.3.5): one that the clock skips
// comes as long after midnight as on other days, and one that it shows twice comes the first time. A line for every
// hour of the day goes on through an hour that comes twice.
package crontab

import (
	"fmt"
	"iter"
	"math/bits"
	"strings"
	"time"
	_ "time/tzdata" // for machines without files of time zones
)

// Line is a line of a crontab that was read. It does not change.
type Line struct {
	minutes, hours, days, months, weekdays set
	either                                 bool // a day of the month or one of the week will do: both were named
	zone                                   *time.Location
}

// set is numbers from 0 to 63, a bit for each.
type set uint64

func (s set) has(n int) bool { return s>>n&1 == 1 }

// all yields the numbers, the least first.
func (s set) all(yield func(time.Duration) bool) {
	for ; s != 0; s &= s - 1 {
		if !yield(time.Duration(bits.TrailingZeros64(uint64(s)))) {
			return
		}
	}
}

const (
	everyHour set = 1<<24 - 1

	// yearsMax is how far the next time is looked for: 29 February is a given day of the week every 40 years at worst.
	yearsMax = 41
	// changeMax is how far a clock is put forward or back at once.
	changeMax = 3 * time.Hour
)

// Parse reads a line for a time zone, such as Europe/Berlin; "" is UTC.
func Parse(line, zone string) (*Line, error) {
	l, err := parse(line)
	if err != nil {
		return nil, err
	}
	if l.zone, err = Zone(zone); err != nil {
		return nil, err
	}
	for range l.from(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)) {
		return l, nil
	}
	return nil, fmt.Errorf("%q never comes: no month that it names has such a day", line)
}

// Zone finds a time zone by its name; "" is UTC.
func Zone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || strings.EqualFold(name, "local") { // which is another one on each machine
		return nil, fmt.Errorf("there is no time zone %q: it has a name such as Europe/Berlin or UTC", name)
	}
	return zone, nil
}

// Next is the first time of the line after a moment.
func (l *Line) Next(after time.Time) (next time.Time) {
	first := l.clock(after)
	if l.changes(after) {
		first = first.Add(-changeMax)
	}
	var last time.Time // on the clock; what comes after it is not before next
	for at := range l.from(first) {
		if !next.IsZero() && at.After(last) {
			break
		}
		for _, t := range l.moments(at) {
			if t.After(after) && (next.IsZero() || t.Before(next)) {
				if next, last = t, at; l.changes(t) {
					last = at.Add(changeMax)
				}
			}
		}
	}
	return next
}

// ahead is how much the clock of the zone is ahead of UTC at a moment.
func (l *Line) ahead(t time.Time) time.Duration {
	_, seconds := t.In(l.zone).Zone()
	return time.Duration(seconds) * time.Second
}

// clock is what the clock of the zone shows at a moment, written as a time in UTC.
func (l *Line) clock(t time.Time) time.Time { return t.UTC().Add(l.ahead(t)) }

// changes reports whether the clock is put forward or back within half a day of a moment.
func (l *Line) changes(t time.Time) bool {
	return l.ahead(t.Add(-12*time.Hour)) != l.ahead(t.Add(12*time.Hour))
}

// moments are when the line is due for a time that it names on the clock.
func (l *Line) moments(at time.Time) []time.Time {
	near := at.Add(-l.ahead(at))
	first, second := at.Add(-l.ahead(near.Add(-12*time.Hour))), at.Add(-l.ahead(near.Add(12*time.Hour))) // by the clock before a change, and after
	isFirst, isSecond := l.clock(first).Equal(at), l.clock(second).Equal(at)
	switch {
	case first.Equal(second) || isFirst && !isSecond:
		return []time.Time{first}
	case isSecond && !isFirst:
		return []time.Time{second}
	case l.hours != everyHour:
		return []time.Time{first} // it is shown twice, or skipped
	case isFirst:
		return []time.Time{first, second}
	}
	return nil
}

// from yields the times that the line names, from one on, on a clock that is never put forward or back.
func (l *Line) from(first time.Time) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		day := first.Truncate(24 * time.Hour)
		for end := day.AddDate(yearsMax, 0, 0); day.Before(end); day = day.AddDate(0, 0, 1) {
			if !l.on(day) {
				continue
			}
			for hour := range l.hours.all {
				for minute := range l.minutes.all {
					if at := day.Add(hour*time.Hour + minute*time.Minute); !at.Before(first) && !yield(at) { //nolint:durationcheck // hour and minute are counts
						return
					}
				}
			}
		}
	}
}

// on reports whether the line names a day.
func (l *Line) on(day time.Time) bool {
	inMonth, inWeek := l.days.has(day.Day()), l.weekdays.has(int(day.Weekday()))
	return l.months.has(int(day.Month())) && (inMonth && inWeek || l.either && (inMonth || inWeek))
}
