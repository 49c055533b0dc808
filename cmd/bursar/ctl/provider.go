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
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type providerCmd struct {
	Set    providerSetCmd    `cmd:"" help:"Create or change a provider that gateways call."`
	List   providerListCmd   `cmd:"" help:"List providers, without their credentials."`
	Route  providerRouteCmd  `cmd:"" help:"Show the providers that a model's calls may reach, in order."`
	Test   providerTestCmd   `cmd:"" help:"Test the connection to a provider, and name the cause of a failure."`
	Health providerHealthCmd `cmd:"" help:"Show providers' errors and latency in the last hour."`
	Delete providerDeleteCmd `cmd:"" help:"Delete a provider, with its budgets."`
}

var providerColumns = []cli.Column[client.Provider]{
	{Title: "PROVIDER", Cell: func(p client.Provider) string { return p.ID }},
	{Title: "KIND", Cell: func(p client.Provider) string { return p.Kind }},
	{Title: "BASE URL", Cell: func(p client.Provider) string { return p.BaseURL }},
	{Title: "CREDENTIAL", Cell: credentialSource},
	{Title: "MODELS", Cell: servedNames},
	{Title: "PRIORITY", Number: true, Cell: func(p client.Provider) string { return fmt.Sprint(p.Priority) }},
	{Title: "ON DISCONNECT", Cell: func(p client.Provider) string { return p.OnHangup }},
	{Title: "TRANSLATES", Cell: func(p client.Provider) string { return cli.YesNo(p.Translate) }},
}

func credentialSource(p client.Provider) string {
	if p.FromEnvironment {
		return "environment"
	}
	return cli.YesNo(p.CredentialSet)
}

// servedNames lists a provider's models or, if it serves only aliases, those that it does not refuse.
func servedNames(p client.Provider) string {
	if p.Preset != "" && len(p.Models) == 0 && !p.AliasesOnly {
		return "preset:" + p.Preset
	}
	if !p.AliasesOnly {
		return strings.Join(p.Models, ",")
	}
	return strings.Join(slices.DeleteFunc(sorting.Keys(p.Aliases), func(alias string) bool { return p.Aliases[alias] == "" }), ",")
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
	cli.AdminFlags
	cli.ChangeFlags[client.Provider]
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
	_ = apply.FillFromPreset(&old) // a preset of a later release fills in nothing
	filled := change.ObjectOf(old)
	return slices.DeleteFunc([]string{"preset", "base_url", "apis", "on_hangup", "price_prefix", "stand_in_prices"}, func(name string) bool {
		return !reflect.DeepEqual(stored[name], filled[name])
	})
}

func (c *providerSetCmd) Run(ctx context.Context, k *kong.Context) error {
	credential, err := cli.ReadSecret("--credential-file", c.CredentialFile)
	if err != nil {
		return err
	}
	var headers map[string]string // nil keeps the stored ones
	if len(c.Header) > 0 || c.NoHeaders {
		headers = map[string]string{}
		maps.Copy(headers, c.Header)
	}
	if err := gateway.HeadersFromEnvironment(headers); err != nil {
		return cli.UsageError{Err: fmt.Errorf("--header: %w", err)}
	}
	x := cli.CopyFlags(k, client.Provider{ID: c.ID, Preset: c.Preset, Credential: credential, Headers: headers})
	if err := apply.FillFromPreset(&x); err != nil {
		return cli.UsageError{Err: fmt.Errorf("--preset: %w", err)}
	}
	return c.With(k, func(s *cli.Conn) error {
		e := s.Changes.Edit
		e.Inspect = func(stored change.Object) error {
			e.Named = append(e.Named, formerSettings(stored, x)...)
			return nil
		}
		removals := e.TakeRemovals("budget")
		changesBudget := c.Budget != "" || len(removals) > 0
		if !changesBudget && c.BudgetAccount != "" {
			return cli.UsageError{Err: message.New("--budget-account works only with --budget.")}
		}
		if changesBudget {
			return c.putWithBudget(ctx, s, x, removals)
		}
		return cli.Table(s, providerColumns).One(s.PutProvider(ctx, c.Account, x))
	})
}

