package access

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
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

func (c RotateKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.find(c.Account, c.ID)
	if err != nil {
		return p, err
	}
	now := v.Now()
	var f schema.Faults
	if c.OverlapMS < 0 || c.OverlapMS > MaxOverlap.Milliseconds() {
		f.Add("overlap_ms", "The overlap must be from 0 to %[3]d days. This is how long the old secret keeps working.", c.OverlapMS, MaxOverlap.Milliseconds(), int(MaxOverlap.Hours()/24))
	}
	if err := f.Err(); err != nil {
		return p, err
	}
	switch _, taken := s.ByDigest(c.Digest); {
	case c.AsLead && !old.LeadsRotate:
		return p, forbidden(notDelegated)
	case old.Parent != "":
		return p, fixed(old, "secret")
	case old.SignIn:
		return p, signInKeyFixed(old, "given a secret")
	case old.Status(now) == Revoked:
		return p, revoked(old)
	case orForever(old.lastExpiry()) <= now:
		return p, conflict("The key %s has expired, so a new secret would not work. Change its expiry date first.", message.Entity(old.ID))
	case taken:
		return p, conflict("The key was not rotated, because the secret generated for it is already in use. Retry to generate a different secret.")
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
		return p, conflict("The key %[2]s would have %[1]d valid secrets, and the limit is %[3]d. Rotate it without an overlap, or wait until an old secret expires.", len(k.Secrets), message.Entity(k.ID), MaxSecrets)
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

const notDelegated = "Rotating this key reveals its new secret, so you need the permission to change keys. " +
	"Ask an admin to rotate it. If it is a shared key, an admin can also let team leads rotate it."

// checkDelegation refuses to let leads have the secret of a key that is not shared.
func (k *Key) checkDelegation(f *schema.Faults) {
	isShared := k.Member == "" && k.Parent == ""
	if k.LeadsRotate && !isShared {
		f.Add("leads_may_rotate", "You cannot let team leads rotate this key, because it is a personal key or a child key. Turn off rotation by team leads.")
	}
}

// NoteOldSecret records that a replaced secret of a key has just been used.
type NoteOldSecret struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (NoteOldSecret) kind() kind { return kindNoteOldSecret }

func (c NoteOldSecret) plan(s *State, v fsm.ModuleView) (p fsm.Plan, _ *schema.Error) {
	if old := s.Key(c.Account, c.ID); old != nil {
		k := *old
		k.OldUsedAt = v.Now()
		p.Do = func(t *fsm.Txn) { s.writeQuietly(t, &k) }
	}
	return p, nil
}
