package ctl

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
)

func TestARunsCommandGetsItsOwnKeyAndNoOther(t *testing.T) {
	before := []string{"BURSAR_KEY=bk_parent", "MY_HEADER=Bearer bk_parent", "BURSAR_TOKEN=bt_1", "ANTHROPIC_API_KEY=sk-own", "CLAUDE_CODE_USE_BEDROCK=1", "KEPT=a=b", "OPENCODE_CONFIG_CONTENT=null"}
	for command, want := range map[string][]string{
		"python":      {"OPENAI_API_KEY=bk_child", "OPENAI_BASE_URL=http://g/v1", "ANTHROPIC_BASE_URL=http://g", "GEMINI_API_KEY=bk_child", "KEPT=a=b"},
		"/bin/claude": {`--settings {"apiKeyHelper":"`, ` print-token --of-run"`, "BURSAR_KEY=bk_child"},
		"codex":       {`codex -c model_provider="bursar_run" -c model_providers.bursar_run={name="Bursar",base_url="http://g/v1",env_key="BURSAR_KEY"} exec`},
		"opencode":    {`"anthropic":{"options":{"apiKey":"{env:BURSAR_KEY}","baseURL":"http://g/v1"}}`},
	} {
		args, env := pointAt(runTarget{gateway: "http://g", key: "bk_child"}, []string{command, "exec"}, withoutSecrets(before, "bk_parent"))
		all := strings.Join(slices.Concat(args, env), " ")
		for _, text := range want {
			if !strings.Contains(all, text) {
				t.Errorf("%s lacks %s:\n%s", command, text, all)
			}
		}
		for _, text := range []string{"bk_parent", "bt_1", "sk-own", "BEDROCK=1"} {
			if strings.Contains(all, text) {
				t.Errorf("%s gets %s", command, text)
			}
		}
		if strings.Contains(strings.Join(args, " "), "bk_") {
			t.Errorf("a key is among the arguments: %v", args)
		}
	}
}

func TestARunsAgentGetsTheGatewaysMCPServers(t *testing.T) {
	for command, want := range map[string]string{
		"claude":   `--mcp-config {"mcpServers":{"a_b":{"headers":{"Authorization":"Bearer ${BURSAR_KEY}"},"type":"http","url":"http://g/mcp/a.b"}}} --settings`,
		"codex":    `-c mcp_servers.a_b={url="http://g/mcp/a.b",bearer_token_env_var="BURSAR_KEY"} exec`,
		"opencode": `"mcp":{"a_b":{"headers":{"Authorization":"Bearer {env:BURSAR_KEY}"},"type":"remote","url":"http://g/mcp/a.b"},"own":{}}`,
	} {
		to := runTarget{gateway: "http://g", key: "bk_child", servers: []string{"a.b"}}
		args, env := pointAt(to, []string{command, "exec"}, map[string]string{"OPENCODE_CONFIG_CONTENT": `{"mcp":{"own":{}}}`})
		if all := strings.Join(slices.Concat(args, env), " "); !strings.Contains(all, want) || checkMCPServers([]string{"a.b"}, command) != nil {
			t.Errorf("%s lacks %s:\n%s", command, want, all)
		}
	}
	if checkMCPServers([]string{"exa"}, "python") == nil || checkMCPServers([]string{"${HOME}"}, "claude") == nil {
		t.Error("--mcp takes a program that it cannot configure, or a text that is no id")
	}
}

func TestOnesOwnSecretInTheEnvironmentFiltersNothing(t *testing.T) {
	for value, want := range map[string]string{access.NewSecret([32]byte{1}): "", "key_1": "key_1"} {
		t.Setenv(cli.EnvKey, value)
		if got := keyID(value); got != want {
			t.Errorf("--key is %q, want %q", got, want)
		}
	}
}

func TestTheKeyHelperIsQuotedForEachSystemsShell(t *testing.T) {
	for _, c := range [][3]string{
		{"linux", "/usr/bin/bursar", "/usr/bin/bursar"},
		{"darwin", "/Users/O'Neil $x/bursar", `'/Users/O'\''Neil $x/bursar'`},
		{"windows", `C:\Program Files\R&D\bursar.exe`, `"C:\Program Files\R&D\bursar.exe"`},
	} {
		if got := keyHelper(c[0], c[1]); got != c[2]+" print-token --of-run" {
			t.Errorf("on %s it is %s", c[0], got)
		}
	}
}

func TestOpencodeGetsOnlyTheProvidersOfTheKeysModels(t *testing.T) {
	for list, want := range map[string]string{
		`{"apis":{"claude-opus-5":["chat","messages","responses"]}}`:           "[anthropic]",
		`{"apis":{"gpt-5.5":["chat","responses"],"whisper-1":["chat"]}}`:       "[openai]",
		`{"apis":{"gemini-3.5-flash":["chat","gemini"],"smart":["messages"]}}`: "[anthropic google]",
		`{"apis":{"gpt-5.5":["chat"],"qwen3:8b":["chat","responses"]}}`:        "[bursar]",
		`{"apis":{"{file:notes}":["chat"]}}`:                                   "[]",
		`{"object":"list","data":[]}`:                                          "[anthropic openai google]",
	} {
		gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, list) }))
		to := runTarget{gateway: gateway.URL, key: "bk_child"}
		to.models = opencodeModels(t.Context(), to, io.Discard)
		gateway.Close()
		env := map[string]string{"OPENCODE_CONFIG_CONTENT": `{"enabled_providers":["groq"],"provider":{"google":{}}}`}
		pointOpencodeAt(to, env)
		var got struct {
			Enabled  []string `json:"enabled_providers"`
			Provider map[string]struct{ Options struct{ BaseURL string } }
		}
		if err := json.Unmarshal([]byte(env["OPENCODE_CONFIG_CONTENT"]), &got); err != nil || fmt.Sprint(got.Enabled) != want {
			t.Errorf("%s turns on %v, want %s: %v", list, got.Enabled, want, err)
		}
		for _, id := range got.Enabled {
			if !strings.HasPrefix(got.Provider[id].Options.BaseURL, gateway.URL) {
				t.Errorf("%s: %s is not at the gateway", list, id)
			}
		}
	}
}
