package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/test/socketmock"
)

// socketRig is a rig whose provider serves both kinds of sockets.
type socketRig struct {
	*rig
	mock *socketmock.Provider
}

func newSocketRig(t *testing.T, on network, limit int64, more ...Provider) *socketRig {
	mock := &socketmock.Provider{Key: companyKey, Pause: 10 * time.Millisecond}
	transport := &http.Transport{}
	on.join(transport)
	r := &socketRig{&rig{T: t, on: on, http: &http.Client{Transport: transport}, node: newNode(t, on, limit)}, mock}
	open := Provider{
		ID: "open", Kind: KindOpenAI, BaseURL: on.serve(t, mock) + "/v1", Credential: companyKey, WebSockets: []string{APIResponses, APIRealtime},
		Models: []string{"m", "opus", "voice", "whisper-1", "scribe"}, Aliases: map[string]string{"talk": "voice"},
	}
	r.open(t.TempDir(), Fixed(append(more, open)))
	return r
}

func withSockets(t *testing.T, limit int64, f func(t *testing.T, r *socketRig)) {
	t.Helper()
	inVirtualTime(t, func(t *testing.T, on network) { f(t, newSocketRig(t, on, limit)) })
}

// event is a message to a client.
type event struct {
	Type     string
	Lane     string `json:"stream_id"`
	Status   int
	Headers  map[string]string
	Limits   json.RawMessage `json:"rate_limits"`
	Response struct{ ID, Status string }
	Error    struct {
		Type, Code, Message string
		EventID             string `json:"event_id"`
		Headers             map[string]string
	}
	closed websocket.StatusCode // Type is "closed"
	reason string
}

// peer is a client's socket, which is read all the time.
type peer struct {
	*testing.T
	conn   *websocket.Conn
	events chan event
}

func (r *socketRig) handshake(path string, header ...string) (*websocket.Conn, *http.Response, error) {
	h := http.Header{"Authorization": {"Bearer acme"}}
	for i := 0; i < len(header); i += 2 {
		h.Set(header[i], header[i+1])
	}
	return websocket.Dial(context.Background(), r.url+path, &websocket.DialOptions{HTTPClient: r.http, HTTPHeader: h, Subprotocols: list(h.Get("Sec-WebSocket-Protocol"))})
}

func (r *socketRig) dial(path string, header ...string) *peer {
	r.Helper()
	conn, resp, err := r.handshake(path, header...)
	if err != nil {
		body, _ := io.ReadAll(resp.Body)
		r.Fatalf("%v: %s", err, body)
	}
	conn.SetReadLimit(-1)
	p := &peer{r.T, conn, make(chan event, 20_000)}
	r.Cleanup(func() { conn.CloseNow(); time.Sleep(10 * time.Millisecond) })
	go func() {
		for {
			var e event
			_, frame, err := conn.Read(context.Background())
			if err != nil {
				e.Type = "closed"
				e.closed, e.reason, _ = socket.CloseReason(err)
				p.events <- e
				return
			}
			if err := json.Unmarshal(frame, &e); err != nil {
				e.Type = "malformed: " + string(frame)
			}
			p.events <- e
		}
	}()
	return p
}

func (r *socketRig) refusesHandshake(status int, text, path string, header ...string) {
	r.Helper()
	conn, resp, err := r.handshake(path, header...)
	if err == nil {
		conn.CloseNow()
		r.Fatalf("%s %v is accepted", path, header)
	}
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(body), text) || strings.Contains(string(body), companyKey) {
		r.Errorf("%s %v: %d %s, want %d %s", path, header, resp.StatusCode, body, status, text)
	}
}

func (p *peer) send(format string, a ...any) {
	_ = p.conn.Write(context.Background(), websocket.MessageText, fmt.Appendf(nil, format, a...))
}

// next returns the next event of one of the types, or the next error or close.
func (p *peer) next(types ...string) event {
	p.Helper()
	for {
		select {
		case e := <-p.events:
			if slices.Contains(types, e.Type) || e.Type == "error" || e.Type == "closed" {
				return e
			}
		case <-time.After(time.Hour):
			p.Fatalf("no %v", types)
		}
	}
}

func (p *peer) expect(kind string) event {
	p.Helper()
	e := p.next(kind)
	if e.Type != kind {
		p.Fatalf("got %+v, want %s", e, kind)
	}
	return e
}

func (p *peer) expectError(status int, text string) event {
	p.Helper()
	e := p.next("response.completed", "response.done")
	if e.Type != "error" || e.Status != status || !strings.Contains(e.Error.Code+" "+e.Error.Message, text) {
		p.Fatalf("got %+v, want %d %s", e, status, text)
	}
	return e
}

