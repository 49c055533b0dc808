package enforcer

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	requestCheck = `{"account":"acme","entities":["alice"]}`
	oneToken     = `{"account":"acme","entities":["alice"],"usage":{"tokens":1},"reserve_ttl_ms":60000}`
	longHold     = `{"account":"acme","entities":["alice"],"usage":{"tokens":100},"reserve_ttl_ms":3600000}` // which needs the log
)

// share sends independent checks, and returns the code of each, or "null". ids is JSON.
func (n *soloNode) share(ids string, checks ...string) (codes []string) {
	n.t.Helper()
	a := n.post("/v1/checks", `{"independent":true,"ids":`+ids+`,"checks":[`+strings.Join(checks, ",")+`]}`)
	var got struct{ Items []*struct{ Code string } }
	if err := json.Unmarshal([]byte(a.text), &got); err != nil || len(got.Items) != len(checks) {
		n.t.Fatalf("%d %s", a.status, a.text)
	}
	for _, item := range got.Items {
		code := "null"
		if item != nil {
			code = item.Code
		}
		codes = append(codes, code)
	}
	return codes
}

// admitted shares checks as a client does: each one that gets null goes on alone. It returns how many are allowed.
func (n *soloNode) admitted(check string, lists int) (allowed, alone int) {
	for range lists {
		for _, code := range n.share("null", slices.Repeat([]string{check}, 100)...) {
			if code == "null" {
				alone++
				code = n.post("/v1/check", check).code()
			}
			if code == "ok" {
				allowed++
			}
		}
	}
	return allowed, alone
}

func (n *soloNode) tokensLeft() any {
	return n.checkOf(`"usage":{"tokens":0}`).json["remaining"].(map[string]any)["tokens"]
}

func TestASharedCheckThatWouldWaitOrFailGetsNullAndLeavesNothing(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	const (
		noAccount = `{"account":"nobody","entities":["alice"]}`
		misspelt  = `{"account":"acme","entities":["Alice"]}` // whose refusal waits for the log
		tooLarge  = `{"account":"acme","entities":["alice"],"usage":{"tokens":1001}}`
	)
	n.peers.leader.Store(false)
	got := n.share("null", longHold, requestCheck, noAccount, misspelt, `{"key":"bk_x"}`, tooLarge)
	n.peers.leader.Store(true)
	if want := []string{"null", "ok", "null", "null", "key_unknown", "exceeds_limit"}; !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
	if local, waited, drawn := n.e.Admissions(); local != 3 || waited+drawn != 0 {
		t.Errorf("%d local checks, %d waited and %d drawn; want only the 3 that were decided", local, waited, drawn)
	}
	if left := n.tokensLeft(); left != 1000.0 {
		t.Errorf("%v tokens are left", left)
	}
}

func TestSharedChecksAdmitExactlyTheLimit(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	if allowed, alone := n.admitted(oneToken, 11); allowed != 1000 {
		t.Errorf("a limit of 1,000 admits %d; %d checks went on alone", allowed, alone)
	}
}

func TestARateLimitCountsASkippedCheckOnce(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.assign("team", schema.CapRequests, 1_000_000, schema.EveryDay, schema.Hard)
	limit := access.RateLimit{Capability: schema.CapRequests, Limit: 300, Every: "day"}
	n.policies(map[string][]string{"slow": {"alice"}}, access.Policy{ID: "slow", RateLimits: []access.RateLimit{limit}})
	check := strings.Replace(longHold, `"tokens":100`, `"requests":1`, 1)
	if allowed, alone := n.admitted(check, 4); allowed != 300 || alone < 300 { // the later lists find permits on the node
		t.Errorf("a rate limit of 300 admits %d; %d checks went on alone", allowed, alone)
	}
}

func TestASharedCheckDoesNotAskTheLeaderAboutARateLimit(t *testing.T) {
	t.Parallel()
	for _, observes := range []bool{false, true} {
		n := newSoloNode(t)
		limit := access.RateLimit{Capability: schema.CapRequests, Limit: 30, Every: "day"}
		n.policies(map[string][]string{"slow": {"alice"}}, access.Policy{ID: "slow", Observe: observes, RateLimits: []access.RateLimit{limit}})
		if got := n.share("null", requestCheck); got[0] != "null" {
			t.Errorf("observing %v: the first check under a rate limit gets %v", observes, got)
		}
	}
}

