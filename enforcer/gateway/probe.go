package gateway

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/proxied"
)

// Bounds of a connection test.
const (
	probeTimeout    = 8 * time.Second
	maxProbeBody    = 8 << 20 // bytes; some lists describe each of hundreds of models
	maxProbeModels  = 500
	maxProbeModelID = 256 // bytes
)

// Probe tests the connection to providers by asking for their models, which costs nothing.
//
// A tenant chooses the address, so a test must not become a way to read the operator's network. It reaches
// only what a call through the gateway could reach. Its result has no text of the response or of an error,
// apart from the ids in a well-formed list of models.
type Probe struct {
	Allow, AllowShared outbound.Addresses // as in Options
	// Discreet gives a name that resolves to a private address the same result as one that does not resolve, so
	// that the caller cannot find out which internal names exist.
	Discreet bool
}

// Test tests a provider that is valid.
func (t Probe) Test(ctx context.Context, p *Provider) client.ProviderTest {
	if p.Kind == KindDemo {
		return client.ProviderTest{OK: true, Message: "The demo provider is built in and needs no connection.", Models: []string{demo.Model}}
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	transport := t.transport(p.Own)
	defer transport.CloseIdleConnections()

	began := time.Now()
	result := client.ProviderTest{Models: []string{}}
	status, body, err := listModels(ctx, newSources().signing(p, transport), p, nil)
	if failed, ok := errors.AsType[*credential.Error](err); ok {
		result.Cause, result.Message = client.CauseUnauthorized, "Bursar cannot sign in to the provider: "+failed.Reason+"."
	} else if err != nil {
		result.Cause, result.Message = t.causeOfError(p, err)
	} else if models, ok := modelIDs(body, nil); status == http.StatusOK && ok {
		result.OK = true
		result.Models = models[:min(len(models), maxProbeModels)]
		result.Message = fmt.Sprintf("Connected. Models listed: %d.", len(models))
	} else if status == http.StatusNotFound && (p.Kind == KindBedrock || p.Kind == KindVertex) {
		result.OK, result.Message = true, "Connected. This provider does not list its models, so the first request will show whether it accepts the credential."
	} else {
		result.Cause, result.Message = causeOfResponse(p, status, body)
	}
	result.Status, result.LatencyMS = status, time.Since(began).Milliseconds()
	return result
}

// transport reaches what a gateway would for an account's own provider or service, or for the cluster's.
func (t Probe) transport(own bool) *http.Transport {
	if own {
		return outbound.Transport(t.Allow)
	}
	return outbound.Transport(t.Allow.And(t.AllowShared))
}

// listModels asks a provider for its models, for a test and for the gateway's list. It follows no redirect. memory may be nil.
func listModels(
	ctx context.Context, transport http.RoundTripper, p *Provider, memory *bodies.Lease,
) (status int, body []byte, err error) {
	in := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: "/v1/models"}, Header: http.Header{"Accept": {"application/json"}}}
	if p.Kind == KindAnthropic {
		in.Header.Set("Anthropic-Version", anthropicVersion)
		in.URL.RawQuery = "limit=1000" // the most; a page has 20 by default: https://docs.anthropic.com/en/api/models-list
	}
	out, err := outgoing(ctx, in, route{Provider: p})
	if err != nil {
		return 0, nil, err
	}
	resp, err := transport.RoundTrip(out)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = memory.ReadAll(io.LimitReader(resp.Body, maxProbeBody), min(resp.ContentLength, maxProbeBody), maxProbeBody)
	return resp.StatusCode, body, err
}

// modelIDs reads a list of models: an object with them in "data", or, as some compatible servers send it,
// a bare array.
func modelIDs(body []byte, memory *bodies.Lease) (ids []string, ok bool) {
	type models []struct{ ID string }
	var list struct {
		Object string
		Data   models
	}
	var into any = &list
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		into = &list.Data
	}
	if jsonbound.UnmarshalWithin(memory, body, into, maxListValues) != nil {
		return nil, false
	}
	ids = []string{}
	for _, m := range list.Data {
		if m.ID != "" && len(m.ID) <= maxProbeModelID && len(ids) < maxListedModels {
			ids = append(ids, m.ID)
		}
	}
	return ids, len(ids) > 0 || list.Object == "list" // a server may have no model loaded yet
}

