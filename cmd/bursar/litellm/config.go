package litellm

import (
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/input"
)

// section is a mapping of config.yaml. Its scalars are text.
type section map[string]any

func (s section) section(name string) section {
	m, _ := s[name].(map[string]any)
	return m
}

func (s section) text(name string) string {
	text, _ := s[name].(string)
	return text
}

func (s section) list(name string) []any {
	items, _ := s[name].([]any)
	return items
}

// config is config.yaml together with the files that it includes.
type config struct {
	file        string // the first
	files       int
	includes    int
	deployments []deployment
	top         section
}

// deployment is an item of model_list.
type deployment struct {
	where        string
	name         string // that clients send
	params, info section
}

// usedSettings has the sections of config.yaml that are imported, and which of their settings are, or
// are only about running LiteLLM itself. nil: all.
var usedSettings = map[string][]string{
	"model_list": nil, "credential_list": nil, "environment_variables": nil, "include": nil,
	"general_settings": {"master_key", "database_url", "database_connection_pool_limit", "database_connection_timeout", "proxy_batch_write_at"},
	"litellm_settings": {"max_budget", "budget_duration", "max_end_user_budget", "max_end_user_budget_id", "timezone", "budget_reset_time", "telemetry", "set_verbose", "json_logs"},
	"router_settings":  {"model_group_alias", "redis_host", "redis_port", "redis_password"},
}

func (e *Export) readConfig(name string, text []byte) {
	var top map[string]any
	if err := input.YAML(text, &top); err != nil {
		why, _, _ := strings.Cut(err.Error(), "`") // the parser quotes the text after it, which may be a secret
		e.problem(name, "is neither JSON nor a LiteLLM config.yaml: %s", strings.Join(strings.Fields(why), " "))
		return
	}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(usedSettings)), func(known string) bool { return top[known] != nil }) {
		e.problem(name, "is neither JSON nor a LiteLLM config.yaml: it has no model_list and no settings")
		return
	}
	c := &e.config
	if c.files++; c.files == 1 {
		c.file, c.top = name, section{}
	}
	c.includes += len(section(top).list("include"))
	for _, part := range slices.Sorted(maps.Keys(top)) {
		used, known := usedSettings[part]
		if !known {
			e.note(name, "%.60q has no counterpart", part)
		}
		settings := section(top).section(part)
		for _, setting := range slices.Sorted(maps.Keys(settings)) {
			if used != nil && !slices.Contains(used, setting) {
				e.note(name, "%.80q has no counterpart", part+"."+setting)
			}
		}
		if before := c.top.section(part); before != nil {
			maps.Copy(before, settings)
		} else if more := section(top).list(part); more != nil {
			c.top[part] = append(c.top.list(part), more...)
		} else if settings != nil {
			c.top[part] = top[part]
		}
	}
	e.readDeployments(name, top)
}

func (e *Export) readDeployments(name string, top section) {
	if top["model_list"] != nil && top.list("model_list") == nil {
		e.problem(name, "model_list must be a list")
	}
	for i, item := range top.list("model_list") {
		fields, _ := item.(map[string]any)
		s := section(fields)
		d := deployment{name: s.text("model_name"), params: s.section("litellm_params"), info: s.section("model_info")}
		d.where = place(name, "model_list", i+1, d.name)
		if d.name == "" || d.params.text("model") == "" {
			e.problem(d.where, "needs model_name and litellm_params.model")
			continue
		}
		e.config.deployments = append(e.config.deployments, d)
	}
}

// split returns a deployment's provider, in LiteLLM's terms, and the provider's name for the model.
func (d *deployment) split() (provider, model string) {
	model = d.params.text("model")
	if provider = d.params.text("custom_llm_provider"); provider != "" {
		return provider, strings.TrimPrefix(model, provider+"/")
	}
	if provider, rest, ok := strings.Cut(model, "/"); ok {
		if provider == "bedrock" {
			rest = strings.TrimPrefix(strings.TrimPrefix(rest, "converse/"), "invoke/")
		}
		return provider, rest
	}
	for _, usual := range []string{"gpt-", "chatgpt-", "o1", "o3", "o4", "text-embedding-3", "text-embedding-ada", "dall-e", "whisper", "tts-"} {
		if strings.HasPrefix(model, usual) {
			return "openai", model
		}
	}
	if strings.HasPrefix(model, "claude-") {
		return "anthropic", model
	}
	return "", model
}

// names returns what clients may call a deployment.
func (c *config) names(d *deployment) []string {
	names := []string{d.name}
	aliases := c.top.section("router_settings").section("model_group_alias")
	for _, alias := range slices.Sorted(maps.Keys(aliases)) {
		if aliases.text(alias) == d.name || aliases.section(alias).text("model") == d.name {
			names = append(names, alias)
		}
	}
	return names
}
