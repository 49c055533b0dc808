package routetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestTheLeadOfANewHireWithoutAKeyDecidesTheirRequest(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	hire := teammate{id: w.NewMember("acme", people.Grant{Role: people.Ordinary, Entity: "web"})}
	hire.token = w.TokenOf("acme", hire.id)
	// Any lead can give anybody a role, which must not make them that member's lead.
	w.wants(200, w.Root, "PUT", "/members/"+hire.id+"/roles", `{"roles":[{"role":"member","entity":"web"},{"role":"member","entity":"ops"}]}`)
	pendingFor := func(reader teammate) []client.Request {
		return admintest.Decoded[client.List[client.Request]](t, w.wants(200, reader.token, "GET", "/requests?state=pending", "").Body).Items
	}

	for _, lasts := range []time.Duration{time.Hour, 30 * 24 * time.Hour} {
		budget := w.allowance(hire.token, hire)
		until := time.Now().Add(lasts).Truncate(time.Second)
		body := fmt.Sprintf(`{"assignment":%q,"amount":1,"until":%q}`, budget.Assignment, until.Format(time.RFC3339))
		path := "/requests/" + w.wants(200, hire.token, "POST", "/requests", body).JSON["id"].(string)
		if seen := pendingFor(w.otherLead); len(seen) != 0 {
			t.Errorf("the lead of another team sees %+v", seen)
		}
		w.wants(403, w.otherLead.token, "POST", path+"/approve", "")

		seen := pendingFor(w.lead)
		if len(seen) != 1 || !seen[0].Review.MayDecide || seen[0].Review.ApprovalUntil == nil {
			t.Fatalf("the lead sees %+v", seen)
		}
		if budget.ResetsAt.Before(until) {
			until = *budget.ResetsAt
		}
		promised := *seen[0].Review.ApprovalUntil
		granted := admintest.Decoded[client.Request](t, w.wants(200, w.lead.token, "POST", path+"/approve", "").Body).Granted
		if !promised.Equal(until) || !granted.Until.Equal(until) {
			t.Errorf("a raise for %v was to end at %v, and ends at %v; want %v", lasts, promised, granted.Until, until)
		}
	}
}
