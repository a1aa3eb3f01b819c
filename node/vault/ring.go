package vault

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/node/rpc"
	"github.com/labmesh/labmesh/security"
	"github.com/labmesh/labmesh/state"
)

// loadRing reads the seal keys in the data dir; none are there at first.
func loadRing(d *datadir.Dir) (security.Ring, error) {
	data, err := os.ReadFile(d.File(datadir.SealFile))
	if errors.Is(err, fs.ErrNotExist) {
		return security.Ring{}, nil
	}
	if err != nil {
		return security.Ring{}, fmt.Errorf("read seal keys: %w", err)
	}
	ring, err := security.ParseRing(data)
	if err != nil {
		return security.Ring{}, fmt.Errorf("%s: %w", d.File(datadir.SealFile), err)
	}
	return ring, nil
}

// SaveRing writes seal keys into a data dir.
func SaveRing(d *datadir.Dir, r security.Ring) error {
	data, err := r.Encode()
	if err != nil {
		return err
	}
	return d.Write(datadir.SealFile, data)
}

// change puts another ring in place of this one, on disk first.
func (v *Vault) change(to func(security.Ring) security.Ring) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	ring := to(*v.ring.Load())
	if slices.Equal(ring.IDs(), v.ring.Load().IDs()) {
		return nil
	}
	if err := SaveRing(v.cfg.Dir, ring); err != nil {
		return err
	}
	v.ring.Store(&ring)
	close(v.changed.Swap(&chanOnce{make(chan struct{})}).c)
	return nil
}

func (v *Vault) keep(k security.SealKey) error {
	return v.change(func(r security.Ring) security.Ring { return r.With(k) })
}

// Run fetches keys that are missing and forgets those that nothing needs, until ctx ends.
func (v *Vault) Run(ctx context.Context) error {
	for sleep.Until(ctx, v.lacking, labmesh.InStep(time.Now(), sealEvery)) {
		if missing := v.look(time.Now()); len(missing) > 0 {
			v.fetch(ctx, missing)
		}
	}
	return nil
}

// look notes which keys are needed now, and returns those that are not here.
func (v *Vault) look(now time.Time) []string {
	view := v.cfg.Replica.View()
	if view.Secrets.SealKey() == "" {
		return nil
	}
	missing, past := turnover(neededKeys(view), *v.ring.Load(), v.needed, now)
	for _, id := range past {
		if err := v.change(func(r security.Ring) security.Ring { return r.Without(id) }); err != nil {
			v.cfg.Logger.Warn("a seal key that nothing needs is still on disk", "key", id, "err", err)
		}
	}
	return missing[:min(len(missing), sealWantMax)]
}

// turnover says which of the needed keys a ring lacks, and which of its keys nothing has
// needed for long. It notes in seen when each was last needed.
func turnover(needed map[string]bool, ring security.Ring, seen map[string]time.Time, now time.Time) (missing, past []string) {
	for id := range needed {
		seen[id] = now
		if _, ok := ring.Key(id); !ok {
			missing = append(missing, id)
		}
	}
	for _, id := range ring.IDs() {
		if _, ok := seen[id]; !ok {
			seen[id] = now // it may be about to be needed
		}
	}
	for id, at := range seen {
		if now.Sub(at) > sealKeep {
			delete(seen, id)
			past = append(past, id)
		}
	}
	slices.Sort(missing)
	return missing, past
}

// neededKeys names the keys by which anything in the view is sealed, and will be.
func neededKeys(view state.View) map[string]bool {
	ids := map[string]bool{view.Secrets.SealKey(): true}
	for s := range view.Secrets.All() {
		if s.Sealed != nil {
			ids[s.Sealed.Key] = true
		}
	}
	for box := range view.Webhooks.All() {
		ids[box.Target.Key] = true
	}
	for k := range view.Access.TokenKeys() {
		ids[k.Secret.Key] = true
	}
	for k := range view.Access.Keys() {
		if k.Signing != nil {
			ids[k.Signing.Key] = true
		}
	}
	return ids
}

