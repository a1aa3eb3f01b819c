package browser_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// talk submits a task that prints the time, in ms, ten times a second.
func talk(t testing.TB, n *lab.Node) labmesh.TaskID {
	t.Helper()
	task := must.Get(n.Client().Submit(t.Context(), labmesh.Spec{Kind: labmesh.Custom, Name: "clock", Priority: 1, Config: []byte(`{"name":"while sleep 0.1; do date +at-%s%3N; done","shell":true}`)}))(t)
	return task.ID
}

// TestOutputIsSeenAsItIsPrinted, and tabs that nobody looks at hold no connection for it: a browser makes six to a node.
func TestOutputIsSeenAsItIsPrinted(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	id := talk(t, m.Nodes[0])
	p := browse(t, 1280, 800)
	p.do(chromedp.Navigate(link(t, m.Nodes[0])))
	p.says("● live")
	eval[bool](p, `(location.hash = "#/tasks/`+string(id)+`", true)`)
	const prints = `/at-\d/.test(document.querySelector(".output")?.innerText)`
	p.until(10*time.Second, "it prints", prints)
	first := eval[string](p, `document.querySelector(".output").innerText`)
	p.until(10*time.Second, "it prints more", fmt.Sprintf(`document.querySelector(".output").innerText !== %q`, first))
	tabs := []*page{p}
	for range 4 {
		ctx, cancel := chromedp.NewContext(p.ctx)
		defer cancel()
		other := &page{t, ctx}
		other.do(chromedp.Navigate(m.Nodes[0].URL() + "/#/tasks/" + string(id)))
		other.until(20*time.Second, "it prints", prints)
		tabs = append(tabs, other)
	}
	const held = `navigator.locks.query().then((l) => l.held.length)`
	if n := eval[int](p, held); n > 3 {
		t.Errorf("five tabs hold %d connections for output", n)
	}
	for _, other := range tabs[1:] { // a browser without a screen shows all tabs at once
		eval[bool](other, `(Object.defineProperty(document, "hidden", {get: () => true}), document.dispatchEvent(new Event("visibilitychange")))`)
	}
	p.until(20*time.Second, "the tab that is looked at follows both streams, and no other one does", held+`.then((n) => n === 2)`)
}
