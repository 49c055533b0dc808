package litellm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
)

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
    litellm_params: {guardrail: presidio, mode: pre_call, default_on: true}
`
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
		`("names"): is left out, so it scans no call`: true, `("pii"): no counterpart for num_retries`: true, "metadata.guardrails": false, "sk-provider-secret": false,
	} {
		if strings.Contains(notes, text) != want {
			t.Errorf("the notes should have %q: %v\n%s", text, want, notes)
		}
	}
}
