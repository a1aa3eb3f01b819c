package browser_test

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// shown is a function for pages: it waits until something is true.
const shown = `const shown = (is) => new Promise((done, failed) => {
	const end = performance.now() + 10000, look = () => (is() ? done() : performance.now() > end ? failed(new Error("not seen: " + is)) : setTimeout(look, 2));
	look();
});`

// listOf is a page that lists so many thousands of tasks.
func listOf(t testing.TB, thousands int) *page {
	t.Helper()
	tasks := 1000 * thousands
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	for from := 0; from < tasks; from += api.BatchTasksMax {
		specs := make([]labmesh.Spec, min(api.BatchTasksMax, tasks-from))
		for i := range specs {
			specs[i] = labmesh.Spec{
				Kind: labmesh.Custom, Name: fmt.Sprintf("sweep %d", from+i), Config: []byte(`{"name":"true"}`), Priority: 1, QueueTimeoutSeconds: 1,
				Labels: map[string]string{"lr": fmt.Sprint(i % 100)}, Requirements: labmesh.Requirements{Tags: map[string]string{"no": "where"}}, // so they end unrun, soon
			}
		}
		must.Get(n.Client().SubmitBatch(t.Context(), specs))(t)
	}
	for {
		s := must.Get(n.Client().Status(t.Context()))(t)
		if s.Tasks[string(labmesh.TimedOut)] == tasks {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	p := browse(t, 1280, 800)
	p.do(chromedp.Navigate(link(t, n)))
	p.says("● live")
	p.do(chromedp.Click("nav a[href='#/tasks']"))
	p.says(fmt.Sprintf("1 to 100 of %d,000", thousands))
	return p
}

// What a person does with a list of tasks, as statements for a page. i chooses the task that is sought.
const (
	leaveTheList = `location.hash = "#/submit";
		await shown(() => document.querySelector("main form"));
		performance.clearResourceTimings();`
	openTheList = `location.hash = "#/tasks";
		await shown(() => document.querySelectorAll("main tbody tr").length === 100);`
	typeAName = `const field = document.querySelector("input[name=q]"), sought = "sweep " + (4321 + i);
		field.value = sought;
		field.dispatchEvent(new Event("input", { bubbles: true }));
		await shown(() => document.querySelector("main tbody")?.innerText.match(/^sweep \d+/)?.[0].startsWith(sought));`
)

// runs has the page run statements, which may wait and have shown and i. It returns the ms until the next picture is drawn.
func (p *page) runs(statements string, i int) float64 {
	p.t.Helper()
	return eval[float64](p, fmt.Sprintf(`(async (i) => {
		`+shown+`
		const began = performance.now();
		%s
		await new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)));
		return performance.now() - began;
	})(%d)`, statements, i))
}

// TestManyTasksComeInSmallPages, and one that is on none of them is found by its name.
func TestManyTasksComeInSmallPages(t *testing.T) {
	p := listOf(t, 10)
	p.runs(leaveTheList+openTheList, 0)
	if size := eval[float64](p, `performance.getEntriesByType("resource").reduce((n, e) => n + e.decodedBodySize, 0)`); size < 1000 || size > 100_000 {
		t.Errorf("the first page has %.0f bytes", size)
	}
	p.runs(typeAName, 0)
}

// loud is a page of a mesh in which a task has printed a gigabyte, and the statements that open its log.
func loud(t testing.TB) (p *page, openTheLog string) {
	t.Helper()
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	config := must.Get(json.Marshal(map[string]any{"shell": true, "name": `yes "a line like most of them, of some sixty letters altogether" | head -c 1000000000`}))(t)
	task := must.Get(m.Nodes[0].Client().Submit(t.Context(), labmesh.Spec{Kind: labmesh.Custom, Name: "loud", Config: config}))(t)
	p = browse(t, 1280, 800)
	p.do(chromedp.Navigate(link(t, m.Nodes[0])))
	p.says("● live")
	p.do(chromedp.Click("nav a[href='#/tasks']"))
	p.until(time.Minute, "it has ended", `document.querySelector("main tbody")?.innerText.includes("completed") ?? false`)
	return p, fmt.Sprintf(`location.hash = "#/tasks/%s/log";
		await shown(() => document.querySelectorAll(".output .row").length > 20);`, task.ID)
}

// TestAGigabyteOfOutput costs no more of the page the further one reads.
func TestAGigabyteOfOutput(t *testing.T) {
	p, openTheLog := loud(t)
	p.runs(openTheLog, 0)

	// scroll goes up by so many pieces, and says how much memory the page takes then.
	scroll := func(pieces int) float64 {
		eval[bool](p, fmt.Sprintf(`(async () => { `+shown+`
			const box = document.querySelector(".output"), first = () => box.querySelector(".row")?.dataset.at;
			for (let i = 0; i < %d; i++) {
				const before = first();
				box.scrollTop = 0;
				await shown(() => first() !== before);
			}
			return true;
		})()`, pieces))
		p.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
			_, err := cdp.Call(ctx, at, heapprofiler.CollectGarbage, cdp.Empty{})
			return err
		}))
		return eval[float64](p, `performance.memory.usedJSHeapSize`)
	}
	early, late := scroll(10), scroll(40)
	t.Logf("%.1f MB after 10 pieces, %.1f MB after 50", early/1e6, late/1e6)
	if late > 1.2*early+1e6 {
		t.Errorf("the page takes %.1f MB, and %.1f MB further up", early/1e6, late/1e6)
	}
}