func (p *peer) turn(members string) { p.send(`{"type":"response.create",%s}`, members) }

// equalsBooks holds each line to a bill of the provider's, amount by amount.
func (r *socketRig) equalsBooks() []client.Event {
	r.Helper()
	time.Sleep(time.Minute)
	var booked, billed []string
	show := func(model string, u map[string]int64) string {
		maps.DeleteFunc(u, func(_ string, n int64) bool { return n == 0 })
		return fmt.Sprint(model, u)
	}
	for _, b := range r.mock.Bills() {
		billed = append(billed, show(b.Model, b.Usage))
	}
	isVoid := func(e client.Event) bool { return e.Usage["requests"] == 0 } // of a check that was given up
	lines := slices.DeleteFunc(r.node.lines(r.T, len(billed)), isVoid)
	for _, e := range lines {
		if booked = append(booked, show(e.Model, maps.Clone(e.Usage))); e.Metadata[metadataTransport] != transportWebSocket || len(e.Uncertain) > 0 {
			r.Errorf("a line has %v %v", e.Metadata, e.Uncertain)
		}
	}
	slices.Sort(booked)
	if slices.Sort(billed); !slices.Equal(booked, billed) {
		r.Errorf("the ledger has\n%s\nand the provider bills\n%s", strings.Join(booked, "\n"), strings.Join(billed, "\n"))
	}
	return lines
}

func TestEachTurnIsACall(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/responses", "Bursar-Metadata", "run=1,bursar.transport=pigeon")
		p.turn(`"model":"m","store":false,"generate":false,"input":"` + strings.Repeat("word ", 4000) + `"`)
		line := p.expect("response.created").Headers["bursar-event"]
		parent := p.expect("response.completed").Response.ID
		if u := r.node.lastCheck.Usage; u["output_tokens"] != 1 || r.node.extensions > 0 {
			t.Errorf("a warm-up reserves %v, and grows %d times", u, r.node.extensions)
		}
		for range 2 {
			p.turn(`"model":"m","store":false,"input":"and?","previous_response_id":"` + parent + `"`)
			parent = p.expect("response.completed").Response.ID
			if u := r.node.lastCheck.Usage; u["input_tokens"] < 5000 {
				t.Errorf("a continuation reserves %v", u)
			}
		}
		if r.mock.Sockets() != 1 {
			t.Errorf("the provider has %d sockets", r.mock.Sockets())
		}
		if lines := r.equalsBooks(); len(lines) != 3 || lines[0].Metadata["run"] != "1" || lines[0].ID != line {
			t.Errorf("%+v", lines)
		}
	})
}

func TestEachTurnIsJudgedAndARefusalLeavesTheSocketOpen(t *testing.T) {
	t.Parallel()
	withSockets(t, 600, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/responses", "Originator", "codex_exec")
		r.node.with(func() { r.node.blocks = "opus" })
		p.turn(`"model":"opus","input":"x","stream_id":"a"`)
		if e := p.expectError(403, "blocked"); e.Lane != "a" || e.Headers["bursar-code"] != "model_blocked" {
			t.Errorf("%+v", e)
		}
		p.turn(`"model":"unknown","input":"x"`)
		p.expectError(404, "over a WebSocket")
		p.turn(`"model":"m","input":"x"`)
		p.expect("response.completed")

		for _, when := range []string{"in the middle", "at the start"} {
			p.turn(`"model":"m","input":"[[out=5000]] ` + strings.Repeat("word ", 100) + `"`)
			e := p.expectError(429, "budget")
			if promo := "x-codex-promo-message"; e.Error.Type != "usage_limit_reached" || !strings.Contains(e.Headers[promo], "budget") || e.Error.Headers[promo] == "" {
				t.Errorf("%s: %+v", when, e)
			}
		}
		if lines := r.equalsBooks(); len(lines) != 2 || r.node.spent() > 600 {
			t.Errorf("%d lines, and %d of 600 tokens are spent", len(lines), r.node.spent())
		}
		r.node.with(func() { r.node.limit = 10_000 })
		p.turn(`"model":"m","input":"x"`)
		p.expect("response.completed")
	})
}

func TestACutInOneLaneLeavesTheOthers(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/responses")
		p.turn(`"model":"m","input":"[[out=300]]","stream_id":"slow"`)
		p.turn(`"model":"m","input":"[[close]]","stream_id":"broken"`)
		p.turn(`"model":"m","input":"x","stream_id":"slow"`)
		if e := p.expectError(502, "connection has ended"); e.Lane != "broken" {
			t.Errorf("%+v", e)
		}
		if first, second := p.expect("response.completed"), p.expect("response.completed"); first.Lane != "slow" || second.Response.ID != "resp_3" {
			t.Errorf("%+v, then %+v", first, second)
		}
		r.equalsBooks()
	})
}

