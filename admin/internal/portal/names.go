package portal

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/members"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) nameRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/names", ID: "list-names", Tag: "entities", Reads: true,
		Summary: "The names of entities, keys, budgets, members and tokens, by id; what the caller may not see is left out", Reach: api.OfAccount, Needs: api.AnyMember}, h.listNames)
}

type listNamesInput struct {
	Account string `path:"account"`
	Body    client.NamesQuery
}

func (h *Handlers) listNames(ctx context.Context, in *listNamesInput) (*api.Response[client.List[client.Name]], error) {
	ids := slices.Compact(slices.Sorted(slices.Values(in.Body.IDs)))
	budgets := map[string]fsm.Assignment{} // they are read from the store, which no view may wait for
	for _, id := range ids {
		if !strings.HasPrefix(id, "asg_") {
			continue
		}
		x, err := h.Machine().Assignment(in.Account, id)
		isHidden := false
		if err == nil {
			isHidden, err = h.budgets.IsOfFormerCustomer(ctx, &x)
		}
		if err == nil && !isHidden {
			budgets[id] = x
		} else if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return nil, err
		}
	}
	tops, err := h.topsOfEnded(in.Account, ids)
	if err != nil {
		return nil, err
	}
	out := api.Response[client.List[client.Name]]{Body: client.List[client.Name]{Items: []client.Name{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		n := newNamer(ctx, v, in.Account)
		for _, id := range ids {
			var name client.Name
			if x, ok := budgets[id]; ok {
				name = n.budget(&x)
			} else {
				name = cmp.Or(n.entity(cmp.Or(tops[id], id)), n.member(ctx, id), n.token(id))
			}
			if name.Kind == "key" && n.readsCalls(cmp.Or(tops[id], id)) {
				name.Owner = api.KeyOwnerName(ctx, v, in.Account, cmp.Or(tops[id], id))
			}
			if name.Kind != "" {
				name.ID = id
				out.Body.Items = append(out.Body.Items, name)
			}
		}
		return api.MustHaveAccount(v, in.Account)
	})
	return &out, err
}

// namer finds names within one view. Each method returns the zero Name for what the caller may not see.
type namer struct {
	v       *fsm.View
	account string
	who     api.Identity
	reads   func(entity string) bool // nil: all of the account
	places  []string                 // where the caller has any permission
	audits  bool                     // the caller reads the audit trail, which names everybody
}

func newNamer(ctx context.Context, v *fsm.View, account string) *namer {
	n := &namer{v: v, account: account, who: api.Caller(ctx), reads: api.Sees(ctx, v, account, "entity:read"), audits: api.Sees(ctx, v, account, "audit:read") == nil}
	if rights := n.who.In(account); n.reads != nil && rights != nil {
		for _, p := range people.Permissions {
			n.places = append(n.places, people.Of(v).Places(v, rights, p)...)
		}
		n.places = slices.Compact(slices.Sorted(slices.Values(n.places)))
	}
	return n
}

// entity names what the caller may read, the caller's own keys, and the entities above the caller's roles.
func (n *namer) entity(id string) client.Name {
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
	return client.Name{Kind: "entity", Name: api.EntityName(n.v, n.account, id)}
}

// readsCalls reports whether the caller may read a key's calls, which name its member.
func (n *namer) readsCalls(key string) bool {
	j := people.Of(n.v).Judge(n.v, n.who.In(n.account), people.Read("ledger"), key)
	return j.Allowed()
}

func (n *namer) budget(x *fsm.Assignment) client.Name {
	holder := n.entity(x.Entity)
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

// member takes the id of a member or of a person, or an email.
func (n *namer) member(ctx context.Context, id string) client.Name {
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
	if _, seen := members.MemberSeen(ctx, n.v, m); !seen && !n.audits {
		return client.Name{}
	}
	return client.Name{Kind: "member", Name: cmp.Or(s.NameOf(m), s.Address(m)), Email: s.Address(m)}
}

func (n *namer) token(id string) client.Name {
	t := n.v.Token(id)
	if t == nil || !n.audits || !n.who.KnowsToken(t, n.account) {
		return client.Name{}
	}
	return client.Name{Kind: "token", Name: cmp.Or(t.Name, id)}
}

// topsOfEnded maps each of the ids that was a child key, and has ended, to the key at its top. Logins and runs end
// all the time, and the ledger and refusals still name them. It reads the store, so call it outside a view.
func (h *Handlers) topsOfEnded(account string, ids []string) (map[string]string, error) {
	var unknown []string
	h.Machine().View(func(v *fsm.View) {
		for _, id := range ids {
			if strings.HasPrefix(id, "key_") && v.Entity(account, id) == nil {
				unknown = append(unknown, id)
			}
		}
	})
	tops := map[string]string{}
	for _, id := range unknown {
		above, err := access.GoneAbove(h.Machine(), account, id)
		if err != nil {
			return nil, err
		}
		if len(above) > 0 {
			tops[id] = above[len(above)-1]
		}
	}
	return tops, nil
}
