package providers

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/enforcer/wire/togateway"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelcall/setting"
)

func (h *Handlers) providerRoutes() {
	const all, own = "/v1/providers", "/v1/accounts/{account}/providers"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: all, ID: "list-providers", Tag: "providers",
		Summary: "List the providers for all accounts, without their credentials", Reach: api.OfAll},
		func(ctx context.Context, _ *struct{}) (*api.Response[client.List[client.Provider]], error) {
			return h.listProviders(ctx, "")
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: all + "/{id}", ID: "get-provider", Tag: "providers",
		Summary: "Get a provider of the cluster, without its credential", Reach: api.OfAll},
		func(ctx context.Context, in *api.IDInput) (*api.Response[client.Provider], error) {
			return h.getProvider(ctx, "", in.ID)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: all + "/{id}", ID: "put-provider", Tag: "providers",
		Summary: "Create or replace a provider of the cluster; omit the credential to keep it, if kind and base URL are unchanged", Reach: api.OfAll},
		func(ctx context.Context, in *putProviderInput) (*api.Response[client.Provider], error) {
			return h.putProvider(ctx, "", in.ID, &in.Body)
		})
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: all + "/{id}", ID: "delete-provider", Tag: "providers",
		Summary: "Delete a provider of the cluster, with all accounts' budgets at it", Reach: api.OfAll},
		func(ctx context.Context, in *deleteProviderInput) (*api.Done, error) {
			return h.deleteProvider(ctx, "", in)
		})

	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: own, ID: "list-account-providers", Tag: "providers",
		Summary: "List an account's own providers, which are tried before the cluster's", Reach: api.OfAccount, Needs: "provider:read"},
		func(ctx context.Context, in *api.AccountInput) (*api.Response[client.List[client.Provider]], error) {
			return h.listProviders(ctx, in.Account)
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: own + "/{id}", ID: "get-account-provider", Tag: "providers",
		Summary: "Get an account's own provider, without its credential", Reach: api.OfAccount, Needs: "provider:read"},
		func(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Provider], error) {
			return h.getProvider(ctx, in.Account, in.ID)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: own + "/{id}", ID: "put-account-provider", Tag: "providers",
		Summary: "Create or replace an account's own provider; omit the credential to keep it, if kind and base URL are unchanged", Reach: api.OfAccount, Needs: "provider:write"},
		func(ctx context.Context, in *putAccountProviderInput) (*api.Response[client.Provider], error) {
			return h.putProvider(ctx, in.Account, in.ID, &in.Body)
		})
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: own + "/{id}", ID: "delete-account-provider", Tag: "providers",
		Summary: "Delete an account's own provider, with its budgets", Reach: api.OfAccount, Needs: "provider:write"},
		func(ctx context.Context, in *deleteAccountProviderInput) (*api.Done, error) {
			return h.deleteProvider(ctx, in.Account, &in.deleteProviderInput)
		})
}

// describeProvider documents the kinds that the gateway has.
func describeProvider(registry huma.Registry) {
	kind := registry.SchemaFromRef(registry.Schema(reflect.TypeFor[client.Provider](), true, "").Ref).Properties["kind"]
	for _, name := range gateway.Kinds() {
		kind.Enum = append(kind.Enum, name)
	}
}

type putProviderInput struct {
	ID   string `path:"id"`
	Body client.Provider
}

type putAccountProviderInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Provider
}

type deleteProviderInput struct {
	ID          string `path:"id"`
	KeepBudgets bool   `query:"keep_budgets" doc:"leave the budgets at the provider. They also stay while another provider has its id"`
}

type deleteAccountProviderInput struct {
	Account string `path:"account"`
	deleteProviderInput
}

func (h *Handlers) listProviders(ctx context.Context, account string) (*api.Response[client.List[client.Provider]], error) {
	out := &api.Response[client.List[client.Provider]]{Body: client.List[client.Provider]{Items: []client.Provider{}}}
	index, err := h.View(func(v *fsm.View) error {
		for _, p := range stored.Of(v).Providers(account) {
			out.Body.Items = append(out.Body.Items, withWarnings(v, p))
		}
		if account == "" {
			for _, p := range h.fromEnvironment(v) {
				out.Body.Items = append(out.Body.Items, wireFromEnvironment(p))
			}
		}
		return api.MustHaveAccountOrNone(v, account)
	})
	out.Index = index
	search := h.spareSearch(ctx, account)
	for i := range out.Body.Items {
		x := &out.Body.Items[i]
		x.AliasesWithoutSpare = search.Of(x.ID)
		h.warnOfMissingPrice(x)
	}
	return out, err
}

func (h *Handlers) getProvider(ctx context.Context, account, id string) (*api.Response[client.Provider], error) {
	out := new(api.Response[client.Provider])
	index, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccountOrNone(v, account); err != nil {
			return err
		}
		p := stored.Of(v).Provider(account, id)
		if p == nil {
			return api.NotFound("There is no provider %q.", id)
		}
		out.Body = withWarnings(v, p)
		return nil
	})
	out.Index = index
	out.Body.AliasesWithoutSpare = h.spareSearch(ctx, account).Of(id)
	h.warnOfMissingPrice(&out.Body)
	return out, err
}

