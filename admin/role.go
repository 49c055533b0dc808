package admin

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// reach says which access tokens of the cluster may use a route, by the accounts that they cover.
type reach uint8

const (
	// ofAccount: the caller has to cover the account in the path. To any other caller, the account
	// does not exist.
	ofAccount reach = iota + 1
	// ofAll: an access token that covers all accounts, or a person who operates the cluster (setup.go).
	ofAll
	// ofAny: every caller may use it. The handler shows only the accounts that the caller covers; see
	// api.within.
	ofAny
	// ofNobody: it is how one becomes a caller.
	ofNobody
)

// admit refuses a caller who may not use a route for any part of the account in the path. It checks an
// access token's role before the account, so a 403 says nothing about which accounts exist.
func (rt *route) admit(v *fsm.View, who *identity, account string) error {
	if who.token == nil {
		return rt.admitOther(v, who, account)
	}
	role := who.token.Role
	switch {
	case role == fsm.RoleBackup && rt.backs:
	case who.confined() != nil:
		return who.confined()
	case rt.writes() && role != fsm.RoleAdmin && role != fsm.RoleRoot:
		return forbidden("role %s may not change anything", role)
	case rt.reach == ofAll && who.bound() != "":
		return forbidden("a token of one account may not reach the whole cluster")
	case rt.reach == ofAccount && who.in(account) == nil:
		return noAccount(account)
	}
	who.MarkJudged()
	return nil
}

func (rt *route) admitOther(v *fsm.View, who *identity, account string) error {
	if who.key != nil {
		if !rt.keys {
			return errUnknownToken
		}
		if rt.reach == ofAccount && who.in(account) == nil {
			return noAccount(account)
		}
		return nil
	}
	switch rt.reach {
	case ofAll:
		if r := who.operating(v); r != nil {
			who.actor.ID, who.actor.Basis, *who.judged = r.ID, r.Basis, true
			return nil
		}
		return forbidden("this is for cluster operators: it needs an access token that covers all accounts")
	case ofAny:
		return nil
	}
	rights := who.in(account)
	if rights == nil && slices.Contains(who.shut, account) {
		return signInOtherwise(people.Of(v).Requires(account), account)
	}
	if rights == nil {
		return noAccount(account)
	}
	who.actor.ID, who.actor.Basis = rights.ID, rights.Basis
	holdsOthers := rt.orAll(func(p people.Permission) bool { return holdsSomewhere(v, rights, p) })
	if rt.needs != anyMember && !holdsSomewhere(v, rights, rt.needs) && !holdsOthers && (rt.own == "" || !holdsSomewhere(v, rights, rt.own)) {
		return forbidden("this needs %s, which none of your roles gives in account %q", rt.needs, account)
	}
	return nil
}

// orAll reports whether the route has other permissions that are enough together, and each is held.
func (rt *route) orAll(held func(people.Permission) bool) bool {
	return len(rt.or) > 0 && !slices.ContainsFunc(rt.or, func(p people.Permission) bool { return !held(p) })
}

func holdsSomewhere(v *fsm.View, r *people.Rights, p people.Permission) bool {
	return len(people.Of(v).Places(v, r, p)) > 0
}

var (
	errServiceToken = forbidden("a service token is for the data plane")
	errBackupToken  = forbidden("a backup token only takes backups")
)

// within limits a route's filter by account to what the caller covers and may read there.
func (a *api) within(ctx context.Context, account string, needs people.Permission) (string, error) {
	who := whoAsks(ctx)
	if account == "" {
		account = who.bound()
	}
	switch {
	case account == "" && who.token != nil:
		return "", nil
	case account == "":
		return "", invalidField("account", "is required, because you belong to several accounts")
	case who.in(account) == nil:
		return "", noAccount(account)
	}
	return account, a.allow(ctx, account, needs, account)
}

// signInOtherwise is the problem of a person whose account takes another way to sign in.
func signInOtherwise(require people.Require, account string) error {
	switch require {
	case people.RequireOIDC:
		return newProblem(http.StatusForbidden, codeForbidden, "account %q requires SSO; see GET /v1/me", account)
	case people.RequireSecondFactor:
		return newProblem(http.StatusForbidden, codeSecondFactor, "account %q requires 2FA; enable it (POST /v1/me/totp), or sign in with a passkey", account)
	}
	return newProblem(http.StatusForbidden, codeForbidden, "account %q requires another sign-in method: its SSO if you joined through that, otherwise your password or a passkey", account)
}
