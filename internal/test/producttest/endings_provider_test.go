package producttest

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// streamAPI has the request and the events of one API. PROMPT, LIMIT, TEXT, INPUT and OUTPUT stand for their values.
type streamAPI struct {
	name, path, request string
	opening             []string
	piece               string
	closing             []string
}

var streamAPIs = []streamAPI{
	{
		name:    "chat",
		path:    "/v1/chat/completions",
		request: `{"model":"large","stream":true,"max_tokens":LIMIT,"messages":[{"role":"user","content":"PROMPT"}]}`,
		opening: []string{`{"id":"c","model":"large","choices":[{"index":0,"delta":{"role":"assistant"}}]}`},
		piece:   `{"id":"c","model":"large","choices":[{"index":0,"delta":{"content":"TEXT"}}]}`,
		closing: []string{
			`{"id":"c","model":"large","choices":[{"index":0,"delta":{},"finish_reason":"stop"}]}`,
			`{"id":"c","model":"large","choices":[],"usage":{"prompt_tokens":INPUT,"completion_tokens":OUTPUT}}`,
			`[DONE]`,
		},
	},
	{
		name:    "completions",
		path:    "/v1/completions",
		request: `{"model":"large","stream":true,"max_tokens":LIMIT,"prompt":"PROMPT"}`,
		piece:   `{"id":"c","model":"large","choices":[{"index":0,"text":"TEXT"}]}`,
		closing: []string{
			`{"id":"c","model":"large","choices":[{"index":0,"text":"","finish_reason":"stop"}]}`,
			`{"id":"c","model":"large","choices":[],"usage":{"prompt_tokens":INPUT,"completion_tokens":OUTPUT}}`,
			`[DONE]`,
		},
	},
	{
		name:    "responses",
		path:    "/v1/responses",
		request: `{"model":"large","stream":true,"store":false,"max_output_tokens":LIMIT,"input":"PROMPT"}`,
		opening: []string{`{"type":"response.created","response":{"id":"r","model":"large","status":"in_progress"}}`},
		piece:   `{"type":"response.output_text.delta","item_id":"m","output_index":0,"content_index":0,"delta":"TEXT"}`,
		closing: []string{
			`{"type":"response.completed","response":{"id":"r","model":"large","status":"completed","usage":{"input_tokens":INPUT,"output_tokens":OUTPUT}}}`,
		},
	},
	{
		name:    "messages",
		path:    "/v1/messages",
		request: `{"model":"large","stream":true,"max_tokens":LIMIT,"messages":[{"role":"user","content":"PROMPT"}]}`,
		opening: []string{
			`{"type":"message_start","message":{"id":"m","model":"large","role":"assistant","content":[],"usage":{"input_tokens":INPUT,"output_tokens":1}}}`,
			`{"type":"content_block_start","index":0,"content_block":{"type":"text","text":""}}`,
		},
		piece: `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"TEXT"}}`,
		closing: []string{
			`{"type":"content_block_stop","index":0}`,
			`{"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":OUTPUT}}`,
			`{"type":"message_stop"}`,
		},
	},
	{
		name:    "gemini",
		path:    "/v1beta/models/large:streamGenerateContent?alt=sse",
		request: `{"generationConfig":{"maxOutputTokens":LIMIT},"contents":[{"role":"user","parts":[{"text":"PROMPT"}]}]}`,
		piece:   `{"modelVersion":"large","candidates":[{"content":{"role":"model","parts":[{"text":"TEXT"}]}}]}`,
		closing: []string{
			`{"modelVersion":"large","candidates":[{"finishReason":"STOP"}],"usageMetadata":{"promptTokenCount":INPUT,"candidatesTokenCount":OUTPUT}}`,
		},
	},
}

// conduct is what a provider does with a request.
type conduct int

const (
	answers       conduct = iota // with its usage
	goesOn                       // until its client disconnects
	omitsUsage                   // it closes the stream after its text
	breaksOff                    // the connection breaks after its text
	sendsNothing                 // it closes an empty stream
	hangs                        // before its headers
	hangsInStream                // after them
	refuses                      // with a 500
	isUnreachable                // the connection is never made
)

// billedStream is one request at a provider, with the provider's books of it.
type billedStream struct {
	api                 streamAPI
	input, limit, words int64 // tokens of the prompt, that are allowed, and of a whole response

	billedInput, billedOutput atomic.Int64
}

func (s *billedStream) serve(w http.ResponseWriter, r *http.Request, does conduct) {
	if does == refuses {
		http.Error(w, `{"error":{"message":"The server had an error."}}`, http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	switch does {
	case sendsNothing:
		return
	case hangsInStream:
		w.(http.Flusher).Flush()
		fallthrough
	case hangs:
		<-r.Context().Done()
		return
	}
	send := func(events ...string) {
		values := strings.NewReplacer("TEXT", strings.Repeat(" the", chunkTokens), "INPUT", fmt.Sprint(s.input), "OUTPUT", fmt.Sprint(s.billedOutput.Load()))
		for _, event := range events {
			if rest, isNamed := strings.CutPrefix(event, `{"type":"`); isNamed {
				fmt.Fprintf(w, "event: %s\n", rest[:strings.IndexByte(rest, '"')])
			}
			fmt.Fprintf(w, "data: %s\n\n", values.Replace(event))
		}
		w.(http.Flusher).Flush()
	}
	s.billedInput.Store(s.input)
	send(s.api.opening...)
	for does == goesOn || s.billedOutput.Load() < s.words {
		s.billedOutput.Add(chunkTokens)
		send(s.api.piece)
		select {
		case <-time.After(chunkTime):
		case <-r.Context().Done():
			return
		}
	}
	switch does {
	case breaksOff:
		panic(http.ErrAbortHandler)
	case answers:
		send(s.api.closing...)
	}
}
