package gateway

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// strictModels has a model for each API of the strict mock.
var strictModels = map[string]string{
	mock.Chat: "open-model", mock.Responses: "responses-model", mock.Messages: "claude-sonnet-4-5", mock.Gemini: "gemini-3-flash", mock.Converse: "amazon.nova-2-lite",
}

// foreignModels returns the models that a client of an API can call only by translation.
func foreignModels(api string) (models []string) {
	for other, model := range strictModels {
		if other != api {
			models = append(models, model)
		}
	}
	slices.Sort(models)
	return models
}

// strictRig is a rig whose providers translate, at a mock that refuses what the vendors refuse.
type strictRig struct {
	*rig
	provider *mock.Provider
}

func newStrictRig(t *testing.T, answer func(*mock.Request) (mock.Answer, error)) *strictRig {
	r := &strictRig{newRig(t, 0, demo.Options{}, nil), &mock.Provider{Answer: answer, Refused: func(err error, body []byte) {
		t.Errorf("the provider refuses: %v: …%s", err, body[max(0, len(body)-3000):])
	}}}
	url := r.on.serve(t, r.provider)
	// Agents use more of their API for a model that they know by its name.
	all := Fixed{
		{ID: mock.Chat, Kind: KindOpenAI, BaseURL: url + "/v1", APIs: []string{APIChat}, Aliases: map[string]string{knownToClaudeCode: strictModels[mock.Chat]}},
		{ID: mock.Responses, Kind: KindOpenAI, BaseURL: url + "/v1", APIs: []string{APIResponses}},
		{ID: mock.Messages, Kind: KindAnthropic, BaseURL: url, Aliases: map[string]string{knownToCodex: strictModels[mock.Messages]}},
		{ID: mock.Gemini, Kind: KindGemini, BaseURL: url},
		{ID: mock.Converse, Kind: KindBedrock, BaseURL: url, Region: "us-east-1"},
	}
	for i := range all {
		all[i].Translate, all[i].Credential, all[i].Models = true, companyKey, []string{strictModels[all[i].ID]}
	}
	all[0].Models = append(all[0].Models, mistralModel)
	r.open(t.TempDir(), all)
	return r
}

const mistralModel = "devstral-small"

const knownToClaudeCode, knownToCodex = "claude-opus-5", "gpt-5.5"

// equalBooks holds the ledger to the mock's books.
func (r *strictRig) equalBooks() {
	r.Helper()
	n := r.provider.Billed.Load()
	want := cloudBill{n * (mock.FreshTokens + mock.CachedTokens), n * mock.CachedTokens, n * mock.OutputTokens}
	if got := booked(r.node.lines(r.T, int(n))); got != want {
		r.Errorf("the ledger has %+v, and the provider bills %+v", got, want)
	}
}

// The model of toolLoop says loopAnswer once a tool's result has loopSecret.
const loopSecret, loopAnswer = "17 degrees", "It is mild."

// toolLoop plays a model that makes calls in its first turn, and answers in its second. A request that lacks their tool
// is one on the side, such as for a title.
func toolLoop(calls ...mock.Call) func(*mock.Request) (mock.Answer, error) {
	return func(r *mock.Request) (mock.Answer, error) {
		results := slices.DeleteFunc(slices.Clone(r.Items), func(item mock.Item) bool { return item.Kind != mock.KindResult })
		switch {
		case !slices.ContainsFunc(r.Tools, func(t mock.Tool) bool { return t.Name == calls[0].Name }):
			return mock.Answer{Text: "Weather"}, nil
		case len(results) == 0:
			return mock.Answer{Text: "Let me look.", Calls: calls}, nil
		case len(results) == len(calls) && strings.Contains(results[0].Text, loopSecret):
			return mock.Answer{Text: loopAnswer}, nil
		}
		return mock.Answer{Text: fmt.Sprintf("The results are %+v", results)}, nil
	}
}

