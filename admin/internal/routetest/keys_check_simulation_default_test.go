package routetest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const defaultSimulationsPath = "/v1/accounts/acme/default-simulations"

// Sydney's clocks go back on 5 April.
var replayFrom, replayTo = time.Date(2026, 3, 20, 0, 0, 0, 0, time.UTC), time.Date(2026, 4, 19, 0, 0, 0, 0, time.UTC)

// companyWithHistory has members in twelve teams in Sydney, who call at any hour between replayFrom and replayTo.
func companyWithHistory(t testing.TB, members, calls int) (*admintest.Plane, []schema.Event) {
	p := admintest.NewPlane(t)
	p.Apply(fsm.PutAccount{ID: "acme", Timezone: "Australia/Sydney"})
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
	for i := range 12 {
		p.Must("PUT", "/v1/accounts/acme/entities", fmt.Sprintf(`{"entities":[{"id":"team-%d","type":"team"}]}`, i))
	}
	random := rand.New(rand.NewPCG(1, 2))
	events := make([]schema.Event, calls)
	for i := range events {
		member := random.IntN(members)
		team := fmt.Sprint("team-", member%12)
		if random.IntN(10) == 0 { // people also call outside their team
			team = "team-0"
		}
		at := replayFrom.UnixMilli() + replayTo.Sub(replayFrom).Milliseconds()*int64(i)/int64(calls)
		events[i] = schema.Event{
			Account: "acme", ID: fmt.Sprint(i), Hash: api.TokenDigest(fmt.Sprint(i)), Chain: []string{team, "acme"}, Node: 1,
			Member: fmt.Sprintf("m%d@acme.test", member), Model: []string{"large-1", "large-2", "small"}[random.IntN(3)],
			Subjects: schema.Subjects(fmt.Sprintf("job:%d\n", random.IntN(20))), At: at, ReceivedAt: time.Now().UnixMilli(),
			Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 9}, {Capability: schema.CapUSD, Amount: 1 + int64(random.ExpFloat64()*3e9)}},
		}
	}
	for some := range slices.Chunk(events, 1000) {
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: slices.Clone(some)}}})
	}
	return p, events
}

// replayed adds up events one by one. An event without a spender does not count.
func replayed(events []schema.Event, spenderOf func(*schema.Event) string, periodOf func(time.Time) string, limit int64) (want client.SimulatedDefault) {
	used := map[string]map[string]int64{}
	for i := range events {
		if spender := spenderOf(&events[i]); spender != "" {
			if used[spender] == nil {
				used[spender] = map[string]int64{}
			}
			used[spender][periodOf(time.UnixMilli(events[i].At))] += events[i].Usage[1].Amount
		}
	}
	var all []int64
	for spender, periods := range used {
		s := client.StoppedSpender{Spender: spender}
		for _, n := range periods {
			if all = append(all, n); n > limit {
				s.Periods, s.Max, s.Excess = s.Periods+1, max(s.Max, n), s.Excess+n-limit
			}
		}
		if s.Periods > 0 {
			want.Items = append(want.Items, s)
			want.Stopped, want.StoppedPeriods, want.Excess = want.Stopped+1, want.StoppedPeriods+s.Periods, want.Excess+s.Excess
		}
	}
	slices.Sort(all)
	rank := func(share float64) int64 { return all[int(math.Ceil(share*float64(len(all))-1e-9))-1] }
	want.Spenders, want.Median, want.P95, want.Max = len(used), rank(0.5), rank(0.95), rank(1)
	return want
}

func defaultSimulation(who, budget string, limit int64) string {
	return fmt.Sprintf(`{%s,"budget":{"capability":"usd","limit":%d,%s},"from":%q,"to":%q}`, who, limit, budget, replayFrom.Format(time.RFC3339), replayTo.Format(time.RFC3339))
}

