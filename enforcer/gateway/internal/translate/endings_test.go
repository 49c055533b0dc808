package translate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// completions are what tells a client that it may run a call, or that all went well.
var completions = []string{`!"status":"completed"`, "!content_block_stop", "!message_stop", `!"finish_reason":"`, "![DONE]", `!Oslo\"}`}

// endedWith returns a provider's response with one call, whose stop reason is replaced.
func endedWith(api API, reason string) (whole string, events []string) {
	whole, events = mock.Answer{Calls: []mock.Call{{ID: "c", Name: "look", Arguments: `{"city":"Oslo"}`}}}.Respond(string(api), mock.Halves)
	field := map[API]string{Chat: `"finish_reason":`, Responses: `"status":`, Messages: `"stop_reason":`, Gemini: `"finishReason":`, Converse: `"stopReason":`}[api]
	usual := map[API]string{Chat: "tool_calls", Responses: "completed", Messages: "tool_use", Gemini: "STOP", Converse: "tool_use"}[api]
	replace := strings.NewReplacer(field+`"`+usual+`"`, field+`"`+reason+`"`).Replace
	return replace(whole), []string{replace(strings.Join(events, ""))}
}

func TestAnUnknownEndingIsNeverASuccess(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to API) {
		for _, reason := range []string{"schema_enforcement_failed", "network_error", "MALFORMED_FUNCTION_CALL", "not_yet_invented"} {
			c := newConversation(from, "look")
			whole, events := endedWith(to, reason)
			call, _ := mustRequest(t, from, c.body(false), target(to))
			if status, _, out := call.Reply("id", 1, 0).Whole(200, []byte(whole)); status != 502 || !strings.Contains(string(out), reason) {
				t.Errorf("%s: %d %s", reason, status, out)
			}
			wantParts(t, c.stream(t, target(to), events, 50), append(completions, reason)...)
		}
	})
}

func TestARefusalHasNoCallToRun(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to API) {
		if to == Responses {
			return // it has no stop reason
		}
		c := newConversation(from, "look")
		whole, events := endedWith(to, "refusal")
		call, _ := mustRequest(t, from, c.body(false), target(to))
		_, _, out := call.Reply("id", 1, 0).Whole(200, []byte(whole))
		refused := map[API]string{Chat: `"finish_reason":"content_filter"`, Responses: `"reason":"content_filter"`, Messages: `"stop_reason":"refusal"`}[from]
		wantParts(t, string(out), refused, "!look")
		wantParts(t, c.stream(t, target(to), events, 50), refused, "!output_item.done", `!Oslo\"}`)
	})
}

func TestEndingsKeepTheirMeaning(t *testing.T) {
	for reason, want := range map[string]string{
		"model_context_window_exceeded": "max_tokens", "CONTINUATION": "max_tokens", "pause_turn": "max_tokens", "sensitive": "refusal", "eos": "end_turn",
	} {
		events := sse(`{"choices":[{"delta":{"content":"Well"},"finish_reason":"`+reason+`"}]}`, `{"choices":[{"delta":{},"finish_reason":"stop"}]}`)
		if got := str(fold(t, Messages, newConversation(Messages).stream(t, target(Chat), events, 50)), "stop_reason"); got != want {
			t.Errorf("%s became %s, want %s", reason, got, want)
		}
	}
}

// argumentEvents returns a chat stream with one call whose arguments come in those pieces.
func argumentEvents(reason string, pieces ...string) []string {
	data := []string{`{"choices":[{"delta":{"tool_calls":[{"index":0,"id":"a","function":{"name":"look"}}]}}]}`}
	for _, piece := range pieces {
		data = append(data, `{"choices":[{"delta":{"tool_calls":[{"index":0,"function":{"arguments":`+encode(piece)+`}}]}}]}`)
	}
	return sse(append(data, `{"choices":[{"delta":{},"finish_reason":"`+reason+`"}]}`, "[DONE]")...)
}

// streamedArguments returns the arguments that a client of each API adds up, in one form.
func streamedArguments(t *testing.T, from API, events []string) string {
	t.Helper()
	response := fold(t, from, newConversation(from, "look").stream(t, target(Chat), events, 300))
	if from == Messages {
		return encode(dig(response, "content.0.input"))
	}
	return encode(decode(t, str(response, "output.0.arguments")+str(response, "choices.0.message.tool_calls.0.function.arguments")))
}

func TestEveryWayToStreamArgumentsGivesTheSameCall(t *testing.T) {
	ways := map[string]func(whole string, pieces []string) []string{
		"appended":          func(_ string, pieces []string) []string { return pieces },
		"repeated":          func(whole string, pieces []string) []string { return append(pieces, whole) },
		"repeated twice":    func(whole string, _ []string) []string { return []string{whole, whole, whole} },
		"repeated, spaced":  func(whole string, pieces []string) []string { return append(pieces, "{ "+whole[1:]) },
		"begun, then whole": func(whole string, pieces []string) []string { return []string{pieces[0], whole} },
		"placeholder first": func(_ string, pieces []string) []string { return append([]string{"{}"}, pieces...) },
		"placeholder last":  func(_ string, pieces []string) []string { return append(pieces, "{}") },
		"in a string":       func(whole string, _ []string) []string { return mock.Halves(encode(whole)) },
		"cumulative": func(_ string, pieces []string) (all []string) {
			for i := range pieces {
				all = append(all, strings.Join(pieces[:i+1], ""))
			}
			return all
		},
	}
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		whole := encode([]any{
			object{"a": object{"a": object{"a": 1}}}, object{"city": randomText(r)}, object{"code": "if x {}{} {y}{z}"}, object{"rows": list{object{}, object{"a": 1}}},
		}[seed%4])
		var pieces []string
		for runes := []rune(whole); len(runes) > 0; {
			n := min(len(runes), []int{1, 2, 5}[r.IntN(3)])
			pieces, runes = append(pieces, string(runes[:n])), runes[n:]
		}
		for name, way := range ways {
			for _, from := range clients {
				t.Run(fmt.Sprint(name, seed, from), func(t *testing.T) {
					if got := streamedArguments(t, from, argumentEvents("tool_calls", way(whole, pieces)...)); got != whole {
						t.Errorf("%q became %s", way(whole, pieces), got)
					}
				})
			}
		}
	}
	for _, none := range []string{"", "null", " ", "{}"} {
		if got := streamedArguments(t, Responses, argumentEvents("tool_calls", none)); got != "{}" {
			t.Errorf("%q became %s", none, got)
		}
	}
}

