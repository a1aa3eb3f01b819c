package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
)

// planted is in every secret of these tests.
const planted = "PLANTED"

const logWithSecrets = `on the next machine: labmesh up --join -   then paste: labmesh1:eyJ-_PLANTED
level=WARN msg="not delivered" url=https://hooks.test/services/T0/PLANTED err="Post \"https://chat.test?k=PLANTED\": refused"
proxy http://ann:PLANTED@proxy.test:3128 and https://ann:PLANTED/a@PLANTED@index.test/simple and https://PLANTED@git.test
lmk_ab12_PLANTED ghp_PLANTED glpat-PLANTED whsec_a+/PLANTED= eyJhbGc.eyJzdWI.PLANTED
Authorization: Bearer PLANTED
{"api_key": "x PLANTED", "err": "got {\"password\":\"x PLANTED\"}"}
HF_TOKEN=PLANTED DB_PASSWORD='x PLANTED' tool --password PLANTED-x
-----BEGIN EC PRIVATE KEY-----
abc+PLANTED
-----END EC PRIVATE KEY-----
the value shapeless-PLANTED of a variable
level=ERROR msg="the log cannot be written" err="no space left on device"
`

func TestABugReportHoldsNoSecret(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.MkdirAll(filepath.Join(dir, "attempts", planted), 0o700))
	for name, text := range map[string]string{"node.key": planted, "seal.keys": planted, "invite.json": planted, "labmesh.log": strings.Repeat(planted, sectionBytesMax/4) + "\n" + logWithSecrets} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	n := newFakeNode(t)
	n.override = func(w http.ResponseWriter, r *http.Request) bool {
		fmt.Fprintln(w, "the answer to", r.URL.RequestURI(), "for lmk_1_"+planted)
		return true
	}
	worker := api.Worker{Tags: map[string]string{"room": "cellar", "token": planted}, Tasks: []api.Task{{Does: "login " + planted}}}
	worker.Running = []api.WorkerTask{{Name: planted}}
	for _, c := range []struct {
		addr string
		mesh meshAsked
		want []string
	}{
		{n.URL, meshAsked{workers: []api.Worker{worker}}, []string{"cellar", "answer to /metrics", "answer to /debug/pprof/goroutine?debug=1"}},
		{"", meshAsked{none: errors.New("it is down")}, []string{"== status ==\nnot available: it is down", "== metrics ==\nnot available: no labmesh node found"}},
	} {
		a := newApp(nil, nil, io.Discard, func(string) (string, bool) { return "", false })
		a.addr, a.key, a.dataDir = c.addr, fakeKey, dir
		r := bugReport{dir: dir, mesh: c.mesh, environ: []string{"LABMESH_ENV=A=" + planted, "MY_SECRET=shapeless-" + planted}}
		r.found.warn("mesh", "", "no answer from https://ann:%s@far.test", planted)
		file := filepath.Join(t.TempDir(), "report.txt")
		must.Do(t, r.save(t.Context(), a, file))
		text := string(must.Get(os.ReadFile(file))(t))
		for line := range strings.Lines(text) {
			if strings.Contains(line, planted) {
				t.Errorf("a secret is in %.300q", line)
			}
		}
		for _, want := range append(c.want, "no space left on device", "@proxy.test:3128", "@far.test", "seal.keys", "LABMESH_ENV", version()) {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not in\n%s", want, text)
			}
		}
		if err := r.save(t.Context(), a, file); exitCode(err) != exitUsage {
			t.Errorf("over a file that is there: %v", err)
		}
	}
}
