package server

import (
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm/gateway"
)

// addServices adds an account's MCP servers and guardrails to its setup.
func addServices(out *nodeapi.Setup, s *gateway.State, account string) {
	for _, m := range append(s.MCPServers(account), s.MCPServers("")...) {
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
	return client.MCPServer{
		ID: m.ID, URL: m.URL, CredentialSet: len(m.Sealed) > 0, HeaderNames: append([]string{}, m.Headers...), TimeoutMS: m.TimeoutMS,
		Prices: m.PricesByTool(), FreeErrors: m.FreeErrors,
		CreatedAt: new(time.UnixMilli(m.CreatedAt).UTC()), UpdatedAt: new(time.UnixMilli(m.UpdatedAt).UTC()),
	}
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
