package litellm

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
)

const genericGuardrailPath = "/beta/litellm_basic_guardrail_api"

// guardrailParams has the litellm_params that are imported, for each integration that Bursar has.
var guardrailParams = map[string][]string{
	"generic_guardrail_api": strings.Fields(`guardrail mode default_on timeout api_base api_key headers additional_provider_specific_params
		unreachable_fallback fail_on_error`),
	"bedrock": strings.Fields(`guardrail mode default_on timeout api_key guardrailIdentifier guardrailVersion aws_region_name aws_access_key_id
		aws_secret_access_key aws_session_token aws_bedrock_runtime_endpoint`),
}

// guardrails imports the section guardrails, and binds those with default_on to the account.
func (p *planner) guardrails() {
	var always []any
	for i, item := range p.config.top.list("guardrails") {
		fields, _ := item.(map[string]any)
		name, params := section(fields).text("guardrail_name"), section(fields).section("litellm_params")
		where := place(p.config.from["guardrails"], "guardrails", i+1, name)
		if p.NoProviders {
			p.note(where, "is left out with the providers: only Bursar's gateway applies guardrails")
			continue
		}
		g, ok := p.guardrail(where, params)
		if !ok {
			continue
		}
		if g.ID = name; !fsm.ValidID(name) || len(p.guardrailIDs[name]) > 0 { // a name may stand for several
			g.ID = fmt.Sprintf("%s%.6x", PolicyPrefix, sha256.Sum256(fmt.Append(nil, name, len(p.guardrailIDs[name]))))
		}
		p.Guardrails, p.guardrailIDs[name] = append(p.Guardrails, g), append(p.guardrailIDs[name], g.ID)
		if isTrue(params.text("default_on")) {
			always = append(always, name)
		} else {
			p.note(where, "applies only to the keys and teams that list it: a request cannot turn a guardrail on")
		}
	}
	if len(p.Guardrails) > gateway.MaxGuardrails {
		p.problem(p.config.file, "has %d guardrails, and an account can have %d", len(p.Guardrails), gateway.MaxGuardrails)
	}
	if len(always) > 0 {
		p.Bound[p.Account] = p.policy(&row{where: p.config.file, Metadata: map[string]any{"guardrails": always}})
	}
}

func isTrue(text string) bool {
	return slices.Contains([]string{"true", "yes", "on"}, strings.ToLower(text))
}

