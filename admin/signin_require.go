package admin

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/fsm/people"
)

// requireSignIn sets how people have to sign in to enter an account. Nobody locks himself out.
func (a *api) requireSignIn(ctx context.Context, account string, require people.Require) error {
	set := people.RequireSignIn{Account: account, Require: require}
	who := whoAsks(ctx)
	if who.person != nil && who.session == nil {
		return forbidden("sign in to change this: a personal token does not show that you would still get in")
	}
	if who.session != nil {
		set.Factors = who.session.Factors
	}
	return a.propose(ctx, people.Body(set))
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
