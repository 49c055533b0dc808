package export

import (
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Record is one call as a sink hears of it. Its texts are there only with Sink.Content.
type Record struct {
	Event     string            `json:"event_id"`
	At        time.Time         `json:"at"`
	Account   string            `json:"account"`
	Key       string            `json:"key,omitempty"`
	Entities  []string          `json:"entities,omitempty"` // that the call names, or else the one that its key is for
	Member    string            `json:"member,omitempty"`
	Subjects  client.Subjects   `json:"subjects,omitempty"`
	Provider  string            `json:"provider"`
	Kind      string            `json:"provider_kind,omitempty"`
	Endpoint  string            `json:"endpoint"`
	Model     string            `json:"model"`
	Status    int               `json:"status"`
	Stream    bool              `json:"stream"`
	FirstMS   int64             `json:"first_byte_ms"`
	TookMS    int64             `json:"took_ms"`
	Usage     client.Usage      `json:"usage"`
	Metadata  map[string]string `json:"metadata,omitempty"`
	Prompt    string            `json:"prompt,omitempty"`
	Answer    string            `json:"answer,omitempty"`
	Truncated bool              `json:"truncated,omitempty"` // of Prompt and Answer only the beginnings are there

	// Error is empty for a call that succeeded. Otherwise it is the provider's status, the code of the
	// refusal that stopped it, or one of client.FailureCanceled and its siblings.
	Error string `json:"error,omitempty"`

	// From the request's traceparent and tracestate.
	TraceID      string `json:"trace_id,omitempty"`
	ParentSpanID string `json:"parent_span_id,omitempty"`
	TraceState   string `json:"trace_state,omitempty"`

	// As in the call's event. Usage is that of Model; Parts come on top.
	ServedModel   string               `json:"served_model,omitempty"`
	ServiceTier   string               `json:"service_tier,omitempty"`
	Speed         string               `json:"speed,omitempty"`
	Region        string               `json:"region,omitempty"`
	Size          string               `json:"size,omitempty"`
	Quality       string               `json:"quality,omitempty"`
	Basis         string               `json:"basis,omitempty"`
	Parts         []client.Part        `json:"parts,omitempty"`
	CostStated    bool                 `json:"cost_stated,omitempty"`
	Uncertain     []string             `json:"uncertain,omitempty"`
	ProviderUsage client.ProviderUsage `json:"provider_usage,omitempty"` // only of an uncertain call

	// CostUSD is the dollars of the call's ledger line, as it was first priced. It is empty if the call has no price.
	CostUSD json.Number `json:"cost_usd,omitempty"`

	// Question is the text of the newest user message, and AnswerText that of the response, without their API's framing.
	Question      string `json:"question,omitempty"`
	AnswerText    string `json:"answer_text,omitempty"`
	TextTruncated bool   `json:"text_truncated,omitempty"` // one of the two lacks its end
}

// removeContent leaves what a sink in privacy mode may get.
func (r *Record) removeContent() {
	r.Prompt = ""
	r.Answer = ""
	r.Truncated = false
	r.Question = ""
	r.AnswerText = ""
	r.TextTruncated = false
}
