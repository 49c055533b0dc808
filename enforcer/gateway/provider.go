package gateway

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/setting"
	"github.com/bursar-dev/bursar/internal/seller"
)

// The kinds of providers.
const (
	KindOpenAI    = "openai" // also every server that speaks like OpenAI's
	KindAnthropic = "anthropic"
	KindDemo      = "demo" // answers by itself, in both dialects
)

// What happens when a client leaves in the middle of a stream.
const (
	OnHangupCancel = "cancel" // the provider is told to stop; what has come until then is charged
	OnHangupFinish = "finish" // the answer is read to its end: for providers that go on and bill all of it
	// OnHangupDrain reads the response to its end, too, but reserves it step by step. So a hard limit can
	// still end a stream, whose line is then marked uncertain.
	OnHangupDrain = "drain"
)

// Provider is an AI company, or a server that speaks like one, and how to call it.
type Provider struct {
	ID         string            `json:"id" yaml:"id"`
	Kind       string            `json:"kind" yaml:"kind"`
	BaseURL    string            `json:"base_url" yaml:"base_url"` // OpenAI's with /v1, Anthropic's without
	Credential string            `json:"credential" yaml:"credential"`
	Models     []string          `json:"models" yaml:"models"`     // patterns as gpt-*; empty: its preset's, or else all
	Aliases    map[string]string `json:"aliases" yaml:"aliases"`   // what clients may say → what the provider calls it
	Priority   int               `json:"priority" yaml:"priority"` // the lowest is asked first, after the account's own
	OnHangup   string            `json:"on_hangup" yaml:"on_hangup"`
	Own        bool              `json:"-" yaml:"-"` // of the account that calls, not of all
	Discarded  bool              `json:"-" yaml:"-"` // a restore has discarded its secrets, so it refuses the calls that get to it

	Headers     map[string]string `json:"headers" yaml:"headers"`           // that go out with each request; as secret as Credential
	PricePrefix string            `json:"price_prefix" yaml:"price_prefix"` // of its models in the price book; empty: ID, then Kind
	PriceAs     map[string]string `json:"price_as" yaml:"price_as"`         // model → its entry in the price book
	PriceFactor string            `json:"price_factor" yaml:"price_factor"` // a decimal that multiplies its prices

	Weight  int    `json:"weight" yaml:"weight"`   // its share of the calls among providers of equal priority; 0: none is set, see spread
	Region  string `json:"region" yaml:"region"`   // Bedrock's region, Vertex's location, or Azure's data zone
	Project string `json:"project" yaml:"project"` // Vertex's project, or the name of Azure's resource

	// FromEnvironment: it stands for a vendor's key in the process's environment. See IsReplacedAmong.
	FromEnvironment bool `json:"-" yaml:"-"`

	// AliasesOnly: it serves only its aliases, which may be patterns, and claims those names. See aliases.go.
	AliasesOnly bool `json:"aliases_only" yaml:"aliases_only"`

	// FirstByteTimeoutMS is how long a response may take to begin before the attempt has failed; 0: 15 minutes.
	FirstByteTimeoutMS int64 `json:"first_byte_timeout_ms" yaml:"first_byte_timeout_ms"`

	// Translate: it also serves clients whose API it does not speak. See translate_routes.go.
	Translate bool `json:"translate" yaml:"translate"`
	// APIs has those of APIChat and APIResponses that an OpenAI-compatible server speaks; empty: both.
	APIs []string `json:"apis" yaml:"apis"`
	// GPTAPI is the API in which a provider of the kind bedrock that translates calls GPT. Empty: GPTAPIConverse.
	GPTAPI string `json:"gpt_api,omitempty" yaml:"gpt_api"`
	// Quirks says what the server needs of a translated call, such as "call_ids": "nine_characters". They win over what
	// the gateway knows of a model. docs/reference/quirks.md lists them.
	Quirks map[string]string `json:"quirks" yaml:"quirks"`

	// WebSockets has those of APIResponses and APIRealtime that it also serves over a WebSocket.
	WebSockets []string `json:"websockets" yaml:"websockets"`

	// Preset names a well-known provider, whose settings fill in those that a File leaves out. Without Models,
	// the provider serves that seller's. See sellers.go.
	Preset string `json:"-" yaml:"preset"`
	// StandInPrices: a model without a price is charged as its nearest relative. nil: off, unless a File has a hosted preset.
	StandInPrices *bool `json:"stand_in_prices,omitempty" yaml:"stand_in_prices"`
	// OwnPrices: no model is charged a vendor's price for its name alone. nil: off, unless a File has a self-hosted server.
	OwnPrices *bool `json:"own_prices,omitempty" yaml:"own_prices"`
	// Sellers says who sells which model. A Gateway sets it itself.
	Sellers seller.View `json:"-" yaml:"-"`
}

