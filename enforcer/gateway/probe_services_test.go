package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// listingServer lists two tools on two pages. With sessions it is a server of 2025-06-18 that responds with events, and
// otherwise one of 2026-07-28. Each refuses what its revision forbids.
func listingServer(sessions bool, open *atomic.Int64) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		var in struct {
			ID     json.RawMessage
			Method string
			Params struct {
				Cursor string
				Meta   map[string]any `json:"_meta"`
			}
		}
		json.NewDecoder(q.Body).Decode(&in)
		result := func(text string) {
			if sessions {
				w.Header().Set("Content-Type", eventStream)
				fmt.Fprintf(w, "id: 0\ndata:\n\ndata: %s\n\ndata: ", progress)
			}
			fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"result":%s}`+"\n\n", in.ID, text)
		}
		version := q.Header.Get("Mcp-Protocol-Version")
		switch {
		case q.Header.Get("Authorization") != "Bearer "+toolKey:
			w.WriteHeader(http.StatusUnauthorized)
		case sessions && in.Method == "initialize":
			open.Add(1)
			w.Header().Set("Mcp-Session-Id", "s1")
			result(`{"protocolVersion":"2025-06-18"}`)
		case sessions && (q.Header.Get("Mcp-Session-Id") != "s1" || version != "2025-06-18"):
			http.Error(w, "no session", http.StatusBadRequest)
		case !sessions && (q.Header.Get("Mcp-Method") != in.Method || in.Params.Meta["io.modelcontextprotocol/protocolVersion"] != version):
			http.Error(w, "the headers do not match", http.StatusBadRequest)
		case q.Method == http.MethodDelete:
			open.Add(-1)
		case in.ID == nil:
			w.WriteHeader(http.StatusAccepted)
		case in.Params.Cursor == "":
			result(`{"tools":[{"name":"search","description":"Uses\n ` + toolKey + `"},{"name":" "}],"nextCursor":"2"}`)
		default:
			result(`{"tools":[{"name":"fetch"},{"name":"search"}]}`)
		}
	}
}

func TestProbeListsTheToolsOfAServerOfEitherRevision(t *testing.T) {
	t.Parallel()
	for _, sessions := range []bool{false, true} {
		var open atomic.Int64
		server := httptest.NewServer(listingServer(sessions, &open))
		got := Probe{Allow: probeLoopback}.TestMCPServer(t.Context(), &withSearch(nil, server.URL).server)
		server.Close()
		want := []client.MCPTool{{Name: "search", Description: "Uses …", USD: new(int64(cent))}, {Name: "fetch"}}
		if diff := cmp.Diff(want, got.Tools); diff != "" || !got.OK || open.Load() != 0 {
			t.Errorf("sessions %v: %+v, with %d sessions left open\n%s", sessions, got, open.Load(), diff)
		}
	}
}

func TestProbeNamesTheSameCausesForEveryKindOfService(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		status := 0
		fmt.Sscanf(q.URL.Path, "/%d", &status)
		w.Header().Set("Location", "/200")
		w.WriteHeader(status)
		io.WriteString(w, `{"secret":"inside"}`)
	}))
	defer server.Close()
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	allowed := Probe{Allow: probeLoopback}
	for _, c := range []struct {
		probe      Probe
		url, cause string
	}{
		{allowed, server.URL + "/200", client.CauseNotAnAPI},
		{allowed, server.URL + "/400", client.CauseNotAnAPI},
		{allowed, server.URL + "/302", client.CauseWrongPath},
		{allowed, server.URL + "/404", client.CauseWrongPath},
		{allowed, server.URL + "/401", client.CauseUnauthorized},
		{allowed, server.URL + "/503", client.CauseProviderError},
		{allowed, gone.URL, client.CauseRefused},
		{allowed, strings.Replace(server.URL, "http:", "https:", 1), client.CauseTLS},
		{Probe{AllowShared: probeLoopback}, server.URL + "/200", client.CausePrivateAddress},
	} {
		for kind, got := range map[string]client.ServiceTest{
			"MCP server": c.probe.TestMCPServer(t.Context(), &MCPServer{URL: c.url, Own: true}),
			"guardrail":  c.probe.TestGuardrail(t.Context(), "acme", client.Guardrail{Type: "http", URL: c.url}),
			"Bedrock":    c.probe.TestGuardrail(t.Context(), "acme", client.Guardrail{Type: "bedrock", URL: c.url, Credential: "k", GuardrailID: "g", GuardrailVersion: "1"}),
		} {
			if got.OK || got.Cause != c.cause || strings.Contains(got.Message, "inside") {
				t.Errorf("%s at %s: %+v, want the cause %s", kind, c.url, got, c.cause)
			}
		}
	}
}

func TestProbeTakesAnyVerdictForASuccess(t *testing.T) {
	t.Parallel()
	for _, service := range []*scanner{{}, {blocks: "test"}, {masks: "test"}} {
		server := httptest.NewServer(service)
		got := Probe{Allow: probeLoopback}.TestGuardrail(t.Context(), "acme", client.Guardrail{Type: "http", URL: server.URL})
		if server.Close(); !got.OK || len(service.seen()) != 1 {
			t.Errorf("%+v, after asking about %q", got, service.seen())
		}
	}
}

// healthReports adds up what a gateway reports of each service.
type healthReports struct {
	routing.Cluster
	mu   sync.Mutex
	sums map[string]nodeapi.ProviderReport
}

func (h *healthReports) ReportProviders(_ context.Context, all []nodeapi.ProviderReport) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range all {
		was := h.sums[r.Service]
		r.Requests, r.Errors = r.Requests+was.Requests, r.Errors+was.Errors
		h.sums[r.Service] = r
	}
	return nil
}

func (r *mcpRig) watchHealth() func(service string) nodeapi.ProviderReport {
	h := &healthReports{sums: map[string]nodeapi.ProviderReport{}}
	r.gateway.health.Close()
	r.gateway.health = routing.NewHealth(h)
	return func(service string) nodeapi.ProviderReport {
		time.Sleep(5 * time.Second)
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.sums[service]
	}
}

func TestAnMCPServerIsFailingOnlyIfItIsToBlame(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		server http.HandlerFunc
		cause  string
	}{
		"result":         {replying(200, toolAnswer), ""},
		"tool error":     {replying(200, `{"id":7,"result":{"isError":true}}`), ""},
		"protocol error": {replying(400, `{"id":7,"error":{"code":-32602}}`), ""},
		"bad credential": {replying(401, ""), "credential"},
		"wrong URL":      {replying(404, "<html>"), "check its URL"},
		"overloaded":     {replying(503, `{"id":7,"error":{"code":-32603}}`), "HTTP 503"},
		"silent":         {streaming(true), "sent nothing for longer than its timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			withMCP(t, c.server, func(r *mcpRig) {
				health := r.watchHealth()
				r.send(toolCall)
				if got := health(client.ServiceMCPServer); got.Provider != "exa" || got.Requests != 1 || got.Failing != (c.cause != "") || !strings.Contains(got.Cause, c.cause) {
					t.Errorf("%+v, want one request with the cause %q", got, c.cause)
				}
			})
		})
	}
}

func TestARememberedVerdictDoesNotMakeAGuardrailHealthy(t *testing.T) {
	t.Parallel()
	withMCP(t, replying(200, toolAnswer), func(r *mcpRig) {
		health, service := r.watchHealth(), new(scanner)
		r.guardrails = []client.Guardrail{{ID: "pii", URL: r.on.serve(r.T, service)}}
		r.node.mu.Lock()
		r.node.policy.Guardrails = []string{"pii"}
		r.node.mu.Unlock()
		r.send(toolCall)
		service.set("", "", true)
		r.send(strings.Replace(toolCall, "PROMPT", "another", 1))
		r.send(toolCall)
		if got := health(client.ServiceGuardrail); got.Provider != "pii" || got.Requests != 2 || got.Errors != 1 || !got.Failing || !strings.Contains(got.Cause, "HTTP 500") {
			t.Errorf("%+v, want two requests, of which the last has failed", got)
		}
	})
}
