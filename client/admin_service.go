package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// MCPServer is a server of tools that gateways serve at /mcp/{id}. Its secrets are never returned.
type MCPServer struct {
	ID            string            `json:"id,omitempty" readOnly:"true"`
	URL           string            `json:"url" doc:"its Streamable HTTP endpoint, such as https://mcp.example.com/mcp"`
	Credential    string            `json:"credential,omitempty" writeOnly:"true" doc:"sent as a bearer token; encrypted at rest and never returned. Omit it to keep the stored one, if the URL is unchanged"`
	CredentialSet bool              `json:"credential_set" required:"false" readOnly:"true"`
	Headers       map[string]string `json:"headers,omitzero" writeOnly:"true" doc:"sent with each request; encrypted at rest and never returned. Omit it to keep the stored ones"`
	HeaderNames   []string          `json:"header_names" required:"false" nullable:"false" readOnly:"true"`
	Prices        map[string]int64  `json:"prices,omitzero" doc:"nano-dollars for each call, by tool or by a pattern such as search_*; * is every other tool. A hard dollar budget refuses a tool without a price"`
	FreeErrors    bool              `json:"free_errors,omitempty" doc:"results with isError cost nothing; default: they are charged"`
	TimeoutMS     int64             `json:"timeout_ms,omitempty" doc:"how long the server may be silent during a request, 100 to 3600000; default 120000"`
	CreatedAt     *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt     *time.Time        `json:"updated_at,omitempty" readOnly:"true"`
}

// Guardrail is a service that gateways ask about the texts of calls, under policies that name it. Its secrets
// are never returned.
type Guardrail struct {
	ID               string            `json:"id,omitempty" readOnly:"true"`
	Type             string            `json:"type" enum:"http,bedrock" doc:"http: LiteLLM's generic guardrail contract. bedrock: ApplyGuardrail"`
	URL              string            `json:"url,omitempty" doc:"http: the URL, called as it is. bedrock: an endpoint in place of the region's"`
	Credential       string            `json:"credential,omitempty" writeOnly:"true" doc:"http: sent as x-api-key. bedrock: an API key, or AWS keys as JSON. Encrypted at rest and never returned. Omit it to keep the stored one, if type, URL and region are unchanged"`
	CredentialSet    bool              `json:"credential_set" required:"false" readOnly:"true"`
	Headers          map[string]string `json:"headers,omitzero" writeOnly:"true" doc:"sent with each request; encrypted at rest and never returned. Omit it to keep the stored ones"`
	HeaderNames      []string          `json:"header_names" required:"false" nullable:"false" readOnly:"true"`
	Region           string            `json:"region,omitempty" doc:"bedrock: the AWS region"`
	GuardrailID      string            `json:"guardrail_id,omitempty" doc:"bedrock: the guardrail's id or ARN"`
	GuardrailVersion string            `json:"guardrail_version,omitempty" doc:"bedrock: a number, or DRAFT"`
	Scan             string            `json:"scan,omitempty" enum:"requests,responses,both" doc:"default requests"`
	Mode             string            `json:"mode,omitempty" enum:"enforce,redact,observe" doc:"enforce, the default: block or mask as the service says. redact: a fixed notice replaces a blocked text, and the call goes on. observe: change nothing"`
	FailOpen         bool              `json:"fail_open,omitempty" doc:"calls go on unscanned while the service fails; default: they are refused"`
	TimeoutMS        int64             `json:"timeout_ms,omitempty" doc:"100 to 60000; default 5000"`
	Params           map[string]any    `json:"params,omitempty" doc:"http: sent as additional_provider_specific_params; at most 4 KiB, and not secret"`
	Providers        []string          `json:"providers,omitempty" doc:"ids of providers: it scans only the calls that may go to one of them, and no MCP calls. Default: all calls"`
	CreatedAt        *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt        *time.Time        `json:"updated_at,omitempty" readOnly:"true"`
}

// SealedMCPServer is an MCP server with its credential and headers encrypted. It is for the gateway alone.
type SealedMCPServer struct {
	MCPServer
	Account       string `json:"account,omitempty"` // empty: of the whole cluster
	Sealed        []byte `json:"sealed,omitempty"`
	SealedHeaders []byte `json:"sealed_headers,omitempty"`
	SessionKey    []byte `json:"session_key"` // binds its sessions to API keys
}

// SealedGuardrail is a guardrail with its credential and headers encrypted. It is for the gateway alone.
type SealedGuardrail struct {
	Guardrail
	Sealed        []byte `json:"sealed,omitempty"`
	SealedHeaders []byte `json:"sealed_headers,omitempty"`
}

// The codes of calls that a gateway refuses because of a guardrail.
const (
	CodeGuardrailBlocked     Code = "guardrail_blocked"
	CodeGuardrailUnavailable Code = "guardrail_unavailable" // its service has failed
	CodeGuardrailUnsupported Code = "guardrail_unsupported" // the call cannot be scanned
)

// mcpServersPath returns where the MCP servers of an account are; account "": those of the whole cluster.
func mcpServersPath(account string) string {
	if account == "" {
		return "/v1/mcp-servers"
	}
	return accountPath(account) + "/mcp-servers"
}

// PutMCPServer makes or replaces the MCP server s.ID of an account; account "": of the whole cluster.
func (a *Admin) PutMCPServer(ctx context.Context, account string, s MCPServer) (MCPServer, error) {
	return write[MCPServer](ctx, a, http.MethodPut, mcpServersPath(account)+"/"+url.PathEscape(s.ID), repeatable, s)
}

// MCPServer returns an MCP server of an account; account "": of the whole cluster.
func (a *Admin) MCPServer(ctx context.Context, account, id string) (MCPServer, error) {
	return get[MCPServer](ctx, a, mcpServersPath(account)+"/"+url.PathEscape(id))
}

// MCPServers lists the MCP servers of an account by id; account "": those of the whole cluster.
func (a *Admin) MCPServers(ctx context.Context, account string) iter.Seq2[MCPServer, error] {
	return pages[MCPServer](ctx, a, mcpServersPath(account), url.Values{})
}

// DeleteMCPServer deletes an MCP server. Calls that are under way end as they would have.
func (a *Admin) DeleteMCPServer(ctx context.Context, account, id string) error {
	return a.remove(ctx, mcpServersPath(account)+"/"+url.PathEscape(id))
}

func guardrailsPath(account string) string { return accountPath(account) + "/guardrails" }

// PutGuardrail makes or replaces the guardrail g.ID of an account.
func (a *Admin) PutGuardrail(ctx context.Context, account string, g Guardrail) (Guardrail, error) {
	return write[Guardrail](ctx, a, http.MethodPut, guardrailsPath(account)+"/"+url.PathEscape(g.ID), repeatable, g)
}

// Guardrail returns a guardrail.
func (a *Admin) Guardrail(ctx context.Context, account, id string) (Guardrail, error) {
	return get[Guardrail](ctx, a, guardrailsPath(account)+"/"+url.PathEscape(id))
}

// Guardrails lists the guardrails of an account by id.
func (a *Admin) Guardrails(ctx context.Context, account string) iter.Seq2[Guardrail, error] {
	return pages[Guardrail](ctx, a, guardrailsPath(account), url.Values{})
}

// DeleteGuardrail deletes a guardrail. While a policy names it, the error matches ErrConflict.
func (a *Admin) DeleteGuardrail(ctx context.Context, account, id string) error {
	return a.remove(ctx, guardrailsPath(account)+"/"+url.PathEscape(id))
}
