package browser_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
	"github.com/labmesh/labmesh/lab/labtest"
)

// bin is the labmesh under test, built once for all.
var bin string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	if os.Getenv("LABMESH_TEST_BROWSER") == "" {
		return m.Run() // they skip themselves
	}
	dir, err := os.MkdirTemp("", "labmesh-browser-")
	if err == nil {
		defer os.RemoveAll(dir)
		bin, err = lab.Build(context.Background(), dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// chromium is the browser of this machine, "" where there is none.
var chromium = sync.OnceValue(func() string {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
})

// start makes a mesh. Tests without a browser are skipped.
func start(t testing.TB, cfg lab.Config) *lab.Mesh {
	t.Helper()
	switch {
	case os.Getenv("LABMESH_TEST_BROWSER") == "":
		t.Skip("make test-browser and make bench-browser run it")
	case chromium() == "":
		t.Skip("there is no Chromium on this machine (Debian: chromium)")
	}
	cfg.Bin = bin
	return labtest.Start(t, cfg)
}

// page is a tab of a browser.
type page struct {
	t   testing.TB
	ctx context.Context
}

// browse opens a tab, in a browser of its own. What the page logs as an error fails the test, unless it is among those that are meant.
func browse(t testing.TB, width, height int64, meant ...string) *page {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium()))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	ctx, cancel := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 3*time.Minute)
	t.Cleanup(cancel)
	p := &page{t, ctx}
	p.do(chromedp.EmulateViewport(width, height))
	go func() {
		for m, err := range chromedp.Console(ctx) {
			if err != nil {
				return
			}
			expected := false
			for _, s := range meant {
				expected = expected || strings.Contains(m.Text, s)
			}
			if m.Type != "log" && m.Type != "debug" && m.Type != "info" && !expected {
				t.Errorf("the page says: %s %s", m.Type, m.Text)
			}
		}
	}()
	return p
}

func (p *page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	must.Do(p.t, chromedp.Do(p.ctx, steps...))
}

// eval is the value of an expression on the page.
func eval[T any](p *page, expression string) T {
	p.t.Helper()
	v, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// until waits for an expression to be true on the page.
func (p *page) until(wait time.Duration, what, expression string) {
	p.t.Helper()
	for end := time.Now().Add(wait); !eval[bool](p, expression); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("not after %s: %s. The page says:\n%s", wait, what, eval[string](p, "document.body.innerText"))
		}
	}
}

// says waits until the page shows a text.
func (p *page) says(text string) {
	p.t.Helper()
	p.until(20*time.Second, fmt.Sprintf("it says %q", text), fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// link is a URL that logs a browser in at a node.
func link(t testing.TB, n *lab.Node) string {
	t.Helper()
	r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPost, n.URL()+"/api/session/links", http.NoBody))(t)
	r.Header.Set("X-API-Key", n.Key())
	reply := must.Get(http.DefaultClient.Do(r))(t)
	defer reply.Body.Close()
	var l api.LoginLink
	if err := json.NewDecoder(reply.Body).Decode(&l); err != nil || l.Path == "" {
		t.Fatalf("no link: %s, %v", reply.Status, err)
	}
	return n.URL() + l.Path
}
