package browser_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// The figures of the dashboard in docs/figures.md: make bench-browser.

const tries = 8 // of what a person waits for

// BenchmarkTaskToRow is from a submit to its row on the page.
func BenchmarkTaskToRow(b *testing.B) {
	n := start(b, lab.Config{Nodes: 1, Slots: 2}).Nodes[0]
	p := watch(b, n)
	p.do(chromedp.Click("nav a[href='#/tasks']"))
	p.until(10*time.Second, "the list is there", `!!document.querySelector("main input[type=search]")`)
	eval[bool](p, `(() => {
		window.seen = {};
		new MutationObserver(() => {
			for (const [name] of document.querySelector("main").textContent.matchAll(/seen-\d+!/g)) window.seen[name] ??= Date.now();
		}).observe(document.body, { childList: true, subtree: true, characterData: true });
		return true;
	})()`)
	var took []float64
	for i := range 40 {
		name, at := fmt.Sprintf("seen-%d!", i), time.Now()
		submit(b, n, name)
		p.until(5*time.Second, name+" is there", fmt.Sprintf("!!window.seen[%q]", name))
		took = append(took, eval[float64](p, fmt.Sprintf("window.seen[%q]", name))-float64(at.UnixMilli()))
	}
	report(b, "row", took)
}

// BenchmarkPrintToLine is from a task that prints a line to the line on its page.
func BenchmarkPrintToLine(b *testing.B) {
	n := start(b, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	p := watch(b, n)
	p.runs(`location.hash = "#/tasks/`+string(talk(b, n))+`";
		await shown(() => /at-\d/.test(document.querySelector(".output")?.innerText));`, 0)
	report(b, "line", eval[[]float64](p, `new Promise((done) => {
		const late = [], lines = () => document.querySelector(".output").innerText.match(/at-\d{13}/g), seen = new Set(lines());
		const timer = setInterval(() => {
			for (const at of lines()) {
				if (!seen.has(at)) late.push(Date.now() - at.slice(3));
				seen.add(at);
			}
			if (late.length >= 40) done(late, clearInterval(timer));
		}, 10);
	})`))
}

// BenchmarkFirstPaint is without anything that a browser has kept.
func BenchmarkFirstPaint(b *testing.B) {
	p := watch(b, start(b, lab.Config{Nodes: 1, Slots: 1}).Nodes[0])
	p.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		_, err := cdp.Call(ctx, at, network.SetCacheDisabled, network.SetCacheDisabledParams{CacheDisabled: true})
		return err
	}))
	var took []float64
	for range tries {
		p.do(chromedp.Reload())
		p.says("Nothing has run here yet")
		took = append(took, eval[float64](p, `performance.getEntriesByName("first-contentful-paint")[0].startTime`))
	}
	report(b, "paint", took)
}

func BenchmarkAHundredThousandTasks(b *testing.B) {
	p := listOf(b, 100)
	var opened, found []float64
	for i := range tries {
		p.runs(leaveTheList, i)
		opened = append(opened, p.runs(openTheList, i))
		found = append(found, p.runs(typeAName, i))
	}
	report(b, "page", opened)
	report(b, "typed", found)
}

func BenchmarkAGigabyteOfOutput(b *testing.B) {
	p, openTheLog := loud(b)
	var took []float64
	for i := range tries {
		p.runs(leaveTheList, i)
		took = append(took, p.runs(openTheLog, i))
	}
	report(b, "lines", took)
}

