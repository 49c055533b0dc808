package nodeapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// ReportFailing raises the alert provider.failing, unless a gateway has done so a short while ago.
func (c Client) ReportFailing(ctx context.Context, account, provider string) error {
	return c.ask(ctx, "failing", Query{account, []string{provider}}, nil)
}

// MaxRefusalDetailBytes bounds Refusal.Detail.
const MaxRefusalDetailBytes = 1024

// Refusal is a call that a gateway has refused by itself.
type Refusal struct {
	Account string      `json:"account"`
	Key     string      `json:"key"`  // its id
	Code    client.Code `json:"code"` // CodeModelUnpriced, or one of a provider or a guardrail
	Model   string      `json:"model"`
	Detail  string      `json:"detail"`

	Member   string          `json:"member,omitempty"`
	Subjects client.Subjects `json:"subjects,omitempty"`

	Observed bool `json:"observed,omitempty"` // a guardrail would have refused the call, and only observes

	RequestID string `json:"request_id,omitempty"` // see HeaderRequestID
	Provider  string `json:"provider,omitempty"`   // at which the call has failed

	// Response marks the refusal that a client got, of any code. Only its RequestID finds it, because whoever has decided
	// it lists it already.
	Response bool           `json:"response,omitempty"`
	DeniedBy *client.Denial `json:"denied_by,omitempty"`
	Policy   string         `json:"policy,omitempty"`
	BoundTo  string         `json:"bound_to,omitempty"`
}

// ReportRefusal adds a refusal to those that Admin.Refusals lists.
func (c Client) ReportRefusal(ctx context.Context, x Refusal) error {
	return c.ask(ctx, "refused", x, nil)
}

// ExposedKey names an API key that a gateway has found in the body of a request.
type ExposedKey struct {
	Digest string `json:"digest"` // SHA-256 of its secret, in hex
}

// ReportExposed raises the alert key.exposed, once for each secret that is still valid. Any other digest is
// ignored without an error.
func (c Client) ReportExposed(ctx context.Context, digest [sha256.Size]byte) error {
	return c.ask(ctx, "exposed", ExposedKey{hex.EncodeToString(digest[:])}, nil)
}

// ProviderReport is how an account's requests to one provider have gone since a gateway's last report.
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

	// Service is ServiceMCPServer, ServiceGuardrail or ServiceSink if Provider is the id of one.
	Service string `json:"service,omitempty"`
	Dropped int64  `json:"dropped,omitempty"` // of a sink: records that it will never get
}

// ReportProviders gives the answering node 1 to 100 reports. Only those of sinks need no token for all accounts.
func (c Client) ReportProviders(ctx context.Context, all []ProviderReport) error {
	return c.ask(ctx, "provider-health", client.List[ProviderReport]{Items: all}, nil)
}
