package gateway

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// matrixColumns has each provider API's model, and one that a real validator judges.
var matrixColumns = []struct{ title, api, model string }{
	{"Chat Completions", mock.Chat, strictModels[mock.Chat]}, {"Mistral", mock.Chat, mistralModel}, {"Responses", mock.Responses, strictModels[mock.Responses]},
	{"Messages", mock.Messages, strictModels[mock.Messages]}, {"Gemini", mock.Gemini, strictModels[mock.Gemini]}, {"Converse", mock.Converse, strictModels[mock.Converse]},
}

// frameworks has the clients of the scripts in testdata/matrix, each with the API that it speaks.
var frameworks = []struct{ title, name, api string }{
	{"Vercel AI SDK, `openai()`", "vercel-openai", mock.Responses},
	{"Vercel AI SDK, `openai.chat()`", "vercel-chat", mock.Chat},
	{"Vercel AI SDK, `anthropic()`", "vercel-anthropic", mock.Messages},
	{"LangChain, `openai:`", "langchain-openai", mock.Chat},
	{"LangChain, `anthropic:`", "langchain-anthropic", mock.Messages},
	{"Pydantic AI, `openai:`", "pydantic-openai", mock.Responses},
	{"Pydantic AI, `anthropic:`", "pydantic-anthropic", mock.Messages},
	{"OpenAI Agents SDK", "agents-sdk", mock.Responses},
}

const reportJSON = `{"summary":"` + loopAnswer + `","degrees":17}`

// finalAnswer gives loopAnswer in the form that a request asks for: by a tool for the output, as JSON, or as text.
func finalAnswer(r *mock.Request) mock.Answer {
	for _, t := range r.Tools {
		isUnused := !slices.ContainsFunc(r.Items, func(item mock.Item) bool { return item.Name == t.Name })
		if mock.Dig(t.Schema, "properties.degrees") != nil && isUnused {
			return mock.Answer{Calls: []mock.Call{{ID: "call_report", Name: t.Name, Arguments: reportJSON}}}
		}
	}
	if r.WantsJSON() {
		return mock.Answer{Text: reportJSON}
	}
	return mock.Answer{Text: loopAnswer}
}

// mistralRequests collects what Mistral's model is asked.
type mistralRequests struct {
	sync.Mutex
	lines []byte
}

func (m *mistralRequests) of(model func(*mock.Request) (mock.Answer, error)) func(*mock.Request) (mock.Answer, error) {
	return func(r *mock.Request) (mock.Answer, error) {
		if body := r.JSON(); strings.Contains(body, `"model":"`+mistralModel+`"`) {
			m.Lock()
			m.lines = append(m.lines, body+"\n"...)
			m.Unlock()
		}
		return model(r)
	}
}

// testdata/matrix/run installs the clients, and runs this test without a network.
func TestClientMatrix(t *testing.T) {
	t.Parallel()
	tools := os.Getenv("BURSAR_MATRIX_DIR")
	if tools == "" {
		t.Skip("run testdata/matrix/run")
	}
	scripts, _ := filepath.Abs(filepath.Join("testdata", "matrix"))
	python := filepath.Join(tools, "py", "bin", "python")
	var mistral mistralRequests
	table := "| client |"
	for _, column := range matrixColumns {
		table += " " + column.title + " |"
	}
	table += "\n|" + strings.Repeat("---|", 1+len(matrixColumns)) + "\n"
	addRow := func(title, api string, works func(model string) bool) {
		table += "| " + title + " |"
		for _, column := range matrixColumns {
			switch {
			case column.api == api:
				table += " native |"
			case works(column.model):
				table += " yes |"
			default:
				table += " **no** |"
			}
		}
		table += "\n"
	}
	for _, f := range frameworks {
		t.Run(f.title, func(t *testing.T) {
			args := []string{python, filepath.Join(scripts, "frameworks.py"), f.name}
			if strings.HasPrefix(f.name, "vercel") {
				args = []string{"node", filepath.Join(scripts, "vercel.mjs"), f.name}
			}
			for _, column := range matrixColumns {
				if column.api != f.api {
					args = append(args, column.model)
				}
			}
			out := runFramework(t, &mistral, filepath.Join(tools, "node"), args)
			addRow(f.title, f.api, func(model string) bool {
				const runs = 4 // structured and not, streamed and not
				answered := slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool {
					return !strings.HasPrefix(line, model+" ") || !strings.HasSuffix(line, " "+loopAnswer)
				})
				if len(answered) != runs {
					t.Errorf("%d of %d runs at %s have the answer", len(answered), runs, model)
				}
				return len(answered) == runs
			})
			if t.Failed() {
				t.Log(out)
			}
		})
	}
	for _, d := range delegations {
		t.Run(d.title, func(t *testing.T) {
			addRow(d.title, codingAgents[d.agent].api, func(model string) (works bool) {
				t.Run(model, func(t *testing.T) { d.run(t, model, &mistral); works = !t.Failed() })
				return works
			})
		})
	}
	validate := exec.Command(python, filepath.Join(scripts, "mistral.py"))
	validate.Stdin, validate.Env = bytes.NewReader(mistral.lines), []string{"HF_HUB_OFFLINE=1"}
	if out, err := validate.CombinedOutput(); err != nil {
		t.Errorf("mistral-common: %v\n%s", err, out)
	}
	fmt.Printf("%s\nmistral-common has judged %d requests.\n", table, bytes.Count(mistral.lines, []byte("\n")))
}

