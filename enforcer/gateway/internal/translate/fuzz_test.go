package translate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

func FuzzParse(f *testing.F) {
	for _, s := range []string{`{"a":[1,-0.5e+3,true,null,{}],"b\u0041":"\ud83d\ude42\ud83d\n\\"}`, `"\ud83d\u0041"`, `[01]`, `{"a":1,}`, ` "x" `, `" \n\t\u0020"`, `"\n\\n"`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := parse(b)
		if err == errComplex {
			return
		}
		if (err == nil) != json.Valid(b) {
			t.Fatalf("%q: %v", b, err)
		}
		if err != nil {
			return
		}
		var tight bytes.Buffer
		trusted, _ := (&document{trusted: true}).parse(b)
		if _ = json.Compact(&tight, b); tight.String() != string(compact(v)) || tight.String() != string(compact(trusted)) {
			t.Fatalf("%q is compacted to %q", b, compact(v))
		}
		if v.text().blank() != (strings.TrimSpace(v.str()) == "") {
			t.Fatalf("%q is blank: %t", b, v.text().blank())
		}
		var want string
		if json.Unmarshal(b, &want) == nil && utf8.Valid(b) && (v.str() != want || string(escaped(want).decoded()) != want) {
			t.Fatalf("%q is decoded as %q", b, v.str())
		}
	})
}

// FuzzRequest holds that any valid JSON is refused, or becomes valid JSON.
func FuzzRequest(f *testing.F) {
	for i, api := range clients {
		c := newConversation(api, toolNames...).think()
		call, _ := mustRequest(f, api, c.body(false), target(Gemini))
		whole, _ := mock.Answer{Thought: "t", Signature: "s", Text: "x", Calls: []mock.Call{{ID: "c", Name: "look", Arguments: `{"a":1}`}}}.Respond(string(Gemini), mock.Halves)
		_, _, out := call.Reply("id", 1, 0).Whole(200, []byte(whole))
		c.follow(decode(f, string(out)), "result")
		f.Add(uint8(i), c.body(true))
	}
	for _, tc := range slices.Concat(requestCases, defaultCases, quirkCases) {
		for i := range clients {
			f.Add(uint8(i), tc.request())
		}
	}
	f.Fuzz(func(t *testing.T, client uint8, body string) {
		if !json.Valid([]byte(body)) {
			return
		}
		check := func(out []byte) {
			if out != nil && !json.Valid(out) {
				t.Fatalf("%s became %s", body, out)
			}
		}
		from := clients[int(client)%len(clients)]
		check(Native(from, []byte(body)))
		plain, _ := WithoutLiteLLMFields(from, []byte(body))
		check(plain)
		for _, to := range providers {
			_, out, _ := Request(from, []byte(body), client >= 128, target(to))
			check(out)
		}
		for _, to := range []Target{{API: Gemini}, {API: Gemini, Vertex: true}, {API: Invoke, Family: "cohere"}, {API: Invoke, Family: "nova"}} {
			_, out, _ := Request(Embeddings, []byte(body), false, to)
			check(out)
		}
	})
}

// FuzzResponse holds that whatever a provider sends, the client gets valid JSON, and a stream that has an end.
func FuzzResponse(f *testing.F) {
	for i, api := range providers {
		whole, events := mock.Answer{Thought: "t", Signature: "s", Text: "x", Calls: []mock.Call{{ID: "c", Name: "look", Arguments: `{"a":1}`}, {ID: "d", Name: "patch", Arguments: `{"input":"x"}`}}}.Respond(string(api), mock.Halves)
		f.Add(uint8(i), whole)
		f.Add(uint8(i), strings.Join(events, ""))
	}
	f.Fuzz(func(t *testing.T, api uint8, response string) {
		to := target(providers[int(api)%len(providers)])
		for _, from := range clients {
			c := newConversation(from, "look")
			if from == Responses {
				c.more["tools"] = append(items(c.more, "tools"), object{"type": "custom", "name": "patch"})
			}
			for _, status := range []int{200, 400} {
				call, _ := mustRequest(t, from, c.body(false), to)
				if _, _, out := call.Reply("id", 1, 0).Whole(status, []byte(response)); !json.Valid(out) {
					t.Fatalf("%q became %s", response, out)
				}
			}
			stream := c.stream(t, to, []string{response}, 50)
			events := eventsOf(t, stream)
			last := events[len(events)-1]
			if dig(last, "error") == nil && dig(last, "response.status") == nil && str(last, "type") != "message_stop" && !strings.HasSuffix(stream, "[DONE]\n\n") {
				t.Fatalf("%q became %s", response, stream)
			}
		}
	})
}

// agentRequest returns a coding agent's request of about that size.
func agentRequest(api API, size int) string {
	c := newConversation(api, "read", "edit")
	code := strings.Repeat("\tif err := run(ctx, \"name\"); err != nil {\n\t\treturn fmt.Errorf(\"run: %w\", err)\n\t}\n", 40)
	for i := range size / (len(encode(code)) + 300) {
		id, arguments := fmt.Sprint("call_", i), `{"city":"main.go"}`
		c.follow(object{
			"choices": list{object{"message": object{"content": "Reading.", "tool_calls": list{object{"id": id, "type": "function", "function": object{"name": "read", "arguments": arguments}}}}}},
			"output":  list{object{"type": "function_call", "call_id": id, "name": "read", "arguments": arguments}},
			"content": list{object{"type": "tool_use", "id": id, "name": "read", "input": json.RawMessage(arguments)}},
		}, code)
	}
	return c.body(true)
}

// BenchmarkRequest shows that a translation's time and memory grow no faster than its request.
//
//	go test ./enforcer/gateway/internal/translate -run '^$' -bench Request
func BenchmarkRequest(b *testing.B) {
	for _, pair := range [][2]API{{Chat, Messages}, {Messages, Responses}, {Responses, Gemini}} {
		for _, size := range []int{400 << 10, 4 << 20} {
			body, to := []byte(agentRequest(pair[0], size)), target(pair[1])
			b.Run(fmt.Sprintf("%s-%s/%dKB", pair[0], pair[1], size>>10), func(b *testing.B) {
				b.SetBytes(int64(len(body)))
				b.ReportAllocs()
				for b.Loop() {
					if _, _, err := Request(pair[0], body, false, to); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
