package ctl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/preset"
)

type providerCmd struct {
	Set    providerSetCmd    `cmd:"" help:"Create or change a provider that gateways call."`
	List   providerListCmd   `cmd:"" help:"List providers, without their credentials."`
	Route  providerRouteCmd  `cmd:"" help:"Show the providers that a model's calls may reach, in order."`
	Test   providerTestCmd   `cmd:"" help:"Test the connection to a provider, and name the cause of a failure."`
	Health providerHealthCmd `cmd:"" help:"Show providers' errors and latency in the last hour."`
	Delete providerDeleteCmd `cmd:"" help:"Delete a provider, with its budgets."`
}

var providerColumns = []column[client.Provider]{
	{title: "PROVIDER", cell: func(p client.Provider) string { return p.ID }},
	{title: "KIND", cell: func(p client.Provider) string { return p.Kind }},
	{title: "BASE URL", cell: func(p client.Provider) string { return p.BaseURL }},
	{title: "CREDENTIAL", cell: credentialSource},
	{title: "MODELS", cell: servedNames},
	{title: "PRIORITY", number: true, cell: func(p client.Provider) string { return fmt.Sprint(p.Priority) }},
	{title: "ON DISCONNECT", cell: func(p client.Provider) string { return p.OnHangup }},
	{title: "TRANSLATES", cell: func(p client.Provider) string { return yes(p.Translate) }},
}

func credentialSource(p client.Provider) string {
	if p.FromEnvironment {
		return "environment"
	}
	return yes(p.CredentialSet)
}

// servedNames lists a provider's models or, if it serves only aliases, those that it does not refuse.
func servedNames(p client.Provider) string {
	if p.Preset != "" && len(p.Models) == 0 && !p.AliasesOnly {
		return "preset:" + p.Preset
	}
	if !p.AliasesOnly {
		return strings.Join(p.Models, ",")
	}
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(p.Aliases)), func(alias string) bool { return p.Aliases[alias] == "" }), ",")
}

// Vars returns what the commands' tags refer to. Every parser of them needs it.
func Vars() kong.Vars {
	return kong.Vars{"provider_kinds": strings.Join(gateway.Kinds(), ", "), "provider_presets": strings.Join(preset.IDs(), ", ")}
}

