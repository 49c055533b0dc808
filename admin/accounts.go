package admin

import (
	"context"
	"net/http"
	"reflect"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (a *api) accountRoutes() {
	const path = "/v1/accounts/{account}"
	handle(a, route{method: http.MethodGet, path: "/v1/accounts", id: "list-accounts", tag: "accounts",
		summary: "List accounts", reach: ofAny, needs: anyMember}, a.listAccounts)
	handle(a, route{method: http.MethodPut, path: path, id: "put-account", tag: "accounts",
		summary: "Create an account, or change its name or time zone", reach: ofAccount, needs: "account:write"}, a.putAccount)
	handle(a, route{method: http.MethodGet, path: path, id: "get-account", tag: "accounts",
		summary: "Get an account", reach: ofAccount, needs: anyMember}, a.getAccount)
	handle(a, route{method: http.MethodPost, path: path + "/freeze", id: "freeze-account", tag: "accounts",
		summary: "Freeze an account: refuse all its checks; events are still recorded", reach: ofAccount, needs: "account:write"}, a.freeze(true))
	handle(a, route{method: http.MethodPost, path: path + "/unfreeze", id: "unfreeze-account", tag: "accounts",
		summary: "Unfreeze an account", reach: ofAccount, needs: "account:write"}, a.freeze(false))
}

type listAccountsInput struct {
	Search string `query:"search" maxLength:"128" doc:"part of an id or a name, in any case"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After  string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listAccounts(ctx context.Context, in *listAccountsInput) (*answer[client.List[client.Account]], error) {
	if in.After != "" && !fsm.ValidID(in.After) {
		return nil, invalidField("after", "is not a cursor of this list")
	}
	out := &answer[client.List[client.Account]]{Index: a.applied(), Body: client.List[client.Account]{Items: []client.Account{}}}
	ids := a.accountsSeen(ctx, in.Search)
	from, _ := slices.BinarySearch(ids, in.After+"\x00")
	if ids = ids[from:]; len(ids) > in.Limit {
		ids = ids[:in.Limit]
		out.Body.Next = &ids[in.Limit-1]
	}
	for _, id := range ids {
		if found, err := a.readAccount(id); err == nil {
			out.Body.Items = append(out.Body.Items, found.Body)
		}
	}
	return out, nil
}

type putAccountInput struct {
	Account string `path:"account"`
	Body    client.Account
}

func (a *api) putAccount(ctx context.Context, in *putAccountInput) (*answer[client.Account], error) {
	if in.Body.ID != "" && in.Body.ID != in.Account {
		return nil, invalidField("id", "is %q, but the path says %q", in.Body.ID, in.Account)
	}
	put := fsm.PutAccount{ID: in.Account, Name: in.Body.Name, Timezone: in.Body.Timezone}
	var err error
	if put.Pseudonymize, err = a.pseudonymize(ctx, in.Account, in.Body.Pseudonymize); err != nil {
		return nil, err
	}
	if put.Name == "" {
		old, err := a.readAccount(in.Account)
		if err != nil || in.Body.SignIn == nil && in.Body.EmbedOrigins == nil && in.Body.DetectSubjects == nil && in.Body.Pseudonymize == nil {
			return nil, invalidField("name", "is required: the account's display name")
		}
		put.Name = old.Body.Name
	}
	if err := a.propose(ctx, put); err != nil {
		return nil, err
	}
	if rule := in.Body.SignIn; rule != nil {
		if err := a.requireSignIn(ctx, in.Account, people.Require(rule.Require)); err != nil {
			return nil, err
		}
	}
	if detect := in.Body.DetectSubjects; detect != nil {
		if err := a.propose(ctx, gateway.Body(gateway.Command{PutSettings: &gateway.Settings{Account: in.Account, NoDetection: !*detect}})); err != nil {
			return nil, err
		}
	}
	if origins := in.Body.EmbedOrigins; origins != nil {
		if err := a.propose(ctx, embed.Body(embed.Command{Origins: &embed.Origins{Account: in.Account, List: *origins}})); err != nil {
			return nil, err
		}
	}
	return a.readAccount(in.Account)
}

func (a *api) getAccount(_ context.Context, in *accountInput) (*answer[client.Account], error) {
	return a.readAccount(in.Account)
}

func (a *api) freeze(frozen bool) func(context.Context, *accountInput) (*answer[client.Account], error) {
	return func(ctx context.Context, in *accountInput) (*answer[client.Account], error) {
		if err := a.propose(ctx, fsm.FreezeAccount{ID: in.Account, Frozen: frozen}); err != nil {
			return nil, err
		}
		return a.readAccount(in.Account)
	}
}

func (a *api) readAccount(id string) (*answer[client.Account], error) {
	var out answer[client.Account]
	index, err := a.view(func(v *fsm.View) error {
		x := v.Account(id)
		if x == nil {
			return noAccount(id)
		}
		out.Body = wireAccount(v, x)
		return nil
	})
	out.Index = index
	return &out, err
}

// describeAccount documents that an account is put with its name, or with one of the other settings.
func describeAccount(registry huma.Registry) {
	s := registry.SchemaFromRef(registry.Schema(reflect.TypeFor[client.Account](), true, "").Ref)
	s.AnyOf = []*huma.Schema{{Required: []string{"name"}}, {Required: []string{"sign_in"}}, {Required: []string{"embed_origins"}}, {Required: []string{"detect_subjects"}}, {Required: []string{"pseudonymize"}}}
}

func wireAccount(v *fsm.View, x *fsm.Account) client.Account {
	out := client.Account{
		ID: x.ID, Name: x.Name, Timezone: x.Zone(), Frozen: x.Frozen, PurgeAt: purgeAt(v, x.ID),
		CreatedAt: momentOrNull(x.CreatedAt), UpdatedAt: momentOrNull(x.UpdatedAt),
	}
	if require := people.Of(v).Requires(x.ID); require != people.RequireNothing {
		out.SignIn = &client.SignInRule{Require: string(require)}
	}
	if gateway.Of(v).Settings(x.ID).NoDetection {
		out.DetectSubjects = new(false)
	}
	if subjects := x.Pseudonyms.Covered(); len(subjects) > 0 {
		out.Pseudonymize = &subjects
	}
	if origins := embed.Of(v).Origins(x.ID); len(origins) > 0 {
		out.EmbedOrigins = &origins
	}
	return out
}

// requireSignIn sets how people have to sign in to enter an account. Nobody locks himself out.
func (a *api) requireSignIn(ctx context.Context, account string, require people.Require) error {
	set := people.RequireSignIn{Account: account, Require: require}
	who := whoAsks(ctx)
	if who.person != nil && who.session == nil {
		return forbidden("sign in to change this: a personal token does not show that you would still get in")
	}
	if who.session != nil {
		set.Factors = who.session.Factors
	}
	return a.propose(ctx, people.Body(set))
}