// BenchmarkAHundredMachinesAtWork, which change each second: what drawing them takes of the page.
func BenchmarkAHundredMachinesAtWork(b *testing.B) {
	const seconds = 6
	n := start(b, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	crowd(b.Context(), b, n, 100, time.Second)
	specs := make([]labmesh.Spec, 6000)
	for i := range specs {
		specs[i] = labmesh.Spec{Kind: labmesh.Custom, Name: fmt.Sprintf("step-%d", i), Priority: 1, Config: []byte(`{"name":"true"}`), Requirements: labmesh.Requirements{MinMemoryGB: 1}}
	}
	must.Get(n.Client().SubmitBatch(b.Context(), specs))(b)
	p := watch(b, n)
	for _, at := range []string{"machines", "now"} {
		p.do(chromedp.Click("nav a[href='#/" + at + "']"))
		p.says("101 machines")
		before := mainThread(p)
		drawn := eval[[]float64](p, fmt.Sprintf(`(async () => {
			let frames = 0, longest = 0;
			new PerformanceObserver((all) => all.getEntries().forEach((e) => longest = Math.max(longest, e.duration))).observe({type: "longtask"});
			for (const began = performance.now(); performance.now() - began < %d; frames++) await new Promise(requestAnimationFrame);
			return [frames, longest];
		})()`, 1000*seconds))
		b.ReportMetric(100*(mainThread(p)-before)/seconds, at+"-%cpu")
		b.ReportMetric(drawn[0]/seconds, at+"-pictures/s")
		b.ReportMetric(drawn[1], at+"-longest-ms")
	}
}

// BenchmarkFiveHundredViewers of 50 events a second.
func BenchmarkFiveHundredViewers(b *testing.B) {
	const events, seconds = 50, 8
	n := start(b, lab.Config{Nodes: 1, Slots: 2}).Nodes[0]
	readers(b, n, 500, "/api/events?progress=1&gather_ms=150", func() {
		tick := time.NewTicker(4 * time.Second / events) // a task is submitted, placed, started and ended
		defer tick.Stop()
		for range events / 4 * seconds {
			<-tick.C
			submit(b, n, "true")
		}
	})
}

// BenchmarkAHundredReaders of a task that prints ten lines a second.
func BenchmarkAHundredReaders(b *testing.B) {
	n := start(b, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	readers(b, n, 100, fmt.Sprintf("/api/tasks/%s/logs?frames=1&follow=1&tail=1000", talk(b, n)), func() { time.Sleep(5 * time.Second) })
}

// readers reports what a node takes during work, without readers of a stream and with so many.
func readers(b *testing.B, n *lab.Node, count int, path string, work func()) {
	b.Helper()
	cpu := func() float64 {
		before, began := used(b, n.PID()), time.Now()
		work()
		return 100 * (used(b, n.PID()) - before) / time.Since(began).Seconds()
	}
	work() // it has grown to its size
	alone, size := cpu(), resident(b, n.PID())
	var reading sync.WaitGroup
	b.Cleanup(reading.Wait)
	for range count {
		r := must.Get(http.NewRequestWithContext(b.Context(), http.MethodGet, n.URL()+path, http.NoBody))(b)
		r.Header.Set("X-API-Key", n.Key())
		reply := must.Get(http.DefaultClient.Do(r))(b)
		reading.Go(func() {
			defer reply.Body.Close()
			_, _ = io.Copy(io.Discard, reply.Body) // until the benchmark is over
		})
		if reply.StatusCode != http.StatusOK {
			b.Fatal(reply.Status)
		}
	}
	b.ReportMetric(alone, "alone-%cpu")
	b.ReportMetric(cpu()-alone, "more-%cpu")
	b.ReportMetric(float64(resident(b, n.PID())-size)/1e6, "more-MB")
}

// watch is a page that follows a node.
func watch(b *testing.B, n *lab.Node) *page {
	b.Helper()
	p := browse(b, 1280, 800)
	p.do(chromedp.Navigate(link(b, n)))
	p.says("● live")
	return p
}

func report(b *testing.B, what string, ms []float64) {
	b.Helper()
	slices.Sort(ms)
	b.ReportMetric(ms[len(ms)/2], what+"-median-ms")
	b.ReportMetric(ms[len(ms)*95/100], what+"-p95-ms")
}

func submit(b *testing.B, n *lab.Node, name string) {
	b.Helper()
	must.Get(n.Client().Submit(b.Context(), labmesh.Spec{Kind: labmesh.Custom, Name: name, Priority: 1, Config: []byte(`{"name":"true"}`)}))(b)
}

// mainThread is the processor time, in seconds, that the thread has taken that draws the page and runs its scripts.
func mainThread(p *page) (seconds float64) {
	p.t.Helper()
	p.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		if _, err := cdp.Call(ctx, at, performance.Enable, performance.EnableParams{}); err != nil {
			return err
		}
		all, err := cdp.Call(ctx, at, performance.GetMetrics, cdp.Empty{})
		for _, m := range all.Metrics {
			if m.Name == "ThreadTime" {
				seconds = m.Value
			}
		}
		return err
	}))
	return seconds
}

// used is the processor time, in seconds, that a process has taken.
func used(t testing.TB, pid int) float64 {
	t.Helper()
	fields := stat(t, pid)
	const hertz = 100
	return (number(t, fields[11]) + number(t, fields[12])) / hertz
}

// resident is the memory that a process takes, in bytes.
func resident(t testing.TB, pid int) int64 {
	t.Helper()
	return int64(number(t, stat(t, pid)[21])) * int64(os.Getpagesize())
}

// stat are the fields of /proc/PID/stat behind the name of the program.
func stat(t testing.TB, pid int) []string {
	t.Helper()
	data := must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))(t)
	return strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
}

func number(t testing.TB, s string) float64 {
	t.Helper()
	return must.Get(strconv.ParseFloat(s, 64))(t)
}
