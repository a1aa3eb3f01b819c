package suite_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/labmesh/labmesh/suite"
)

// randomSuite is a suite of cases in files of uneven sizes, of which each has a scale of its own. Within a file the
// times are log-normal, and one in fifty is six times as long.
func randomSuite(seed uint64, files, cases int, total float64) (list []suite.Case, truths map[string]truth) {
	r := rand.New(rand.NewPCG(seed, 1))
	scale := r.Perm(files)
	spread := []float64{0.3, 0.7, 1.0}[seed%3]
	seconds := make([]float64, cases)
	sum := 0.0
	for i := range cases {
		f := fileOf(i, files, cases)
		seconds[i] = math.Pow(1.25, float64(scale[f]%11)) * math.Exp(spread*r.NormFloat64())
		if r.IntN(50) == 0 {
			seconds[i] *= 6
		}
		sum += seconds[i]
	}
	truths = map[string]truth{}
	for i, s := range seconds {
		c := suite.Case{File: fmt.Sprintf("tests/test_%02d.py", fileOf(i, files, cases)), Name: fmt.Sprintf("test_%03d", i)}
		c.ID = c.File + "::" + c.Name
		list, truths[c.ID] = append(list, c), truth{seconds: s * total / sum}
	}
	return list, truths
}

// BenchmarkMakespan is how long suites of the kinds that people have take from their submit on, by the constants of the plan: the
// mean of b.N random ones. Run it with -benchtime 25x before and after a change of these.
func BenchmarkMakespan(b *testing.B) {
	even, uneven := []float64{1, 1, 1, 1}, []float64{1, 0.6, 0.35}
	for _, c := range []struct {
		name         string
		files, cases int
		work, start  float64 // seconds, of all cases and of an interpreter that imports them
		speeds       []float64
		long         float64 // part of the ideal that one more case takes
	}{
		{"small project", 6, 60, 3, 0.5, even, 0},
		{"small project, two slots", 6, 60, 3, 0.5, even[:2], 0},
		{"many quick tests", 40, 1000, 20, 0.6, even, 0},
		{"few long tests", 16, 16, 60, 0.5, even, 0},
		{"one huge test", 20, 400, 60, 0.5, even, 1.2},
		{"usual", 20, 400, 60, 0.5, even[:3], 0},
		{"unequal machines", 20, 400, 60, 0.5, uneven, 0},
		{"a very slow machine", 20, 400, 60, 0.5, []float64{1, 1, 0.1}, 0},
		{"costly imports", 20, 400, 30, 4, even[:3], 0},
		{"costly imports, a long test", 20, 400, 30, 4, even[:2], 0.3},
		{"costly imports, few files", 5, 400, 30, 4, even[:2], 0},
		{"costly imports, few tests", 8, 8, 12, 4, even[:2], 0},
	} {
		for _, known := range []bool{false, true} {
			name := c.name + ", first run"
			if known {
				name = c.name + ", known"
			}
			b.Run(name, func(b *testing.B) {
				took, ideal, chunks := 0.0, 0.0, 0
				for i := range b.N {
					list, truths := randomSuite(uint64(i), c.files, c.cases, c.work)
					if c.long > 0 {
						truths[list[i*37%len(list)].ID] = truth{seconds: c.long * c.work / float64(len(c.speeds))}
					}
					for k := range list {
						if known {
							list[k].Seconds = truths[list[k].ID].seconds * math.Exp(0.2*math.Sin(float64(k*k)))
						}
					}
					m := &model{q: suite.New(list, suite.Options{Overhead: 0.8 * c.start, Collection: c.start, Divisible: true}), cases: truths,
						workers: machines(c.start, c.speeds...), latency: 0.02, ahead: c.start + 0.05, collection: c.start, files: c.files}
					for _, w := range m.workers {
						if w.overhead = c.start / w.speed; known {
							w.Worker.Speed = w.speed
						}
					}
					if err := m.run(); err != nil {
						b.Fatal(err)
					}
					took, ideal, chunks = took+m.now+m.ahead, ideal+m.ideal(), chunks+len(m.chunks)
				}
				b.ReportMetric(took/float64(b.N), "s/suite")
				b.ReportMetric(took/ideal, "/ideal")
				b.ReportMetric(float64(chunks)/float64(b.N), "chunks")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// TestNoSlotIdlesBehindSlowImports: an interpreter cannot go back to tests that it has passed, and a fresh one would come too late.
func TestNoSlotIdlesBehindSlowImports(t *testing.T) {
	t.Parallel()
	const start = 4
	for name, change := range map[string]func(c *suite.Case, at, size int){
		"a long file in the middle": func(c *suite.Case, at, size int) {
			if at >= 400 && at < 550+30*size {
				c.File = "test_40.py"
			}
		},
		"a long test near the end": func(c *suite.Case, at, size int) {
			if at == 990 {
				c.Seconds = float64(2 + size)
			}
		},
	} {
		for size := range 11 {
			list, truths := []suite.Case{}, map[string]truth{}
			for at := range 1000 {
				c := suite.Case{File: fmt.Sprintf("test_%02d.py", at/10), Name: fmt.Sprint("test_", at), Seconds: 0.05}
				change(&c, at, size)
				c.ID = c.File + "::" + c.Name
				list, truths[c.ID] = append(list, c), truth{seconds: c.Seconds}
			}
			m := &model{q: suite.New(list, suite.Options{Overhead: start, Collection: start, Divisible: true}), cases: truths,
				workers: machines(start, 1, 1), latency: 0.02, ahead: start, collection: start, files: 100}
			if err := m.run(); err != nil {
				t.Fatal(err)
			}
			if m.now > m.ideal()+1 {
				t.Errorf("%s, size %d: it takes %.1f s in the model, and could take %.1f", name, size, m.now, m.ideal())
			}
		}
	}
}
