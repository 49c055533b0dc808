package access

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// A member's own key spends only where the member holds a role. Child keys and logins stop with the key above them.
//
// Invariant: an own key has an OwnerRole exactly if people.State.MaySpendAt is false at its
// entity. The entry that changes a member's roles, a custom role or the key's place also changes the key, so a check
// only reads the key.

// OwnerRole says why a member's own key has no role behind it. It is empty while the key has one.
type OwnerRole string

// The ways in which a key can lack a role. Both end when a role allows the key.
const (
	RoleLost   OwnerRole = "lost"   // the key is refused
	RoleExempt OwnerRole = "exempt" // the key works, because a trust has placed it there; see also replay.OldKeysAreExempt
)

// JudgeOwnKeys implements fsm.OwnKeyStopper.
func (s *State) JudgeOwnKeys(t *fsm.Txn, account, member string) {
	for k := range s.Owned(account, member) {
		s.JudgeKey(t, account, k.ID)
	}
}

// JudgeKey implements fsm.OwnKeyStopper.
func (s *State) JudgeKey(t *fsm.Txn, account, id string) {
	v, k := t.View(), s.Key(account, id)
	if k == nil || v.Old(replay.KeysOutliveRoles) {
		return
	}
	switch lacksRole := LacksRole(v, k); {
	case !lacksRole && k.OwnerRole != "":
		s.setOwnerRole(t, k, "")
	case lacksRole && k.OwnerRole == "":
		s.setOwnerRole(t, k, RoleLost)
	}
	s.judgeSuspension(t, s.Key(account, id))
}

// LacksRole reports whether a key is a member's own, at a place where none of that member's roles allows one.
func LacksRole(v fsm.ModuleView, k *Key) bool {
	owner := people.Of(v).Member(k.Account, k.Member)
	isOwnKey := owner != nil && k.Parent == "" && k.RevokedAt == 0
	return isOwnKey && !people.Of(v).MaySpendAt(v, owner, k.Entity)
}

func (s *State) setOwnerRole(t *fsm.Txn, k *Key, role OwnerRole) {
	next := *k
	next.OwnerRole = role
	next.UpdatedAt = t.View().Now()
	s.write(t, &next)
}

// firstOwnerRole returns the OwnerRole of a key that is being made.
func firstOwnerRole(v fsm.ModuleView, k *Key) OwnerRole {
	switch {
	case v.Old(replay.KeysOutliveRoles) || !LacksRole(v, k):
		return ""
	case k.ByTrust:
		return RoleExempt
	}
	return RoleLost
}

// exemptKeysWithoutRole marks the keys that have no role behind them when the cluster reaches version 12.
// A key that has stopped with its owner waits for a role. See replay.OldKeysAreExempt.
func (s *State) exemptKeysWithoutRole(t *fsm.Txn, v fsm.ModuleView) {
	for _, owner := range s.owners() {
		for k := range s.Owned(owner.Account, owner.ID) {
			if !LacksRole(v, k) {
				continue
			}
			next := *k
			next.OwnerRole = RoleExempt
			if k.Stopped() {
				next.OwnerRole = RoleLost
			}
			s.write(t, &next)
		}
	}
}

// worksWithoutRole reports whether a key works although its owner has no role there. One that a trust has placed needs none.
func worksWithoutRole(v fsm.ModuleView, k *Key, now int64) bool {
	return k.Status(now) == Active && !k.ByTrust && LacksRole(v, k)
}

// PlacesWithoutRole implements fsm.OwnKeyStopper.
func (s *State) PlacesWithoutRole(v fsm.ModuleView, account, member string) (places []string) {
	if !v.Old(replay.OldKeysAreExempt) {
		return nil
	}
	for k := range s.Owned(account, member) {
		if k.OwnerRole == RoleExempt && worksWithoutRole(v, k, v.Now()) {
			places = append(places, k.Entity)
		}
	}
	return places
}

// HasOwnKeys reports whether a member has ever made a key with a secret for themselves.
func (s *State) HasOwnKeys(account, member string) bool {
	return slices.ContainsFunc(s.OwnedIDs(account, member), func(id string) bool { return !s.Key(account, id).SignIn })
}
