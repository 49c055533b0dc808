package providers

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire/togateway"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// maxTrials bounds the connection tests and test calls that one account runs at once on a node.
const maxTrials = 4

// trials has a channel for each account that has run a test, with a place for each test in progress.
type trials struct{ accounts syncmap.Map }

// begin takes a place for an account that exists. end gives it back.
func (t *trials) begin(account string) (end func(), err error) {
	known, _ := syncmap.Of(&t.accounts).LoadOrStore(account, make(chan struct{}, maxTrials))
	places := known.(chan struct{})
	select {
	case places <- struct{}{}:
		return func() { <-places }, nil
	default:
		return nil, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "There are already %d tests running. Retry when one has finished.", maxTrials)
	}
}

func (h *Handlers) providerTestRoutes() {
	const summary = "Test the connection to a provider, stored or not yet saved, and name the cause of a failure"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/providers/{id}/test", ID: "test-provider", Tag: "providers", Summary: summary, Reach: api.OfAll},
		func(ctx context.Context, in *testProviderInput) (*api.Response[client.ProviderTest], error) {
			return h.testProvider(ctx, "", in.ID, in.Body.Provider)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/providers/{id}/test", ID: "test-account-provider", Tag: "providers",
		Summary: summary, Reach: api.OfAccount, Needs: "provider:write"},
		func(ctx context.Context, in *testAccountProviderInput) (*api.Response[client.ProviderTest], error) {
			return h.testProvider(ctx, in.Account, in.ID, in.Body.Provider)
		})
}

type testProviderInput struct {
	ID   string `path:"id"`
	Body client.ProviderTrial
}

type testAccountProviderInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.ProviderTrial
}

func (h *Handlers) testProvider(ctx context.Context, account, id string, unsaved *client.Provider) (*api.Response[client.ProviderTest], error) {
	var old *stored.Provider
	probe, index, err := h.probeFor(ctx, account, func(s *stored.State) { old = s.Provider(account, id) })
	if err != nil {
		return nil, err
	}
	if unsaved == nil && old == nil {
		return nil, api.NotFound("There is no provider %q.", id)
	}
	if unsaved == nil {
		unsaved = new(wireProvider(old))
	}
	fillFromPreset(unsaved)
	unsaved.ID = id
	p := togateway.Provider(account, *unsaved)
	if err := secretsOfProvider(old, p.Kind, p.BaseURL, p.Project).addTo(h.Vault(), &p.Credential, &p.Headers); err != nil {
		return nil, err
	}
	if err := p.Validate(); err != nil {
		return nil, fieldsOf(err)
	}
	end, err := h.trials.begin(account)
	if err != nil {
		return nil, err
	}
	defer end()
	return &api.Response[client.ProviderTest]{Index: index, Body: probe.Test(ctx, &p)}, nil
}
