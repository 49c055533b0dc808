package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
)

// These calls of the data plane are for gateways. Applications do not need them. They are always JSON.

// GatewayQuery names what a gateway asks about. It is for the gateway alone.
type GatewayQuery struct {
	Account string   `json:"account"`
	IDs     []string `json:"ids,omitempty"` // at most 100
}

// GatewaySetup has the providers and sinks of an account. Only the master key opens their secrets.
// It is for the gateway alone.
type GatewaySetup struct {
	Providers []SealedProvider `json:"providers"` // the account's own, then the cluster's
	Sinks     []SealedSink     `json:"sinks"`
	Keyset    []byte           `json:"keyset,omitempty"`  // wrapped under the master key
	Cluster   string           `json:"cluster,omitempty"` // that the keyset was made for

	MCPServers []SealedMCPServer `json:"mcp_servers,omitempty"` // the account's own, then the cluster's
	Guardrails []SealedGuardrail `json:"guardrails,omitempty"`

	Drill bool `json:"drill,omitempty"` // the cluster is a drill, so its gateways refuse every call
}

// SealedProvider is a provider with its credential and headers encrypted. It is for the gateway alone.
type SealedProvider struct {
	Provider
	Account       string `json:"account,omitempty"` // empty: of the whole cluster
	Sealed        []byte `json:"sealed,omitempty"`
	SealedHeaders []byte `json:"sealed_headers,omitempty"`
}

// SealedSink is a sink with its headers encrypted. It is for the gateway alone.
type SealedSink struct {
	Sink
	Sealed []byte `json:"sealed,omitempty"`
}

// StoredResponse says which account made a response or another object, and which provider stores it.
// It is for the gateway alone.
type StoredResponse struct {
	ID       string `json:"id"`
	Account  string `json:"account"`
	Provider string `json:"provider"`
	Scope    string `json:"scope"` // of the provider
	Model    string `json:"model"`
	Tokens   int64  `json:"tokens"` // that it adds to the input of the next response

	Kind      string `json:"kind,omitempty"`      // item, container, file or conversation; empty: a response
	Unsettled bool   `json:"unsettled,omitempty"` // its usage is not in the ledger yet
	Deleted   bool   `json:"deleted,omitempty"`   // the cluster is to forget it

	Project string `json:"project,omitempty"` // that has made it; empty: unknown
	Key     string `json:"key,omitempty"`     // in a report without Project: the id of the API key that has made it
}

// ObjectQuery asks for an account's stored objects: those with some ids, or without IDs a page of one kind.
// It is for the gateway alone.
type ObjectQuery struct {
	Account     string   `json:"account"`
	IDs         []string `json:"ids,omitempty"` // at most 100
	Kind        string   `json:"kind,omitempty"`
	After       string   `json:"after,omitempty"` // the last id of the page before
	OldestFirst bool     `json:"oldest_first,omitempty"`
	Key         string   `json:"key,omitempty"` // the id of the API key that asks; policies may hide other projects' objects from it
}

// StoredObjects answers an ObjectQuery. It is for the gateway alone.
type StoredObjects struct {
	Items   []StoredResponse `json:"items"`
	Foreign []string         `json:"foreign,omitempty"` // ids that another account has at a provider of the cluster
	More    bool             `json:"more,omitempty"`    // there is another page
	Hidden  []string         `json:"hidden,omitempty"`  // ids of the account's objects that a policy hides from the key

	Confined bool `json:"confined,omitempty"` // of a page: a policy may hide objects from the key, so a provider's own list would show too much
}

// Objects looks stored objects up, as far as the answering node knows them. It is for the gateway alone.
func (c *Client) Objects(ctx context.Context, q ObjectQuery) (out StoredObjects, err error) {
	if err = c.forGateway(ctx, "objects", q, &out); q.Key != "" && refusesKey(err) {
		q.Key = ""
		return c.Objects(ctx, q)
	}
	return out, err
}

// refusesKey reports whether a node is from before cluster version 5. While there is one, no policy confines objects.
func refusesKey(err error) bool {
	return errors.Is(err, ErrInvalidRequest) && strings.Contains(err.Error(), `unknown field "key"`)
}

