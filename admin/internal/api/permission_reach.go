package api

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

// Reach says which access tokens of the cluster may use a route, by the accounts that they cover.
type Reach uint8

const (
	// OfAccount: the caller has to cover the account in the path. To any other caller, the account
	// does not exist.
	OfAccount Reach = iota + 1
	// OfAll: an access token that covers all accounts, or a person who operates the cluster (Identity.Operates).
	OfAll
	// OfAny: every caller may use it. The handler shows only the accounts that the caller covers; see
	// API.AccountFilter.
	OfAny
	// OfNobody: it is how one becomes a caller.
	OfNobody
)

// admit refuses a caller who may not use a route for any part of the account in the path. It checks an
// access token's role before the account, so a 403 says nothing about which accounts exist.
func (rt *Route) admit(v *fsm.View, who *Identity, account string) error {
	if who.token == nil {
		return rt.admitOther(v, who, account)
	}
	role := who.token.Role
	switch {
	case role == fsm.RoleBackup && rt.Backs:
	case who.Confined() != nil:
		return who.Confined()
	case rt.Writes() && role != fsm.RoleAdmin && role != fsm.RoleRoot:
		return Forbidden("role %s may not change anything", role)
	case rt.Reach == OfAll && who.Bound() != "":
		return Forbidden("a token of one account may not reach the whole cluster")
	case rt.Reach == OfAccount && who.In(account) == nil:
		return NoAccount(account)
	}
	who.MarkJudged()
	return nil
}

func (rt *Route) admitOther(v *fsm.View, who *Identity, account string) error {
	if who.key != nil {
		if !rt.Keys {
			return errUnknownToken
		}
		if rt.Reach == OfAccount && who.In(account) == nil {
			return NoAccount(account)
		}
		return nil
	}
	switch rt.Reach {
	case OfAll:
		if r := who.operating(v); r != nil {
			who.actor.ID, who.actor.Basis = r.ID, r.Basis
			who.hideNameFrom(account)
			who.MarkJudged()
			return nil
		}
		return Forbidden("this is for cluster operators: it needs an access token that covers all accounts")
	case OfAny:
		return nil
	}
	rights := who.In(account)
	if rights == nil {
		return who.NoAccess(account)
	}
	who.actor.ID, who.actor.Basis = rights.ID, rights.Basis
	holdsOthers := rt.orAll(func(p people.Permission) bool { return HoldsSomewhere(v, rights, p) }) || rt.servesOwnerOfKeys(v, rights)
	if rt.Needs != AnyMember && !HoldsSomewhere(v, rights, rt.Needs) && !holdsOthers && (rt.Own == "" || !HoldsSomewhere(v, rights, rt.Own)) {
		roles := *rights
		roles.Only = nil
		if who.PersonalToken() != nil && HoldsSomewhere(v, &roles, rt.Needs) {
			return Forbidden("this needs %s, which your roles give, but this token lacks; create another with bursar me token create", rt.Needs)
		}
		return Forbidden("this needs %s, which none of your roles gives in account %q", rt.Needs, account)
	}
	return nil
}

// orAll reports whether the route has other permissions that are enough together, and each is held.
func (rt *Route) orAll(held func(people.Permission) bool) bool {
	return len(rt.Or) > 0 && !slices.ContainsFunc(rt.Or, func(p people.Permission) bool { return !held(p) })
}

// servesOwnerOfKeys reports whether the caller may use the route for their own keys without any role.
func (rt *Route) servesOwnerOfKeys(v *fsm.View, r *people.Rights) bool {
	return rt.Owner && OwnsKeys(v, r)
}

// OwnsKeys reports whether a member has keys of their own, and asks as themselves: not as an embedded view, nor with a personal
// token that leaves own keys out.
func OwnsKeys(v *fsm.View, r *people.Rights) bool {
	coversOwnKeys := r.Only == nil || slices.Contains(r.Only, people.KeyOwn)
	return r.Within == "" && coversOwnKeys && access.Of(v).HasOwnKeys(r.Account, r.ID)
}

// HoldsSomewhere reports whether rights have a permission at any entity.
func HoldsSomewhere(v *fsm.View, r *people.Rights, p people.Permission) bool {
	return len(people.Of(v).Places(v, r, p)) > 0
}

var (
	errServiceToken = Forbidden("a service token is for the data plane")
	errBackupToken  = Forbidden("a backup token only takes backups")
)

// AccountFilter limits a route's filter by account to what the caller covers and may read there.
func (a *API) AccountFilter(ctx context.Context, account string, needs people.Permission) (string, error) {
	who := Caller(ctx)
	if account == "" {
		account = who.Bound()
	}
	switch {
	case account == "" && who.token != nil:
		return "", nil
	case account == "" && len(who.rights) == 0:
		return "", who.NoAccess("")
	case account == "":
		return "", InvalidField("account", "is required, because you belong to several accounts")
	case who.In(account) == nil:
		return "", who.NoAccess(account)
	}
	return account, a.Allow(ctx, account, needs, account)
}