type providerSetCmd struct {
	ID                 string            `arg:"" help:"ID of the provider, of your choice."`
	Account            string            `help:"Make the provider available only to this account. An account's own providers are tried first. By default, all accounts share the provider." placeholder:"ID"`
	Kind               string            `needed:"or --preset" enum:",${provider_kinds}" default:"" help:"The provider's API: ${provider_kinds}. Not needed with --preset." placeholder:"KIND"`
	Preset             string            `names:"preset" env:"-" help:"Fill in the kind, address, models and prices of a well-known provider: ${provider_presets}. Other flags override the preset." placeholder:"NAME"`
	BaseURL            string            `name:"base-url" help:"Base URL of the provider's API. Include /v1 for OpenAI, but not for Anthropic. Optional for cloud providers." placeholder:"URL"`
	Region             string            `help:"For bedrock and bedrock_mantle: the AWS region. For vertex: the location. For azure: the data zone whose prices apply (global, us, eu, us-gov)." placeholder:"NAME"`
	Project            string            `help:"For vertex: the Google Cloud project. For azure: the resource name, instead of --base-url." placeholder:"NAME"`
	CredentialFile     string            `names:"credential" help:"File with the provider's API key, or with its cloud credentials as JSON. Give - to read standard input. If omitted, the stored credential is kept. You must give the credential again when you change --kind or --base-url." placeholder:"FILE"`
	Models             []string          `list:"selects" help:"Models that the provider serves, such as gpt-*. Default: the preset's models, or all models if there is no preset." placeholder:"PATTERN"`
	Alias              map[string]string `sets:"aliases" help:"Model alias, such as fast=gpt-4o-mini; repeatable." placeholder:"NAME=MODEL"`
	AliasesOnly        bool              `help:"Use this provider only for model names that match an --alias. For example, the alias groq/*=* matches every name that starts with groq/. If several providers match, the one with the most specific alias is used."`
	Translate          bool              `help:"If a call uses an API that the provider does not support, translate the call to one that the provider does. Works for the Chat Completions, Responses and Messages APIs."`
	APIs               []string          `name:"apis" list:"selects" help:"APIs that the provider supports: 'chat', 'responses' or both (the default). Applies only to the kinds openai, azure and bedrock_mantle." placeholder:"API"`
	GPTAPI             string            `name:"gpt-api" enum:",openai,converse" default:"" help:"Which Amazon Bedrock API to use for GPT models: 'openai' (the default for new providers) or 'converse'. Applies only with --translate." placeholder:"API"`
	WebSockets         []string          `name:"websockets" help:"APIs that the provider also serves over WebSocket: 'responses', 'realtime' or both. Applies only to the kinds openai and azure. Default: none." placeholder:"API"`
	Quirk              map[string]string `sets:"quirks" mapsep:"none" help:"Work around a peculiarity of this provider's API when translating calls; repeatable. Examples: family=kimi-k2, supports_user_after_tool=false." placeholder:"NAME=VALUE"`
	Priority           int               `help:"Routing order: providers with a lower number are tried first."`
	Weight             int               `help:"Split requests between providers that have the same priority. A higher weight, from 1 to 1000, gets a larger share. If you set no weights, the providers are tried in order. If you set only some, the others get a weight of 1." placeholder:"N"`
	OnHangup           string            `enum:",cancel,drain,finish" default:"" help:"What to do with the provider's stream when the client disconnects. 'cancel' stops the stream, 'drain' keeps reading it while the budgets allow, and 'finish' reads it to the end. The default is 'drain' for bedrock, bedrock_mantle, vertex and gemini, and 'cancel' for other providers." placeholder:"MODE"`
	FirstByteTimeoutMS int64             `name:"first-byte-timeout-ms" help:"How long to wait for the provider to start responding before trying the next provider, in milliseconds. Default: 900000 (15 minutes)." placeholder:"MS"`
	PricePrefix        string            `help:"Prefix of this provider's models in the price book. For example, with groq, Bursar uses the price of groq/MODEL, or the price of MODEL if there is none. By default, Bursar tries the provider's ID as the prefix, and then its --kind." placeholder:"PREFIX"`
	PriceAs            map[string]string `help:"Charge one model at another model's prices; repeatable. For example, prod-chat=azure/eu/gpt-4o charges calls to prod-chat at the prices of azure/eu/gpt-4o." placeholder:"MODEL=ENTRY"`
	PriceFactor        string            `help:"Multiply the provider's prices by this factor, such as 0.85 for a discount of 15 percent." placeholder:"DECIMAL"`
	StandInPrices      *bool             `negatable:"" help:"If a model has no price, use the price of the most similar model. The charges are corrected once the model's own price is known. This is on by default if --preset names a hosted provider."`
	OwnPrices          *bool             `negatable:"" help:"Use only the prices that are set for this provider. Do not fall back to a model's public list price. This is on by default for a new self-hosted provider."`
	Header             map[string]string `names:"headers" xor:"headers" mapsep:"none" help:"Header to send with each request; repeatable. To read the value from an environment variable, write 'NAME=$VARIABLE'. Omit this flag to keep the stored headers." placeholder:"NAME=VALUE"`
	NoHeaders          bool              `names:"headers" xor:"headers" help:"Remove the stored headers."`
	providerBudgetFlags
	AdminFlags
	changeFlags[client.Provider]
}

// formerSettings returns the fields that a stored provider loses to the kind or the preset of x.
func formerSettings(stored change.Object, x client.Provider) []string {
	old := client.Provider{Preset: change.Text(stored["preset"])}
	if x.Preset != "" && x.Preset != old.Preset {
		return []string{"kind", "base_url", "models", "apis", "on_hangup", "price_prefix", "stand_in_prices"}
	}
	keepsKind := x.Kind == "" || x.Kind == stored["kind"]
	if keepsKind || x.Preset != "" || old.Preset == "" {
		return nil
	}
	_ = fillFromPreset(&old) // a preset of a later release fills in nothing
	filled := change.ObjectOf(old)
	return slices.DeleteFunc([]string{"preset", "base_url", "apis", "on_hangup", "price_prefix", "stand_in_prices"}, func(name string) bool {
		return !reflect.DeepEqual(stored[name], filled[name])
	})
}

// fillFromPreset gives a provider the settings of a preset that it lacks.
func fillFromPreset(x *client.Provider) error {
	return preset.Fill(preset.Settings{
		Preset: &x.Preset, Kind: &x.Kind, BaseURL: &x.BaseURL, PricePrefix: &x.PricePrefix, OnHangup: &x.OnHangup,
		APIs: &x.APIs, StandInPrices: &x.StandInPrices,
	})
}

