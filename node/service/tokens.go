package service

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/security"
	"github.com/labmesh/labmesh/state"
)

const (
	tokenKeysEvery = time.Minute     // a leader looks this often whether a key for tokens is due
	tokenKeysSoon  = time.Second     // and at least this often while it cannot make one
	signerWait     = 3 * time.Second // a request for a token waits this long for the first key of a new mesh
	signerEvery    = 50 * time.Millisecond
)

// openedMax bounds the token keys that are remembered opened; there are two or three.
const openedMax = 16

// openedKeys are the secrets of token keys that were opened here.
type openedKeys struct {
	mu   sync.Mutex
	byID map[string][]byte
}

// secret is the secret of a token key.
func (o *openedKeys) secret(k *labmesh.TokenKey, sealer security.Sealer) ([]byte, error) {
	o.mu.Lock()
	secret, ok := o.byID[k.ID]
	o.mu.Unlock()
	if ok {
		return secret, nil
	}
	secret, err := sealer.Open(k.Secret)
	if err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byID == nil || len(o.byID) >= openedMax {
		o.byID = map[string][]byte{}
	}
	o.byID[k.ID] = secret
	return secret, nil
}

// bearer is who bears a token. It is good as long as the key that it was made with is.
func (s *Keys) bearer(token string, now time.Time) (httpapi.Caller, error) {
	view := s.log.View()
	t, err := security.ReadToken(token, s.mesh, now, func(kid string) ([]byte, error) {
		k, ok := view.Access.TokenKey(kid)
		if !ok || !now.Before(k.Until) {
			return nil, labmesh.Refuse(labmesh.Denied, "")
		}
		return s.opened.secret(k, s.vault)
	})
	if err != nil {
		return httpapi.Caller{}, err
	}
	k, ok := view.Access.Key(t.Key)
	if !ok {
		return httpapi.Caller{}, labmesh.Refuse(labmesh.Denied, "the key %s that the token was made with is gone", t.Key)
	}
	c, err := s.CallerOf(k, now)
	if !c.Bound {
		c.Worker = t.Worker
	}
	c.Role, c.Token, c.Session = t.Role, true, t.Subject == security.SessionSubject
	return c, err
}

// MintToken makes a token that stands for the key of the caller, or for a worker.
func (s *Keys) MintToken(ctx context.Context, by httpapi.Caller, worker labmesh.WorkerID) (api.TokenReply, error) {
	t := security.Token{Subject: by.ID, Role: by.Role}
	if worker != "" {
		t.Subject, t.Worker, t.Role = string(worker), worker, labmesh.RoleWorker
	}
	return s.mint(ctx, by, t, security.TokenTTL)
}

// MintSession makes a token by which a browser stands for the key of the caller.
func (s *Keys) MintSession(ctx context.Context, by httpapi.Caller) (api.TokenReply, error) {
	return s.mint(ctx, by, security.Token{Subject: security.SessionSubject, Role: by.Role}, security.SessionTTL)
}

// signer is the key that signs tokens now, with its secret. Unavailable says that there is none yet.
func (s *Keys) signer() (*labmesh.TokenKey, []byte, error) {
	view := s.log.View()
	if need := labmesh.LevelOf(labmesh.PutTokenKey{}); view.Level() < need {
		return nil, nil, labmesh.Refuse(labmesh.Unavailable, "the mesh makes no tokens before all of its nodes know feature level %d: upgrade them; API keys do", need)
	}
	signer, ok := security.SigningKey(tokenKeys(view), time.Now())
	if !ok {
		return nil, nil, labmesh.Refuse(labmesh.Unavailable, "the mesh has no key for tokens yet: try again in a moment")
	}
	secret, err := s.opened.secret(signer, s.vault)
	return signer, secret, err
}

// awaitSigner waits a little for [Keys.signer]: a node answers before its new mesh has a key, and a login link is good only once.
func (s *Keys) awaitSigner(ctx context.Context) (*labmesh.TokenKey, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, signerWait)
	defer cancel()
	for {
		signer, secret, err := s.signer()
		if labmesh.ReasonOf(err) != labmesh.Unavailable || !sleep.For(ctx, signerEvery) {
			return signer, secret, err
		}
	}
}

// mint signs a token that was made with the key of the caller.
func (s *Keys) mint(ctx context.Context, by httpapi.Caller, t security.Token, ttl time.Duration) (api.TokenReply, error) {
	signer, secret, err := s.awaitSigner(ctx)
	if err != nil {
		return api.TokenReply{}, err
	}
	key, ok := s.log.View().Access.Key(by.ID)
	if !ok {
		return api.TokenReply{}, labmesh.Refuse(labmesh.Denied, "there is no key %s", by.ID)
	}
	now := time.Now()
	t.Key, t.Project, t.Issued, t.Expires = by.ID, by.Project, now, now.Add(ttl)
	if signer.Until.Before(t.Expires) {
		t.Expires = signer.Until
	}
	if !key.Expires.IsZero() && key.Expires.Before(t.Expires) {
		t.Expires = key.Expires
	}
	text, err := security.SignToken(t, s.mesh, signer.ID, secret)
	if err != nil {
		return api.TokenReply{}, err
	}
	return api.TokenReply{Token: text, Role: t.Role, Worker: t.Worker, Expires: api.Time{Time: t.Expires.Truncate(time.Second)}}, nil
}

func tokenKeys(view state.View) []*labmesh.TokenKey { return slices.Collect(view.Access.TokenKeys()) }

// KeepTokenKeys sees to it, on the leader, that there is always a key by which tokens are signed.
func (s *Keys) KeepTokenKeys(ctx context.Context) error {
	for {
		changed, wait := s.log.Changed(), tokenKeysSoon // a change may be the feature level or the seal key that it lacks
		switch err := s.tendTokenKeys(ctx); {
		case err == nil:
			changed, wait = nil, tokenKeysEvery
		case ctx.Err() == nil && labmesh.ReasonOf(err) != labmesh.Unavailable:
			return err
		}
		if !sleep.Until(ctx, changed, wait) {
			return nil
		}
	}
}

// tendTokenKeys makes a key for tokens if one is due. Unavailable says that it cannot be made yet.
func (s *Keys) tendTokenKeys(ctx context.Context) error {
	view, now := s.log.View(), time.Now()
	if view.Level() < labmesh.LevelOf(labmesh.PutTokenKey{}) {
		return labmesh.Refuse(labmesh.Unavailable, "not every node knows tokens yet")
	}
	from, due := security.NextTokenKey(tokenKeys(view), now)
	if !due {
		return nil
	}
	id, secret, err := security.MintTokenKey(rand.Reader)
	if err != nil {
		return err
	}
	sealed, err := s.vault.Seal(secret)
	if err != nil {
		return err
	}
	rc, err := s.log.ProposeHere(ctx, labmesh.PutTokenKey{Key: labmesh.TokenKey{ID: id, Secret: sealed, From: from, Until: from.Add(security.TokenKeyTTL)}})
	if err != nil {
		return err
	}
	if refused := rc.Answers[0].Refused; refused != nil {
		return refused
	}
	return nil
}
