package enforcer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

func (n *soloNode) refusals(q RefusalsRequest) []Refusal {
	n.t.Helper()
	reply, err := n.e.findRefusals(n.t.Context(), &q)
	mustDo(n.t, err)
	return reply.Refusals
}

// refused has a check of alice refused. more is further fields, each after a comma.
func (n *soloNode) refused(requestID, more string) {
	n.t.Helper()
	a := n.post("/v1/check", fmt.Sprintf(`{"account":"acme","entities":["alice"],"usage":{"tokens":1001},"request_id":%q%s}`, requestID, more))
	if a.code() != "exceeds_limit" {
		n.t.Fatal(a.text)
	}
}

func (n *soloNode) expectRefusals(q RefusalsRequest, requestIDs ...string) {
	n.t.Helper()
	q.Account = "acme"
	q.Limit = 10
	var got []string
	for _, x := range n.refusals(q) {
		got = append(got, x.Request)
	}
	if !slices.Equal(got, requestIDs) {
		n.t.Errorf("%+v finds %q, want %q", q, got, requestIDs)
	}
}

func ofEndUser(name string) string { return `,"subjects":{"end_user":"` + name + `"}` }

func TestARefusalIsFoundByItsRequestAndItsSpenderAfterARestart(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.refused("004711", ofEndUser("u-17"))
	n.refused("é \"2\"", `,"member":"Ada@example.com","reserve_ttl_ms":1000`)
	for range 2_000 {
		n.refused("flood", ofEndUser("u-1"))
	}
	n.stop()
	n.start()
	n.expectRefusals(RefusalsRequest{Request: "004711"}, "004711")
	n.expectRefusals(RefusalsRequest{Request: "4711"})
	n.expectRefusals(RefusalsRequest{Subject: "end_user:u-17", Entity: "team", Code: CodeExceedsLimit}, "004711")
	n.expectRefusals(RefusalsRequest{Member: "ada@Example.com"}, `é "2"`)
	n.expectRefusals(RefusalsRequest{Subject: "member:ADA@example.com", Within: []string{"bob", "alice"}}, `é "2"`)
	n.expectRefusals(RefusalsRequest{PerCaller: 1}, "flood")
	if got := n.refusals(RefusalsRequest{Account: "other", Request: "004711", Limit: 1}); len(got) > 0 {
		t.Errorf("another account finds %+v", got)
	}
}

func TestAGatewaysReportIsFoundByItsSpender(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	for _, more := range []string{`"request_id":"failed"`, `"request_id":"sent","response":true`} {
		body := `{"account":"acme","key":"key_1","code":"provider_failed","model":"m","detail":"why","subjects":{"end_user":"Jo@example.com"},` + more + `}`
		if a := n.post("/v1/gateway/refused", body); a.status != 200 {
			t.Fatal(a.text)
		}
	}
	n.expectRefusals(RefusalsRequest{Subject: "end_user:jo@example.com", Within: []string{"key_1"}}, "failed")
	n.expectRefusals(RefusalsRequest{Request: "sent"}, "sent")
	n.commit(fsm.Erase{Account: "acme", ID: "ers_1", Subject: "end_user:jo@example.com"})
	n.expectRefusals(RefusalsRequest{})
	n.expectRefusals(RefusalsRequest{Request: "sent"})
}

func TestTheTriesOfACallAtSeveralNodesAreListedOnce(t *testing.T) {
	tries := []NodeRefusal{{1, Refusal{Event: "a"}}, {2, Refusal{Event: "a"}}, {1, Refusal{}}, {2, Refusal{}}}
	if got := oncePerCall(tries); len(got) != 3 {
		t.Errorf("two tries of a call and two other checks are listed as %+v", got)
	}
}

func TestAnErasureTakesItsNameOutOfTheRefusals(t *testing.T) {
	for _, isMissed := range []bool{false, true} {
		t.Run(fmt.Sprint("missed=", isMissed), func(t *testing.T) {
			t.Parallel()
			n := newSoloNode(t)
			n.commit(fsm.PutAccount{ID: "acme", Pseudonymize: &fsm.Pseudonymize{Subjects: fsm.PeopleSubjects()}})
			n.record("e1", `"usage":{"tokens":1}`+ofEndUser("erased-served"))
			n.record("e2", `"usage":{"tokens":1}`+ofEndUser("served"))
			names := []string{"erased-served", "erased-never@example.com", "served", "never"}
			for i, name := range names {
				n.refused(fmt.Sprint(i), ofEndUser(name))
			}
			n.refused("member", `,"member":"ada"`)
			n.expectRefusals(RefusalsRequest{}, "member", "3", "2", "1", "0")
			for i, name := range names[:2] {
				n.commit(fsm.Erase{Account: "acme", ID: fmt.Sprint("ers_", i), Subject: "end_user:" + name})
			}
			n.refused("new", ofEndUser("newcomer"))
			if isMissed { // as after a snapshot
				through := n.e.erasures.take().through
				n.e.noteErased(&fsm.Changes{Full: true, Index: through})
				n.expectRefusals(RefusalsRequest{}, "new", "member", "3", "2", "1")
				n.expectRefusals(RefusalsRequest{Subject: "end_user:never"})
			} else {
				n.expectRefusals(RefusalsRequest{}, "new", "member", "3", "2")
				n.expectRefusals(RefusalsRequest{Subject: "end_user:never"}, "3")
			}
			mustDo(t, n.e.ScrubRefusals(t.Context()))
			if found, err := filesearch.Find(n.fs, n.e.c.FS.PathJoin(n.e.c.DataDir, refusalsDir), "erased-"); len(found) > 0 || err != nil {
				t.Errorf("the names are still in %q, error %v", found, err)
			}
			n.stop()
			n.start()
			n.expectRefusals(RefusalsRequest{Subject: "end_user:served"}, "2")
			n.expectRefusals(RefusalsRequest{Subject: "end_user:newcomer"}, "new")
			n.expectRefusals(RefusalsRequest{Member: "ada"}, "member")
		})
	}
}

