package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Namer finds names within one view. Each method returns the zero Name for what the caller may not see.
type Namer struct {
	ctx     context.Context
	v       *fsm.View
	account string
	who     Identity
	reads   func(entity string) bool // nil: all of the account
	places  []string                 // where the caller has any permission
	audits  bool                     // the caller reads the audit trail, which names everybody
}

// NewNamer returns the caller's namer for an account.
func NewNamer(ctx context.Context, v *fsm.View, account string) *Namer {
	n := &Namer{ctx: ctx, v: v, account: account, who: Caller(ctx), reads: Sees(ctx, v, account, "entity:read"), audits: Sees(ctx, v, account, "audit:read") == nil}
	if rights := n.who.In(account); n.reads != nil && rights != nil {
		for _, p := range people.Permissions {
			n.places = append(n.places, people.Of(v).Places(v, rights, p)...)
		}
		n.places = slices.Compact(sorting.Collect(slices.Values(n.places)))
	}
	return n
}

// Entity names what the caller may read, the caller's own keys, and the entities above the caller's roles.
func (n *Namer) Entity(id string) client.Name {
	e := n.v.Entity(n.account, id)
	if e == nil {
		return client.Name{}
	}
	key := access.Of(n.v).Key(n.account, id)
	readable := n.reads == nil || n.reads(id)
	ownKey := key != nil && n.who.Is(key.Member)
	aboveARole := slices.ContainsFunc(n.places, func(place string) bool { return n.v.Within(n.account, place, id) })
	if !readable && !ownKey && !aboveARole {
		return client.Name{}
	}
	if key != nil {
		return client.Name{Kind: "key", Name: cmp.Or(key.Name, id)}
	}
	return client.Name{Kind: "entity", Name: EntityName(n.v, n.account, id)}
}

// ReadsCalls reports whether the caller may read a key's calls, which name its member.
func (n *Namer) ReadsCalls(key string) bool {
	j := people.Of(n.v).Judge(n.v, n.who.In(n.account), people.Read("ledger"), key)
	return j.Allowed()
}

// Budget names a budget by what has it.
func (n *Namer) Budget(x *schema.Assignment) client.Name {
	holder := n.Entity(x.Entity)
	if holder.Kind == "" {
		return holder
	}
	name := client.Name{Kind: "budget", Name: holder.Name, Entity: x.Entity, Capability: x.Capability, Every: wire.Cadence(x.Cadence).Period()}
	name.Subject, _, _ = strings.Cut(x.Subject, ":") // the value may be none of the caller's business
	if len(x.Models) > 0 {
		name.Models = new([]string(x.Models))
	}
	return name
}

// Member takes the id of a member or of a person, or an email.
func (n *Namer) Member(id string) client.Name {
	s := people.Of(n.v)
	m := s.Member(n.account, id)
	if p := s.Person(id); p != nil {
		m = s.MemberOfPerson(n.account, p.ID)
	} else if m == nil && strings.Contains(id, "@") {
		m = s.MemberByAnyAddress(n.account, id)
	}
	if m == nil {
		return client.Name{}
	}
	may := Sees(n.ctx, n.v, n.account, "member:read")
	isSeen := may == nil || n.who.Is(m.ID) || slices.ContainsFunc(m.Grants, func(g people.Grant) bool { return may(g.Entity) })
	if !isSeen && !n.audits {
		return client.Name{}
	}
	return client.Name{Kind: "member", Name: cmp.Or(s.NameOf(m), s.Address(m)), Email: s.Address(m)}
}

// Token names an access token.
func (n *Namer) Token(id string) client.Name {
	t := n.v.Token(id)
	if t == nil || !n.audits || !n.who.KnowsToken(t, n.account) {
		return client.Name{}
	}
	return client.Name{Kind: "token", Name: cmp.Or(t.Name, id)}
}
