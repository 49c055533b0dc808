package litellm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
)

func TestAModelsGuardrailScansItsProvidersOrTheModelIsRefused(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `
router_settings: {model_group_alias: {smart: guarded}}
model_list:
  - {model_name: open, litellm_params: {model: openai/gpt-4o, api_key: a}}
  - {model_name: guarded, litellm_params: {model: openai/gpt-4o, api_key: a, guardrails: cards}}
  - {model_name: guarded, litellm_params: {model: openai/gpt-4o, api_key: b}}
  - {model_name: unsupported, litellm_params: {model: openai/gpt-4o, api_key: a, guardrails: [cards, names]}}
  - {model_name: unsupported, litellm_params: {model: openai/gpt-4o, api_key: b}}
  - {model_name: unknown, litellm_params: {model: openai/gpt-4o, api_key: a, guardrails: [in-the-database]}}
guardrails:
  - {guardrail_name: cards, litellm_params: {guardrail: generic_guardrail_api, mode: pre_call, api_base: "https://scan.example.com"}}
  - {guardrail_name: names, litellm_params: {guardrail: presidio, mode: pre_call}}
`})
	var got []string
	for _, x := range p.Providers {
		got = append(got, fmt.Sprint(x.ID, " ", x.Aliases))
	}
	for _, g := range p.Guardrails {
		got = append(got, fmt.Sprint(g.ID, " ", g.Providers))
	}
	for _, x := range p.Policies {
		got = append(got, fmt.Sprint(x.ID == p.Bound["acme"], x.Guardrails))
	}
	if diff := cmp.Diff([]string{
		"openai map[open:gpt-4o unknown: unsupported:]", "openai-2 map[guarded:gpt-4o smart:gpt-4o]", "openai-3 map[guarded:gpt-4o smart:gpt-4o]",
		"cards []", "cards.models [openai-2 openai-3]", "true [cards.models]",
	}, got); diff != "" || len(p.Problems) > 0 {
		t.Error(diff, p.Problems)
	}
}

func TestAGuardrailsParametersKeepTheirTypes(t *testing.T) {
	for written, want := range map[string]string{
		`"2.10"`: `"2.10"`, `2.10`: `2.1`, `False`: `false`, `"False"`: `"False"`, `off`: `false`, `n`: `"n"`, `010`: `8`, `1_000`: `1000`, `1e3`: `"1e3"`,
		`!!str 5`: `"5"`, `~`: `null`, `2026-01-31`: `"2026-01-31"`, `12345678901234567890`: `"12345678901234567890"`, `[1, ~, {a: yes}]`: `[1,null,{"a":true}]`,
		`os.environ/YES`: `true`, `[os.environ/YES]`: `["os.environ/YES"]`,
	} {
		p := planOf(map[string]string{"config.yaml": `
environment_variables: {"YES": "True"}
guardrails:
  - guardrail_name: cards
    litellm_params: {guardrail: generic_guardrail_api, mode: pre_call, api_base: "https://h", default_on: os.environ/YES, additional_provider_specific_params: {x: ` + written + `}}
`})
		if len(p.Problems) > 0 || p.Bound["acme"] == "" {
			t.Fatalf("%s: %v, bound %v", written, p.Problems, p.Bound)
		}
		got, _ := json.Marshal(p.Guardrails[0].Params["x"])
		changes := strings.HasPrefix(written, "1234")
		if notes := fmt.Sprint(p.Notes); string(got) != want || strings.Contains(notes, "params.x") != changes || strings.Contains(notes, "sk-provider") {
			t.Errorf("%s is sent as %s, want %s; notes: %s", written, got, want, notes)
		}
	}
}

func TestAVariableIsNotStoredInAGuardrailsParameters(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `
guardrails:
  - guardrail_name: cards
    litellm_params: {guardrail: generic_guardrail_api, mode: pre_call, api_base: "https://h", additional_provider_specific_params: {x: {token: os.environ/PROVIDER_KEY}}}
`})
	if all := fmt.Sprint(p.Problems, p.Notes, p.Guardrails); len(p.Problems) != 1 || strings.Contains(all, "sk-provider") {
		t.Error(all)
	}
}