// Hangup returns OnHangup, or the default of p's kind.
func (p *Provider) Hangup() string {
	if _, goesOn := p.kind().(billsUnread); goesOn {
		return cmp.Or(p.OnHangup, OnHangupDrain)
	}
	return cmp.Or(p.OnHangup, OnHangupCancel)
}

// scope tells apart providers of the same id. An account chooses the ids and the servers of its own.
func (p *Provider) scope() string {
	if p.Own {
		return ownScope
	}
	return "all"
}

const ownScope = "account"

// is reports whether p is the provider of that id and scope.
func (p *Provider) is(id, scope string) bool { return p.ID == id && p.scope() == scope }

// Providers knows the providers of each account.
type Providers interface {
	// Providers returns the account's own providers, then the cluster's. It is called for every
	// call, so it must answer from memory. The result must not change afterwards.
	Providers(account string) []Provider
}

// Refresher is implemented by Providers that have to ask somebody.
type Refresher interface {
	// Refresh is called before Providers. If it fails, the call is refused.
	Refresh(ctx context.Context, account string) error
}

func (g *Gateway) refresh(ctx context.Context, account string) error {
	if r, ok := g.opts.Providers.(Refresher); ok {
		if err := r.Refresh(ctx, account); err != nil {
			return err
		}
	}
	return g.refreshSellers(ctx, account)
}

// Fixed is a list of providers that all accounts share.
type Fixed []Provider

// Providers implements Providers.
func (f Fixed) Providers(string) []Provider { return f }

const maxWeight = 1000

// Validate returns everything that is wrong with p, in terms of its fields.
func (p *Provider) Validate() error {
	faults := setting.Faults{Of: "provider " + p.ID}
	bad := faults.Add
	if p.ID == "" {
		bad("id", "The provider needs an ID.")
	}
	p.kind().validate(p, bad)
	if p.signsIn() {
		if _, err := credential.Parse(p.Credential, p.credentialOptions()); err != nil {
			bad("credential", "The credential cannot be used: %v.", err)
		}
	} else if strings.ContainsAny(p.Credential, " \r\n") {
		bad("credential", "The credential has a space or a line break. Enter the key alone.")
	}
	if p.Weight < 0 || p.Weight > maxWeight {
		bad("weight", "The weight must be from 1 to %d.", maxWeight)
	}
	if p.FirstByteTimeoutMS < 0 || p.FirstByteTimeoutMS > maxFirstByteTimeMS {
		bad("first_byte_timeout_ms", "The first-byte timeout must be from 1 to %d ms (two hours). Leave it out to use the default of 15 minutes.", maxFirstByteTimeMS)
	}
	for _, m := range p.Models {
		if _, err := path.Match(m, ""); err != nil {
			bad("models", "%q is not a valid model or pattern. Enter a model's name, or a pattern such as gpt-*.", m)
		}
	}
	switch p.OnHangup {
	case "", OnHangupCancel, OnHangupDrain, OnHangupFinish:
	default:
		bad("on_hangup", "When a client disconnects, the action must be cancel, finish or drain, not %q.", p.OnHangup)
	}
	p.validatePreset(bad)
	p.validateAliases(bad)
	p.validateAPIs(bad)
	p.validateGPTAPI(bad)
	p.validateQuirks(bad)
	p.validateWebSockets(bad)
	p.validatePrices(bad)
	if err := CheckHeaders(p.Headers); err != nil {
		bad("headers", "The headers cannot be used: %v.", err)
	}
	return faults.Err()
}

