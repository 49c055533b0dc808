package ctl

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// withheld are variables that a run's command does not get: with them it could spend past its key, or
// would not call the gateway.
var withheld = []string{
	"BURSAR_KEY_FILE", "BURSAR_TOKEN", "BURSAR_TOKEN_FILE", "BURSAR_ROOT_TOKEN",
	"CLAUDE_CODE_USE_BEDROCK", "CLAUDE_CODE_USE_VERTEX", "CLAUDE_CODE_USE_FOUNDRY", "CLAUDE_CODE_OAUTH_TOKEN",
	"CODEX_API_KEY", "GOOGLE_API_KEY", "GOOGLE_GENAI_USE_VERTEXAI", "GOOGLE_GENAI_USE_GCA",
}

// withoutSecrets returns an environment by name, without what is withheld and what contains the parent key.
func withoutSecrets(environ []string, parent string) map[string]string {
	env := map[string]string{}
	for _, pair := range environ {
		if name, value, ok := strings.Cut(pair, "="); ok && !slices.Contains(withheld, name) && !strings.Contains(pair, parent) {
			env[name] = value
		}
	}
	return env
}

// pointAt returns the arguments and the environment with which a command calls a gateway with a key. The
// key is in the environment alone, because other users can read arguments.
func pointAt(gateway, key string, command []string, env map[string]string) (args, environ []string) {
	maps.Copy(env, map[string]string{
		envKey: key, "BURSAR_GATEWAY_URL": gateway,
		"OPENAI_API_KEY": key, "OPENAI_BASE_URL": gateway + "/v1", "OPENAI_API_BASE": gateway + "/v1",
		"ANTHROPIC_API_KEY": key, "ANTHROPIC_AUTH_TOKEN": key, "ANTHROPIC_BASE_URL": gateway,
		"GEMINI_API_KEY": key, "GOOGLE_GEMINI_BASE_URL": gateway,
		"OPENAI_AGENTS_DISABLE_TRACING": "1", // its traces go straight to OpenAI, with the key
	})
	var options []string
	switch name := filepath.Base(command[0]); strings.TrimSuffix(name, filepath.Ext(name)) {
	case "claude": // its settings files win over the environment, and may have the parent key
		delete(env, "ANTHROPIC_API_KEY")
		delete(env, "ANTHROPIC_AUTH_TOKEN")
		options = []string{"--settings", compact(map[string]any{"apiKeyHelper": "printenv " + envKey, "env": map[string]string{
			"ANTHROPIC_BASE_URL": gateway, "ANTHROPIC_API_KEY": "", "ANTHROPIC_AUTH_TOKEN": "",
			"CLAUDE_CODE_USE_BEDROCK": "", "CLAUDE_CODE_USE_VERTEX": "", "CLAUDE_CODE_USE_FOUNDRY": "",
		}})}
	case "codex": // it does not read OPENAI_BASE_URL
		options = []string{"-c", `model_provider="bursar_run"`,
			"-c", fmt.Sprintf(`model_providers.bursar_run={name="Bursar",base_url=%s,env_key=%q}`, compact(gateway+"/v1"), envKey)}
	case "opencode": // it wants /v1 in both URLs
		provider := map[string]any{"options": map[string]string{"baseURL": gateway + "/v1", "apiKey": "{env:" + envKey + "}"}}
		config := map[string]any{}
		_ = json.Unmarshal([]byte(env["OPENCODE_CONFIG_CONTENT"]), &config) // the rest of it stays, if there is any
		env["OPENCODE_CONFIG_CONTENT"] = compact(merged(config, "provider", map[string]any{"openai": provider, "anthropic": provider}))
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		environ = append(environ, name+"="+env[name])
	}
	return slices.Concat(command[:1], options, command[1:]), environ
}

// merged returns a copy of an object with one field set.
func merged(object map[string]any, field string, value any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, object)
	out[field] = value
	return out
}

func compact(v any) string {
	text, _ := json.Marshal(v) // strings and maps of them
	return string(text)
}
