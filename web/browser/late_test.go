package browser_test

import (
	"context"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh/lab"
)

// TestAPageThatComesLate does not take the place of the one that was chosen since.
func TestAPageThatComesLate(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	p := browse(t, 1280, 800)
	p.do(chromedp.Navigate(link(t, m.Nodes[0])))
	p.says("Nothing has run here yet")
	p.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		held := cdp.Events(ctx, at, fetch.RequestPaused)
		if _, err := cdp.Call(ctx, at, fetch.Enable, fetch.EnableParams{Patterns: []*fetch.RequestPattern{{URLPattern: "*/pages/benchmarks.js"}}}); err != nil {
			return err
		}
		eval[string](p, `location.hash = "#/benchmarks"`)
		for r, err := range held {
			if err != nil {
				return err
			}
			eval[string](p, `location.hash = "#/submit"`)
			p.says("Its exit code says whether it went well")
			_, err = cdp.Call(ctx, at, fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: r.RequestID})
			return err
		}
		return ctx.Err()
	}))
	eval[bool](p, `import(new URL("ui/pages/benchmarks.js", document.baseURI)).then(() => new Promise((drawn) => setTimeout(() => drawn(true), 100)))`)
	p.says("Its exit code says whether it went well")
}

// TestASlowAnswerComesWhileTestsRun: an event does not break off the question that is under way.
func TestASlowAnswerComesWhileTestsRun(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 1})
	p := browse(t, 1280, 800)
	p.do(chromedp.Navigate(link(t, m.Nodes[0])))
	p.says("● live")
	eval[string](p, `const plain = fetch;
		window.fetch = (url, how) => window.slow || !String(url).includes("test-runs") ? plain(url, how)
			: new Promise((answer) => { window.slow = () => { answer(plain(url, how)); return how.signal.aborted; }; });
		location.hash = "#/tests"`)
	p.until(time.Minute, "the question", `Boolean(window.slow)`)
	suite(t, m.Nodes[0], t.TempDir(), `<testsuite><testcase name="answers"><failure/></testcase></testsuite>`)
	if eval[bool](p, `new Promise((due) => setTimeout(due, 4000)).then(slow)`) { // the page asks again 3 s after an event
		t.Error("it was broken off")
	}
	p.says("1 failed")
}
