package people

import (
	"slices"
	"strings"
	"time"
)

// The hazard: a rule that is checked only at the door is passed by whoever can make a new door, or holds something that
// was issued before the rule. So State.Lacks judges every session, login, personal token and embed token on each use,
// and every change of how a person signs in.

// Shown is what a sign-in has proved. Whatever a session makes keeps that session's factors.
type Shown struct {
	Factors []string // as in Session
	At      int64    // Unix milliseconds
	Epoch   uint64   // the person's at that time
}

// Need is what a sign-in is used for. Make one with ToEnter or ToChangeSignIn.
type Need struct {
	person  string
	member  *Member // nil: the person changes how they sign in
	require Require // of the member's account
	now     int64
}

// ToEnter is the need of acting as a member, under the account's present rule.
func (s *State) ToEnter(m *Member) Need { return ToEnterUnder(s.Requires(m.Account), m) }

// ToEnterUnder is ToEnter under a rule that the account may not have yet.
func ToEnterUnder(require Require, m *Member) Need {
	return Need{person: m.Person, member: m, require: require}
}

// ToChangeSignIn is the need of changing a person's password, second factors or address at a time.
func ToChangeSignIn(p *Person, now int64) Need { return Need{person: p.ID, now: now} }

// Lack is what a sign-in must still show. Its value is the reason of the API's refusal.
type Lack string

// What a sign-in can lack.
const (
	LacksNothing      Lack = ""
	LacksSignIn       Lack = "signed_out"             // it has ended, or the member is not active
	LacksSSO          Lack = "sso_required"           // an identity provider of the account
	LacksOwnSignIn    Lack = "password_required"      // a password or a passkey, in place of SSO
	LacksSecondFactor Lack = "second_factor_required" // a code or a passkey
	LacksFreshSignIn  Lack = "fresh_sign_in_required" // the same again, because it is older than FreshSignIn
)

// FreshSignIn is how long a sign-in counts as shown just now.
const FreshSignIn = 5 * time.Minute

// Lacks returns what a sign-in must still show for a need.
func (s *State) Lacks(shown Shown, need Need) Lack {
	p := s.Person(need.person)
	switch {
	case p == nil, p.Epoch != shown.Epoch, !s.hasProviders(shown.Factors):
		return LacksSignIn
	case need.member == nil:
		return p.lacksToChangeSignIn(shown, need.now)
	case !need.member.isOpenSince(shown.At):
		return LacksSignIn
	case need.member.Vouched && Himself(shown.Factors):
		// An identity provider speaks of an address. The password that goes with that address may be somebody else's, whom
		// another account has invited.
		return LacksSSO
	}
	return need.require.lacks(need.member.Account, shown.Factors)
}

// lacksToChangeSignIn asks for the person's strongest factor, shown just now. An identity provider never counts, because
// others run it and the sign-in spans all of the person's accounts.
func (p *Person) lacksToChangeSignIn(shown Shown, now int64) Lack {
	switch {
	case !Himself(shown.Factors):
		return LacksOwnSignIn
	case p.HasSecondFactor() && !hasSecondFactor(shown.Factors):
		return LacksSecondFactor
	case now-shown.At > FreshSignIn.Milliseconds():
		return LacksFreshSignIn
	}
	return LacksNothing
}

// lacks returns what some factors lack under an account's rule. An identity provider meets every rule of its own account,
// and opens no other.
func (r Require) lacks(account string, factors []string) Lack {
	switch {
	case VouchedIn(factors) == account:
		return LacksNothing
	case r == RequireOIDC:
		return LacksSSO
	case !Himself(factors):
		return LacksOwnSignIn
	case r == RequireSecondFactor && !hasSecondFactor(factors):
		return LacksSecondFactor
	}
	return LacksNothing
}

func hasSecondFactor(factors []string) bool {
	return slices.ContainsFunc(factors, func(f string) bool { return f == FactorTOTP || f == FactorRecovery || f == FactorPasskey })
}

// PasswordLacks returns what a member's password, typed now, lacks under a rule.
func (s *State) PasswordLacks(require Require, m *Member) Lack {
	asIfActive := *m // a suspension may end
	asIfActive.Status = Active
	shown := Shown{Factors: []string{FactorPassword}, At: m.SignedOutAt + 1, Epoch: s.Person(m.Person).Epoch}
	return s.Lacks(shown, ToEnterUnder(require, &asIfActive))
}

// NeedsPasskeys reports whether a person's passkeys are the only second factor that one of their accounts requires. A reset
// by mail deletes passkeys, so the mailbox alone could then enrol a factor of its own.
func (s *State) NeedsPasskeys(p *Person) bool {
	if p.HasApp() || len(p.Passkeys) == 0 {
		return false
	}
	return s.accountRequiringFactor(p) != ""
}

// accountRequiringFactor returns one of a person's accounts that requires a second factor of them, or "".
func (s *State) accountRequiringFactor(p *Person) string {
	for _, m := range s.ownMembers(p.ID) {
		if s.PasswordLacks(s.Requires(m.Account), m) == LacksSecondFactor {
			return m.Account
		}
	}
	return ""
}

// Himself reports whether a person has shown who they are by themselves, and no identity provider has said so.
func Himself(factors []string) bool {
	return !slices.ContainsFunc(factors, func(f string) bool { return strings.HasPrefix(f, FactorOIDC) })
}

// VouchedIn returns the account whose identity provider has signed somebody in, or "".
func VouchedIn(factors []string) string { return providerOf(factors).account }

// providerOf returns the identity provider that has signed somebody in, or the zero place.
func providerOf(factors []string) place {
	for _, f := range factors {
		if name, ok := strings.CutPrefix(f, FactorOIDC); ok {
			slash := strings.LastIndexByte(name, '/')
			return place{account: name[:max(0, slash)], id: name[slash+1:]}
		}
	}
	return place{}
}

// hasProviders reports whether the identity provider that factors name, if any, still exists.
func (s *State) hasProviders(factors []string) bool {
	return Himself(factors) || s.providers[providerOf(factors)] != nil
}
