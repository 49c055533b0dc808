package ledger

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestRankingsAndExportsAreTheSameInLittleMemory(t *testing.T) {
	p, dice := admintest.NewPlane(t), rand.New(rand.NewPCG(1, 2))
	var entities []schema.Entity
	for i := range 90 {
		if i%3 == 0 {
			entities = append(entities, schema.Entity{ID: fmt.Sprint("c", i/3), Type: "customer"})
		}
		entities = append(entities, schema.Entity{ID: fmt.Sprint("t", i), Type: "team", Parent: fmt.Sprint("c", i/3)})
	}
	p.Apply(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "customer"}, {ID: "team"}}})
	p.Apply(fsm.PutEntities{Account: "acme", Items: entities})
	var events []schema.Event
	for i := range 600 {
		id, team, at := fmt.Sprint("e", i), dice.IntN(90), api.Now()-dice.Int64N(2)*2*api.DayMS
		e := schema.Event{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Node: 1, At: at, ReceivedAt: at, Model: []string{"", "small", "large"}[dice.IntN(3)],
			Chain: []string{fmt.Sprint("t", team), fmt.Sprint("c", team/3), "acme"}[dice.IntN(3):],
			Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: dice.Int64N(5)}},
		}
		if dice.IntN(5) > 0 {
			e.Subjects = fmt.Appendf(nil, "user:u%d\n", dice.IntN(200))
		}
		events = append(events, e)
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: events}}})

	h := New(api.New(p.Config()), p.Config())
	h.reports.MaxGroups = 2
	if _, err := h.TopUsage(t.Context(), &TopUsageInput{Account: "acme", GroupBy: "model", Limit: 1}); !errors.Is(err, report.ErrTooManyGroups) {
		t.Errorf("groups that no pass can divide: %v", err)
	}
	h.reports.MaxGroups = 12
	h.Register()
	server := httptest.NewServer(h.Handler())
	defer server.Close()
	small := p.Through(t, server)
	daysAgo := func(n int) string { return time.Now().UTC().AddDate(0, 0, -n).Format(time.RFC3339) }
	compared := "&from=" + daysAgo(1) + "&before_from=" + daysAgo(3) + "&before_to=" + daysAgo(1)
	for _, query := range []string{
		"top?group_by=subject:user&limit=70", "top?group_by=subject:user" + compared, "top?group_by=entity&entity_type=team" + compared,
		"export?group_by=subject:user", "export?group_by=subject:user,model", "export?group_by=model,subject:user",
		"export?group_by=entity:customer,entity:team", "export?group_by=subject:user&entity=acme",
	} {
		lines := func(p *admintest.Plane) []string {
			return slices.Sorted(strings.Lines(string(p.Must("GET", "/v1/accounts/acme/usage/"+query, "").Body)))
		}
		if got, want := lines(small), lines(p); !slices.Equal(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", query, got, want)
		}
	}
}