// Encode is all seal keys, for a backup. It is refused while one is missing by which anything is sealed.
func (v *Vault) Encode() ([]byte, error) {
	if missing := v.missing(); len(missing) > 0 {
		return nil, labmesh.Refuse(labmesh.Unavailable, "back up: this node lacks seal keys %v, without which the backup's secrets could not be opened: try again, or ask another node", missing)
	}
	return v.ring.Load().Encode()
}

// missing names the keys that this node needs and does not have.
func (v *Vault) missing() (ids []string) {
	view := v.cfg.Replica.View()
	if view.Secrets.SealKey() == "" {
		return nil
	}
	for id := range neededKeys(view) {
		if _, ok := v.ring.Load().Key(id); !ok {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// sealRequest is what replicas want of each other.
type sealRequest struct {
	Want   []string          `json:"want,omitempty"` // keys, by their ids
	Keep   *security.SealKey `json:"keep,omitempty"` // to be kept; only the leader's word counts
	Rotate bool              `json:"rotate,omitempty"`
	By     string            `json:"by,omitempty"` // who wants that
}

type sealReply struct {
	Keys    []security.SealKey `json:"keys,omitempty"`
	ID      string             `json:"id,omitempty"` // of the key that is the newest now
	Refused *labmesh.Error     `json:"refused,omitempty"`
}

// Serve answers the other replicas.
func (v *Vault) Serve(ctx context.Context) error {
	return rpc.Serve(ctx, v.cfg.Streams, func(ctx context.Context, conn net.Conn, req sealRequest) error {
		reply := v.answer(ctx, labmesh.NodeID(conn.RemoteAddr().String()), req)
		return rpc.Answer(conn, reply)
	})
}

func (v *Vault) answer(ctx context.Context, from labmesh.NodeID, req sealRequest) (r sealReply) {
	var err error
	switch {
	case req.Rotate:
		r.ID, err = v.rotate(ctx, req.By)
	case req.Keep != nil:
		if leader, _ := v.cfg.Replica.Leader(); leader != from {
			err = labmesh.Refuse(labmesh.Denied, "only the leader makes seal keys")
			break
		}
		err = v.keep(*req.Keep)
	case len(req.Want) > sealWantMax:
		err = labmesh.Refuse(labmesh.TooLarge, "more than %d keys at once", sealWantMax)
	default:
		for _, id := range req.Want {
			if k, ok := v.ring.Load().Key(id); ok {
				r.Keys = append(r.Keys, k)
			}
		}
	}
	if err != nil {
		r.Refused = rpc.Refusal(err)
	}
	return r
}

// ask asks one replica.
func (v *Vault) ask(ctx context.Context, node labmesh.NodeID, req sealRequest, patience time.Duration) (sealReply, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	body, reply, err := rpc.Ask[sealReply](ctx, v.cfg.Streams, node, req)
	if err != nil {
		return reply, err
	}
	_ = body.Close() // all has been said
	if reply.Refused != nil {
		return reply, reply.Refused
	}
	return reply, nil
}

// fetch asks the other replicas for keys until one has them.
func (v *Vault) fetch(ctx context.Context, ids []string) {
	for _, node := range v.cfg.Peers() {
		reply, err := v.ask(ctx, node, sealRequest{Want: ids}, sealAskWait)
		if err != nil {
			v.cfg.Logger.DebugContext(ctx, "seal keys not fetched", "from", node, "err", err)
			continue
		}
		for _, k := range reply.Keys { // named by their hashes: none can be passed off as another
			if !slices.Contains(ids, k.ID()) {
				continue
			}
			if err := v.keep(k); err != nil {
				v.cfg.Logger.WarnContext(ctx, "a seal key was not kept", "key", k.ID(), "err", err)
				return
			}
			ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == k.ID() })
		}
		if len(ids) == 0 {
			return
		}
	}
}
