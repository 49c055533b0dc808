package enforcer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/gather"
)

// tokenCheck returns a check of a solo node's budget, which is 1,000 tokens.
func tokenCheck(tokens int, members string) string {
	return fmt.Sprintf(`{"account":"acme","entities":["alice"],"usage":{"tokens":%d}%s}`, tokens, members)
}

const asGatewaysCall = `,"reserve_ttl_ms":120000,"on_expiry":{"event_id":"e1"}`

func TestARefusalWaitsOnlyForRowsWhoseSettlementsMayWait(t *testing.T) {
	for name, c := range map[string]struct {
		reserves, grows int
		restarts        bool
		after           time.Duration
		headroom        any
		waits           bool
	}{
		"far from the limit":     {reserves: 50, headroom: 20.0, waits: true},
		"after a restart":        {reserves: 50, restarts: true, headroom: 20.0, waits: true},
		"still far after growth": {reserves: 50, grows: 10, headroom: 95.0, waits: true},
		"near the limit":         {reserves: 101},
		"near after growth":      {reserves: 50, grows: 200},
		"too old":                {reserves: 50, after: 70 * time.Second, headroom: 20.0},
	} {
		t.Run(name, func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				n := newSoloNodeAt(t, schema.LatestVersion)
				granted := n.post("/v1/check", tokenCheck(c.reserves, asGatewaysCall)).json
				time.Sleep(time.Second + c.after)
				if c.grows > 0 {
					granted = n.post(fmt.Sprintf("/v1/reservations/%s/extend", granted["reservation"]), fmt.Sprintf(`{"ttl_ms":1000,"add":{"tokens":%d}}`, c.grows)).json
				}
				if granted["allowed"] != true || granted["headroom"] != c.headroom {
					t.Errorf("granted %v, want a headroom of %v", granted, c.headroom)
				}
				if c.restarts {
					n.stop()
					n.start()
				}
				began := time.Now()
				a := n.post("/v1/check", tokenCheck(1000, `,"reserve_ttl_ms":1000`))
				if waited := time.Since(began) > gather.Every; a.json["code"] != string(CodeBudgetExhausted) || waited != c.waits {
					t.Errorf("after %v: %s", time.Since(began), a.text)
				}
			})
		})
	}
}

func TestWaitingForSettlementsIsBounded(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n := newSoloNodeAt(t, schema.LatestVersion)
		growMarked := fmt.Sprintf("/v1/reservations/%s/extend", n.post("/v1/check", tokenCheck(50, asGatewaysCall)).json["reservation"])
		grow := fmt.Sprintf("/v1/reservations/%s/extend", n.post("/v1/check", tokenCheck(100, `,"reserve_ttl_ms":120000`)).json["reservation"])
		list := `{"checks":[` + strings.Repeat(tokenCheck(900, "")+",", 49) + tokenCheck(900, "") + `]}`
		time.Sleep(time.Second)
		for _, c := range []struct {
			name, path, body, says string
			waits                  int
		}{
			{"a call that they would not make room for", "/v1/check", tokenCheck(901, ""), "budget_exhausted", 0},
			{"a call that may not wait", "/v1/check", tokenCheck(900, `,"wait_ms":0`), "unavailable", 0},
			{"fifty checks in a list", "/v1/checks", list, "budget_exhausted", 1},
			{"the marked row's own growth", growMarked, `{"ttl_ms":1000,"add":{"tokens":880}}`, "budget_exhausted", 0},
			{"a growth", grow, `{"ttl_ms":1000,"add":{"tokens":900}}`, "budget_exhausted", 1},
			{"the next growth", grow, `{"ttl_ms":1000,"add":{"tokens":880}}`, "budget_exhausted", 0},
		} {
			began := time.Now()
			a := n.post(c.path, c.body)
			if waits := int(time.Since(began) / (gather.Every + gatherSlack)); waits != c.waits || !strings.Contains(a.text, c.says) {
				t.Errorf("%s, after %v: %.200s", c.name, time.Since(began), a.text)
			}
		}
		time.Sleep(gather.MaxAge + 2*sweepEvery)
		n.e.gathered.mu.Lock()
		defer n.e.gathered.mu.Unlock()
		if kept := n.e.gathered.until; len(kept) > 0 {
			t.Errorf("the node still lists %v", kept)
		}
	})
}

func TestARefusalThatIsHeldBackComesInTime(t *testing.T) {
	for name, c := range map[string]struct{ roundTrip, commit time.Duration }{
		"far nodes":      {roundTrip: MaxRoundTrip},
		"a slow disk":    {commit: 100 * time.Millisecond},
		"a stalled disk": {commit: 400 * time.Millisecond},
		"both":           {MaxRoundTrip, 400 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
				s.node(3).abandonedFor("running", 50, 2*time.Minute)
				s.far.Store(int64(c.roundTrip))
				s.slowCommit.Store(int64(c.commit))
				time.Sleep(time.Second)
				began := time.Now()
				d, err := s.node(2).checkAs(func(c *Call) { c.Usage[0].Amount = 1_000 })
				if waited := time.Since(began); err != nil || d.Code != CodeBudgetExhausted || waited < gather.Every+gatherSlack {
					t.Errorf("after %v: %s, %v", waited, d.Code, err)
				}
			})
		})
	}
}