func TestWhatAnObservedPolicyWouldRefuseOfASkippedCheckCountsOnce(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	watch := blocks("watch", "m")
	watch.Observe = true
	n.policies(map[string][]string{"watch": {"alice"}}, watch)
	withModel := func(check string) string { return `{"model":"m",` + check[1:] }
	got := n.share("null", withModel(longHold), withModel(requestCheck))
	if count := n.e.Observed()[CodeModelBlocked]; count != 1 || !slices.Equal(got, []string{"null", "ok"}) {
		t.Errorf("the checks get %v, and %d are counted as observed", got, count)
	}
}

func TestEachSharedReservationIsReleasedByItsOwnID(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.assign("team", schema.CapTokens, 1_000_000, schema.EveryMonth, schema.Hard)
	var ids []string
	for i := range 100 {
		ids = append(ids, fmt.Sprintf("chk_%016d", i))
	}
	release := func(id string) { n.post("/v1/reservations/"+id+"/release", "") }
	n.await("a lease", func() bool {
		release(n.post("/v1/check", allTokens).json["reservation"].(string))
		return n.share(`["`+someCheck+`"]`, allTokens)[0] == "ok"
	})
	release(someCheck)
	expectLeft := func(want float64) {
		t.Helper()
		n.await(fmt.Sprint(want, " tokens to be left"), func() bool { return n.tokensLeft() == want })
	}

	release(ids[0]) // its caller has left before the list arrives
	codes := n.share(`["`+strings.Join(ids, `","`)+`"]`, slices.Repeat([]string{oneToken}, len(ids))...)
	if codes[0] != "null" || slices.Contains(codes[1:], "null") {
		t.Fatalf("got %v", codes)
	}
	expectLeft(1_000_000 - 99)
	release(ids[1])
	expectLeft(1_000_000 - 98)
	for _, id := range ids { // as after a lost response
		release(id)
	}
	expectLeft(1_000_000)
}

func TestASharedListFailsAsAWholeOnlyBeforeItsFirstDecision(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	for more, field := range map[string]string{
		`"ids":[null]`: "ids", `"ids":[null,"1"]`: "ids[1]", `"ids":"chk_0123456789abcdef"`: "ids", `"other":1`: "other",
	} {
		if a := n.post("/v1/checks", `{"independent":true,"checks":[`+oneToken+`,`+oneToken+`],`+more+`}`); a.status != 400 || a.field() != field {
			t.Errorf("%s: %s", more, a.text)
		}
	}
	if left := n.tokensLeft(); left != 1000.0 {
		t.Errorf("%v tokens are left", left)
	}
	n.peers.leader.Store(false)
	n.await("a 503 from a stale node", func() bool {
		n.peers.heard.Store(time.Now().Add(-time.Hour).UnixNano())
		return n.post("/v1/checks", `{"independent":true,"checks":[`+requestCheck+`]}`).status == 503
	})
}

// Virtual time passes only while somebody waits.
func TestASharedCheckWaitsForNoLeader(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		nd.mustReserve(60)
		s.cutOff(nd, true)
		for _, ttl := range []time.Duration{0, time.Minute, time.Hour} {
			for amount := int64(1); amount <= 101; amount += 10 {
				var list CheckList
				c := &Call{
					Account: []byte(simAccount), Entities: [][]byte{[]byte("alice")}, ReserveTTL: ttl.Milliseconds(),
					Usage: []Usage{{Capability: []byte(schema.CapRequests), Amount: amount}},
				}
				c.Share(&list)
				began := time.Now()
				err := nd.now().Check(t.Context(), c, new(Decision))
				if took := time.Since(began); took > 0 || err != nil && err != ErrWouldWait {
					t.Errorf("a check of %d for %v takes %v: %v", amount, ttl, took, err)
				}
				mustDo(t, nd.now().EndList(&list))
			}
		}
		s.cutOff(nd, false)
	})
}