// causeOfError explains a request that got no whole response.
func (t Probe) causeOfError(p *Provider, err error) (cause, message string) {
	address, _ := p.kind().address(hop{in: &http.Request{URL: &url.URL{}}, to: route{Provider: p}})
	u, bad := url.Parse(address)
	if bad != nil {
		u = &url.URL{}
	}
	return t.causeAt(u, "provider", p.Own, err)
}

// causeAt explains a request to u that got no whole response. own: what is tested is an account's.
func (t Probe) causeAt(u *url.URL, noun string, own bool, err error) (cause, message string) {
	_, notLiteral := netip.ParseAddr(u.Hostname())
	host, fault := u.Hostname(), faultOf(err)
	hidesName := t.Discreet && notLiteral != nil && host != "localhost"
	switch {
	case fault.isAboutAddress() && hidesName:
		return client.CauseDNS, host + " does not resolve to a public address. Check the spelling. " +
			"For a private address, the operator has to allow its network with --outbound-allow" + fault.orUnresolved() + "."
	case fault.cause == client.CauseDNS:
		return fault.cause, "DNS has no address for " + host + ". Check the spelling, and that the nodes can resolve it" + fault.orUnresolved() + "."
	case fault.cause == client.CausePrivateAddress && own:
		return fault.cause, host + " is a private or loopback address. An account's own " + noun +
			" can use one only if the nodes run with --outbound-allow for its network."
	case fault.cause == client.CausePrivateAddress:
		return fault.cause, host + " is a private or loopback address. " +
			"Start the nodes with --provider-allow for its network, such as --provider-allow 10.0.0.0/8."
	case fault.cause == "":
		return client.CauseNotAnAPI, u.Host + " accepted the connection but sent no HTTP response. Check the port, and whether it needs https."
	}
	return fault.cause, u.Host + " cannot be reached: " + fault.words + "."
}

// causeOfResponse explains a response that is no list of models.
func causeOfResponse(p *Provider, status int, body []byte) (cause, message string) {
	advice := "Check the base URL."
	if p.Kind == KindOpenAI && !strings.HasSuffix(strings.TrimRight(p.BaseURL, "/"), "/v1") {
		advice = "The base URL usually ends in /v1."
	}
	reading := vendorerror.Read(vendorerror.Response{Status: status, Body: func() []byte { return body }})
	denied := reading.Cause == vendorerror.KeyRejected || reading.Cause == vendorerror.Forbidden
	switch {
	case status == http.StatusProxyAuthRequired:
		return causeOfProxyStatus()
	case denied && p.Credential == "":
		return client.CauseUnauthorized, fmt.Sprintf("The provider needs an API key (HTTP %d).", status)
	case denied:
		return client.CauseUnauthorized, fmt.Sprintf("The provider rejected the API key (HTTP %d). Check that it is complete, active and allowed to list models.", status)
	case status == http.StatusNotFound || status == http.StatusMethodNotAllowed:
		return client.CauseWrongPath, fmt.Sprintf("The server has no list of models at this path (HTTP %d). %s", status, advice)
	case status/100 == 3:
		return client.CauseWrongPath, fmt.Sprintf("The server redirects (HTTP %d), and the gateway follows no redirects. Use the final address.", status)
	case status == http.StatusBadRequest && strings.HasPrefix(p.BaseURL, "http:") && strings.Contains(string(body), "HTTPS"):
		return client.CauseTLS, "The server expects TLS on this port. Use https://."
	case status/100 == 2:
		return client.CauseNotAnAPI, "The server responded, but not with a list of models. It may be a website and not the API. " + advice
	}
	return client.CauseProviderError, fmt.Sprintf("The provider responded with HTTP %d. Check the provider's status and your quota with the provider, then retry.", status)
}

// causeOfProxyStatus explains a 407, which a proxy sends in place of the response to a request without TLS.
func causeOfProxyStatus() (cause, message string) {
	fault := faultOf(proxied.Refusal(http.StatusProxyAuthRequired))
	return fault.cause, "The server cannot be reached: " + fault.words + "."
}
