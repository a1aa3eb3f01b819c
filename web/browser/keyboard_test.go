package browser_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// press presses keys, one after the other.
func (p *page) press(keys string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(keys))
}

// tabTo presses Tab until an element has the focus that a selector chooses. All the way one must see what has it.
func (p *page) tabTo(selector string) {
	p.t.Helper()
	type focus struct {
		There bool   `json:"there"`
		Seen  bool   `json:"seen"`
		On    string `json:"on"`
	}
	for range 100 {
		p.press("\t")
		at := eval[focus](p, fmt.Sprintf(`(() => {
			const e = document.activeElement, box = e.getBoundingClientRect();
			const marked = [e, e.parentElement, e.parentElement?.parentElement].some((x) => x && getComputedStyle(x).outlineStyle !== "none");
			return { there: e.matches(%q), seen: e === document.body || (marked && box.width > 0 && box.bottom > 0 && box.top < innerHeight), on: e.outerHTML.slice(0, 200) };
		})()`, selector))
		if !at.Seen {
			p.t.Errorf("one does not see what has the focus: %s", at.On)
		}
		if at.There {
			return
		}
	}
	p.t.Fatalf("Tab does not come to %s. The page says:\n%s", selector, eval[string](p, "document.body.innerText"))
}

// focused waits for an element to have the focus.
func (p *page) focused(selector string) {
	p.t.Helper()
	p.until(20*time.Second, selector+" has the focus", fmt.Sprintf("document.activeElement.matches(%q)", selector))
}

// turn presses keys that lead to another page, and waits until that is loaded and has taken the focus.
// What one waits for on it may be on the page before, too.
func (p *page) turn(keys string) {
	p.t.Helper()
	before := eval[string](p, "location.hash")
	p.press(keys)
	p.until(20*time.Second, "the next page has the focus", fmt.Sprintf(
		`location.hash !== %q && document.activeElement.id === "main" && !document.querySelector("main > .loading")`, before))
}

// TestAKeyboardIsEnough to log in, find a task, open it, cancel it, run it again, read its log, submit another and ask for rows.
func TestAKeyboardIsEnough(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 2})
	n := m.Nodes[0]
	must.Get(n.Client().Submit(t.Context(), labmesh.Spec{Kind: labmesh.Custom, Name: "long one", Priority: 1, Config: []byte(`{"name":"echo here it is; sleep 600","shell":true}`)}))(t)
	p := browse(t, 1280, 800, "401")
	p.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error { // as if its window was in front
		_, err := cdp.Call(ctx, at, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
		return err
	}), chromedp.Navigate(n.URL()))
	p.says("Or give an API key")
	p.tabTo("input[name=key]")
	p.press(n.Key() + "\r")
	p.says("● live")

	p.turn("gt")
	p.until(20*time.Second, "the list is there", `!!document.querySelector("main input[type=search]")`)
	p.tabTo("input[type=search]")
	p.press("LONG")
	p.until(20*time.Second, "the list is filtered", `location.hash.includes("LONG")`)
	p.says("all 1")
	p.tabTo("td a[href^='#/tasks/']")
	p.turn("\r")
	p.says("It has run on")
	p.tabTo("button.danger")
	p.press("\r")
	p.says("Really cancel it?")
	p.press("\r")
	p.says("Run again")
	p.until(20*time.Second, "the focus is kept", `document.activeElement !== document.body`)
	p.tabTo(".push button")
	p.turn("\r")
	p.says("It has run on")
	p.tabTo("a[href$='/log']")
	p.turn("\r")
	p.says("Log of long one")
	p.says("here it is")
	p.tabTo(".output")

	p.press("?")
	p.focused("dialog, dialog *")
	p.press("\t\t")
	if eval[bool](p, `!!document.activeElement.closest("main, nav")`) {
		t.Error("the focus left the dialog")
	}
	p.press("\x1b")
	p.focused(".output")

	p.turn("gs")
	p.says("labmesh run --detach -- PROGRAM")
	p.tabTo(`#submit-config\.args`)
	p.press("echo by hand")
	p.tabTo("form button.first")
	p.press("\r")
	p.says("✓ Submitted")
	p.focused("form button.first")

	p.turn("gq")
	p.until(20*time.Second, "the field is there", `!!document.querySelector("main .sql-editor textarea")`)
	p.tabTo("textarea")
	p.press("SELECT 6 * 7 AS answer\x1b")
	p.tabTo("button.first")
	p.press("\r")
	p.says("42")
}

// TestEachRoleIsOfferedWhatItMayDo: a refusal is an error of the page, which fails the test.
func TestEachRoleIsOfferedWhatItMayDo(t *testing.T) {
	m := start(t, lab.Config{Nodes: 1, Slots: 2})
	n := m.Nodes[0]
	for role, pages := range map[labmesh.Role]int{labmesh.RoleAdmin: 8, labmesh.RoleOperator: 7, labmesh.RoleSubmitter: 4, labmesh.RoleObserver: 6} {
		key := must.Get(n.Client().CreateKey(t.Context(), api.KeyRequest{Role: role, Project: "vision"}))(t)
		mine := n.Command(t.Context(), "run", "--detach", "--api-key", key.APIKey, "--", "sleep", "600")
		if out, err := mine.CombinedOutput(); (err == nil) == (role == labmesh.RoleObserver) {
			t.Fatalf("%s: %v %s", role, err, out)
		}
		p := browse(t, 1280, 800, "401")
		p.do(chromedp.Navigate(n.URL()))
		p.says("Or give an API key")
		p.do(chromedp.SendKeys("input[name=key]", key.APIKey+"\r"))
		p.says("● live")
		links := eval[[]string](p, `[...document.querySelectorAll("nav a:not(.name)")].map((a) => a.hash)`)
		if len(links) != pages {
			t.Errorf("%s: pages %v", role, links)
		}
		for _, at := range append(links, "#/tasks?sort=-took", "#/machines/"+string(n.Worker())) {
			eval[string](p, fmt.Sprintf("location.hash = %q", at))
			p.until(20*time.Second, at+" is there", `!!document.querySelector("main h1") && !document.querySelector("main .loading, main [role=alert]")`)
			if role == labmesh.RoleObserver && eval[bool](p, `/\b(Cancel|Drain|Revoke|Submit|Look again)\b/.test(document.querySelector("main").innerText)`) {
				t.Errorf("an observer is offered something on %s", at)
			}
		}
	}
}
