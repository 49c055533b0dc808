package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func withGoogle(t *testing.T, on network, serve http.HandlerFunc) *rig {
	r, url := newRigOn(t, on, 0, demo.Options{}, nil), on.serve(t, serve)
	r.open(t.TempDir(), Fixed{
		{ID: "gemini", Kind: KindGemini, BaseURL: url, Credential: companyKey, Models: []string{"gemini-*"}},
		{ID: "vertex", Kind: KindVertex, BaseURL: url, Credential: companyKey, Project: "payer", Models: []string{"gemini-a"}},
		{ID: "other", Kind: KindOpenAI, BaseURL: url + "/v1", Translate: true, Models: []string{"gpt"}},
	})
	return r
}

func TestAnInteractionBelongsToItsAccount(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/v1beta/interactions":                                 "/v1beta/interactions",
		"/v1beta1/projects/mine/locations/global/interactions": "/v1beta1/projects/payer/locations/global/interactions",
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := withGoogle(t, on, func(w http.ResponseWriter, q *http.Request) {
				if strings.TrimSuffix(q.URL.Path, "/v1_a") != want {
					t.Errorf("%s has gone to %s", path, q.URL)
				}
				fmt.Fprint(w, `{"id":"v1_a","status":"completed","usage":{"total_input_tokens":9,"total_output_tokens":3}}`)
			})
			const next = `{"model":"gemini-a","input":"And?","previous_interaction_id":"v1_a"}`
			for _, c := range []struct {
				account, method, id, body string
				status                    int
			}{
				{"acme", "POST", "", `{"model":"gemini-a","input":"Hi"}`, 200},
				{"acme", "POST", "", `{"model":"gpt","input":"Hi"}`, 404},
				{"acme", "POST", "", next, 200},
				{"other", "POST", "", next, 404},
				{"other", "GET", "/v1_a", "", 404},
				{"other", "DELETE", "/v1_a", "", 404},
				{"acme", "GET", "/v1_a", "", 200},
				{"acme", "DELETE", "/v1_a", "", 200},
			} {
				q, _ := http.NewRequest(c.method, r.url+path+c.id, strings.NewReader(c.body))
				if status, _, body := r.do(q, "Authorization", "Bearer "+c.account); status != c.status {
					t.Errorf("%s, %+v: %d %s", path, c, status, body)
				}
			}
			if _, _, body := r.post(path, `{"model":"gpt","input":"Hi"}`); !strings.Contains(body, "not translated") {
				t.Errorf("another API's model gets %s", body)
			}
			if got := booked(r.node.lines(t, 2)); got != (cloudBill{18, 0, 6}) {
				t.Errorf("the ledger has %+v", got)
			}
		})
	}
}

func TestAGuardrailMasksAnInteraction(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := withGoogle(t, on, func(w http.ResponseWriter, q *http.Request) {
			if body, _ := io.ReadAll(q.Body); strings.Contains(string(body), "Lovelace") {
				t.Errorf("the provider has got %s", body)
			}
			const delta = `{"event_type":"step.delta","index":1,"delta":{"type":"text","text":%q}}`
			send(w, fmt.Sprintf(delta, "It is Love"), fmt.Sprintf(delta, "lace."), `{"event_type":"interaction.completed","interaction":{}}`)
		})
		r.guard(client.Guardrail{Scan: "both", TimeoutMS: 60_000}, &scanner{masks: "Lovelace"})
		_, _, body := r.post("/v1/interactions", `{"model":"gemini-a","stream":true,"input":[{"type":"function_result","result":{"name":"Lovelace"}}]}`)
		if strings.Contains(body, "Love") || !strings.Contains(body, "[…]") {
			t.Errorf("the client has got %s", body)
		}
	})
}

func TestGooglesClientsGetTheirListOfModels(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := withGoogle(t, on, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"data":[{"id":"models/gemini-b"},{"id":"models/veo"}]}`)
		})
		const one = `{"name":"models/gemini-b","displayName":"gemini-b","supportedGenerationMethods":["generateContent","countTokens"]}`
		for path, want := range map[string]string{
			"/v1/models":                        `{"models":[` + one + `]}`,
			"/v1beta/models/gemini-b":           one,
			"/v1beta/models/veo":                `{"error":{"code":404`,
			"/v1beta1/publishers/google/models": `{"publisherModels":[{"name":"publishers/google/models/gemini-a"`,
		} {
			q, _ := http.NewRequest(http.MethodGet, r.url+path, nil)
			if _, _, body := r.do(q, "X-Goog-Api-Key", "acme"); !strings.HasPrefix(body, want) {
				t.Errorf("%s: %s", path, body)
			}
		}
	})
}