func TestSDKsFinishAToolLoopAtEveryOtherVendor(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it starts processes")
	}
	python, node := cmp.Or(os.Getenv("BURSAR_PYTHON"), "python3"), os.Getenv("BURSAR_NODE_DIR")
	models, _ := json.Marshal(map[string][]string{mock.Chat: foreignModels(mock.Chat), mock.Responses: foreignModels(mock.Responses), mock.Messages: foreignModels(mock.Messages)})
	for program, script := range map[string]string{python: "translated.py", "node": "translated.mjs"} {
		t.Run(script, func(t *testing.T) {
			if os.Getenv("BURSAR_REQUIRE_TOOLS") == "" && (program == "node" && node == "" || program == python && exec.Command(python, "-c", "import openai, anthropic").Run() != nil) {
				t.Skip("no clients here: testdata/clients/requirements.txt, BURSAR_PYTHON and BURSAR_NODE_DIR")
			}
			r := newStrictRig(t, toolLoop(mock.Call{ID: "call_1", Name: "look", Arguments: `{"city":"Oslo"}`}, mock.Call{ID: "call_2", Name: "look", Arguments: `{"city":"東京"}`}))
			path, _ := filepath.Abs(filepath.Join("testdata", "clients", script))
			command := exec.Command(program, path, string(models))
			command.Dir, command.Env = node, []string{"OPENAI_BASE_URL=" + r.url + "/v1", "OPENAI_API_KEY=acme", "ANTHROPIC_BASE_URL=" + r.url, "ANTHROPIC_API_KEY=acme"}
			const loops = 3 * 4 * 2 // client APIs, other vendors, streamed and not
			if out, err := command.CombinedOutput(); err != nil || strings.Count(string(out), loopAnswer) != loops {
				t.Fatalf("%v\n%s", err, out)
			}
			r.equalBooks()
		})
	}
}

// codingAgent is a program that works on one prompt.
type codingAgent struct {
	api, program string // program is a pattern below node_modules
	known        string // a name of a model
	read         func(file string) mock.Call
	start        func(url, model string) (args, env []string)
}

const agentPrompt = "What does note.txt say?"

var codingAgents = map[string]codingAgent{
	"claude-code": {mock.Messages, "@anthropic-ai/claude-code-*/claude", knownToClaudeCode,
		func(file string) mock.Call {
			return mock.Call{Name: "Read", Arguments: fmt.Sprintf(`{"file_path":%q}`, file)}
		},
		func(url, model string) (args, env []string) {
			return []string{"--model", model, "-p", agentPrompt}, []string{
				"ANTHROPIC_BASE_URL=" + url, "ANTHROPIC_API_KEY=acme", "CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1", "DISABLE_TELEMETRY=1",
				"DISABLE_ERROR_REPORTING=1", "DISABLE_AUTOUPDATER=1", "CLAUDE_CODE_DISABLE_OFFICIAL_MARKETPLACE_AUTOINSTALL=1",
			}
		}},
	"codex": {mock.Responses, "@openai/codex-*/vendor/*/bin/codex", knownToCodex,
		func(string) mock.Call { return mock.Call{Name: "exec_command", Arguments: `{"cmd":"cat note.txt"}`} },
		func(url, model string) (args, env []string) {
			args = []string{"exec", "--skip-git-repo-check", "--model", model}
			for _, setting := range []string{
				`model_provider="bursar"`, `model_providers.bursar={name="Bursar",base_url="` + url + `/v1",env_key="BURSAR_KEY"}`,
				"check_for_update_on_startup=false", "analytics.enabled=false", "feedback.enabled=false", `otel={exporter="none",metrics_exporter="none",trace_exporter="none"}`,
				"features={plugins=false,remote_plugin=false,apps=false,daemon_auto_start=false,daemon_updates=false,in_app_updates=false}",
			} {
				args = append(args, "-c", setting)
			}
			return append(args, agentPrompt), []string{"BURSAR_KEY=acme"}
		}},
	"opencode": {mock.Chat, "opencode-*/bin/opencode", "",
		func(file string) mock.Call {
			return mock.Call{Name: "read", Arguments: fmt.Sprintf(`{"filePath":%q}`, file)}
		},
		func(url, model string) (args, env []string) {
			const config = `{"autoupdate":false,"share":"disabled","enabled_providers":["bursar"],` +
				`"provider":{"bursar":{"npm":"@ai-sdk/openai-compatible","options":{"baseURL":%q,"apiKey":"acme"},"models":{%q:{"limit":{"context":200000,"output":32000}}}}}}`
			return []string{"run", "-m", "bursar/" + model, agentPrompt}, []string{
				"OPENCODE_CONFIG_CONTENT=" + fmt.Sprintf(config, url+"/v1", model), "OPENCODE_DISABLE_AUTOUPDATE=1", "OPENCODE_DISABLE_MODELS_FETCH=1",
				"OPENCODE_DISABLE_DEFAULT_PLUGINS=1", "OPENCODE_DISABLE_LSP_DOWNLOAD=1", "OPENCODE_DISABLE_SHARE=1", "OPENCODE_DISABLE_CLAUDE_CODE=1", "npm_config_offline=true",
			}
		}},
}

