package client

import (
	"context"
	"net/http"
	"net/url"
)

// Setup makes a cluster's first account and its owner. It works once, while no account has an owner.
type Setup struct {
	Token       string `json:"token,omitempty" doc:"the secret of the setup link, after its last slash; if omitted: the request has a root or admin token for all accounts"`
	Account     string `json:"account" doc:"id of the account; it is created unless it exists"`
	AccountName string `json:"account_name" minLength:"1"`
	Timezone    string `json:"timezone,omitempty" doc:"the account's, such as Europe/Berlin. Default: UTC"`
	Name        string `json:"name,omitempty" doc:"the owner's"`
	Email       string `json:"email"`
	Password    string `json:"password"`

	Pseudonyms bool `json:"pseudonyms,omitempty" doc:"a new account pseudonymizes member and end_user, so that people can be erased later; recommended"`
}

// Complete sets the cluster up and signs the owner in, as SignIn does. x.Token is required.
func (x Setup) Complete(ctx context.Context, endpoints []string, options ...AdminOption) (*Admin, SignedIn, error) {
	return enter(ctx, endpoints, "/v1/setup", x, options)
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
