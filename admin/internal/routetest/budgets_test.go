package routetest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
)

func TestAssignmentsAreAnsweredAsStored(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	r := p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"carol","capability":"usd","limit":null,"cadence":"week"},
		{"entity":"carol","capability":"tokens","limit":1000000000000000000,"cadence":{"every":"month","timezone":"Europe/Berlin","anchor":"2026-01-15T00:00:00Z"},
		 "enforcement":"soft","scope":["team-b","team-a","team-b"],"alert_thresholds":[80,50]}]}`)
	id := r.JSON["assignments"].([]any)[0].(map[string]any)["id"].(string)
	if !strings.HasPrefix(id, "asg_") {
		t.Errorf("id = %q, want asg_…", id)
	}
	if !strings.Contains(string(r.Body), `"limit":1000000000000000000`) {
		t.Errorf("10^18 is not an integer in the answer: %s", r.Body)
	}
	admintest.SameJSON(t, r, `{"assignments":[
		{"entity":"carol","capability":"usd","limit":null,"cadence":{"every":"week","timezone":"UTC"},"enforcement":"hard","mode":"cap","scope":[],"alert_thresholds":[],"backfill":true},
		{"entity":"carol","capability":"tokens","limit":1000000000000000000,"cadence":{"every":"month","timezone":"Europe/Berlin","anchor":"2026-01-15T00:00:00Z"},
		 "enforcement":"soft","mode":"cap","scope":["team-a","team-b"],"alert_thresholds":[50,80],"backfill":true}]}`)

	// The same identity is the same assignment; what the server answers can be sent back.
	got := p.Must("GET", "/v1/accounts/acme/assignments/"+id, "")
	back := p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[`+strings.Replace(string(got.Body), `"limit":null`, `"limit":7`, 1)+`]}`)
	item := back.JSON["assignments"].([]any)[0].(map[string]any)
	if item["id"] != id || item["limit"] != 7.0 {
		t.Errorf("sent back with another limit: %v, want id %s and limit 7", item, id)
	}
	if got := p.Must("GET", "/v1/accounts/acme/assignments?entity=carol&capability=usd", "").Items("id"); !slices.Equal(got, []string{id}) {
		t.Errorf("filtered list: %v, want [%s]", got, id)
	}
	if r := p.Must("DELETE", "/v1/accounts/acme/assignments/"+id, ""); r.Status != 204 {
		t.Errorf("DELETE: %d, want 204", r.Status)
	}
	if r := p.Call(p.Root, "GET", "/v1/accounts/acme/assignments/"+id, ""); r.Status != 404 {
		t.Errorf("after DELETE: %d, want 404", r.Status)
	}
}

func TestAllocationConflictCarriesTheNumbers(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"team-a","capability":"requests","limit":100,"cadence":"day"}]}`)
	r := p.Call(p.Root, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"alice","capability":"requests","limit":101,"cadence":"day","mode":"allocated"}]}`)
	if r.Status != 409 || r.JSON["code"] != "conflict" {
		t.Fatalf("%d %s, want 409", r.Status, r.Body)
	}
	numbers, _ := r.JSON["numbers"].(map[string]any)
	if len(numbers) == 0 {
		t.Errorf("no numbers: %s", r.Body)
	}
}

func TestBalanceArithmetic(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	a := p.Assignment("team-a", "tokens")
	p.Settle("evt-1", a, 1200)
	p.Mu.Lock()
	p.Reserved[a.Num] = 300
	p.Mu.Unlock()

	read := func() client.Balance {
		t.Helper()
		r := p.Must("GET", "/v1/accounts/acme/balances?entity=team-a&capability=tokens", "")
		var list client.List[client.Balance]
		if err := json.Unmarshal(r.Body, &list); err != nil || len(list.Items) != 1 {
			t.Fatalf("%v: %s", err, r.Body)
		}
		return list.Items[0]
	}
	b := read()
	if b.Assignment != a.ID || *b.Limit != 10000 || b.Used != 1200 || b.Reserved != 300 || b.InDoubt != 0 || *b.Available != 10000-1200-300 {
		t.Errorf("balance = %+v, available %d", b, *b.Available)
	}
	start, end := period.Newest().Period(a.Cadence, time.Now().UnixMilli())
	if b.PeriodStart.UnixMilli() != start || b.ResetsAt.UnixMilli() != end {
		t.Errorf("period %v to %v, want %v to %v", b.PeriodStart, b.ResetsAt, api.Moment(start), api.Moment(end))
	}

	// A node that dies takes its lease into doubt, not out of the books.
	p.Apply(fsm.DeadNode{Node: 2})
	after := read()
	if after.InDoubt != after.Leased["n2"] || after.InDoubt == 0 {
		t.Errorf("in_doubt = %d with leases %v, want n2's", after.InDoubt, after.Leased)
	}
	if want := 10000 - 1200 - 300 - after.InDoubt; *after.Available != want {
		t.Errorf("available = %d, want %d", *after.Available, want)
	}

	// More taken than there is never shows as less than nothing.
	p.Settle("evt-2", a, 20000)
	if b := read(); *b.Available != 0 || b.Used != 21200 {
		t.Errorf("over the limit: used %d, available %d, want 21200 and 0", b.Used, *b.Available)
	}
}

