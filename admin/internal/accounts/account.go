package accounts

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
)

func (h *Handlers) accountRoutes() {
	const path = "/v1/accounts/{account}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts", ID: "list-accounts", Tag: "accounts",
		Summary: "List accounts", Reach: api.OfAny, Needs: api.AnyMember}, h.listAccounts)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-account", Tag: "accounts",
		Summary: "Create an account, or change its name or time zone", Reach: api.OfAccount, Needs: "account:write"}, h.putAccount)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-account", Tag: "accounts",
		Summary: "Get an account", Reach: api.OfAccount, Needs: api.AnyMember}, h.getAccount)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/freeze", ID: "freeze-account", Tag: "accounts",
		Summary: "Freeze an account: refuse all its checks; events are still recorded", Reach: api.OfAccount, Needs: "account:write"}, h.freeze(true))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/unfreeze", ID: "unfreeze-account", Tag: "accounts",
		Summary: "Unfreeze an account", Reach: api.OfAccount, Needs: "account:write"}, h.freeze(false))
}

type listAccountsInput struct {
	Search string `query:"search" maxLength:"128" doc:"part of an id or a name, in any case"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After  string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listAccounts(ctx context.Context, in *listAccountsInput) (*api.Response[client.List[client.Account]], error) {
	if in.After != "" && !schema.ValidID(in.After) {
		return nil, api.BadCursor()
	}
	out := &api.Response[client.List[client.Account]]{Index: h.Applied(), Body: client.List[client.Account]{Items: []client.Account{}}}
	ids := h.AccountsSeen(ctx, in.Search)
	from, _ := slices.BinarySearch(ids, in.After+"\x00")
	if ids = ids[from:]; len(ids) > in.Limit {
		ids = ids[:in.Limit]
		out.Body.Next = &ids[in.Limit-1]
	}
	for _, id := range ids {
		if found, err := h.readAccount(id); err == nil {
			out.Body.Items = append(out.Body.Items, found.Body)
		}
	}
	return out, nil
}

type putAccountInput struct {
	Account string `path:"account"`
	Body    client.Account
}

func (h *Handlers) putAccount(ctx context.Context, in *putAccountInput) (*api.Response[client.Account], error) {
	if in.Body.ID != "" && in.Body.ID != in.Account {
		return nil, api.InvalidField("id", "The body has the ID %q, but the path has %q. Leave the ID out of the body.", in.Body.ID, in.Account)
	}
	if err := cmp.Or(checkUserHeaders(&in.Body), checkHelp(&in.Body), h.checkFrozenKept(in)); err != nil {
		return nil, err
	}
	put := fsm.PutAccount{ID: in.Account, Name: in.Body.Name, Timezone: in.Body.Timezone}
	put.RefuseUnknownEntities = in.Body.RefuseUnknownEntities
	isNew := false
	h.Machine().View(func(v *fsm.View) {
		isNew = v.Account(in.Account) == nil
		// An account without a time zone reads as UTC, and writing that back is no change.
		if stored := v.Account(in.Account); stored != nil && stored.Timezone == "" && put.Timezone == stored.Zone() {
			put.Timezone = ""
		}
	})
	rule, err := h.signInRule(ctx, in.Account, in.Body.SignIn)
	if err != nil {
		return nil, err
	}
	if put.Pseudonymize, err = h.pseudonymize(ctx, in.Account, in.Body.Pseudonymize); err != nil {
		return nil, err
	}
	if isNew && in.Body.Pseudonymize == nil {
		put.Pseudonymize = &fsm.Pseudonymize{Subjects: fsm.PeopleSubjects()}
	}
	if put.Name == "" {
		old, err := h.readAccount(in.Account)
		x := &in.Body
		hasSettings := x.SignIn != nil || x.EmbedOrigins != nil || hasGatewaySettings(x) || x.Pseudonymize != nil || x.RefuseUnknownEntities != nil
		isEmpty := !hasSettings && x.Timezone == ""
		if err != nil || isEmpty {
			return nil, api.InvalidField("name", "The account needs a name.")
		}
		put.Name = old.Body.Name
	}
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	if rule != nil {
		if err := h.Propose(ctx, people.Body(*rule)); err != nil {
			return nil, err
		}
	}
	if hasGatewaySettings(&in.Body) {
		if err := h.putGatewaySettings(ctx, in.Account, &in.Body); err != nil {
			return nil, err
		}
	}
	if origins := in.Body.EmbedOrigins; origins != nil {
		if err := h.Propose(ctx, embed.Body(embed.Command{Origins: &embed.Origins{Account: in.Account, List: *origins}})); err != nil {
			return nil, err
		}
	}
	return h.readAccount(in.Account)
}

// checkFrozenKept refuses a PUT that is meant to freeze an account.
func (h *Handlers) checkFrozenKept(in *putAccountInput) error {
	var stored schema.Account
	h.Machine().View(func(v *fsm.View) { stored = *cmp.Or(v.Account(in.Account), &stored) })
	if in.Body.Frozen && !stored.Frozen {
		return api.Conflict("A PUT request cannot freeze an account. Leave \"frozen\" out of the body. To freeze the account, use POST /v1/accounts/%s/freeze.", in.Account)
	}
	return nil
}

func hasGatewaySettings(x *client.Account) bool {
	return x.DetectSubjects != nil || x.EndUserHeader != nil || x.MemberHeader != nil || x.HelpText != nil || x.HelpURL != nil
}

func checkUserHeaders(x *client.Account) error {
	for i, name := range []string{api.OrEmpty(x.EndUserHeader), api.OrEmpty(x.MemberHeader)} {
		if err := input.CheckUserHeader(name); name != "" && err != nil {
			return api.InvalidField([]string{"end_user_header", "member_header"}[i], "%v", err)
		}
	}
	return nil
}

func checkHelp(x *client.Account) error {
	if err := input.CheckHelpText(api.OrEmpty(x.HelpText)); err != nil {
		return api.InvalidField("help_text", "%v", err)
	}
	if err := input.CheckHelpURL(api.OrEmpty(x.HelpURL)); err != nil {
		return api.InvalidField("help_url", "%v", err)
	}
	return nil
}

// putGatewaySettings changes the settings that x has, and keeps the others.
func (h *Handlers) putGatewaySettings(ctx context.Context, account string, x *client.Account) error {
	var s gateway.Settings
	h.Machine().View(func(v *fsm.View) { s = gateway.Of(v).Settings(account) })
	if x.DetectSubjects != nil {
		s.NoDetection = !*x.DetectSubjects
	}
	s.EndUserHeader, s.MemberHeader = *cmp.Or(x.EndUserHeader, &s.EndUserHeader), *cmp.Or(x.MemberHeader, &s.MemberHeader)
	s.HelpText, s.HelpURL = strings.TrimSpace(*cmp.Or(x.HelpText, &s.HelpText)), *cmp.Or(x.HelpURL, &s.HelpURL)
	return h.Propose(ctx, gateway.Body(gateway.Command{PutSettings: &s}))
}

func (h *Handlers) getAccount(_ context.Context, in *api.AccountInput) (*api.Response[client.Account], error) {
	return h.readAccount(in.Account)
}

func (h *Handlers) freeze(frozen bool) func(context.Context, *api.AccountInput) (*api.Response[client.Account], error) {
	return func(ctx context.Context, in *api.AccountInput) (*api.Response[client.Account], error) {
		if err := h.Propose(ctx, fsm.FreezeAccount{ID: in.Account, Frozen: frozen}); err != nil {
			return nil, err
		}
		return h.readAccount(in.Account)
	}
}

func (h *Handlers) readAccount(id string) (*api.Response[client.Account], error) {
	var out api.Response[client.Account]
	index, err := h.View(func(v *fsm.View) error {
		x := v.Account(id)
		if x == nil {
			return api.NoAccount(id)
		}
		out.Body = wireAccount(v, x)
		return nil
	})
	if err != nil {
		return &out, err
	}
	out.Index = index
	invoice, err := h.Machine().InvoiceSettings(id)
	if invoice.Currency != "USD" {
		out.Body.Currency = invoice.Currency
	}
	return &out, err
}

// describeAccount documents that an account is put with its name, or with one of the other settings.
func describeAccount(registry huma.Registry) {
	s := registry.SchemaFromRef(registry.Schema(reflect.TypeFor[client.Account](), true, "").Ref)
	s.AnyOf = []*huma.Schema{{Required: []string{"name"}}, {Required: []string{"sign_in"}}, {Required: []string{"embed_origins"}}, {Required: []string{"detect_subjects"}}, {Required: []string{"pseudonymize"}},
		{Required: []string{"end_user_header"}}, {Required: []string{"member_header"}},
		{Required: []string{"help_text"}}, {Required: []string{"help_url"}}, {Required: []string{"refuse_unknown_entities"}}}
}

func wireAccount(v *fsm.View, x *schema.Account) client.Account {
	out := client.Account{
		ID: x.ID, Name: x.Name, Timezone: x.Zone(), TimezoneRules: string(v.ZoneRules()), Frozen: x.Frozen, PurgeAt: purgeAt(v, x.ID),
		CreatedAt: api.MomentOrNull(x.CreatedAt), UpdatedAt: api.MomentOrNull(x.UpdatedAt),
	}
	if require := people.Of(v).Requires(x.ID); require != people.RequireNothing {
		out.SignIn = &client.SignInRule{Require: string(require)}
	}
	settings := gateway.Of(v).Settings(x.ID)
	if out.EndUserHeader, out.MemberHeader = api.OrNull(settings.EndUserHeader), api.OrNull(settings.MemberHeader); settings.NoDetection {
		out.DetectSubjects = new(false)
	}
	out.HelpText, out.HelpURL = api.OrNull(settings.HelpText), api.OrNull(settings.HelpURL)
	if x.RefuseUnknownEntities {
		out.RefuseUnknownEntities = new(true)
	}
	if subjects := x.Pseudonyms.Covered(); len(subjects) > 0 {
		out.Pseudonymize = &subjects
	}
	if origins := embed.Of(v).Origins(x.ID); len(origins) > 0 {
		out.EmbedOrigins = &origins
	}
	return out
}

// signInRule returns the command that sets how people have to sign in to enter an account, or nil if x asks for no change.
// Nobody locks themselves out, and nothing that a weaker sign-in may have made loosens the rule.
func (h *Handlers) signInRule(ctx context.Context, account string, x *client.SignInRule) (*people.RequireSignIn, error) {
	if x == nil {
		return nil, nil
	}
	who := api.Caller(ctx)
	set := &people.RequireSignIn{Account: account, Require: people.Require(x.Require)}
	var old people.Require
	h.Machine().View(func(v *fsm.View) { old = people.Of(v).Requires(account) })
	isOperatorsToken := who.Token() != nil && who.Token().Member == ""
	switch {
	case set.Require == old:
		return nil, nil
	case who.Session() != nil:
		set.Factors = who.Session().Factors
	case who.Person() != nil:
		return nil, api.Forbidden("A personal token cannot change whether 2FA or SSO is required, because you could lock yourself out. Sign in to the console to change this setting.")
	case set.Require.Loosens(old) && !isOperatorsToken:
		return nil, api.Forbidden("You cannot relax the account's 2FA or SSO requirement with this token. Sign in to the console as an owner, or use the root token.")
	}
	return set, h.AllowForOperators(ctx, people.Body(*set)) // before the request writes anything else
}
