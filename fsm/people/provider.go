package people

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Provider is a company's own system by which its people sign in to its account, with OpenID Connect.
//
// The account's owner has chosen the provider, and may make it say anything. So it speaks for people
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

	MoveKeys bool `msgpack:"k,omitempty"` // see moveWithGroups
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

// factor is the factor of the sessions that the provider begins.
func (p *Provider) factor() string { return FactorOIDC + p.Account + "/" + p.ID }

// Vouches reports whether the provider may say whose an email is.
func (p *Provider) Vouches(email string) bool {
	return slices.Contains(p.Domains, email[strings.LastIndexByte(email, '@')+1:])
}

// ProvidersFor returns the ids of the identity providers by which a member can sign in: those that know them, or may vouch
// for their address.
func (s *State) ProvidersFor(m *Member) (ids []string) {
	for _, p := range s.Providers(m.Account) {
		isKnown := slices.ContainsFunc(s.Person(m.Person).Identities, func(i AccountIdentity) bool {
			return i.Account == p.Account && i.Issuer == p.Issuer
		})
		if isKnown || p.Vouches(s.Address(m)) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// checkGroupRoles checks what groups shall give, after the faults that f has. The caller must be able to
// give it himself. source is what has the groups.
func (s *State) checkGroupRoles(
	v fsm.ModuleView, f *schema.Faults, by *Rights, roles []GroupRole, source string,
) *schema.Error {
	if len(roles) > MaxGroupRoles {
		f.Add("roles", "You have listed %d group-to-role mappings, and the limit is %d. Remove some of them.", len(roles), MaxGroupRoles)
	}
	if err := f.Err(); err != nil {
		return err
	}
	for i, r := range roles {
		field := fmt.Sprintf("roles[%d]", i)
		if r.Group == "" {
			f.Add(field+".group", "The group's name is missing. Enter it exactly as your %s has it.", source)
		}
		if refused := s.checkGrant(v, f, field, by, "", Grant{Role: r.Role, Entity: r.Entity}); refused != nil {
			return refused
		}
	}
	return f.Err()
}

// PutProvider makes or changes an identity provider. A role goes with its mapping.
type PutProvider struct {
	By       By       `msgpack:"b"`
	Provider Provider `msgpack:"p"`
}

func (PutProvider) kind() kind { return kindPutProvider }

func (c PutProvider) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p := c.Provider
	if v.Account(p.Account) == nil {
		return plan, notFound("There is no account %q.", p.Account)
	}
	by := s.rights(v, p.Account, c.By)
	if !s.Rules(v, by) {
		return plan, forbidden("You need an owner's permissions to add or change an identity provider, because it controls who can sign in to %s. Ask an owner.", message.Account(p.Account))
	}
	var f schema.Faults
	f.ID("id", "identity provider's ID", p.ID)
	if len(p.Domains) > MaxDomains {
		f.Add("domains", "The identity provider has %d domains. Keep at most %d.", len(p.Domains), MaxDomains)
	}
	if err := s.checkGroupRoles(v, &f, by, p.Roles, "provider"); err != nil {
		return plan, err
	}
	old := s.Provider(p.Account, p.ID)
	var from any
	if p.CreatedAt, p.UpdatedAt = v.Now(), v.Now(); old != nil {
		p.CreatedAt, from = old.CreatedAt, old.document()
	} else if len(s.Providers(p.Account)) >= MaxProviders {
		return plan, conflict("The account %s has %d identity providers, which is the limit. Delete one first.", message.Account(p.Account), MaxProviders)
	}
	plan.Do = func(t *fsm.Txn) {
		if old != nil && old.Issuer != p.Issuer {
			s.endVouched(t, old, v.Now())
		}
		s.providers[place{p.Account, p.ID}] = &p
		t.Put(rowProvider+p.Account+"\x00"+p.ID, p)
		t.Audit("identity_provider.put", p.Account, p.ID, from, p.document())
		if old != nil && !v.Old(replay.RolesOutliveMappings) {
			s.dropGroupRoles(t, &p, c.By.ID, func(g Grant) bool { return !p.stillGives(old, g) })
		}
	}
	return plan, nil
}

// DeleteProvider deletes an identity provider. Its sessions, and the roles that its groups gave, go with it.
type DeleteProvider struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (DeleteProvider) kind() kind { return kindDeleteProvider }

func (c DeleteProvider) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	old := s.Provider(c.Account, c.ID)
	if old == nil {
		return plan, notFound("There is no identity provider %[2]q.", c.Account, c.ID)
	}
	if s.rules[c.Account] == RequireOIDC && len(s.Providers(c.Account)) == 1 {
		return plan, conflict("The account %s requires SSO, and this is its last identity provider. Stop requiring SSO first.", message.Account(c.Account))
	}
	if len(s.Providers(c.Account)) == 1 && s.ownersNeedProvider(c.Account) {
		return plan, conflict("You cannot delete this identity provider, because the owners of %s have no other way to sign in. First add an owner who signs in with a password.", message.Account(c.Account))
	}
	plan.Do = func(t *fsm.Txn) {
		s.dropGroupRoles(t, &Provider{Account: old.Account, ID: old.ID}, "", func(Grant) bool { return true })
		s.endVouched(t, old, v.Now())
		delete(s.providers, place{c.Account, c.ID})
		t.Delete(rowProvider + c.Account + "\x00" + c.ID)
		t.Audit("identity_provider.delete", c.Account, c.ID, old.document(), nil)
	}
	return plan, nil
}

