package enforcer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// newEvesNode has eve's own key_1 for the team, with the first secret, and below it key_2 and key_3
// with the second and the third. Her colleague alice has 10 tokens, and the team 10 in alice's scope.
func newEvesNode(t *testing.T) *soloNode {
	n := newSoloNode(t)
	n.commit(people.Body(people.Invite{
		By: people.Cluster, Account: "acme", Member: "mem_eve", Person: people.Person{ID: "per_eve", Email: "Eve@acme.test"},
		Grants: []people.Grant{{Role: people.ProjectAdmin, Entity: "team"}}, Invitation: people.Invitation{Digest: [32]byte{1}, ExpiresAt: schema.Forever},
	}))
	n.assign("alice", schema.CapTokens, 10, schema.EveryNever, schema.Hard)
	scoped := lifetimeTokens(10)[0]
	scoped.ID, scoped.Entity, scoped.Scope = "asg_scoped", "team", []string{"alice"}
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: scoped}}})
	_, digest := testSecret(1)
	n.commit(access.Body(access.MakeKey{Budgets: lifetimeTokens(500), Key: access.Key{ID: "key_1", Account: "acme", Entity: "team", Member: "mem_eve", Secrets: []access.Secret{{Digest: digest}}}}))
	n.commit(makeChild(1, 2, lifetimeTokens(800)...))
	n.commit(makeChild(2, 3, lifetimeTokens(100)...))
	return n
}

func lifetimeTokens(limit int64) []schema.Assignment {
	return []schema.Assignment{{Capability: schema.CapTokens, Limit: limit, Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}}}
}

// makeChild is a command by which the key with one secret makes key_n, with the nth.
func makeChild(parent, n byte, budgets ...schema.Assignment) fsm.Body {
	_, by := testSecret(parent)
	_, digest := testSecret(n)
	return access.Body(access.MakeChild{Parent: by, ID: fmt.Sprint("key_", n), Digest: digest, Budgets: budgets, Seed: access.Seed{n}})
}

func secretOf(n byte) string {
	secret, _ := testSecret(n)
	return secret
}

// usedOf returns what the first budget of an entity has used.
func (n *soloNode) usedOf(entity string) (used int64) {
	n.m.View(func(v *fsm.View) {
		a := v.Assignments("acme", entity)[0]
		start, _ := period.Newest().Period(a.Cadence, time.Now().UnixMilli())
		used = v.Budget(a, start).Used
	})
	return used
}

func TestAMembersKeySpendsForItsOwnerAlone(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	for _, key := range []byte{1, 3} {
		if a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"explain":true}`, secretOf(key))); a.json["owner"] != "eve@acme.test" {
			t.Errorf("a gateway is not told the owner of key_%d: %s", key, a.text)
		}
		call := fmt.Sprintf(`"key":%q,"entities":["alice"],"member":"alice@acme.test","usage":{"tokens":11}`, secretOf(key))
		held := n.post("/v1/check", fmt.Sprintf(`{%s,"reserve_ttl_ms":60000,"on_expiry":{"event_id":"lapsed%d"}}`, call, key))
		reservation, _ := held.json["reservation"].(string)
		if grown := n.post("/v1/reservations/"+reservation+"/extend", `{"ttl_ms":60000,"add":{"tokens":11}}`); grown.json["allowed"] != true {
			t.Fatalf("key_%d met alice's budgets: %s, then %s", key, held.text, grown.text)
		}
		lines := []schema.Line{n.expire(reservation, fmt.Sprint("lapsed", key))}
		n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"e%d",%s}]}`, key, call))
		for _, l := range append(lines, n.line(fmt.Sprint("e", key))) {
			if got, want := fmt.Sprint(l.Event.Key, " ", l.Event.Member, " ", l.Event.Chain), fmt.Sprintf("key_%d eve@acme.test [key_1 team acme]", key); got != want {
				t.Errorf("%s: %s, want %s", l.Event.ID, got, want)
			}
		}
	}
	for entity, want := range map[string]int64{"alice": 0, "key_1": 66, "key_2": 33, "key_3": 33, "team": 66} {
		if got := n.usedOf(entity); got != want {
			t.Errorf("%s has used %d, want %d", entity, got, want)
		}
	}
	n.policies(map[string][]string{"p": {"team"}}, access.Policy{ID: "p", Members: access.Lists{Block: []string{"eve@*"}}})
	if a := n.do("GET", "/v1/authorize", secretOf(3), "", "X-Bursar-Token", tokenAll, "X-Bursar-Member", "alice@acme.test"); a.code() != "member_blocked" {
		t.Errorf("authorize: %d %s", a.status, a.text)
	}
}

