package litellm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// everything has each setting that is imported, where it has an effect.
const everything = `
environment_variables: {LITELLM_ENVIRONMENT: production}
credential_list:
  - {credential_name: eu, credential_values: {api_key: a, api_base: "https://eu.openai.azure.com"}}
model_list:
  - model_name: chat
    litellm_params: {model: azure/blue, litellm_credential_name: eu, weight: 2, order: 1, guardrails: [cards], extra_headers: {X-Team: red}}
    model_info: {id: blue, base_model: azure/gpt-4o, access_groups: [beta], mode: responses, blocked: false, supported_environments: [production]}
  - model_name: chat
    litellm_params: {model: azure/green, api_base: "https://us.openai.azure.com", tenant_id: t, client_id: c, client_secret: s, azure_scope: "https://a/.default", weight: 3, order: 1}
  - model_name: claude
    litellm_params: {model: us.claude, custom_llm_provider: bedrock, aws_region_name: us-east-1, aws_access_key_id: c, aws_secret_access_key: d, aws_session_token: e}
  - model_name: local
    litellm_params: {model: hosted_vllm/llama, base_url: "https://llm.example.com/v1", use_chat_completions_api: true}
guardrails:
  - guardrail_name: cards
    litellm_params:
      guardrail: generic_guardrail_api
      mode: [pre_call]
      default_on: false
      api_base: https://scan.example.com
      api_key: k
      headers: {X-Team: red}
      timeout: 2
      fail_on_error: true
      unreachable_fallback: fail_closed
      additional_provider_specific_params: {level: 2}
  - guardrail_name: topics
    litellm_params: {guardrail: bedrock, mode: post_call, default_on: true, guardrailIdentifier: abc, guardrailVersion: 3, aws_region_name: eu-west-1, api_key: k}
mcp_servers:
  wiki:
    url: https://wiki.example.com/mcp
    transport: http
    alias: docs
    auth_type: api_key
    auth_value: k
    static_headers: {X-Team: red}
    timeout: 30
    allow_all_keys: true
    available_on_public_internet: true
    allowed_tools: [find]
    disallowed_tools: [drop]
    mcp_info: {mcp_server_cost_info: {default_cost_per_query: 0.01, tool_name_to_cost_per_query: {find: 0.02}}}
  jira: {url: "https://jira.example.com/mcp", access_groups: [staff]}
  crm: {url: "https://crm.example.com/mcp", server_id: crm-1}
litellm_settings: {max_budget: 50, budget_duration: 30d, max_end_user_budget: 1, timezone: Europe/Berlin, model_alias_map: {old: chat}}
router_settings: {model_group_alias: {smart: {model: chat}}}
`

// planWith returns everything that an import of a configuration would write and say.
func planWith(t *testing.T, config *yaml.Node) (whole string, p *Plan) {
	text, err := yaml.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	p = planOf(map[string]string{"config.yaml": string(text), "keys.json": `[{"token": "` + strings.Repeat("a", 64) + `", "models": ["beta"],
		"object_permission": {"mcp_servers": ["crm-1"], "mcp_access_groups": ["staff"]}}]`})
	all, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return string(all), p
}

// walk calls f for each value of a document.
func walk(n *yaml.Node, path string, f func(n *yaml.Node, path string)) {
	f(n, path)
	for i, child := range n.Content {
		if n.Kind != yaml.MappingNode {
			walk(child, path, f)
		} else if i%2 == 1 {
			walk(child, path+"."+n.Content[i-1].Value, f)
		}
	}
}

func TestNoSettingIsDroppedOrChangedInSilence(t *testing.T) {
	var config yaml.Node
	if err := yaml.Unmarshal([]byte(everything), &config); err != nil {
		t.Fatal(err)
	}
	usual, p := planWith(t, &config)
	if report := fmt.Sprint(p.Notes); len(p.Problems) > 0 || strings.Contains(report, "has no counterpart") || strings.Contains(report, "is left out") ||
		strings.Contains(report, "is not imported, so calls") || strings.Contains(report, "is not imported, because either") {
		t.Fatal(p.Problems, p.Notes)
	}
	scalar := func(text string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: text} }
	variables := config.Content[0].Content[1]
	walk(&config, "", func(n *yaml.Node, path string) {
		was := *n
		defer func() { *n = was }()
		switch {
		case strings.HasPrefix(path, ".environment_variables"):
		case n.Kind == yaml.MappingNode:
			n.Content = append(slices.Clone(n.Content), scalar("invented"), scalar("1"))
			if whole, _ := planWith(t, &config); !strings.Contains(whole, "invented") {
				t.Errorf("a new setting in %s is neither imported nor reported", path)
			}
		case n.Kind == yaml.ScalarNode:
			other := map[string]string{"true": "false", "false": "true"}[was.Value]
			if other == "" {
				other = was.Value + "1"
			}
			*n = *scalar(other)
			if whole, _ := planWith(t, &config); whole == usual {
				t.Errorf("%s: %s in place of %s changes nothing", path, other, was.Value)
			}
			*n = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{scalar("a"), scalar("b")}}
			if whole, _ := planWith(t, &config); whole == usual {
				t.Errorf("%s: a mapping in place of %s changes nothing", path, was.Value)
			}
		}
	})
	walk(&config, "", func(n *yaml.Node, path string) {
		for i := 1; n.Kind == yaml.MappingNode && n != variables && i < len(n.Content); i += 2 {
			was, name := n.Content[i], n.Content[i-1].Value
			namesItsItem := name == "model_name" || name == "guardrail_name" // and so is in the report as it is written
			if was.Kind != yaml.ScalarNode || namesItsItem || strings.HasSuffix(path, "specific_params") {
				continue
			}
			n.Content[i], variables.Content = scalar("os.environ/VALUE"), append(variables.Content[:2], scalar("VALUE"), was)
			if whole, p := planWith(t, &config); whole != usual {
				t.Errorf("%s.%s means something else in a variable: %v %v", path, name, p.Problems, p.Notes)
			}
			n.Content[i] = was
		}
	})
}