func TestAParentThatIsOutOfReachIsNotFound(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/responses")
		p.turn(`"model":"m","store":false,"input":"x"`)
		continues := `"model":"m","input":"x","previous_response_id":"` + p.expect("response.completed").Response.ID + `"`
		p.turn(continues + `,"stream_id":"other"`)
		p.expectError(400, codeParentLost)

		other, sent := r.dial("/v1/responses", "Authorization", "Bearer globex"), len(r.mock.Received())
		other.turn(continues)
		if other.expectError(400, codeParentLost); len(r.mock.Received()) > sent {
			t.Error("the provider has got another account's id")
		}
		r.equalsBooks()
	})
}

func TestATurnFailsOverUnlessItContinuesAResponse(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		first, down := &socketmock.Provider{Key: companyKey}, false
		url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if down {
				http.Error(w, "busy", http.StatusServiceUnavailable)
				return
			}
			first.ServeHTTP(w, q)
		}))
		r := newSocketRig(t, on, 0, Provider{ID: "first", Kind: KindOpenAI, BaseURL: url + "/v1", Credential: companyKey, Priority: -1, WebSockets: []string{APIResponses}})
		p := r.dial("/v1/responses")
		p.turn(`"model":"m","input":"x"`)
		parent := p.expect("response.completed").Response.ID
		down = true
		p.turn(`"model":"m","input":"x","stream_id":"new","previous_response_id":"` + parent + `"`)
		p.expectError(400, codeParentLost)
		p.turn(`"model":"m","input":"x","stream_id":"new"`)
		p.expect("response.completed")
		if lines := r.node.lines(t, 2); len(lines) != 2 || lines[1].Metadata["provider"] != "open" {
			t.Errorf("%+v", lines)
		}
	})
}

func TestOnlyKnownMessagesReachTheProvider(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/responses")
		for frame, want := range map[string]string{
			`{"type":"response.inject"}`:                                    "cannot tell what they cost",
			`{"type":"content_part_buffer.create"}`:                         "cannot tell what they cost",
			`{"type":"response.interrupt","type":"response.create"}`:        "both",
			`{"Type":"response.create"}`:                                    "Send it as",
			`{"model":"m"}`:                                                 "'type'",
			`[`:                                                             "not a JSON object",
			`{"type":"response.create","model":"m","input":tru}`:            "not a JSON object",
			`{"type":"response.create","input":"x"}`:                        "'model'",
			`{"type":"response.create","model":"m","background":true}`:      "background",
			`{"type":"response.create","model":"m","stream_id":7}`:          "stream_id",
			`{"type":"response.interrupt","response_id":"r","mode":"rest"}`: "must be discard_partial_items",
		} {
			p.send("%s", frame)
			p.expectError(400, want)
		}
		p.conn.Write(t.Context(), websocket.MessageBinary, []byte(`{"type":"response.create","model":"m"}`))
		p.expectError(400, "binary")
		p.send(`{"type":"response.steer","previous_response_id":"resp_1","input":"left"}`)
		if e := p.expect("response.steer.failed"); e.Error.Code != "steering_not_supported" {
			t.Errorf("%+v", e)
		}
		if got := r.mock.Received(); len(got) > 0 {
			t.Errorf("the provider has got %v", got)
		}
		secret := "bk_" + strings.Repeat("aB3", 17)
		p.turn("\n" + `"model":"m","input":"[[out=900]]"`)
		p.send(`{"type":"response.interrupt","response_id":%q,"mode":"discard_partial_items","note":%q}`, p.expect("response.created").Response.ID, secret)
		p.expect("response.incomplete")
		if r.equalsBooks(); strings.Contains(fmt.Sprint(r.mock.Received()), secret) {
			t.Error("the provider has got a key")
		}
	})
}

func TestAClientThatLeavesEndsItsTurns(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/responses")
		p.turn(`"model":"m","input":"[[out=5000]]"`)
		p.turn(`"model":"m","input":"waits"`)
		p.expect("response.output_text.delta")
		p.conn.CloseNow()
		if lines := r.equalsBooks(); len(lines) != 1 || lines[0].Usage["output_tokens"] > 10 || r.mock.Sockets()+int(r.gateway.sockets.open.Used()+r.gateway.waiting.Used()) > 0 {
			t.Errorf("%+v, with %d sockets", lines, r.mock.Sockets())
		}
	})
}

