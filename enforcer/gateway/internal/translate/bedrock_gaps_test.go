package translate

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestBedrockGetsNothingThatItLacks(t *testing.T) {
	const (
		search    = `{"tools":[{"type":"web_search_preview"},{"type":"function"},{"type":"web_search"}]}`
		demanded  = `{"tools":[{"type":"web_search"}],"tool_choice":{"type":"web_search"}}`
		encrypted = `{"input":[{"type":"agent_message","content":[{"text":"a"},{"encrypted_content":"b"}]}]}`
	)
	ireland := BedrockTarget{Region: "eu-west-1", IsGPT: true}
	for _, c := range []struct {
		at                  BedrockTarget
		body, want, dropped string
	}{
		{ireland, search, `{"tools":[{"type":"function"}]}`, "tools.web_search"},
		{BedrockTarget{Region: "us-east-2"}, search, search, ""},
		{BedrockTarget{Region: "eu-west-1", IsMantle: true}, search, search, ""},
		{BedrockTarget{}, search, search, ""},
		{ireland, demanded, demanded, ""},
		{ireland, encrypted, encrypted, ""},
		{BedrockTarget{}, encrypted,
			`{"input":[{"type":"message","role":"user","content":[{"type":"input_text","text":"a"},{"type":"input_text","text":"b"}]}]}`, "input.agent_message"},
		{ireland, `{"input":[{"type":"context_compaction"},{"type":"context_compaction","encrypted_content":"c"},{"type":"agent_message"}]}`,
			`{"input":[{"type":"compaction","encrypted_content":"c"}]}`, "input.agent_message input.context_compaction"},
		{ireland, `{"input":[{"type":"local_shell_call","call_id":"c","action":{"command":["ls"]}}]}`,
			`{"input":[{"type":"function_call","call_id":"c","name":"local_shell","arguments":"{\"command\":[\"ls\"]}"}]}`, "input.local_shell_call"},
	} {
		got, dropped := ForBedrock([]byte(c.body), c.at)
		if string(got) != c.want || strings.Join(dropped, " ") != c.dropped {
			t.Errorf("%+v: got %s without %q", c, got, dropped)
		}
	}
}

func FuzzARequestForBedrockStaysJSON(f *testing.F) {
	f.Add(`{"tools":[{"type":"web_search"}],"input":[{"type":"agent_message","content":[{"text":"a"}]},{"type":"local_shell_call"}]}`)
	f.Fuzz(func(t *testing.T, body string) {
		if got, _ := ForBedrock([]byte(body), BedrockTarget{Region: "eu-west-1"}); json.Valid([]byte(body)) && !json.Valid(got) {
			t.Errorf("%s becomes %s", body, got)
		}
	})
}
