package producttest

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/socketmock"
)

// The prices of the model voice, in nano-dollars a token.
const textIn, audioIn, cachedIn, textOut, audioOut = 4_000, 32_000, 400, 16_000, 64_000

func voiceCost(b socketmock.Bill) int64 {
	u := b.Usage
	audio, spoken := u["input_audio_tokens"]-u["cached_audio_tokens"], u["output_audio_tokens"]
	return (u["input_tokens"]-u["cached_tokens"]-audio)*textIn + audio*audioIn + u["cached_tokens"]*cachedIn + (u["output_tokens"]-spoken)*textOut + spoken*audioOut
}

// voices is an account with a budget, and two gateways that ask different nodes.
type voices struct {
	*cell
	gateways [2]*gateway.Gateway
	limit    int64
}

// withVoices runs f for so many accounts at once.
func withVoices(t *testing.T, accounts int, f func(n int, v *voices)) {
	within(t, "", func(a *tenant) {
		a.insist(http.MethodPut, "/v1/prices", object{"voice": object{
			"mode": "realtime", "input_cost_per_token": textIn / 1e9, "input_cost_per_audio_token": audioIn / 1e9, "output_cost_per_token": textOut / 1e9,
			"output_cost_per_audio_token": audioOut / 1e9, "cache_read_input_token_cost": cachedIn / 1e9, "cache_read_input_audio_token_cost": cachedIn / 1e9,
		}}, nil)
		rig := newControlRig(a.run)
		gateways := [2]*gateway.Gateway{rig.newGateway(nodeNames[0]), rig.newGateway(nodeNames[1])}
		var all []*voices
		for n := range accounts {
			all = append(all, &voices{cell: rig.newCell(t, n, control{name: fmt.Sprint("account ", n)}, transport{name: overRealtime}), gateways: gateways})
		}
		var running sync.WaitGroup
		for n, v := range all {
			running.Go(func() {
				v.play("key k kim")
				v.key = v.keys["k"]
				f(n, v)
			})
		}
		running.Wait()
	})
}

func (v *voices) setLimit(dollars float64) {
	v.budget("web", dollars)
	v.limit = int64(dollars * 1e9)
}

// books returns what the provider has left of the budget, and its dearest response. The ledger must agree, and nothing be reserved.
func (v *voices) books() (left, response int64) {
	time.Sleep(time.Second)
	var billed, booked int64
	for _, b := range v.mock.Bills() {
		billed, response = billed+voiceCost(b), max(response, voiceCost(b))
	}
	for _, line := range list[ledgerLine](v.tenant, "/ledger") {
		booked += line.Usage["usd"]
	}
	v.expect(billed == booked, "the provider bills %d, and the ledger has %d", billed, booked)
	for _, b := range list[client.Balance](v.tenant, "/balances") {
		v.expect(b.Reserved == 0, "%d stay reserved", b.Reserved)
	}
	return v.limit - billed, response
}

// caller is the client of a Realtime session.
type caller struct {
	conn   *websocket.Conn
	ends   chan string // of each response its status, and an error's code
	closed chan struct{}
}

// dial opens a session whose responses have so many tokens.
func (v *voices) dial(gateway, tokens int, header ...string) *caller {
	u := &upgrader{gateway: v.gateways[gateway], ResponseRecorder: httptest.NewRecorder(), decided: make(chan struct{}), ended: make(chan struct{})}
	conn, _, err := websocket.Dial(context.Background(), "ws://gateway/v1/realtime?model=voice", &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: u}, HTTPHeader: v.request(modelCall{headers: header}, "/", nil).Header,
	})
	c := &caller{must(conn, err), make(chan string, 8), u.ended}
	go func() {
		defer close(c.ends)
		for {
			var e struct {
				Type     string
				Response struct{ Status string }
				Error    struct{ Code string }
			}
			_, frame, err := conn.Read(context.Background())
			if err != nil {
				return
			}
			if must(0, json.Unmarshal(frame, &e)); e.Type == "response.done" && e.Response.Status == "completed" || e.Type == "error" {
				c.ends <- e.Response.Status + e.Error.Code
			}
		}
	}()
	c.send(object{"type": "session.update", "session": object{"type": "realtime", "instructions": fmt.Sprintf("[[out=%d]]", tokens)}})
	return c
}

func (c *caller) send(message object) {
	c.conn.Write(context.Background(), websocket.MessageText, must(json.Marshal(message)))
}

