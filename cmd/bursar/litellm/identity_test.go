package litellm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestADeploymentSignsInAsInLiteLLM(t *testing.T) {
	const arn = "arn:aws:iam::111111111111:role/models"
	const role = ", aws_region_name: eu-west-1, aws_role_name: '" + arn + "', aws_external_id: x1"
	const assumed = `"external_id":"x1","role_arn":"` + arn + `",`
	for _, c := range []struct{ params, want string }{
		{"bedrock/us.claude" + role, `acme-bedrock bedrock eu-west-1  {` + assumed + `"type":"workload_identity"} us.claude`},
		{"bedrock/us.claude, aws_access_key_id: a, aws_secret_access_key: s" + role,
			`bedrock bedrock eu-west-1  {"access_key_id":"a",` + assumed + `"secret_access_key":"s","type":"aws_keys"} us.claude`},
		{"bedrock/us.claude, aws_profile_name: mine" + role, ""},
		{"bedrock/mantle/anthropic.claude, api_key: k", "bedrock_mantle bedrock_mantle us-east-1  k anthropic.claude"},
		{"bedrock_mantle/us-east-2/openai.gpt-5.5", `acme-bedrock_mantle bedrock_mantle us-east-2  {"type":"workload_identity"} openai.gpt-5.5`},
		{"bedrock_mantle/m, api_key: k, api_base: 'https://bedrock-mantle.eu-west-2.api.aws/openai/v1/responses'",
			"bedrock_mantle bedrock_mantle eu-west-2 https://bedrock-mantle.eu-west-2.api.aws k m"},
		{"azure/prod, api_base: 'https://h', azure_ad_token: oidc/azure/x", `acme-azure azure  https://h {"type":"workload_identity"} prod`},
		{"azure/prod, api_base: 'https://h'", ""},
	} {
		var e Export
		e.Read("config.yaml", []byte("model_list: [{model_name: m, litellm_params: {model: "+c.params+"}}]"))
		p := e.Plan(options)
		got := ""
		for _, x := range p.Providers {
			got = strings.Join([]string{x.ID, x.Kind, x.Region, x.BaseURL, x.Credential, x.Aliases["m"]}, " ")
		}
		if got != c.want || len(p.Problems) > 0 {
			t.Errorf("%s: %s %v", c.params, got, p.Problems)
		}
		besideOthers := options
		besideOthers.NoSharedProviders = true
		for _, x := range e.Plan(besideOthers).Providers {
			if IsShared(x) {
				t.Errorf("%s is open to other accounts", c.params)
			}
		}
	}
}

func TestAProvidersBudgetIsDividedAmongItsServers(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `
model_list:
  - {model_name: a, litellm_params: {model: openai/gpt-4o, api_key: k}}
  - {model_name: a, litellm_params: {model: azure/a, api_key: k, api_base: "https://eu"}}
  - {model_name: a, litellm_params: {model: azure/a, api_key: k, api_base: "https://us"}}
  - {model_name: a, litellm_params: {model: groq/a, api_key: k}}
router_settings:
  provider_budget_config:
    azure: {budget_limit: 100, time_period: 30d}
    groq: {budget_limit: 0, time_period: 1d}
    openai: {budget_limit: 5, time_period: 1d}
    xai: {budget_limit: 5, time_period: 1d}
`})
	var got []string
	for _, b := range p.Budgets {
		got = append(got, fmt.Sprint(b.Entity, " ", b.Subject, " ", *b.Limit/1e9, "/", b.Cadence.Period()))
	}
	want := []string{"acme bursar_provider:azure 50/month", "acme bursar_provider:azure-2 50/month", "acme bursar_provider:openai 5/day"}
	if diff := cmp.Diff(want, got); diff != "" || len(p.Problems) > 0 {
		t.Error(diff, p.Problems)
	}
}