func TestAChildIsHeldToWhatHoldsItsParent(t *testing.T) {
	n := newEvesNode(t)
	check := func(key byte, tokens int, want string) {
		t.Helper()
		if a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"tokens":%d}}`, secretOf(key), tokens)); a.code() != want {
			t.Errorf("%d tokens with key_%d: %s, want %s", tokens, key, a.text, want)
		}
	}
	check(3, 100, "ok")
	check(3, 101, "exceeds_limit")
	check(2, 501, "exceeds_limit")
	call, d := &Call{Key: []byte(secretOf(3)), Member: []byte("x"), Usage: oneRequest}, new(Decision)
	if allocs := testing.AllocsPerRun(1_000, func() { n.decides(t, call, d) }); allocs != 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}
	n.commit(access.Body(access.ChangeKey{Account: "acme", ID: "key_1", Disabled: new(true)}))
	check(3, 1, "key_disabled")
	n.commit(access.Body(access.ChangeKey{Account: "acme", ID: "key_1", Disabled: new(false)}))
	n.policies(map[string][]string{"p": {"team"}}, access.Policy{ID: "p", ForbidChildKeys: true})
	check(3, 1, "key_disabled")
	check(1, 1, "ok")
	n.policies(nil, access.Policy{ID: "p", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 2, Every: "day", Per: access.PerKey}}})
	check(1, 1, "ok")
	check(2, 1, "ok")
	check(3, 1, "rate_limited")
}

func TestUsageOfARemovedChildIsChargedToTheKeysAboveIt(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	held := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"tokens":7},"reserve_ttl_ms":600000}`, secretOf(3))).json["reservation"].(string)
	n.commit(access.Body(access.RevokeKey{Account: "acme", ID: "key_3"}))
	n.commitAt(access.ChildGrace+time.Second, access.Body(access.SweepChildren{Account: "acme", Top: "key_1"}))
	for round, when := range []string{"as the node has known it", "in a catalog without a trace of it"} {
		if a := n.post("/v1/check", fmt.Sprintf(`{"key":%q}`, secretOf(3))); a.code() != "key_unknown" {
			t.Errorf("%s: a check: %s", when, a.text)
		}
		if a := n.post("/v1/reservations/"+held+"/extend", `{"ttl_ms":60000,"add":{"tokens":1}}`); a.code() != "key_expired" {
			t.Errorf("%s: growth: %s", when, a.text)
		}
		for i, who := range []string{`"key":"` + secretOf(3) + `"`, `"key":"key_3"`, `"entities":["key_3"]`} {
			id := fmt.Sprint("e", round, i)
			if a := n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":%q,"account":"acme",%s,"usage":{"tokens":5}}]}`, id, who)); a.json["accepted"] != 1.0 {
				t.Fatalf("%s: %s", when, a.text)
			}
			if e := n.line(id).Event; fmt.Sprint(e.Key+strings.Join(e.Entities, ""), " ", e.Member, " ", e.Chain, " ", e.Unattributed) != "key_3 eve@acme.test [key_1 team acme] false" {
				t.Errorf("%s: %+v", when, e)
			}
		}
		n.e.catalog.Store(newCatalog())
	}
	if parent, top := n.usedOf("key_2"), n.usedOf("key_1"); parent != 30 || top != 30 {
		t.Errorf("its parent has used %d and the top key %d, want 30", parent, top)
	}
	n.verified()
}

