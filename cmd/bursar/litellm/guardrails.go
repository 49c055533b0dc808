package litellm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm/access"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	genericGuardrailPath = "/beta/litellm_basic_guardrail_api"
	maxGuardrailSeconds  = 60
)

// namedGuardrail is an imported item of the section guardrails. Several may have one name.
type namedGuardrail struct {
	client.Guardrail
	name, where string
	always      bool // default_on
}

// readGuardrails translates the section guardrails.
func (p *planner) readGuardrails() {
	if !p.NoProviders {
		p.refuseOtherGuardrails()
	}
	for _, item := range p.listed("guardrails", "guardrail_name") {
		if p.NoProviders {
			p.leaveOut(Unlimited, item, "This guardrail is left out along with the providers, because only Bursar's gateway applies guardrails.")
			continue
		}
		g, ok := p.guardrail(item)
		name := p.text(item.get("guardrail_name"))
		if !ok {
			p.lostGuardrails[name] = true
			continue
		}
		if g.ID = name; !schema.ValidID(name) || len(p.guardrailIDs[name]) > 0 {
			g.ID = hashedID(name, len(p.guardrailIDs[name]))
		}
		p.guardrailIDs[name] = append(p.guardrailIDs[name], g.ID)
		p.namedGuardrails = append(p.namedGuardrails, namedGuardrail{g, name, item.where, p.flag(item.get("litellm_params", "default_on"), false)})
	}
}

func hashedID(parts ...any) string {
	return fmt.Sprintf("%s%.6x", PolicyPrefix, sha256.Sum256(fmt.Append(nil, parts...)))
}

// leaveOut reports an item in place of all its settings. The text follows the words "is left out".
func (p *planner) leaveOut(c Consequence, item *setting, format string, args ...any) {
	p.note(c, item.where, format, args...)
	dismiss(item)
}

// loseGuardrail reports a guardrail that cannot be imported. That is a problem if it scans every call.
func (p *planner) loseGuardrail(item *setting, why string) {
	if p.flag(item.get("litellm_params", "default_on"), false) {
		p.problem(item.where, "This guardrail cannot be imported, so calls would pass unscanned. %s Replace the guardrail, or remove it from the file.", why)
	}
	p.leaveOut(Unlimited, item, "This guardrail is left out, so it scans no calls. %s", why)
}

// scanningCallbacks are the callbacks of LiteLLM that act as guardrails. Source: its proxy/common_utils/callback_utils.py.
var scanningCallbacks = []string{"presidio", "llamaguard_moderations", "hide_secrets", "google_text_moderation"}

// refuseOtherGuardrails makes a problem of the guardrails that config.yaml turns on outside the section guardrails.
func (p *planner) refuseOtherGuardrails() {
	const format = "%s cannot be imported, so calls would pass unscanned. Remove this setting from the file, and turn on the same guardrails in the top-level section \"guardrails\"."
	for _, s := range []*setting{p.setting("guardrails"), p.config.top.get("policy_attachments")} {
		if len(s.unread()) > 0 {
			where, path := s.locate()
			p.problem(where, format, path)
		}
	}
	if callbacks := p.setting("callbacks"); callbacks != nil {
		for _, callback := range slices.Concat(callbacks.items, []*setting{callbacks}) {
			if name := callback.written(); slices.Contains(scanningCallbacks, name) {
				p.problem(p.config.file, format, "The callback "+name)
			}
		}
	}
}

// isImported reports whether all guardrails of a name are imported.
func (p *planner) isImported(guardrail string) bool {
	return len(p.guardrailIDs[guardrail]) > 0 && !p.lostGuardrails[guardrail]
}

