package browser_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/labmesh/labmesh/lab"
	"github.com/labmesh/labmesh/light"
)

// crowd attaches light workers to a node that say after a while that they ran what they were given, until ctx ends.
// It returns when all are there. They are sockets alone: a hundred cost next to nothing.
func crowd(ctx context.Context, t testing.TB, n *lab.Node, workers int, while time.Duration) {
	t.Helper()
	var there, gone sync.WaitGroup
	there.Add(workers)
	for i := range workers {
		gone.Go(func() {
			arrived := sync.OnceFunc(there.Done)
			defer arrived()
			for ctx.Err() == nil {
				if err := attend(ctx, n, fmt.Sprintf("crowd-%03d", i), while, arrived); err != nil && ctx.Err() == nil {
					t.Logf("crowd-%03d: %v", i, err)
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
	t.Cleanup(gone.Wait)
	there.Wait()
}

// attend is one socket of a light worker: it runs one task.
func attend(ctx context.Context, n *lab.Node, id string, while time.Duration, arrived func()) error {
	c, _, err := websocket.Dial(ctx, n.URL()+"/ws", nil)
	if err != nil {
		return err
	}
	defer func() { _ = c.CloseNow() }()
	say := func(m map[string]any) error {
		m["worker_id"] = id
		data, err := json.Marshal(m)
		if err != nil {
			return err
		}
		return c.Write(ctx, websocket.MessageText, data)
	}
	if err := say(map[string]any{"type": light.TypeAuth, "auth_type": "api_key", "api_key": n.Key()}); err != nil {
		return err
	}
	for {
		_, data, err := c.Read(ctx)
		if err != nil {
			return err
		}
		var m light.Execute
		if err := json.Unmarshal(data, &m); err != nil {
			return err
		}
		switch m.Type {
		case light.TypeAuthResponse:
			err = say(map[string]any{"type": light.TypeRegister, "hostname": id, "capabilities": map[string]any{
				"hardware": []string{"cpu"}, "cpu": map[string]any{"threads": 16}, "memory": map[string]any{"total_gb": 64}, "platform": "linux/amd64",
			}})
		case light.TypeRegisterResponse:
			err = say(map[string]any{"type": light.TypeHeartbeat, "hardware_metrics": map[string]any{
				"cpu_percent": 100 * rand.Float64(), "load1": 16 * rand.Float64(), "memory_available_gb": 64 * rand.Float64(), "disk_free_gb": 100,
			}})
			arrived()
		case light.TypeExecuteTask:
			time.Sleep(while/2 + rand.N(while+1))
			err = say(map[string]any{"type": light.TypeTaskResult, "task_id": m.Task, "status": "completed", "execution_time_seconds": while.Seconds()})
		case light.TypeTaskResultResponse:
			return nil
		}
		if err != nil {
			return err
		}
	}
}