type providerListCmd struct {
	Account       string `help:"List this account's own providers. Default: the providers that all accounts share." placeholder:"ID"`
	BudgetAccount string `help:"Show how much budget this account has left with each provider. Not needed if you give --account, or if there is only one account." placeholder:"ID"`
	cli.AdminFlags
}

func (c *providerListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		account, _ := budgetAccount(ctx, s, cmp.Or(c.BudgetAccount, c.Account)) // without one, the list has no budgets
		return cli.Table(s, providerColumnsIn(ctx, s, account)).All(s.Providers(ctx, c.Account))
	})
}

type providerRouteCmd struct {
	Account string `arg:"" help:"ID of the account that makes the calls."`
	Model   string `arg:"" help:"The model, as a client names it."`
	cli.AdminFlags
}

var modelRouteColumns = []cli.Column[client.ModelRoute]{
	{Title: "PROVIDER", Cell: func(r client.ModelRoute) string { return r.Provider }},
	{Title: "SHARED", Cell: func(r client.ModelRoute) string { return cli.YesNo(!r.Own) }},
	{Title: "MODEL", Cell: func(r client.ModelRoute) string { return r.Model }},
}

func (c *providerRouteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, modelRouteColumns).All(s.ModelRoutes(ctx, c.Account, c.Model))
	})
}

type providerDeleteCmd struct {
	ID      string `arg:"" help:"ID of the provider."`
	Account string `help:"Account that the provider belongs to. Omit this flag for a provider that all accounts share." placeholder:"ID"`
	cli.AdminFlags
}

func (c *providerDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteProvider(ctx, c.Account, c.ID) })
}

var providerHealthColumns = []cli.Column[client.ProviderHealth]{
	{Title: "PROVIDER", Cell: func(h client.ProviderHealth) string { return h.Provider }},
	{Title: "SHARED", Cell: func(h client.ProviderHealth) string { return cli.YesNo(!h.Own) }},
	{Title: "STATUS", Cell: func(h client.ProviderHealth) string { return h.Status }},
	{Title: "REQUESTS", Number: true, Cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.Requests) }},
	{Title: "ERRORS", Number: true, Cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.Errors) }},
	{Title: "P50 MS", Number: true, Cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.LatencyP50MS) }},
	{Title: "P95 MS", Number: true, Cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.LatencyP95MS) }},
	{Title: "LAST ERROR", Cell: func(h client.ProviderHealth) string { return h.LastError }},
}

type providerHealthCmd struct {
	Account string `help:"Count only this account's requests, and include its own providers. Default: all requests to the providers that accounts share." placeholder:"ID"`
	cli.AdminFlags
}

func (c *providerHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, providerHealthColumns).All(s.ProviderHealth(ctx, c.Account))
	})
}

type providerTestCmd struct {
	ID      string `arg:"" help:"ID of the provider."`
	Account string `help:"Account that the provider belongs to. Omit this flag for a provider that all accounts share." placeholder:"ID"`
	cli.AdminFlags
}

var providerTestColumns = []cli.Column[client.ProviderTest]{
	{Title: "OK", Cell: func(t client.ProviderTest) string { return cli.YesNo(t.OK) }},
	{Title: "CAUSE", Cell: func(t client.ProviderTest) string { return t.Cause }},
	{Title: "MS", Number: true, Cell: func(t client.ProviderTest) string { return fmt.Sprint(t.LatencyMS) }},
	{Title: "MESSAGE", Cell: func(t client.ProviderTest) string { return t.Message }},
}

// Run prints the result. The exit code tells a script whether the test has passed.
func (c *providerTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		result, err := s.TestProvider(ctx, c.Account, c.ID, nil)
		if err := cli.Table(s, providerTestColumns).One(result, err); err != nil || result.OK {
			return err
		}
		return message.New("The connection test of %s failed (%s).", c.ID, result.Cause)
	})
}
