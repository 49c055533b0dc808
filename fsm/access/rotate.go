package access

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// Limits of rotations.
const (
	MaxOld     = 100                 // secrets of one key that are known although they are no longer good
	MaxOverlap = 90 * 24 * time.Hour // how long a replaced secret may stay good
	MaxSecrets = 8                   // secrets of one key that are good at once
)

// RotateKey gives a key a new secret. The earlier ones stay good during the overlap, but never
// longer than the key. Its child keys are revoked at once.
type RotateKey struct {
	Account   string   `msgpack:"a"`
	ID        string   `msgpack:"i"`
	Digest    [32]byte `msgpack:"d"`
	Hint      string   `msgpack:"h"`
	OverlapMS int64    `msgpack:"o,omitempty"`
	AsLead    bool     `msgpack:"l,omitempty"` // by a lead, who may not write keys
}

func (RotateKey) kind() kind { return kindRotateKey }

func (c RotateKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *fsm.Error) {
	old, err := s.find(c.Account, c.ID)
	if err != nil {
		return p, err
	}
	now := v.Now()
	var f fsm.Faults
	if c.OverlapMS < 0 || c.OverlapMS > MaxOverlap.Milliseconds() {
		f.Add("overlap_ms", "is %d; use 0 to %d, which is %d days", c.OverlapMS, MaxOverlap.Milliseconds(), int(MaxOverlap.Hours()/24))
	}
	if err := f.Err(); err != nil {
		return p, err
	}
	switch _, taken := s.ByDigest(c.Digest); {
	case c.AsLead && !old.LeadsRotate:
		return p, &fsm.Error{Code: fsm.CodeForbid, Message: notDelegated}
	case old.Parent != "":
		return p, fixed(old, "secret")
	case old.SignIn:
		return p, signInKeyFixed(old, "given a secret")
	case old.Status(now) == Revoked:
		return p, revoked(old)
	case orForever(old.lastExpiry()) <= now:
		return p, conflict("key %q has expired, and its new secret would be no good; change expires_at first", old.ID)
	case taken:
		return p, conflict("the secret is taken; send the request again to get another")
	}
	k := *old
	k.Secrets, k.Old = []Secret{{Digest: c.Digest}}, slices.Clone(old.Old)
	end := now + c.OverlapMS
	if old.Renews { // the key's new expiry is not for them
		end = min(end, old.ExpiresAt)
	}
	for _, before := range old.Secrets {
		if before.Until == 0 || before.Until > end {
			before.Until = end
		}
		if before.Until > now {
			k.Secrets = append(k.Secrets, before)
		} else {
			k.Old = slices.Insert(k.Old, len(old.Old), before.Digest) // those that follow are older
		}
	}
	if len(k.Secrets) > MaxSecrets {
		return p, conflict("%d secrets of key %q would be good at once, and at most %d can be; rotate with overlap_ms 0, or wait until an overlap is over", len(k.Secrets), k.ID, MaxSecrets)
	}
	forgotten := k.Old[:max(0, len(k.Old)-MaxOld)]
	k.Old = k.Old[len(forgotten):]
	k.Hint, k.RotatedAt, k.UpdatedAt = c.Hint, now, now
	k.OldUsedAt = 0
	k.beginLife(s.maxLife(v, old, nil))
	p.Do = func(t *fsm.Txn) {
		s.store(t, &k, "key.rotate")
		s.storeSecret(t, &k, c.Digest)
		s.revokeChildren(t, &k, now)
		for _, digest := range forgotten {
			s.forgetSecret(t, digest)
		}
	}
	return p, nil
}

const notDelegated = "rotating this key needs key:write, because it reveals the new secret; " +
	"an admin can delegate that for a shared key with bursar key set --leads-may-rotate"

// checkDelegation refuses to let leads have the secret of a key that is not shared.
func (k *Key) checkDelegation(f *fsm.Faults) {
	isShared := k.Member == "" && k.Parent == ""
	if k.LeadsRotate && !isShared {
		f.Add("leads_may_rotate", "is for shared keys, and this is a member's own or a child key; leave it out")
	}
}

// NoteOldSecret records that a replaced secret of a key has just been used.
type NoteOldSecret struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (NoteOldSecret) kind() kind { return kindNoteOldSecret }

func (c NoteOldSecret) plan(s *State, v fsm.ModuleView) (p fsm.Plan, _ *fsm.Error) {
	if old := s.Key(c.Account, c.ID); old != nil {
		k := *old
		k.OldUsedAt = v.Now()
		p.Do = func(t *fsm.Txn) { s.writeQuietly(t, &k) }
	}
	return p, nil
}
