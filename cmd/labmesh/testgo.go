package main

import (
	"fmt"
	"path"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// packages prints a line for each package, as go test does, with what its tests cover if that was asked.
func (p *page) packages(imports func(dir string) string, covered *goCovered) {
	type sum struct {
		seconds float64
		bad     bool
		ran     bool
		notRun  int
	}
	sums := map[string]*sum{}
	var order []string
	of := func(dir string) *sum {
		if sums[dir] == nil {
			sums[dir], order = &sum{}, append(order, dir)
		}
		return sums[dir]
	}
	for i := range p.rep.Results {
		r := &p.rep.Results[i]
		s := of(r.Case.File)
		s.bad = s.bad || r.Bad()
		s.ran = s.ran || r.Verdict != ""
		if r.Verdict == "" {
			s.notRun++
		}
		if path.Dir(r.Case.Name) == "." { // it holds the time of those within it
			s.seconds += r.Last().Seconds
		}
	}
	for _, e := range p.rep.Errors {
		if strings.HasPrefix(e.File, ".") {
			of(e.File).bad = true
		}
	}
	seen := map[string]bool{}
	for _, dir := range order {
		switch s := sums[dir]; {
		case s.bad:
			p.line(p.a.paint(p.a.out, red, "FAIL") + fmt.Sprintf("\t%s\t%.3fs", printable(imports(dir)), s.seconds))
		case s.ran && s.notRun > 0:
			p.line(fmt.Sprintf("?   \t%s\t%.3fs\t[%d not run]", printable(imports(dir)), s.seconds, s.notRun))
		case s.ran && p.rep.Stopped == suiterun.FromLedger:
			p.line(fmt.Sprintf("?   \t%s\t%.3fs\t[it may have more tests]", printable(imports(dir)), s.seconds))
		case s.ran:
			p.line(fmt.Sprintf("ok  \t%s\t%.3fs%s", printable(imports(dir)), s.seconds, covered.of(imports(dir))))
		}
		seen[imports(dir)] = true
	}
	for _, pkg := range covered.others(seen) {
		p.line("\t" + printable(pkg) + "\t" + covered.of(pkg))
	}
}
