package bench

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"
)

// ShapeModel is the model that the shapes ask for. It has a price, so that a budget in dollars applies.
const ShapeModel = "gpt-4o-mini"

// TranslatedModel is a model that ShapeProvider serves only in Anthropic's Messages API.
const TranslatedModel = "claude-haiku-4-5"

// PacedShape is the shape whose events come as a model makes them. It asks for PacedModel, so that a gateway can send
// it to a provider with TLS and HTTP/2, as the public ones are.
const (
	PacedShape = "paced"
	PacedModel = "gpt-4.1-mini"
)

const (
	shapeWord   = " token"     // each token of a response; callers count it
	shapeSerial = "##########" // is overwritten for each call, so that no cache knows the request
	agentBytes  = 400_000
)

// shape is a kind of call, with the tokens that the mock reports for it.
type shape struct {
	input, output int64
	stream        bool
	pace          time.Duration // between two events

	named           string // the model; empty: that of the fixed shapes
	cached, written int64  // the parts of input that are read from the cache, and written to it
	eventTokens     int    // in each event of a stream; 0: one
}

var (
	smallCall = shape{input: 30, output: 20}
	longReply = shape{input: 30, output: 200, stream: true}
	agentTurn = shape{input: 100_000, output: 200, stream: true}
	slowReply = shape{input: 30, output: 200, stream: true, pace: 20 * time.Millisecond}

	shapes = map[string]shape{"small": smallCall, "stream": longReply, "agent": agentTurn, PacedShape: slowReply}
)

func (s shape) model() string {
	if s.pace > 0 {
		return PacedModel
	}
	return cmp.Or(s.named, ShapeModel)
}

// deltas returns the text of each event. They differ, because some gateways end a stream that repeats one event.
func (s shape) deltas() (texts []string) {
	each := max(1, s.eventTokens)
	for left := int(s.output); left > 0; left -= each {
		texts = append(texts, strings.Repeat(shapeWord, min(each, left))+strings.Repeat("s", len(texts)%2))
	}
	return texts
}

// body returns a request of OpenAI's chat API.
func (s shape) body(model string) []byte {
	type object = map[string]any
	request := object{"model": model, "max_tokens": 256}
	if s.stream {
		request["stream"], request["stream_options"] = true, object{"include_usage": true}
	}
	messages := []object{{"role": "system", "content": "You help with a program's source code."}}
	if s == agentTurn {
		const calls, line = 120, "\tif err := save(row, %d); err != nil {\n\t\treturn errors.New(\"the row was not saved\")\n\t}\n"
		request["tools"] = []object{{"type": "function", "function": object{"name": "read", "parameters": object{"type": "object"}}}}
		for n := range calls {
			var file strings.Builder
			for file.Len() < agentBytes/calls*5/6 { // escapes and the rest of the two messages are a sixth
				fmt.Fprintf(&file, line, n*file.Len())
			}
			id := fmt.Sprint("call_", n)
			call := object{"id": id, "type": "function", "function": object{"name": "read", "arguments": fmt.Sprintf(`{"file":%d}`, n)}}
			messages = append(messages, object{"role": "assistant", "tool_calls": []object{call}}, object{"role": "tool", "tool_call_id": id, "content": file.String()})
		}
	}
	request["messages"] = append(messages, object{"role": "user", "content": "What does test " + shapeSerial + " show?"})
	b, _ := json.Marshal(request) // strings and numbers
	return b
}

var streamed = regexp.MustCompile(`"stream": ?true`)