func runFramework(t *testing.T, mistral *mistralRequests, dir string, args []string) string {
	loop := toolLoop(mock.Call{ID: "call_1", Name: "look", Arguments: `{"city":"Oslo"}`}, mock.Call{ID: "call_2", Name: "look", Arguments: `{"city":"東京"}`})
	r := newStrictRig(t, mistral.of(func(r *mock.Request) (mock.Answer, error) {
		a, err := loop(r)
		if a.Text == loopAnswer {
			a = finalAnswer(r)
		}
		return a, err
	}))
	command := exec.Command(args[0], args[1:]...)
	command.Dir, command.Env = dir, []string{
		"OPENAI_BASE_URL=" + r.url + "/v1", "OPENAI_API_KEY=acme", "ANTHROPIC_BASE_URL=" + r.url, "ANTHROPIC_API_KEY=acme",
		"HOME=" + t.TempDir(), "OPENAI_AGENTS_DISABLE_TRACING=1", "LANGSMITH_TRACING=false", "DO_NOT_TRACK=1",
	}
	out, err := command.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	r.equalBooks()
	return string(out)
}

// delegation is how a coding agent has a subagent read the file, and is asked for structured output.
type delegation struct {
	title, agent string
	spawn, wait  string // the ends of the tools' names
	task         string // the arguments of spawn
	flags        func(t *testing.T) []string
}

const (
	subtask, finding = "SUBTASK: read note.txt", "FOUND: it is warm"
	reportSchema     = `{"type":"object","properties":{"summary":{"type":"string"},"degrees":{"type":"integer"}},"required":["summary","degrees"],"additionalProperties":false}`
)

var delegations = []delegation{
	{title: "Claude Code", agent: "claude-code", spawn: "Agent", task: `{"description":"Read the note","prompt":"` + subtask + `","subagent_type":"general-purpose","run_in_background":false}`,
		flags: func(*testing.T) []string { return []string{"--json-schema", reportSchema} }},
	{title: "Codex", agent: "codex", spawn: "spawn_agent", wait: "wait_agent", task: `{"message":"` + subtask + `"}`, flags: codexSchema},
	{title: "Codex with `multi_agent_v2`", agent: "codex", spawn: "spawn_agent", wait: "wait_agent", task: `{"task_name":"note","message":"` + subtask + `","fork_turns":"none"}`,
		flags: func(t *testing.T) []string { return append(codexSchema(t), "--enable", "multi_agent_v2") }},
	{title: "opencode", agent: "opencode", spawn: "task", task: `{"description":"Read the note","prompt":"` + subtask + `","subagent_type":"general"}`,
		flags: func(*testing.T) []string { return nil }}, // it has none for structured output
}

func codexSchema(t *testing.T) []string {
	file := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(file, []byte(reportSchema), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--output-schema", file}
}

// agentID finds the id by which Codex waits for a subagent, unless it has multi_agent_v2.
var agentID = regexp.MustCompile(`agent_id\W+([\da-f-]{36})`)

func (d delegation) run(t *testing.T, model string, mistral *mistralRequests) {
	a := codingAgents[d.agent]
	start := a.start
	a.start = func(url, model string) (args, env []string) {
		args, env = start(url, model)
		return append(args, d.flags(t)...), env
	}
	a.run(t, model, func(read mock.Call) func(*mock.Request) (mock.Answer, error) {
		return mistral.of(func(r *mock.Request) (mock.Answer, error) { return d.answer(r, read), nil })
	})
}

// answer plays the model of both the agent and its subagent.
func (d delegation) answer(r *mock.Request, read mock.Call) mock.Answer {
	heard := func(said string) bool {
		return slices.ContainsFunc(r.Items, func(item mock.Item) bool { return item.Role == "user" && strings.Contains(item.Text, said) })
	}
	tool := func(end string) string {
		i := slices.IndexFunc(r.Tools, func(t mock.Tool) bool { return t.Name == end || strings.HasSuffix(t.Name, "__"+end) })
		if i < 0 {
			return ""
		}
		return r.Tools[i].Name
	}
	calls := len(slices.DeleteFunc(slices.Clone(r.Items), func(item mock.Item) bool { return item.Kind != mock.KindCall }))
	call := func(name, arguments string) mock.Answer {
		return mock.Answer{Calls: []mock.Call{{ID: fmt.Sprint("call_", calls), Name: name, Arguments: arguments}}}
	}
	switch {
	case len(r.Tools) == 0:
		return mock.Answer{Text: "Weather"}
	case heard(finding):
		return finalAnswer(r)
	case heard(loopSecret):
		return mock.Answer{Text: finding}
	case calls == 0 && heard(subtask):
		return call(read.Name, read.Arguments)
	case calls == 0 && tool(d.spawn) != "":
		return call(tool(d.spawn), d.task)
	case calls < 5 && tool(d.wait) != "":
		if id := agentID.FindStringSubmatch(fmt.Sprint(r.Items)); id != nil {
			return call(tool(d.wait), `{"targets":["`+id[1]+`"]}`)
		}
		return call(tool(d.wait), "{}")
	}
	last := r.Items[len(r.Items)-1].Text
	return mock.Answer{Text: fmt.Sprintf("Stuck after %d calls, with the tool %q: %.600s", calls, cmp.Or(tool(d.spawn), "none"), last)}
}
