package gateway

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"log"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/test/socketmock"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const voicePath = "/v1/realtime?model=voice"

// sound sends so many seconds of speech, or of silence, without a pause.
func (p *peer) sound(seconds int, sample byte) {
	piece := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{sample}, socketmock.BytesASecond))
	for range seconds {
		p.send(`{"type":"input_audio_buffer.append","audio":%q}`, piece)
	}
}

func (p *peer) say(seconds int) {
	p.sound(seconds, 1)
	p.sound(1, 0)
}

func (p *peer) update(members string) {
	p.send(`{"type":"session.update","event_id":"mine","session":{"type":"realtime",%s}}`, members)
}

func (n *node) reserved() (held int64, count int) {
	time.Sleep(time.Second)
	n.with(func() { held, count = n.held(), len(n.holds) })
	return held, count
}

func TestASessionIsChargedAsTheProviderReports(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial("/v1/realtime?model=talk", "Authorization", "", "Sec-WebSocket-Protocol", "realtime, "+keyProtocol+"acme")
		p.expect("session.created")
		if _, count := r.node.reserved(); count != 1 || r.node.lastCheck.OnExpiry != nil {
			t.Fatalf("an idle session has %d reservations, which expire as %+v", count, r.node.lastCheck.OnExpiry)
		}
		for _, transcriber := range []string{"whisper-1", "scribe"} {
			p.update(`"model":"talk","audio":{"input":{"transcription":{"model":"` + transcriber + `"}}}`)
			p.expect("session.updated")
			p.say(30)
			p.expect("response.done")
		}
		if held, count := r.node.reserved(); count != 2 || held < 600 {
			t.Errorf("after 60 s of speech, the session has %d reservations of %d tokens", count, held)
		}
		p.send(`{"type":"conversation.item.create","item":{"type":"message","role":"user","content":[{"type":"input_text","text":"[[out=700]]"}]}}`)
		p.send(`{"type":"response.create","response":{"output_modalities":["text"]}}`)
		p.send(`{"type":"response.create","response":{"conversation":"none"}}`)
		p.send(`{"type":"response.create","event_id":"too_many"}`)
		if e := p.expect("error"); e.Error.EventID != "too_many" {
			t.Errorf("%+v", e)
		}
		p.expect("response.done")
		p.expect("response.done")
		p.conn.Close(websocket.StatusNormalClosure, "")
		if lines := r.equalsBooks(); len(lines) != 6 || len(r.node.stored) > 0 || r.mock.Sockets() > 0 {
			t.Errorf("%d lines, stored responses %v, %d sockets", len(lines), r.node.stored, r.mock.Sockets())
		}
	})
}

func TestAResponseIsCanceledAtTheLimitAndCharged(t *testing.T) {
	t.Parallel()
	withSockets(t, 1000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.update(`"instructions":"[[out=4000]]"`)
		p.say(2)
		if e := p.expect("response.done"); e.Response.Status != "cancelled" {
			t.Errorf("%+v", e)
		}
		p.expectError(429, "budget")
		if e := p.expect("closed"); e.closed != socket.Refused {
			t.Errorf("%+v", e)
		}
		if lines := r.equalsBooks(); lines[0].Basis != client.BasisTold || r.node.spent() > 1000 || r.node.spent() < 800 {
			t.Errorf("%d of 1,000 tokens are spent: %+v", r.node.spent(), lines)
		}
		r.node.with(func() { r.node.used = 1000 })
		r.refusesHandshake(429, "budget", voicePath)
	})
}

func TestAudioThatCannotBeReservedDoesNotGoOut(t *testing.T) {
	t.Parallel()
	withSockets(t, 1000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.say(120)
		p.expectError(429, "budget")
		if lines := r.equalsBooks(); len(lines) > 0 {
			t.Errorf("%+v", lines)
		}
	})
}

func TestSilenceDoesNotUseUpABudget(t *testing.T) {
	t.Parallel()
	withSockets(t, 2200, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		for range 6 * 60 {
			p.sound(1, 0)
			time.Sleep(time.Second)
		}
		p.say(1)
		p.expect("response.done")
		p.conn.CloseNow()
		r.equalsBooks()
	})
}