// A node that has just died counts as live until the leader notices.
func TestBalancesWaitForASilentNodeUnlessStale(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	say := func(silent int) {
		p.Mu.Lock()
		defer p.Mu.Unlock()
		p.Silent, p.Asked = silent, 0
	}
	for _, path := range []string{"/v1/accounts/acme/balances", "/v1/accounts/acme/tree"} {
		say(2)
		if r := p.Call(p.Root, "GET", path, ""); r.Status != 200 {
			t.Errorf("%s with a node silent for a moment: %d %s, want 200", path, r.Status, r.Body)
		}
		say(1)
		if r := p.Call(p.Root, "GET", path+"?consistency=stale", ""); r.Status != 200 {
			t.Errorf("stale %s: %d %s, want 200", path, r.Status, r.Body)
		}
		p.Mu.Lock()
		if p.Asked != 1 {
			t.Errorf("stale %s asked %d times, want once", path, p.Asked)
		}
		p.Mu.Unlock()
	}
}

func TestBalancesOfUnlimitedAndEndless(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	r := p.Must("GET", "/v1/accounts/acme/balances?entity=bob", "")
	item := r.JSON["items"].([]any)[0].(map[string]any)
	if v, ok := item["limit"]; !ok || v != nil {
		t.Errorf("limit = %v, want null", item["limit"])
	}
	if v, ok := item["available"]; !ok || v != nil {
		t.Errorf("available = %v, want null", item["available"])
	}
	if diff := cmp.Diff(map[string]any{"every": "month", "timezone": "Europe/Berlin"}, item["cadence"]); diff != "" {
		t.Errorf("cadence: %s", diff)
	}
	r = p.Must("GET", "/v1/accounts/acme/balances?entity=team-b", "")
	item = r.JSON["items"].([]any)[0].(map[string]any)
	if v, ok := item["resets_at"]; !ok || v != nil {
		t.Errorf("resets_at = %v, want null", item["resets_at"])
	}
	if got := p.Must("GET", "/v1/accounts/acme/balances?entity=nobody", "").Items("entity"); len(got) != 0 {
		t.Errorf("balances of nobody: %v", got)
	}
}

func TestTreeOverHTTP(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Settle("evt-1", p.Assignment("team-a", "tokens"), 9000)
	p.Settle("evt-2", p.Assignment("alice", "tokens"), 500)
	for _, c := range []struct {
		query string
		want  []string
	}{
		{"", []string{"alice", "bob", "team-a", "team-b"}},
		{"?order=desc", []string{"team-b", "team-a", "bob", "alice"}},
		{"?sort_by=utilization&order=desc", []string{"team-a", "alice", "team-b", "bob"}},
		{"?sort_by=utilization", []string{"team-b", "alice", "team-a", "bob"}},
		{"?sort_by=limit&order=desc", []string{"team-a", "alice", "team-b", "bob"}},
		{"?sort_by=used", []string{"bob", "team-b", "alice", "team-a"}},
		{"?min_utilization=0.5", []string{"alice", "team-a"}},
		{"?min_utilization=0.500000001", []string{"team-a"}},
		{"?entity_types=user", []string{"alice", "bob"}},
		{"?entity_types=user,team&capabilities=usd", []string{"bob"}},
		{"?search=TEAM", []string{"team-a", "team-b"}},
		{"?search=%C3%84RZ", []string{"team-a"}},
		{"?subtree=team-a", []string{"alice", "bob", "team-a"}},
		{"?subtree=team-a&depth=0", []string{"team-a"}},
		{"?subtree=team-a&depth=1", []string{"alice", "bob", "team-a"}},
		{"?depth=0", []string{}},
		{"?depth=1", []string{"team-a", "team-b"}},
		{"?depth=2", []string{"alice", "bob", "team-a", "team-b"}},
		{"?scope=scoped", []string{"team-b"}},
		{"?scope=unscoped", []string{"alice", "bob", "team-a"}},
		{"?consistency=stale", []string{"alice", "bob", "team-a", "team-b"}},
	} {
		if got := p.Must("GET", "/v1/accounts/acme/tree"+c.query, "").Items("id"); !slices.Equal(got, c.want) {
			t.Errorf("tree%s = %v, want %v", c.query, got, c.want)
		}
	}
	item := p.Must("GET", "/v1/accounts/acme/tree?subtree=team-a&depth=0", "").JSON["items"].([]any)[0].(map[string]any)
	if item["utilization"] != 0.9 || item["depth"] != 2.0 || item["parent"] != "acme" || item["used"] != 9000.0 || item["available"] != 1000.0 {
		t.Errorf("row = %v", item)
	}
	p.Must("POST", "/v1/accounts/acme/entities/team-a/archive", "")
	if got := p.Must("GET", "/v1/accounts/acme/tree", "").Items("id"); !slices.Equal(got, []string{"team-b"}) {
		t.Errorf("with team-a archived: %v", got)
	}
}
