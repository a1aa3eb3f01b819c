package nodetest_test

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/consensus/disktest"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/store/memory"
)

// BenchmarkAuthenticate is what it costs to find out who calls, alone and as part
// of the cheapest request, beside the same request that asks nobody.
func BenchmarkAuthenticate(b *testing.B) {
	n, err := node.Open(b.Context(), node.Config{
		DataDir: b.TempDir(), Work: node.WorkConfig{NoWork: true}, Net: node.NetConfig{MeshListen: []string{"/ip4/127.0.0.1/tcp/0"}}, Logger: slog.New(slog.DiscardHandler),
		Parts: node.Parts{Backend: memory.New(), Log: disktest.New(), NoHTTP: true, NoDiscovery: true},
	})
	must.Do(b, err)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	b.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			b.Error(err)
		}
		must.Do(b, n.Close())
	})
	<-n.Ready()
	svc := n.Service()
	var key string
	for range 1000 { // one of many
		if key, _, err = svc.CreateKey(b.Context(), httpapi.Caller{}, api.KeyRequest{Role: labmesh.RoleObserver}); err != nil {
			b.Fatal(err)
		}
	}
	caller := must.Get(svc.Authenticate(key))(b)
	token := must.Get(svc.MintToken(b.Context(), caller, ""))(b)
	for name, credential := range map[string]string{"key": key, "token": token.Token, "wrong-key": key[:len(key)-2] + "xx", "wrong-token": token.Token[:len(token.Token)-2] + "xx"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := svc.Authenticate(credential); (err == nil) != (name == "key" || name == "token") {
					b.Fatal(err)
				}
			}
		})
	}
	admin, _, err := svc.CreateKey(b.Context(), httpapi.Caller{}, api.KeyRequest{Role: labmesh.RoleAdmin}) // whose requests are not counted
	must.Do(b, err)
	for name, credential := range map[string]string{"/healthz": "", "/openapi.json": admin} {
		b.Run("request"+name, func(b *testing.B) {
			for b.Loop() {
				r := httptest.NewRequest("GET", name, nil)
				r.Host = "localhost"
				r.Header.Set("X-API-Key", credential)
				w := httptest.NewRecorder()
				if n.Handler().ServeHTTP(w, r); w.Code != 200 {
					b.Fatal(w.Code, w.Body)
				}
			}
		})
	}
}
