package ctl

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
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
		name, value, ok := strings.Cut(pair, "=")
		isWithheld := slices.Contains(withheld, strings.ToUpper(name)) // Windows ignores the case
		if ok && !isWithheld && !strings.Contains(pair, parent) {
			env[name] = value
		}
	}
	return env
}

// runTarget is what a run's command is pointed at.
type runTarget struct {
	gateway, key string
	servers      []string            // ids of MCP servers
	models       map[string][]string // that the key may use, by opencode's provider; nil: not known
	settings     map[string]any      // what the command's own --settings gave Claude Code
}

// pointAt returns the arguments and the environment with which a command calls a gateway, and some of its MCP servers,
// with a key. The key is in the environment alone, because other users can read arguments.
func pointAt(to runTarget, command []string, env map[string]string) (args, environ []string) {
	gateway, key, servers := to.gateway, to.key, to.servers
	maps.Copy(env, map[string]string{
		cli.EnvKey: key, "BURSAR_GATEWAY_URL": gateway, "BURSAR_IN_RUN": "true",
		"OPENAI_API_KEY": key, "OPENAI_BASE_URL": gateway + "/v1", "OPENAI_API_BASE": gateway + "/v1",
		"ANTHROPIC_API_KEY": key, "ANTHROPIC_AUTH_TOKEN": key, "ANTHROPIC_BASE_URL": gateway,
		"GEMINI_API_KEY": key, "GOOGLE_GEMINI_BASE_URL": gateway,
		"OPENAI_AGENTS_DISABLE_TRACING": "1", // its traces go straight to OpenAI, with the key
	})
	var options []string
	switch programName(command[0]) {
	case "claude": // its settings files win over the environment, and may have the parent key
		delete(env, "ANTHROPIC_API_KEY")
		delete(env, "ANTHROPIC_AUTH_TOKEN")
		options = []string{claudeSettingsFlag, compact(claudeSettings(to, env))}
		if len(servers) > 0 { // the option takes all arguments up to the next one
			options = append([]string{
				"--mcp-config", compact(map[string]any{"mcpServers": mcpEntries(gateway, servers, "http", "${"+cli.EnvKey+"}")}),
			}, options...)
		}
	case "codex": // it does not read OPENAI_BASE_URL
		options = []string{"-c", `model_provider="bursar_run"`,
			"-c", fmt.Sprintf(`model_providers.bursar_run={name="Bursar",base_url=%s,env_key=%q}`, compact(gateway+"/v1"), cli.EnvKey)}
		for _, id := range servers {
			options = append(options, "-c",
				fmt.Sprintf(`mcp_servers.%s={url=%s,bearer_token_env_var=%q}`, mcpName(id), compact(mcpURL(gateway, id)), cli.EnvKey))
		}
	case "opencode":
		pointOpencodeAt(to, env)
	}
	for _, name := range sorting.Keys(env) {
		environ = append(environ, name+"="+env[name])
	}
	return slices.Concat(command[:1], options, command[1:]), environ
}

// ownProgram returns the path of this program, which need not be on the PATH.
func ownProgram() string {
	self, _ := os.Executable() // empty after an error
	return cmp.Or(self, "bursar")
}

// keyHelper returns the command by which Claude Code gets the run's key. It runs in sh, or on Windows in cmd.
func keyHelper(system, program string) string {
	quoted := input.ShellWord(program)
	if system == "windows" { // no path has a double quote there
		quoted = `"` + program + `"`
	}
	return quoted + " print-token --of-run"
}

func printKeyOfRun(out io.Writer) error {
	key := os.Getenv(cli.EnvKey)
	if key == "" || os.Getenv("BURSAR_IN_RUN") == "" {
		return cli.UsageError{Err: message.New("--of-run works only inside bursar run. To print the token of your own login, leave out --of-run.")}
	}
	_, err := fmt.Fprintln(out, key)
	return err
}

func programName(path string) string {
	return strings.ToLower(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)))
}

// checkMCPServers returns why --mcp cannot give a program these servers.
func checkMCPServers(servers []string, program string) error {
	if i := slices.IndexFunc(servers, func(id string) bool { return !schema.ValidID(id) }); i >= 0 {
		return message.New("--mcp %q is not the ID of an MCP server. To see the IDs, run bursar mcp-server list.", servers[i])
	}
	if len(servers) > 0 && !slices.Contains([]string{"claude", "codex", "opencode"}, programName(program)) {
		return message.New("--mcp works only with claude, codex and opencode. Leave out --mcp, and configure %s yourself: the MCP server's URL is $BURSAR_GATEWAY_URL/mcp/%s, and the bearer token is $%s.", cli.Visible(programName(program)), servers[0], cli.EnvKey)
	}
	return nil
}

func mcpURL(gateway, id string) string { return gateway + "/mcp/" + url.PathEscape(id) }

// mcpName returns a server's id with only the characters that agents take in a name.
func mcpName(id string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return '_'
	}, id)
}

// mcpEntries returns MCP servers as Claude Code and opencode list them. key refers to the environment.
func mcpEntries(gateway string, servers []string, kind, key string) map[string]any {
	entries := map[string]any{}
	for _, id := range servers {
		entries[mcpName(id)] = map[string]any{"type": kind, "url": mcpURL(gateway, id), "headers": map[string]string{"Authorization": "Bearer " + key}}
	}
	return entries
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
