package translate

import (
	"encoding/json"
	"strings"
	"testing"
)

var reasoningRemovals = []struct {
	api                 API
	body, want, dropped string
}{
	{Responses, `{"input":[{"type":"compaction","encrypted_content":"c"},{"id":"m","role":"assistant"}]}`, ``, ``},
	{
		Responses,
		`{"input":[{"type":"reasoning","id":"r"},{"id":"m","role":"assistant"},{"type":"function_call","id":"f","call_id":"c"},` +
			`{"type":"compaction","id":"k"},{"type":"item_reference","id":"i"},{"type":"reasoning"}], "n": 1.0}`,
		`{"input":[{"role":"assistant"},{"type":"function_call","call_id":"c"},{"type":"compaction","id":"k"},{"type":"item_reference","id":"i"}], "n": 1.0}`,
		"input.reasoning",
	},
	{
		Messages,
		`{"thinking":{"type":"enabled"},"messages":[{"content":[{"type":"thinking"}]},{"content":[{"type":"redacted_thinking"},{"type":"compaction"}]}]}`,
		`{"thinking":{"type":"enabled"},"messages":[{"content":[{"type":"compaction"}]}]}`,
		"messages.reasoning",
	},
	{
		Messages,
		`{"thinking":{"type":"enabled"},"context_management":{"edits":[{"type":"clear_thinking_20251015"}]},` +
			`"messages":[{"content":[{"type":"thinking"},{"type":"tool_use"}]},{"role":"user","content":[{"type":"tool_result"}]}]}`,
		`{"thinking":{"type":"disabled"},"context_management":{"edits":[]},` +
			`"messages":[{"content":[{"type":"tool_use"}]},{"role":"user","content":[{"type":"tool_result"}]}]}`,
		"messages.reasoning thinking",
	},
	{
		Converse,
		`{"additionalModelRequestFields":{"thinking":{"type":"enabled"}},` +
			`"messages":[{"content":[{"reasoningContent":{}},{"toolUse":{}}]},{"role":"user","content":[{"toolResult":{}}]}]}`,
		`{"additionalModelRequestFields":{"thinking":{"type":"disabled"}},` +
			`"messages":[{"content":[{"toolUse":{}}]},{"role":"user","content":[{"toolResult":{}}]}]}`,
		"messages.reasoning thinking",
	},
	{
		Gemini,
		`{"input":[{"type":"thought","signature":"s"},{"type":"user_input"},{"type":"thought","signature":"s"},{"type":"function_call"}]}`,
		`{"input":[{"type":"user_input"},{"type":"thought","signature":"` + unsigned + `"},{"type":"function_call"}]}`,
		"input.reasoning",
	},
	{
		Chat,
		`{"messages":[{"tool_calls":[{"extra_content":{"google":{"thought_signature":"s"}}}]}]}`,
		`{"messages":[{"tool_calls":[{"extra_content":{"google":{"thought_signature":"` + unsigned + `"}}}]}]}`,
		"messages.reasoning",
	},
	{Gemini, `{"contents":[{"parts":[{"thoughtSignature":"s"}]}]}`, `{"contents":[{"parts":[{"thoughtSignature":"` + unsigned + `"}]}]}`, "contents.reasoning"},
}

func TestOnlyReasoningIsRemoved(t *testing.T) {
	for _, c := range reasoningRemovals {
		if got, dropped := WithoutReasoning(c.api, []byte(c.body)); string(got) != c.want || strings.Join(dropped, " ") != c.dropped {
			t.Errorf("%s\nbecomes %s without %v", c.body, got, dropped)
		}
	}
}

func FuzzWithoutReasoning(f *testing.F) {
	for _, c := range reasoningRemovals {
		f.Add([]byte(c.body))
	}
	f.Add([]byte(`{"diagnostics":{},"messages":[{"output_config":{}},{"clear_at":1,"content":[{"cache_control":{"scope":1}}]}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if !json.Valid(body) {
			return
		}
		ConversationOf(body)
		if plain, _ := WithoutBetaFields(body, nil); !json.Valid(plain) {
			t.Errorf("without betas: %s", plain)
		}
		for _, api := range []API{Responses, Messages, Gemini, Converse, Chat} {
			if plain, _ := WithoutReasoning(api, body); plain != nil && !json.Valid(plain) {
				t.Errorf("%s: %s", api, plain)
			}
		}
	})
}

func TestAConversationIsNamedByItsFirstUserMessage(t *testing.T) {
	first := ConversationOf([]byte(`{"input":"Hé"}`))
	for body, same := range map[string]bool{
		`{"messages":[{"role":"system","content":"Now"},{"role":"user","content":"H\u00e9"},{"role":"user","content":"More"}]}`: true,
		`{"messages":[{"role":"user","content":[{"type":"text","text":"Hé","cache_control":{"ttl":"1h"}}]}]}`:                   true,
		`{"contents":[{"parts":[{"text":"Hé"}]}]}`: true,
		`{"input":"Ho"}`:                        false,
		`{"input":"Hé","prompt_cache_key":"k"}`: false,
	} {
		if got := ConversationOf([]byte(body)); got == "" || (got == first) != same {
			t.Errorf("%s is named %x, and the first turn %x", body, got, first)
		}
	}
}