// guardrail translates one item's litellm_params. ok is false if it is left out.
func (p *planner) guardrail(where string, params section) (g client.Guardrail, ok bool) {
	param := func(name string, variables ...string) string {
		value := p.resolve(where, name, params.text(name))
		for _, variable := range variables {
			value = cmp.Or(value, p.variable(variable))
		}
		return value
	}
	integration := params.text("guardrail")
	switch integration {
	case "generic_guardrail_api":
		base := strings.TrimRight(param("api_base", "GENERIC_GUARDRAIL_API_BASE"), "/")
		g = client.Guardrail{Type: "http", URL: strings.TrimSuffix(base, genericGuardrailPath) + genericGuardrailPath, Credential: param("api_key")}
		if !strings.HasPrefix(base, "http://") && !strings.HasPrefix(base, "https://") {
			p.problem(where, "api_base must be a URL like https://scan.example.com")
		}
		for _, name := range params.section("headers").unknown(nil) {
			if g.Headers == nil {
				g.Headers = map[string]string{}
			}
			g.Headers[name] = p.resolve(where, "headers", params.section("headers").text(name))
		}
		g.Params, _ = typedValue(params["additional_provider_specific_params"]).(map[string]any)
		g.FailOpen = params.text("fail_on_error") != "" && !isTrue(params.text("fail_on_error"))
		if params.text("unreachable_fallback") == "fail_open" && !g.FailOpen {
			g.FailOpen = true
			p.note(where, "fails open after any error of its service, not only when it is unreachable")
		}
	case "bedrock":
		g = client.Guardrail{
			Type: "bedrock", URL: param("aws_bedrock_runtime_endpoint"), Region: param("aws_region_name", "AWS_REGION_NAME", "AWS_REGION"),
			GuardrailID: param("guardrailIdentifier"), GuardrailVersion: param("guardrailVersion"), Credential: param("api_key", "AWS_BEARER_TOKEN_BEDROCK"),
		}
		if id := param("aws_access_key_id", "AWS_ACCESS_KEY_ID"); id != "" && g.Credential == "" {
			keys, _ := json.Marshal(map[string]string{ // strings do not fail
				"type": "aws_keys", "access_key_id": id,
				"secret_access_key": param("aws_secret_access_key", "AWS_SECRET_ACCESS_KEY"), "session_token": param("aws_session_token", "AWS_SESSION_TOKEN"),
			})
			g.Credential = string(keys)
		}
		if g.Credential == "" || g.Region == "" || g.GuardrailID == "" || g.GuardrailVersion == "" {
			p.note(where, "is left out, so it scans no call: it needs guardrailIdentifier, guardrailVersion, aws_region_name, and access keys or an api_key")
			return g, false
		}
	default:
		p.note(where, "is left out, so it scans no call: no counterpart for %.60q. Bursar has generic_guardrail_api and bedrock", integration)
		return g, false
	}
	if seconds, err := strconv.ParseFloat(params.text("timeout"), 64); err == nil && seconds > 0 {
		g.TimeoutMS = int64(min(max(seconds, 0.1), 60) * 1000)
	}
	p.guardrailMode(where, params["mode"], &g)
	if others := params.unknown(guardrailParams[integration]); len(others) > 0 {
		p.note(where, "no counterpart for %.500s", printable(strings.Join(others, ", ")))
	}
	return g, true
}

// guardrailMode sets what a guardrail scans from LiteLLM's mode, which is a hook or a list of hooks.
func (p *planner) guardrailMode(where string, mode any, g *client.Guardrail) {
	hooks, isList := mode.([]any)
	if !isList {
		hooks = []any{mode}
	}
	var requests, responses, enforces bool
	for _, hook := range hooks {
		switch name, _ := hook.(string); name {
		case "pre_call", "during_call":
			requests, enforces = true, true
		case "post_call":
			responses, enforces = true, true
		case "logging_only":
		default:
			requests, responses, enforces = requests || name != "post_mcp_call", responses || !strings.HasSuffix(name, "_mcp_call") || name == "post_mcp_call", true
			p.note(where, "no counterpart for a mode by tags, or for MCP or realtime calls alone: it applies to all calls")
		}
	}
	switch {
	case !enforces:
		g.Scan, g.Mode = "both", "observe"
	case requests && responses:
		g.Scan = "both"
	case responses:
		g.Scan = "responses"
	}
}

// typedValue returns a value of config.yaml with numbers and booleans, where it has only text.
func typedValue(v any) any {
	switch v := v.(type) {
	case map[string]any:
		typed := map[string]any{}
		for name, member := range v {
			typed[name] = typedValue(member)
		}
		return typed
	case []any:
		typed := make([]any, len(v))
		for i, element := range v {
			typed[i] = typedValue(element)
		}
		return typed
	case string:
		var scalar any
		_ = json.Unmarshal([]byte(v), &scalar) // other text stays text
		switch scalar.(type) {
		case bool, float64:
			return scalar
		}
	}
	return v
}

// guardrailsOf returns the ids of the guardrails that a row lists, and whether all of them are imported.
func (p *planner) guardrailsOf(r *row) (ids []string, all bool) {
	names, all := r.Metadata["guardrails"].([]any)
	for _, item := range names {
		name, _ := item.(string)
		all = all && len(p.guardrailIDs[name]) > 0
		for _, id := range p.guardrailIDs[name] {
			if !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	if len(ids) > access.MaxGuardrails {
		p.problem(r.where, "has %d guardrails, and a policy can have %d", len(ids), access.MaxGuardrails)
	}
	return ids, all
}