// route is a provider that can answer a call, and its name for the model.
type route struct {
	*Provider
	model    string
	endpoint *provider.Endpoint // nil: the request is no call of a model
	alias    string             // the client's name for the model, if a provider claims that name
	match    closeness
	external bool // a proxy sends the call, and may send it anywhere; the provider has only its prices and on_hangup

	billScope string // of the ledger line, if that is not the provider's

	refusals budgetRefusals // of the call, by the provider's budget

	request *provider.Request // that the provider gets; nil: it has not been translated yet
	dropped []string          // the fields that a native request has lost
	// Of a translated call:
	api         translate.API // the provider's
	path        string        // of endpoint
	translation *translate.Call

	hasSpare       bool // another route or a retry follows if this provider hangs
	isFirstChoice  bool // the call would go here first if no provider were paused
	isSubstitute   bool // the first choice is still to come, or a provider has asked for a retry
	isDispensable  bool // it is asked in a search that can end well without it
	mayBeIssuer    bool // it is asked because another provider has refused the encrypted content
	lacksReasoning bool // request is the second that the provider gets
}

// routes returns the providers that serve the endpoint and have the model, in the order in which they are asked.
func routes(all []Provider, e *provider.Endpoint, model string) []route {
	found := slices.DeleteFunc(candidates(all, e, model), func(r route) bool { return !r.serves(e, r.model) })
	if len(found) == 0 {
		found = profileCandidates(all, e, model)
	}
	for i := range found {
		found[i].endpoint = e
	}
	slices.SortStableFunc(found, compareRoutes)
	return found
}

// lastResort is the step of priorities that comes before all else in the order of providers: one with this priority is
// tried only after all below it, even if those translate or are the cluster's.
const lastResort = 10_000

func compareResorts(a, b route) int {
	return cmp.Compare(max(0, a.Priority/lastResort), max(0, b.Priority/lastResort))
}

func compareRoutes(a, b route) int {
	if order := compareResorts(a, b); order != 0 {
		return order
	}
	if a.Own != b.Own {
		if a.Own {
			return -1
		}
		return 1
	}
	return cmp.Compare(a.Priority, b.Priority)
}

// has reports whether p's list of models admits a model.
func (p *Provider) has(model string) bool {
	return len(p.Models) == 0 || slices.ContainsFunc(p.Models, func(pattern string) bool { return covers(pattern, model) })
}

// covers reports whether a pattern matches a model. Names have slashes that mean nothing to path.Match.
func covers(pattern, model string) bool {
	ok, err := path.Match(strings.ReplaceAll(pattern, "/", "\x00"), strings.ReplaceAll(model, "/", "\x00"))
	return ok && err == nil
}

// noRoute says why routes found nothing. The list of models may well have the model, in another API.
func noRoute(all []Provider, e *provider.Endpoint, model string) *noProviderError {
	text := "No provider is configured for the model " + model
	others := slices.DeleteFunc(candidates(all, e, model), func(r route) bool { return r.speaks(e.Dialect) && !r.lacksAPI(e) && !r.Translate })
	switch {
	case e.Path == "/interactions":
		text += " in the Interactions API, which is not translated. Use a model from a provider of the kind " + e.Cloud + ", or use the model's own API"
	case len(others) == 0 && slices.ContainsFunc(all, followsBook):
		text += ". Check the name. If one of your providers does offer it, an operator can enable it by giving it a price with `bursar prices set PROVIDER/MODEL`"
	case e.Cloud != "" || len(others) == 0:
	case clientAPI(e) != "" && slices.ContainsFunc(others, func(r route) bool { return !r.Translate && r.providerAPI(clientAPI(e)) != clientAPI(e) }):
		text += " at " + e.Path + ". A provider offers it in another API. Ask an admin to turn on translation for that provider"
	default:
		text += " at " + e.Path + ". A provider offers it in another API, but this call cannot be translated. Use that provider's own API"
	}
	return &noProviderError{"model", text + "."}
}