func TestSocketsAreBounded(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		idle, began := r.dial("/v1/responses"), time.Now()
		idle.expectError(400, codeSocketEnded)
		if e := idle.expect("closed"); e.closed != socket.GoingAway || time.Since(began) != socket.MaxIdle {
			t.Errorf("%+v after %v", e, time.Since(began))
		}

		hasty, began := r.dial("/v1/responses"), time.Now()
		for range 2000 {
			hasty.send(`{}`)
		}
		if took := time.Since(began); took < 1900*time.Millisecond {
			t.Errorf("2,000 messages were read in %v", took)
		}

		busy := r.dial("/v1/responses")
		for range maxLaneTurns + 2 {
			busy.turn(`"model":"m","input":"[[out=100]]"`)
		}
		busy.expectError(503, "Too many requests are waiting")
		busy.conn.CloseNow()

		large := r.dial("/v1/responses")
		go large.conn.Write(t.Context(), websocket.MessageText, make([]byte, socket.MaxMessage+1))
		large.expectError(413, "over 32 MiB")
		large.expect("closed")

		time.Sleep(time.Minute) // until those have given their shares back
		for r.gateway.sockets.open.Take("acme", 1, maxSockets) {
		}
		r.refusesHandshake(503, "too many WebSockets open", "/v1/responses")
		r.dial("/v1/responses", "Authorization", "Bearer globex")
	})
}

func TestSocketsDrain(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		turns, voice, idle := r.dial("/v1/responses"), r.dial("/v1/realtime?model=voice"), r.dial("/v1/responses")
		turns.turn(`"model":"m","input":"[[out=200]]"`)
		voice.send(`{"type":"response.create","response":{"instructions":"[[out=200]]"}}`)
		turns.expect("response.created")
		voice.expect("response.created")
		r.gateway.DrainSockets()
		r.refusesHandshake(503, "stopping", "/v1/responses")
		turns.expect("response.completed")
		voice.expect("response.done")
		for _, p := range []*peer{idle, turns, voice} {
			p.expectError(400, codeSocketEnded)
			p.expect("closed")
		}
		r.equalsBooks()
	})
}

func TestAwaitCallsWaitsOnlyForTheTurnsFromBefore(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newSocketRig(t, on, 0)
		early, late := r.dial("/v1/responses"), r.dial("/v1/responses")
		early.turn(`"model":"m","input":"[[out=200]]"`)
		early.expect("response.created")
		var over atomic.Bool
		go func() {
			r.gateway.AwaitCalls(t.Context())
			over.Store(true)
		}()
		if synctest.Wait(); over.Load() {
			t.Error("the running turn is not waited for")
		}
		late.turn(`"model":"m","input":"[[out=2000]]"`)
		late.expect("response.created")
		early.expect("response.completed")
		if time.Sleep(50 * time.Millisecond); !over.Load() {
			t.Error("an idle socket or a later turn is waited for")
		}
		late.expect("response.completed")
		r.equalsBooks()
	})
}

func TestHandshakesThatAreRefused(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newSocketRig(t, on, 0)
		r.refusesHandshake(401, "invalid_api_key", "/v1/responses", "Authorization", "Bearer nobody")
		r.refusesHandshake(426, "only at /v1/responses", "/v1/chat/completions")
		r.refusesHandshake(400, "?model=NAME", "/v1/realtime")
		r.refusesHandshake(404, "over a WebSocket", "/v1/realtime?model=other")
		r.gateway.opts.Origins = []string{"https://app.example.com"}
		r.refusesHandshake(403, "origin", "/v1/responses", "Origin", "https://else.example.com")

		providers := r.gateway.opts.Providers.(Fixed)
		providers[0].Credential = companyKey + "-old"
		r.refusesHandshake(502, "has rejected the credential", "/v1/realtime?model=voice")
		providers[0].WebSockets = []string{APIRealtime}
		r.refusesHandshake(426, "turn on WebSockets", "/v1/responses")
		r.node.lines(t, 0)
	})
}

func TestAStrictTurnHasItsLimitLowered(t *testing.T) {
	t.Parallel()
	withSockets(t, 500, func(t *testing.T, r *socketRig) {
		r.node.strict = true
		p := r.dial("/v1/responses")
		p.turn(`"model":"m","input":"[[out=5000]]"`)
		p.expect("response.incomplete")
		if r.equalsBooks(); r.node.spent() > 500 {
			t.Errorf("%d of 500 tokens are spent", r.node.spent())
		}
	})
}
