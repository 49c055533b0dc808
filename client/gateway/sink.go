package gateway

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// The types of sinks.
const (
	SinkHTTP = "http" // a JSON list of calls
	SinkOTLP = "otlp" // OpenTelemetry spans with the GenAI conventions
)

// Sink is where an account wants to hear of its calls. Without one nothing is told to anybody.
type Sink struct {
	ID      string            `json:"id" yaml:"id"`
	Account string            `json:"account" yaml:"account"` // whose calls; empty: all
	Type    string            `json:"type" yaml:"type"`
	URL     string            `json:"url" yaml:"url"` // as it is called; OTLP's ends with /v1/traces
	Headers map[string]string `json:"headers" yaml:"headers"`
	Entity  string            `json:"entity" yaml:"entity"` // only calls that count for it; empty: all
	Sample  float64           `json:"sample" yaml:"sample"` // the part of the calls that it hears of; 0: all
	Content bool              `json:"content" yaml:"-"`     // prompts and answers go along; a file says privacy: false
}

// Sinks says where calls are told to.
type Sinks interface {
	// Sinks returns the sinks of an account. It is asked for every call, so it answers from memory; what
	// it returns must not change any more.
	Sinks(account string) []Sink
}

// Tree is implemented by Sinks that know the accounts' entities. With others, a call counts for its key
// and for the entities that it names, and not for those above them.
type Tree interface {
	// Chain returns ids and all entities above them. Each id stands before what is above it.
	Chain(account string, ids []string) []string
}

// Validate returns everything that is wrong with s, in terms of its fields.
func (s *Sink) Validate() error {
	var errs []error
	if s.Type != SinkHTTP && s.Type != SinkOTLP {
		errs = append(errs, fmt.Errorf("sink %s: type: %q is neither http nor otlp", s.ID, s.Type))
	}
	if u, err := url.Parse(s.URL); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
		errs = append(errs, fmt.Errorf("sink %s: url: give a URL like https://example.com/calls", s.ID))
	}
	if s.Sample < 0 || s.Sample > 1 {
		errs = append(errs, fmt.Errorf("sink %s: sample: give a sample rate from 0 to 1", s.ID))
	}
	return errors.Join(errs...)
}

// wants reports whether the sink is to hear of a call that counts for the entities in chain. draw is a
// number from [0, 1).
func (s *Sink) wants(e *client.Event, chain []string, draw float64) bool {
	if s.Account != "" && s.Account != e.Account {
		return false
	}
	if s.Entity != "" && !slices.Contains(chain, s.Entity) {
		return false
	}
	return s.Sample == 0 || draw < s.Sample
}

// Told is one call as a sink hears of it. Prompt and Answer are there only with Sink.Content.
type Told struct {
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
}
