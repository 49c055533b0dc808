package people

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
)

// Provider is a company's own system by which its people sign in to its account, with OpenID Connect.
//
// Whoever runs the account has chosen the provider, and may make it say anything. So it speaks for people
// in this account only: such a session opens no other account, and changes nothing about the person.
type Provider struct {
	Account     string      `msgpack:"a"`
	ID          string      `msgpack:"i"`
	Issuer      string      `msgpack:"u"`
	ClientID    string      `msgpack:"c"`
	Sealed      []byte      `msgpack:"s"` // the client's secret; see package internal/vault
	Domains     []string    `msgpack:"d"` // of the emails that it may vouch for, in lower case
	GroupsClaim string      `msgpack:"g"`
	Roles       []GroupRole `msgpack:"r"`
	CreatedAt   int64       `msgpack:"t"`
	UpdatedAt   int64       `msgpack:"m"`
}

// GroupRole gives a role to whoever is in a group of the provider.
type GroupRole struct {
	Group  string `msgpack:"g"`
	Role   string `msgpack:"r"`
	Entity string `msgpack:"e"`
}

// Limits of identity providers.
const (
	MaxProviders  = 10 // of an account
	MaxDomains    = 50
	MaxGroupRoles = 200

	MaxSubjectBytes = 255 // OpenID Connect Core, section 2
)

// Provider returns an identity provider, or nil.
func (s *State) Provider(account, id string) *Provider {
	if s == nil {
		return nil
	}
	return s.providers[place{account, id}]
}

