package admin

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

func (a *api) providerRoutes() {
	const all, own = "/v1/providers", "/v1/accounts/{account}/providers"
	handle(a, route{method: http.MethodGet, path: all, id: "list-providers", tag: "providers",
		summary: "List the providers for all accounts, without their credentials", reach: ofAll},
		func(_ context.Context, _ *struct{}) (*answer[client.List[client.Provider]], error) {
			return a.listProviders("")
		})
	handle(a, route{method: http.MethodGet, path: all + "/{id}", id: "get-provider", tag: "providers",
		summary: "Get a provider of the cluster, without its credential", reach: ofAll},
		func(_ context.Context, in *idInput) (*answer[client.Provider], error) {
			return a.getProvider("", in.ID)
		})
	handle(a, route{method: http.MethodPut, path: all + "/{id}", id: "put-provider", tag: "providers",
		summary: "Create or replace a provider of the cluster; omit the credential to keep it, if kind and base URL are unchanged", reach: ofAll},
		func(ctx context.Context, in *putProviderInput) (*answer[client.Provider], error) {
			return a.putProvider(ctx, "", in.ID, &in.Body)
		})
	handle(a, route{method: http.MethodDelete, path: all + "/{id}", id: "delete-provider", tag: "providers",
		summary: "Delete a provider of the cluster", reach: ofAll},
		func(ctx context.Context, in *idInput) (*done, error) { return a.deleteProvider(ctx, "", in.ID) })

	handle(a, route{method: http.MethodGet, path: own, id: "list-account-providers", tag: "providers",
		summary: "List an account's own providers, which are tried before the cluster's", reach: ofAccount, needs: "provider:read"},
		func(_ context.Context, in *accountInput) (*answer[client.List[client.Provider]], error) {
			return a.listProviders(in.Account)
		})
	handle(a, route{method: http.MethodGet, path: own + "/{id}", id: "get-account-provider", tag: "providers",
		summary: "Get an account's own provider, without its credential", reach: ofAccount, needs: "provider:read"},
		func(_ context.Context, in *keyInput) (*answer[client.Provider], error) {
			return a.getProvider(in.Account, in.ID)
		})
	handle(a, route{method: http.MethodPut, path: own + "/{id}", id: "put-account-provider", tag: "providers",
		summary: "Create or replace an account's own provider; omit the credential to keep it, if kind and base URL are unchanged", reach: ofAccount, needs: "provider:write"},
		func(ctx context.Context, in *putAccountProviderInput) (*answer[client.Provider], error) {
			return a.putProvider(ctx, in.Account, in.ID, &in.Body)
		})
	handle(a, route{method: http.MethodDelete, path: own + "/{id}", id: "delete-account-provider", tag: "providers",
		summary: "Delete an account's own provider", reach: ofAccount, needs: "provider:write"},
		func(ctx context.Context, in *keyInput) (*done, error) {
			return a.deleteProvider(ctx, in.Account, in.ID)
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

func (a *api) listProviders(account string) (*answer[client.List[client.Provider]], error) {
	out := &answer[client.List[client.Provider]]{Body: client.List[client.Provider]{Items: []client.Provider{}}}
	index, err := a.view(func(v *fsm.View) error {
		for _, p := range stored.Of(v).Providers(account) {
			out.Body.Items = append(out.Body.Items, wireProvider(p))
		}
		return mayBeNone(v, account)
	})
	out.Index = index
	return out, err
}

func (a *api) getProvider(account, id string) (*answer[client.Provider], error) {
	out := new(answer[client.Provider])
	index, err := a.view(func(v *fsm.View) error {
		if err := mayBeNone(v, account); err != nil {
			return err
		}
		p := stored.Of(v).Provider(account, id)
		if p == nil {
			return notFound("no provider %q", id)
		}
		out.Body = wireProvider(p)
		return nil
	})
	out.Index = index
	return out, err
}

// gatewayProvider returns a provider as the gateway takes it.
func gatewayProvider(id string, x *client.Provider) gateway.Provider {
	return gateway.Provider{
		ID: id, Kind: x.Kind, BaseURL: x.BaseURL, Credential: x.Credential, Models: x.Models, Aliases: x.Aliases, OnHangup: x.OnHangup,
		Headers: x.Headers, PricePrefix: x.PricePrefix, PriceAs: x.PriceAs, PriceFactor: x.PriceFactor,
		Weight: x.Weight, Region: x.Region, Project: x.Project, AliasesOnly: x.AliasesOnly,
		FirstByteTimeoutMS: x.FirstByteTimeoutMS, Translate: x.Translate, APIs: x.APIs, Quirks: x.Quirks, WebSockets: x.WebSockets,
	}
}

func (a *api) putProvider(ctx context.Context, account, id string, x *client.Provider) (*answer[client.Provider], error) {
	check := gatewayProvider(id, x)
	check.Own = account != ""
	if err := check.Validate(); err != nil {
		return nil, fieldsOf(err)
	}
	p := &stored.Provider{
		Account: account, ID: id, Kind: x.Kind, BaseURL: strings.TrimRight(x.BaseURL, "/"), Models: x.Models, Aliases: x.Aliases,
		Priority: int64(x.Priority), OnHangup: check.Hangup(), PricePrefix: x.PricePrefix, PriceAs: x.PriceAs, PriceFactor: x.PriceFactor,
		Weight: int64(x.Weight), Region: x.Region, Project: x.Project, AliasesOnly: x.AliasesOnly,
		FirstByteTimeoutMS: x.FirstByteTimeoutMS, Translate: x.Translate, APIs: x.APIs, Quirks: x.Quirks, WebSockets: x.WebSockets,
	}
	if x.Credential != "" {
		var err error
		if p.Sealed, err = a.seal(ctx, x.Credential, account, stored.CredentialField(id)); err != nil {
			return nil, err
		}
	}
	if x.Headers != nil {
		var err error
		if p.SealedHeaders, p.Headers, err = a.sealHeaders(ctx, x.Headers, account, stored.ProviderHeadersField(id)); err != nil {
			return nil, err
		}
	}
	if err := a.propose(ctx, stored.Body(stored.Command{PutProvider: p})); err != nil {
		return nil, err
	}
	return a.getProvider(account, id)
}

func (a *api) deleteProvider(ctx context.Context, account, id string) (*done, error) {
	if err := a.propose(ctx, stored.Body(stored.Command{DeleteProvider: &stored.Name{Account: account, ID: id}})); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

// fieldsOf converts what the gateway says of a provider or a sink, "provider ID: FIELD: MESSAGE" line by line.
func fieldsOf(err error) error {
	var fields []client.FieldError
	for line := range strings.SplitSeq(err.Error(), "\n") {
		parts := strings.SplitN(line, ": ", 3)
		if len(parts) < 3 {
			parts = []string{"", "body", line}
		}
		fields = append(fields, client.FieldError{Field: parts[1], Message: parts[2]})
	}
	return invalidFields(fields)
}

func wireProvider(p *stored.Provider) client.Provider {
	x := client.Provider{
		ID: p.ID, Kind: p.Kind, BaseURL: p.BaseURL, CredentialSet: len(p.Sealed) > 0, Models: orNone(p.Models), Aliases: p.Aliases,
		Priority: int(p.Priority), OnHangup: p.OnHangup, CreatedAt: momentOrNull(p.CreatedAt), UpdatedAt: momentOrNull(p.UpdatedAt),
		PricePrefix: p.PricePrefix, PriceAs: p.PriceAs, PriceFactor: p.PriceFactor, HeaderNames: p.Headers,
		Weight: int(p.Weight), Region: p.Region, Project: p.Project, AliasesOnly: p.AliasesOnly,
		FirstByteTimeoutMS: p.FirstByteTimeoutMS, Translate: p.Translate, APIs: p.APIs, Quirks: p.Quirks, WebSockets: p.WebSockets,
	}
	if x.Aliases == nil {
		x.Aliases = map[string]string{}
	}
	return x
}