func TestADefaultsReplayEqualsTheCallsOf300People(t *testing.T) {
	t.Parallel()
	p, events := companyWithHistory(t, 300, 8000)
	sydney, err := time.LoadLocation("Australia/Sydney")
	if err != nil {
		t.Fatal(err)
	}
	in := func(zone *time.Location, layout string) func(time.Time) string {
		return func(at time.Time) string { return at.In(zone).Format(layout) }
	}
	day := in(sydney, time.DateOnly)
	week := func(at time.Time) string { return fmt.Sprint(at.In(sydney).ISOWeek()) }
	member := func(e *schema.Event) string { return e.Member }
	only := func(counts func(*schema.Event) bool) func(*schema.Event) string {
		return func(e *schema.Event) string { return map[bool]string{true: e.Member}[counts(e)] }
	}
	const members, daily = `"subject":"member"`, `"cadence":"day"`
	for name, c := range map[string]struct {
		token, who, budget string
		limit              int64
		spender            func(*schema.Event) string
		period             func(time.Time) string
	}{
		"a day":        {p.Root, members, daily, 15e9, member, day},
		"a day in UTC": {p.Root, members, `"cadence":{"every":"day","timezone":"UTC"}`, 15e9, member, in(time.UTC, time.DateOnly)},
		"a week":       {p.Root, members, `"cadence":"week"`, 40e9, member, week},
		"a month":      {p.Root, members, `"cadence":"month"`, 70e9, member, in(sydney, "2006-01")},
		"a lifetime":   {p.Root, members, `"cadence":"never"`, 99e9, member, in(sydney, "2006")},
		"some models":  {p.Root, members, daily + `,"models":["Large-*"]`, 9e9, only(func(e *schema.Event) bool { return e.Model != "small" }), day},
		"each team":    {p.Root, `"type":"team"`, daily, 90e9, func(e *schema.Event) string { return e.Chain[0] }, day},
		"each job":     {p.Root, `"subject":"job"`, daily, 60e9, func(e *schema.Event) string { return string(e.Subjects.Get("job")) }, day},
		"a lead's team": {p.Holding("team_lead", "team-3"), members + `,"under":"team-3"`, daily, 9e9,
			only(func(e *schema.Event) bool { return e.Chain[0] == "team-3" }), day},
	} {
		var got client.SimulatedDefault
		r := p.Call(c.token, "POST", defaultSimulationsPath, defaultSimulation(c.who, c.budget, c.limit))
		admintest.WantStatus(t, name, r, 200)
		admintest.Decode(t, r, &got)
		if !slices.IsSortedFunc(got.Items, func(a, b client.StoppedSpender) int { return b.Periods - a.Periods }) || got.Stopped == 0 {
			t.Errorf("%s: want some, most periods first: %+v", name, got.Items)
		}
		byName := cmpopts.SortSlices(func(a, b client.StoppedSpender) int { return strings.Compare(a.Spender, b.Spender) })
		if diff := cmp.Diff(replayed(events, c.spender, c.period, c.limit), got, byName, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(got, "From", "To", "Cadence")); diff != "" {
			t.Errorf("%s (-want +got)\n%s", name, diff)
		}
	}

	lead := p.Holding("team_lead", "team-3")
	for _, who := range []string{members, members + `,"under":"team-4"`, `"type":"team"`} {
		admintest.WantStatus(t, who, p.Call(lead, "POST", defaultSimulationsPath, defaultSimulation(who, daily, 1)), 403)
	}
	own := defaultSimulation(members+`,"under":"team-3"`, daily, 1)
	admintest.WantStatus(t, "a member", p.Call(p.Holding("member", "team-3"), "POST", defaultSimulationsPath, own), 403)
	india := p.Must("POST", defaultSimulationsPath, defaultSimulation(members, `"cadence":{"every":"day","timezone":"Asia/Kolkata"}`, 1))
	if !strings.Contains(string(india.Body), "do not begin on the hour") {
		t.Errorf("periods that split hours have the warnings %v", india.JSON["warnings"])
	}
}