func TestASessionHasTheSettingsThatItsClientKnowsOf(t *testing.T) {
	t.Parallel()
	const rules = `"instructions":"Only our shop.",`
	for _, c := range []struct {
		members, refusal string
		ends             bool
	}{
		{members: `"model":"opus"`},
		{members: `"audio":{"input":{"transcription":{"model":"scribe"}}}`, refusal: "blocked"},
		{members: `"audio":{"input":{"transcription":{"model":"unknown"}}}`, refusal: "not configured"},
		{members: `"input_audio_transcription":{"model":"scribe"}`, refusal: "blocked"},
		{members: `"prompt":{"id":"pmpt_of_another_tenant"}`, refusal: "was not found", ends: true},
		{members: `"tools":[]},"Session":{"tools":[]`, refusal: "which is ambiguous", ends: true},
	} {
		withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
			r.node.blocks = "scribe"
			p := r.dial(voicePath)
			if p.update(rules + c.members); c.refusal != "" {
				if e := p.expect("error"); !strings.Contains(e.Error.Message, c.refusal) || e.Error.EventID != "mine" {
					t.Errorf("%s: %+v", c.members, e)
				}
			}
			if c.ends {
				if e := p.expect("closed"); e.closed != socket.Refused || len(r.equalsBooks()) > 0 {
					t.Errorf("%s: %+v", c.members, e)
				}
				return
			}
			p.expect("session.updated")
			p.say(1)
			p.expect("response.done")
			p.conn.CloseNow()
			got := r.mock.Received()[0]
			if lines := r.equalsBooks(); len(lines) != 1 || !strings.Contains(got, "Only our shop.") || strings.Contains(got, "opus") || strings.Contains(got, "transcription") {
				t.Errorf("%s: the provider has got %s, and there are %d lines", c.members, got, len(lines))
			}
		})
	}
}

func TestASessionsMessagesAreJudged(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.send(`{"type":"response.create","response":{"model":"opus"}}`)
		p.expectError(400, "open a new session")
		p.send(`{"type":"transcription_session.update"}`)
		p.expectError(400, "cannot tell what they cost")
		if got := r.mock.Received(); len(got) > 0 {
			t.Errorf("the provider has got %v", got)
		}
		p.say(1)
		p.expect("response.done")

		r.node.with(func() { r.node.blocks = "voice" }) // as a revoked key does, it stops a session that has its reservation
		time.Sleep(replaceAfter)
		p.say(1)
		for e := p.next(); e.Type != "closed"; e = p.next() {
		}
		if lines := r.equalsBooks(); len(lines) != 1 {
			t.Errorf("%+v", lines)
		}
	})
}

func TestARunningResponseOutlastsARefusalOfTheNext(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.update(`"instructions":"[[out=100]]"`)
		p.expect("session.updated")
		r.node.reserved()
		r.node.with(func() { r.node.blocks = "voice" }) // as a rate limit does, it refuses only new reservations
		p.say(1)
		if e := p.expect("response.done"); e.Response.Status != "completed" {
			t.Errorf("%+v", e)
		}
		p.expectError(403, "blocked")
		p.expect("closed")
		r.equalsBooks()
	})
}

func TestAReservationIsGivenBackBeforeItIsReplaced(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		r.node.with(func() { r.node.releaseTakes = 200 * time.Millisecond })
		p := r.dial(voicePath)
		time.Sleep(replaceAfter + time.Second)
		p.sound(1, 0)
		if held, count := r.node.reserved(); count != 1 || r.node.peak() != held {
			t.Errorf("%d reservations have %d tokens, and had %d at once", count, held, r.node.peak())
		}
		p.conn.CloseNow()
		r.equalsBooks()
	})
}

func TestWhatTheProviderHasRefusedIsNotReserved(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.expect("session.created")
		p.update(`"type":"wrong","audio":{"input":{"transcription":{"model":"scribe"}}}`)
		p.expect("error")
		if _, count := r.node.reserved(); count != 1 {
			t.Errorf("the session has %d reservations", count)
		}
	})
}

func TestASessionLeavesNothingForTheClientsClose(t *testing.T) {
	var warnings bytes.Buffer
	before := log.Writer()
	log.SetOutput(&warnings)
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.say(1)
		p.expect("response.done")
		p.conn.CloseNow()
		r.equalsBooks()
	})
	if log.SetOutput(before); strings.Contains(warnings.String(), "reservations") {
		t.Error(warnings.String())
	}
}

func TestThePayersRateLimitsStayAtTheGateway(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.say(1)
		if e := p.next("rate_limits.updated", "response.done"); e.Type != "response.done" {
			t.Errorf("%+v", e)
		}
	})
}

func TestASessionCancelsWhateverADisconnectWouldDo(t *testing.T) {
	t.Parallel()
	for _, hangup := range []string{OnHangupDrain, OnHangupFinish} {
		inVirtualTime(t, func(t *testing.T, on network) {
			mock := &socketmock.Provider{Key: companyKey, Output: 4000, Pause: 10 * time.Millisecond}
			r := newSocketRig(t, on, 1000, Provider{
				ID: "first", Kind: KindOpenAI, BaseURL: on.serve(t, mock) + "/v1", Credential: companyKey, WebSockets: []string{APIRealtime},
				Models: []string{"other-voice"}, OnHangup: hangup,
			})
			r.mock = mock
			p := r.dial("/v1/realtime?model=other-voice")
			p.say(1)
			p.expect("response.output_audio.delta")
			p.conn.CloseNow()
			if r.equalsBooks(); r.node.spent() > 100 {
				t.Errorf("with %s, %d tokens are spent for a client that has left", hangup, r.node.spent())
			}
		})
	}
}

