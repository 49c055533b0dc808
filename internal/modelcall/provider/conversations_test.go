package provider

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// readFacts returns all that a body's request says.
func readFacts(r *Request, err error) []any {
	if err != nil {
		return []any{err}
	}
	found, err := r.References()
	rest := *r
	rest.prompt.layout, rest.references = layout{}, nil
	return []any{found, err, rest}
}

// plainMessages and rareMessages have a %s for a text.
var (
	plainMessages = []string{
		`{"role":"user","content":%s}`,
		` { "role" : "assistant", "content":[{"type":"text","text":%s,"cache_control":{"type":"ephemeral"}}] } `,
		`{"role":"user","content":[{"type":"text","text":%s,"cache_control":{"ttl":"1h"}}]}`,
		`{"role":"user","content":[{"type":"input_audio","text":%s,"prompt_cache_breakpoint":true}]}`,
		`{"role":"tool","n":[1,2.5,null],"url":%s}`, `%s`, `[%s]`,
	}
	rareMessages = []string{
		`{"role":"user","content":[{"type":"file","file":{"file_id":"file-1"},"text":%s}]}`,
		`{"type":"reasoning","id":"rs_1","summary":%s}`,
		`{"type":"code_interpreter_call","container_id":"cntr_1","code":%s}`,
		`{"type":"additional_tools","tools":[{"type":"web_search"}],"note":%s}`,
	}
)

func TestAGrowingConversationIsReadAsWithoutCheckpoints(t *testing.T) {
	apis := [][2]string{
		{"/v1/chat/completions", "messages"}, {"/v1/messages", "messages"}, {"/v1/responses", "input"},
		{"/v1beta/models/m:generateContent", "contents"}, {"/model/m/converse", "messages"},
	}
	heads := []string{"", `"system":[{"text":"Be brief.","cache_control":{"ttl":"12h"}}],`, `"tools":[{"type":"code_interpreter","container":"cntr_0"}],`, `"input":[{"role":"user"}],`}
	tails := []string{"", "", "", `,{"content":[{"file_id":"file-2"}]}`, `,{"role":}`, ",", "]"}
	var known Conversations
	for seed := range uint64(15) {
		random, api := rand.New(rand.NewPCG(seed, 0)), apis[seed%5]
		message := func(kinds []string) string {
			text := strings.Repeat(fmt.Sprintf("line %d\n\t\"x\"", random.IntN(1000)), []int{0, 3, 30, 300}[random.IntN(4)])
			return fmt.Sprintf(kinds[random.IntN(len(kinds))], fmt.Sprintf("%q", text))
		}
		var messages []string
		resumed := 0
		for turn := range 40 {
			for range 1 + random.IntN(6) {
				messages = append(messages, message(plainMessages))
			}
			if seed >= 5 && turn == int(seed) {
				messages = append(messages, message(rareMessages[seed%4:][:1]))
			}
			if random.IntN(4) == 0 { // as when a cache marker moves
				messages[max(0, len(messages)-1-random.IntN(8))] = message(plainMessages)
			}
			body := fmt.Appendf(nil, `{%s%q:[%s%s],"model":"m"}`, heads[random.IntN(len(heads))], api[1], strings.Join(messages, ","), tails[random.IntN(len(tails))])
			r, skipped, err := known.read("acme", Match(api[0]), body)
			if got, want := readFacts(r, err), readFacts(Read(Match(api[0]), body)); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, turn %d, after skipping %d bytes: %.1500v\nwant %.1500v", seed, turn, skipped, fmt.Sprint(got[:min(2, len(got))]), fmt.Sprint(want[:min(2, len(want))]))
			}
			if skipped > len(body)/2 {
				resumed++
			}
		}
		if seed < 5 && resumed < 8 {
			t.Errorf("%s: only %d of 40 requests were resumed in their second half", api[0], resumed)
		}
	}
}

func longConversation(first string) []byte {
	return []byte(`{"model":"m","messages":[` + first + strings.Repeat(`,{"role":"user","content":"`+strings.Repeat("word ", 600)+`"}`, 20) + `]}`)
}

func TestAKnownConversationStillNamesItsStoredObjects(t *testing.T) {
	var known Conversations
	body := longConversation(`{"role":"user","content":[{"type":"file","file":{"file_id":"file-1"}}]}`)
	for call := range 3 {
		r, skipped, err := known.read("acme", Match("/v1/chat/completions"), body)
		if err != nil || (skipped > 0) != (call > 0) {
			t.Fatalf("call %d skips %d bytes: %v", call, skipped, err)
		}
		if found, _ := r.References(); len(found) != 1 || found[0].ID != "file-1" {
			t.Errorf("call %d names %v", call, found)
		}
	}
}

func TestOnlyTheSameBytesOfTheSameAccountAreSkipped(t *testing.T) {
	var known Conversations
	skips := func(account string, body []byte) int {
		_, skipped, _ := known.read(account, Match("/v1/chat/completions"), body)
		return skipped
	}
	body := longConversation(`{"role":"user","content":"a"}`)
	if first, again := skips("acme", body), skips("acme", body); first != 0 || again < len(body)-2*blockBytes {
		t.Errorf("%d and then %d of %d bytes are skipped", first, again, len(body))
	}
	if n := skips("globex", body); n != 0 {
		t.Errorf("another account skips %d bytes", n)
	}
	if n := skips("acme", longConversation(`{"role":"user","content":"b"}`)); n != 0 {
		t.Errorf("%d bytes are skipped after another first message", n)
	}
}

// FuzzKnownConversation changes a conversation after it has been read.
func FuzzKnownConversation(f *testing.F) {
	body := longConversation(`{"role":"user","content":"a"}`)
	f.Add(uint16(len(body)-2), `,{"file_id":"file-1"}`)
	f.Add(uint16(3*blockBytes), `"},{"container":"c","x":"`)
	f.Add(uint16(1), `"input":[{}],`)
	f.Fuzz(func(t *testing.T, at uint16, insert string) {
		var known Conversations
		e, i := Match("/v1/chat/completions"), int(at)%len(body)
		changed := []byte(string(body[:i]) + insert + string(body[i:]))
		for _, b := range [][]byte{body, changed, changed, body} {
			if got, want := readFacts(known.ReadAs("acme", e, "", b)), readFacts(Read(e, b)); !reflect.DeepEqual(got, want) {
				t.Fatalf("with %q at %d, it is read otherwise", insert, i)
			}
		}
	})
}