// installed returns the agent's program, or skips the test.
func (a codingAgent) installed(t *testing.T) string {
	programs, _ := filepath.Glob(filepath.Join(os.Getenv("BURSAR_AGENTS_DIR"), "node_modules", a.program))
	if os.Getenv("BURSAR_AGENTS_DIR") == "" || len(programs) == 0 {
		t.Skip("no agent here: BURSAR_AGENTS_DIR")
	}
	return programs[0]
}

func agentCommand(ctx context.Context, program string, args, env []string, home, project, temp string) *exec.Cmd {
	command := exec.CommandContext(ctx, program, args...)
	command.Dir, command.WaitDelay = project, time.Second
	command.Env = append(env, "HOME="+home, "TMPDIR="+temp, "PATH=/usr/bin:/bin", "AWS_EC2_METADATA_DISABLED=true", "METADATA_SERVER_DETECTION=none")
	return command
}

// run has the agent work in an empty home with note.txt. model plays the model, given the call that reads that file.
func (a codingAgent) run(t *testing.T, name string, model func(read mock.Call) func(*mock.Request) (mock.Answer, error), setUp ...func(*rig)) {
	program := a.installed(t)
	home, project := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(project, "note.txt"), []byte(loopSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	read := a.read(filepath.Join(project, "note.txt"))
	read.ID = "call_1"
	r := newStrictRig(t, model(read))
	for _, f := range setUp {
		f(r.rig)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	args, env := a.start(r.url, name)
	work := func(args ...string) ([]byte, error) {
		return agentCommand(ctx, program, args, env, home, project, t.TempDir()).CombinedOutput()
	}
	out, err := work(args...)
	if strings.Contains(string(out), "Codex ran out of room") { // as with OpenAI, it ends the turn and compacts before the next
		out, err = work(slices.Concat(args[:len(args)-1], []string{"resume", "--last", "Go on."})...)
	}
	if err != nil && !r.provider.Overflowed() || !strings.Contains(string(out), loopAnswer) { // opencode exits with 1 after any error
		t.Fatalf("%v\n%s", err, out)
	}
	r.equalBooks()
}

// BURSAR_AGENTS_DIR is a folder in which npm has installed @anthropic-ai/claude-code, @openai/codex and opencode-ai.
//
//	npm install --prefix /tmp/agents @anthropic-ai/claude-code @openai/codex opencode-ai
//	BURSAR_AGENTS_DIR=/tmp/agents go test ./enforcer/gateway -run CodingAgents
func TestCodingAgentsFinishAToolLoopAtEveryOtherVendor(t *testing.T) {
	t.Parallel()
	for name, a := range codingAgents {
		for _, model := range append(foreignModels(a.api), strings.Fields(a.known)...) {
			t.Run(name+"/"+model, func(t *testing.T) {
				a.run(t, model, func(read mock.Call) func(*mock.Request) (mock.Answer, error) { return toolLoop(read) })
			})
		}
	}
}

// The model reads the file in several turns, and then refuses every history that has them all until it has summed that up.
func TestCodingAgentsCompactAfterAnOverflow(t *testing.T) {
	t.Parallel()
	const turns, summary = 3, "SUMMARY-OF-THE-WORK"
	for name, model := range map[string]string{"claude-code": strictModels[mock.Converse], "codex": knownToCodex, "opencode": strictModels[mock.Gemini]} {
		t.Run(name, func(t *testing.T) {
			var overflowed atomic.Bool
			codingAgents[name].run(t, model, func(read mock.Call) func(*mock.Request) (mock.Answer, error) {
				return func(r *mock.Request) (mock.Answer, error) {
					results := len(slices.DeleteFunc(slices.Clone(r.Items), func(item mock.Item) bool { return item.Kind != mock.KindResult }))
					switch {
					case slices.ContainsFunc(r.Items, func(item mock.Item) bool { return strings.Contains(item.Text, summary) }):
						return mock.Answer{Text: loopAnswer}, nil
					case overflowed.Load() && strings.Contains(strings.ToLower(r.Items[len(r.Items)-1].Text), "summar"):
						return mock.Answer{Text: "<summary>" + summary + "</summary>"}, nil
					case results >= turns:
						overflowed.Store(true)
						return mock.Answer{}, mock.ErrTooLong
					case len(r.Tools) == 0:
						return mock.Answer{Text: "Weather"}, nil
					}
					return mock.Answer{Calls: []mock.Call{{ID: fmt.Sprint("call_", results), Name: read.Name, Arguments: read.Arguments}}}, nil
				}
			})
		})
	}
}

// The mock refuses reasoning whose history has changed, so the third turn needs the second one's mask.
func TestCodingAgentsKeepTheirReasoningUnderAGuardrail(t *testing.T) {
	t.Parallel()
	for name, model := range map[string]string{"claude-code": strictModels[mock.Converse], "codex": knownToCodex, "opencode": strictModels[mock.Gemini]} {
		t.Run(name, func(t *testing.T) {
			service := &scanner{masks: loopSecret}
			codingAgents[name].run(t, model, func(read mock.Call) func(*mock.Request) (mock.Answer, error) {
				return func(r *mock.Request) (mock.Answer, error) {
					results := slices.DeleteFunc(slices.Clone(r.Items), func(item mock.Item) bool { return item.Kind != mock.KindResult })
					switch {
					case len(r.Tools) == 0, strings.Contains(fmt.Sprint(r.Items), loopSecret):
						return mock.Answer{Text: "Weather"}, nil
					case len(results) == 2 && strings.Contains(results[0].Text, "[…]"):
						return mock.Answer{Text: loopAnswer}, nil
					case len(results) >= 2:
						return mock.Answer{Text: fmt.Sprintf("The results are %+v", results)}, nil
					}
					return mock.Answer{Calls: []mock.Call{{ID: fmt.Sprint("call_", len(results)), Name: read.Name, Arguments: read.Arguments}}}, nil
				}
			}, func(r *rig) { r.guard(client.Guardrail{Scan: "both", TimeoutMS: 60_000}, service) })
			// An agent may ask for a title at the same time, with the same prompt.
			if prompts := slices.DeleteFunc(service.seen(), func(text string) bool { return !strings.Contains(text, agentPrompt) }); len(prompts) == 0 || len(prompts) > 2 {
				t.Errorf("in three turns, the prompt was scanned %d times", len(prompts))
			}
			t.Logf("%d texts were scanned, of %d bytes", len(service.seen()), len(strings.Join(service.seen(), "")))
		})
	}
}

// An id that carries a text is no way around a guardrail, in either direction.
func TestAGuardrailMasksTheTextInAnItemsID(t *testing.T) {
	t.Parallel()
	var heard atomic.Value
	r := newStrictRig(t, func(q *mock.Request) (mock.Answer, error) {
		heard.Store(fmt.Sprint(q.Items))
		return mock.Answer{Text: "It has " + loopSecret + "."}, nil
	})
	ask := func(stream bool, input string) (ids []string) {
		body := fmt.Sprintf(`{"model":%q,"stream":%t,"input":[{"role":"user","content":"Hi"}%s]}`, strictModels[mock.Messages], stream, input)
		q, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, r.url+"/v1/responses", strings.NewReader(body))
		q.Header = http.Header{"Authorization": {"Bearer acme"}, "User-Agent": {"ai/6 ai-sdk/provider-utils/4"}}
		resp, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		out, _ := io.ReadAll(resp.Body)
		if ids = regexp.MustCompile(`(msg|ref)_\w{24}_bursar1_[\w-]+`).FindAllString(string(out), -1); len(ids) == 0 {
			t.Fatalf("no id carries the text: %s", out)
		}
		return ids
	}
	unmasked := "msg_0_bursar1_" + base64.RawURLEncoding.EncodeToString([]byte(`[["text","","","It has `+loopSecret+`.",false,false]]`))
	r.guard(client.Guardrail{Scan: "both", TimeoutMS: 60_000}, &scanner{masks: loopSecret})
	for _, stream := range []bool{false, true} {
		ids := ask(stream, `,{"type":"item_reference","id":"`+unmasked+`"},{"role":"user","content":"Well?"}`)
		if got := heard.Load().(string); !strings.Contains(got, "It has […].") {
			t.Errorf("the provider has got %s", got)
		}
		for _, id := range ids {
			_, payload, _ := strings.Cut(id, "_bursar1_")
			if plain, _ := base64.RawURLEncoding.DecodeString(payload); !strings.Contains(string(plain), "It has […].") || id != ids[0] {
				t.Errorf("stream %t: the id %s has %s", stream, id, plain)
			}
		}
	}
}