func TestInvalidArgumentsAreNoCompletedCall(t *testing.T) {
	for _, from := range clients {
		for _, pieces := range [][]string{{`{"a":`}, {`{"a":1}`, `{"a":2}`}, {`[1]`}, {`{'a':1}`}, {`"a"`}, {`{"a":"x}`, `{"b":1}`}} {
			wantParts(t, newConversation(from, "look").stream(t, target(Chat), argumentEvents("tool_calls", pieces...), 50), append(completions, "not a JSON object")...)
		}
	}
	cut := newConversation(Responses, "look").stream(t, target(Chat), argumentEvents("length", "{}"), 50)
	wantParts(t, cut, "!output_item.done", `"type":"function_call","status":"incomplete"`)
}

func TestCumulativeArgumentsTakeLinearMemory(t *testing.T) {
	whole, pieces := encode(object{"text": strings.Repeat("x", 2000)}), []string(nil)
	for n := 10; n < len(whole); n += 10 {
		pieces = append(pieces, whole[:n])
	}
	call, _ := mustRequest(t, Responses, newConversation(Responses, "look").body(true), target(Chat))
	reply := call.Reply("id", 1, 0)
	if reply.Feed(nil, []byte(strings.Join(argumentEvents("", pieces...)[:len(pieces)], ""))); reply.Kept() > int64((maxRestarts+1)*len(whole)) {
		t.Errorf("%d bytes are kept for arguments of %d", reply.Kept(), len(whole))
	}
}

func TestOverflowsAreKnownByEachServersWords(t *testing.T) {
	for message, want := range map[string]bool{
		"Range of input length should be [1, 98304]":                                              true,
		"invalid params, context window exceeds limit":                                            true,
		"prompt token count of 140000 exceeds the limit of 128000":                                true,
		"The input (9000 tokens) is longer than the model's context length (8192 tokens).":        true,
		"Input validation error: `inputs` tokens + `max_new_tokens` must be <= 4096":              true,
		"Prompt exceeds max length":                                                               true,
		"Input length 300000 exceeds the maximum allowed input length of 262112 tokens":           true,
		"Input tokens exceed the configured limit of 272000 tokens.":                              true,
		"The number of tokens to keep from the initial prompt is greater than the context length": true,
		"The decoder prompt (length 9001) is longer than the maximum model length of 8192":        true,
		"Prompt has 256,468 tokens, but the configured context size is 256,000 tokens":            true,
		"However, the model's context length is only 4096 tokens":                                 true,
		"tokens in request more than max tokens allowed":                                          true,
		"Range of max_tokens should be [1, 8192]":                                                 false,
		"The number of images exceeds the limit of 5":                                             false,
		"Invalid 'user': string too long.":                                                        false,
	} {
		plain := object{"error": object{"message": message}}
		for _, body := range []any{plain, wrapped(encode(plain)), wrapped(plain), wrapped(message), wrapped(encode(wrapped(encode(list{plain}))))} {
			v, _ := parse([]byte(encode(body)))
			if f := new(Call).failureOf(0, v, nil); f.overflow != want || f.message != message {
				t.Errorf("%s: %+v", encode(body), f)
			}
		}
	}
}

func wrapped(raw any) object {
	return object{"error": object{"message": "Provider returned error", "code": 400, "metadata": object{"raw": raw}}}
}

func TestTooManyTokensAreAnOverflowOnlyInABadRequest(t *testing.T) {
	v, _ := parse([]byte(`{"message":"Too many tokens."}`))
	for status, want := range map[int]bool{400: true, 429: false, 503: false} {
		if f := new(Call).failureOf(status, v, nil); f.overflow != want {
			t.Errorf("%d: %+v", status, f)
		}
	}
}

func TestTheWordNullIsNoEnding(t *testing.T) {
	events := sse(`{"choices":[{"delta":{"content":"Well"},"finish_reason":"null"}]}`, `{"choices":[{"delta":{},"finish_reason":"length"}]}`)
	if got := str(fold(t, Messages, newConversation(Messages).stream(t, target(Chat), events, 50)), "stop_reason"); got != "max_tokens" {
		t.Errorf("the stop reason is %q", got)
	}
}

func TestACutCallThatLooksWholeIsLeftOut(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to API) {
		if to == Chat || to == Responses {
			return // their arguments are text, which shows the cut
		}
		whole, _ := endedWith(to, "max_tokens")
		call, _ := mustRequest(t, from, newConversation(from, "look").body(false), target(to))
		_, _, out := call.Reply("id", 1, 0).Whole(200, []byte(whole))
		wantParts(t, string(out), map[API]string{Chat: `"length"`, Responses: `"max_output_tokens"`, Messages: `"max_tokens"`}[from], "!look", `!"tool_calls"`)
	})
}
