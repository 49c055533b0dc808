package members

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// explainToken judges place and role of an access token, each by itself, also after one has refused.
// It holds its role at the account's root, and with it everywhere below. path leads from there to the
// entity.
func explainToken(t *schema.Token, account, action string, path []string) client.Explanation {
	out := client.Explanation{
		Place: client.PlaceSaid{OK: t.Account == "" || t.Account == account, Path: path},
		Role: client.RoleSaid{
			OK: tokenGives(t.Role, action), Needs: action, At: path[len(path)-1], Held: []client.HeldRole{{Role: string(t.Role), Entity: account}}, GivenBy: []string{},
		},
	}
	for _, role := range []schema.Role{schema.RoleRoot, schema.RoleAdmin, schema.RoleAuditor} {
		if tokenGives(role, action) {
			out.Role.GivenBy = append(out.Role.GivenBy, string(role))
		}
	}
	out.Allowed = out.Place.OK && out.Role.OK
	if out.DecidedBy = "role"; !out.Place.OK {
		out.DecidedBy = "place"
	}
	return out
}

// tokenGives says what a token's role allows, as api.Route.admit decides it: administrators everything,
// auditors to read, services nothing here.
func tokenGives(role schema.Role, action string) bool {
	switch role {
	case schema.RoleRoot, schema.RoleAdmin:
		return true
	case schema.RoleAuditor:
		return people.Permission(action).Reads()
	}
	return false
}

func (h *Handlers) explainRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/explain", ID: "explain", Tag: "members", Reads: true,
		Summary: "Explain whether a member or token has a permission on an entity; callers can always ask about themselves, and about others if they can read members there",
		Reach:   api.OfAccount, Needs: api.AnyMember}, h.explain)
}

type explainInput struct {
	Account string `path:"account"`
	Body    client.Question
}

func (h *Handlers) explain(ctx context.Context, in *explainInput) (*api.Response[client.Explanation], error) {
	q := &in.Body
	switch {
	case (q.Member == "") == (q.Token == ""):
		return nil, api.InvalidField("member", "Send exactly one of these fields: \"member\" with a member's ID, or \"token\" with an access token's ID. Do not send the token itself.")
	case q.Action != string(people.PersonErase) && !people.Permission(q.Action).Valid():
		return nil, api.InvalidField("action", "There is no permission %q. Write a resource and an action, such as key:write or ledger:read.", q.Action)
	case q.Member != "":
		return h.explainMember(ctx, in.Account, q, nil)
	}
	var own *people.Token
	var of *people.Member
	h.Machine().View(func(v *fsm.View) { own, of = people.Of(v).OwnToken(in.Account, q.Token, api.Now()) })
	if of != nil {
		q.Member = of.ID
		return h.explainMember(ctx, in.Account, q, own)
	}
	if err := h.Allow(ctx, in.Account, "token:read", in.Account); err != nil {
		return nil, err
	}
	token, err := h.tokenSeen(ctx, q.Token)
	if err != nil {
		return nil, err
	}
	var out api.Response[client.Explanation]
	out.Index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		var path []string
		for id := q.Entity; id != ""; {
			e := v.Entity(in.Account, id)
			if e == nil {
				return api.NoEntity(in.Account, q.Entity)
			}
			path, id = append(path, e.ID), e.Parent
		}
		slices.Reverse(path)
		out.Body = explainToken(token, in.Account, q.Action, path)
		if rights := people.TokenRights(token, in.Account, api.Now()); rights != nil && token.IsNarrowed() && out.Body.Place.OK {
			j := people.Of(v).Judge(v, rights, people.Permission(q.Action), q.Entity)
			out.Body.Allowed = j.Allowed()
			out.Body.Role.OK = j.Role
			out.Body.Place.OK = j.Place
			if !j.Place {
				out.Body.DecidedBy = "place"
			}
		}
		if people.Of(v).Backed(v, token) == nil {
			out.Body.Allowed, out.Body.Role.OK, out.Body.Role.Held = false, false, []client.HeldRole{}
		}
		return nil
	})
	return &out, err
}

// explainMember answers with the judgement that decides the member's own requests, or those of a
// personal token of the member, if by is one.
func (h *Handlers) explainMember(ctx context.Context, account string, q *client.Question, by *people.Token) (*api.Response[client.Explanation], error) {
	if who := api.Caller(ctx); !who.Is(q.Member) {
		if err := h.Allow(ctx, account, "member:read", q.Entity); err != nil {
			return nil, err
		}
	}
	var out api.Response[client.Explanation]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		s := people.Of(v)
		m := s.Member(account, q.Member)
		if v.Account(account) == nil || m == nil || m.Removed {
			return api.NotFound("There is no member %q.", q.Member)
		}
		j := s.Judge(v, &people.Rights{Account: account, ID: m.ID, Grants: m.UnsuspendedGrants()}, people.Permission(q.Action), q.Entity)
		if j.Path == nil {
			return api.NoEntity(account, q.Entity)
		}
		held := slices.DeleteFunc(slices.Clone(m.Grants), func(g people.Grant) bool { return !slices.Contains(j.Path, g.Entity) }) // the others decide nothing here
		out.Body = client.Explanation{
			Allowed: j.Allowed() && m.Status != people.Suspended, DecidedBy: "role", Place: client.PlaceSaid{OK: j.Place, Path: j.Path},
			Role: client.RoleSaid{OK: j.Role, Needs: q.Action, At: j.At, Held: wireGrants(held), GivenBy: s.GivenBy(v.Version(), account, people.Permission(q.Action), v.Entity(account, j.At).Type)},
		}
		if !j.Place {
			out.Body.DecidedBy = "place"
		}
		if by != nil {
			if out.Body.Token = explainOwnToken(v, by, m, q.Action); out.Body.Allowed && !out.Body.Token.OK {
				out.Body.Allowed, out.Body.DecidedBy = false, "token"
			}
		}
		if m.Status != people.Active {
			out.Body.Status = string(m.Status)
		} else if !j.Allowed() && m.IsSuspendedIn(v, q.Entity) {
			out.Body.Status = string(people.Suspended)
		}
		return nil
	})
	return &out, err
}

// explainOwnToken judges a personal token by itself, whatever roles its member has.
func explainOwnToken(v *fsm.View, t *people.Token, m *people.Member, action string) *client.TokenSaid {
	s := people.Of(v)
	out := &client.TokenSaid{Owner: *api.WireOwner(v, m.Account, m.ID), Closed: s.Lacks(t.Shown(), s.ToEnter(m)) != people.LacksNothing}
	for _, p := range t.Permissions {
		out.Permissions = append(out.Permissions, string(p))
	}
	out.OK = !out.Closed && people.Permission(action).IsAmong(t.Permissions)
	return out
}
