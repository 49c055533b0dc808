package translate

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// named returns the target for a model of that name.
func named(api API, model string, features ...string) Target {
	return with(target(api, features...), func(t *Target) { t.Model, t.Family = model, model })
}

func set(to Target, name, value string) Target {
	return with(to, func(t *Target) { t.Quirks = quirks{name: value} })
}

const (
	forcedLook = `"tools":[{"name":"look","input_schema":{"type":"object"}}],"tool_choice":{"type":"tool","name":"look"}`
	closedCity = `{"type":"object","properties":{"city":{"type":"string"}},"required":["city"],"additionalProperties":false}`
	nullable   = `{"anyOf":[{"type":"string"},{"type":"null"}]}`
	linked     = `"messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"https://example.com/a.png"}}]}]`
)

var withReminder = strings.Replace(loop(`,"content":"3 kg"`, "c"), `"3 kg"}`, `"3 kg"},{"type":"text","text":"Use pounds."}`, 1)

func chatSchema(schema string) string {
	return `"response_format":{"type":"json_schema","json_schema":{"name":"n","strict":true,"schema":` + schema + `}}`
}

func strictTools(n int, schema string) string {
	var tools []string
	for i := range n {
		tools = append(tools, `{"type":"function","function":{"name":"t`+string(rune('a'+i))+`","strict":true,"parameters":`+schema+`}}`)
	}
	return `"tools":[` + strings.Join(tools, ",") + `]`
}

