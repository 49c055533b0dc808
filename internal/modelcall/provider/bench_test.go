package provider

import (
	"fmt"
	"strings"
	"testing"
)

const benchText = "The quick brown fox jumps over the lazy dog, and then runs `go test` again. "

func BenchmarkReadAgentRequest(b *testing.B) {
	turn := `{"role":"user","content":[{"type":"text","text":"` + strings.Repeat(benchText, 25) + `"}]},`
	tool := `{"name":"edit","description":"` + strings.Repeat(benchText, 10) + `","input_schema":{"type":"object","properties":{"path":{"type":"string"}}}},`
	body := []byte(`{"model":"m","max_tokens":9,"tools":[` + strings.Repeat(tool, 20) + `{"name":"x"}],"messages":[` + strings.Repeat(turn, 200) + `{"role":"user","content":"Go on."}]}`)
	b.SetBytes(int64(len(body)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Read(Find("/v1/messages"), body); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkReadSourceCode reads what the gateway does of a coding agent's request, whose files are full of escapes.
func BenchmarkReadSourceCode(b *testing.B) {
	var messages []string
	for n := range 120 {
		var file strings.Builder
		for file.Len() < 2800 {
			fmt.Fprintf(&file, "\tif err := save(row, %d); err != nil {\n\t\treturn errors.New(\"the row was not saved\")\n\t}\n", n*file.Len())
		}
		messages = append(messages, fmt.Sprintf(`{"role":"assistant","tool_calls":[{"id":"call_%d","type":"function","function":{"name":"read","arguments":"{}"}}]},`+
			`{"role":"tool","tool_call_id":"call_%[1]d","content":%q}`, n, file.String()))
	}
	body := []byte(`{"model":"m","max_tokens":9,"messages":[` + strings.Join(messages, ",") + `]}`)
	b.SetBytes(int64(len(body)))
	b.ReportAllocs()
	for b.Loop() {
		r, err := Read(Find("/v1/chat/completions"), body)
		if err == nil {
			_, err = r.References()
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkReadAnswer(b *testing.B) {
	body := []byte(`{"id":"c1","object":"chat.completion","model":"m-1","choices":[{"index":0,"message":{"role":"assistant","content":"` + strings.Repeat(benchText, 30) +
		`"},"finish_reason":"stop"}],"usage":{"prompt_tokens":900,"completion_tokens":500,"total_tokens":1400,"prompt_tokens_details":{"cached_tokens":800,"audio_tokens":0},` +
		`"completion_tokens_details":{"reasoning_tokens":64,"audio_tokens":0,"accepted_prediction_tokens":0,"rejected_prediction_tokens":0}},"service_tier":"default"}`)
	r := &Request{Endpoint: Find("/v1/chat/completions"), Choices: 1}
	b.ReportAllocs()
	for b.Loop() {
		ReadAnswer(r, body)
	}
}

var textEvents = map[string]string{
	"chat/completions": `data: {"id":"c1","object":"chat.completion.chunk","created":1,"model":"m-1","service_tier":"default","choices":[{"index":0,"delta":{"content":" word"},"finish_reason":null}]}`,
	"responses":        "event: response.output_text.delta\n" + `data: {"type":"response.output_text.delta","item_id":"msg_1","output_index":0,"content_index":0,"delta":" word","sequence_number":7}`,
	"messages":         "event: content_block_delta\n" + `data: {"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":" word"}}`,
}

func BenchmarkStreamEvent(b *testing.B) {
	for path, text := range textEvents {
		b.Run(path, func(b *testing.B) {
			s, event := NewStream(&Request{Endpoint: Find("/v1/" + path), Choices: 1}), []byte(text+"\n\n")
			b.ReportAllocs()
			for b.Loop() {
				s.Pass(event)
			}
		})
	}
}

// BenchmarkReadNewConversation reads 30,000 tokens of prose and source code, of which no checkpoint is known.
func BenchmarkReadNewConversation(b *testing.B) {
	prose := strings.Repeat(benchText, 52)
	code := strings.Repeat("\tif err := save(row, 1024); err != nil {\n\t\treturn errors.New(\"the row was not saved\")\n\t}\n", 44)
	turn := fmt.Sprintf(`,{"role":"assistant","content":%q},{"role":"user","content":%q}`, prose, code)
	body := []byte(`{"model":"m","messages":[{"role":"user","content":"Hello."}` + strings.Repeat(turn, 14) + `]}`)
	var conversations Conversations
	b.SetBytes(int64(len(body)))
	b.ReportAllocs()
	for account := 0; b.Loop(); account++ {
		if _, err := conversations.ReadAs(fmt.Sprint(account), Find("/v1/chat/completions"), "application/json", body); err != nil {
			b.Fatal(err)
		}
	}
}
