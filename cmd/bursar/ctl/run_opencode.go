package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: opencode turns on each provider whose key is in the environment, at the vendor's own address, and chooses
// a model among them. So a run names every provider that is on, with the gateway's address and the key's models.
// https://opencode.ai/v1/docs/providers.md has the settings.

const (
	modelsTimeout     = 30 * time.Second // the gateway asks its providers
	maxModelListBytes = 16 << 20
	maxOpencodeModels = 500 // of one provider, since all settings are in one variable
)

// opencodeProvider is a provider in opencode's settings.
type opencodeProvider struct {
	id, api string
	path    string         // of its base URL
	makes   *regexp.Regexp // the models that opencode knows there; nil: it does not know the provider
}

// opencodeProviders are in the order in which they get a model that is none of their own.
var opencodeProviders = []opencodeProvider{
	{"bursar", "chat", "/v1", nil},
	{"anthropic", "messages", "/v1", regexp.MustCompile(`^claude-`)},
	{"openai", "responses", "/v1", regexp.MustCompile(`^(gpt-\d|o\d|chat(gpt)?-|codex-)`)},
	{"google", "gemini", "/v1beta", regexp.MustCompile(`^(gemini|gemma)-`)},
}

var (
	// notForAgents matches the models that take no conversation with tools. No provider's list tells them apart.
	notForAgents = regexp.MustCompile(`embed|rerank|moderation|whisper|tts|transcribe|audio|realtime|-live|image|computer-use|` +
		`search-(api|preview)|deep-research|turbo-instruct|^(dall-e|sora|veo|lyria|aqa|babbage|davinci)`)
	// plainModel leaves out a name such as {file:…}, which opencode would replace in its settings.
	plainModel = regexp.MustCompile(`^[\pL\pN_ .:/@+~-]+$`)
)

// opencodeModels returns the models that a run's key may use, by provider. It returns nil if the gateway does not say.
func opencodeModels(ctx context.Context, to runTarget, warnings io.Writer) map[string][]string {
	apis, err := fetchModelAPIs(ctx, to)
	if err != nil {
		fmt.Fprintf(warnings, "bursar: warning: the list of allowed models could not be loaded, so opencode may offer models that you cannot use. Cause: %v\n", err)
		return nil
	}
	models, omitted := map[string][]string{}, 0
	for _, name := range sorting.Keys(apis) {
		switch id := opencodeProviderOf(name, apis[name]); {
		case id == "":
		case len(models[id]) == maxOpencodeModels:
			omitted++
		default:
			models[id] = append(models[id], name)
		}
	}
	if omitted > 0 {
		fmt.Fprintf(warnings, "bursar: warning: opencode will show only the first %d models of each provider (%d left out)\n", maxOpencodeModels, omitted)
	}
	if len(models) == 0 {
		fmt.Fprintln(warnings, "bursar: warning: your API key has no access to a model that opencode can use. Ask an administrator for access to one.")
	}
	return models
}

// opencodeProviderOf returns the provider under which opencode gets a model that some APIs serve, or "".
func opencodeProviderOf(model string, apis []string) (id string) {
	const maxLength = 256 // as a count in the pattern, this would take 10 MB at every start
	isPlain := plainModel.MatchString(model) && utf8.RuneCountInString(model) <= maxLength
	if notForAgents.MatchString(model) || !isPlain {
		return ""
	}
	for _, p := range opencodeProviders {
		switch {
		case !slices.Contains(apis, p.api):
		case p.makes != nil && p.makes.MatchString(model):
			return p.id
		case id == "":
			id = p.id
		}
	}
	return id
}

// fetchModelAPIs asks the gateway by which APIs the run's key can call each model.
func fetchModelAPIs(ctx context.Context, to runTarget) (map[string][]string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, to.gateway+"/v1/models?bursar=apis", nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+to.key)
	resp, err := (&http.Client{Timeout: modelsTimeout}).Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the gateway answered the request for its models with HTTP status %d", resp.StatusCode)
	}
	var list struct{ APIs map[string][]string }
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxModelListBytes)).Decode(&list); err != nil {
		return nil, err
	}
	if list.APIs == nil {
		return nil, errors.New("the gateway did not say which APIs its models support")
	}
	return list.APIs, nil
}

// pointOpencodeAt puts opencode's settings into an environment. They win over its files.
func pointOpencodeAt(to runTarget, env map[string]string) {
	const variable, key = "OPENCODE_CONFIG_CONTENT", "{env:" + cli.EnvKey + "}"
	var config map[string]any
	_ = json.Unmarshal([]byte(env[variable]), &config) // the rest of it stays, if there is any
	for name, entry := range mcpEntries(to.gateway, to.servers, "remote", key) {
		others, _ := config["mcp"].(map[string]any)
		config = merged(config, "mcp", merged(others, name, entry))
	}
	providers, enabled := map[string]any{}, []string{}
	for _, p := range opencodeProviders {
		models := to.models[p.id]
		mayHaveModels := to.models == nil && p.makes != nil
		if len(models) > 0 || mayHaveModels {
			providers[p.id] = p.settings(to.gateway, key, models)
			enabled = append(enabled, p.id)
		}
	}
	if providers["google"] == nil { // opencode would read this key, and not the address beside it
		delete(env, "GEMINI_API_KEY")
	}
	config = merged(config, "provider", providers)
	config["enabled_providers"] = enabled
	env[variable] = compact(config)
}

func (p opencodeProvider) settings(gateway, key string, models []string) map[string]any {
	settings := map[string]any{"options": map[string]string{"baseURL": gateway + p.path, "apiKey": key}}
	if len(models) == 0 {
		return settings
	}
	declared := map[string]struct{}{} // opencode keeps what it knows of each
	for _, name := range models {
		declared[name] = struct{}{}
	}
	settings["models"] = declared
	if p.makes == nil {
		settings["name"], settings["npm"] = "Bursar", "@ai-sdk/openai-compatible"
	} else {
		settings["whitelist"] = models
	}
	return settings
}
