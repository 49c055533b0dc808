package routetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// An earlier release has stored one address in several spellings, in lines and in a budget.
func TestEverySpellingOfAnAddressIsFoundAndErased(t *testing.T) {
	t.Parallel()
	const account = "/v1/accounts/acme"
	spellings := []string{"Änn@x.test", "ÄNN@X.TEST", "änn@x.test"}
	for _, pseudonymize := range []string{`[]`, `["end_user"]`} {
		p := admintest.NewPlane(t)
		p.Company()
		p.Must("PUT", account, `{"pseudonymize":`+pseudonymize+`}`)
		p.Apply(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
			ID: "asg_ann", Entity: "acme", Subject: "end_user:Änn@x.test", Capability: schema.CapUSD, Limit: 1,
			Cadence: schema.Cadence{Every: schema.EveryNever},
		}}}})
		for i, user := range append([]string{"Änne@x.test", "uAb", "uab"}, spellings...) {
			id := fmt.Sprint("e", i)
			p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{{
				Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{"alice"}, Chain: []string{"alice", "team-a", "acme"},
				Subjects: schema.Subjects("end_user:" + user + "\n"), Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 1001}},
				At: time.Now().UnixMilli(), ReceivedAt: time.Now().UnixMilli(), Node: 1,
			}}}}})
		}
		for _, user := range append(spellings, "äNN@x.test") {
			filter := "subject=end_user:" + user
			var lines client.List[client.LedgerLine]
			admintest.Decode(t, p.Must("GET", account+"/ledger?"+filter, ""), &lines)
			if len(lines.Items) != 3 {
				t.Errorf("%s: %s finds %d lines, want 3", pseudonymize, user, len(lines.Items))
			}
			for _, report := range []string{"/usage?", "/usage?entity=team-a&", "/usage/top?group_by=model&", "/usage?group_by=subject:end_user&"} {
				if a := p.Must("GET", account+report+filter, ""); !strings.Contains(string(a.Body), "3003") {
					t.Errorf("%s: %s%s lacks the sum: %s", pseudonymize, report, filter, a.Body)
				}
			}
			p.Must("PUT", account+"/assignments", `{"assignments":[{"entity":"acme","subject":"end_user:`+user+`","capability":"usd","limit":5,"cadence":"never"}]}`)
			var budgets client.List[client.Assignment]
			admintest.Decode(t, p.Must("GET", account+"/assignments?"+filter, ""), &budgets)
			if len(budgets.Items) != 1 || budgets.Items[0].ID != "asg_ann" {
				t.Errorf("%s: %s has the budgets %+v", pseudonymize, user, budgets.Items)
			}
		}
		for _, report := range []string{"/usage?group_by=subject:end_user", "/usage?entity=team-a&group_by=subject:end_user", "/usage/top?group_by=subject:end_user"} {
			a := p.Must("GET", account+report, "")
			if !strings.Contains(string(a.Body), "3003") || strings.Contains(string(a.Body), "2002") || strings.Contains(string(a.Body), "ANN") {
				t.Errorf("%s: %s has other rows than one for each user: %s", pseudonymize, report, a.Body)
			}
		}

		p.Must("POST", account+"/erasures", `{"subject":"end_user:äNN@x.test"}`)
		left := string(p.Must("GET", account+"/assignments", "").Body)
		if pseudonymize != `[]` {
			left += string(p.Must("GET", account+"/ledger", "").Body)
			if !strings.Contains(left, "Änne@x.test") {
				t.Errorf("another user is erased: %s", left)
			}
		}
		if strings.Contains(strings.ToLower(left), "änn@x.test") {
			t.Errorf("%s: the erasure has left %s", pseudonymize, left)
		}
	}
}