// stillGives reports whether a role from a provider's groups outlasts an edit. Groups are not stored, so the role goes if
// any mapping that may have given it is gone. A member who has it by another group gets it back at their next sign-in.
func (p *Provider) stillGives(old *Provider, g Grant) bool {
	isVanished := func(r GroupRole) bool {
		return r.gives(g) && !slices.ContainsFunc(p.Roles, func(kept GroupRole) bool { return kept.gives(g) && kept.Group == r.Group })
	}
	return p.gives(g) && !slices.ContainsFunc(old.Roles, isVanished)
}

// gives reports whether any of a provider's mappings gives a role.
func (p *Provider) gives(g Grant) bool {
	return slices.ContainsFunc(p.Roles, func(r GroupRole) bool { return r.gives(g) })
}

func (r GroupRole) gives(g Grant) bool { return r.Role == g.Role && r.Entity == g.Entity }

// dropGroupRoles takes from all members those roles of a provider's groups that are gone. The last owner stays. Members are
// visited one after the other and the author last, so that the owner who stays is the author if possible.
func (s *State) dropGroupRoles(t *fsm.Txn, p *Provider, author string, isGone func(Grant) bool) {
	ids := slices.Clone(s.MemberIDs(p.Account))
	if at := slices.Index(ids, author); at >= 0 {
		ids = append(slices.Delete(ids, at, at+1), author)
	}
	for _, id := range ids {
		m := s.Member(p.Account, id)
		next := *m
		next.UpdatedAt = t.View().Now()
		next.Grants = slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool { return g.Source == p.Source() && isGone(g) })
		if s.checkOwner(m, &next) != nil {
			next.Grants = append(next.Grants, Grant{Role: Owner, Entity: m.Account, Source: p.Source()})
		}
		next.keepUnconfirmed(m, p)
		if !slices.Equal(next.Grants, m.Grants) || !slices.Equal(next.Unconfirmed, m.Unconfirmed) {
			s.storeMember(t, &next, "member.roles")
		}
	}
}

// keepUnconfirmed is for the next form of a member whose groups at a provider are unknown. It notes the roles from that
// provider which the member has lost, and which some mapping still gives.
func (m *Member) keepUnconfirmed(old *Member, p *Provider) {
	m.dropUnconfirmed(p)
	for _, g := range old.keyGrants() {
		isLost := g.Source == p.Source() && !slices.Contains(m.Grants, g)
		if isLost && p.gives(g) {
			m.Unconfirmed = append(m.Unconfirmed, g)
		}
	}
}

// dropUnconfirmed is for the next form of a member whose groups a provider has listed.
func (m *Member) dropUnconfirmed(p *Provider) {
	m.Unconfirmed = slices.DeleteFunc(slices.Clone(m.Unconfirmed), func(g Grant) bool { return g.Source == p.Source() })
}

// ownersNeedProvider reports whether an account has owners, and none of them enters without an identity provider.
func (s *State) ownersNeedProvider(account string) bool {
	for _, m := range s.in(account).members {
		if m.owns() && !m.Vouched {
			return false
		}
	}
	return s.in(account).owners > 0
}

// endVouched ends the sessions that a provider has begun, and the personal tokens that they have made.
func (s *State) endVouched(t *fsm.Txn, p *Provider, now int64) {
	t.SignedOut(p.Account, "", func(factors []string) bool { return slices.Contains(factors, p.factor()) })
	for _, id := range s.MemberIDs(p.Account) {
		person := s.Member(p.Account, id).Person
		for _, x := range s.Sessions(person, now) {
			if slices.Contains(x.Factors, p.factor()) {
				s.end(t, person, x.Digest)
			}
		}
		for _, x := range s.Tokens(person, now) {
			if slices.Contains(x.Factors, p.factor()) {
				s.end(t, person, x.Digest)
			}
		}
	}
}

// follow returns a member with the roles that his groups at a provider give him.
func (s *State) follow(v fsm.ModuleView, m *Member, p *Provider, groups []string) *Member {
	next, _ := s.followGroups(v, m, p.Source(), p.Roles, groups)
	return next
}

// followGroups returns a member with the roles that his groups give him, by the rules of a source. It touches
// no roles of another source. It does not take the last owner from an account; kept says that it would have.
func (s *State) followGroups(v fsm.ModuleView, m *Member, source string, rules []GroupRole, groups []string) (next *Member, kept bool) {
	x := *m
	x.UpdatedAt = v.Now()
	x.Grants = slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool { return g.Source == source })
	for _, r := range rules {
		g := Grant{Role: r.Role, Entity: r.Entity, Source: source}
		role, e := s.roleAt(v, m.Account, r.Role), v.Entity(m.Account, r.Entity)
		if slices.Contains(groups, r.Group) && role != nil && e != nil && role.givenAt(v.Version(), e.Type) && len(x.Grants) < MaxGrants && !slices.ContainsFunc(x.Grants, g.same) {
			x.Grants = append(x.Grants, g)
		}
	}
	if kept = s.checkOwner(m, &x) != nil; kept {
		x.Grants = append(x.Grants, Grant{Role: Owner, Entity: m.Account, Source: source})
	}
	return &x, kept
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

	MoveKeys bool `json:"move_keys,omitempty"`
}

func (p *Provider) document() any {
	d := providerDocument{ID: p.ID, Issuer: p.Issuer, ClientID: p.ClientID, Domains: p.Domains, GroupsClaim: p.GroupsClaim, Roles: []groupRoleDocument{}}
	for _, r := range p.Roles {
		d.Roles = append(d.Roles, groupRoleDocument(r))
	}
	return d
}