// Providers returns the identity providers of an account, by id.
func (s *State) Providers(account string) (out []*Provider) {
	if s == nil {
		return nil
	}
	for at, p := range s.providers {
		if at.account == account {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b *Provider) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Source is the Source of the grants that follow the provider's groups.
func (p *Provider) Source() string { return FactorOIDC + p.ID }

// Vouches reports whether the provider may say whose an email is.
func (p *Provider) Vouches(email string) bool {
	return slices.Contains(p.Domains, email[strings.LastIndexByte(email, '@')+1:])
}

// checkGroupRoles checks what groups shall give, after the faults that f has. Whoever says so must be able to
// give it himself. source is what has the groups.
func (s *State) checkGroupRoles(v *fsm.View, f *fsm.Faults, by *Rights, roles []GroupRole, source string) *fsm.Error {
	if len(roles) > MaxGroupRoles {
		f.Add("roles", "has %d items; the most are %d", len(roles), MaxGroupRoles)
	}
	if err := f.Err(); err != nil {
		return err
	}
	for i, r := range roles {
		field := fmt.Sprintf("roles[%d]", i)
		if r.Group == "" {
			f.Add(field+".group", "is empty; name a group as the %s does", source)
		}
		if refused := s.checkGrant(v, f, field, by, "", Grant{Role: r.Role, Entity: r.Entity}); refused != nil {
			return refused
		}
	}
	return f.Err()
}

// PutProvider makes or changes an identity provider.
type PutProvider struct {
	By       By       `msgpack:"b"`
	Provider Provider `msgpack:"p"`
}

func (PutProvider) kind() kind { return kindPutProvider }

func (c PutProvider) plan(s *State, v *fsm.View) (plan fsm.Plan, err *fsm.Error) {
	p := c.Provider
	if v.Account(p.Account) == nil {
		return plan, notFound("no account %q", p.Account)
	}
	by := s.rights(v, p.Account, c.By)
	if !s.MayGive(v, by, "", s.Role(p.Account, Owner), p.Account) {
		return plan, forbidden("whoever chooses an identity provider can sign in as anybody of account %q, so it takes all that an owner may do", p.Account)
	}
	var f fsm.Faults
	f.ID("id", p.ID)
	if len(p.Domains) > MaxDomains {
		f.Add("domains", "has %d items; the most are %d", len(p.Domains), MaxDomains)
	}
	if err := s.checkGroupRoles(v, &f, by, p.Roles, "provider"); err != nil {
		return plan, err
	}
	old := s.Provider(p.Account, p.ID)
	var from any
	if p.CreatedAt, p.UpdatedAt = v.Now(), v.Now(); old != nil {
		p.CreatedAt, from = old.CreatedAt, old.document()
	} else if len(s.Providers(p.Account)) >= MaxProviders {
		return plan, conflict("account %q has %d identity providers, which is as many as there can be", p.Account, MaxProviders)
	}
	plan.Do = func(t *fsm.Txn) {
		s.providers[place{p.Account, p.ID}] = &p
		t.Put(rowProvider+p.Account+"\x00"+p.ID, p)
		t.Audit("identity_provider.put", p.Account, p.ID, from, p.document())
	}
	return plan, nil
}

// DeleteProvider deletes an identity provider. The roles that its groups gave go with it.
type DeleteProvider struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (DeleteProvider) kind() kind { return kindDeleteProvider }

func (c DeleteProvider) plan(s *State, v *fsm.View) (plan fsm.Plan, err *fsm.Error) {
	old := s.Provider(c.Account, c.ID)
	if old == nil {
		return plan, notFound("account %q has no identity provider %q", c.Account, c.ID)
	}
	if s.rules[c.Account] == RequireOIDC && len(s.Providers(c.Account)) == 1 {
		return plan, conflict("account %q takes only people who sign in by an identity provider, and this is its last one; lift that first", c.Account)
	}
	var changed []*Member
	for _, m := range s.in(c.Account).members {
		if next := s.follow(v, m, old, nil); !slices.Equal(next.Grants, m.Grants) {
			changed = append(changed, next)
		}
	}
	slices.SortFunc(changed, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
	plan.Do = func(t *fsm.Txn) {
		for _, m := range changed {
			s.storeMember(t, m, "member.roles")
		}
		delete(s.providers, place{c.Account, c.ID})
		t.Delete(rowProvider + c.Account + "\x00" + c.ID)
		t.Audit("identity_provider.delete", c.Account, c.ID, old.document(), nil)
	}
	return plan, nil
}

// follow returns a member with the roles that his groups at a provider give him.
func (s *State) follow(v *fsm.View, m *Member, p *Provider, groups []string) *Member {
	next, _ := s.followGroups(v, m, p.Source(), p.Roles, groups)
	return next
}

// followGroups returns a member with the roles that his groups give him, by the rules of a source. It touches
// no roles of another source. It does not take the last owner from an account; kept says that it would have.
func (s *State) followGroups(v *fsm.View, m *Member, source string, rules []GroupRole, groups []string) (next *Member, kept bool) {
	x := *m
	x.UpdatedAt = v.Now()
	x.Grants = slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool { return g.Source == source })
	for _, r := range rules {
		g := Grant{Role: r.Role, Entity: r.Entity, Source: source}
		role, e := s.Role(m.Account, r.Role), v.Entity(m.Account, r.Entity)
		if slices.Contains(groups, r.Group) && role != nil && e != nil && e.Type == role.Tier && len(x.Grants) < MaxGrants && !slices.ContainsFunc(x.Grants, g.same) {
			x.Grants = append(x.Grants, g)
		}
	}
	if kept = s.checkOwner(m, &x) != nil; kept {
		x.Grants = append(x.Grants, Grant{Role: Owner, Entity: m.Account, Source: source})
	}
	return &x, kept
}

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
}

func (SignInOIDC) kind() kind { return kindSignInOIDC }

func (c SignInOIDC) plan(s *State, v *fsm.View) (plan fsm.Plan, err *fsm.Error) {
	provider := s.Provider(c.Account, c.Provider)
	if provider == nil || provider.Issuer != c.Identity.Issuer {
		return plan, forbidden("the identity provider has changed meanwhile; begin again")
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
		if old := s.Member(m.Account, m.ID); old == nil || old.Status != m.Status || !slices.Equal(old.Grants, m.Grants) {
			s.storeMember(t, m, "member.follow")
		}
		s.spend(t, &c.Ceremony)
		x.Person, x.Epoch, x.Factors = p.ID, p.Epoch, []string{FactorOIDC + c.Account + "/" + c.Provider}
		s.begin(t, &x, x.CreatedAt)
		t.Audit("session.create", c.Account, m.ID, nil, sessionDocument{x.ID, x.Factors, x.Agent})
	}
	return plan, nil
}

// identified returns the person whom a provider means. An email decides only the first time, because it
// can change hands.
func (s *State) identified(v *fsm.View, provider *Provider, c *SignInOIDC) (*Person, *fsm.Error) {
	if len(c.Identity.Subject) > MaxSubjectBytes {
		return nil, forbidden("identity provider %q names you by more than %d bytes, which OpenID Connect does not allow", provider.ID, MaxSubjectBytes)
	}
	id := AccountIdentity{c.Account, c.Identity.Issuer, c.Identity.Subject}
	old := s.persons[s.identities[id]]
	if old == nil {
		if c.Email == "" || !validEmail(c.Email) || !provider.Vouches(c.Email) {
			return nil, forbidden("identity provider %q does not vouch for an email of its domains; its admin can say which domains it has, and whether emails are verified", provider.ID)
		}
		old = s.PersonByEmail(c.Email)
	}
	if old == nil {
		if s.persons[c.Person] != nil {
			return nil, conflict("the id is taken; sign in again")
		}
		old = &Person{ID: c.Person, Email: c.Email, Name: c.Name, CreatedAt: v.Now()}
		var f fsm.Faults
		if f.Name("name", old.Name); f.Err() != nil {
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
		return nil, forbidden("%s belongs to somebody else at identity provider %q; an admin can remove that member and invite you", c.Email, provider.ID)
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
func (s *State) admitted(v *fsm.View, provider *Provider, p *Person, c *SignInOIDC) (*Member, *fsm.Error) {
	m := s.memberOf(c.Account, p.ID)
	switch {
	case m == nil && s.Member(c.Account, c.Member) != nil:
		return nil, conflict("the id is taken; sign in again")
	case m == nil && len(s.in(c.Account).members) >= MaxMembers:
		return nil, conflict("account %q has had %d members, which is as many as it can have", c.Account, MaxMembers)
	case m == nil:
		m = s.follow(v, &Member{ID: c.Member, Account: c.Account, Person: p.ID, Status: Active, Joined: true, Vouched: true, CreatedAt: v.Now()}, provider, c.Groups)
		if len(m.Grants) == 0 {
			return nil, forbidden("you are no member of account %q, and none of your groups gives you a role there; ask for an invitation", c.Account)
		}
		return m, nil
	case m.Removed || m.Status == Suspended:
		return nil, forbidden("you are no member of account %q any more; ask for an invitation", c.Account)
	case m.Status == Invited:
		var err *fsm.Error
		if m, err = s.Accept(v, m); err != nil {
			return nil, err
		}
		m.Vouched = true
	}
	if c.Told {
		m = s.follow(v, m, provider, c.Groups)
	}
	return m, nil
}

type providerDocument struct {
	ID          string              `json:"id"`
	Issuer      string              `json:"issuer"`
	ClientID    string              `json:"client_id"`
	Domains     []string            `json:"domains"`
	GroupsClaim string              `json:"groups_claim"`
	Roles       []groupRoleDocument `json:"roles"`
}

type groupRoleDocument struct {
	Group  string `json:"group"`
	Role   string `json:"role"`
	Entity string `json:"entity"`
}

func (p *Provider) document() any {
	d := providerDocument{ID: p.ID, Issuer: p.Issuer, ClientID: p.ClientID, Domains: p.Domains, GroupsClaim: p.GroupsClaim, Roles: []groupRoleDocument{}}
	for _, r := range p.Roles {
		d.Roles = append(d.Roles, groupRoleDocument(r))
	}
	return d
}
