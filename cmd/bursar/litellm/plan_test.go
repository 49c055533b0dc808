package litellm

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	_ "github.com/bursar-dev/bursar/internal/test/seeded"
)

var options = Options{Account: "acme", Now: time.Date(2026, 12, 26, 12, 0, 0, 0, time.UTC), Getenv: func(name string) string {
	return map[string]string{"PROVIDER_URL": "https://models.example.com/v1", "PROVIDER_KEY": "sk-provider-secret"}[name]
}}

func sample(t testing.TB) map[string]string {
	files := map[string]string{}
	names, _ := filepath.Glob("testdata/*.*")
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(name)] = string(text)
	}
	return files
}

func planOf(files map[string]string) *Plan {
	var e Export
	for _, name := range slices.Sorted(maps.Keys(files)) {
		e.Read(name, []byte(files[name]))
	}
	return e.Plan(options)
}

func budgetText(owner string, b Budget) string {
	limit := "unlimited"
	if b.Limit != nil {
		limit = fmt.Sprint(float64(*b.Limit) / 1e9)
	}
	text := fmt.Sprintf("%s %s %s/%s %s %s", owner, b.Subject, limit, b.Cadence.Period(), b.Enforcement, strings.Join(b.Models, ","))
	if b.Cadence.Anchor != nil {
		text += " from " + b.Cadence.Anchor.Format(time.RFC3339)
	}
	if b.Spent > 0 {
		text += fmt.Sprintf(" spent %v until %s", float64(b.Spent)/1e9, b.Until.Format(time.DateOnly))
	}
	for _, percent := range b.AlertThresholds {
		text += fmt.Sprintf(" alert %d", percent)
	}
	return strings.Join(strings.Fields(text), " ")
}

func TestAnInstallationBecomesAPlan(t *testing.T) {
	p := planOf(sample(t))
	var got []string
	policy := func(ids ...string) (names []string) {
		for _, x := range p.Policies {
			if slices.Contains(ids, x.ID) {
				names = append(names, x.Name)
			}
		}
		return names
	}
	for _, e := range p.Entities {
		parent := "acme"
		if e.Parent != nil {
			parent = *e.Parent
		}
		got = append(got, fmt.Sprintf("%s %q under %s %v", e.ID, e.Name, parent, policy(p.Bound[e.ID])))
	}
	for _, b := range p.Budgets {
		got = append(got, budgetText(b.Entity, b))
	}
	for _, k := range p.Keys {
		got = append(got, fmt.Sprintf("key %s under %s %v disabled %v", k.Name, k.Entity, policy(k.Policies...), k.Disabled))
		for _, b := range k.Spending {
			got = append(got, budgetText(k.Name, b))
		}
	}
	for _, r := range slices.Concat(p.Notes, p.Problems) {
		got = append(got, r.String())
	}
	const bob = "team:search:user:~7e50351d7a4c51161920af1a3526e79e"
	want := []string{
		`org:eng "Engineering" under acme []`,
		`team:search "Search" under org:eng [chat, 50 concurrent]`,
		`team:search:user:ada "ada@example.com" under team:search []`,
		bob + ` "bob smith" under team:search []`,
		`user:ada "ada@example.com" under acme []`,
		"acme 5000/month spent 700 until 2027-01-01",
		"org:eng 1000/month spent 400 until 2027-01-01",
		"team:search 100/month spent 40 until 2027-01-01 alert 80",
		"team:search:user:ada 30/month spent 12 until 2027-01-01",
		bob + " 20/month spent 3 until 2027-01-01",
		"user:ada 5/3d from 2026-12-28T00:00:00Z spent 1 until 2026-12-28",
		"acme end_user:u-17 3/month spent 0.5 until 2027-01-01",
		"acme end_user:u-17 unlimited/never",
		"acme end_user:u-18 1/never spent 0.25 until 2126-12-26",
		"acme end_user:u-19 0/never",
		"key search-ada under team:search:user:ada [fast, 600 requests/minute] disabled false",
		"search-ada 10/month spent 9.25 until 2027-01-01",
		"key search-ci under team:search [100000 tokens/minute] disabled false",
		"search-ci 4/never spent 1.5 until 2126-12-26",
		"key ada-own under user:ada [] disabled false",
		"ada-own 2/never spent 2.5 until 2126-12-26",
		"key blocked under team:search [] disabled true",
		`config.yaml: The setting "litellm_settings.cache" has no counterpart in Bursar, and is not imported.`,
		"config.yaml: LiteLLM's master key (master_key) is left out, so callers that send it get status 401. Give each of them a key from `bursar key create`.",
		`config.yaml, model_list item 2 ("gpt-4o"): Bursar uses rpm and tpm only to balance calls among the deployments of a model_name, and does not enforce them as limits.`,
		`config.yaml: Calls that name a model by its litellm_params.model, such as "openai/gpt-4o-mini", will be refused. Have callers send the model_name or an alias instead.`,
		"config.yaml: Bursar will enforce litellm_settings.max_end_user_budget as a hard limit, which LiteLLM 1.114 does not. " +
			"Calls from customers who are already over this limit will be refused. If you do not want the limit, remove the setting before you import.",
		`config.yaml, model_list item 3 ("rerank"): This deployment is left out. Bursar has no counterpart for the provider of "cohere/rerank-v3.5".`,
		`keys.json, row 2 (key "search-ci"): Bursar has no counterpart for metadata.tags.`,
		`keys.json, row 4 (key "blocked"): This key stays disabled, because the key, its team or its project is blocked in LiteLLM.`,
		`keys.json, row 5 (key "old"): This key is left out, because it has expired, or is about to.`,
		`keys.json, row 6 (key "reader"): This key is left out, because it may not call models (allowed_routes).`,
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]client.Provider{{
		ID: "openai", Kind: "openai", BaseURL: "https://models.example.com/v1", Credential: "sk-provider-secret", Weight: 1,
		AliasesOnly: true, Translate: true, Aliases: map[string]string{"fast": "gpt-4o-mini", "gpt-4o": "gpt-4o", "rerank": ""}, PriceAs: map[string]string{},
	}}, p.Providers); diff != "" {
		t.Error(diff)
	}
}

