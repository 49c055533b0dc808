package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// MCPServer is a server of tools that gateways serve at /mcp/{id}. Its secrets are never returned.
type MCPServer struct {
	ID            string            `json:"id,omitempty" readOnly:"true"`
	URL           string            `json:"url" secret:"url" doc:"its Streamable HTTP endpoint, such as https://mcp.example.com/mcp. Callers who cannot change it get https://HOST/…, and writing that back keeps it"`
	Credential    string            `json:"credential,omitempty" shownBy:"credential_set" writeOnly:"true" doc:"sent as a bearer token; encrypted at rest and never returned. Omit it to keep the stored one, if the URL is unchanged"`
	CredentialSet bool              `json:"credential_set" label:"credential" required:"false" readOnly:"true"`
	Headers       map[string]string `json:"headers,omitzero" shownBy:"header_names" writeOnly:"true" doc:"sent with each request; encrypted at rest and never returned. Omit it to keep the stored ones"`
	HeaderNames   []string          `json:"header_names" label:"headers" required:"false" nullable:"false" readOnly:"true"`
	Prices        map[string]int64  `json:"prices,omitzero" unit:"usd" label:"price" doc:"nano-dollars for each call, by tool or by a pattern such as search_*; * is every other tool. A hard dollar budget refuses a tool without a price"`
	FreeErrors    bool              `json:"free_errors,omitempty" doc:"results with isError cost nothing; default: they are charged"`
	TimeoutMS     int64             `json:"timeout_ms,omitempty" unit:"ms" unset:"120000" doc:"how long the server may be silent during a request, 100 to 3600000; default 120000"`
	CreatedAt     *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt     *time.Time        `json:"updated_at,omitempty" readOnly:"true"`

	Accounts    *[]string `json:"accounts,omitempty" omitted:"stays" replace:"keeps" doc:"of a shared server: the ids of the accounts that may use it besides the operators' account, or * for all. Empty: none; if omitted, they stay"`
	NeedsPolicy *bool     `json:"needs_policy,omitempty" omitted:"stays" replace:"keeps" unset:"false" label:"need for a policy" doc:"every key needs a policy whose tools.allow names the server, as a customer's key always does; if omitted, it stays"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared, and accounts that the server cannot serve"`
}

// Guardrail is a service that gateways ask about the texts of calls, under policies that name it. Its secrets
// are never returned.
type Guardrail struct {
	ID               string            `json:"id,omitempty" readOnly:"true"`
	Type             string            `json:"type" enum:"http,bedrock" doc:"http: LiteLLM's generic guardrail contract. bedrock: ApplyGuardrail"`
	URL              string            `json:"url,omitempty" secret:"url" doc:"http: the URL, called as it is. bedrock: an endpoint in place of the region's. Callers who cannot change it get https://HOST/…, and writing that back keeps it"`
	Credential       string            `json:"credential,omitempty" shownBy:"credential_set" writeOnly:"true" doc:"http: sent as x-api-key. bedrock: an API key, or AWS keys as JSON. Encrypted at rest and never returned. Omit it to keep the stored one, if type, URL and region are unchanged"`
	CredentialSet    bool              `json:"credential_set" label:"credential" required:"false" readOnly:"true"`
	Headers          map[string]string `json:"headers,omitzero" shownBy:"header_names" writeOnly:"true" doc:"sent with each request; encrypted at rest and never returned. Omit it to keep the stored ones"`
	HeaderNames      []string          `json:"header_names" label:"headers" required:"false" nullable:"false" readOnly:"true"`
	Region           string            `json:"region,omitempty" doc:"bedrock: the AWS region"`
	GuardrailID      string            `json:"guardrail_id,omitempty" doc:"bedrock: the guardrail's id or ARN"`
	GuardrailVersion string            `json:"guardrail_version,omitempty" doc:"bedrock: a number, or DRAFT"`
	Scan             string            `json:"scan,omitempty" unset:"requests" enum:"requests,responses,both" doc:"default requests"`
	Mode             string            `json:"mode,omitempty" unset:"enforce" enum:"enforce,redact,observe" doc:"enforce, the default: block or mask as the service says. redact: a fixed notice replaces a blocked text, and the call goes on. observe: change nothing"`
	FailOpen         bool              `json:"fail_open,omitempty" doc:"calls go on unscanned while the service fails; default: they are refused"`
	TimeoutMS        int64             `json:"timeout_ms,omitempty" unit:"ms" unset:"5000" doc:"100 to 60000; default 5000"`
	Params           map[string]any    `json:"params,omitempty" label:"parameter" doc:"http: sent as additional_provider_specific_params; at most 4 KiB, and not secret"`
	Providers        []string          `json:"providers,omitempty" doc:"ids of providers: it scans only the calls that may go to one of them, and no MCP calls. Default: all calls"`
	CreatedAt        *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt        *time.Time        `json:"updated_at,omitempty" readOnly:"true"`

	// Discarded tells a gateway that a restore has discarded the secrets, so the calls that it must scan are refused.
	Discarded bool `json:"-" yaml:"-"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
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

// The kinds of services that gateways call besides providers.
const (
	ServiceMCPServer = "mcp_server"
	ServiceGuardrail = "guardrail"
	ServiceSink      = "sink"
)

// MCPServerTrial is the request of an MCP server's connection test.
type MCPServerTrial struct {
	MCPServer *MCPServer `json:"mcp_server,omitempty" doc:"settings to test without saving them; the stored credential and headers are used as a PUT would keep them. If omitted: the stored server"`
}

// GuardrailTrial is the request of a guardrail's connection test.
type GuardrailTrial struct {
	Guardrail *Guardrail `json:"guardrail,omitempty" doc:"settings to test without saving them; the stored credential and headers are used as a PUT would keep them. If omitted: the stored guardrail"`
}

// ServiceTest is the result of a connection test, which asks an MCP server for its tools, or a guardrail's service about
// one harmless text.
type ServiceTest struct {
	OK        bool      `json:"ok"`
	Cause     string    `json:"cause,omitempty" enum:"dns,refused,unreachable,private_address,tls,timeout,unauthorized,wrong_path,not_an_api,provider_error" doc:"why the test failed, as for a provider"`
	Message   string    `json:"message" doc:"what happened and what to do; never text from the service"`
	Status    int       `json:"status,omitempty" doc:"of the service's last response, if there was one"`
	Tools     []MCPTool `json:"tools,omitempty" nullable:"false" doc:"the first 1,000 that an MCP server lists"`
	LatencyMS int64     `json:"latency_ms"`
}

// MCPTool is a tool that an MCP server lists.
type MCPTool struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty" doc:"the server's own words, cut to 200 bytes"`
	USD         *int64 `json:"usd,omitempty" doc:"nano-dollars for each call, at the tested prices; absent: it has no price"`
}

