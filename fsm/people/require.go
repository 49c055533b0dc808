package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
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

// Loosens reports whether a rule accepts a sign-in that an earlier rule refuses.
func (r Require) Loosens(earlier Require) bool {
	byStrictness := []Require{RequireNothing, RequireSecondFactor, RequireOIDC}
	return slices.Index(byStrictness, r) < slices.Index(byStrictness, earlier)
}

// OpensConsole reports whether an access token may have a session in the console. A token has no factors, so under a rule
// a member's token would be a way around that rule. An operator's token always may, so that somebody gets back in.
func (s *State) OpensConsole(t *schema.Token) bool {
	return t.Member == "" || s.Requires(t.Account) == RequireNothing
}

// RequireSignIn sets what an account requires.
type RequireSignIn struct {
	Account string   `msgpack:"a"`
	Require Require  `msgpack:"r"`
	Factors []string `msgpack:"f"` // that the person who asks has shown; nil: it is no person
}

func (RequireSignIn) kind() kind { return kindRequireSignIn }

func (c RequireSignIn) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	old := s.Requires(c.Account)
	switch {
	case v.Account(c.Account) == nil:
		return plan, notFound("There is no account %q.", c.Account)
	case c.Require == old:
		return plan, nil
	case c.Require == RequireOIDC && len(s.Providers(c.Account)) == 0:
		return plan, conflict("The account %s cannot require SSO, because it has no identity provider. Add one first.", message.Account(c.Account))
	case c.Factors != nil && Himself(c.Factors) && c.Require.lacks(c.Account, c.Factors) != LacksNothing:
		return plan, conflict("Requiring this sign-in method would lock you out, because you signed in another way. Sign in with this method first, and then require it.")
	}
	plan.Do = func(t *fsm.Txn) {
		if c.Require == RequireNothing {
			delete(s.rules, c.Account)
			t.Delete(rowRule + c.Account)
		} else {
			s.rules[c.Account] = c.Require
			t.Put(rowRule+c.Account, rule{c.Account, c.Require})
		}
		t.SignedOut(c.Account, "", func(factors []string) bool { return c.Require.lacks(c.Account, factors) != LacksNothing })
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