func TestABadRowIsNamed(t *testing.T) {
	for _, c := range []struct{ file, old, changed, want string }{
		{"keys.json", `"max_budget":2.0`, `"max_budget":"two"`, `keys.json, row 3 (key "ada-own"): max_budget must be a number, but is a JSON string`},
		{"keys.json", `"max_budget":2.0`, `"max_budget":-2`, `row 3 (key "ada-own"): max_budget is -2`},
		{"keys.json", `"token":"`, `"token":"sk-provider-secret`, `row 1 (key "search-ada"): This key's "token" field is not a SHA-256`},
		{"keys.json", `"rpm_limit":600`, `"rpm_limit":0.5`, `(key "search-ada"): rpm_limit is 0.5`},
		{"keys.json", `"total_count":7`, `"total_count":8`, "have only 7 of LiteLLM's 8 keys"},
		{"keys.json", `"keys":[`, `"keys":["abc",`, "return_full_object=true"},
		{"keys.json", `2099-01-01T00:00:00Z`, `01/02/2099`, `(key "search-ci"): "01/02/2099" is not a time`},
		{"keys.json", `"current_page":2,"total_pages":2}`, ``, "keys.json: The JSON is broken or cut off in line 2"},
		{"teams.json", `"team_id":"search"`, `"team_id":"other"`, `belongs to team "search", which is not in the export`},
		{"budgets.json", `tier-1`, `tier-2`, `(key "search-ci"): This row uses the budget "tier-1", which is not in the files`},
		{"users.json", `"3d"`, `"fortnightly"`, `(user "ada@example.com"): max_budget has the duration "fortnightly"`},
		{"users.json", `"litellm-proxy-budget"`, `"ada"`, `differs from users.json, row 1`},
		{"more.json", ``, `{"error":{"message":"sk-provider-secret is no key"}}`, "more.json: This file is an error response"},
		{"config.yaml", `PROVIDER_KEY`, `OTHER`, `item 1 ("fast"): api_key needs the environment variable "OTHER", which is not set`},
		{"config.yaml", `os.environ/PROVIDER_URL`, `models.example.com`, `item 1 ("fast"): provider openai: base_url`},
		{"config.yaml", `cache: true`, `timezone: Mars/Olympus`, `litellm_settings.timezone: There is no time zone "Mars/Olympus"`},
		{"config.yaml", `model_list:`, "include: [more.yaml]\nmodel_list:", "includes other files"},
		{"key.txt", ``, `sk-provider-secret`, "key.txt: This file is neither JSON nor a LiteLLM config.yaml"},
	} {
		files := sample(t)
		files[c.file] = strings.Replace(files[c.file], c.old, c.changed, 1)
		if got := fmt.Sprint(planOf(files).Problems); !strings.Contains(got, c.want) || strings.Contains(got, "sk-prov") {
			t.Errorf("%s in %s: %s\nwant: %s", c.changed, c.file, got, c.want)
		}
	}
}

