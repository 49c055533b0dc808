package doctor

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestNoAdviceForALostNodeChargesAnything(t *testing.T) {
	some := map[string]int64{"usd": 5}
	for _, c := range []struct {
		node     client.ClusterNode
		replaces bool
		want     string
	}{
		{client.ClusterNode{Status: "dead", Voter: true}, true, "the cluster will replace the old node"},
		{client.ClusterNode{Status: "dead", Voter: true}, false, "`bursar cluster remove n3`"},
		{client.ClusterNode{Status: "removed", InDoubt: some}, false, "ok    nodes         n3: The removed node had reserved part of some budgets. Those amounts cannot be spent until"},
		{client.ClusterNode{Status: "removed", InDoubt: some, InDoubtLasting: some}, false, "Fix: Set replace-after"},
		{client.ClusterNode{Status: "removed", InDoubt: some}, true, "will release the reserved amounts"},
		{client.ClusterNode{Status: "live", Voter: true, InDoubt: some, InDoubtLasting: some}, true, "0 warnings"},
	} {
		var r Report
		var got strings.Builder
		c.node.ID = "n3"
		checkMember(r.Check("nodes", "n3"), c.node, c.replaces)
		if r.Print(&got); !strings.Contains(got.String(), c.want) || strings.Contains(got.String(), "forfeit") {
			t.Errorf("%+v: want %q in\n%s", c.node, c.want, &got)
		}
	}
}

func TestCallsAreSaidToFailOnlyWhileADeadNodeHoldsLeases(t *testing.T) {
	some := map[string]int64{"usd": 5}
	for _, c := range []struct {
		status       string
		leases       map[string]int64
		replaceAfter string
		version      int
		fix          string // empty: no call fails
	}{
		{"dead", some, "60", 14, "frees its leases 75 seconds after"},
		{"dead", some, "0", 14, "`bursar cluster forfeit n3 --free`"},
		{"dead", some, "60", 13, "`bursar cluster forfeit n3 --free`"},
		{"dead", some, "0", 13, "`bursar cluster forfeit n3 --free`"},
		{"dead", nil, "60", 14, ""},
		{"dead", nil, "0", 14, ""},
		{"live", some, "60", 14, ""},
	} {
		var r Report
		var got strings.Builder
		asked := readNode(t.Context(), fakeNode(t, "bursar_replace_after_seconds "+c.replaceAfter, 0))
		checkMembers(&r, client.Cluster{Version: c.version, Members: []client.ClusterNode{{ID: "n3", Status: c.status, Voter: true, InDoubt: c.leases}}}, []*nodeState{asked})
		r.Print(&got)
		saysCallsFail := strings.Contains(got.String(), "fail with status 503")
		advisesForfeit := strings.Contains(got.String(), "forfeit")
		if saysCallsFail != (c.fix != "") || advisesForfeit != strings.Contains(c.fix, "forfeit") || !strings.Contains(got.String(), c.fix) {
			t.Errorf("%+v: got\n%s", c, &got)
		}
		promisesFreeing := strings.Contains(got.String(), "Bursar frees")
		if promisesFreeing && c.version < 14 {
			t.Errorf("%+v: this cluster version frees nothing by itself, but got\n%s", c, &got)
		}
	}
}

func TestForfeitedCreditsAreFoundUntilTheyAreReturned(t *testing.T) {
	var grants []client.CreditGrant
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var items any = grants
		if r.URL.Path == "/v1/capabilities" {
			items = []client.Capability{{ID: "usd", Decimals: 9}}
		}
		if r.URL.Path == "/v1/audit" {
			items = []client.AuditEntry{}
		}
		json.NewEncoder(w).Encode(map[string]any{"items": items})
	}))
	defer s.Close()
	admin, err := client.NewAdmin([]string{s.URL}, "token")
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	prepaid := &client.Balance{Assignment: "asg_1", Entity: "globex", Capability: "usd", Forfeited: 999_997_900_000, Overdraft: new(int64(0))}
	plain := &client.Balance{Assignment: "asg_2", Entity: "web", Capability: "usd", Forfeited: 5}
	pack, past, future := client.CreditGrant{ID: "pack", Used: 1e12}, time.Now().Add(-time.Hour), time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	const nothing = "0 failures, 0 warnings"
	for _, c := range []struct {
		grants []client.CreditGrant
		want   string
	}{
		{[]client.CreditGrant{pack}, "`bursar credit grant acme asg_1 999.9979 --id forfeit-return-999997900000`.\n\n0 failures, 1 warning"},
		{[]client.CreditGrant{pack, {ID: "forfeit-return-999997900000", Amount: prepaid.Forfeited}}, nothing},
		{[]client.CreditGrant{{Used: 1e12, Status: "voided"}, {Used: 1e12, ExpiresAt: &past}, {Used: 1e12, Renews: &client.Cadence{Every: "month"}}}, nothing},
		{[]client.CreditGrant{{Used: 1e12, Status: "voided"}, {Used: 5e9, ExpiresAt: &future}}, " 5.00 --id forfeit-return-5000000000 --until 2099-01-01T00:00:00Z`"},
	} {
		grants = c.grants
		want := c.want
		var r Report
		var got strings.Builder
		checkForfeited(t.Context(), r.Check("credits", "acme"), admin, "acme", []*client.Balance{prepaid, plain})
		if r.Print(&got); !strings.Contains(got.String(), want) {
			t.Errorf("want %q in\n%s", want, &got)
		}
	}
}

func TestANodeThatIsBehindIsNotCalledDead(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		status  string
		heard   time.Duration
		applied uint64
		want    string
	}{
		{"dead", time.Second, 9_700, "n3: The node is running, but is 300 updates behind"},
		{"drained", time.Second, 9_700, "n3: The node is running, but is 300 updates behind"},
		{"live", time.Second, 1_000, "n3: The node is running, but is 9000 updates behind"},
		{"dead", time.Minute, 9_700, "n3: The node is down"},
		{"drained", time.Minute, 9_700, "n3: The node has been stopped"},
	} {
		var r Report
		var got strings.Builder
		checkMembers(&r, client.Cluster{Commit: 10_000, Members: []client.ClusterNode{
			{ID: "n1", Status: "live", Voter: true, Applied: 10_000, LastHeard: &now},
			{ID: "n2", Status: "live", Voter: true, Applied: 9_900, LastHeard: &now},
			{ID: "n3", Status: c.status, Voter: true, Applied: c.applied, LastHeard: new(now.Add(-c.heard))},
		}}, nil)
		if r.Print(&got); !strings.Contains(got.String(), c.want) || strings.Contains(got.String(), "n2: The node is running") {
			t.Errorf("%+v: got\n%s", c, &got)
		}
	}
}
