package admintest

import (
	"fmt"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// enroll makes a person an active member of an account, with these roles alone.
func (p *Plane) enroll(account, member string, person people.Person, grants ...people.Grant) {
	p.T.Helper()
	var known *people.Member
	p.Machine.View(func(v *fsm.View) { known = people.Of(v).Member(account, member) })
	if known != nil {
		p.Apply(people.Body(people.SetRoles{By: people.Cluster, Account: account, Member: member, Grants: grants}))
		return
	}
	_, digest := api.NewSecret("")
	p.Apply(people.Body(people.Invite{
		By: people.Cluster, Account: account, Member: member, Person: person, Grants: grants,
		Invitation: people.Invitation{Digest: digest, ExpiresAt: schema.Forever},
	}))
	p.Apply(people.Body(people.AcceptInvitation{Invitation: digest, SignIn: people.SignIn{Proof: people.Proof{Person: person.ID}}}))
}

// TokenOf returns the secret of a new personal token of a member. It has only some permissions, or else all that the member has.
func (p *Plane) TokenOf(account, member string, only ...people.Permission) string {
	p.T.Helper()
	secret, digest := api.NewToken()
	command := people.MakeToken{By: people.By{ID: member}, Token: people.Token{Digest: digest, ID: "tok_" + ulid.Make().String(), Account: account, Name: "test", Permissions: only}}
	p.Machine.View(func(v *fsm.View) {
		s := people.Of(v)
		m := s.Member(account, member)
		command.Token.Person, command.Epoch = m.Person, s.Person(m.Person).Epoch
		for _, permission := range people.Permissions {
			if only == nil && len(s.Places(v, m.Rights(), permission)) > 0 {
				command.Token.Permissions = append(command.Token.Permissions, permission)
			}
		}
	})
	p.Apply(people.Body(command))
	return secret
}

// NewMember makes a member of an account who has some roles, and returns the member's id.
func (p *Plane) NewMember(account string, grants ...people.Grant) string {
	p.T.Helper()
	p.members++
	name := fmt.Sprint("tester", p.members)
	p.enroll(account, "mem_"+name, people.Person{ID: "per_" + name, Email: name + "@" + account + ".test"}, grants...)
	return "mem_" + name
}

// Holding returns the token of a new member of acme who has one role.
func (p *Plane) Holding(role, entity string) string {
	p.T.Helper()
	return p.TokenOf("acme", p.NewMember("acme", people.Grant{Role: role, Entity: entity}))
}

// Ada makes ada@acme.test the member mem_test, with one role in place of any other, and returns her token.
func (p *Plane) Ada(role, entity string) string {
	p.T.Helper()
	p.enroll("acme", "mem_test", people.Person{ID: "per_ada", Email: "ada@acme.test", Name: "Ada"}, people.Grant{Role: role, Entity: entity})
	return p.TokenOf("acme", "mem_test")
}
