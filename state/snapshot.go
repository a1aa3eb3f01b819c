package state

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/labmesh/labmesh"
)

// snapshotVersion stamps the form of snapshots. A snapshot is a stream of JSON
// values: a header, then one record for each thing kept.
const snapshotVersion = 1

type header struct {
	Version  int            `json:"labmesh_snapshot"`
	Mesh     labmesh.MeshID `json:"mesh_id"`
	Level    int            `json:"level,omitempty"`
	Index    uint64         `json:"index"`
	Now      time.Time      `json:"now"`
	Seq      uint64         `json:"seq"`
	Attempts int64          `json:"attempts"`
	Ends     uint64         `json:"ends"`
	Kept     uint64         `json:"kept"`
	Counts   Counts         `json:"counts"` // of final phases; the rest follows from the tasks
	SealKey  string         `json:"seal_key,omitempty"`

	Retention *labmesh.Retention `json:"retention,omitempty" level:"13"`
	Pruned    uint64             `json:"pruned,omitempty" level:"13"`
}

type record struct {
	Worker   *labmesh.Worker       `json:"worker,omitempty"`
	Tempo    time.Duration         `json:"tempo,omitempty"`  // of Worker
	Recent   []outcome             `json:"recent,omitempty"` // likewise
	Member   *labmesh.Member       `json:"member,omitempty"`
	Invite   *labmesh.Invite       `json:"invite,omitempty"`
	Key      *labmesh.Key          `json:"key,omitempty"`
	Secret   *labmesh.Secret       `json:"secret,omitempty"`
	TokenKey *labmesh.TokenKey     `json:"token_key,omitempty"`
	Ended    *ending               `json:"ended,omitempty"` // in order of ending, the last being header.Ends-1
	Task     *labmesh.Task         `json:"task,omitempty"`
	Part     *part                 `json:"part,omitempty"`
	Share    *labmesh.ProjectShare `json:"share,omitempty" level:"11"`
	Use      *labmesh.Use          `json:"use,omitempty" level:"11"`
	Resource *resource             `json:"resource,omitempty" level:"12"`
	Schedule *labmesh.Schedule     `json:"schedule,omitempty" level:"12"`
	Sweep    *labmesh.Sweep        `json:"sweep,omitempty" level:"12"`
	Program  *program              `json:"program,omitempty" level:"12"`
	Webhook  *Outbox               `json:"webhook,omitempty"   level:"14"`
	Message  *message              `json:"message,omitempty"   level:"14"` // after its webhook
	End      bool                  `json:"end,omitempty"`                  // the last record: what lacks it was cut off
}

type message struct {
	labmesh.WebhookMessage
	Dead bool `json:"dead,omitempty"`
}

type resource struct {
	Name  string `json:"name"`
	Count int    `json:"count"`
}