func TestANodeLetsGoOfTheBudgetOfARemovedChild(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	var reservations []string
	for range 2 { // the refusal makes the budget tight
		held, _ := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"tokens":60},"reserve_ttl_ms":60000}`, secretOf(3))).json["reservation"].(string)
		reservations = append(reservations, held)
	}
	var s *slot
	n.m.View(func(v *fsm.View) { n.e.book.of(v.Assignments("acme", "key_3")[0].Num, func(x *slot) { s = x }) })
	kept := func() bool { // by the agent, which looks at it on every tick
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.Budget().Leased || s.Reserved() > 0
	}
	if !kept() {
		t.Fatal("the node has no slot of the budget to begin with")
	}
	n.commit(access.Body(access.RevokeKey{Account: "acme", ID: "key_3"}))
	n.commitAt(access.ChildGrace+time.Second, access.Body(access.SweepChildren{Account: "acme", Top: "key_1"}))
	n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"e","key":%q,"reservation":%q,"usage":{"tokens":60}}]}`, secretOf(3), reservations[0]))
	n.await("let go", func() bool { return !kept() })
}

func TestAChildsBudgetRaisesNoAlert(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"e","key":%q,"usage":{"tokens":900}}]}`, secretOf(3)))
	n.line("e")
	alerts, _, err := n.m.ListAlerts("acme", fsm.AlertFilter{Event: schema.EventExhausted}, 0, ledger.MaxPage)
	var of []string
	for _, a := range alerts {
		if strings.HasPrefix(a.Entity, "key_") {
			of = append(of, a.Entity)
		}
	}
	if err != nil || fmt.Sprint(of) != "[key_1]" {
		t.Errorf("alerts of %v, %v; want the top key's alone", of, err)
	}
}

func TestALeaversKeysAreRefusedAndTheirStreamsStopGrowing(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	held := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"tokens":7},"reserve_ttl_ms":60000}`, secretOf(3))).json["reservation"].(string)
	grow := func() string {
		return n.post("/v1/reservations/"+held+"/extend", `{"ttl_ms":60000,"add":{"tokens":1}}`).code()
	}
	n.commit(people.Body(people.RemoveMember{By: people.Cluster, Account: "acme", Member: "mem_eve"}))
	for _, who := range []string{fmt.Sprintf(`"key":%q`, secretOf(1)), fmt.Sprintf(`"key":%q`, secretOf(3)), `"account":"acme","entities":["key_2"]`} {
		if a := n.post("/v1/check", "{"+who+"}"); a.code() != "key_disabled" || a.json["detail"] != "its owner was removed from the account" {
			t.Errorf("%s: %s", who, a.text)
		}
	}
	if code := grow(); code != "key_disabled" {
		t.Errorf("her stream grows: %q", code)
	}
	n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"cut","key":%q,"reservation":%q,"usage":{"tokens":7}}]}`, secretOf(3), held))
	if l := n.line("cut"); l.Event.Member != "eve@acme.test" || n.usedOf("key_1") != 7 {
		t.Errorf("her last call is recorded as %+v, and her key has used %d", l.Event, n.usedOf("key_1"))
	}

	n.commit(access.Body(access.HandOverKey{Account: "acme", ID: "key_1"}))
	if a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"explain":true}`, secretOf(3))); a.code() != "ok" || a.json["owner"] != nil {
		t.Errorf("once her key is handed over: %s", a.text)
	}
}