// ServiceHealth is how requests to an MCP server, a guardrail's service or a sink have gone in the last hour, at all gateways.
type ServiceHealth struct {
	ID           string     `json:"id"`
	Own          bool       `json:"own" doc:"the service is the account's own, not the cluster's"`
	Status       string     `json:"status" enum:"ok,failing" doc:"failing: the last request failed"`
	Requests     int64      `json:"requests" doc:"of a guardrail: the scans that asked its service"`
	Errors       int64      `json:"errors" doc:"requests without a usable response. A tool's own error and a blocked text are none"`
	LatencyP50MS int64      `json:"latency_p50_ms" doc:"median time to a verdict, or to the start of a server's response, to within a tenth; 0: there was none"`
	LatencyP95MS int64      `json:"latency_p95_ms"`
	LastError    string     `json:"last_error,omitempty" doc:"its cause"`
	LastErrorAt  *time.Time `json:"last_error_at,omitempty"`

	Dropped int64 `json:"dropped,omitempty" doc:"of a sink: the records that it will never get"`
}

// TestMCPServer has a node list the tools of an account's MCP server; account "": of the whole cluster's. With
// unsaved, it tests these settings in place of the stored ones. A failed test is a result and no error.
func (a *Admin) TestMCPServer(ctx context.Context, account, id string, unsaved *MCPServer) (ServiceTest, error) {
	return write[ServiceTest](ctx, a, http.MethodPost, mcpServersPath(account)+"/"+url.PathEscape(id)+"/test", repeatable, MCPServerTrial{unsaved})
}

// TestGuardrail has a node ask a guardrail's service about one harmless text, which that service may bill. Otherwise it
// is like TestMCPServer.
func (a *Admin) TestGuardrail(ctx context.Context, account, id string, unsaved *Guardrail) (ServiceTest, error) {
	return write[ServiceTest](ctx, a, http.MethodPost, guardrailsPath(account)+"/"+url.PathEscape(id)+"/test", repeatable, GuardrailTrial{unsaved})
}

// MCPServerHealth lists the MCP servers that an account's requests went to in the last hour; account "": the
// cluster's servers, with the requests of all accounts.
func (a *Admin) MCPServerHealth(ctx context.Context, account string) iter.Seq2[ServiceHealth, error] {
	return pages[ServiceHealth](ctx, a, strings.TrimSuffix(mcpServersPath(account), "s")+"-health", url.Values{})
}

// GuardrailHealth lists the guardrails whose services were asked about an account's calls in the last hour.
func (a *Admin) GuardrailHealth(ctx context.Context, account string) iter.Seq2[ServiceHealth, error] {
	return pages[ServiceHealth](ctx, a, accountPath(account)+"/guardrail-health", url.Values{})
}

// SinkHealth lists an account's sinks to which records were sent in the last hour; account "": those that providers
// files have for all accounts.
func (a *Admin) SinkHealth(ctx context.Context, account string) iter.Seq2[ServiceHealth, error] {
	if account == "" {
		return pages[ServiceHealth](ctx, a, "/v1/sink-health", url.Values{})
	}
	return pages[ServiceHealth](ctx, a, accountPath(account)+"/sink-health", url.Values{})
}