func TestGuardrailsGoToTheAccountOrToThoseThatListThem(t *testing.T) {
	files := sample(t)
	files["config.yaml"] += `
guardrails:
  - guardrail_name: pii
    litellm_params:
      guardrail: generic_guardrail_api
      mode: [pre_call, post_call]
      api_base: https://scan.example.com/
      api_key: os.environ/PROVIDER_KEY
      headers: {X-Team: red}
      timeout: 2.5
      fail_on_error: false
      num_retries: 2
      additional_provider_specific_params: {threshold: 0.8, languages: [en]}
  - guardrail_name: topics
    litellm_params: {guardrail: bedrock, mode: during_call, default_on: true, guardrailIdentifier: abc, guardrailVersion: 3, aws_region_name: eu-west-1, api_key: k}
  - guardrail_name: names
    litellm_params: {guardrail: presidio, mode: pre_call}
`
	files["keys.json"] = strings.Replace(files["keys.json"], `"tags":["ci"]`, `"guardrails":["pii"]`, 1)
	p := planOf(files)
	if diff := cmp.Diff([]client.Guardrail{{
		ID: "pii", Type: "http", URL: "https://scan.example.com/beta/litellm_basic_guardrail_api", Credential: "sk-provider-secret", Headers: map[string]string{"X-Team": "red"},
		Scan: "both", FailOpen: true, TimeoutMS: 2500, Params: map[string]any{"threshold": 0.8, "languages": []any{"en"}},
	}, {
		ID: "topics", Type: "bedrock", Credential: "k", Region: "eu-west-1", GuardrailID: "abc", GuardrailVersion: "3",
	}}, p.Guardrails); diff != "" || len(p.Problems) > 0 {
		t.Errorf("%v\n%s", p.Problems, diff)
	}
	ci := p.Keys[slices.IndexFunc(p.Keys, func(k Key) bool { return k.Name == "search-ci" })]
	for policy, want := range map[string]string{p.Bound["acme"]: "topics", ci.Policies[0]: "pii"} {
		if !slices.ContainsFunc(p.Policies, func(x client.Policy) bool { return x.ID == policy && slices.Equal(x.Guardrails, []string{want}) }) {
			t.Errorf("the policy %q lacks the guardrail %s: %+v", policy, want, p.Policies)
		}
	}
	notes := fmt.Sprint(p.Notes)
	for text, want := range map[string]bool{
		`("names"): This guardrail is left out, so it scans no call`: true, `("pii"): Bursar has no counterpart for num_retries`: true, "metadata.guardrails": false, "sk-provider-secret": false,
	} {
		if strings.Contains(notes, text) != want {
			t.Errorf("the notes should have %q: %v\n%s", text, want, notes)
		}
	}
}

func TestAnImportThatWouldDropAGuardrailIsRefused(t *testing.T) {
	const (
		presidio = "  - {guardrail_name: pii, litellm_params: {guardrail: presidio, mode: pre_call%s}}\n"
		generic  = "  - {guardrail_name: pii, litellm_params: {guardrail: generic_guardrail_api, mode: pre_call, api_base: 'https://h'}}\n"
		onKey    = `"guardrails":["pii"]`
	)
	for _, c := range []struct{ config, metadata string }{
		{"guardrails:\n" + fmt.Sprintf(presidio, ", default_on: true"), ""},
		{"guardrails: [{guardrail_name: pii, litellm_params: {guardrail: bedrock, mode: pre_call, default_on: true}}]", ""},
		{"guardrails:\n" + fmt.Sprintf(presidio, ""), onKey},
		{"guardrails:\n" + generic + fmt.Sprintf(presidio, ""), onKey},
		{"model_list: []", onKey},
		{"model_list: []", `"tags":[]},"policies":["base"],"config":{`},
		{"model_list: []\npolicy_attachments: [{policy: base, scope: '*'}]", ""},
		{"litellm_settings: {guardrails: [{pii: {callbacks: [presidio], default_on: true}}]}", ""},
		{"litellm_settings: {callbacks: [otel, presidio]}", ""},
		{"litellm_settings: {callbacks: hide_secrets}", ""},
	} {
		files := sample(t)
		files["config.yaml"] = c.config
		files["keys.json"] = strings.Replace(files["keys.json"], `"tags":["ci"]`, c.metadata, 1)
		if problems := fmt.Sprint(planOf(files).Problems); !strings.Contains(problems, "would pass unscanned") {
			t.Errorf("%+v: %s", c, problems)
		}
	}
}
