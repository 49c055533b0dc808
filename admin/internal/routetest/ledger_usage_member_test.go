package routetest

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// While all calls are team-a's, its sums by member are the account's, which are stored. A call of
// another team then changes nothing.
func TestSumsByMemberWithinAnEntityEqualTheStoredOnes(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	start := pastMidnight()
	for i, after := range []time.Duration{-40 * 24 * time.Hour, -time.Second, 0, time.Minute, time.Hour, 23 * time.Hour, 25 * time.Hour, 30 * time.Hour} {
		usedAt(p, start.Add(after), []string{"a", "b", "c"}[i%3], 1<<i)
	}
	queries := []string{
		"usage?group_by=member&bucket=month",
		"usage?group_by=member,model&bucket=day" + fromTo(start.Add(-time.Hour), 26*time.Hour),
		"usage?group_by=member&bucket=hour" + fromTo(start, 24*time.Hour),
		"usage?group_by=member&bucket=minute" + fromTo(start, time.Hour),
		"usage?member=a&bucket=day",
		"usage/top?capability=tokens&group_by=member&limit=2&bucket=day",
		"usage/top?capability=tokens&group_by=member&bucket=hour" + fromTo(start.Add(-time.Hour), 27*time.Hour),
		"usage/top?capability=tokens&group_by=member&bucket=minute" + fromTo(start, time.Hour),
		"usage/top?capability=tokens&group_by=model&member=b",
	}
	want := map[string]string{}
	for _, q := range queries {
		want[q] = string(p.Must("GET", "/v1/accounts/acme/"+q, "").Body)
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: "other", Hash: api.TokenDigest("other"), Entities: []string{"team-b"}, Chain: []string{"team-b", "acme"}, Model: "a", Member: "a",
		Usage: []schema.Quantity{{Capability: "tokens", Amount: 1000}}, At: start.UnixMilli(), ReceivedAt: time.Now().UnixMilli(), Node: 1,
	}}}}})
	for _, q := range queries {
		r := p.Must("GET", "/v1/accounts/acme/"+q+"&entity=team-a", "")
		if diff := cmp.Diff(want[q], string(r.Body)); diff != "" || len(r.Items("events")) == 0 {
			t.Errorf("%s: %s (-stored +from lines)\n%s", q, r.Body, diff)
		}
	}
	var top client.Top
	admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?capability=tokens&group_by=member&entity=team-b", ""), &top)
	if len(top.Items) != 1 || top.Items[0].Usage["tokens"] != 1000 {
		t.Errorf("team-b: %+v", top.Items)
	}
}
