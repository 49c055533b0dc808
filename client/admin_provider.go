package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Provider is an AI company that gateways may call, or a server that speaks like one. Credential and
// Headers are only ever sent: no answer has them.
type Provider struct {
	ID                 string            `json:"id,omitempty" readOnly:"true"`
	Kind               string            `json:"kind" doc:"openai is also every OpenAI-compatible server"`
	BaseURL            string            `json:"base_url,omitempty" doc:"with /v1 for OpenAI, without for Anthropic. Optional for cloud providers"`
	Credential         string            `json:"credential,omitempty" shownBy:"credential_set" writeOnly:"true" doc:"an API key, or for a cloud a JSON object as text, whose type is aws_keys, entra, service_account, workload_identity or instance_identity. Encrypted at rest and never returned. Omit it to keep the stored one"`
	CredentialSet      bool              `json:"credential_set" label:"credential" required:"false" readOnly:"true"`
	Models             []string          `json:"models" required:"false" nullable:"false" doc:"names and patterns such as gpt-*; empty: those of its preset, or else all"`
	Aliases            map[string]string `json:"aliases" label:"alias" required:"false" nullable:"false" doc:"model aliases: the name that clients send, and the provider's name for it"`
	AliasesOnly        bool              `json:"aliases_only,omitempty" doc:"it serves only its aliases, and those names reach only the providers that match them most closely: exact names first, then the longest pattern. An alias may end with a star, as in {\"groq/*\":\"*\"}; an empty model refuses the name"`
	Priority           int               `json:"priority" required:"false" doc:"the lowest is tried first"`
	OnHangup           string            `json:"on_hangup,omitempty" unset:"kind: bedrock=drain bedrock_mantle=drain vertex=drain gemini=drain cancel" label:"handling of disconnects" enum:"cancel,drain,finish" doc:"when a client disconnects, cancel ends the stream and estimates it; drain reads on while the budgets allow; finish reads to the end, and reserves the whole output limit. Default: drain for bedrock, bedrock_mantle, vertex and gemini, else cancel"`
	FirstByteTimeoutMS int64             `json:"first_byte_timeout_ms,omitempty" unit:"ms" doc:"after this long without a response the attempt has failed, and the next provider is tried; at most 7,200,000. Default: 15 minutes"`
	Translate          bool              `json:"translate,omitempty" doc:"it also serves clients of Chat Completions, Responses and Messages whose API it does not speak"`
	APIs               []string          `json:"apis,omitempty" label:"APIs" doc:"openai, azure and bedrock_mantle: which of chat and responses the server speaks. Default: both"`
	Quirks             map[string]string `json:"quirks,omitempty" label:"quirk" doc:"what the server needs of a translated call, such as {\"family\":\"kimi-k2\"} or {\"supports_user_after_tool\":\"false\"}. They win over what Bursar knows of a model. All but output_limit_field need translate"`
	WebSockets         []string          `json:"websockets,omitempty" label:"WebSocket APIs" doc:"openai and azure: which of responses and realtime it also serves over a WebSocket. Default: none"`
	PricePrefix        string            `json:"price_prefix,omitempty" doc:"PREFIX/MODEL is looked up in the price book before MODEL. Default: the provider's id, then its kind"`
	PriceAs            map[string]string `json:"price_as,omitempty" label:"price entry" doc:"the price book's entry for a model, such as {\"prod-chat\":\"azure/eu/gpt-4o\"}"`
	PriceFactor        string            `json:"price_factor,omitempty" doc:"a decimal that multiplies its prices, such as 0.85"`
	Headers            map[string]string `json:"headers,omitzero" shownBy:"header_names" required:"false" writeOnly:"true" doc:"sent with each request; encrypted at rest and never returned. Omit it to keep the stored ones; {}: none"`
	HeaderNames        []string          `json:"header_names,omitempty" label:"headers" readOnly:"true"`
	Weight             int               `json:"weight,omitempty" minimum:"0" maximum:"1000" doc:"its share of the requests among providers of equal priority. If none of them has a weight they are tried in order; otherwise the default is 1"`
	Region             string            `json:"region,omitempty" doc:"bedrock and bedrock_mantle: the AWS region. vertex: the location. azure: the data zone whose prices apply (global, us, eu, us-gov)"`
	Project            string            `json:"project,omitempty" doc:"vertex: the Google Cloud project. azure: the resource's name, in place of base_url"`
	CreatedAt          *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt          *time.Time        `json:"updated_at,omitempty" readOnly:"true"`

	Preset        string   `json:"preset,omitempty" omitted:"stays" doc:"the well-known provider that it is, such as groq. It fills in what is left out. Without models, it serves what the price book lists for that seller, and new models of the same families. It stays, with stand_in_prices, only while kind and base_url do"`
	StandInPrices *bool    `json:"stand_in_prices,omitempty" omitted:"stays" label:"stand-in prices" doc:"a model without a price is charged as its nearest relative, and corrected when its price arrives. Default: true with a hosted preset"`
	OwnPrices     *bool    `json:"own_prices,omitempty" omitted:"stays" replace:"keeps" label:"own prices" doc:"a model needs a price of yours, or one by price_prefix or price_as, and is never charged as a vendor's model of the same name. Omit it to keep the stored one; a new self-hosted provider gets true"`
	GPTAPI        string   `json:"gpt_api,omitempty" omitted:"stays" replace:"keeps" label:"API for GPT" enum:"openai,converse" doc:"bedrock with translate: openai forwards GPT's calls to Bedrock's OpenAI API, and converse translates them. Omit it to keep the stored one; a new provider gets openai"`
	Warnings      []string `json:"warnings,omitempty" readOnly:"true" doc:"what is unclear about the models that it serves, and a price that it lacks"`

	FromEnvironment bool `json:"from_environment,omitempty" readOnly:"true" doc:"it is not stored, but stands for a vendor's key in the environment of the node that responds. A shared provider of that vendor replaces it"`

	AliasesWithoutSpare []AliasWithoutSpare `json:"aliases_without_spare,omitempty" readOnly:"true" doc:"up to 20 of its aliases that cannot fail over, although another provider serves their model"`
}