func TestAskingWhoseAKeyIsListsNoRefusal(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	n.policies(map[string][]string{"p": {"team"}}, access.Policy{ID: "p", Models: access.Lists{Allow: []string{"gpt-5"}}})
	for requests := range 2 {
		a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"requests":%d},"explain":true}`, secretOf(1), requests))
		listed := n.refusals(RefusalsRequest{Account: "acme", Limit: 10})
		if a.code() != "model_blocked" || a.json["owner"] != "eve@acme.test" || len(listed) != requests {
			t.Errorf("a check of %d requests: %s, and %d refusals are listed", requests, a.text, len(listed))
		}
	}
}

func TestACallThatNamesASuspendedOrRemovedMemberIsRefused(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	n.commit(people.Body(people.AcceptInvitation{Invitation: [32]byte{1}, SignIn: people.SignIn{Proof: people.Proof{Person: "per_eve"}}}))
	check := func(member string) string {
		return fmt.Sprintf(`{"account":"acme","entities":["team"],"member":%q,"usage":{"requests":1},"reserve_ttl_ms":60000}`, member)
	}
	running, _ := n.post("/v1/check", check("eve@acme.test")).json["reservation"].(string)
	suspend := people.SetStatus{By: people.Cluster, Account: "acme", Member: "mem_eve", Suspended: true}
	resume := people.SetStatus{By: people.Cluster, Account: "acme", Member: "mem_eve"}
	remove := people.RemoveMember{By: people.Cluster, Account: "acme", Member: "mem_eve"}
	invite := people.Invite{
		By: people.Cluster, Account: "acme", Member: "mem_again", Person: people.Person{ID: "per_again", Email: "eve@acme.test"},
		Invitation: people.Invitation{Digest: [32]byte{2}, ExpiresAt: schema.Forever},
	}
	cancel := remove // of the invitation, which makes her a leaver again
	for i, change := range []fsm.Body{people.Body(suspend), people.Body(resume), people.Body(remove), people.Body(invite), people.Body(cancel)} {
		n.commit(change)
		wantRefused := i%2 == 0
		begun := n.post("/v1/check", check(" EVE@acme.test"))
		grown := n.post("/v1/reservations/"+running+"/extend", `{"ttl_ms":60000,"add":{"tokens":1}}`)
		if (begun.code() == "member_blocked") != wantRefused || (grown.code() == "member_blocked") != wantRefused {
			t.Errorf("after change %d: a new call gets %s, and a running one %s", i, begun.text, grown.text)
		}
		asEndUser := `{"account":"acme","entities":["team"],"subjects":{"end_user":"Eve@acme.test"},"usage":{"requests":1}}`
		for _, body := range []string{check("mem_eve"), check("Eve <eve@acme.test>"), asEndUser} {
			if got := n.post("/v1/check", body); (got.code() == "member_blocked") != wantRefused {
				t.Errorf("after change %d: %s gets %s", i, body, got.text)
			}
		}
		if other := n.post("/v1/check", check("bob@acme.test")); other.json["allowed"] != true {
			t.Errorf("after change %d: a colleague gets %s", i, other.text)
		}
	}
}

func TestANewAddressHasTheLimitAndTheBlocksOfTheFirst(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	n.commit(people.Body(people.AcceptInvitation{Invitation: [32]byte{1}, SignIn: people.SignIn{Proof: people.Proof{Person: "per_eve"}}}))
	limit := lifetimeTokens(10)[0]
	limit.ID, limit.Entity, limit.Subject = "asg_eve", "team", "member:eve@acme.test"
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: limit}}})
	named := func(email string) string {
		return fmt.Sprintf(`"account":"acme","entities":["team"],"member":%q`, email)
	}
	callers := []string{named("eve@acme.test"), named("King@acme.test"), fmt.Sprintf(`"key":%q`, secretOf(1))}
	for i, caller := range callers {
		n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"e%d",%s,"usage":{"tokens":3}}]}`, i, caller))
		if got := n.line(fmt.Sprint("e", i)).Event.Member; got != "eve@acme.test" {
			t.Errorf("%s is booked for %s", caller, got)
		}
		if i == 0 {
			n.commit(people.Body(people.ChangeAddress{Person: "per_eve", From: "eve@acme.test", To: "king@acme.test"}))
		}
	}
	wantAllowed := func(tokens int, want bool) {
		t.Helper()
		for _, caller := range callers {
			if a := n.post("/v1/check", fmt.Sprintf(`{%s,"usage":{"tokens":%d}}`, caller, tokens)); a.json["allowed"] != want {
				t.Errorf("%s asks for %d: %s", caller, tokens, a.text)
			}
		}
	}
	wantAllowed(2, false)
	for _, listed := range []string{"eve@acme.test", "king@acme.test"} {
		for _, members := range []access.Lists{{Allow: []string{listed}}, {Block: []string{listed}}} {
			n.commit(access.Body(access.PutPolicy{Policy: access.Policy{Account: "acme", ID: "p", Members: members}}))
			n.commit(access.Body(access.BindPolicy{Account: "acme", ID: "p", Entities: []string{"team"}}))
			wantAllowed(1, members.Block == nil)
		}
	}
}
