package guardrail

import (
	"encoding/base64"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func tokenOf(thoughts string) string {
	return tokenPrefix + base64.RawURLEncoding.EncodeToString([]byte(thoughts))
}

var anyToken = regexp.MustCompile(tokenPrefix + `[\w-]+`)

// revealed returns a body with its tokens decoded.
func revealed(body string) string {
	return anyToken.ReplaceAllStringFunc(body, func(token string) string {
		plain, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(token, tokenPrefix)) // an item's id is no base64
		return string(plain)
	})
}

// translated returns what a client gets of a provider's answer, after the guardrail.
func translated(t *testing.T, from, to translate.API, fields string, stream bool, a mock.Answer) string {
	t.Helper()
	request := fmt.Sprintf(`{"model":"m","stream":%t,%s}`, stream, fields)
	call, _, err := translate.Request(from, []byte(request), false, translate.Target{API: to, Model: "m", MaxOutput: 9000, Features: map[string]bool{"supports_reasoning": true}})
	if err != nil {
		t.Fatal(err)
	}
	whole, events := a.Respond(string(to), func(text string) []string { return []string{text[:len(text)/2], text[len(text)/2:]} })
	reply, s := call.Reply("id", 1, 0), newScreen(new(service))
	if stream {
		out := reply.End(reply.Feed(nil, []byte(strings.Join(events, ""))), nil)
		return string(must(io.ReadAll(s.Stream(&upstream{events: [][]byte{out}}, provider.Match(streamPaths[string(from)])))))
	}
	_, _, out := reply.Whole(200, []byte(whole))
	if masked := must(s.Body(t.Context(), Response, "", out)); masked != nil {
		out = masked
	}
	return string(out)
}

func TestOnlyReasoningThatIsSignedAndShownEscapesAMask(t *testing.T) {
	const hi = `"max_tokens":4000,"messages":[{"role":"user","content":"Hi"}]`
	const thinks = hi + `,"thinking":{"type":"enabled","budget_tokens":2000}`
	for _, c := range []struct {
		from   translate.API
		fields string
	}{{translate.Chat, hi}, {translate.Responses, `"input":"Hi"`}, {translate.Messages, hi}, {translate.Messages, thinks}} {
		for _, to := range []translate.API{translate.Chat, translate.Responses, translate.Messages, translate.Gemini, translate.Converse} {
			for _, stream := range []bool{false, true} {
				if c.from == to {
					continue
				}
				a := mock.Answer{Thought: "The card that we have on file for this customer is " + card, Signature: "sig", Calls: []mock.Call{{ID: "call_1", Name: "pay", Arguments: "{}"}}}
				got := revealed(translated(t, c.from, to, c.fields, stream, a))
				signedAndShown := c.fields == thinks && to == translate.Converse
				if strings.Contains(got, card) != signedAndShown || !strings.Contains(got, `"pay"`) {
					t.Errorf("%s at %s, stream %t: %s", c.from, to, stream, got)
				}
			}
		}
	}
}

func TestTheTextsOfATokenAreScanned(t *testing.T) {
	unsigned, masked := tokenOf(`[["i","","","So `+card+`",false]]`), tokenOf(`[["i","","","So [\"card\"]",false]]`)
	signed, shown := tokenOf(`[["i","","sig","So `+card+`",false]]`), tokenOf(`[["i","","sig","",false]]`)
	thinking := func(text, signature string) string {
		return `{"a":{"thinking":"` + text + `","signature":"` + signature + `"}}`
	}
	const mask = `[\"card\"]`
	mixed := tokenOf(`[["i","","","",false],["i","","sig","",false]]`)
	for _, c := range []struct {
		d          Direction
		body, want string
	}{
		{Request, `{"id":"c_` + unsigned + `"}`, `{"id":"c_` + masked + `"}`},
		{Request, `{"call_id":"a_` + unsigned + `"}`, `{"call_id":"a_` + masked + `"}`},
		{Request, `{"tool_call_id":"a ` + card + `_` + unsigned + `"}`, `{"tool_call_id":"a ` + mask + `_` + masked + `"}`},
		{Request, `{"id":"c_\u0062ursar1_x_` + unsigned + `"}`, `{"id":"c_\u0062ursar1_x_` + masked + `"}`},
		{Request, `{"data":"` + unsigned + `","type":"redacted_thinking"}`, `{"data":"` + masked + `","type":"redacted_thinking"}`},
		{Request, `{"encrypted_content":"` + signed + `"}`, ""},
		{Response, `{"encrypted_content":"` + signed + `"}`, `{"encrypted_content":"` + tokenOf("[]") + `"}`},
		{Request, thinking(card, shown), ""},
		{Request, thinking(card, mixed), thinking(mask, mixed)},
		{Response, thinking(card, ""), thinking(mask, "")},
		{Response, `{"reasoningContent":{"reasoningText":{"text":"` + card + `"}}}`, `{"reasoningContent":{"reasoningText":{"text":"` + mask + `"}}}`},
		{Request, `{"id":"c_` + tokenOf(`[1,{"a":[]},[],[null,[2]]]`) + `","signature":"bursar1_A","data":"` + tokenOf(`7`) + `"}`, ""},
	} {
		if got := string(must(newScreen(new(service)).Body(t.Context(), c.d, "", []byte(c.body)))); got != c.want {
			t.Errorf("%s %s:\n got %s\nwant %s", c.d, revealed(c.body), revealed(got), revealed(c.want))
		}
	}
	forged := `{"id":"c_` + tokenOf(`[["i","","sig","`+banned+`",false]]`) + `"}`
	if _, err := newScreen(new(service)).Body(t.Context(), Request, "", []byte(forged)); codeOf(err) != client.CodeGuardrailBlocked {
		t.Errorf("a token with a banned text: %v", err)
	}
}

func TestAMessageBetweenAgentsIsScanned(t *testing.T) {
	const value = `"encrypted_content":"to:` + banned + `"`
	for part, scanned := range map[string]bool{
		`"type":"encrypted_content",` + value:                                    true,
		value + `,"type":"encrypted_content"`:                                    true,
		`"encrypted_content":"a","type":"encrypted_content",` + value:            true,
		strings.Repeat(`"type":"a",`, 9) + value + `,"type":"encrypted_content"`: true,
		`"type":"encrypted_content","encrypted_content":"gAAAA` + banned + `"`:   false,
		`"type":"reasoning",` + value:                                            false,
	} {
		_, err := newScreen(new(service)).Body(t.Context(), Request, "", []byte(`{"input":[{"type":"agent_message","content":[{`+part+`}]}]}`))
		if (codeOf(err) == client.CodeGuardrailBlocked) != scanned {
			t.Errorf("%s: %v", part, err)
		}
	}
}
