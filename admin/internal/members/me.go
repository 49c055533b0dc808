package members

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// menus are the console's pages, each with the permissions of which one opens it. Hiding a page is a
// comfort: the guard decides.
var menus = []struct {
	page  string
	needs []people.Permission // at any entity
	whole []people.Permission // at the account, because what they show belongs to no entity
}{
	{"home", []people.Permission{people.KeyOwn}, nil},
	{"overview", []people.Permission{"assignment:read", "ledger:read"}, nil},
	{"budgets", []people.Permission{"assignment:read"}, nil},
	{"explore", []people.Permission{people.UsageRead, people.KeyOwn}, nil},
	{"ledger", []people.Permission{"ledger:read", people.KeyOwn}, nil},
	{"refusals", []people.Permission{"ledger:read", people.KeyOwn}, nil},
	{"keys", []people.Permission{"key:read", people.KeyOwn}, nil},
	{"policies", []people.Permission{"policy:read"}, []people.Permission{"content:read"}},
	{"members", []people.Permission{"member:read", "role:read"}, nil},
	{"audit", nil, []people.Permission{"audit:read"}},
	{"statements", []people.Permission{"statement:read"}, nil},
	{"alerts", []people.Permission{"alert:read"}, nil},
	{"requests", []people.Permission{"request:read", "request:write"}, nil},
	{"prices", []people.Permission{"ledger:read"}, []people.Permission{"account:read", "provider:read"}},
	{"providers", nil, []people.Permission{"provider:read"}},
	{"settings", nil, []people.Permission{"account:read", "token:read", "content:read"}},
}

func (h *Handlers) meRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/me", ID: "get-me", Tag: "members",
		Summary: "Get the caller, their permissions in each account, and the console pages that they can open", Reach: api.OfAny, Needs: api.AnyMember}, h.getMe)
}

func (h *Handlers) getMe(ctx context.Context, _ *struct{}) (*api.Response[client.Me], error) {
	who := api.Caller(ctx)
	out := api.Response[client.Me]{Body: client.Me{Factors: []string{}, Accounts: []client.MyAccount{}}}
	if p := who.Person(); p != nil {
		out.Body.Person, out.Body.Factors = &client.Person{ID: p.ID, Email: p.Email, Name: p.Name}, factorsOf(p)
	}
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		if who.AccessToken() != nil {
			out.Body.Token = new(wireToken(v, who.AccessToken()))
		}
		out.Body.Operator = who.Operates(v)
		out.Body.ClosedAccounts = who.ClosedAccounts(v)
		if who.Token() != nil && who.Bound() == "" {
			return nil // it may do the same in every account
		}
		for _, account := range who.Accounts() {
			if r := who.In(account); r != nil {
				out.Body.Accounts = append(out.Body.Accounts, myAccount(v, r))
			}
		}
		return nil
	})
	h.addAddresses(ctx, &out.Body)
	out.Body.SendsMail = h.Outside().Mail != nil
	return &out, err
}

// addAddresses says where the caller's programs reach the cluster.
func (h *Handlers) addAddresses(ctx context.Context, me *client.Me) {
	r := api.BrowserOf(ctx).Request()
	me.GatewayURL = api.ReachedAt(h.Outside().GatewayURL, r)
	if me.Token != nil || slices.ContainsFunc(me.Accounts, func(x client.MyAccount) bool { return slices.Contains(x.Permissions[x.Account], "token:write") }) {
		me.DataURL = api.ReachedAt(h.Outside().DataURL, r)
	}
}

// factorsOf lists with what a person can prove who he is, besides a password.
func factorsOf(p *people.Person) []string {
	factors := []string{}
	if p.HasApp() {
		factors = append(factors, "totp")
	}
	if len(p.Passkeys) > 0 {
		factors = append(factors, "passkey")
	}
	return factors
}

func myAccount(v *fsm.View, r *people.Rights) client.MyAccount {
	out := client.MyAccount{Account: r.Account, Roles: wireGrants(r.Grants), Permissions: map[string][]string{}, Menus: []string{}}
	if people.Of(v).Member(r.Account, r.ID) != nil {
		out.Member = &r.ID
	}
	if r.SpansCustomers() { // a backend token has a member's role only as a means of judging it
		out.Roles = []client.HeldRole{}
	}
	held := map[people.Permission]bool{}
	for _, p := range people.Permissions {
		for _, entity := range people.Of(v).Places(v, r, p) {
			out.Permissions[entity] = append(out.Permissions[entity], string(p))
			held[p] = true
		}
	}
	ownsKeys := api.OwnsKeys(v, r) // which they must find also when their role has ended
	atAccount := func(p people.Permission) bool { return slices.Contains(out.Permissions[r.Account], string(p)) }
	for _, m := range menus {
		listsOwnKeys := m.page == "home" || m.page == "keys"
		showsOwnKeys := ownsKeys && listsOwnKeys
		holdsAny := slices.ContainsFunc(m.needs, func(p people.Permission) bool { return held[p] })
		if showsOwnKeys || holdsAny || slices.ContainsFunc(m.whole, atAccount) {
			out.Menus = append(out.Menus, m.page)
		}
	}
	return out
}

func wireGrants(grants []people.Grant) []client.HeldRole {
	out := []client.HeldRole{}
	for _, g := range grants {
		out = append(out, client.HeldRole{Role: g.Role, Entity: g.Entity, Source: g.Source, EndsAt: api.MomentOrNull(g.EndsAt)})
	}
	return out
}
