package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
)

// withTalker runs f with a provider that answers each message with these, and then closes with a reason unless that is empty.
// handshakes gets what it is asked.
func withTalker(t *testing.T, kind string, messages []string, reason string, f func(r *socketRig, handshakes chan *http.Request)) {
	inVirtualTime(t, func(t *testing.T, on network) {
		handshakes := make(chan *http.Request, 10)
		url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			handshakes <- q
			conn, err := websocket.Accept(w, q, nil)
			if err != nil {
				return
			}
			defer conn.CloseNow()
			for _, _, err := conn.Read(t.Context()); err == nil; _, _, err = conn.Read(t.Context()) {
				for _, message := range messages {
					conn.Write(t.Context(), websocket.MessageText, []byte(message))
				}
				if reason != "" {
					conn.Close(4000, reason)
				}
			}
		}))
		f(newSocketRig(t, on, 100_000, Provider{
			ID: "talker", Kind: kind, BaseURL: url, Credential: longKey, WebSockets: []string{APIResponses, APIRealtime}, Models: []string{"talker"},
		}), handshakes)
	})
}

var longKey = "sk-proj-" + strings.Repeat("0123456789", 15)

func TestABrowserGetsOneOfItsSubprotocols(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		const key = keyProtocol + "acme"
		for _, path := range []string{"/v1/responses", voicePath} {
			for offered, want := range map[string]string{key + ", realtime": "realtime", key: key} {
				if got := r.dial(path, "Authorization", "", "Sec-WebSocket-Protocol", offered).conn.Subprotocol(); got != want {
					t.Errorf("%s chooses %q of %q", path, got, offered)
				}
			}
		}
	})
}

func TestAzuresPathsOpenSockets(t *testing.T) {
	t.Parallel()
	withTalker(t, KindAzure, nil, "", func(r *socketRig, handshakes chan *http.Request) {
		for path, want := range map[string]string{
			"/v1/realtime?model=talker":                                         "/openai/v1/realtime?model=talker",
			"/openai/v1/realtime?model=talker":                                  "/openai/v1/realtime?model=talker",
			"/openai/v1/responses":                                              "/openai/v1/responses",
			"/openai/realtime?api-version=2025-04-01-preview&deployment=talker": "/openai/realtime?api-version=2025-04-01-preview&deployment=talker",
		} {
			p := r.dial(path, "Authorization", "", "Api-Key", "acme", "OpenAI-Safety-Identifier", "u1")
			p.turn(`"model":"talker"`)
			if got := <-handshakes; got.RequestURI != want || got.Header.Get("Api-Key") != longKey || got.Header.Get("OpenAI-Safety-Identifier") != "u1" {
				r.Errorf("%s reaches the provider as %s with %v", path, got.RequestURI, got.Header)
			}
		}
		r.refusesHandshake(400, "transcription-only", "/v1/realtime?intent=transcription")
	})
}

func TestAProvidersSpentCreditIsNotTheCallersBudget(t *testing.T) {
	t.Parallel()
	events := []string{`{"type":"response.created","response":{"id":"r"}}`, `{"type":"error","code":"insufficient_quota","message":"No credit."}`}
	withTalker(t, KindOpenAI, events, "", func(r *socketRig, _ chan *http.Request) {
		p := r.dial("/v1/responses", "Originator", "codex_cli_rs")
		p.turn(`"model":"talker","store":false`)
		if e := p.expect("error"); e.Status != 0 || e.Error.Type != "" {
			r.Errorf("it has become %+v", e)
		}
	})
}

func TestASessionShowsNoCredential(t *testing.T) {
	t.Parallel()
	events := []string{`{"type":"response.done","response":{"status":"failed","id":"` + longKey + `"}}`}
	withTalker(t, KindOpenAI, events, ("bad key " + longKey)[:123], func(r *socketRig, _ chan *http.Request) {
		p := r.dial("/v1/realtime?model=talker")
		p.send(`{"type":"response.cancel"}`)
		if done, closed := p.expect("response.done"), p.expect("closed"); strings.Contains(done.Response.ID, "sk-") || closed.reason != "bad key ***" {
			r.Errorf("%+v %+v", done, closed)
		}
	})
}

func TestAHandshakeFailsOverToTheNextProvider(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		down := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "overloaded", http.StatusServiceUnavailable)
		}))
		r := newSocketRig(t, on, 100_000, Provider{ID: "down", Kind: KindOpenAI, BaseURL: down, Priority: -1, WebSockets: []string{APIRealtime}, Models: []string{"voice", "alone"}})
		r.refusesHandshake(503, "overloaded", "/v1/realtime?model=alone")
		p := r.dial(voicePath)
		for range 2 {
			p.say(1)
			p.expect("response.done")
		}
		p.conn.CloseNow()
		if lines := r.equalsBooks(); len(lines) != 2 || lines[1].Metadata[metadataProvider] != "open" {
			t.Errorf("%+v", lines)
		}
	})
}