func TestBudgetsNeverAllowMoreThanInLiteLLM(t *testing.T) {
	for fields, want := range map[string]string{
		`"budget_duration":"1mo"`:   "k 5/month spent 1 until 2027-01-01",
		`"budget_duration":"daily"`: "k 5/day spent 1 until 2026-12-27",
		`"budget_duration":"12h"`:   "k 5/12h spent 1 until 2026-12-27",
		`"budget_duration":"12mo"`:  "k 5/year spent 1 until 2027-01-01",
		`"budget_duration":"400d"`:  "k 5/400d spent 1 until 2028-01-17",
		`"budget_duration":"90s"`:   "k 5/2m spent 1 until 2026-12-26",
		`"budget_duration":"48h"`:   "k 5/2d spent 1 until 2026-12-27",
		`"budget_duration":"6mo"`:   "k 5/6mo spent 1 until 2027-01-01",
		`"budget_duration":"9999d"`: "k 5/never spent 1 until 2126-12-26",

		`"budget_duration":"60d","budget_reset_at":"2027-01-15 00:00:00"`: "k 5/60d from 2027-01-15T00:00:00Z spent 1 until 2027-01-15",
		`"budget_duration":"1d","budget_reset_at":"2026-12-26T00:00:00Z"`: "k 5/day",
		`"budget_duration":"30d","budget_reset_at":"2027-01-15 08:00:00"`: "k 5/month from 2027-01-15T08:00:00Z spent 1 until 2027-01-15",

		`"budget_duration":"1d","budget_limits":[{"budget_duration":"24h","max_budget":3}]`: "k 3/day spent 1 until 2026-12-27",
		`"max_budget":null,"soft_budget":4`:                                                 "k 4/never soft spent 1 until 2126-12-26",
		`"max_budget":1e30`:                                                                 "k 1e+09/never spent 1 until 2126-12-26",

		`"max_budget":null,"model_max_budget":{"fast":{"budget_limit":0.1,"time_period":"1d"}}`: "k 0.1/day gpt-4o-mini",
	} {
		p := planOf(map[string]string{"config.yaml": sample(t)["config.yaml"], "k.json": fmt.Sprintf(`{"token":%q,"spend":1,"max_budget":5,%s}`, strings.Repeat("ab", 32), fields)})
		if len(p.Problems) > 0 || len(p.Keys[0].Spending) != 1 {
			t.Errorf("%s: %v, %+v", fields, p.Problems, p.Keys)
		} else if got := budgetText("k", p.Keys[0].Spending[0]); got != want {
			t.Errorf("%s: %s, want %s", fields, got, want)
		}
	}
}