func TestADefaultsReplayPassesOverExceptionsAndNearerDefaults(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	simulate := func(who string) (got client.SimulatedDefault) {
		body := `{` + who + `,"budget":{"capability":"usd","limit":10,"cadence":"day"}}`
		admintest.Decode(t, w.Must("POST", defaultSimulationsPath, body), &got)
		return got
	}
	const budgets = `"budgets":[{"capability":"usd","limit":99,"cadence":{"every":"day","timezone":"Asia/Tokyo"}}]}`
	w.Must("PUT", "/v1/accounts/acme/defaults/each", `{"subject":"member",`+budgets)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"acme","subject":"member:ada@acme.test","capability":"usd","limit":80,"cadence":{"every":"day","timezone":"Asia/Tokyo"}},
		{"entity":"acme","subject":"member:bob@acme.test","capability":"usd","limit":80,"cadence":"month"}]}`)
	w.Spent("ada@acme.test", "m", 50, 2)
	w.Spent("bob@acme.test", "m", 11, 2)
	w.Spent("cy@acme.test", "m", 10, 2)
	w.Spent("bob@acme.test", "m", 60, 0) // today stops him, but is in no percentile
	got := simulate(`"subject":"member"`)
	want := []client.StoppedSpender{{Spender: "bob@acme.test", Periods: 2, Max: 60, Excess: 51}}
	if !slices.Equal(got.Items, want) || got.Exempt != 1 || got.Median != 11 || got.P95 != 50 || got.Max != 60 || got.Cadence.Timezone != "Asia/Tokyo" {
		t.Errorf("members: %+v", got)
	}

	w.Must("PUT", "/v1/accounts/acme/defaults/projects", `{"type":"project","under":"eng",`+budgets)
	if got := simulate(`"type":"project"`); got.Stopped != 0 || got.Exempt != 1 {
		t.Errorf("above the projects' default: %+v", got)
	}
	if got := simulate(`"type":"project","under":"eng"`); got.Stopped != 1 || got.Exempt != 0 {
		t.Errorf("in place of the projects' default: %+v", got)
	}
	if got := simulate(`"type":"project","under":"search"`); got.Spenders != 0 {
		t.Errorf("a default covers the entity that it is under: %+v", got)
	}
}

func TestAWrongReplayOfADefaultNamesItsField(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	const budget = `"budget":{"capability":"usd","limit":1,"cadence":"day"}}`
	for body, field := range map[string]string{
		`{` + budget:                                                  "type",
		`{"type":"galaxy",` + budget:                                  "type",
		`{"subject":"A B",` + budget:                                  "subject",
		`{"subject":"member","under":"nobody",` + budget:              "under",
		`{"subject":"member","from":"2001-01-01T00:00:00Z",` + budget: "from",
		`{"subject":"member","from":"9998-01-01T00:00:00Z","to":"9999-06-01T00:00:00Z",` + budget:       "from",
		`{"subject":"member","budget":{"capability":"gold","limit":1,"cadence":"day"}}`:                 "budget.capability",
		`{"subject":"member","budget":{"capability":"usd","limit":1,"cadence":"minute"}}`:               "budget.cadence",
		`{"subject":"member","budget":{"capability":"usd","limit":1,"cadence":"day","models":["a,b"]}}`: "budget.models",
	} {
		if r := p.Call(p.Root, "POST", defaultSimulationsPath, body); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s, want 400 about %s", body, r.Status, r.Body, field)
		}
	}
}

func BenchmarkReplayOfADefault(b *testing.B) {
	for _, calls := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(calls, " calls of 2000 members"), func(b *testing.B) {
			p, _ := companyWithHistory(b, 2000, calls)
			for name, who := range map[string]string{"account": `"subject":"member"`, "team": `"subject":"member","under":"team-3"`} {
				b.Run(name, func(b *testing.B) {
					for b.Loop() {
						p.Must("POST", defaultSimulationsPath, defaultSimulation(who, `"cadence":"day"`, 15e9))
					}
				})
			}
		})
	}
}
