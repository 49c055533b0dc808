package credential

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// authorities are Entra's, of the public cloud first.
var authorities = []string{"https://login.microsoftonline.com", "https://login.microsoftonline.us", "https://login.chinacloudapi.cn"}

const (
	scopeOpenAI  = "https://cognitiveservices.azure.com/.default"
	scopeFoundry = "https://ai.azure.com/.default"
)

// sovereignScopes has the scope of Azure's AI services by the authority of a sovereign cloud, which knows no public scope. They are
// the audiences of Azure's own SDKs; see https://github.com/microsoft/semantic-kernel/issues/6255
var sovereignScopes = map[string]string{
	"https://login.microsoftonline.us":         "https://cognitiveservices.azure.us/.default",
	"https://login.chinacloudapi.cn":           "https://cognitiveservices.azure.cn/.default",
	"https://login.partner.microsoftonline.cn": "https://cognitiveservices.azure.cn/.default",
}

// entraApp is an application in Microsoft Entra.
type entraApp struct {
	typed
	Tenant    string `json:"tenant_id"`
	Client    string `json:"client_id"`
	Secret    string `json:"client_secret"`
	Authority string `json:"authority"`
	Scope     string `json:"scope"` // empty: that of the authority's cloud

	assertion string // in place of Secret
}

func (a entraApp) token(x *exchange, scope string) (*oauth2.Token, error) {
	authority := strings.TrimRight(cmp.Or(a.Authority, authorities[0]), "/")
	c := clientcredentials.Config{
		ClientID: a.Client, ClientSecret: a.Secret, Scopes: []string{scope}, AuthStyle: oauth2.AuthStyleInParams,
		TokenURL: authority + "/" + url.PathEscape(a.Tenant) + "/oauth2/v2.0/token",
	}
	if a.assertion != "" {
		c.EndpointParams = url.Values{"client_assertion": {a.assertion}, "client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"}}
	}
	return c.Token(x.context())
}

// entra has a token for each of Azure's two APIs.
type entra struct{ openAI, foundry *bearer }

// scopeAt returns the scope to ask an authority for: the credential's, else that of a sovereign cloud, else the usual one.
func scopeAt(authority, given, usual string) string {
	return cmp.Or(given, sovereignScopes[strings.TrimRight(authority, "/")], usual)
}

func entraOver(over http.RoundTripper, token func(x *exchange, usualScope string) (*oauth2.Token, error)) entra {
	of := func(scope string) *bearer {
		return newBearer(over, func(x *exchange) (*oauth2.Token, error) { return token(x, scope) })
	}
	return entra{of(scopeOpenAI), of(scopeFoundry)}
}

// Authorize implements Source.
func (e entra) Authorize(ctx context.Context, r *http.Request) error {
	if strings.Contains(r.URL.Path, "/anthropic/v1/") {
		return e.foundry.Authorize(ctx, r)
	}
	return e.openAI.Authorize(ctx, r)
}

func newEntra(text []byte, o Options) (Source, error) {
	var a entraApp
	if err := strictly(text, &a, "tenant_id", "client_id", "client_secret", "authority", "scope"); err != nil {
		return nil, err
	}
	if a.Tenant == "" || a.Client == "" || a.Secret == "" {
		return nil, errors.New("it needs tenant_id, client_id and client_secret")
	}
	if err := checkService("authority", strings.TrimRight(cmp.Or(a.Authority, authorities[0]), "/"), o, authorities...); err != nil {
		return nil, err
	}
	return entraOver(o.Outbound, func(x *exchange, usual string) (*oauth2.Token, error) {
		return a.token(x, scopeAt(a.Authority, a.Scope, usual))
	}), nil
}

// tokenFetch asks a service for a token of one scope.
type tokenFetch func(x *exchange, o Options, scope string) (*oauth2.Token, error)

