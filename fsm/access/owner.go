package access

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A member's own keys stop with the member. Child keys need no mark: they stop with any key above them.
//
// Invariant: if a member is suspended or removed, each of their own keys that
// is not revoked has an OwnerStatus. So has each key in a part where the member is suspended. The entry that changes the
// member, or the key's place, also changes the key.

// OwnerStatus says how the member who owns a key has left. It is empty while they have not.
type OwnerStatus string

// The ways in which an owner can have left.
const (
	OwnerSuspended OwnerStatus = "suspended" // ends when the member is active again
	OwnerRemoved   OwnerStatus = "removed"   // stays if the email is invited again, because that may be another person
)

// Stopped reports whether the key is refused because its owner has left.
func (k *Key) Stopped() bool { return k.OwnerStatus != "" && !k.Exempt }

// ownerStatusAt returns the OwnerStatus of a key at an entity. m is its owner, or nil.
func ownerStatusAt(v fsm.ModuleView, m *people.Member, entity string) OwnerStatus {
	switch {
	case m == nil:
		return ""
	case m.Removed:
		return OwnerRemoved
	case m.Status == people.Suspended, m.IsSuspendedIn(v, entity):
		return OwnerSuspended
	}
	return ""
}

var (
	_ fsm.MemberListener  = (*State)(nil)
	_ fsm.UpgradeListener = (*State)(nil)
	_ fsm.OwnKeyStopper   = (*State)(nil)
)

// MemberStatusChanged implements fsm.MemberListener: it stops a member's keys, or lets them work again.
func (s *State) MemberStatusChanged(t *fsm.Txn, v fsm.ModuleView, account, member string) {
	m := people.Of(v).Member(account, member)
	if v.Old(replay.KeysOutliveOwners) {
		return
	}
	for k := range s.Owned(account, member) {
		status := ownerStatusAt(v, m, k.Entity)
		// An invitation brings nobody back until it is accepted, but a trusted token needs none to be.
		if m.Status == people.Invited && !(k.SignIn && people.Of(v).Provisioned(m)) {
			continue
		}
		if k.Stopped() && k.OwnerStatus == OwnerRemoved || k.OwnerStatus == status && !k.Exempt {
			continue
		}
		next := *k
		next.OwnerStatus, next.Exempt, next.UpdatedAt = status, false, v.Now()
		s.write(t, &next)
	}
}

// judgeSuspension stops an active member's own key in a part where the member is suspended, and lets it work elsewhere.
func (s *State) judgeSuspension(t *fsm.Txn, k *Key) {
	v := t.View()
	owner := people.Of(v).Member(k.Account, k.Member)
	isOwnKey := owner != nil && k.Parent == "" && k.RevokedAt == 0 && k.OwnerStatus != OwnerRemoved
	if v.Old(replay.LeadsRuleWholeMembers) || !isOwnKey || owner.Status != people.Active {
		return
	}
	if status := ownerStatusAt(v, owner, k.Entity); status != k.OwnerStatus {
		next := *k
		next.OwnerStatus = status
		next.UpdatedAt = v.Now()
		s.write(t, &next)
	}
}

// RevokeOwnKeysAt implements fsm.OwnKeyStopper. A sign-in key stays, as in RevokeOwnKeys.
func (s *State) RevokeOwnKeysAt(t *fsm.Txn, account, member string, at func(entity string) bool) {
	now := t.View().Now()
	for _, login := range slices.Clone(s.logins[schema.EntityID{Account: account, ID: member}]) {
		if k := s.Key(account, login.Key); k != nil && at(k.Entity) {
			s.endLogin(t, login, now)
		}
	}
	for k := range s.Owned(account, member) {
		switch {
		case !at(k.Entity):
		case k.SignIn:
			next := *k
			next.TokensRevokedAt = now
			s.write(t, &next)
			s.revokeChildren(t, &next, now)
		default:
			s.revoke(t, *k)
		}
	}
}

// RevokeOwnKeys implements fsm.OwnKeyStopper. A sign-in key has no secret. It stays, because the member's next login
// would get a new one without what admins have set on it.
func (s *State) RevokeOwnKeys(t *fsm.Txn, account, member string) {
	for k := range s.Owned(account, member) {
		if k.SignIn {
			s.revokeChildren(t, k, t.View().Now())
		} else {
			s.revoke(t, *k)
		}
	}
}

// DisableOwnKeys implements fsm.OwnKeyStopper, for cluster versions before 12. A lead of the place may enable them again.
func (s *State) DisableOwnKeys(t *fsm.Txn, account, member string, at func(entity string) bool) {
	for k := range s.Owned(account, member) {
		if !k.Disabled && at(k.Entity) {
			next := *k
			next.Disabled, next.ByLead, next.UpdatedAt = true, true, t.View().Now()
			s.store(t, &next, "key.disable")
		}
	}
}

// maxAlertedKeys bounds the keys that the alert key.owner_left names.
const maxAlertedKeys = 100

// ownerLeftDetails are the details of the alert key.owner_left.
type ownerLeftDetails struct {
	Count int      `json:"count"`
	Keys  []string `json:"keys"`
}

// Upgraded implements fsm.UpgradeListener.
func (s *State) Upgraded(t *fsm.Txn, v fsm.ModuleView, from schema.Version) {
	if from.Old(replay.KeysOutliveOwners) && !v.Old(replay.KeysOutliveOwners) {
		s.exemptKeysOfLeavers(t, v)
	}
	if from.Old(replay.KeysOutliveRoles) && !v.Old(replay.KeysOutliveRoles) {
		s.exemptKeysWithoutRole(t, v)
	}
	if from.Old(replay.OldKeysAreExempt) && !v.Old(replay.OldKeysAreExempt) {
		s.endExemptions(t, v)
	}
}

