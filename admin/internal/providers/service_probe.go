package providers

import (
	"cmp"
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

func (h *Handlers) serviceTestRoutes() {
	const summary = "Test the connection to an MCP server, stored or not yet saved, and list its tools"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/mcp-servers/{id}/test", ID: "test-mcp-server", Tag: "providers", Summary: summary, Reach: api.OfAll},
		func(ctx context.Context, in *putServiceInput[client.MCPServerTrial]) (*api.Response[client.ServiceTest], error) {
			return h.testMCPServer(ctx, "", in.ID, in.Body.MCPServer)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/mcp-servers/{id}/test", ID: "test-account-mcp-server", Tag: "providers",
		Summary: summary, Reach: api.OfAccount, Needs: "provider:write"},
		func(ctx context.Context, in *putAccountServiceInput[client.MCPServerTrial]) (*api.Response[client.ServiceTest], error) {
			return h.testMCPServer(ctx, in.Account, in.ID, in.Body.MCPServer)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/guardrails/{id}/test", ID: "test-guardrail", Tag: "providers",
		Summary: "Test the connection to a guardrail's service, stored or not yet saved, with one harmless text", Reach: api.OfAccount, Needs: "content:write"},
		func(ctx context.Context, in *putAccountServiceInput[client.GuardrailTrial]) (*api.Response[client.ServiceTest], error) {
			return h.testGuardrail(ctx, in.Account, in.ID, in.Body.Guardrail)
		})
}

func (h *Handlers) serviceHealthRoutes() {
	type list = api.Response[client.List[client.ServiceHealth]]
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/mcp-server-health", ID: "list-mcp-server-health", Tag: "providers",
		Summary: "Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory", Reach: api.OfAll},
		func(ctx context.Context, in *healthInput) (*list, error) {
			return listHealth(ctx, h, "", client.ServiceMCPServer, in.Unsolved, wireServiceHealth)
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/mcp-server-health", ID: "list-account-mcp-server-health", Tag: "providers",
		Summary: "Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory", Reach: api.OfAccount, Needs: "provider:read"},
		func(ctx context.Context, in *accountHealthInput) (*list, error) {
			return listHealth(ctx, h, in.Account, client.ServiceMCPServer, in.Unsolved, wireServiceHealth)
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/guardrail-health", ID: "list-guardrail-health", Tag: "providers",
		Summary: "Errors and latency of an account's guardrails in the last hour; nodes keep them in memory", Reach: api.OfAccount, Needs: "content:read"},
		func(ctx context.Context, in *accountHealthInput) (*list, error) {
			return listHealth(ctx, h, in.Account, client.ServiceGuardrail, in.Unsolved, wireServiceHealth)
		})
}

func wireServiceHealth(s *enforcer.ProviderStats) client.ServiceHealth {
	h := wireProviderHealth(s)
	return client.ServiceHealth{
		ID: h.Provider, Own: h.Own, Status: h.Status, Requests: h.Requests, Errors: h.Errors,
		LatencyP50MS: h.LatencyP50MS, LatencyP95MS: h.LatencyP95MS, LastError: h.LastError, LastErrorAt: h.LastErrorAt,
		Dropped: s.Dropped,
	}
}

func (h *Handlers) testMCPServer(ctx context.Context, account, id string, x *client.MCPServer) (*api.Response[client.ServiceTest], error) {
	var old *stored.MCPServer
	probe, index, err := h.probeFor(ctx, account, func(s *stored.State) { old = s.MCPServer(account, id) })
	switch {
	case err != nil:
		return nil, err
	case x == nil && old == nil:
		return nil, api.NotFound("There is no MCP server %q.", id)
	case x == nil:
		x = new(server.WireMCPServer(old))
	}
	if err := api.KeepURL(&x.URL, cmp.Or(old, new(stored.MCPServer)).URL); err != nil {
		return nil, err
	}
	if _, err := checkMCPServer(account, id, x); err != nil {
		return nil, err
	}
	if err := secretsOfMCPServer(old, x).addTo(h.Vault(), &x.Credential, &x.Headers); err != nil {
		return nil, err
	}
	return h.runServiceTest(account, index, func() client.ServiceTest {
		return probe.TestMCPServer(ctx, &gateway.MCPServer{MCPServer: *x, Own: account != ""})
	})
}

func (h *Handlers) testGuardrail(ctx context.Context, account, id string, x *client.Guardrail) (*api.Response[client.ServiceTest], error) {
	var old *stored.Guardrail
	probe, index, err := h.probeFor(ctx, account, func(s *stored.State) { old = s.Guardrail(account, id) })
	switch {
	case err != nil:
		return nil, err
	case x == nil && old == nil:
		return nil, api.NotFound("There is no guardrail %q.", id)
	case x == nil:
		x = new(server.WireGuardrail(old))
	}
	if err := api.KeepURL(&x.URL, cmp.Or(old, new(stored.Guardrail)).URL); err != nil {
		return nil, err
	}
	if _, err := checkGuardrail(account, id, x); err != nil {
		return nil, err
	}
	if err := secretsOfGuardrail(old, x).addTo(h.Vault(), &x.Credential, &x.Headers); err != nil {
		return nil, err
	}
	return h.runServiceTest(account, index, func() client.ServiceTest { return probe.TestGuardrail(ctx, account, *x) })
}

// probeFor returns the probe for the caller, and has find look at the stored providers and services.
func (h *Handlers) probeFor(ctx context.Context, account string, find func(*stored.State)) (probe gateway.Probe, index uint64, err error) {
	probe = gateway.Probe{Allow: h.Outside().Allow, AllowShared: h.Outside().ProviderAllow}
	index, err = h.View(func(v *fsm.View) error {
		who := api.Caller(ctx)
		probe.Discreet = !who.Operates(v)
		find(stored.Of(v))
		return api.MustHaveAccountOrNone(v, account)
	})
	return probe, index, err
}

func (h *Handlers) runServiceTest(account string, index uint64, test func() client.ServiceTest) (*api.Response[client.ServiceTest], error) {
	end, err := h.trials.begin(account)
	if err != nil {
		return nil, err
	}
	defer end()
	return &api.Response[client.ServiceTest]{Index: index, Body: test()}, nil
}
