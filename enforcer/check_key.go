package enforcer

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// keyRef leads from the digest of a secret to its key. That never changes, so it is kept for ever.
// Whether the secret is still valid is decided at the level of the key's entity, which is compiled
// again after each change of the key.
type keyRef struct{ account, id []byte }

// maxLoginTokens bounds the access tokens of logins that are kept, since each login gets a new one every hour.
// Beyond it, a new catalog begins.
const maxLoginTokens = 1 << 18

// identify finds the key whose secret a call presents, and takes the account from it. It returns
// false if this caller has no such key. It looks up nothing for a text that cannot be a secret, and
// takes no lock for a secret that it has seen before.
func (e *Enforcer) identify(cat *catalog, c *Call) bool {
	if c.key = c.TokenKey; c.key != nil {
		return true
	}
	var ok bool
	if c.digest, ok = access.KeyDigest(c.Key); !ok {
		return false
	}
	ref := e.keyOf(cat, &c.digest)
	if ref == nil || c.Within != "" && c.Within != string(ref.account) || len(c.Account) > 0 && string(c.Account) != string(ref.account) {
		return false
	}
	c.Account, c.key = ref.account, ref.id
	return true
}

// keyOf returns the key that a secret belongs to, or belonged to, or nil.
func (e *Enforcer) keyOf(cat *catalog, digest *[32]byte) *keyRef {
	if ref := lookUp(cat.keys, digest[:]); ref != nil {
		return ref
	}
	var id schema.EntityID
	var k *access.Key
	var ok bool
	e.m.View(func(v *fsm.View) {
		id, ok = access.Of(v).ByDigest(*digest)
		k = access.Of(v).Key(id.Account, id.ID)
	})
	if !ok {
		return nil
	}
	if k != nil && k.Login != "" && cat.loginTokens.Add(1) > maxLoginTokens {
		e.catalog.Store(newCatalog())
	}
	return lookUpOrAdd(cat.keys, string(digest[:]), func(ref *keyRef) { ref.account, ref.id = []byte(id.Account), []byte(id.ID) })
}

// hasKey reports whether an account has a key of that id, or had such a child key.
func (e *Enforcer) hasKey(account, id string) (ok bool, err error) {
	e.m.View(func(v *fsm.View) { ok = access.Of(v).Key(account, id) != nil })
	if ok {
		return true, nil
	}
	above, err := access.GoneAbove(e.m, account, id)
	if err != nil {
		return false, fmt.Errorf("%w: read a removed key: %w", ErrUnavailable, err)
	}
	return len(above) > 0, nil
}

// keyOfEvent is keyOf, and also knows child keys that have been removed.
func (e *Enforcer) keyOfEvent(cat *catalog, digest *[32]byte) (*keyRef, error) {
	if ref := e.keyOf(cat, digest); ref != nil {
		return ref, nil
	}
	switch id, ok, err := access.GoneByDigest(e.m, *digest); {
	case err != nil:
		return nil, fmt.Errorf("%w: read a removed key: %w", ErrUnavailable, err)
	case ok:
		return &keyRef{account: []byte(id.Account), id: []byte(id.ID)}, nil
	}
	return nil, nil
}

// keyCodes are the refusals of a key that is not active.
var keyCodes = map[access.Status]Code{access.Revoked: CodeKeyRevoked, access.Expired: CodeKeyExpired, access.Disabled: CodeKeyDisabled}

// IdentifyEvents replaces the secrets that events were sent with by the ids of their keys, so the
// secrets go no further. An event is accepted whatever has become of the key since, because the
// call was made.
func (e *Enforcer) IdentifyEvents(items []IngestItem, within string) error {
	cat := e.catalog.Load()
	for i := range items {
		it := &items[i]
		if it.Code != "" || !it.Keyed && it.Event.Key == "" {
			continue
		}
		if !it.Keyed {
			if ok, err := e.hasKey(it.Event.Account, it.Event.Key); err != nil {
				return err
			} else if !ok {
				if stale := e.Ready(); stale != nil { // this node may not have heard of the key yet
					return stale
				}
				if d := e.tombstone(it.Event.Account); d != nil { // a gateway reports a call that was under way
					it.Reject(RejectNoAccount, "%s", d.DeletedMessage())
				}
				it.Reject(RejectKeyUnknown, "The event's key is unknown. Send a key of this account, or its ID.")
			}
			continue
		}
		ref, err := e.keyOfEvent(cat, &it.Digest)
		if err != nil {
			return err
		}
		if ref == nil {
			if stale := e.Ready(); stale != nil { // this node may not have heard of the key yet
				return stale
			}
		}
		if ref == nil || within != "" && within != string(ref.account) || it.Event.Account != "" && it.Event.Account != string(ref.account) {
			it.Reject(RejectKeyUnknown, "The event's key is unknown. Send a key of this account, or its ID.")
			continue
		}
		it.Event.Account, it.Event.Key = string(ref.account), string(ref.id)
		it.Event.Hash = it.Hash()
	}
	return nil
}

// A node reports the use of a key's replaced secrets once in oldSecretEvery. One that finds no place in the queue, or
// no leader, is reported with the next.
const (
	oldSecretEvery      = time.Minute
	maxOldSecretsQueued = 256
)

// noteOldSecret notes whether a call shows a replaced secret during its overlap. It neither waits nor allocates.
func (e *Enforcer) noteOldSecret(c *Call, g *guard) {
	if g.key.RotatedAt == 0 || c.TokenKey != nil || c.digest == g.key.Secrets[0].Digest {
		return
	}
	now, noted := e.now(), g.oldUseNotedAt.Load()
	isNews := now-noted >= oldSecretEvery.Milliseconds() && g.key.Opens(&c.digest, now) == access.Active
	if !isNews || !g.oldUseNotedAt.CompareAndSwap(noted, now) {
		return
	}
	select {
	case e.oldSecrets <- g:
	default:
		g.oldUseNotedAt.Store(0)
	}
}

// reportOldSecrets runs until ctx ends.
func (e *Enforcer) reportOldSecrets(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-e.oldSecrets:
			note := access.NoteOldSecret{Account: g.key.Account, ID: g.key.ID}
			if e.Propose(ctx, access.Body(note)) != nil {
				g.oldUseNotedAt.Store(0)
			}
		}
	}
}
