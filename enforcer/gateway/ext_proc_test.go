package gateway

import (
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

func TestAPathThroughEnvoyNamesOneCall(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/v1/responses":                                         "/v1/responses",
		"/openai/v1/chat/completions":                           "/v1/chat/completions",
		"/llm/eu-1/my_vllm.prod/v1/moderations":                 "/v1/moderations",
		"/anthropic/v1/messages/count_tokens":                   "/v1/messages/count_tokens",
		"/v1/fine_tuning/jobs":                                  "",
		"/v1/chat/completions/v1/moderations":                   "",
		"/openai/V1/responses/v1/moderations":                   "",
		"/chat/completions%3F/v1/moderations":                   "",
		"/chat/completions;x=/v1/moderations":                   "",
		"/chat/completions/v1/moderations":                      "",
		"/openai/deployments/d/chat/completions/v1/moderations": "",
		"/model/m/invoke/v1/moderations":                        "",
		"/openai/../v1/moderations":                             "",
		"/openai//v1/moderations":                               "",
		"/v1/images/generations/v1/completions":                 "",
		"/v1beta/models/m:predict/v1/moderations":               "",
		"/v1/messages/x/v1/messages/count_tokens":               "",
		"/v1/responses/v1/responses/input_tokens":               "",
	} {
		got := ""
		if e := endpointBelowPrefix(path); e != nil {
			got = e.Path
		}
		if got != want {
			t.Errorf("%s is taken for %q, want %q", path, got, want)
		}
	}
}

func TestAResponseThatEnvoyNamesIsNoObjectOfASharedProvider(t *testing.T) {
	t.Parallel()
	for transport, want := range map[string]string{"": "all", transportWebSocket: "all", transportExtProc: ownScope} {
		g := &Gateway{responses: &responses{unsent: map[responseKey]nodeapi.StoredResponse{}}}
		line := map[string]string{metadataProvider: "company", metadataScope: "all", metadataTransport: transport}
		g.noteStored(client.Event{Account: "acme", Metadata: line}, "resp_1", nil, true, false)
		if noted := g.responses.next(); len(noted) != 1 || noted[0].Scope != want {
			t.Errorf("transport %q: %+v is noted, want the scope %s", transport, noted, want)
		}
	}
}

func TestAListOfModelsPassesEnvoyWhateverIsConfined(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{
		"/v1/models": true, "/models": true, "/v1beta/openai/models": true, "/v1beta/models/gemini-2.5-pro": true,
		"/v1/files": false, "/models/../v1/files": false, "/v1/files/models": false,
	} {
		if modelsPath.MatchString(path) != want {
			t.Errorf("%s passes: %v", path, !want)
		}
	}
}
