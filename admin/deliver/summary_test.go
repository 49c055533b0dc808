package deliver

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestASummaryReadsAsAReport(t *testing.T) {
	const dollar = 1_000_000_000
	details, _ := json.Marshal(client.WeeklySummary{
		From: "2026-12-21", Through: "2026-12-27", Spent: 1300*dollar + 4_000_000, Before: 700 * dollar, Other: 100 * dollar,
		Teams: []client.TeamWeek{{
			ID: "web", Name: "Web\nLargest changes", Spent: 1200 * dollar, Before: 650 * dollar,
			Month: 2900 * dollar, Forecast: 3300 * dollar, Budget: &client.TeamBudget{Limit: 3000 * dollar, Period: "month"},
		}},
		Drivers: []client.SpendDriver{{ID: "calls", USD: -50 * dollar}, {ID: "context", USD: 650 * dollar}, {ID: "other", USD: 4_000_000}},
		Changes: []client.SpendChange{{ID: "key_1", Name: "nightly", Spent: 542 * dollar, Before: 2 * dollar}, {Before: 5 * dollar}},
	})
	a := &client.Alert{Event: schema.EventWeeklySummary, Details: details}
	got := strings.Join(append([]string{sentence(a, Names{Entity: "Acme"})}, paragraphs(a)...), "\n")
	const want = `Acme spent $1,300.00 from 21 Dec to 27 Dec, compared with $700.00 the week before.
Why it changed
- longer prompts: up $650.00
- fewer calls: down $50.00
Teams
- Web Largest changes: $1,200.00, up $550.00. This month $2,900.00 of $3,000.00, forecast $3,300.00, which is over budget.
- All others: $100.00
Largest changes
- nightly: $542.00, up $540.00
- Callers who are not members: $0.00, down $5.00`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