func (c *caller) hangUp() {
	c.conn.CloseNow()
	<-c.closed
}

const completed, noBudget = "completed", "insufficient_quota"

var (
	speech, silence = audioOf(1, socketmock.BytesASecond), audioOf(0, 6)
	withoutTurns    = object{"type": "session.update", "session": object{"type": "realtime", "audio": object{"input": object{"turn_detection": nil}}}}
	respond         = object{"type": "response.create"}
)

func audioOf(sample byte, size int) object {
	return object{"type": "input_audio_buffer.append", "audio": base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{sample}, size))}
}

// turn speaks for a second, and returns how the turn has ended.
func (c *caller) turn() string {
	c.send(speech)
	c.send(silence)
	return <-c.ends
}

// talk has turns until one is not completed.
func (v *voices) talk(c *caller) {
	defer c.hangUp()
	end := c.turn()
	for ; end == completed; end = c.turn() {
		time.Sleep(100 * time.Millisecond)
	}
	v.expect(end == noBudget, "the session ends with %q", end)
}

func TestAVoiceSessionLeavesLessThanOneResponse(t *testing.T) {
	withVoices(t, 12, func(n int, v *voices) {
		random := rand.New(rand.NewPCG(uint64(n), 0))
		v.setLimit(0.03 + 0.09*random.Float64())
		v.talk(v.dial(n%2, 100+random.IntN(300)))
		left, response := v.books()
		v.expect(0 <= left && left < response, "%d of %d are left, and a response costs %d", left, v.limit, response)
	})
}

func TestAVoiceSessionCountsOnNoCacheThatItHasSeenFail(t *testing.T) {
	withVoices(t, 4, func(n int, v *voices) {
		v.setLimit(0.06 + 0.007*float64(n))
		v.mock.Uncached.Store(true)
		v.talk(v.dial(0, 100))
		left, _ := v.books()
		v.expect(left >= 0, "the budget is passed by %d", -left)
	})
}

func TestVoiceSessionsPassABudgetByOneCacheMissAtMost(t *testing.T) {
	withVoices(t, 1, func(_ int, v *voices) {
		v.mock.Pause = 100 * time.Millisecond
		v.setLimit(10)
		var talking sync.WaitGroup
		for range 3 {
			c := v.dial(0, 20)
			c.send(withoutTurns)
			talking.Go(func() {
				defer c.hangUp()
				for range 100 { // $0.032
					c.send(speech)
				}
				c.send(object{"type": "input_audio_buffer.commit"})
				c.send(respond)
				<-c.ends
				time.Sleep(2 * time.Second)
				c.send(respond)
				<-c.ends
			})
		}
		time.Sleep(time.Second)
		v.setLimit(0.13) // the running responses leave $0.03: enough for three more if they were cached
		v.mock.Uncached.Store(true)
		talking.Wait()
		left, missed := v.books()
		v.expect(len(v.mock.Bills()) == 4 && -missed < left && left < 0, "%d are left after %d responses", left, len(v.mock.Bills()))
	})
}

// nearItsEnd has a session of responses of 100 tokens talk until it counts on the cache, if its budget is $0.30. It has $0.04 left then.
func (v *voices) nearItsEnd(c *caller) {
	for range 23 {
		v.expect(c.turn() == completed, "the session has ended early")
		time.Sleep(100 * time.Millisecond)
	}
}

func TestASessionIsListedAsRefusedOnlyOnceItIs(t *testing.T) {
	withVoices(t, 1, func(_ int, v *voices) {
		refusals := func() (listed, alerts int) {
			time.Sleep(3 * time.Second)
			for _, a := range list[client.Alert](v.tenant, "/alerts") {
				if a.Event == "budget.exhausted" {
					alerts++
				}
			}
			return len(list[client.RefusedCheck](v.tenant, "/refusals")), alerts
		}
		v.setLimit(0.3)
		c := v.dial(0, 100)
		defer c.hangUp()
		v.nearItsEnd(c)
		listed, alerts := refusals()
		v.expect(listed+alerts == 0, "a session that goes on has %d refusals and %d alerts", listed, alerts)
		for range 200 {
			c.send(speech)
		}
		v.expect(<-c.ends == noBudget, "the session goes on")
		listed, alerts = refusals()
		v.expect(listed == 1 && alerts == 1, "a session that has ended has %d refusals and %d alerts", listed, alerts)
	})
}