func TestDeploymentsBecomeProviders(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `
credential_list:
  - {credential_name: eu, credential_values: {api_key: a, api_base: "https://eu.openai.azure.com/"}}
router_settings: {model_group_alias: {smart: chat}}
model_list:
  - {model_name: chat, litellm_params: {model: azure/blue, litellm_credential_name: eu}, model_info: {base_model: azure/gpt-4o}}
  - {model_name: chat, litellm_params: {model: azure/green, litellm_credential_name: eu}}
  - {model_name: llama, litellm_params: {model: groq/meta/llama, api_key: b, order: 2, weight: 3}}
  - {model_name: claude, litellm_params: {model: bedrock/converse/us.claude, aws_region_name: us-east-1, aws_access_key_id: c, aws_secret_access_key: d}}
  - {model_name: "*", litellm_params: {model: "anthropic/*", api_key: e}}
  - {model_name: local, litellm_params: {model: ollama/qwen}}
  - {model_name: keyless, litellm_params: {model: gpt-4o}}
`})
	var got []string
	for _, x := range p.Providers {
		got = append(got, fmt.Sprint(x.ID, " ", x.Kind, " ", x.BaseURL+x.Region, " ", x.Aliases, x.PriceAs, x.Priority, x.Weight))
	}
	if diff := cmp.Diff([]string{
		"azure azure https://eu.openai.azure.com map[chat:blue keyless: smart:blue] map[blue:azure/gpt-4o] 0 1",
		"azure-2 azure https://eu.openai.azure.com map[chat:green smart:green] map[] 0 1",
		"groq openai https://api.groq.com/openai/v1 map[llama:meta/llama] map[] 0 1",
		"bedrock bedrock us-east-1 map[claude:us.claude] map[] 0 1",
		"anthropic anthropic https://api.anthropic.com map[*:*] map[] 0 1",
		"ollama openai http://localhost:11434/v1 map[local:qwen] map[] 0 1",
	}, got); diff != "" || len(p.Problems) > 0 || !strings.Contains(fmt.Sprint(p.Notes), `("keyless"): This deployment is left out`) {
		t.Error(diff, p.Problems, p.Notes)
	}
}

func TestTheReportSaysWhatADifferenceMeans(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `
model_list:
  - {model_name: chat, litellm_params: {model: openai/gpt-4o, api_key: a, tags: [eu]}}
  - {model_name: "*", litellm_params: {model: "*"}}
  - {model_name: claude, litellm_params: {model: bedrock/us.claude, aws_access_key_id: c, aws_secret_access_key: d}}
`, "keys.json": `[{"token": "` + strings.Repeat("a", 64) + `", "metadata": {"end_user_budget_id": "trial"}}]`})
	for _, want := range []string{"does not route by tags, so this deployment gets a share of all calls", "one deployment for each provider", "set aws_region_name", "its customers do not get that budget"} {
		if report := fmt.Sprint(p.Notes, p.Problems); !strings.Contains(report, want) {
			t.Errorf("no %q in %s", want, report)
		}
	}
}

func TestProvidersTranslateUnlessThatTakesTheirShare(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `
model_list:
  - {model_name: claude, litellm_params: {model: anthropic/claude-sonnet-4-5, api_key: a}}
  - {model_name: gemini, litellm_params: {model: gemini/gemini-2.5-pro, api_key: b}}
  - {model_name: codex, litellm_params: {model: openai/responses/gpt-5-codex, api_key: c}}
  - {model_name: mixed, litellm_params: {model: openai/responses/gpt-5, api_key: d}}
  - {model_name: mixed, litellm_params: {model: gemini/gemini-2.5-pro, api_key: e}}
  - {model_name: mixed, litellm_params: {model: anthropic/claude-sonnet-4-5, api_key: f}}
`})
	var got []string
	for _, x := range p.Providers {
		got = append(got, fmt.Sprint(x.Credential, " ", x.Translate, x.APIs))
	}
	for _, n := range p.Notes {
		if strings.Contains(n.What, "use different APIs") {
			got = append(got, strings.TrimPrefix(n.Where, "config.yaml, model_list "))
		}
	}
	want := []string{
		"a true []", "b true []", "c true [responses]", "d true [responses]", "e false []", "f true []", `item 4 ("mixed")`, `item 5 ("mixed")`, `item 6 ("mixed")`,
	}
	if diff := cmp.Diff(want, got); diff != "" || len(p.Problems) > 0 {
		t.Error(diff, p.Problems)
	}
}