// endExemptions stops the keys that have worked without their owner or without a role, except those that a trust has placed.
func (s *State) endExemptions(t *fsm.Txn, v fsm.ModuleView) {
	stopped := map[string][]string{} // ids of keys by account
	for _, owner := range s.owners() {
		for k := range s.Owned(owner.Account, owner.ID) {
			next := *k
			next.Exempt = false
			if k.OwnerRole == RoleExempt && !isPlacedByTrust(v, k) {
				next.OwnerRole = RoleLost
			}
			if next.Exempt == k.Exempt && next.OwnerRole == k.OwnerRole {
				continue
			}
			s.write(t, &next)
			if k.Status(v.Now()) == Active && next.Status(v.Now()) != Active {
				stopped[k.Account] = append(stopped[k.Account], k.ID)
			}
		}
	}
	alertOwnersLeft(t, stopped)
}

// isPlacedByTrust reports whether a trust has chosen a key's entity. The oldest sign-in keys do not record that.
func isPlacedByTrust(v fsm.ModuleView, k *Key) bool {
	return k.ByTrust || k.SignIn && trustsOf(v).Places(k.Account, k.Entity)
}

// alertOwnersLeft raises one alert in each account, with the ids of some of its keys.
func alertOwnersLeft(t *fsm.Txn, keys map[string][]string) {
	for _, account := range sorting.Keys(keys) {
		ids := keys[account]
		t.Alert(schema.Alert{Event: schema.EventKeyOwnerLeft, Account: account},
			ownerLeftDetails{len(ids), ids[:min(len(ids), maxAlertedKeys)]})
	}
}

// owners returns the members who have own keys, in the same order on every replica.
func (s *State) owners() []schema.EntityID {
	return slices.SortedFunc(maps.Keys(s.owned), func(a, b schema.EntityID) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.ID, b.ID))
	})
}

// exemptKeysOfLeavers marks the keys of members who left before cluster version 5. See replay.OldKeysAreExempt.
func (s *State) exemptKeysOfLeavers(t *fsm.Txn, v fsm.ModuleView) {
	working := map[string][]string{} // ids of keys by account
	for _, owner := range s.owners() {
		status := ownerStatusAt(v, people.Of(v).Member(owner.Account, owner.ID), owner.Account)
		if status == "" {
			continue
		}
		for k := range s.Owned(owner.Account, owner.ID) {
			next := *k
			next.OwnerStatus, next.Exempt = status, true
			s.write(t, &next)
			if k.Status(v.Now()) == Active {
				working[k.Account] = append(working[k.Account], k.ID)
			}
		}
	}
	if v.Old(replay.OldKeysAreExempt) { // otherwise endExemptions follows, and raises the alert
		alertOwnersLeft(t, working)
	}
}

// HandOverKey makes a member's own key, with its child keys, a shared key of the entity that it was made
// for. It keeps its secrets, budgets and policies, and no longer depends on the member.
type HandOverKey struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
	By      string `msgpack:"b"` // the member or access token that answers for the key from now on
}

func (HandOverKey) kind() kind { return kindHandOverKey }

// ownerDocument is a key's owner in the audit trail.
type ownerDocument struct {
	ID     string  `json:"id"`
	Name   string  `json:"name"`
	Entity string  `json:"entity"`
	Member *string `json:"member"`
}

func (c HandOverKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.find(c.Account, c.ID)
	switch {
	case err != nil:
		return p, err
	case old.Parent != "":
		return p, conflict("The key %s is a child key, so it cannot be handed over on its own. Hand over the key %s, which includes its child keys.", message.Entity(old.ID), message.Entity(old.Top))
	case old.RevokedAt != 0:
		return p, revoked(old)
	case old.SignIn:
		return p, signInKeyFixed(old, "handed over")
	case old.Member == "":
		return p, nil
	}
	k := *old
	k.Member, k.By, k.OwnerStatus, k.Exempt, k.UpdatedAt = "", c.By, "", false, v.Now()
	k.OwnerRole = ""
	p.Do = func(t *fsm.Txn) {
		s.disown(old)
		s.write(t, &k)
		for _, id := range s.family(k.Account, k.ID).ids {
			child := *s.Key(k.Account, id)
			child.Member = ""
			s.write(t, &child)
		}
		t.Audit("key.hand_over", k.Account, k.ID, ownerDocument{k.ID, k.Name, k.Entity, &old.Member}, ownerDocument{k.ID, k.Name, k.Entity, nil})
	}
	return p, nil
}

// disown takes a key off its owner's list.
func (s *State) disown(k *Key) {
	owner := schema.EntityID{Account: k.Account, ID: k.Member}
	s.owned[owner] = slices.DeleteFunc(s.owned[owner], func(id string) bool { return id == k.ID })
	if len(s.owned[owner]) == 0 {
		delete(s.owned, owner)
	}
}

var _ fsm.KeyKeeper = (*State)(nil)

// KindOfKey implements fsm.KeyKeeper.
func (s *State) KindOfKey(v fsm.ModuleView, account, entity string) fsm.KeyKind {
	k := s.Key(account, entity)
	if k == nil {
		return fsm.Unconfined
	}
	kind := fsm.SharedKey
	if k.Member != "" {
		kind = fsm.OwnKey
	}
	namesAny := v.Old(replay.ProtectionsNeedPolicies)
	for p := range s.Enforced(v, account, entity) {
		if p.OwnNames {
			return kind
		}
		namesAny = namesAny || p.AnyNames
	}
	if namesAny {
		return fsm.Unconfined
	}
	return kind
}