func TestEachEndUserCountsOnTheCacheBesideTheOthers(t *testing.T) {
	withVoices(t, 1, func(_ int, v *voices) {
		v.insist(http.MethodPut, v.path("/defaults/users"), object{"subject": "end_user", "budgets": dollars(0.3)}, nil)
		v.limit = 600_000_000
		first := v.dial(0, 100, "OpenAI-Safety-Identifier", "u1")
		v.nearItsEnd(first)
		v.talk(v.dial(0, 100, "OpenAI-Safety-Identifier", "u2"))
		v.talk(first)
		left, response := v.books()
		v.expect(0 <= left && left < 2*response, "%d are left, and a response costs %d", left, response)
	})
}

func TestAResponseThatCountsOnTheCacheCanBeInterrupted(t *testing.T) {
	withVoices(t, 1, func(_ int, v *voices) {
		v.setLimit(0.3)
		c := v.dial(0, 100)
		defer c.hangUp()
		v.nearItsEnd(c)
		c.send(speech)
		c.send(silence)
		time.Sleep(100 * time.Millisecond)
		c.send(speech)
		c.send(object{"type": "response.cancel"})
		time.Sleep(200 * time.Millisecond)
		last := v.mock.Bills()[23]
		v.expect(last.Ended && last.Usage["output_tokens"] < 30, "the response goes on: %+v", last)
		c.send(silence)
		v.expect(<-c.ends == completed, "the next one is not completed")
	})
}

func TestAVoiceSessionWaitsForRunningCallsAtAnyGatewayAndForNoIdleSession(t *testing.T) {
	const takes = 4 * time.Second
	cases := []struct {
		name   string
		occupy func(v *voices) // the rest of the budget
		waits  bool
	}{
		{"an idle session", func(v *voices) {
			idle := v.dial(1, 1)
			time.AfterFunc(takes, idle.hangUp)
		}, false},
		{"a response that does not grow", func(v *voices) {
			other := v.dial(1, 4)
			other.send(withoutTurns)
			other.send(respond)
			go func() { <-other.ends; other.hangUp() }()
		}, true},
		{"a program's reservation", func(v *voices) {
			v.play("reserve r1 k usd=16000000 ttl=2m")
			time.AfterFunc(takes, func() { v.play("release r1") })
		}, true},
	}
	withVoices(t, len(cases), func(n int, v *voices) {
		v.row.name, v.mock.Pause = cases[n].name, takes/4
		v.setLimit(0.034) // two sessions reserve $0.033
		c := v.dial(0, 1)
		cases[n].occupy(v)
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		for range 50 { // $0.018
			c.send(speech)
		}
		end, took := c.turn(), time.Since(began)
		if c.hangUp(); cases[n].waits {
			v.expect(end == completed && took > takes-time.Second, "the turn ends with %q after %v", end, took)
		} else {
			v.expect(end == noBudget && took < time.Second, "the turn ends with %q after %v", end, took)
		}
		time.Sleep(takes)
		v.books()
	})
}

func TestAVoiceSessionOutlivesACutUnlessItsBudgetIsSpent(t *testing.T) {
	cases := []struct {
		name   string
		occupy func(v *voices) // two thirds of the budget
		end    string
	}{
		{"two idle sessions", func(v *voices) {
			for range 2 {
				time.AfterFunc(8*time.Second, v.dial(1, 1).hangUp)
			}
		}, noBudget},
		{"a program's reservation", func(v *voices) {
			v.play("reserve r1 k usd=33000000 ttl=2m")
			time.AfterFunc(8*time.Second, func() { v.play("release r1") })
		}, string(client.CodeUnavailable)},
	}
	withVoices(t, len(cases), func(n int, v *voices) {
		v.row.name = cases[n].name
		v.mock.Pause = 10 * time.Millisecond
		v.setLimit(0.052)
		c := v.dial(0, 4000)
		cases[n].occupy(v)
		time.Sleep(100 * time.Millisecond)
		end := c.turn()
		v.expect(end == cases[n].end, "the response is followed by %q", end)
		if end != noBudget {
			c.send(object{"type": "session.update", "session": object{"type": "realtime", "instructions": "[[out=10]]"}})
			v.expect(c.turn() == completed, "the session does not go on")
		}
		c.hangUp()
		time.Sleep(8 * time.Second)
		left, _ := v.books()
		v.expect(left >= 0, "the budget is passed by %d", -left)
	})
}
