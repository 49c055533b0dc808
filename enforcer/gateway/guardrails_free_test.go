package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// limitRequests starts the rig's gateway again, at a node that allows so many requests without a reservation.
func (r *rig) limitRequests(providers Providers, most int64) {
	var requests atomic.Int64
	r.stop()
	r.node.url = r.on.serve(r.T, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		var c client.CheckRequest
		json.Unmarshal(body, &c)
		if q.URL.Path == "/v1/check" && c.ReserveTTLMS == 0 && c.Usage["requests"] > 0 && requests.Add(c.Usage["requests"]) > most {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(client.CheckResponse{Code: client.CodeRateLimited})
			return
		}
		q.Body = io.NopCloser(bytes.NewReader(body))
		r.node.serve(w, q)
	}))
	r.open(r.TempDir(), providers)
}

func TestAFreeCallThatCausesAScanCountsAsARequest(t *testing.T) {
	t.Parallel()
	for path, body := range map[string]string{
		"/v1/responses/input_tokens": `{"model":"m","input":"text %d"}`,
		"/mcp/exa":                   `{"jsonrpc":"2.0","id":7,"method":"prompts/get","params":{"name":"p","arguments":{"text %d":true}}}`,
		"/mcp/exa/":                  `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":1,"reason":"text %d"}}`,
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, service := newRigOn(t, on, 0, demo.Options{}, nil), new(scanner)
			settings := withSearch(r.gateway.opts.Providers.Providers(""), on.serve(t, replying(200, toolAnswer)))
			settings.guardrails, r.node.policy.Guardrails = []client.Guardrail{{ID: "pii", URL: on.serve(t, service), FailOpen: true}}, []string{"pii"}
			r.limitRequests(settings, 2)
			var limited []bool
			for _, text := range []int{1, 1, 2, 3, 1} {
				status, _, _ := r.post(path, fmt.Sprintf(body, text), "Content-Type", "application/json")
				limited = append(limited, status == http.StatusTooManyRequests)
			}
			if seen := strings.Join(service.seen(), ","); fmt.Sprint(limited) != "[false false false true false]" || seen != "text 1,text 2" {
				t.Errorf("%s: limited %v, and the service got %q", path, limited, seen)
			}
		})
	}
}

func TestAStreamThatABudgetCutsOffSaysSoUnderAGuardrail(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 2000, demo.Options{}, nil)
		r.guard(client.Guardrail{Scan: "responses"}, &scanner{blocks: "team-a"})
		if _, _, body := r.post("/v1/chat/completions", chat("out=9000")); !strings.Contains(body, "team-a") || strings.Contains(body, "blocked") {
			t.Errorf("it ends with %s", body[max(0, len(body)-300):])
		}
	})
}
