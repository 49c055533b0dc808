package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// agentAPI has the formats of a request's pieces in one API.
type agentAPI struct {
	path     string
	opening  string // up to the first message's text; takes the model and the session
	toolCall string // ends a message, and goes on to the text of a tool's result; takes the call's number
	closing  string // ends the last message and the request
	lastWord string // of a complete response
}

var (
	messagesAPI = agentAPI{
		path: "/v1/messages",
		opening: `{"model":%q,"stream":true,"max_tokens":32000,"tools":[{"name":"read","input_schema":{"type":"object"}}],` +
			`"messages":[{"role":"user","content":[{"type":"text","text":"%s `,
		toolCall: `"}]},{"role":"assistant","content":[{"type":"tool_use","id":"toolu_%d","name":"read","input":{}}]},` +
			`{"role":"user","content":[{"type":"tool_result","tool_use_id":"toolu_%[1]d","content":"`,
		closing:  `","cache_control":{"type":"ephemeral"}}]}]}`,
		lastWord: `"end_turn"`,
	}
	chatAPI = agentAPI{
		path: "/v1/chat/completions",
		opening: `{"model":%q,"stream":true,"stream_options":{"include_usage":true},` +
			`"tools":[{"type":"function","function":{"name":"read","parameters":{"type":"object"}}}],"messages":[{"role":"user","content":"%s `,
		toolCall: `"},{"role":"assistant","tool_calls":[{"id":"call_%d","type":"function","function":{"name":"read","arguments":"{}"}}]},` +
			`{"role":"tool","tool_call_id":"call_%[1]d","content":"`,
		closing:  `"}]}`,
		lastWord: `"stop"`,
	}
)

// promptLine is the text of all prompts, escaped for JSON. promptLines has more of it than the longest prompt.
const promptLine = `// The function returns early when there is nothing left to write, because the caller holds the lock.\n\treturn save(rows)\n`

var promptLines = sync.OnceValue(func() []byte { return bytes.Repeat([]byte(promptLine), 20_000) })

func (c agentCall) api() agentAPI {
	if c.by.day[c.turn].IsClaude() {
		return messagesAPI
	}
	return chatAPI
}

// body returns the conversation so far. Its pieces share their text, so that the generator allocates little.
func (c agentCall) body() (pieces net.Buffers, size int64) {
	api, last := c.api(), c.by.day[c.turn]
	lineTokens := provider.Estimate([]byte(promptLine))
	add := func(piece []byte) {
		pieces = append(pieces, piece)
		size += int64(len(piece))
	}
	add(fmt.Appendf(nil, api.opening, last.Model, last.Session))
	var tokens int64
	for i, turn := range c.by.day[c.turn-last.Repeats : c.turn+1] {
		if i > 0 {
			add(fmt.Appendf(nil, api.toolCall, i))
		}
		lines := int((turn.Input - tokens) / lineTokens)
		add(promptLines()[:lines*len(promptLine)])
		add(fmt.Appendf(nil, usageOrder, turn.Model, turn.Input, turn.Cached, turn.Written, turn.Output))
		tokens = turn.Input
	}
	add([]byte(api.closing))
	return pieces, size
}

// request returns the call for a gateway or the provider.
func (c agentCall) request(ctx context.Context, baseURL, key string) (*http.Request, error) {
	body, size := c.body()
	// Without the wrapper, each piece would get a write of its own.
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, baseURL+c.api().path, struct{ io.Reader }{&body})
	if err != nil {
		return nil, err
	}
	req.ContentLength = size
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+key)
	req.Header.Set("Bursar-Member", c.by.Email)
	turn := c.by.day[c.turn]
	req.Header.Set("X-Session-Id", turn.Session)
	if turn.IsClaude() {
		req.Header.Set("Anthropic-Version", "2023-06-01")
	}
	return req, nil
}
