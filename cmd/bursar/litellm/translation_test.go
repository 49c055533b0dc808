package litellm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestADeploymentGetsTheAddressAndAPIsThatLiteLLMUses(t *testing.T) {
	const foundry, principal = `api_base: "https://r.services.ai.azure.com/models/chat/completions?api-version=1"`, "tenant_id: t, client_id: c, client_secret: s"
	const entra = `{"client_id":"c","client_secret":"s","tenant_id":"t","type":"entra"}`
	for _, c := range []struct{ name, params, info, sent, want string }{
		{params: "openai/gpt-4o", want: "openai https://api.openai.com/v1 k [] gpt-4o"},
		{params: "gpt-5-pro", want: "[responses] gpt-5-pro"},
		{params: "openai/o3-pro-2025-06-10", info: "mode: chat", want: "[responses]"},
		{params: "openai/my-codex", want: "[] my-codex"},
		{params: "openai/house", info: "mode: responses", want: "[responses]"},
		{params: "openai/chat_completions/house", want: "[chat] house"},
		{params: "hosted_vllm/house, api_base: 'https://h/v1', use_chat_completions_api: yes", want: "[chat]"},
		{params: "azure/prod, api_base: 'https://h'", info: "base_model: azure/gpt-5.1-codex", want: "[responses] prod"},
		{params: "mistral/small", want: "[chat]"},
		{params: "deepseek/chat", want: "[chat]"},
		{params: "ollama/qwen", want: "[chat]"},
		{params: "perplexity/sonar", want: "https://api.perplexity.ai k [chat]"},
		{params: "perplexity/openai/gpt-5.5", want: "https://api.perplexity.ai/v1 k [responses]"},
		{params: "nvidia_nim/meta/llama", want: "https://integrate.api.nvidia.com/v1 k [chat] meta/llama"},
		{params: "novita/llama, api_base: 'https://h/v3/chat/completions'", want: "openai https://h/v3 k [chat]"},
		{params: "azure_ai/llama, api_base: 'https://m.eastus.models.ai.azure.com'", want: "openai https://m.eastus.models.ai.azure.com k [chat]"},
		{params: "azure_ai/llama, " + foundry, want: "azure https://r.services.ai.azure.com k []"},
		{params: "azure_ai/claude-opus-4-5, api_base: 'https://h/anthropic/v1/messages'", want: "azure https://h k []"},
		{params: "azure_ai/llama, api_key: ~, " + foundry + ", " + principal, want: entra},
		{params: "azure/prod, api_key: ~, api_base: 'https://h', " + principal, want: entra},
		{name: "openai/*", params: "openai/*", sent: "openai/*", want: "[] *"},
		{name: "openai/*", params: "openai/*", sent: "openai/gpt-5-pro", want: "[responses] gpt-5-pro"},
		{name: "openai/*", params: "openai/*", sent: "o3-pro", want: "[responses] o3-pro"},
		{name: "*", params: "openai/*", sent: "o3-pro", want: "[responses] o3-pro"},
	} {
		if c.name == "" {
			c.name, c.sent = "m", "m"
		}
		if !strings.Contains(c.params, "api_key") {
			c.params += ", api_key: k"
		}
		p := planOf(map[string]string{"config.yaml": fmt.Sprintf("model_list: [{model_name: %q, litellm_params: {model: %s}, model_info: {%s}}]", c.name, c.params, c.info)})
		i := slices.IndexFunc(p.Providers, func(x client.Provider) bool { return x.Aliases[c.sent] != "" })
		if i < 0 || len(p.Problems) > 0 {
			t.Errorf("%+v: %v %v", c, p.Problems, p.Notes)
			continue
		}
		if x := p.Providers[i]; !x.Translate || !strings.Contains(fmt.Sprintln(x.Kind, x.BaseURL, x.Credential, x.APIs, x.Aliases[c.sent]), c.want) {
			t.Errorf("%+v: %s %s %s %v", c, x.Kind, x.BaseURL, x.Credential, x.APIs)
		}
	}
}
