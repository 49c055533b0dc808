package server

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
)

// addServices adds an account's MCP servers and guardrails to its setup. A shared server that is closed to the account
// is left out. Otherwise a gateway with an outdated setup could send it a call that a node has allowed for the
// account's new server of the same ID.
func addServices(out *nodeapi.Setup, v *fsm.View, account string) {
	s := gateway.Of(v)
	for _, m := range s.MCPServersFor(account) {
		if !m.IsOpenTo(v, account) {
			continue
		}
		out.MCPServers = append(out.MCPServers, nodeapi.SealedMCPServer{
			MCPServer: WireMCPServer(m), Account: m.Account, Sealed: m.Sealed, SealedHeaders: m.SealedHeaders, SessionKey: m.SessionKey,
		})
	}
	for _, g := range s.Guardrails(account) {
		out.Guardrails = append(out.Guardrails, nodeapi.SealedGuardrail{Guardrail: WireGuardrail(g), Sealed: g.Sealed, SealedHeaders: g.SealedHeaders})
	}
}

// WireMCPServer returns an MCP server as both APIs show it, without its secrets.
func WireMCPServer(m *gateway.MCPServer) client.MCPServer {
	x := client.MCPServer{
		ID: m.ID, URL: m.URL, CredentialSet: len(m.Sealed) > 0, HeaderNames: append([]string{}, m.Headers...), TimeoutMS: m.TimeoutMS,
		Prices: m.PricesByTool(), FreeErrors: m.FreeErrors,
		CreatedAt: new(time.UnixMilli(m.CreatedAt).UTC()), UpdatedAt: new(time.UnixMilli(m.UpdatedAt).UTC()),
	}
	if len(m.Accounts) > 0 {
		x.Accounts = new(slices.Clone(m.Accounts))
	}
	if m.NeedsPolicy {
		x.NeedsPolicy = new(true)
	}
	return x
}

// WireGuardrail returns a guardrail as both APIs show it, without its secrets.
func WireGuardrail(g *gateway.Guardrail) client.Guardrail {
	x := client.Guardrail{
		ID: g.ID, URL: g.URL, CredentialSet: len(g.Sealed) > 0, HeaderNames: append([]string{}, g.Headers...), TimeoutMS: g.TimeoutMS,
		Type: g.Type, Scan: g.Scan, Mode: g.Mode, FailOpen: g.FailOpen, Region: g.Region, GuardrailID: g.GuardrailID, GuardrailVersion: g.GuardrailVersion,
		Providers: g.Providers, CreatedAt: new(time.UnixMilli(g.CreatedAt).UTC()), UpdatedAt: new(time.UnixMilli(g.UpdatedAt).UTC()),
	}
	_ = json.Unmarshal([]byte(g.Params), &x.Params) // an object, or empty
	return x
}
