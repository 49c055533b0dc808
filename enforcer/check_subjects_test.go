package enforcer

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const twoSubjects = `"subjects":{"session":"s-9","end_user":"u-17"}`

// keptSubjects is what a line has of twoSubjects.
const keptSubjects = "end_user:u-17\nsession:s-9\n"

func TestAnEventKeepsItsSubjects(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	if l := n.record("e", twoSubjects); string(l.Event.Subjects) != keptSubjects {
		t.Errorf("the line has %q, want %q", l.Event.Subjects, keptSubjects)
	}
	if a := n.post("/v1/ingest", events(event("e", `,"subjects":{"end_user":"u-17","session":"s-9"}`))); a.json["duplicates"] != 1.0 {
		t.Errorf("in another order: %s", a.text)
	}
	if a := n.post("/v1/ingest", events(event("e", `,"subjects":{"end_user":"u-18","session":"s-9"}`))); len(a.json["rejected"].([]any)) != 1 {
		t.Errorf("for another end user: %s", a.text)
	}
	if a := n.post("/v1/gateway/settings", `{"account":"acme"}`); a.json["subjects"] != true || a.json["detect_subjects"] != true {
		t.Errorf("gateways are told %s", a.text)
	}
	n.verified()
}

func TestAReservationKeepsItsSubjectsThroughGrowthAndRestart(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.policies(map[string][]string{"lenient": {"acme"}}, access.Policy{ID: "lenient", AllowUnpriced: true}) // the tier has no price
	id := n.checkOf(twoSubjects + `,"model":"small","service_tier":"flex","usage":{"input_tokens":10},"reserve_ttl_ms":60000,"on_expiry":{"event_id":"lost"}`).json["reservation"].(string)
	if a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"step":1,"add":{"input_tokens":5}}`); a.status != 200 {
		t.Fatal(a.text)
	}
	n.stop()
	n.start()
	if e := n.expire(id, "lost").Event; string(e.Subjects) != keptSubjects || e.Tier.String() != "flex" || e.Usage[0].Amount != 15 {
		t.Errorf("on expiry %+v, want the subjects %q", e, keptSubjects)
	}
}

func TestARefusalOfAGatewayIsListed(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	n.commit(makeKey("other", "other", "key_2", 2))
	for body, status := range map[string]int{
		`{"account":"acme","key":"key_1","code":"model_unpriced","model":"m","detail":"no price"}`:  200,
		`{"account":"acme","key":"key_2","code":"model_unpriced","model":"m","detail":"no price"}`:  404,
		`{"account":"other","key":"key_2","code":"model_unpriced","model":"m","detail":"no price"}`: 404,
		`{"account":"acme","key":"key_1","code":"account_frozen","model":"m","detail":"frozen"}`:    400,
		`{"account":"acme","key":"key_1","code":"no_provider","model":"m\n","detail":"none"}`:       400,
	} {
		if a := n.do("POST", "/v1/gateway/refused", tokenAcme, body); a.status != status {
			t.Errorf("%s: %d %s", body, a.status, a.text)
		}
	}
	got := n.refusals(RefusalsRequest{Account: "acme", Entity: "alice", Limit: 10})
	if len(got) != 1 || got[0].Code != "model_unpriced" || got[0].Key != "key_1" || got[0].Model != "m" || got[0].At == 0 {
		t.Errorf("listed: %+v", got)
	}
}