// guardrail translates one item. ok is false if it is left out.
func (p *planner) guardrail(item *setting) (g client.Guardrail, ok bool) {
	params := item.get("litellm_params")
	switch integration := p.text(params.get("guardrail")); integration {
	case "generic_guardrail_api":
		g = p.genericGuardrail(item.where, params)
	case "bedrock":
		g = client.Guardrail{
			Type: "bedrock", URL: p.text(params.get("aws_bedrock_runtime_endpoint")), Region: p.textOr(params.get("aws_region_name"), "AWS_REGION_NAME AWS_REGION"),
			GuardrailID: p.text(params.get("guardrailIdentifier")), GuardrailVersion: p.text(params.get("guardrailVersion")),
		}
		if g.Credential = p.textOr(params.get("api_key"), "AWS_BEARER_TOKEN_BEDROCK"); g.Credential == "" {
			g.Credential = p.awsKeys(func(name string) *setting { return params.get(name) })
		}
		if g.Credential == "" || g.Region == "" || g.GuardrailID == "" || g.GuardrailVersion == "" {
			p.loseGuardrail(item, "It needs guardrailIdentifier, guardrailVersion, aws_region_name, and access keys or an api_key.")
			return g, false
		}
	default:
		p.loseGuardrail(item, fmt.Sprintf("Bursar has no counterpart for %.60q, and supports only generic_guardrail_api and bedrock.", integration))
		return g, false
	}
	g.TimeoutMS = p.timeoutMS(params.get("timeout"), maxGuardrailSeconds)
	p.guardrailMode(item.where, params.get("mode"), &g)
	dismiss(item.get("guardrail_info")) // it describes the guardrail in LiteLLM's UI
	p.checkGuardrail(item.where, &g)
	return g, true
}

func (p *planner) genericGuardrail(where string, params *setting) client.Guardrail {
	base := strings.TrimRight(p.textOr(params.get("api_base"), "GENERIC_GUARDRAIL_API_BASE"), "/")
	g := client.Guardrail{
		Type: "http", URL: strings.TrimSuffix(base, genericGuardrailPath) + genericGuardrailPath, Credential: p.text(params.get("api_key")),
		Headers: p.textsByName(params.get("headers")), FailOpen: !p.flag(params.get("fail_on_error"), true),
	}
	if own := params.get("additional_provider_specific_params"); len(p.members(own)) > 0 {
		g.Params, _ = p.jsonValue(own).(map[string]any)
	}
	switch fallback := params.get("unreachable_fallback"); p.text(fallback) {
	case "", "fail_closed":
	case "fail_open":
		if !g.FailOpen {
			p.note(Unlimited, where, "If this guardrail's service returns any error, Bursar lets the call through. LiteLLM does so only when the service is unreachable.")
		}
		g.FailOpen = true
	default:
		p.wrong(fallback, " must be fail_closed or fail_open.")
	}
	return g
}

// checkGuardrail finds what the cluster would refuse, so that an import does not stop halfway.
func (p *planner) checkGuardrail(where string, g *client.Guardrail) {
	form := stored.Guardrail{
		URL: g.URL, TimeoutMS: g.TimeoutMS,
		Type: g.Type, Scan: g.Scan, Mode: g.Mode, Region: g.Region, GuardrailID: g.GuardrailID, GuardrailVersion: g.GuardrailVersion,
	}
	if len(g.Params) > 0 {
		params, _ := json.Marshal(g.Params) // jsonValue has made them
		form.Params = string(params)
	}
	var faults schema.Faults
	form.Check(&faults)
	p.checkService(where, &faults, g.Headers)
}

func (p *planner) checkService(where string, faults *schema.Faults, headers map[string]string) {
	if err := gateway.CheckHeaders(headers); err != nil {
		faults.Add("headers", "%v", err)
	}
	if err := faults.Err(); err != nil {
		p.problem(where, "%s: %s", err.Fields[0].Field, strings.ReplaceAll(err.Message, "\n", "; "))
	}
}

