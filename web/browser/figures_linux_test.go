package browser_test

import (
	"bytes"
	"context"
	"encoding/json"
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

	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// rounds are how often a figure is measured before it counts as missed: another program may have had the processors.
const rounds = 3

// TestWhatHappensIsSeenAtOnce: from a submit to its row on the page, at most 250 ms for 95 of 100.
func TestWhatHappensIsSeenAtOnce(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 2})
	p := browse(t, 1280, 800)
	p.do(chromedp.Navigate(link(t, m.Nodes[0])))
	p.says("● live")
	p.do(chromedp.Click("nav a[href='#/tasks']"))
	p.until(10*time.Second, "the list is there", `!!document.querySelector("main input[type=search]")`)
	eval[bool](p, `(() => {
		window.seen = {};
		new MutationObserver(() => {
			for (const [name] of document.querySelector("main").textContent.matchAll(/seen-\d+-\d+!/g)) window.seen[name] ??= Date.now();
		}).observe(document.body, { childList: true, subtree: true, characterData: true });
		return true;
	})()`)
	var p95 time.Duration
	for round := range rounds {
		var took []time.Duration
		for i := range 40 {
			name, at := fmt.Sprintf("seen-%d-%d!", round, i), time.Now()
			submit(t, m.Nodes[0], name)
			p.until(5*time.Second, name+" is there", fmt.Sprintf("!!window.seen[%q]", name))
			took = append(took, time.UnixMilli(int64(eval[float64](p, fmt.Sprintf("window.seen[%q]", name)))).Sub(at))
		}
		slices.Sort(took)
		p95 = took[len(took)*95/100]
		t.Logf("median %s, 95 of 100 within %s", took[len(took)/2], p95)
		if p95 <= 250*time.Millisecond {
			return
		}
	}
	t.Errorf("95 of 100 were seen only after %s", p95)
}

// TestFiveHundredViewersCostLittle: at 50 events a second at most a tenth of a processor, and at most 100 MB.
func TestFiveHundredViewersCostLittle(t *testing.T) {
	const viewers, events, seconds = 500, 50, 8
	m := start(t, lab.Config{Nodes: 1, Slots: 2})
	n := m.Nodes[0]
	work := func() (cpu float64) {
		before := used(t, n.PID())
		tick := time.NewTicker(4 * time.Second / events) // a task is submitted, placed, started and ended
		defer tick.Stop()
		for range events / 4 * seconds {
			<-tick.C
			submit(t, n, "true")
		}
		return (used(t, n.PID()) - before) / seconds
	}
	work() // it has grown to its size
	alone, size := work(), resident(t, n.PID())

	ctx, cancel := context.WithCancel(t.Context())
	var watching, heard sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	for range viewers {
		heard.Add(1)
		watching.Go(func() { view(ctx, t, n, heard.Done) })
	}
	heard.Wait()
	var more float64
	for range rounds {
		more = work() - alone
		grown := resident(t, n.PID()) - size
		t.Logf("%.1f %% of a processor and %d MB more than without viewers (%.1f %%)", 100*more, grown>>20, 100*alone)
		if grown > 100<<20 {
			t.Errorf("it takes %d MB more", grown>>20)
		}
		if more <= 0.10 {
			return
		}
	}
	t.Errorf("%.1f %% of a processor", 100*more)
}

// view follows the events of a node as a page does.
func view(ctx context.Context, t *testing.T, n *lab.Node, heard func()) {
	heard = sync.OnceFunc(heard)
	defer heard()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL()+"/api/events?progress=1&gather_ms=150", http.NoBody)
	if err != nil {
		t.Error(err)
		return
	}
	r.Header.Set("X-API-Key", n.Key())
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Error(err)
		return
	}
	defer reply.Body.Close()
	heard()
	_, _ = io.Copy(io.Discard, reply.Body) // until the test is over
}

func submit(t *testing.T, n *lab.Node, name string) {
	t.Helper()
	config := must.Get(json.Marshal(map[string]any{"name": "true"}))(t)
	must.Get(n.Client().Submit(t.Context(), labmesh.Spec{Kind: labmesh.Custom, Name: name, Priority: 1, Config: config}))(t)
}

// used is the processor time, in seconds, that a process has taken.
func used(t *testing.T, pid int) float64 {
	t.Helper()
	fields := stat(t, pid)
	const hertz = 100
	return (number(t, fields[11]) + number(t, fields[12])) / hertz
}

// resident is the memory that a process takes, in bytes.
func resident(t *testing.T, pid int) int64 {
	t.Helper()
	return int64(number(t, stat(t, pid)[21])) * int64(os.Getpagesize())
}

// stat are the fields of /proc/PID/stat behind the name of the program.
func stat(t *testing.T, pid int) []string {
	t.Helper()
	data := must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))(t)
	return strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
}

func number(t *testing.T, s string) float64 {
	t.Helper()
	return must.Get(strconv.ParseFloat(s, 64))(t)
}