// ShapeProvider is a mock of OpenAI's chat API and of Messages that responds in the shape of the request. It leaves
// requests for other models than ShapeModel, PacedModel and TranslatedModel to rest.
func ShapeProvider(rest http.Handler) http.Handler {
	const maxBody = 8 << 20
	chats, messages := map[shape][][]byte{}, map[shape][][]byte{}
	for _, s := range shapes {
		chats[s], messages[s] = s.response(), s.message()
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		read := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), maxBody)+bytes.MinRead))
		if _, err := read.ReadFrom(http.MaxBytesReader(w, r.Body, maxBody)); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		// To parse the body would take processor time from what is measured.
		s, body := smallCall, read.Bytes()
		model, responses, respond := ShapeModel, chats, shape.response
		if r.URL.Path == "/v1/messages" {
			model, responses, respond = TranslatedModel, messages, shape.message
		}
		ordered, isOrdered := orderedShape(body)
		switch {
		case isOrdered:
			s, responses = ordered, map[shape][][]byte{ordered: respond(ordered)}
		case r.ProtoMajor == 2 && bytes.Contains(body, []byte(PacedModel)): // otherwise the benchmark would measure something else
			s = slowReply
		case !bytes.Contains(body, []byte(model)):
			r.Body = io.NopCloser(read)
			rest.ServeHTTP(w, r)
			return
		case len(body) > agentBytes/2:
			s = agentTurn
		case streamed.Match(body):
			s = longReply
		}
		if !s.stream {
			w.Header().Set("Content-Type", "application/json")
			w.Write(responses[s][0])
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		conn := http.NewResponseController(w)
		began := time.Now()
		for i, event := range responses[s] {
			if s.pace > 0 {
				time.Sleep(time.Until(began.Add(time.Duration(i) * s.pace)))
			}
			if _, err := w.Write(event); err != nil || conn.Flush() != nil {
				return
			}
		}
	})
}

// response returns the whole response, or the events of a stream.
func (s shape) response() (pieces [][]byte) {
	head := `{"id":"chatcmpl-0123456789abcdefghijklmnopqrs","created":1767225600,"model":"` + s.model() + `","service_tier":"default","system_fingerprint":"fp_0123456789"`
	var details string
	if s.cached > 0 {
		details = fmt.Sprintf(`,"prompt_tokens_details":{"cached_tokens":%d}`, s.cached)
	}
	usage := fmt.Sprintf(`,"usage":{"prompt_tokens":%d,"completion_tokens":%d,"total_tokens":%d%s}`, s.input, s.output, s.input+s.output, details)
	if !s.stream {
		return [][]byte{fmt.Appendf(nil, `%s,"object":"chat.completion","choices":[{"index":0,"message":{"role":"assistant","content":%q},"finish_reason":"stop"}]%s}`,
			head, strings.Repeat(shapeWord, int(s.output)), usage)}
	}
	add := func(choice, usage string) {
		pieces = append(pieces, fmt.Appendf(nil, "data: %s,\"object\":\"chat.completion.chunk\",\"choices\":[%s]%s}\n\n", head, choice, usage))
	}
	const choice = `{"index":0,"delta":{%s},"logprobs":null,"finish_reason":%s}`
	add(fmt.Sprintf(choice, `"role":"assistant","content":""`, "null"), "")
	for _, text := range s.deltas() {
		add(fmt.Sprintf(choice, `"content":"`+text+`"`, "null"), "")
	}
	add(fmt.Sprintf(choice, "", `"stop"`), "")
	add("", usage)
	return append(pieces, []byte("data: [DONE]\n\n"))
}

// message is response in Anthropic's Messages API.
func (s shape) message() (pieces [][]byte) {
	const whole = `{"id":"msg_0123456789abcdefghijklmn","type":"message","role":"assistant","model":%q,"content":[%s],"stop_reason":%s,` +
		`"stop_sequence":null,"usage":{"input_tokens":%d,"cache_creation_input_tokens":%d,"cache_read_input_tokens":%d,"output_tokens":%d}}`
	model, uncached := cmp.Or(s.named, TranslatedModel), s.input-s.cached-s.written
	if !s.stream {
		content := `{"type":"text","text":"` + strings.Repeat(shapeWord, int(s.output)) + `"}`
		return [][]byte{fmt.Appendf(nil, whole, model, content, `"end_turn"`, uncached, s.written, s.cached, s.output)}
	}
	add := func(name, fields string) {
		pieces = append(pieces, fmt.Appendf(nil, "event: %s\ndata: {\"type\":%[1]q%s}\n\n", name, fields))
	}
	add("message_start", `,"message":`+fmt.Sprintf(whole, model, "", "null", uncached, s.written, s.cached, 1))
	add("content_block_start", `,"index":0,"content_block":{"type":"text","text":""}`)
	for _, text := range s.deltas() {
		add("content_block_delta", `,"index":0,"delta":{"type":"text_delta","text":"`+text+`"}`)
	}
	add("content_block_stop", `,"index":0`)
	add("message_delta", fmt.Sprintf(`,"delta":{"stop_reason":"end_turn","stop_sequence":null},"usage":{"output_tokens":%d}`, s.output))
	add("message_stop", "")
	return pieces
}