func TestTheReportNamesWhatStopsWorking(t *testing.T) {
	const model = "model_list: [{model_name: m, litellm_params: {api_key: a, model: %s}, model_info: {%s}}]"
	for config, want := range map[string]string{
		"general_settings: {enable_jwt_auth: true}":                        "bursar trust set",
		"general_settings: {master_key: sk-secret}":                        "master key",
		"environment_variables: {LITELLM_MASTER_KEY: sk-secret}":           "master key",
		"litellm_settings: {budget_reset_time: '08:00'}":                   `"litellm_settings.budget_reset_time" has no counterpart`,
		"model_list: []\npolicy_attachments: [{policy: p}]":                "pass unscanned",
		fmt.Sprintf(model, "openai/ranker", "mode: ocr"):                   `model_info.mode is "ocr"`,
		fmt.Sprintf(model, "openai/gpt-4o", "blocked: perhaps"):            "model_info.blocked must be true or false",
		fmt.Sprintf(model, "gpt-4o, litellm_credential_name: stored", ""):  "is not in credential_list",
		fmt.Sprintf(model, "gpt-4o, aws_region_name: us-east-1", ""):       "no counterpart for aws_region_name",
		fmt.Sprintf(model, "gpt-4o, input_cost_per_request: 0.1", ""):      "The price input_cost_per_request is not imported",
		fmt.Sprintf(model, "novita/llama", ""):                             "needs an api_base",
		"mcp_servers: {files: {transport: stdio, command: sk-secret}}":     `"files": This MCP server is left out. Bursar has no counterpart for the transport "stdio"`,
		"mcp_servers: {hub: {url: 'https://h', auth_type: oauth2}}":        `auth_type "oauth2"`,
		"mcp_servers: {hub: {url: 'https://h', allowed_params: {a: [b]}}}": "is left out. Bursar has no counterpart for allowed_params",
		"mcp_servers: {hub: {url: 'https://h', timeout: 9000}}":            "timeout becomes 3600 seconds",
		"mcp_servers: {hub: {url: 'https://me:sk-secret@h'}}":              "url: The URL contains a user name or password",
		"apiVersion: v1\nkind: ConfigMap\ndata: {KEY: sk-secret}":          "no ConfigMap with a LiteLLM config.yaml",
		"apiVersion: v1\nkind: ConfigMap\ndata: {config.yaml: 'a: [b'}":    "config.yaml/config.yaml: This file is neither",
	} {
		p := planOf(map[string]string{"config.yaml": config})
		if report := fmt.Sprint(p.Notes, p.Problems); !strings.Contains(report, want) || strings.Contains(report, "sk-secret") {
			t.Errorf("%s: no %q in %s", config, want, report)
		}
	}
}

func TestAConfigurationIsFoundInKubernetesFiles(t *testing.T) {
	const models = `model_list: [{model_name: m, litellm_params: {model: gpt-4o, api_key: a}}]`
	const configMap = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "proxy"}, "data": {"config.yaml": "include: [models.yaml]", "models.yaml": "` + models + `"}}`
	for _, text := range []string{
		configMap,
		`{"apiVersion": "v1", "kind": "List", "items": [` + configMap + `]}`,
		"apiVersion: apps/v1\nkind: Deployment\nspec: {replicas: 2}\n---\n" + configMap + "\n---\n",
		"replicaCount: 2\nproxy_config:\n  " + models,
	} {
		if p := planOf(map[string]string{"proxy.yaml": text}); len(p.Problems) > 0 || len(p.Providers) != 1 {
			t.Errorf("%s: %d providers, %v", text, len(p.Providers), p.Problems)
		}
	}
}
