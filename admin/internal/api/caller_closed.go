package api

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// closedAccount is an account of a person that the caller's sign-in does not open.
type closedAccount struct {
	member *people.Member
	lack   people.Lack
}

// ClosedAccounts returns the person's accounts that take another sign-in, with what each one takes.
func (i Identity) ClosedAccounts(v *fsm.View) (all []client.ClosedAccount) {
	for _, closed := range i.closed {
		account := closed.member.Account
		all = append(all, client.ClosedAccount{
			Account:   account,
			Name:      EntityName(v, account, account),
			Reason:    string(closed.lack),
			Providers: people.Of(v).ProvidersFor(closed.member),
		})
	}
	return all
}

// NoAccess returns the problem of a caller without rights in an account. Only a member learns that the account exists, and
// what their sign-in lacks. An empty account stands for any of theirs.
func (i Identity) NoAccess(account string) error {
	at := slices.IndexFunc(i.closed, func(c closedAccount) bool { return account == "" || c.member.Account == account })
	if at < 0 {
		return NoAccount(account)
	}
	return Lacking(i.closed[at].lack, fmt.Sprintf("The account %q", i.closed[at].member.Account))
}

// Lacking returns the problem of a session that lacks something. subject is what requires it, and begins the sentence.
func Lacking(lack people.Lack, subject string) *Problem {
	code, requirement := codeForbidden, "a new sign-in. Sign in again."
	switch lack {
	case people.LacksSSO:
		requirement = "SSO. Sign in to the console through your company's identity provider."
	case people.LacksOwnSignIn:
		requirement = "your password or a passkey, but you signed in through SSO. Sign in again with your password or a passkey."
	case people.LacksSecondFactor:
		code = CodeSecondFactor
		requirement = "2FA. Sign in with your code, or with your passkey in the console. If you have neither, turn on 2FA in the console first."
	case people.LacksFreshSignIn:
		requirement = "a sign-in in the last five minutes. Sign in again."
	}
	p := NewProblem(http.StatusForbidden, code, "%s requires %s", subject, requirement)
	p.Reason = string(lack)
	return p
}

// closedToken returns the problem of a token whose only account is closed to it. The token is refused as a whole, as an
// expired one is, because no later sign-in adds to what it has shown.
func closedToken(closed closedAccount) error {
	way := "2FA"
	if closed.lack == people.LacksSSO {
		way = "SSO"
	}
	const format = "The account %q requires %s, and this token was created in a session that did not use that sign-in method. Sign in with %[2]s, and create another token."
	p := NewProblem(http.StatusUnauthorized, CodeUnauthorized, format, closed.member.Account, way)
	p.Reason = string(closed.lack)
	return p
}
