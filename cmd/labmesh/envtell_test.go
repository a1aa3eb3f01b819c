package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/must"
)

func TestAShortSuiteThatFailsSaysWhatWasNotInstalled(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := `{"tasks": [{"task_id": "a", "status": "failed", "worker_id": "w"}, {"task_id": "b", "status": "failed", "worker_id": "w"},
			{"task_id": "c", "status": "failed", "worker_id": "gone"}], "workers": [{"worker_id": "w", "hostname": "attic"}]}`
		if strings.HasSuffix(r.URL.Path, "/logs") {
			w.Header().Set("Content-Type", api.LogFramesType)
			f := api.LogFrame{Kind: api.LogData, At: api.LogPosition{Attempt: 1}, Data: []byte("[labmesh: uv.lock not installed]\nTraceback\n[labmesh: of a test]\n")}
			text = string(api.LogFrame{Kind: api.LogEnd, At: f.After()}.AppendTo(f.AppendTo(nil)))
		}
		_, _ = io.WriteString(w, text)
	}))
	defer node.Close()
	said := ""
	stop := tellInstalls(t.Context(), must.Get(client.New(client.Config{URL: node.URL}))(t), "s", func(format string, args ...any) { said += fmt.Sprintf(format, args...) })
	if stop(true); said != "labmesh: on attic and gone: uv.lock not installed" {
		t.Errorf("%q", said)
	}
}
