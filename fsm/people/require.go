package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
)

// Require is how people have to sign in to enter an account.
type Require string

// What an account may require.
const (
	RequireNothing      Require = ""
	RequireOIDC         Require = "oidc"          // one of its identity providers
	RequireSecondFactor Require = "second_factor" // a code, a passkey, or one of its identity providers
)

// Requires returns what an account requires.
func (s *State) Requires(account string) Require {
	if s == nil {
		return RequireNothing
	}
	return s.rules[account]
}

// OpensTo reports whether somebody who has shown these factors may enter as a member. An identity provider
// speaks of an email. The person who chose the password that goes with it may be somebody else, whom another account
// has invited. So it does not open what the provider has given.
func (s *State) OpensTo(m *Member, factors []string) bool {
	return s.Opens(m.Account, factors) && !(m.Vouched && Himself(factors))
}

// Opens reports whether somebody who has shown these factors may enter an account. An identity provider
// of one account opens no other.
func (s *State) Opens(account string, factors []string) bool {
	if !Himself(factors) {
		return slices.ContainsFunc(factors, func(f string) bool { return strings.HasPrefix(f, FactorOIDC+account+"/") })
	}
	return s.Requires(account).met(factors)
}

func (r Require) met(factors []string) bool {
	switch r {
	case RequireNothing:
		return true
	case RequireSecondFactor:
		return slices.ContainsFunc(factors, func(f string) bool { return f == FactorTOTP || f == FactorRecovery || f == FactorPasskey })
	}
	return false
}

// Himself reports whether a person has shown who he is by himself, and no identity provider has said so.
// Only then may he change how he signs in.
func Himself(factors []string) bool {
	return !slices.ContainsFunc(factors, func(f string) bool { return strings.HasPrefix(f, FactorOIDC) })
}

// VouchedIn returns the account whose identity provider has signed somebody in, or "".
func VouchedIn(factors []string) string {
	for _, f := range factors {
		if name, ok := strings.CutPrefix(f, FactorOIDC); ok {
			return name[:max(0, strings.LastIndexByte(name, '/'))]
		}
	}
	return ""
}

// RequireSignIn sets what an account requires.
type RequireSignIn struct {
	Account string   `msgpack:"a"`
	Require Require  `msgpack:"r"`
	Factors []string `msgpack:"f"` // that the person who asks has shown; nil: it is no person
}

func (RequireSignIn) kind() kind { return kindRequireSignIn }

func (c RequireSignIn) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *fsm.Error) {
	old := s.Requires(c.Account)
	switch {
	case v.Account(c.Account) == nil:
		return plan, notFound("no account %q", c.Account)
	case c.Require == old:
		return plan, nil
	case c.Require == RequireOIDC && len(s.Providers(c.Account)) == 0:
		return plan, conflict("account %q has no identity provider; add one first", c.Account)
	case c.Factors != nil && Himself(c.Factors) && !c.Require.met(c.Factors):
		return plan, conflict("this would lock you out: sign in that way yourself first")
	}
	plan.Do = func(t *fsm.Txn) {
		if c.Require == RequireNothing {
			delete(s.rules, c.Account)
			t.Delete(rowRule + c.Account)
		} else {
			s.rules[c.Account] = c.Require
			t.Put(rowRule+c.Account, rule{c.Account, c.Require})
		}
		t.SignedOut(c.Account, "", func(factors []string) bool { return !s.Opens(c.Account, factors) })
		t.Audit("account.sign_in", c.Account, c.Account, ruleDocument{old}, ruleDocument{c.Require})
	}
	return plan, nil
}

// rule is the row of what an account requires.
type rule struct {
	Account string  `msgpack:"a"`
	Require Require `msgpack:"r"`
}

type ruleDocument struct {
	Require Require `json:"require"`
}