// Encode writes a snapshot of v, from which [Decode] makes an equal state. Equal
// states are written as the same bytes, on every replica.
func (v View) Encode(w io.Writer) error {
	buf := bufio.NewWriterSize(w, 1<<16)
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false) // raw JSON comes back as long as it was: its weight decides what is kept
	h := header{snapshotVersion, v.mesh, v.level, v.index, v.now, v.seq, v.attempts, v.Ended.count, v.Ended.kept, Counts{}, v.Secrets.sealKey, v.Ended.retention, v.Ended.pruned}
	for p, n := range v.counts {
		if p.Final() {
			h.Counts[p] = n
		}
	}
	err := enc.Encode(h)
	write := func(r record) bool {
		if err == nil {
			err = enc.Encode(r)
		}
		return err == nil
	}
	v.workers.Scan(func(id labmesh.WorkerID, w *labmesh.Worker) bool {
		tempo, _ := v.Outcomes.tempo.Get(id)
		return write(record{Worker: w, Tempo: tempo, Recent: v.Outcomes.Of(id)})
	})
	v.members.Scan(func(_ labmesh.NodeID, m *labmesh.Member) bool { return write(record{Member: m}) })
	v.Access.invites.Scan(func(_ string, i *labmesh.Invite) bool { return write(record{Invite: i}) })
	v.Access.keys.Scan(func(_ string, k *labmesh.Key) bool { return write(record{Key: k}) })
	v.Secrets.byName.Scan(func(_ string, s *labmesh.Secret) bool { return write(record{Secret: s}) })
	v.Access.tokenKeys.Scan(func(_ string, k *labmesh.TokenKey) bool { return write(record{TokenKey: k}) })
	v.Ended.list.Scan(func(_ uint64, e ending) bool { return write(record{Ended: &e}) })
	v.tasks.Scan(func(_ uint64, t *labmesh.Task) bool { return write(record{Task: t}) })
	v.Coming.Batches.parts.Scan(func(_ string, p *part) bool { return write(record{Part: p}) })
	v.Shares.agreed.Scan(func(_ string, s *labmesh.ProjectShare) bool { return write(record{Share: s}) })
	v.Shares.used.Scan(func(u labmesh.Use) bool { return write(record{Use: &u}) })
	v.Load.Resources.there.Scan(func(name string, n int) bool { return write(record{Resource: &resource{name, n}}) })
	v.Coming.Schedules.byName.Scan(func(_ string, s *labmesh.Schedule) bool { return write(record{Schedule: s}) })
	v.Coming.Sweeps.byID.Scan(func(_ string, s *labmesh.Sweep) bool { return write(record{Sweep: s}) })
	v.Outcomes.programs.Scan(func(_ string, p *program) bool { return write(record{Program: p}) })
	for box := range v.Webhooks.All() {
		write(record{Webhook: box})
		for m := range box.Queue.All() {
			write(record{Message: &message{*m, false}})
		}
		for m := range box.Dead.All() {
			write(record{Message: &message{*m, true}})
		}
	}
	write(record{End: true})
	if err == nil {
		err = buf.Flush()
	}
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// Decode reads a snapshot.
func Decode(r io.Reader) (*Cluster, error) {
	dec := json.NewDecoder(bufio.NewReaderSize(r, 1<<16))
	var h header
	if err := dec.Decode(&h); err != nil {
		return nil, fmt.Errorf("read snapshot: header: %w", err)
	}
	if h.Version != snapshotVersion {
		return nil, fmt.Errorf("read snapshot: version %d, this build knows %d: upgrade this node", h.Version, snapshotVersion)
	}
	if h.Level > labmesh.Feature {
		return nil, fmt.Errorf("read snapshot: it is of a mesh at feature level %d, this build knows %d: upgrade this node", h.Level, labmesh.Feature)
	}
	c := New()
	v := &c.v
	v.level, v.Secrets.sealKey = h.Level, h.SealKey
	v.mesh, v.index, v.now, v.seq, v.attempts, v.Ended.count, v.Ended.kept = h.Mesh, h.Index, h.Now, h.Seq, h.Attempts, h.Ends, h.Kept
	v.Ended.retention, v.Ended.pruned = h.Retention, h.Pruned
	maps.Copy(v.counts, h.Counts)
	var ended []ending
	for n := 0; ; n++ {
		var rec record
		if err := dec.Decode(&rec); err != nil {
			return nil, fmt.Errorf("read snapshot: record %d: %w", n, err)
		}
		if rec.End {
			break
		}
		if rec.Ended != nil {
			ended = append(ended, *rec.Ended)
			continue
		}
		if rec.Task != nil && rec.Task.Spec == nil {
			return nil, fmt.Errorf("read snapshot: record %d: a task without a spec", n)
		}
		v.restore(rec)
	}
	if uint64(len(ended)) > v.Ended.count || v.Ended.kept > v.Ended.count {
		return nil, fmt.Errorf("read snapshot: %d endings of %d, kept from %d: it contradicts itself", len(ended), v.Ended.count, v.Ended.kept)
	}
	for i, e := range ended {
		v.Ended.list.Set(v.Ended.count-uint64(len(ended)-i), e)
		if e.ID == "" {
			continue // pruned
		}
		v.ids.Set(e.ID, e.Seq)
		if e.Key != "" {
			v.keys.Set(taskKey(e.Project, e.Key), e.ID)
		}
	}
	for w := range v.Workers() {
		v.Load.update(w)
	}
	return c, nil
}

// restore puts one record back, with all the indexes that follow from it.
func (v *View) restore(r record) {
	switch {
	case r.Worker != nil:
		v.workers.Set(r.Worker.ID, r.Worker)
		if r.Tempo > 0 {
			v.Outcomes.tempo.Set(r.Worker.ID, r.Tempo)
		}
		if len(r.Recent) > 0 {
			v.Outcomes.recent.Set(r.Worker.ID, r.Recent)
		}
	case r.Member != nil:
		v.members.Set(r.Member.Node, r.Member)
	case r.Invite != nil:
		v.Access.invites.Set(r.Invite.ID, r.Invite)
	case r.Key != nil:
		v.Access.keys.Set(r.Key.ID, r.Key)
	case r.Secret != nil:
		v.Secrets.byName.Set(r.Secret.Name, r.Secret)
	case r.TokenKey != nil:
		v.Access.tokenKeys.Set(r.TokenKey.ID, r.TokenKey)
	case r.Share != nil:
		v.Shares.agreed.Set(r.Share.Project, r.Share)
	case r.Use != nil:
		v.Shares.used.Set(*r.Use)
	case r.Resource != nil:
		v.Load.Resources.there.Set(r.Resource.Name, r.Resource.Count)
	case r.Schedule != nil:
		v.Coming.Schedules.byName.Set(scheduleKey(r.Schedule.Project, r.Schedule.Name), r.Schedule)
	case r.Sweep != nil:
		v.Coming.Sweeps.restore(r.Sweep)
	case r.Program != nil:
		v.Outcomes.programs.Set(r.Program.Name, r.Program)
	case r.Webhook != nil:
		v.Webhooks.add(r.Webhook)
	case r.Message != nil:
		v.Webhooks.restore(&r.Message.WebhookMessage, r.Message.Dead)
	case r.Part != nil:
		v.Coming.Batches.parts.Set(r.Part.key(), r.Part)
	case r.Task != nil:
		t := r.Task
		v.tasks.Set(t.Seq, t)
		v.ids.Set(t.ID, t.Seq)
		if k := idempotencyKey(t); k != "" {
			v.keys.Set(taskKey(t.Project, k), t.ID)
		}
		if t.Phase.Final() {
			v.Ended.keptSize += weight(t)
			return
		}
		v.counts[t.Phase]++
		v.Live.share(t)
		v.indexTask(t, 1)
	}
}
