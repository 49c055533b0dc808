package routetest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAProviderGetsItsKindsOnHangup(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	for body, want := range map[string]string{
		`{"kind":"demo"}`:                        "cancel",
		`{"kind":"demo","on_hangup":"drain"}`:    "drain",
		`{"kind":"gemini"}`:                      "drain",
		`{"kind":"bedrock","region":"r"}`:        "drain",
		`{"kind":"vertex","project":"p"}`:        "drain",
		`{"kind":"gemini","on_hangup":"cancel"}`: "cancel",
	} {
		if got := string(f.Must("PUT", "/v1/providers/p", body).Body); !strings.Contains(got, `"on_hangup":"`+want+`"`) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
}

func TestTheDocumentHasTheGatewaysKinds(t *testing.T) {
	t.Parallel()
	want := `"enum":["` + strings.Join(gateway.Kinds(), `","`) + `"]`
	if r := admintest.NewFront(t).Must(http.MethodGet, "/openapi.json", ""); !strings.Contains(string(r.Body), want) {
		t.Errorf("the document lacks %s", want)
	}
}

func TestAConnectionTestSendsStoredSecretsOnlyToTheirServer(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	listing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer sk-stored" || r.Header.Get("X-Team") != "blue" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, `{"data":[{"id":"small"}]}`)
	})
	own := httptest.NewServer(listing)
	defer own.Close()
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("another server got %v", r.Header) }))
	defer other.Close()
	a, err := client.NewAdmin([]string{f.Server.URL}, f.Token(schema.RoleAdmin, "acme"))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	p := client.Provider{ID: "p", Kind: "openai", BaseURL: own.URL + "/v1", Credential: "sk-stored", Headers: map[string]string{"X-Team": "blue"}}
	if _, err := a.PutProvider(t.Context(), "acme", p); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		unsaved       *client.Provider
		cause, refuse string
	}{
		{nil, "", ""},
		{&client.Provider{Kind: "openai", BaseURL: own.URL + "/v2"}, "", ""},
		{&client.Provider{Kind: "openai", BaseURL: own.URL, Credential: "sk-typed"}, client.CauseUnauthorized, ""},
		{&client.Provider{Kind: "openai", BaseURL: other.URL}, "", "credential"},
		{&client.Provider{Kind: "openai", BaseURL: other.URL, Credential: "sk-typed"}, "", "headers"},
	} {
		got, err := a.TestProvider(t.Context(), "acme", "p", c.unsaved)
		if c.refuse != "" && (err == nil || !strings.Contains(err.Error(), c.refuse)) || c.refuse == "" && (err != nil || got.Cause != c.cause || got.OK != (c.cause == "")) {
			t.Errorf("%+v: %+v, %v; want cause %q, refusal %q", c.unsaved, got, err, c.cause, c.refuse)
		}
	}
}

func TestGPTKeepsItsAPIUntilAWriteNamesAnother(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	const translates = `"translate":true`
	for i, step := range []struct{ settings, want string }{
		{translates, "openai"},
		{translates, "openai"},
		{translates + `,"gpt_api":"converse"`, "converse"}, // stored as a provider of version 11 is
		{translates + `,"priority":1`, "converse"},
		{translates + `,"gpt_api":"openai"`, "openai"},
		{`"gpt_api":"converse"`, ""},
		{translates, "openai"},
	} {
		var got client.Provider
		r := f.Must("PUT", "/v1/providers/p", `{"kind":"bedrock","region":"us-east-1",`+step.settings+`}`)
		if err := json.Unmarshal(r.Body, &got); err != nil || got.GPTAPI != step.want {
			t.Errorf("step %d: %s, want %q", i, r.Body, step.want)
		}
	}
}

func TestNothingOfAnAccountCanUseTheMachinesIdentity(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	for _, identity := range []string{"workload_identity", "instance_identity"} {
		credential := `"region":"us-east-1","credential":"{\"type\":\"` + identity + `\"}"`
		provider := `{"kind":"bedrock_mantle",` + credential + `}`
		f.Must("PUT", "/v1/providers/p", provider)
		for _, c := range [][3]string{
			{"PUT", "providers/p", provider},
			{"POST", "providers/p/test", `{"provider":` + provider + `}`},
			{"PUT", "guardrails/g", `{"type":"bedrock","guardrail_id":"g","guardrail_version":"1",` + credential + `}`},
		} {
			if r := f.Call(f.Root, c[0], "/v1/accounts/acme/"+c[1], c[2]); !strings.Contains(string(r.Body), "only the cluster's providers") {
				t.Errorf("%v: %s", c, r.Body)
			}
		}
	}
}

func TestANewOTLPSinkSendsProtobufAndAStoredOneKeepsJSON(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	want := func(id, fields string, status int, encoding string) {
		t.Helper()
		reply := p.Call(p.Root, "PUT", "/v1/accounts/acme/sinks/"+id, `{"url":"https://otel.example/v1/traces",`+fields+`}`)
		hasOtherEncoding := reply.Status == 200 && admintest.Decoded[client.Sink](t, reply.Body).Encoding != encoding
		if reply.Status != status || hasOtherEncoding {
			t.Errorf("%s with %s: %d %s, want %d and %q", id, fields, reply.Status, reply.Body, status, encoding)
		}
	}
	want("stored", `"type":"otlp","encoding":"json"`, 200, "json") // stored as a sink of version 12 is
	want("stored", `"type":"otlp","sample":0.5`, 200, "json")
	want("stored", `"type":"otlp","encoding":"protobuf"`, 200, "protobuf")
	want("stored", `"type":"http"`, 200, "")
	want("stored", `"type":"http","encoding":"json"`, 400, "")
	want("new", `"type":"otlp"`, 200, "protobuf")
	want("new", `"type":"http","encoding":"protobuf"`, 200, "")
}

func TestANewSelfHostedProviderAsksForItsOwnPrice(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	put := func(settings string, own, asks bool) {
		t.Helper()
		var got client.Provider
		r := f.Must("PUT", "/v1/providers/p", `{"kind":"openai",`+settings+`}`)
		err := json.Unmarshal(r.Body, &got)
		if err != nil || own != (got.OwnPrices != nil && *got.OwnPrices) || asks != strings.Contains(string(r.Body), "needs a price") {
			t.Errorf("%s: %s, want own prices %v and a request %v", settings, r.Body, own, asks)
		}
		// The console and doctor read the list.
		if list := f.Must("GET", "/v1/providers", "").Body; asks != strings.Contains(string(list), "needs a price") {
			t.Errorf("%s is listed as %s, want a request %v", settings, list, asks)
		}
	}
	put(`"preset":"vllm"`, true, true)
	put(`"preset":"vllm","own_prices":false`, false, true) // stored as a provider of version 12 is
	put(`"preset":"vllm","priority":1`, false, true)
	put(`"preset":"ollama"`, true, true)
	f.Must("PUT", "/v1/prices/overrides/ollama/*", `{"input_cost_per_token":0,"output_cost_per_token":0}`)
	put(`"preset":"ollama"`, true, false)
	put(`"preset":"groq"`, false, false)
}