func TestPoliciesThatASessionCannotKeepRefuseIt(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		r.refusesHandshake(503, "guardrail", voicePath, "Authorization", "Bearer "+guardedKey)
		r.node.with(func() { r.node.strict = true })
		r.refusesHandshake(400, "strict policy", voicePath)
		if r.node.lines(t, 0); r.mock.Sockets() > 0 {
			t.Error("the provider was called")
		}
	})
}

func TestTheProvidersCloseReachesTheClient(t *testing.T) {
	t.Parallel()
	withSockets(t, 100_000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.update(`"instructions":"[[close]]"`)
		p.say(10)
		if e := p.expect("closed"); e.closed != socket.GoingAway || e.reason != "The session has expired." {
			t.Errorf("%+v", e)
		}
		if e := r.node.lines(t, 1)[0]; e.Basis != client.BasisCounted || e.Usage["input_audio_tokens"] != 100 || e.Usage["output_audio_tokens"] != 1 {
			t.Errorf("%+v", e)
		}
	})
}

func TestAClientThatDoesNotReadIsStoppedAtItsLimit(t *testing.T) {
	t.Parallel()
	withSockets(t, 1000, func(t *testing.T, r *socketRig) {
		conn, _, err := r.handshake(voicePath)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.CloseNow()
		(&peer{T: t, conn: conn}).send(`{"type":"response.create","response":{"instructions":"[[out=4000]]"}}`)
		if r.equalsBooks(); r.node.spent() > 1000 || r.node.spent() == 0 {
			t.Errorf("%d of 1,000 tokens are spent", r.node.spent())
		}
	})
}

// Whatever a client sends and whenever it leaves, the ledger equals the provider's books, and nothing stays reserved. Only a
// call that the provider has begun without a reservation can pass the limit.
func TestGeneratedSessions(t *testing.T) {
	t.Parallel()
	seeds := suite.Size[uint64](15, 60)
	if testing.Short() {
		seeds = 15
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			limit := 400 + random.Int64N(4000)
			withSockets(t, limit, func(t *testing.T, r *socketRig) {
				p := r.dial(voicePath)
				order := func() string { return fmt.Sprintf("[[out=%d]]", 1+random.IntN(400)) }
				steps := []func(){
					func() { p.say(1 + random.IntN(5)) },
					func() { p.sound(1+random.IntN(5), 1) },
					func() { p.send(`{"type":"input_audio_buffer.commit"}`) },
					func() { p.send(`{"type":"input_audio_buffer.clear"}`) },
					func() { p.send(`{"type":"response.cancel"}`) },
					func() { p.send(`{"type":"response.create"}`) },
					func() {
						p.send(`{"type":"response.create","response":{"conversation":"none","instructions":%q}}`, order())
					},
					func() { p.send(`{"type":"conversation.item.create","item":{"content":[{"text":%q}]}}`, order()) },
					func() { p.update(`"output_modalities":["text"]`) },
					func() { p.update(`"audio":{"input":{"turn_detection":null}}`) },
					func() { p.update(`"audio":{"input":{"transcription":{"model":"scribe"}}}`) },
					func() { p.update(`"audio":{"input":{"transcription":{"model":"whisper-1"}}}`) },
					func() { p.update(`"type":"wrong","audio":{"input":{"transcription":{"model":"scribe"}}}`) },
					func() { time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond) },
					func() { time.Sleep(time.Duration(random.IntN(100)) * time.Second) },
				}
				for range 1 + random.IntN(30) {
					steps[random.IntN(len(steps))]()
				}
				p.conn.CloseNow()
				var unreserved int64
				for _, e := range r.equalsBooks() {
					if e.Reservation == "" {
						unreserved += tokens(e.Usage)
					}
				}
				if lines := r.node.lines(t, 0); len(lines) != len(r.mock.Bills()) {
					t.Errorf("%d lines for %d calls", len(lines), len(r.mock.Bills()))
				}
				if spent := r.node.spent(); spent-unreserved > limit || r.mock.Sockets() > 0 || r.gateway.bodies.Used() > 0 {
					t.Errorf("%d of %d tokens are spent, %d of them unreserved; %d sockets and %d bytes are left", spent, limit, unreserved, r.mock.Sockets(), r.gateway.bodies.Used())
				}
			})
		})
	}
}