// newAzureIdentity returns what reads a credential whose tokens the machine fetches.
func newAzureIdentity(fetch tokenFetch) func(text []byte, o Options) (Source, error) {
	return func(text []byte, o Options) (Source, error) {
		var given struct {
			typed
			Scope string `json:"scope"`
		}
		if err := strictly(text, &given, "scope"); err != nil {
			return nil, err
		}
		return entraOver(o.Machine, func(x *exchange, usual string) (*oauth2.Token, error) {
			return fetch(x, o, scopeAt(o.Getenv("AZURE_AUTHORITY_HOST"), given.Scope, usual))
		}), nil
	}
}

// azureWorkloadToken uses what AKS puts into a pod's environment, else what Container Apps and App Service do:
// https://learn.microsoft.com/azure/container-apps/managed-identity#rest-endpoint-reference
func azureWorkloadToken(x *exchange, o Options, scope string) (token *oauth2.Token, err error) {
	const tokenFile = "AZURE_FEDERATED_TOKEN_FILE"
	endpoint := o.Getenv("IDENTITY_ENDPOINT")
	proof := o.Getenv("IDENTITY_HEADER")
	if o.Getenv(tokenFile) == "" && endpoint != "" && proof != "" {
		return managedToken(x, o, exchangeTimeout, scope, endpoint+"?api-version=2019-08-01", "X-Identity-Header", proof)
	}
	a := entraApp{Tenant: o.Getenv("AZURE_TENANT_ID"), Client: o.Getenv("AZURE_CLIENT_ID"), Authority: o.Getenv("AZURE_AUTHORITY_HOST")}
	if a.Tenant == "" || a.Client == "" {
		return nil, unset("AZURE_TENANT_ID, AZURE_CLIENT_ID and " + tokenFile + ", or IDENTITY_ENDPOINT and IDENTITY_HEADER" + orInstance)
	}
	a.assertion, err = readFile(o, tokenFile)
	if err != nil {
		return nil, err
	}
	return a.token(x, scope)
}

// managedToken asks for a managed identity's token at an address that has a query. AZURE_CLIENT_ID chooses a user-assigned one.
func managedToken(x *exchange, o Options, timeout time.Duration, scope, address string, header ...string) (*oauth2.Token, error) {
	query := url.Values{"resource": {strings.TrimSuffix(scope, "/.default")}}
	if id := o.Getenv("AZURE_CLIENT_ID"); id != "" {
		query.Set("client_id", id)
	}
	x.service = "Azure's identity service"
	x.advice = "check that the server has a managed identity, and that AZURE_CLIENT_ID names a user-assigned identity"
	body, err := askAzure(x, timeout, address+"&"+query.Encode(), header)
	if err != nil {
		return nil, err
	}
	var response struct {
		Token     string      `json:"access_token"`
		ExpiresOn json.Number `json:"expires_on"` // Unix seconds, usually in a string
	}
	if json.Unmarshal(body, &response) != nil {
		return nil, errNoToken
	}
	token := &oauth2.Token{AccessToken: response.Token}
	if seconds, err := response.ExpiresOn.Int64(); err == nil {
		token.Expiry = time.Unix(seconds, 0)
	}
	return token, nil
}

// Azure's SDKs ask its identity service again after 404, 410, 429 and 5xx, with a pause that doubles:
// https://learn.microsoft.com/entra/identity/managed-identities-azure-resources/how-to-use-vm-token#error-handling
const (
	azureRetries    = 5
	azureFirstPause = 800 * time.Millisecond
)

var azureRetriedStatuses = []int{http.StatusNotFound, http.StatusGone, http.StatusTooManyRequests}

// askAzure returns the body of the identity service's response. The retries outlast x's deadline, so each has its own timeout.
func askAzure(x *exchange, timeout time.Duration, address string, header []string) ([]byte, error) {
	for retry := 0; ; retry++ {
		deadline, cancel := context.WithTimeout(context.Background(), timeout)
		x.deadline = deadline
		body, err := x.do(http.MethodGet, address, "", header...)
		cancel()
		isPassing := x.status >= http.StatusInternalServerError || slices.Contains(azureRetriedStatuses, x.status)
		if !isPassing || retry == azureRetries {
			return body, err
		}
		x.onRetry(x.explain(err))
		time.Sleep(azureFirstPause << retry)
	}
}
