package httpapi

import (
	"context"
	"io"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

func (f *fake) Peers(context.Context) api.PeerList {
	rtt, ahead := 0.001, -1.0
	return api.PeerList{Addrs: []string{"/ip4/127.0.0.1/tcp/4080"}, Peers: []api.Peer{{Node: "n1", Self: true, Reached: true}, {Node: "n2", Reached: true, RTT: &rtt, Ahead: &ahead}, {Node: "n3", Error: "gone"}}}
}

func (f *fake) Status(context.Context) api.Status {
	tasks := map[string]int{"total": 4}
	for _, p := range labmesh.Phases() {
		tasks[string(p)] = 0
	}
	tasks["pending"] = 4
	return api.Status{
		Node: "n1", Leader: "n1", Mesh: "m", Role: "leader", Term: 3, Voters: []labmesh.NodeID{"n1"}, Quorum: 1, Applied: 9, Ledger: 8,
		Uptime: 90, Version: "v1", Workers: api.WorkerCounts{Total: 2, Active: 1, Idle: 1, Offline: 1}, Tasks: tasks, Survives: new(int),
	}
}

func (f *fake) Disk() *api.DiskUse {
	return &api.DiskUse{Total: 90, Free: 60, Kinds: []api.DiskKind{{Kind: "ledger", Bytes: 7}}}
}

func (f *fake) Ready() error { return f.down }

func (f *fake) ListWorkers(context.Context) ([]Worker, error) {
	w := Worker{Worker: labmesh.Worker{ID: "w1", Hostname: "h1", Slots: 2, Status: labmesh.WorkerActive}, Busy: true, SlotsUsed: 2, Heartbeat: noon}
	w.Capabilities.Hardware = []string{"cpu", "cuda"}
	w.Capabilities.CPU.Threads = 8
	w.Capabilities.GPU = &labmesh.GPU{Count: 1, Name: "A100"}
	for i := range f.tasks {
		if f.tasks[i].Slots > 0 {
			w.Running = append(w.Running, &f.tasks[i])
		}
	}
	off := Worker{Worker: labmesh.Worker{ID: "w2", Hostname: "h2", Status: labmesh.WorkerOffline}}
	return []Worker{w, off}, f.down
}

func (f *fake) Worker(ctx context.Context, id labmesh.WorkerID) (Worker, []labmesh.Task, error) {
	all, _ := f.ListWorkers(ctx)
	for _, w := range all {
		if w.ID == id {
			return w, f.tasks, f.down
		}
	}
	return Worker{}, nil, labmesh.Refuse(labmesh.NotFound, "no worker %s", id)
}

func (f *fake) Register(_ context.Context, w labmesh.Worker) (labmesh.WorkerID, error) {
	f.reg = w
	if w.ID == "" {
		w.ID = "w-new"
	}
	return w.ID, f.down
}

func (f *fake) Backup(context.Context) (func(io.Writer) error, error) {
	if f.down != nil {
		return nil, f.down
	}
	return func(w io.Writer) error { _, err := io.WriteString(w, "backup"); return err }, nil
}

func (f *fake) HoldWorker(ctx context.Context, id labmesh.WorkerID, status labmesh.WorkerStatus, reason, _ string) error {
	if _, _, err := f.Worker(ctx, id); err != nil {
		return err
	}
	f.reg = labmesh.Worker{ID: id, Hold: status, HoldReason: reason}
	return f.down
}

func (f *fake) LookAgain(ctx context.Context, name string) ([]string, error) {
	if _, _, err := f.Worker(ctx, labmesh.WorkerID(name)); err != nil {
		return nil, err
	}
	return []string{"pytest 8.3.4 has come"}, f.down
}

func (f *fake) Ban(ctx context.Context, name, _ string) (labmesh.NodeID, error) {
	if _, _, err := f.Worker(ctx, labmesh.WorkerID(name)); err != nil {
		return "", err
	}
	return "n-" + labmesh.NodeID(name), f.down
}

func (f *fake) Invite(_ context.Context, r api.InviteRequest, by string) (string, error) {
	f.inv, f.invBy = r, by
	return "labmesh1invite", f.down
}

func (f *fake) LastEvent() EventID {
	if len(f.events) == 0 {
		return EventID{}
	}
	last := f.events[len(f.events)-1]
	return EventID{last.Index, last.N}
}

func (f *fake) Events(ctx context.Context, after EventID, send func(labmesh.Event) error) error {
	if after.Index > 0 && after.Index < 5 {
		return labmesh.Refuse(labmesh.NotFound, "events before 5 are forgotten")
	}
	for _, e := range f.events {
		if after == (EventID{}) || e.Index < after.Index || e.Index == after.Index && e.N <= after.N {
			continue
		}
		if err := send(e); err != nil {
			return err
		}
	}
	for {
		select {
		case e, ok := <-f.more:
			if !ok {
				return nil
			}
			if err := send(e); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *fake) Query(ctx context.Context, q Query) (api.QueryReply, error) {
	f.asked = q
	if f.query != nil {
		return f.query(ctx, q)
	}
	return api.QueryReply{Columns: []string{"n"}, Types: []string{"INTEGER"}, Rows: [][]any{{1}}, Index: 7}, f.down
}

func (f *fake) QueryParquet(_ context.Context, q Query, w io.Writer) error {
	f.asked = q
	if f.file != nil {
		return f.file(w)
	}
	_, err := io.WriteString(w, "PAR1")
	return err
}

func (f *fake) PutSecret(_ context.Context, s labmesh.Secret) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.secret == nil {
		f.secret = map[string]labmesh.Secret{}
	}
	s.Put = noon
	f.secret[s.Name] = s
	return f.down
}

func (f *fake) DropSecret(_ context.Context, name, _ string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.secret[name]; !ok {
		return labmesh.Refuse(labmesh.NotFound, "no secret %s", name)
	}
	delete(f.secret, name)
	return f.down
}

func (f *fake) Secrets(context.Context) (list []labmesh.Secret, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.secret {
		list = append(list, s)
	}
	return list, f.down
}

func (f *fake) Shares(context.Context) ([]api.ProjectUse, error) {
	return []api.ProjectUse{{ProjectShare: labmesh.ProjectShare{Project: "vision", Weight: 2}}, {Submitters: []api.SubmitterUse{{By: "ann"}}}}, f.down
}

func (f *fake) SetShare(context.Context, labmesh.ProjectShare, string) error { return f.down }

func (f *fake) RotateSeal(context.Context, string) (string, error) { return "5ea1", nil }

func (f *fake) Record(_ context.Context, r labmesh.AuditRecord) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.recorded = append(f.recorded, r)
	return f.down
}

func (f *fake) AuditLog(context.Context, AuditFilter) ([]labmesh.AuditRecord, error) { return nil, nil }

func (f *fake) Retention(context.Context) (api.RetentionReply, error) {
	return api.RetentionReply{Retention: f.kept, Pruned: 7}, f.down
}

func (f *fake) SetRetention(_ context.Context, r labmesh.Retention) error {
	f.kept = r
	return f.down
}

func (f *fake) PlanPrune(_ context.Context, p labmesh.Prunable) (api.PrunePlan, error) {
	p.Upto = 9
	return api.PrunePlan{What: p, Tasks: len(f.tasks), Rows: map[string]int{"events": 3}}, f.down
}

func (f *fake) ArchivePrunable(_ context.Context, _ labmesh.Prunable, _ string, w io.Writer) error {
	return f.file(w)
}

func (f *fake) Prune(_ context.Context, p labmesh.Prunable, by string) (api.PruneReply, error) {
	f.reason = by
	return api.PruneReply{Tasks: int(p.Upto), More: true}, f.down
}