var quirkCases = []requestCase{
	{name: "Kimi gets its own form of id, however long", from: Messages, to: named(Chat, "kimi-k2"), fields: strings.ReplaceAll(loop("", "a", "b"), "look", id41),
		has: []string{`"tool_call_id":"functions.` + id41 + `:0"`, `"tool_call_id":"functions.` + id41 + `:1"`}},
	{name: "Mistral gets a turn after a result", from: Messages, to: named(Chat, "devstral"), fields: withReminder,
		has: []string{`"content":"3 kg"},{"role":"assistant","content":"Noted."},{"role":"user","content":"Use pounds."}`}},
	{name: "and before the result's image", from: Messages, to: named(Chat, "devstral"), fields: loop(pngResult, "c"), has: []string{`"Noted."},{"role":"user","content":[`}},
	{name: "Llama gets a turn after a result", from: Messages, to: named(Converse, "meta.llama4"), fields: withReminder,
		has: []string{`{"role":"assistant","content":[{"text":"Noted."}]},{"role":"user","content":[{"text":"Use pounds."}]}`}},
	{name: "other models get none", from: Messages, to: target(Chat), fields: withReminder, has: []string{"!Noted"}},
	{name: "DeepSeek's thinking is switched off", from: Responses, to: named(Chat, "deepseek-v4"), fields: `"reasoning":{"effort":"none"}`, has: []string{`"thinking":{"type":"disabled"}`, "!effort"}},
	{name: "also for a forced tool", from: Messages, to: named(Chat, "deepseek-v4"), fields: forcedLook + `,"thinking":{"type":"adaptive"}`,
		has: []string{`"thinking":{"type":"disabled"}`, `"tool_choice":{"type":"function"`}, dropped: "thinking"},
	{name: "a model that cannot stop thinking is asked for the tool", from: Messages, to: named(Chat, "kimi-k3", quirkAlwaysThinks), fields: forcedLook,
		has: []string{"calling the tool look", "!tool_choice", "!disabled"}, dropped: "tool_choice"},
	{name: "DeepSeek's own server gets JSON mode for a schema", from: Responses, to: with(named(Chat, "deepseek-v4"), func(t *Target) { t.Host = "api.deepseek.com" }),
		fields: `"text":{"format":{"type":"json_schema","schema":` + closedCity + `}}`, has: []string{`"response_format":{"type":"json_object"}`, `\"city\"`}, dropped: "text.format"},
	{name: "Grok gets no stop sequence", from: Messages, to: named(Chat, "grok-4"), fields: `"stop_sequences":["x"]`, has: []string{`!"stop"`}},
	{name: "Llama is asked for the tool", from: Messages, to: named(Converse, "meta.llama4"), fields: forcedLook + `,"stop_sequences":["x"]`, has: []string{"calling the tool look"}, dropped: "tool_choice"},
	{name: "Gemini 2 is asked for JSON beside tools", from: Chat, to: named(Gemini, "gemini-2.5-flash"), fields: chatTool + "," + chatSchema(closedCity), has: []string{"JSON Schema"}, dropped: "response_format"},
	{name: "Gemini 3 enforces it", from: Chat, to: target(Gemini), fields: chatTool + "," + chatSchema(closedCity), has: []string{`"responseJsonSchema"`, "!JSON Schema"}},
	{name: "a model without structured output is asked", from: Chat, to: named(Messages, "us.anthropic.claude-opus-5-5", "-"+quirkSchemas),
		fields: strictTools(1, closedCity) + "," + chatSchema(closedCity), has: []string{"JSON Schema"}, dropped: "response_format tools.strict"},
	{name: "Claude enforces sixteen unions", from: Chat, to: target(Messages), dropped: "tools.strict", has: []string{`"te","strict":true`, `"tf","input_schema"`},
		fields: strictTools(6, `{"type":"object","properties":{"a":`+nullable+`,"b":`+nullable+`,"c":`+nullable+`},"required":["a","b","c"]}`)},
	{name: "and twenty-four optional parameters", from: Chat, to: target(Messages), dropped: "tools.strict", has: []string{`"tl","strict":true`, `"tm","input_schema"`},
		fields: strictTools(13, `{"type":"object","properties":{"a":{},"b":{}}}`)},
	{name: "Claude on a cloud fetches no image", from: Chat, to: with(target(Messages), func(t *Target) { t.Vertex = true }), fields: linked, refused: "messages"},
	{name: "Claude at Anthropic does", from: Chat, to: target(Messages), fields: linked, has: []string{`"type":"url"`}},
	{name: "a text before a call is commentary", from: Chat, to: named(Responses, "gpt-5.5"), has: []string{`"content":"Wait.","phase":"commentary"`},
		fields: strings.Replace(chatLoop("{}", "c"), `"assistant",`, `"assistant","content":"Wait.",`, 1)},
	{name: "a second generation embedding on Vertex", from: Embeddings, to: Target{API: Gemini, Vertex: true, Family: "gemini-embedding-2"}, fields: `"input":"a","dimensions":8`,
		has: []string{`{"content":{"parts":[{"text":"a"}]},"embedContentConfig":{"autoTruncate":false,"outputDimensionality":8}}`}},
	{name: "101 texts for Gemini", from: Embeddings, to: Target{API: Gemini}, fields: `"input":[` + repeated(`"a"`, 101) + `]`, refused: "input"},

	// An operator's settings.
	{name: "an unknown server gets a quirk", from: Messages, to: set(target(Chat), quirkUserAfterTool, "false"), fields: withReminder, has: []string{"Noted."}},
	{name: "a setting wins over the table", from: Responses, to: set(named(Chat, "glm-5"), quirkReasoningControl, "effort"), fields: `"reasoning":{"effort":"none"}`,
		has: []string{"!thinking"}, dropped: "reasoning.effort"},
	{name: "and over the price book", from: Messages, to: set(target(Chat), quirkReasoning, "false"), fields: `"output_config":{"effort":"low"}`, has: []string{"!effort"}, dropped: "output_config.effort"},
	{name: "summaries can be turned off", from: Messages, to: set(named(Responses, "unverified"), quirkSummaries, "false"), fields: `"thinking":{"type":"adaptive"}`, has: []string{"!summary"}},
}

func TestEveryKnownQuirkHasASourceAndIsInTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../../../docs/reference/quirks.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range knownQuirks {
		if row.source == "" || len(row.apis) == 0 {
			t.Errorf("%+v lacks a source or an API", row)
		}
		for name, value := range row.quirks {
			if err := CheckQuirk(name, value); err != nil && !slices.Contains([]string{quirkIssuer, quirkCacheMarks, quirkHourCache, quirkStrictTools, quirkSchemaProperties}, name) {
				t.Error(err)
			}
		}
	}
	for name := range quirkValues {
		if !strings.Contains(string(manual), "`"+name+"`") {
			t.Errorf("the manual lacks the quirk %s", name)
		}
	}
}

func TestNoCodecTestsAModelsName(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "quirks") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if field, ok := n.(*ast.SelectorExpr); ok && (field.Sel.Name == "Family" || field.Sel.Name == "Host") {
				t.Errorf("%s reads %s; add a row to knownQuirks", name, field.Sel.Name)
			}
		}
	}
}

