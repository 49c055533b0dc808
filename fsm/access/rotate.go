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
	case old.Parent != "":
		return p, fixed(old, "secret")
	case old.SignIn:
		return p, signInKeyFixed(old, "given a secret")
	case old.Status(now) == Revoked:
		return p, revoked(old)
	case old.Status(now) == Expired:
		return p, conflict("key %q has expired, and its new secret would be no good; change expires_at first", old.ID)
	case taken:
		return p, conflict("the secret is taken; send the request again to get another")
	}
	k := *old
	k.Secrets, k.Old = []Secret{{Digest: c.Digest}}, slices.Clone(old.Old)
	end := now + c.OverlapMS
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