func TestAnAccessGroupReachesOnlyItsOwnDeployments(t *testing.T) {
	const config = `
litellm_settings: {model_alias_map: {smart: chat}}
model_list:
  - {model_name: chat, litellm_params: {model: openai/gpt-4o, api_key: a}, model_info: {id: chat-eu, access_groups: [eu]}}
  - {model_name: chat, litellm_params: {model: openai/gpt-4o, api_key: b}, model_info: {id: chat-us}}
  - {model_name: "*", litellm_params: {model: groq/llama, api_key: c}, model_info: {access_groups: [beta]}}
`
	for _, c := range []struct{ models, blocked, noted string }{
		{`"all-team-models", "eu"`, "chat chat-us smart", "chat chat-us smart"},
		{`"all-team-models", "eu", "chat-us"`, "chat smart", "chat smart"},
		{`"beta"`, "chat chat-eu chat-us smart", "chat-eu chat-us smart"},
	} {
		p := planOf(map[string]string{"config.yaml": config, "keys.json": `[{"token": "` + strings.Repeat("a", 64) + `", "models": [` + c.models + `]}]`})
		if len(p.Problems) > 0 || len(p.Policies) != 1 {
			t.Fatal(p.Problems, p.Policies)
		}
		var noted []string
		for _, n := range p.Notes {
			if strings.HasPrefix(n.What, "Calls to ") {
				noted = append(noted, strings.Split(n.What, `"`)[1])
			}
		}
		blocked := strings.ReplaceAll(strings.Join(p.Policies[0].Models.Block, " "), client.AliasPrefix, "")
		if blocked != c.blocked || strings.Join(noted, " ") != c.noted {
			t.Errorf("a key with %s: %q is blocked and %q reported, want %q and %q", c.models, blocked, noted, c.blocked, c.noted)
		}
	}
}

// A plan without problems has nothing in it that the cluster would refuse halfway.
func FuzzPlan(f *testing.F) {
	files := sample(f)
	for name, text := range files {
		f.Add(name, text)
	}
	f.Add("config.yaml", everything)
	f.Add("config.yaml", "apiVersion: v1\nkind: ConfigMap\ndata: {config.yaml: 'model_list: [x, ~]'}")
	f.Fuzz(func(t *testing.T, name, text string) {
		changed := maps.Clone(files)
		changed[name] = text
		p := planOf(changed)
		if len(p.Problems) > 0 {
			return
		}
		var faults schema.Faults
		made := map[string]bool{options.Account: true}
		for _, e := range p.Entities {
			if made[e.ID] || e.Parent != nil && !made[*e.Parent] {
				t.Errorf("%s is planned twice, or before its parent", e.ID)
			}
			made[e.ID] = true
			faults.ID("id", "ID", e.ID)
			faults.Name("name", "name", e.Name)
		}
		budgets := p.Budgets
		for _, k := range p.Keys {
			if faults.Name("key", "key's name", k.Name); !made[k.Entity] {
				t.Errorf("the entity of %s is missing", k.Where)
			}
			budgets = append(budgets, k.Spending...)
		}
		for _, b := range budgets {
			if faults.Thresholds("thresholds", b.AlertThresholds); b.Spent < 0 || b.Limit != nil && (*b.Limit < 0 || *b.Limit > schema.MaxAmount) {
				t.Errorf("%+v", b)
			}
		}
		if err := faults.Err(); err != nil {
			t.Error(err)
		}
	})
}

func TestTheLastOfARepeatedSettingCounts(t *testing.T) {
	p := planOf(map[string]string{"config.yaml": `model_list: [{model_name: dropped, litellm_params: {model: openai/gpt-4o, api_key: k}}]
model_list:
  - model_name: overruled
    model_name: chosen
    litellm_params: {model: openai/gpt-4o, api_key: k}
`})
	got := fmt.Sprintf("%+v", *p)
	for text, want := range map[string]bool{"chosen": true, "line 1 appears again": true, "line 3 appears again": true, "dropped": false, "overruled": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("want %q in the plan: %t; it is %s", text, want, got)
		}
	}
}
