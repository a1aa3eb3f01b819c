package vault

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/security"
	"github.com/labmesh/labmesh/state"
)

// Lead is what the leader does: it sees to it that there is a seal key, and that
// all that is secret is sealed by the newest.
func (v *Vault) Lead(ctx context.Context) error {
	for {
		changed := v.cfg.Replica.Changed()
		view := v.cfg.Replica.View()
		ready := view.Mesh() != "" && view.Level() >= sealLevel
		var err error
		switch {
		case ready && view.Secrets.SealKey() == "":
			_, err = v.found(ctx)
		case ready:
			err = v.sealAnew(ctx, view)
		}
		if err != nil && ctx.Err() == nil {
			v.cfg.Logger.WarnContext(ctx, "secrets are not sealed by the newest key yet", "err", err)
		}
		if ready {
			changed = nil // the clock does
		}
		if !sleep.Until(ctx, changed, labmesh.InStep(time.Now(), sealEvery)) {
			return nil
		}
	}
}

// found makes the first seal key of the mesh, or takes the one that a leader
// before made and had no time to name.
func (v *Vault) found(ctx context.Context) (string, error) {
	ring := v.ring.Load()
	if ids := ring.IDs(); len(ids) > 0 {
		k, _ := ring.Key(ids[0])
		return ids[0], v.establish(ctx, k, "")
	}
	return v.rotate(ctx, "")
}

// rotate makes a new seal key on the leader. All is sealed by it soon after.
func (v *Vault) rotate(ctx context.Context, by string) (string, error) {
	if leader, _ := v.cfg.Replica.Leader(); leader != v.cfg.Self {
		return "", labmesh.Refuse(labmesh.Unavailable, "this node does not lead: try again")
	}
	if level := v.cfg.Replica.View().Level(); level < sealLevel {
		return "", labmesh.Refuse(labmesh.Conflict, "the mesh is at feature level %d and seals secrets from level %d on: upgrade its other nodes first", level, sealLevel)
	}
	k, err := security.MintSealKey(rand.Reader)
	if err != nil {
		return "", err
	}
	return k.ID(), v.establish(ctx, k, by)
}

// establish gives a key to the other replicas and, once a majority of the voters
// has it on disk, names it in the log: what it seals is lost no sooner than the log is.
func (v *Vault) establish(ctx context.Context, k security.SealKey, by string) error {
	if err := v.keep(k); err != nil {
		return err
	}
	voters := v.cfg.Replica.Status().Voters
	var have atomic.Int32
	var telling sync.WaitGroup
	for _, node := range v.cfg.Peers() {
		telling.Go(func() {
			if _, err := v.ask(ctx, node, sealRequest{Keep: &k}, sealAskWait); err != nil {
				v.cfg.Logger.DebugContext(ctx, "a replica did not take the seal key; it fetches it later", "node", node, "err", err)
			} else if slices.Contains(voters, node) {
				have.Add(1)
			}
		})
	}
	telling.Wait()
	if got := int(have.Load()) + 1; 2*got <= len(voters) {
		return labmesh.Refuse(labmesh.Unavailable, "only %d of %d voters took the new seal key: try again when more can be reached", got, len(voters))
	}
	rc, err := v.cfg.Replica.ProposeHere(ctx, labmesh.PutSealKey{ID: k.ID(), By: by})
	if err != nil {
		return err
	}
	return v.cfg.Replica.Await(ctx, rc.Index)
}

// sealAnew proposes what is not sealed by the newest key, sealed by it.
func (v *Vault) sealAnew(ctx context.Context, view state.View) error {
	var cmds []labmesh.Command
	var errs []error
	again := func(s labmesh.Sealed, put func(labmesh.Sealed)) {
		if s.Key == view.Secrets.SealKey() || len(cmds) >= sealBatchMax {
			return
		}
		plain, err := v.Open(s)
		if err == nil {
			s, err = v.Seal(plain)
		}
		if err != nil {
			errs = append(errs, err)
			return
		}
		put(s)
	}
	for s := range view.Secrets.All() {
		put := func(sealed labmesh.Sealed) {
			cmds = append(cmds, labmesh.PutSecret{Secret: labmesh.Secret{Name: s.Name, By: s.By, Put: s.Put, Projects: s.Projects, Sealed: &sealed}})
		}
		if s.Sealed != nil {
			again(*s.Sealed, put)
		} else if sealed, err := v.Seal([]byte(s.Value)); err != nil {
			errs = append(errs, err)
		} else if len(cmds) < sealBatchMax {
			put(sealed)
		}
	}
	for k := range view.Access.TokenKeys() {
		again(k.Secret, func(s labmesh.Sealed) {
			fresh := *k
			fresh.Secret = s
			cmds = append(cmds, labmesh.PutTokenKey{Key: fresh})
		})
	}
	for k := range view.Access.Keys() {
		if k.Signing != nil {
			again(*k.Signing, func(s labmesh.Sealed) {
				fresh := *k
				fresh.Signing = &s
				cmds = append(cmds, labmesh.PutKey{Key: fresh})
			})
		}
	}
	for box := range view.Webhooks.All() {
		again(box.Target, func(s labmesh.Sealed) {
			fresh := box.Webhook
			fresh.Target, fresh.Revision = s, fresh.Revision+1
			cmds = append(cmds, labmesh.PutWebhook{Webhook: fresh})
		})
	}
	if len(cmds) > 0 {
		if _, err := v.cfg.Replica.ProposeHere(ctx, cmds...); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// rotateWait bounds a rotation that another node was asked for.
const rotateWait = 15 * time.Second

// Rotate has the leader make a new seal key, by which all secrets are sealed soon after. It returns the key's id.
func (v *Vault) Rotate(ctx context.Context, by string) (string, error) {
	leader, _ := v.cfg.Replica.Leader()
	switch leader {
	case "":
		return "", labmesh.Refuse(labmesh.Unavailable, "rotate the seal key: the mesh has no leader just now")
	case v.cfg.Self:
		return v.rotate(ctx, by)
	}
	reply, err := v.ask(ctx, leader, sealRequest{Rotate: true, By: by}, rotateWait)
	return reply.ID, err
}
