package gateway

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestAWSGetsEachModelInItsOwnAPI(t *testing.T) {
	t.Parallel()
	const chat, responses, messages = "/v1/chat/completions", "/v1/responses", "/v1/messages"
	const gpt, oss = "us.openai.gpt-9", "openai.gpt-oss-120b"
	bodies := map[string]string{
		chat:      `"reasoning_effort":"high",` + sayMessages,
		responses: `"reasoning":{"effort":"high"},"prompt_cache_key":"s","input":"PROMPT"`,
		messages:  sayClaude,
	}
	runtime := Provider{Kind: KindBedrock}
	earlier := Provider{Kind: KindBedrock, Translate: true}
	current := Provider{Kind: KindBedrock, Translate: true, GPTAPI: GPTAPIOpenAI}
	mantle := Provider{Kind: KindBedrockMantle}
	translating := Provider{Kind: KindBedrockMantle, Translate: true}
	for i, c := range []struct {
		at              Provider
		model, path, to string // to is empty if the call is refused
	}{
		{runtime, gpt, chat, "/openai" + chat},
		{runtime, gpt, responses, "/openai" + responses},
		{runtime, oss, responses, ""},
		{runtime, awsClaude, chat, ""},
		{earlier, gpt, responses, "/model/" + gpt + "/converse"},
		{earlier, gpt, messages, "/model/" + gpt + "/converse"},
		{current, gpt, chat, "/openai" + chat},
		{current, gpt, responses, "/openai" + responses},
		{current, gpt, messages, "/openai" + responses},
		{current, oss, responses, "/model/" + oss + "/converse"},
		{mantle, "openai.gpt-9", responses, "/openai" + responses},
		{mantle, "xai.grok-9", chat, "/openai" + chat},
		{mantle, "google.gemma-4-31b", chat, "/openai" + chat},
		{mantle, oss, responses, responses},
		{mantle, "zai.glm-9", chat, chat},
		{mantle, "anthropic.claude-9", messages, "/anthropic" + messages},
		{mantle, "anthropic.claude-9", chat, ""},
		{mantle, "openai.gpt-9", messages, ""},
		{translating, "anthropic.claude-9", responses, "/anthropic" + messages},
		{translating, "openai.gpt-9", messages, "/openai" + responses},
		{translating, oss, responses, responses},
		{translating, "zai.glm-9", responses, chat},
	} {
		for _, stream := range []bool{false, true} {
			t.Run(fmt.Sprint(i, stream), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, on network) {
					r := newCloudRig(t, on, 0, atAWS(c.at))
					body := fmt.Sprintf(`{"model":%q,"stream":%v,%s}`, c.model, stream, bodies[c.path])
					if stream && c.path == chat {
						body = strings.Replace(body, `"stream":true,`, withUsage, 1)
					}
					status, _, response := r.post(c.path, body)
					if c.to == "" {
						if status != http.StatusNotFound || len(r.cloud.heard()) > 0 {
							t.Errorf("%+v: %d %s", c, status, response)
						}
						return
					}
					if status != http.StatusOK || strings.Count(response, " word") < cloudWords {
						t.Fatalf("%+v: %d %s", c, status, response)
					}
					got := r.cloud.heard()[0]
					scope := "/eu-west-1/" + strings.ReplaceAll(c.at.Kind, "_", "-") + "/aws4_request"
					isChanged := strings.HasSuffix(c.to, c.path) && got.Body != body
					if strings.TrimSuffix(got.URL, "-stream") != c.to || isChanged || !strings.Contains(got.Header.Get("Authorization"), scope) {
						t.Errorf("%+v: the provider got %+v", c, got)
					}
					if names := r.equalBooks(1)[0].PriceAs; slices.Index(names, c.at.Kind+"/eu-west-1/"+c.model) != 1 {
						t.Errorf("%+v is priced as %v", c, names)
					}
				})
			})
		}
	}
}

func atAWS(p Provider) func(url string) Fixed {
	return func(url string) Fixed {
		p.ID = "aws"
		p.BaseURL = url
		p.Region = "eu-west-1"
		p.Credential = awsKeys
		return Fixed{p}
	}
}

func TestMantleGetsOnlyItsBetas(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, atAWS(Provider{Kind: KindBedrockMantle}))
		const betas = "claude-code-20250219,invented-2026-01-01,advanced-tool-use-2025-11-20"
		r.post("/v1/messages", `{"model":"anthropic.claude-9","diagnostics":{},`+sayClaude+`}`, "Anthropic-Beta", betas)
		got := r.cloud.heard()[0]
		if got.Header.Get("Anthropic-Beta") != "claude-code-20250219,tool-search-tool-2025-10-19" || strings.Contains(got.Body, "diagnostics") {
			t.Errorf("the provider got %+v", got)
		}
	})
}

func TestAStoredResponseIsAskedForWhereItWasMade(t *testing.T) {
	for _, c := range []struct{ kind, model, want string }{
		{KindBedrock, "us.openai.gpt-9", "https://bedrock-runtime.eu-west-1.amazonaws.com/openai"},
		{KindBedrockMantle, "openai.gpt-9", "https://bedrock-mantle.eu-west-1.api.aws/openai"},
		{KindBedrockMantle, "openai.gpt-oss-120b", "https://bedrock-mantle.eu-west-1.api.aws"},
	} {
		for _, path := range []string{"/v1/responses", "/v1/responses/resp_1"} { // a restarted gateway adds the id later
			to := route{Provider: &Provider{Kind: c.kind, Region: "eu-west-1"}, model: c.model}
			out, err := outgoing(t.Context(), httptest.NewRequest(http.MethodGet, path, nil), to)
			if err != nil || out.URL.String() != c.want+path {
				t.Errorf("%+v: %v, %v", c, out, err)
			}
		}
	}
}

func TestCodexsRequestIsFittedToBedrock(t *testing.T) {
	t.Parallel()
	const body = `{"model":"openai.gpt-9","context_management":[],"tools":[{"type":"web_search"}],` +
		`"input":[{"type":"agent_message","content":[{"type":"input_text","text":"PROMPT"}]}]}`
	for kind, want := range map[string]string{KindBedrock: "input.agent_message, tools.web_search", KindBedrockMantle: "input.agent_message"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 0, atAWS(Provider{Kind: kind}))
			status, h, _ := r.post("/v1/responses", body)
			got := r.cloud.heard()[0].Body
			isFitted := !strings.Contains(got, "agent_message") && strings.Contains(got, "PROMPT") && strings.Contains(got, "context_management")
			if status != http.StatusOK || h.Get("Bursar-Dropped") != want || !isFitted {
				t.Errorf("%s: %d %v after %s", kind, status, h, got)
			}
		})
	}
}
