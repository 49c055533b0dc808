package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// SignInOIDC begins a session of somebody for whom an identity provider vouches. It may make him a member.
type SignInOIDC struct {
	Account  string   `msgpack:"a"`
	Provider string   `msgpack:"p"`
	Identity Identity `msgpack:"i"`
	Email    string   `msgpack:"e"` // in lower case; empty: the provider does not say that it is his
	Name     string   `msgpack:"n"`
	Groups   []string `msgpack:"g"`
	Told     bool     `msgpack:"t"` // the provider has said which groups, be it none
	Ceremony Ceremony `msgpack:"c"`
	Session  Session  `msgpack:"s"`
	Person   string   `msgpack:"r"` // id of somebody new
	Member   string   `msgpack:"m"`

	TooManyGroups bool `msgpack:"o,omitempty"` // the provider has left the groups out for that reason, as Entra does
}

func (SignInOIDC) kind() kind { return kindSignInOIDC }

func (c SignInOIDC) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	provider := s.Provider(c.Account, c.Provider)
	if provider == nil || provider.Issuer != c.Identity.Issuer {
		return plan, forbidden("The SSO settings have just changed. Start signing in again.")
	}
	x := c.Session
	x.CreatedAt = v.Now()
	if err = s.checkCeremony(v, &c.Ceremony); err == nil {
		err = s.checkSession(&x, v.Now())
	}
	if err != nil {
		return plan, err
	}
	p, err := s.identified(v, provider, &c)
	if err != nil {
		return plan, err
	}
	m, err := s.admitted(v, provider, p, &c)
	if err != nil {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		s.storePerson(t, p)
		if old := s.Member(m.Account, m.ID); old == nil || old.Status != m.Status || !slices.Equal(old.Grants, m.Grants) || !slices.Equal(old.Unconfirmed, m.Unconfirmed) {
			s.storeMember(t, m, "member.follow")
			s.moveWithGroups(t, v, old, m, provider.Source(), provider.Roles)
		}
		s.spend(t, &c.Ceremony)
		x.Person, x.Epoch, x.Factors = p.ID, p.Epoch, []string{provider.factor()}
		s.begin(t, &x, x.CreatedAt)
		t.Audit("session.create", c.Account, m.ID, nil, sessionDocument{x.ID, x.Factors, x.Agent})
	}
	return plan, nil
}

// identified returns the person whom a provider means. An email decides only the first time, because it
// can change hands.
func (s *State) identified(v fsm.ModuleView, provider *Provider, c *SignInOIDC) (*Person, *schema.Error) {
	if len(c.Identity.Subject) > MaxSubjectBytes {
		return nil, forbidden("The identity provider %q sent a user ID of more than %d bytes, which OpenID Connect does not allow. Tell your admin.", provider.ID, MaxSubjectBytes)
	}
	id := AccountIdentity{c.Account, c.Identity.Issuer, c.Identity.Subject}
	old := s.persons[s.identities[id]]
	if old == nil {
		if c.Email == "" || !validEmail(c.Email) || !provider.Vouches(c.Email) {
			return nil, forbidden("You cannot sign in through %q, because your email address is missing, is not verified, or is not in an allowed domain. Ask your admin to check the SSO settings.", provider.ID)
		}
		if s.refusesAddress(v, c.Account, c.Email) {
			return nil, forbidden("You cannot sign in through %[1]q with this email address, because it used to belong to a member. If you are that member, use your current address. If not, ask an owner to remove that member and erase their data.", provider.ID, formerAddressRemedy)
		}
		old = s.personIn(c.Account, c.Email)
	}
	if old == nil {
		if s.persons[c.Person] != nil {
			return nil, conflict("Bursar could not sign you in, because it generated a user ID that is already in use. Sign in again.")
		}
		old = &Person{ID: c.Person, Email: c.Email, Name: c.Name, CreatedAt: v.Now()}
		var f schema.Faults
		if f.Name("name", "name from your identity provider", old.Name); f.Err() != nil {
			old.Name = ""
		}
	}
	p := *old
	p.UpdatedAt = v.Now()
	if slices.Contains(p.Identities, id) {
		return &p, nil
	}
	p.Identities = s.identitiesLeft(&p, c.Account)
	if slices.ContainsFunc(p.Identities, func(i AccountIdentity) bool { return i.Account == id.Account && i.Issuer == id.Issuer }) {
		return nil, forbidden("The email address %s belongs to a member who is linked to another login at %q, not the one that you just used. If the address is now yours, ask an admin to remove that member and invite you.", c.Email, provider.ID)
	}
	p.Identities = append(p.Identities, id)
	return &p, nil
}

// identitiesLeft returns a person's identities without those that an account has no use for: those of an
// issuer that it has no more, and all of them if it has invited the email anew.
func (s *State) identitiesLeft(p *Person, account string) []AccountIdentity {
	m, providers := s.memberOf(account, p.ID), s.Providers(account)
	anew := m != nil && m.Status == Invited
	return slices.DeleteFunc(slices.Clone(p.Identities), func(i AccountIdentity) bool {
		return i.Account == account && (anew || !slices.ContainsFunc(providers, func(x *Provider) bool { return x.Issuer == i.Issuer }))
	})
}

// admitted returns the person's member, with the roles of his groups.
func (s *State) admitted(v fsm.ModuleView, provider *Provider, p *Person, c *SignInOIDC) (*Member, *schema.Error) {
	m := s.memberOf(c.Account, p.ID)
	switch {
	case m == nil && s.Member(c.Account, c.Member) != nil:
		return nil, conflict("Bursar could not sign you in, because it generated a user ID that is already in use. Sign in again.")
	case m == nil && len(s.in(c.Account).members) >= MaxMembers:
		return nil, conflict("You cannot invite a new member, because the account %s has reached its limit of %d members, including removed members.", message.Account(c.Account), MaxMembers)
	case m == nil:
		m = s.follow(v, &Member{ID: c.Member, Account: c.Account, Person: p.ID, Status: Active, Joined: true, Vouched: true, CreatedAt: v.Now()}, provider, c.Groups)
		if len(m.Grants) == 0 {
			return nil, forbidden("You are not a member of %s, and none of your groups gives you a role there. Ask for an invitation.", message.Account(c.Account))
		}
		return m, nil
	case m.Removed || m.Status == Suspended:
		return nil, forbidden("You are no longer a member of %s. Ask for an invitation.", message.Account(c.Account))
	case m.Status == Invited:
		var err *schema.Error
		if m, err = s.Accept(v, m); err != nil {
			return nil, err
		}
		m.Vouched = true
	}
	if !c.Told {
		return m, nil
	}
	next := s.follow(v, m, provider, c.Groups)
	if c.TooManyGroups {
		next.keepUnconfirmed(m, provider)
	} else {
		next.dropUnconfirmed(provider)
	}
	if m.needsProof(next) { // from now on only the provider lets him in, beginning with this session
		next.Vouched, next.Unproven, next.SignedOutAt = true, false, max(m.SignedOutAt, v.Now()-1)
	}
	return next, nil
}
