package nodeapi

import (
	"context"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/seller"
)

// Setup has the providers and sinks of an account. Only the master key opens their secrets.
type Setup struct {
	Providers []SealedProvider `json:"providers"` // the account's own, then the cluster's
	Sinks     []SealedSink     `json:"sinks"`
	Keyset    []byte           `json:"keyset,omitempty"`  // wrapped under the master key
	Cluster   string           `json:"cluster,omitempty"` // that the keyset was made for

	MCPServers []SealedMCPServer `json:"mcp_servers,omitempty"` // the account's own, then the cluster's
	Guardrails []SealedGuardrail `json:"guardrails,omitempty"`

	Drill bool `json:"drill,omitempty"` // the cluster is a drill, so its gateways refuse every call
}

// SealedProvider is a provider with its credential and headers encrypted.
type SealedProvider struct {
	client.Provider
	Account       string `json:"account,omitempty"` // empty: of the whole cluster
	Sealed        []byte `json:"sealed,omitempty"`
	SealedHeaders []byte `json:"sealed_headers,omitempty"`
}

// SealedSink is a sink with its headers encrypted.
type SealedSink struct {
	client.Sink
	Sealed []byte `json:"sealed,omitempty"`
}

// SealedMCPServer is an MCP server with its credential and headers encrypted.
type SealedMCPServer struct {
	client.MCPServer
	Account       string `json:"account,omitempty"` // empty: of the whole cluster
	Sealed        []byte `json:"sealed,omitempty"`
	SealedHeaders []byte `json:"sealed_headers,omitempty"`
	SessionKey    []byte `json:"session_key"` // binds its sessions to API keys
}

// SealedGuardrail is a guardrail with its credential and headers encrypted.
type SealedGuardrail struct {
	client.Guardrail
	Sealed        []byte `json:"sealed,omitempty"`
	SealedHeaders []byte `json:"sealed_headers,omitempty"`
}

// Setup returns the providers and sinks of an account. It needs a token for all accounts.
func (c Client) Setup(ctx context.Context, account string) (out Setup, err error) {
	err = c.ask(ctx, "setup", Query{Account: account}, &out)
	return out, err
}

// Chain returns ids and all entities above them. Each stands before what is above it.
func (c Client) Chain(ctx context.Context, account string, ids []string) ([]string, error) {
	var out client.List[string]
	err := c.ask(ctx, "chain", Query{account, ids}, &out)
	return out.Items, err
}

// Settings say how gateways treat the calls of an account.
type Settings struct {
	Subjects       bool `json:"subjects"`        // always true: the last release's gateway sends no subjects without it
	DetectSubjects bool `json:"detect_subjects"` // see Account.DetectSubjects

	// The account has budgets for these subjects, so they are detected beside Bursar-Subjects, too.
	LimitsEndUsers bool `json:"limits_end_users,omitempty"`
	LimitsSessions bool `json:"limits_sessions,omitempty"`

	// GatewayURL is where the operator says that clients reach the gateway. Empty: it is not configured.
	GatewayURL string `json:"gateway_url,omitempty"`
	// LimitsProviders says that the account has budgets for SubjectProvider.
	LimitsProviders bool `json:"limits_providers,omitempty"`
	// RecordsTools says that every node takes SubjectTool beside a call's other subjects.
	RecordsTools bool `json:"records_tools,omitempty"`

	EndUserHeader string `json:"end_user_header,omitempty"` // see Account.EndUserHeader
	MemberHeader  string `json:"member_header,omitempty"`

	Pseudonymized []string `json:"pseudonymized,omitempty"` // see Account.Pseudonymize; package export reads it

	Help string `json:"help,omitempty"` // see CheckResponse.Help
}

// Settings returns the settings of an account.
func (c Client) Settings(ctx context.Context, account string) (out Settings, err error) {
	err = c.ask(ctx, "settings", Query{Account: account}, &out)
	return out, err
}

// Sellers returns the price book's directory of sellers. If the caller has its edition, the listing has only that.
func (c Client) Sellers(ctx context.Context, q Query) (out seller.Listing, err error) {
	err = c.ask(ctx, "sellers", q, &out)
	return out, err
}