// guardrailMode sets what a guardrail scans from LiteLLM's mode: a hook, a list of hooks, or hooks by tags.
func (p *planner) guardrailMode(where string, mode *setting, g *client.Guardrail) {
	if mode == nil || mode.is(yaml.MappingNode) {
		p.note(Changed, where, "This guardrail will scan both requests and responses, regardless of tags. To choose what it scans, set its mode to pre_call (requests) or post_call (responses).")
		dismiss(mode)
		g.Scan = "both"
		return
	}
	var requests, responses, logs bool
	for _, hook := range p.texts(mode) {
		switch hook {
		case "pre_call", "during_call":
			requests = true
		case "post_call":
			responses = true
		case "logging_only":
			logs = true
		default:
			requests = requests || hook != "post_mcp_call"
			responses = responses || hook != "pre_mcp_call" && hook != "during_mcp_call"
			p.note(Changed, where, "Bursar does not support the guardrail mode %.40q, so this guardrail will scan every kind of call.", hook)
		}
	}
	switch {
	case !requests && !responses:
		g.Scan, g.Mode = "both", "observe"
	case requests && responses:
		g.Scan = "both"
	case responses:
		g.Scan = "responses"
	}
	if logs && g.Scan != "both" {
		p.note(Changed, where, "Bursar cannot combine logging_only with another mode, so this guardrail uses only the other mode.")
	}
}

// readModelGuardrails gives each deployment the guardrails of its whole group, as LiteLLM does before it chooses a deployment.
// Those with default_on apply anyway.
func (p *planner) readModelGuardrails() {
	byGroup := map[string][]string{}
	for _, d := range p.deployments {
		byGroup[d.name] = append(byGroup[d.name], p.texts(d.param("guardrails"))...)
	}
	for _, d := range p.deployments {
		d.guardrails = slices.Compact(sorting.Collect(slices.Values(byGroup[d.name])))
	}
}

// missingGuardrail returns the name of a guardrail that a deployment needs and that is not imported.
func (p *planner) missingGuardrail(d *deployment) (name string, missing bool) {
	i := slices.IndexFunc(d.guardrails, func(name string) bool { return !p.isImported(name) })
	if i < 0 {
		return "", false
	}
	return d.guardrails[i], true
}

// planGuardrails plans the guardrails, and returns the IDs of the account's: those with default_on, and for each that
// deployments list, a copy that scans only the calls to their providers.
func (p *planner) planGuardrails() (ofAccount []string) {
	for _, g := range p.namedGuardrails {
		p.Guardrails = append(p.Guardrails, g.Guardrail)
		switch providers := p.guardedProviders[g.name]; {
		case g.always:
			ofAccount = append(ofAccount, g.ID)
		case len(providers) > 0:
			scoped := g.Guardrail
			scoped.Providers = sorting.Keys(providers)
			if scoped.ID += ".models"; !schema.ValidID(scoped.ID) || p.guardrailIDs[scoped.ID] != nil {
				scoped.ID = hashedID(scoped.ID)
			}
			p.Guardrails, ofAccount = append(p.Guardrails, scoped), append(ofAccount, scoped.ID)
			p.note(Unlimited, g.where, "This guardrail applies only to the models, keys and teams that list it. Unlike in LiteLLM, callers cannot turn it on in a request. For the models, the import creates a second guardrail, %s, with the same settings.", scoped.ID)
		default:
			p.note(Unlimited, g.where, "This guardrail applies only to the keys and teams that list it. Unlike in LiteLLM, a request cannot turn on a guardrail.")
		}
	}
	if len(p.Guardrails) > stored.MaxGuardrails {
		p.problem(p.config.file, "Importing this file would create %d guardrails, but an account can have at most %d. Remove some guardrails from the file.", len(p.Guardrails), stored.MaxGuardrails)
	}
	if len(ofAccount) > access.MaxGuardrails {
		p.problem(p.config.file, "This file has %d guardrails that are set to default_on or attached to models, but at most %d of these can be imported. Remove some of them from the file.", len(ofAccount), access.MaxGuardrails)
	}
	return ofAccount
}

// guardrailsOf returns the ids of the guardrails that a row lists, and whether all of them are imported.
func (p *planner) guardrailsOf(r *row) (ids []string, all bool) {
	names, all := r.Metadata["guardrails"].([]any)
	for _, item := range names {
		name, _ := item.(string)
		all = all && p.isImported(name)
		for _, id := range p.guardrailIDs[name] {
			if !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	if len(ids) > access.MaxGuardrails {
		p.problem(r.where, "This row has %d guardrails, but can have at most %d. Remove some from its metadata.guardrails.", len(ids), access.MaxGuardrails)
	}
	return ids, all
}