// GatewaySetup returns the providers and sinks of an account. It needs a token for all accounts.
// It is for the gateway alone.
func (c *Client) GatewaySetup(ctx context.Context, account string) (out GatewaySetup, err error) {
	err = c.forGateway(ctx, "setup", GatewayQuery{Account: account}, &out)
	return out, err
}

// Chain returns ids and all entities above them. Each stands before what is above it. It is for the gateway alone.
func (c *Client) Chain(ctx context.Context, account string, ids []string) ([]string, error) {
	var out List[string]
	err := c.forGateway(ctx, "chain", GatewayQuery{account, ids}, &out)
	return out.Items, err
}

// PutResponses tells the cluster of 1 to 100 responses, whose fields have at most 256 bytes each.
// It is for the gateway alone.
func (c *Client) PutResponses(ctx context.Context, all []StoredResponse) error {
	err := c.forGateway(ctx, "put-responses", List[StoredResponse]{Items: all}, &struct{}{})
	if !refusesKey(err) {
		return err
	}
	all = slices.Clone(all)
	for i := range all {
		all[i].Key = ""
	}
	return c.forGateway(ctx, "put-responses", List[StoredResponse]{Items: all}, &struct{}{})
}

// Responses returns those of the responses that the account has made, as far as the answering node knows.
// It is for the gateway alone.
func (c *Client) Responses(ctx context.Context, account string, ids ...string) ([]StoredResponse, error) {
	var out List[StoredResponse]
	err := c.forGateway(ctx, "responses", GatewayQuery{account, ids}, &out)
	return out.Items, err
}

// ReportFailing raises the alert provider.failing, unless a gateway has done so a short while ago.
// It is for the gateway alone.
func (c *Client) ReportFailing(ctx context.Context, account, provider string) error {
	return c.forGateway(ctx, "failing", GatewayQuery{account, []string{provider}}, &struct{}{})
}

func (c *Client) forGateway(ctx context.Context, what string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	return c.caller.do(ctx, &request{
		method: http.MethodPost, path: "/v1/gateway/" + what, body: body, contentType: typeJSON, accept: JSON.accept(),
		safety: repeatable, tryTimeout: c.opts.TryTimeout, timeout: c.opts.Timeout,
		read: func(a *answer) error { return json.Unmarshal(a.body, out) },
	})
}

// AskForGateway sends a query to the route /v1/gateway/WHAT, and decodes the response into out. So the types of further
// routes need not be exported. It is for the gateway alone.
func (c *Client) AskForGateway(ctx context.Context, what string, q GatewayQuery, out any) error {
	return c.forGateway(ctx, what, q, out)
}

// GatewaySettings say how gateways treat the calls of an account. It is for the gateway alone.
type GatewaySettings struct {
	Subjects       bool `json:"subjects"`        // every node takes subjects
	DetectSubjects bool `json:"detect_subjects"` // see Account.DetectSubjects

	// The account has budgets for these subjects, so they are detected beside Bursar-Subjects, too.
	LimitsEndUsers bool `json:"limits_end_users,omitempty"`
	LimitsSessions bool `json:"limits_sessions,omitempty"`

	// GatewayURL is where the operator says that clients reach the gateway. Empty: it is not configured.
	GatewayURL string `json:"gateway_url,omitempty"`
	// LimitsProviders says that the account has budgets for SubjectProvider.
	LimitsProviders bool `json:"limits_providers,omitempty"`

	EndUserHeader string `json:"end_user_header,omitempty"` // see Account.EndUserHeader
	MemberHeader  string `json:"member_header,omitempty"`

	Help string `json:"help,omitempty"` // see CheckResponse.Help

	NewEndUser bool `json:"new_end_user,omitempty"` // the query has one id, and no end user of that spelling has a budget
}

// IsNewEndUser reports whether an account has no budget for an end user, spelled exactly so. An older node says no.
// It is for the gateway alone.
func (c *Client) IsNewEndUser(ctx context.Context, account, user string) (bool, error) {
	var out GatewaySettings
	err := c.forGateway(ctx, "settings", GatewayQuery{Account: account, IDs: []string{user}}, &out)
	return out.NewEndUser, err
}

