package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/mcp"
)

const maxToolDescription = 200 // bytes

// TestMCPServer asks a valid server for its tools, and calls none. The result has their names and descriptions, which
// every key of the account could get through the gateway.
func (t Probe) TestMCPServer(ctx context.Context, s *MCPServer) client.ServiceTest {
	header := http.Header{}
	if s.Credential != "" {
		header.Set("Authorization", "Bearer "+s.Credential)
	}
	for name, value := range s.Headers {
		header.Set(name, value)
	}
	var tools []mcp.Tool
	result := t.testService(ctx, probedService{
		noun: "MCP server", own: s.Own, hasSecrets: len(header) > 0, expected: "a list of tools", usualURL: "Its Streamable HTTP endpoint usually ends in /mcp.",
		ask: func(ctx context.Context, over http.RoundTripper) (err error) {
			tools, err = (&mcp.Lister{Transport: over, URL: s.URL, Header: header}).Tools(ctx)
			return err
		},
	})
	if !result.OK {
		return result
	}
	hide := func(text string) string {
		return string((&mcpExchange{server: s}).withoutSecrets([]byte(text), minHeaderInResult))
	}
	for _, tool := range tools {
		description := oneLine(strings.Join(strings.Fields(hide(tool.Description)), " "), maxToolDescription)
		result.Tools = append(result.Tools, client.MCPTool{Name: hide(tool.Name), Description: description, USD: mcp.Price(s.Prices, tool.Name)})
	}
	result.Message = fmt.Sprintf("Connected. Tools listed: %d.", len(tools))
	return result
}

// TestGuardrail asks the service of an account's valid guardrail about one harmless text.
func (t Probe) TestGuardrail(ctx context.Context, account string, x client.Guardrail) client.ServiceTest {
	service := probedService{
		noun: "guardrail", own: true, hasSecrets: x.Credential != "" || len(x.Headers) > 0, expected: "a verdict",
		usualURL: "For a service that was made for LiteLLM, the URL ends in /beta/litellm_basic_guardrail_api.",
		ask: func(ctx context.Context, over http.RoundTripper) error {
			g := newSources().guardrail(x, over)
			return g.Try(ctx, account)
		},
	}
	if x.Type == KindBedrock {
		service.usualURL = "At Bedrock, check the guardrail's id, version and region."
	}
	result := t.testService(ctx, service)
	if result.OK {
		result.Message = "Connected. The service has scanned a test message."
	}
	return result
}

// probedService is what a connection test needs to know of an MCP server or a guardrail.
type probedService struct {
	noun, expected, usualURL string // parts of messages
	own, hasSecrets          bool
	ask                      func(ctx context.Context, over http.RoundTripper) error
}

// lastExchange is a transport that notes how its last POST has gone. Its requests come one after another.
type lastExchange struct {
	over   http.RoundTripper
	url    *url.URL
	status int // 0: there was no response
}

// RoundTrip implements http.RoundTripper.
func (l *lastExchange) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := l.over.RoundTrip(r)
	if r.Method != http.MethodPost { // it only ends a session
		return resp, err
	}
	l.url, l.status = r.URL, 0
	if err == nil {
		l.status = resp.StatusCode
	}
	return resp, err
}

// testService runs a test within the bounds of a provider's, and names a failure by the same causes.
func (t Probe) testService(ctx context.Context, s probedService) client.ServiceTest {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	transport := t.transport(s.own)
	defer transport.CloseIdleConnections()

	began, last := time.Now(), &lastExchange{over: transport, url: &url.URL{}}
	err := s.ask(ctx, last)
	result := client.ServiceTest{OK: err == nil, Status: last.status, LatencyMS: time.Since(began).Milliseconds()}
	failed, signIn := errors.AsType[*credential.Error](err)
	switch {
	case err == nil:
	case signIn:
		result.Cause, result.Message = client.CauseUnauthorized, "Bursar cannot sign in to the service: "+failed.Reason+"."
	case last.status == 0 || errors.Is(err, context.DeadlineExceeded):
		result.Cause, result.Message = t.causeAt(last.url, s.noun, s.own, err)
	default:
		result.Cause, result.Message = s.causeOfStatus(last.status)
	}
	return result
}

// causeOfStatus explains a response that is not what the test has asked for.
func (s probedService) causeOfStatus(status int) (cause, message string) {
	denied := status == http.StatusUnauthorized || status == http.StatusForbidden
	switch {
	case status == http.StatusProxyAuthRequired:
		return causeOfProxyStatus()
	case denied && !s.hasSecrets:
		return client.CauseUnauthorized, fmt.Sprintf("The service needs a credential (HTTP %d).", status)
	case denied:
		return client.CauseUnauthorized, fmt.Sprintf("The service rejected the credential (HTTP %d). Check that it is complete and active.", status)
	case status == http.StatusNotFound || status == http.StatusMethodNotAllowed:
		return client.CauseWrongPath, fmt.Sprintf("The service has nothing at this URL (HTTP %d). %s", status, s.usualURL)
	case status/100 == 3:
		return client.CauseWrongPath, fmt.Sprintf("The service redirects (HTTP %d), and the gateway follows no redirects. Use the final address.", status)
	case statusError(status).isProviders():
		return client.CauseProviderError, fmt.Sprintf("The service responded with HTTP %d. Check the service's status and your quota with the service, then retry.", status)
	}
	return client.CauseNotAnAPI, fmt.Sprintf("The service responded (HTTP %d), but not with %s. Check the URL. %s", status, s.expected, s.usualURL)
}