// AliasWithoutSpare is an alias that only one provider has, while another serves its model.
type AliasWithoutSpare struct {
	Alias    string `json:"alias"`
	Model    string `json:"model" doc:"as the failover provider names it"`
	Spare    string `json:"spare,omitempty" doc:"id of the provider that would take over its calls by getting the same alias; absent: one that only operators see"`
	SpareOwn bool   `json:"spare_own,omitempty" doc:"that provider is the account's own"`
	Detail   string `json:"detail"`
	Command  string `json:"command,omitempty" doc:"the command that gives that provider the alias"`
}

// Sink gets a copy of an account's calls. Headers are only ever sent: answers have their names.
type Sink struct {
	ID          string            `json:"id,omitempty" readOnly:"true"`
	Type        string            `json:"type" enum:"http,otlp"`
	Encoding    string            `json:"encoding,omitempty" omitted:"stays" replace:"keeps" unset:"type: otlp=protobuf" enum:"protobuf,json" doc:"of an otlp sink; omit it to keep the stored one, or for protobuf in a new sink"`
	URL         string            `json:"url" secret:"url" doc:"called as it is. Callers who cannot change it get https://HOST/…, and writing that back keeps it"`
	Headers     map[string]string `json:"headers,omitempty" shownBy:"header_names" writeOnly:"true" doc:"encrypted at rest and never returned; omit it to keep the stored ones"`
	HeaderNames []string          `json:"header_names" label:"headers" required:"false" nullable:"false" readOnly:"true"`
	Entity      *string           `json:"entity" entity:"entity" cleared:"The sink now gets the calls of the whole account." required:"false" doc:"only calls of this entity and its descendants; null: all"`
	Sample      *float64          `json:"sample" unset:"1" label:"sample rate" required:"false" minimum:"0" maximum:"1" doc:"sample rate, from 0 to 1; null: all calls"`
	Privacy     *bool             `json:"privacy" unset:"true" required:"false" doc:"true, the default: prompts and responses are not exported, nor the names for which the ledger has pseudonyms"`
	CreatedAt   *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt   *time.Time        `json:"updated_at,omitempty" readOnly:"true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// providersPath returns where the providers of an account are; account "": those of the whole cluster.
func providersPath(account string) string {
	if account == "" {
		return "/v1/providers"
	}
	return accountPath(account) + "/providers"
}

// PutProvider makes or replaces the provider p.ID of an account; account "": of the whole cluster.
func (a *Admin) PutProvider(ctx context.Context, account string, p Provider) (Provider, error) {
	return write[Provider](ctx, a, http.MethodPut, providersPath(account)+"/"+url.PathEscape(p.ID), repeatable, p)
}

// Providers lists the providers of an account by id; account "": those of the whole cluster.
func (a *Admin) Providers(ctx context.Context, account string) iter.Seq2[Provider, error] {
	return pages[Provider](ctx, a, providersPath(account), url.Values{})
}

// DeleteProvider deletes a provider. Calls that are under way end as they would have.
func (a *Admin) DeleteProvider(ctx context.Context, account, id string) error {
	return a.remove(ctx, providersPath(account)+"/"+url.PathEscape(id))
}

// PruneProvider is DeleteProvider, but it leaves the budgets at the provider, as a file that still lists them needs.
func (a *Admin) PruneProvider(ctx context.Context, account, id string) error {
	return a.remove(ctx, providersPath(account)+"/"+url.PathEscape(id)+"?keep_budgets=true")
}

// PutSink makes or replaces the sink s.ID of an account.
func (a *Admin) PutSink(ctx context.Context, account string, s Sink) (Sink, error) {
	var body any = s
	if a.clearsOmitted && s.Headers != nil { // an empty map removes the stored ones
		body = struct {
			Sink
			Headers map[string]string `json:"headers"`
		}{s, s.Headers}
	}
	return write[Sink](ctx, a, http.MethodPut, accountPath(account)+"/sinks/"+url.PathEscape(s.ID), repeatable, body)
}

// Sinks lists the sinks of an account by id.
func (a *Admin) Sinks(ctx context.Context, account string) iter.Seq2[Sink, error] {
	return pages[Sink](ctx, a, accountPath(account)+"/sinks", url.Values{})
}

// DeleteSink deletes a sink.
func (a *Admin) DeleteSink(ctx context.Context, account, id string) error {
	return a.remove(ctx, accountPath(account)+"/sinks/"+url.PathEscape(id))
}

// ProviderTrial is the request of a connection test.
type ProviderTrial struct {
	Provider *Provider `json:"provider,omitempty" doc:"settings to test without saving them; the stored credential and headers are used as a PUT would keep them. If omitted: the stored provider"`
}

// ProviderTest is the result of a connection test, which asks a provider for its models.
type ProviderTest struct {
	OK        bool     `json:"ok"`
	Cause     string   `json:"cause,omitempty" enum:"dns,refused,unreachable,private_address,tls,timeout,unauthorized,wrong_path,not_an_api,provider_error" doc:"why the test failed"`
	Message   string   `json:"message" doc:"what happened and what to do; never text from the provider"`
	Status    int      `json:"status,omitempty" doc:"of the provider's response, if there was one"`
	Models    []string `json:"models" nullable:"false" doc:"the first 500 that the provider lists"`
	LatencyMS int64    `json:"latency_ms"`
}

// The causes of a failed ProviderTest.
const (
	CauseDNS            = "dns"
	CauseRefused        = "refused"
	CauseUnreachable    = "unreachable"
	CausePrivateAddress = "private_address"
	CauseTLS            = "tls"
	CauseTimeout        = "timeout"
	CauseUnauthorized   = "unauthorized"
	CauseWrongPath      = "wrong_path"
	CauseNotAnAPI       = "not_an_api"
	CauseProviderError  = "provider_error"
)

// TestProvider has a node connect to a provider of an account; account "": of the whole cluster. With
// unsaved, it tests these settings in place of the stored ones. A failed test is a result and no error.
func (a *Admin) TestProvider(ctx context.Context, account, id string, unsaved *Provider) (ProviderTest, error) {
	return write[ProviderTest](ctx, a, http.MethodPost, providersPath(account)+"/"+url.PathEscape(id)+"/test", repeatable, ProviderTrial{unsaved})
}

// GatewayTrial is the request of a test call.
type GatewayTrial struct {
	Key   string `json:"key" doc:"the secret of an API key of the account"`
	Model string `json:"model" minLength:"1" maxLength:"256"`
	API   string `json:"api,omitempty" enum:"openai,anthropic" doc:"which API the call uses. Default: openai"`
}

// GatewayTest is how the gateway responded to a test call.
type GatewayTest struct {
	OK      bool   `json:"ok"`
	Status  int    `json:"status"`
	Code    string `json:"code,omitempty" doc:"why Bursar refused the call, such as model_unpriced"`
	Text    string `json:"text" doc:"the model's reply, or the error's message"`
	Event   string `json:"event,omitempty" doc:"id of the call's ledger line"`
	CostUSD string `json:"cost_usd,omitempty" doc:"in dollars, as a decimal"`
}

// TestGateway sends one short prompt through the gateway. It is a real call: checked, billed and recorded.
func (a *Admin) TestGateway(ctx context.Context, account string, t GatewayTrial) (GatewayTest, error) {
	return write[GatewayTest](ctx, a, http.MethodPost, accountPath(account)+"/gateway/test", once, t)
}

// ProviderHealth is how requests to a provider have gone in the last hour, at all gateways.
type ProviderHealth struct {
	Provider     string     `json:"provider"`
	Own          bool       `json:"own" doc:"the provider is the account's own, not the cluster's"`
	Status       string     `json:"status" enum:"ok,failing,paused,stopped" doc:"failing: the last request failed. paused: for at least one model, gateways try the other providers first"`
	Requests     int64      `json:"requests"`
	Errors       int64      `json:"errors" doc:"no response, or status 401, 402, 403, 429 or 5xx"`
	LatencyP50MS int64      `json:"latency_p50_ms" doc:"median time to the start of a response, to within a tenth; 0: there was none"`
	LatencyP95MS int64      `json:"latency_p95_ms"`
	LastError    string     `json:"last_error,omitempty" doc:"its cause"`
	LastErrorAt  *time.Time `json:"last_error_at,omitempty"`
	PausedUntil  *time.Time `json:"paused_until,omitempty"`

	Stop *Stop `json:"stop,omitempty" doc:"with stopped: the account's budget at the provider, which gateways skip"`
}

// ProviderHealth lists the providers that an account's requests went to in the last hour; account "": the
// cluster's providers, with the requests of all accounts.
func (a *Admin) ProviderHealth(ctx context.Context, account string) iter.Seq2[ProviderHealth, error] {
	return pages[ProviderHealth](ctx, a, strings.TrimSuffix(providersPath(account), "s")+"-health", url.Values{})
}

// ModelRoute is a provider that a model's calls may reach.
type ModelRoute struct {
	Provider string `json:"provider"`
	Own      bool   `json:"own" doc:"the provider is the account's own, not the cluster's"`
	Model    string `json:"model" doc:"the provider's name for it"`
	Source   string `json:"source,omitempty" enum:"environment,demo,file" doc:"of a provider that is not stored: the node that responds has it from a key in its environment, as its built-in demo, or from its providers file"`
}

// ModelRoutes lists the providers that an account's calls of a model may reach, in the order in which they are
// tried. Only an operator sees the cluster's.
func (a *Admin) ModelRoutes(ctx context.Context, account, model string) iter.Seq2[ModelRoute, error] {
	return pages[ModelRoute](ctx, a, accountPath(account)+"/model-routes", url.Values{"model": {model}})
}
