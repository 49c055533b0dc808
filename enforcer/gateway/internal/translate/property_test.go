package translate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var toolNames = []string{"look", "mcp__" + strings.Repeat("server_", 12) + "find", "a.b", "9lives"}

func randomText(r *rand.Rand) string {
	words := []string{"word", " ", "\n", `"`, `\`, "東京", "🙂", "%", "<b>", "\t", "\x01", "data: ", marker}
	s := "x"
	for range r.IntN(8) {
		s += words[r.IntN(len(words))]
	}
	return s
}

// randomAnswer calls the tools by the names that a provider's request has for them.
func randomAnswer(r *rand.Rand, call *Call) (a mock.Answer) {
	if r.IntN(2) == 0 {
		a.Thought, a.Signature = randomText(r), fmt.Sprintf("sig+/%d=", r.Uint64())
	}
	for range r.IntN(4) {
		own := toolNames[r.IntN(len(toolNames))]
		id := []string{"call_0", "functions.look:0", "", strings.Repeat("x", 70), fmt.Sprint("toolu_", r.Uint64())}[r.IntN(5)]
		arguments := []string{"", `{"n":9007199254740993}`, encode(object{"city": randomText(r)})}[r.IntN(3)]
		for name, known := range call.toolNames {
			if known.own == own {
				a.Calls = append(a.Calls, mock.Call{ID: id, Name: name, Arguments: arguments})
			}
		}
	}
	if len(a.Calls) == 0 || r.IntN(2) == 0 {
		a.Text = randomText(r)
	}
	return a
}

// eachTurn plays seeded conversations, and calls f with each turn before the client takes in its response.
func eachTurn(t *testing.T, f func(t *testing.T, r *rand.Rand, c *conversation, to Target, a mock.Answer, request string, response any)) {
	const turns = 4
	seeds := suite.Size(2, 12)
	if testing.Short() {
		seeds = 1
	}
	eachPair(t, func(t *testing.T, from, to API) {
		for seed := range uint64(seeds) {
			r, c := rand.New(rand.NewPCG(seed, 0)), newConversation(from, toolNames...)
			if seed%2 == 0 {
				c.think()
			}
			for range turns {
				call, _ := mustRequest(t, from, c.body(false), target(to))
				a := randomAnswer(r, call)
				request, response := c.ask(t, target(to), a)
				if f(t, r, c, target(to), a, request, response); t.Failed() {
					t.Fatalf("seed %d: %+v", seed, a)
				}
				c.follow(response, []string{"", randomText(r)}[r.IntN(2)])
				if len(a.Calls) == 0 || r.IntN(3) == 0 {
					c.history = append(c.history, object{"role": []string{"user", "system"}[r.IntN(2)], "content": randomText(r)})
				}
			}
		}
	})
}

// prompt returns a provider's request from its tools on, without the marks for the cache and the closing brackets.
func prompt(request string) string {
	request = strings.NewReplacer(`,"cache_control":{"type":"ephemeral"}`, "", `,{"cachePoint":{"type":"default"}}`, "").Replace(request)
	return strings.TrimSuffix(request[strings.Index(request, `"tools":`):], "]}")
}

func TestARequestIsAPrefixOfTheNextTurns(t *testing.T) {
	before := ""
	eachTurn(t, func(t *testing.T, _ *rand.Rand, c *conversation, to Target, _ mock.Answer, request string, _ any) {
		if len(c.history) > 1 && !strings.HasPrefix(prompt(request), before) {
			t.Errorf("this turn:\n%s\nthe turn before:\n%s", prompt(request), before)
		}
		if _, again := mustRequest(t, c.api, c.body(false), to); again != request {
			t.Errorf("the same request became\n%s\nand\n%s", request, again)
		}
		before = prompt(request)
	})
}

func TestAStreamAddsUpToTheWholeResponse(t *testing.T) {
	eachTurn(t, func(t *testing.T, r *rand.Rand, c *conversation, to Target, a mock.Answer, _ string, whole any) {
		body, events := a.Respond(string(to.API), func(s string) (pieces []string) {
			for runes := []rune(s); len(runes) > 0; {
				n := 1 + r.IntN(len(runes))
				pieces, runes = append(pieces, string(runes[:n])), runes[n:]
			}
			return pieces
		})
		if diff := cmp.Diff(whole, fold(t, c.api, c.stream(t, to, events, 1+r.IntN(400)))); diff != "" {
			t.Errorf("whole -, stream +:\n%s", diff)
		}
		if diff := cmp.Diff(whole, fold(t, c.api, c.stream(t, to, []string{body}, 64))); diff != "" {
			t.Errorf("whole -, a stream made of it +:\n%s", diff)
		}
	})
}

func TestAStreamThatEndsEarlyIsNeverASuccess(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to API) {
		c := newConversation(from, "look")
		_, events := mock.Answer{Thought: "Hm", Signature: "s", Text: "Well", Calls: []mock.Call{{ID: "call_1", Name: "look", Arguments: `{"city":"Oslo"}`}}}.Respond(string(to), mock.Halves)
		afterStop := map[API]int{Chat: 1, Messages: 1, Converse: 1}[to] // events that follow the stop reason
		whole := strings.Join(events[:len(events)-afterStop], "")
		step := 7
		if testing.Short() {
			step = 211
		}
		for n := 0; n < len(whole)-len("\n\n"); n += step {
			stream := c.stream(t, target(to), []string{whole[:n]}, 4096)
			got := eventsOf(t, stream)
			if last := got[len(got)-1]; dig(last, "error") == nil && str(last, "type") != "response.failed" || strings.Contains(stream, "[DONE]") {
				t.Fatalf("after %d of %d bytes:\n%s", n, len(whole), stream)
			}
		}
	})
}

// The conversation goes to a provider, to the client's own API, to a third vendor, and back.
func TestReasoningReturnsOnlyToItsIssuer(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to API) {
		for _, asks := range []bool{true, false} {
			c := newConversation(from, "look")
			if asks {
				c.think()
			}
			_, response := c.ask(t, target(to), mock.Answer{Thought: "SECRET plan", Signature: "SECRET+sig", Text: "Looking", Calls: []mock.Call{{ID: "call_1", Name: "look", Arguments: "{}"}}})
			c.follow(response, "sunny")

			native := string(Native(from, []byte(c.body(false))))
			if decode(t, native); strings.Contains(native, marker) || !strings.Contains(native, "Looking") || !strings.Contains(native, "sunny") {
				t.Errorf("the client's own API gets %s", native)
			}
			for _, other := range providers {
				elsewhere := target(other)
				elsewhere.Provider, elsewhere.Family = "another", "another"
				if other == from {
					continue
				}
				if _, request := mustRequest(t, from, c.body(false), elsewhere); strings.Contains(request, "SECRET") || strings.Contains(request, marker) {
					t.Errorf("%s gets %s", other, request)
				}
			}
			_, response = c.ask(t, Target{API: map[bool]API{true: Converse, false: Gemini}[to == Gemini]}, mock.Answer{Thought: "other", Signature: "FOREIGN", Calls: []mock.Call{{ID: "call_2", Name: "look", Arguments: "{}"}}})
			c.follow(response, "cold")

			_, request := mustRequest(t, from, c.body(false), target(to))
			want := map[API]string{
				Chat:      `"content":"Looking","reasoning_content":"SECRET plan","tool_calls"`,
				Responses: `{"type":"reasoning","id":"rs_own","summary":[],"encrypted_content":"SECRET+sig"},{"type":"message","role":"assistant","content":"Looking"}`,
				Messages:  `[{"type":"thinking","thinking":"SECRET plan","signature":"SECRET+sig"},{"type":"redacted_thinking","data":"RSECRET+sig"},{"type":"text","text":"Looking"}`,
				Gemini:    `"args":{}},"thoughtSignature":"SECRET+sig"}`,
				Converse:  `[{"reasoningContent":{"reasoningText":{"text":"SECRET plan","signature":"SECRET+sig"}}},{"text":"Looking"}`,
			}[to]
			if !strings.Contains(request, want) || strings.Contains(request, "FOREIGN") {
				t.Errorf("asks for reasoning: %t. The issuer gets %s", asks, request)
			}
		}
	})
}

func TestNativeChangesNothingElse(t *testing.T) {
	for api, tc := range map[API]struct{ body, want string }{
		Chat: {
			`{ "messages":[{"tool_calls":[{"id":"c_bursar1_AA"}]}, {"tool_call_id": "c_bursar1_AA","content":"bursar1_"}],"x":1.0}`,
			`{ "messages":[{"tool_calls":[{"id":"c"}]}, {"tool_call_id": "c","content":"bursar1_"}],"x":1.0}`},
		Messages: {
			`{"messages":[{"content":[{"signature":"bursar1_A"}]}, {"content":[{"data":"bursar1_A"} , {"signature":"own"}, {"signature":"bursar1_A"}]},{"content":[]}]}`,
			`{"messages":[{"content":[{"signature":"own"}]},{"content":[]}]}`},
		Responses: {
			`{"input":[{"id":"msg_bursar1_1", "role":"assistant"},{"encrypted_content":"bursar1_A"},{"type":"function_call" , "id":"fc_bursar1_2"},{"id":"rs_own"}]}`,
			`{"input":[{"role":"assistant"},{"type":"function_call" },{"id":"rs_own"}]}`},
	} {
		if got := string(Native(api, []byte(tc.body))); got != tc.want {
			t.Errorf("%s:\n got %s\nwant %s", api, got, tc.want)
		}
		if got := Native(api, []byte(`{"messages":[{"content":"about bursar1_"}],"input":"bursar1_"}`)); got != nil {
			t.Errorf("%s: a text that only has the word became %s", api, got)
		}
	}
}