// GatewaySettings returns the settings of an account. A node that is too old to have any answers ErrNotFound.
// It is for the gateway alone.
func (c *Client) GatewaySettings(ctx context.Context, account string) (out GatewaySettings, err error) {
	err = c.forGateway(ctx, "settings", GatewayQuery{Account: account}, &out)
	return out, err
}

// CodeNoProvider is the code of a call that a gateway refuses because no provider has its model.
const CodeNoProvider Code = "no_provider"

// CodeProviderFailed is the code under which Admin.Refusals lists a call that has failed at its provider.
const CodeProviderFailed Code = "provider_failed"

// MaxRefusalDetailBytes bounds GatewayRefusal.Detail. It is for the gateway alone.
const MaxRefusalDetailBytes = 1024

// GatewayRefusal is a call that a gateway has refused by itself. It is for the gateway alone.
type GatewayRefusal struct {
	Account string `json:"account"`
	Key     string `json:"key"`  // its id
	Code    Code   `json:"code"` // CodeModelUnpriced, or one of a provider or a guardrail
	Model   string `json:"model"`
	Detail  string `json:"detail"`

	Observed bool `json:"observed,omitempty"` // a guardrail would have refused the call, and only observes

	// Nodes of 0.5.0 refuse these.
	RequestID string `json:"request_id,omitempty"` // see HeaderRequestID
	Provider  string `json:"provider,omitempty"`   // at which the call has failed

	// Response marks the refusal that a client got, of any code. Only its RequestID finds it, because whoever has decided
	// it lists it already. Nodes of 0.6.0 refuse these.
	Response bool    `json:"response,omitempty"`
	DeniedBy *Denial `json:"denied_by,omitempty"`
	Policy   string  `json:"policy,omitempty"`
	BoundTo  string  `json:"bound_to,omitempty"`
}

// ReportRefusal adds a refusal to those that Admin.Refusals lists. It is for the gateway alone.
func (c *Client) ReportRefusal(ctx context.Context, x GatewayRefusal) error {
	return c.forGateway(ctx, "refused", x, &struct{}{})
}

// ExposedKey names an API key that a gateway has found in the body of a request. It is for the gateway alone.
type ExposedKey struct {
	Digest string `json:"digest"` // SHA-256 of its secret, in hex
}

// ReportExposed raises the alert key.exposed, once for each secret that is still valid. Any other digest is
// ignored without an error. It is for the gateway alone.
func (c *Client) ReportExposed(ctx context.Context, digest [sha256.Size]byte) error {
	return c.forGateway(ctx, "exposed", ExposedKey{hex.EncodeToString(digest[:])}, &struct{}{})
}

// ProviderReport is how an account's requests to one provider have gone since a gateway's last report.
// It is for the gateway alone.
type ProviderReport struct {
	Account     string    `json:"account"`
	Provider    string    `json:"provider"`
	Own         bool      `json:"own,omitempty"` // the provider is the account's
	Requests    int64     `json:"requests"`
	Errors      int64     `json:"errors,omitempty"`
	LatenciesMS []int64   `json:"latencies_ms,omitempty"` // a sample of those without an error; at most 32
	Cause       string    `json:"cause,omitempty"`        // of the last error; at most 256 bytes
	Failing     bool      `json:"failing,omitempty"`      // the last request was an error
	PausedUntil time.Time `json:"paused_until,omitzero"`

	// Service is ServiceMCPServer, ServiceGuardrail or ServiceSink if Provider is the id of one. A node refuses a
	// service that it does not know.
	Service string `json:"service,omitempty"`
	Dropped int64  `json:"dropped,omitempty"` // of a sink: records that it will never get
}

// ReportProviders gives the answering node 1 to 100 reports. Only those of sinks need no token for all accounts.
// It is for the gateway alone.
func (c *Client) ReportProviders(ctx context.Context, all []ProviderReport) error {
	return c.forGateway(ctx, "provider-health", List[ProviderReport]{Items: all}, &struct{}{})
}