func (c *providerSetCmd) Run(ctx context.Context, k *kong.Context) error {
	credential, err := readSecret("--credential-file", c.CredentialFile)
	if err != nil {
		return err
	}
	var headers map[string]string // nil keeps the stored ones
	if len(c.Header) > 0 || c.NoHeaders {
		headers = map[string]string{}
		maps.Copy(headers, c.Header)
	}
	if err := gateway.HeadersFromEnvironment(headers); err != nil {
		return UsageError{fmt.Errorf("--header: %w", err)}
	}
	x := copyFlags(k, client.Provider{ID: c.ID, Preset: c.Preset, Credential: credential, Headers: headers})
	if err := fillFromPreset(&x); err != nil {
		return UsageError{fmt.Errorf("--preset: %w", err)}
	}
	return c.With(k, func(s *Conn) error {
		e := s.changes.edit
		e.inspect = func(stored change.Object) error {
			e.named = append(e.named, formerSettings(stored, x)...)
			return nil
		}
		removals := e.takeRemovals("budget")
		changesBudget := c.Budget != "" || len(removals) > 0
		if !changesBudget && c.BudgetAccount != "" {
			return UsageError{message.New("--budget-account works only with --budget.")}
		}
		if changesBudget {
			return c.putWithBudget(ctx, s, x, removals)
		}
		return table(s, providerColumns).one(s.PutProvider(ctx, c.Account, x))
	})
}

type providerListCmd struct {
	Account       string `help:"List this account's own providers. Default: the providers that all accounts share." placeholder:"ID"`
	BudgetAccount string `help:"Show how much budget this account has left with each provider. Not needed if you give --account, or if there is only one account." placeholder:"ID"`
	AdminFlags
}

func (c *providerListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		account, _ := s.budgetAccount(ctx, cmp.Or(c.BudgetAccount, c.Account)) // without one, the list has no budgets
		return table(s, s.providerColumnsIn(ctx, account)).all(s.Providers(ctx, c.Account))
	})
}

type providerRouteCmd struct {
	Account string `arg:"" help:"ID of the account that makes the calls."`
	Model   string `arg:"" help:"The model, as a client names it."`
	AdminFlags
}

var modelRouteColumns = []column[client.ModelRoute]{
	{title: "PROVIDER", cell: func(r client.ModelRoute) string { return r.Provider }},
	{title: "SHARED", cell: func(r client.ModelRoute) string { return yes(!r.Own) }},
	{title: "MODEL", cell: func(r client.ModelRoute) string { return r.Model }},
}

func (c *providerRouteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, modelRouteColumns).all(s.ModelRoutes(ctx, c.Account, c.Model)) })
}

type providerDeleteCmd struct {
	ID      string `arg:"" help:"ID of the provider."`
	Account string `help:"Account that the provider belongs to. Omit this flag for a provider that all accounts share." placeholder:"ID"`
	AdminFlags
}

func (c *providerDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return s.DeleteProvider(ctx, c.Account, c.ID) })
}

var providerHealthColumns = []column[client.ProviderHealth]{
	{title: "PROVIDER", cell: func(h client.ProviderHealth) string { return h.Provider }},
	{title: "SHARED", cell: func(h client.ProviderHealth) string { return yes(!h.Own) }},
	{title: "STATUS", cell: func(h client.ProviderHealth) string { return h.Status }},
	{title: "REQUESTS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.Requests) }},
	{title: "ERRORS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.Errors) }},
	{title: "P50 MS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.LatencyP50MS) }},
	{title: "P95 MS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.LatencyP95MS) }},
	{title: "LAST ERROR", cell: func(h client.ProviderHealth) string { return h.LastError }},
}

type providerHealthCmd struct {
	Account string `help:"Count only this account's requests, and include its own providers. Default: all requests to the providers that accounts share." placeholder:"ID"`
	AdminFlags
}

func (c *providerHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, providerHealthColumns).all(s.ProviderHealth(ctx, c.Account)) })
}

type providerTestCmd struct {
	ID      string `arg:"" help:"ID of the provider."`
	Account string `help:"Account that the provider belongs to. Omit this flag for a provider that all accounts share." placeholder:"ID"`
	AdminFlags
}

var providerTestColumns = []column[client.ProviderTest]{
	{title: "OK", cell: func(t client.ProviderTest) string { return yes(t.OK) }},
	{title: "CAUSE", cell: func(t client.ProviderTest) string { return t.Cause }},
	{title: "MS", number: true, cell: func(t client.ProviderTest) string { return fmt.Sprint(t.LatencyMS) }},
	{title: "MESSAGE", cell: func(t client.ProviderTest) string { return t.Message }},
}

// Run prints the result. The exit code tells a script whether the test has passed.
func (c *providerTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		result, err := s.TestProvider(ctx, c.Account, c.ID, nil)
		if err := table(s, providerTestColumns).one(result, err); err != nil || result.OK {
			return err
		}
		return message.New("The connection test of %s failed (%s).", c.ID, result.Cause)
	})
}
