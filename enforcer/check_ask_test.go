package enforcer

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAskingAnswersAsACheckDoesAndLeavesNoTrace(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.assign("team", schema.CapTokens, 100, schema.EveryMonth, schema.Hard)
	n.policies(map[string][]string{"slow": {"alice"}}, access.Policy{
		ID: "slow", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 1, Every: "hour"}},
	})
	ask := func(tokens int64) *Decision {
		t.Helper()
		d, err := n.e.Ask(t.Context(), &Call{Account: []byte("acme"), Entities: [][]byte{[]byte("alice")}, Usage: []Usage{
			{Capability: []byte(schema.CapRequests), Amount: 1}, {Capability: []byte(schema.CapTokens), Amount: tokens},
		}})
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	for range 3 { // the limit lets one call an hour through, and is asked three times
		if d := ask(1); !d.Allowed || len(d.Chain) == 0 {
			t.Fatalf("%+v", d)
		}
	}
	if d := ask(101); d.Allowed || d.Code != CodeExceedsLimit || d.Denied.Limit != 100 {
		t.Errorf("%+v", d)
	}
	if listed := n.refusals(RefusalsRequest{Account: "acme", Limit: 9}); len(listed) != 0 {
		t.Errorf("a question is listed as a refused check: %+v", listed)
	}
	const call = `{"account":"acme","entities":["alice"]}`
	if a := n.post("/v1/check", call); a.code() != "ok" {
		t.Errorf("the questions have used up the rate: %s", a.text)
	}
	if d := ask(1); d.Code != CodeRateLimited || d.Policy != "slow" {
		t.Errorf("%+v", d)
	}
}
