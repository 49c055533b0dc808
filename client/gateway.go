package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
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
