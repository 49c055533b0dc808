package client

import "time"

// Provider is an AI company that gateways may call, or a server that speaks like one. Credential and
// Headers are only ever sent: no answer has them.
type Provider struct {
	ID                 string            `json:"id,omitempty" readOnly:"true"`
	Kind               string            `json:"kind" doc:"openai is also every OpenAI-compatible server"`
	BaseURL            string            `json:"base_url,omitempty" doc:"with /v1 for OpenAI, without for Anthropic. Optional for cloud providers"`
	Credential         string            `json:"credential,omitempty" writeOnly:"true" doc:"an API key, or for a cloud a JSON object as text, whose type is aws_keys, entra, service_account or workload_identity. Encrypted at rest and never returned. Omit it to keep the stored one"`
	CredentialSet      bool              `json:"credential_set" required:"false" readOnly:"true"`
	Models             []string          `json:"models" required:"false" nullable:"false" doc:"names and patterns such as gpt-*; empty: all"`
	Aliases            map[string]string `json:"aliases" required:"false" nullable:"false" doc:"model aliases: the name that clients send, and the provider's name for it"`
	AliasesOnly        bool              `json:"aliases_only,omitempty" doc:"it serves only its aliases, and those names reach only the providers that match them most closely: exact names first, then the longest pattern. An alias may end with a star, as in {\"groq/*\":\"*\"}; an empty model refuses the name"`
	Priority           int               `json:"priority" required:"false" doc:"the lowest is tried first"`
	OnHangup           string            `json:"on_hangup,omitempty" enum:"cancel,drain,finish" doc:"when a client disconnects, cancel ends the stream and estimates it; drain reads on while the budgets allow; finish reads to the end, and reserves the whole output limit. Default: drain for bedrock, vertex and gemini, else cancel"`
	FirstByteTimeoutMS int64             `json:"first_byte_timeout_ms,omitempty" doc:"after this long without a response the attempt has failed, and the next provider is tried; at most 7,200,000. Default: 15 minutes"`
	Translate          bool              `json:"translate,omitempty" doc:"it also serves clients of Chat Completions, Responses and Messages whose API it does not speak"`
	APIs               []string          `json:"apis,omitempty" doc:"openai and azure: which of chat and responses the server speaks. Default: both"`
	Quirks             map[string]string `json:"quirks,omitempty" doc:"what the server needs of a translated call, such as {\"family\":\"kimi-k2\"} or {\"supports_user_after_tool\":\"false\"}. They win over what Bursar knows of a model. Needs translate"`
	WebSockets         []string          `json:"websockets,omitempty" doc:"openai and azure: which of responses and realtime it also serves over a WebSocket. Default: none"`
	PricePrefix        string            `json:"price_prefix,omitempty" doc:"PREFIX/MODEL is looked up in the price book before MODEL. Default: the provider's id, then its kind"`
	PriceAs            map[string]string `json:"price_as,omitempty" doc:"the price book's entry for a model, such as {\"prod-chat\":\"azure/eu/gpt-4o\"}"`
	PriceFactor        string            `json:"price_factor,omitempty" doc:"a decimal that multiplies its prices, such as 0.85"`
	Headers            map[string]string `json:"headers,omitzero" required:"false" writeOnly:"true" doc:"sent with each request; encrypted at rest and never returned. Omit it to keep the stored ones; {}: none"`
	HeaderNames        []string          `json:"header_names,omitempty" readOnly:"true"`
	Weight             int               `json:"weight,omitempty" minimum:"0" maximum:"1000" doc:"its share of the requests among providers of equal priority. If none of them has a weight they are tried in order; otherwise the default is 1"`
	Region             string            `json:"region,omitempty" doc:"bedrock: the AWS region. vertex: the location. azure: the data zone whose prices apply (global, us, eu, us-gov)"`
	Project            string            `json:"project,omitempty" doc:"vertex: the Google Cloud project. azure: the resource's name, in place of base_url"`
	CreatedAt          *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt          *time.Time        `json:"updated_at,omitempty" readOnly:"true"`
}

// Sink gets a copy of an account's calls. Headers are only ever sent: answers have their names.
type Sink struct {
	ID          string            `json:"id,omitempty" readOnly:"true"`
	Type        string            `json:"type" enum:"http,otlp"`
	URL         string            `json:"url"`
	Headers     map[string]string `json:"headers,omitempty" writeOnly:"true" doc:"encrypted at rest and never returned; omit it to keep the stored ones"`
	HeaderNames []string          `json:"header_names" required:"false" nullable:"false" readOnly:"true"`
	Entity      *string           `json:"entity" required:"false" doc:"only calls of this entity and its descendants; null: all"`
	Sample      *float64          `json:"sample" required:"false" minimum:"0" maximum:"1" doc:"sample rate, from 0 to 1; null: all calls"`
	Privacy     *bool             `json:"privacy" required:"false" doc:"true, the default: prompts and responses are not exported"`
	CreatedAt   *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt   *time.Time        `json:"updated_at,omitempty" readOnly:"true"`
}
