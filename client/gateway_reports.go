package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"net/url"
	"strings"
	"time"
)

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

	// Service is ServiceMCPServer or ServiceGuardrail if Provider is the id of one. Nodes of 0.4.0 refuse such a report.
	Service string `json:"service,omitempty"`
}

// ReportProviders gives the answering node 1 to 100 reports. It needs a token for all accounts.
// It is for the gateway alone.
func (c *Client) ReportProviders(ctx context.Context, all []ProviderReport) error {
	return c.forGateway(ctx, "provider-health", List[ProviderReport]{Items: all}, &struct{}{})
}

// ProviderHealth is how requests to a provider have gone in the last hour, at all gateways.
type ProviderHealth struct {
	Provider     string     `json:"provider"`
	Own          bool       `json:"own" doc:"the provider is the account's own, not the cluster's"`
	Status       string     `json:"status" enum:"ok,failing,paused" doc:"failing: the last request failed. paused: for at least one model, gateways try the other providers first"`
	Requests     int64      `json:"requests"`
	Errors       int64      `json:"errors" doc:"no response, or status 401, 402, 403, 429 or 5xx"`
	LatencyP50MS int64      `json:"latency_p50_ms" doc:"median time to the start of a response, to within a tenth; 0: there was none"`
	LatencyP95MS int64      `json:"latency_p95_ms"`
	LastError    string     `json:"last_error,omitempty" doc:"its cause"`
	LastErrorAt  *time.Time `json:"last_error_at,omitempty"`
	PausedUntil  *time.Time `json:"paused_until,omitempty"`
}

// ProviderHealth lists the providers that an account's requests went to in the last hour; account "": the
// cluster's providers, with the requests of all accounts.
func (a *Admin) ProviderHealth(ctx context.Context, account string) iter.Seq2[ProviderHealth, error] {
	return pages[ProviderHealth](ctx, a, strings.TrimSuffix(providersPath(account), "s")+"-health", url.Values{})
}
