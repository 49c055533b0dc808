package api

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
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
		if err := rt.admitNarrowed(who); err != nil {
			return err
		}
		return rt.admitOther(v, who, account)
	}
	role := who.token.Role
	switch {
	case role == schema.RoleBackup && rt.Backs:
	case who.Confined() != nil:
		return who.Confined()
	case rt.Writes() && role != schema.RoleAdmin && role != schema.RoleRoot:
		return readOnlyToken(role)
	case rt.Reach == OfAll && who.Bound() != "":
		return wrongToken("This request is about the whole cluster, but your access token is for one account. Use a token that covers all accounts.")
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
		return Forbidden("Only the cluster's operators can do this. Ask an operator, or use an access token that covers all accounts.")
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
		if who.narrowed != nil {
			return tokenLacks(rt.Needs)
		}
		roles := *rights
		roles.Only = nil
		if who.PersonalToken() != nil && HoldsSomewhere(v, &roles, rt.Needs) {
			return Forbidden("Your roles allow you to %s, but this personal token does not. Create a token with that permission.", rt.Needs.Words())
		}
		return lacks(rt.Needs)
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
	if r.SpansCustomers() {
		return p.IsAmong(r.Only)
	}
	return len(people.Of(v).Places(v, r, p)) > 0
}

// wrongToken is the problem of an access token whose role or reach does not allow a route.
func wrongToken(format string, args ...any) *Problem {
	return Forbidden(format, args...).WithReason("token_role")
}

var (
	errServiceToken = wrongToken("A service token can only check calls and record usage. Sign in, or use an admin or auditor token.")
	errBackupToken  = wrongToken("A backup token can only take backups. Sign in, or use an admin or auditor token.")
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
	case account == "" && who.narrowed != nil:
		return "", InvalidField("account", "Your access token is limited to some permissions, so it reads one account at a time. Choose one.")
	case account == "" && len(who.rights) == 0:
		return "", who.NoAccess("")
	case account == "":
		return "", InvalidField("account", "You belong to several accounts. Choose one.")
	case who.In(account) == nil:
		return "", who.NoAccess(account)
	}
	return account, a.Allow(ctx, account, needs, account)
}
