package access

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A sign-in key is the own key through which a member's logins and trusted tokens spend at one entity. Nobody
// has its secret. It outlasts every token, so its budgets and its spend do not begin anew with each.

// SignInKeyName is the name that a sign-in key is made with.
const SignInKeyName = "Sign-in"

// NewSignInKey returns the command that gives a member a sign-in key at an entity, unless they have one there.
// digest is random.
func NewSignInKey(account, member, entity, id string, digest [32]byte, seed Seed) MakeKey {
	return MakeKey{Seed: seed, Key: Key{
		ID: id, Account: account, Entity: entity, Member: member, By: member, Name: SignInKeyName, Hint: "no secret", Secrets: []Secret{{Digest: digest}}, SignIn: true,
	}}
}

// SignInKey returns the sign-in key of a member at an entity that is not revoked, or nil. One that stopped
// when the member was removed does not count: their email may now be another person's.
func (s *State) SignInKey(account, member, entity string) *Key {
	for k := range s.Owned(account, member) {
		if k.SignIn && k.Entity == entity && k.OwnerStatus != OwnerRemoved {
			return k
		}
	}
	return nil
}

// RevokedSince returns a sign-in key of a member that was revoked at or after a time, or nil.
func (s *State) RevokedSince(account, member string, since int64) *Key {
	for _, id := range s.owned[schema.EntityID{Account: account, ID: member}] {
		if k := s.Key(account, id); k.SignIn && k.RevokedAt != 0 && k.RevokedAt >= since {
			return k
		}
	}
	return nil
}

// MaySpendAt reports whether rights allow an own key at an entity that can take one.
func MaySpendAt(v fsm.ModuleView, r *people.Rights, entity string) bool {
	if e := v.Entity(r.Account, entity); e == nil || e.Archived || e.Type == schema.TypeKey {
		return false
	}
	return people.Of(v).AllowsOwnKeyAt(v, r, entity)
}

// SpendingPlaces returns the entities at which a member may spend, the most likely first: where they have
// signed in before, the entity that stands for them, where their keys are, where they hold a role. The root
// of the account comes last, because it has the fewest budgets.
func (s *State) SpendingPlaces(v fsm.ModuleView, r *people.Rights) (places []string) {
	var signedIn, keyed []string
	for k := range s.Owned(r.Account, r.ID) {
		if k.SignIn {
			signedIn = slices.Insert(signedIn, 0, k.Entity) // the oldest first, so that a new login moves no trusted token
		} else {
			keyed = append(keyed, k.Entity)
		}
	}
	for _, id := range slices.Concat(signedIn, []string{people.Of(v).Email(r.Account, r.ID)}, keyed, people.Of(v).Places(v, r, people.KeyOwn)) {
		if id != r.Account && !slices.Contains(places, id) && MaySpendAt(v, r, id) {
			places = append(places, id)
		}
	}
	if MaySpendAt(v, r, r.Account) {
		places = append(places, r.Account)
	}
	return places
}

func signInKeyFixed(k *Key, what string) *schema.Error {
	return conflict("The key %s cannot be %s, because it is only for calls that a member makes with their own login. Create a separate key for %s instead.", message.Entity(k.ID), what, message.Entity(k.Entity))
}