func TestBadQuirksAreNamed(t *testing.T) {
	for setting, want := range map[string]string{
		"call_id=any": "Give one of cache_points, call_ids,", "call_ids=short": "any, nine_characters, function_index", "supports_root_unions=no": "true, false",
		"max_stop_sequences=-1": "whole number", "overflow_message= ": "1 to 200 bytes", "family=acme": "such as kimi-k2", "reasoning_issuer=claude": "is not a quirk",
	} {
		name, value, _ := strings.Cut(setting, "=")
		if err := CheckQuirk(name, value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

func TestAnOperatorTeachesAServersWords(t *testing.T) {
	c := newConversation(Messages)
	call, _ := mustRequest(t, Messages, c.body(false), set(target(Chat), quirkOverflow, "Zu lang"))
	_, _, out := call.Reply("id", 1, 0).Whole(500, []byte(`{"error":"Die Eingabe ist zu lang."}`))
	wantParts(t, string(out), "prompt is too long")
	events := sse(`{"choices":[{"delta":{"content":"Well"},"finish_reason":"Done"}]}`)
	wantParts(t, c.stream(t, set(target(Chat), quirkNormalEnding, "done"), events, 50), `"stop_reason":"end_turn"`)
}

func TestReasoningReturnsInTheShapeInWhichItCame(t *testing.T) {
	for _, tc := range []struct {
		to         Target
		came, want string
	}{
		{named(Chat, "magistral"), `"content":[{"type":"thinking","thinking":[{"type":"text","text":"Hm"}]}]`, `"content":[{"type":"thinking","thinking":[{"type":"text","text":"Hm"}]}],"tool_calls"`},
		{target(Chat), `"reasoning":"Hm"`, `"reasoning":"Hm","tool_calls"`},
		{set(target(Chat), quirkReasoningHistory, "omitted"), `"reasoning_content":"Hm"`, `!Hm`},
	} {
		for _, c := range []*conversation{newConversation(Messages, "look"), newConversation(Messages, "look").think(), newConversation(Responses, "look")} {
			call, _ := mustRequest(t, c.api, c.body(false), tc.to)
			_, _, out := call.Reply("id", 1, 0).Whole(200, []byte(`{"choices":[{"message":{`+tc.came+`,"tool_calls":[{"id":"c","function":{"name":"look"}}]}}]}`))
			c.follow(decode(t, string(out)), "sunny")
			_, request := mustRequest(t, c.api, c.body(false), tc.to)
			wantParts(t, request, tc.want)
		}
	}
}

// The mock refuses what each family refuses, and a turn's request stays a prefix of the next.
func TestEveryFamilyFinishesAToolLoopWithReminders(t *testing.T) {
	for _, to := range []Target{named(Chat, "devstral"), named(Chat, "kimi-k2"), named(Chat, "deepseek-v4"), named(Converse, "meta.llama4"), named(Converse, "mistral.mistral-large")} {
		for _, from := range []API{Responses, Messages} {
			c, before := newConversation(from, "look"), ""
			for range 3 {
				request, response := c.ask(t, to, mock.Answer{Calls: []mock.Call{{ID: "functions.look:0", Name: "look", Arguments: "{}"}, {ID: "call_1", Name: "look", Arguments: "{}"}}})
				if !strings.HasPrefix(prompt(request), before) {
					t.Errorf("%s, this turn:\n%s\nthe turn before:\n%s", to.Model, prompt(request), before)
				}
				c.follow(response, "sunny")
				c.history, before = append(c.history, object{"role": "user", "content": "Be brief."}), prompt(request)
			}
		}
	}
}

func TestAShortenedEmbeddingHasTheLengthOne(t *testing.T) {
	call, _ := mustRequest(t, Embeddings, `{"input":"a","dimensions":2}`, Target{API: Gemini})
	_, _, out := call.Reply("id", 1, 3).Whole(200, []byte(`{"embedding":{"values":[0.3,-0.4]}}`))
	wantParts(t, string(out), `"embedding":[0.6,-0.8]`)
}

func TestABatchHasTheVectorsOfOneModel(t *testing.T) {
	var b Batch
	for i, model := range []string{"a", "a", "b"} {
		if err := b.Add([]byte(`{"model":"` + model + `","data":[{"index":0,"embedding":[1]}]}`)); (err != nil) != (model == "b") {
			t.Errorf("part %d: %v", i, err)
		}
	}
}