// isSameServer reports whether a write leaves a provider where it is. A preset describes one server, so only then does it
// stay when it is left out.
func isSameServer(old *stored.Provider, x *client.Provider) bool {
	keepsPreset := old.Preset == "" || x.BaseURL == "" || strings.TrimRight(x.BaseURL, "/") == old.BaseURL
	return old.Kind == x.Kind && keepsPreset
}

func (h *Handlers) putProvider(ctx context.Context, account, id string, x *client.Provider) (*api.Response[client.Provider], error) {
	var old *stored.Provider
	h.Machine().View(func(v *fsm.View) { old = stored.Of(v).Provider(account, id) })
	api.Exists(ctx, old != nil) // one from the environment gives way to it
	if old != nil && isSameServer(old, x) {
		if err := api.KeepOmitted(ctx, x, wireProvider(old)); err != nil {
			return nil, err
		}
	}
	fillFromPreset(x)
	if err := secretsOfProvider(old, x.Kind, strings.TrimRight(x.BaseURL, "/"), x.Project).fillHeaders(h.Vault(), x.Headers); err != nil {
		return nil, err
	}
	x.ID = id
	check := togateway.Provider(account, *x)
	if err := check.Validate(); err != nil {
		return nil, fieldsOf(err)
	}
	p := wire.StoredProvider(account, x)
	p.OnHangup = check.Hangup()
	p.GPTAPI = storedGPTAPI(p, old)
	if x.OwnPrices == nil {
		p.OwnPrices = usualOwnPrices(p, old)
	}
	if x.Credential != "" {
		var err error
		if p.Sealed, err = h.Seal(ctx, x.Credential, account, stored.CredentialField(id)); err != nil {
			return nil, err
		}
	}
	if x.Headers != nil {
		var err error
		if p.SealedHeaders, p.Headers, err = h.sealHeaders(ctx, x.Headers, account, stored.ProviderHeadersField(id)); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, stored.Body(stored.Command{PutProvider: p})); err != nil {
		return nil, err
	}
	return h.getProvider(ctx, account, id)
}

// warnOfMissingPrice adds the request for a self-hosted provider's price to its warnings.
func (h *Handlers) warnOfMissingPrice(x *client.Provider) {
	if h.IsSandbox() { // it lacks the real prices, so a preview asks by itself
		return
	}
	if advice := h.AskForPrice(*x); advice != "" {
		x.Warnings = append(x.Warnings, advice)
	}
}

// usualOwnPrices returns own_prices for a write that leaves it out. A stored provider keeps its setting, since calls
// that have a vendor's price today would be refused without it. old may be nil.
func usualOwnPrices(p, old *stored.Provider) bool {
	if old != nil && identityOf(old).Seller == identityOf(p).Seller {
		return old.OwnPrices
	}
	return identityOf(p).IsSelfHosted()
}

// translatesAtBedrock reports whether gpt_api applies to a provider, which may be nil.
func translatesAtBedrock(p *stored.Provider) bool {
	return p != nil && p.Kind == gateway.KindBedrock && p.Translate
}

// storedGPTAPI returns what is stored of p's gpt_api. Converse is stored as nothing. A write
// that leaves the setting out keeps it, so that a file or a script of that time changes no call.
func storedGPTAPI(p, old *stored.Provider) string {
	switch {
	case !translatesAtBedrock(p), p.GPTAPI == gateway.GPTAPIConverse:
		return ""
	case p.GPTAPI != "":
		return p.GPTAPI
	case translatesAtBedrock(old):
		return old.GPTAPI
	}
	return gateway.GPTAPIOpenAI
}

func (h *Handlers) deleteProvider(ctx context.Context, account string, in *deleteProviderInput) (*api.Done, error) {
	// A namesake from the environment takes over the provider's calls, and so needs its budgets.
	hasSuccessor := h.IsInEnvironment(in.ID)
	setsBudgets := account == "" || h.Allow(ctx, account, "assignment:write", account) == nil
	c := stored.Command{DeleteProvider: &stored.Name{Account: account, ID: in.ID}}
	c.WithBudgets = setsBudgets && !in.KeepBudgets && !hasSuccessor
	if err := h.Propose(ctx, stored.Body(c)); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

// fieldsOf converts the error of a provider's or a sink's Validate.
func fieldsOf(err error) error {
	wrong, ok := errors.AsType[*setting.Faults](err)
	if !ok {
		return err
	}
	var faults schema.Faults
	for _, f := range wrong.Fields {
		faults.Add(f.Field, "%s", f.Text)
	}
	return faults.Err()
}

func wireProvider(p *stored.Provider) client.Provider {
	x := wire.Provider(p)
	x.Models, x.CredentialSet, x.HeaderNames = api.OrNone(p.Models), len(p.Sealed) > 0, p.Headers
	x.CreatedAt, x.UpdatedAt = api.MomentOrNull(p.CreatedAt), api.MomentOrNull(p.UpdatedAt)
	if !p.StandInPrices && p.Preset == "" {
		x.StandInPrices = nil
	}
	if identityOf(p).IsSelfHosted() { // an export must not leave it to the default
		x.OwnPrices = new(p.OwnPrices)
	}
	if translatesAtBedrock(p) {
		x.GPTAPI = cmp.Or(p.GPTAPI, gateway.GPTAPIConverse)
	}
	if x.Aliases == nil {
		x.Aliases = map[string]string{}
	}
	return x
}