func TestAPurgeTakesTheAccountsRefusalsOffTheDisk(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n := newSoloNode(t)
		n.refused("of-acme", "")
		n.e.ListTokenRefusal("other", Refusal{Request: "of-other"})
		n.expectRefusals(RefusalsRequest{}, "of-acme")
		n.commit(fsm.FreezeAccount{ID: "acme", Frozen: true})
		n.commit(fsm.DeleteAccount{ID: "acme", PurgeAfterMS: fsm.MinPurgeAfter.Milliseconds()})
		time.Sleep(2 * fsm.MinPurgeAfter)
		for d := n.e.tombstone("acme"); d == nil || d.Stage != schema.DeletionPurged; d = n.e.tombstone("acme") {
			n.commit(fsm.PurgeAccount{ID: "acme"})
		}
		mustDo(t, n.e.ScrubRefusals(t.Context()))
		for text, want := range map[string]bool{"of-acme": false, "of-other": true} {
			found, err := filesearch.Find(n.fs, n.e.c.FS.PathJoin(n.e.c.DataDir, refusalsDir), text)
			if isFound := len(found) > 0; isFound != want || err != nil {
				t.Errorf("%s is in %q, error %v", text, found, err)
			}
		}
	})
}

func TestAQuietCheckLeavesNoTrace(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n := newSoloNode(t)
		limit := access.RateLimit{Capability: schema.CapRequests, Limit: 1, Every: "hour"}
		n.policies(map[string][]string{"slow": {"alice"}}, access.Policy{ID: "slow", RateLimits: []access.RateLimit{limit}})
		n.record("most", `"usage":{"tokens":900}`)
		check := func(tokens int, more string) string {
			return fmt.Sprintf(`{"account":"acme","entities":["alice"],"usage":{"tokens":%d}%s}`, tokens, more)
		}
		alerts := func() int {
			time.Sleep(time.Second)
			all, _, err := n.m.ListAlerts("acme", fsm.AlertFilter{Event: schema.EventExhausted}, 0, 10)
			mustDo(t, err)
			return len(all)
		}
		const isQuiet = `,"quiet":true`
		for tokens, want := range map[int]string{1: "ok", 2: "ok", 200: "budget_exhausted"} {
			alone := n.post("/v1/check", check(tokens, isQuiet))
			inList := n.post("/v1/checks", `{"checks":[`+check(tokens, isQuiet)+`]}`)
			if alone.code() != want || !strings.Contains(inList.text, `"`+want+`"`) {
				t.Errorf("%d tokens: %s and %s", tokens, alone.text, inList.text)
			}
		}
		n.expectRefusals(RefusalsRequest{})
		if got := alerts(); got != 0 {
			t.Errorf("quiet checks raise %d alerts", got)
		}
		if a := n.post("/v1/check", check(200, `,"quiet":false`)); a.code() != "budget_exhausted" || alerts() != 1 {
			t.Errorf("a real check gets %s, and raises %d alerts", a.text, alerts())
		}
		for more, field := range map[string]string{
			isQuiet + `,"reserve_ttl_ms":1000`:                 "quiet",
			`,"request_id":4711`:                               "request_id",
			`,"request_id":"a\nb"`:                             "request_id",
			`,"request_id":"` + strings.Repeat("x", 129) + `"`: "request_id",
		} {
			if a := n.post("/v1/check", check(1, more)); a.status/100 != 4 || !strings.Contains(a.text, field) {
				t.Errorf("%s: %d %s", more, a.status, a.text)
			}
		}
	})
}

func TestACallThatADeadNodesLeaseLeavesUndecidedIsListed(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, _ uint64) {
		s.node(2).down()
		s.node(1).reserveFor(90, long)
		s.wantDoubt(10)

		e := s.node(1).now()
		question := callFor([]string{"alice"}, 0, reqs(10))
		question.Quiet = true
		if err := e.Check(t.Context(), question, new(Decision)); err != errInDoubt {
			t.Fatalf("a check that only asks gets %v, want %v", err, errInDoubt)
		}
		reply, err := e.findRefusals(t.Context(), &RefusalsRequest{Account: simAccount, Entity: "alice", Code: "lease_unreachable", Limit: 9})
		mustDo(t, err)
		if listed := reply.Refusals; len(listed) != 1 || listed[0].Requested[0].Amount != 10 {
			t.Errorf("%+v are listed, want only the reservation of 10", listed)
		}
	})
}
