package portal

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxTeams bounds the teams of a report. What others have spent is in its remainder.
const maxTeams = 2_000

func (h *Handlers) teamSpendRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/team-spend", ID: "get-team-spend", Tag: "members",
		Summary: "Report each team's leads, headcount, budget, spend and forecast, as far as the caller may read them",
		Reach:   api.OfAccount, Needs: "entity:read", At: api.Anywhere}, h.getTeamSpend)
}

type teamSpendInput struct {
	Account string `path:"account"`
	Type    string `query:"type" enum:"team,project" default:"team" doc:"project: the same report on projects, whose leads are their admins"`
}

func (h *Handlers) getTeamSpend(ctx context.Context, in *teamSpendInput) (*api.Response[client.TeamReport], error) {
	if api.Caller(ctx).Actor().Type == fsm.ActorEmbed {
		return nil, api.Forbidden("The team spend report is not available in an embedded view. If you need the report, contact the company that provides this page.")
	}
	zone, index, err := h.ledger.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	may := func(v *fsm.View, needs people.Permission, entity string) bool {
		sees := api.Sees(ctx, v, in.Account, needs)
		return sees == nil || sees(entity)
	}
	r := &teamReport{m: h.Machine(), sums: h.ledger.Sums, account: in.Account, entityType: in.Type, zone: zone, now: api.Now(), may: may}
	r.part = h.PartSeen(ctx, in.Account, "entity:read")
	h.Machine().View(func(v *fsm.View) { r.places = ledgerPlaces(ctx, v, in.Account) })
	report, err := r.read(ctx)
	return &api.Response[client.TeamReport]{Index: index, Body: report}, err
}

// teamReport reads the report on teams for one reader.
type teamReport struct {
	part    fsm.Subtrees // has all teams that the reader may see
	m       *fsm.Machine
	sums    *ledger.Sums
	account string
	zone    period.Zone
	now     int64
	places  []string // whose ledger the reader may read; nil: the whole account's
	may     func(v *fsm.View, needs people.Permission, entity string) bool

	// entityType is the type of the report's rows. Below, "team" means a project too.
	entityType string

	teams   map[string]*client.TeamSpend // their amounts are nil where the reader may not read those
	hasMore bool
}

func (r *teamReport) read(ctx context.Context) (out client.TeamReport, err error) {
	r.findTeams()
	r.addPeople()
	out.Truncated = r.hasMore
	out.Items = []client.TeamSpend{}
	if readsSome := r.places == nil || len(r.places) > 0; readsSome {
		out.Remainder = &client.MonthSpend{}
		if err := r.addSpend(ctx, out.Remainder); err != nil {
			return out, err
		}
	}
	for _, id := range sorting.Keys(r.teams) {
		out.Items = append(out.Items, *r.teams[id])
	}
	return out, nil
}

// findTeams lists archived teams too, because the list is the way to restore one. They get the room that the others leave.
func (r *teamReport) findTeams() {
	r.teams = map[string]*client.TeamSpend{}
	for _, archived := range []bool{false, true} {
		r.m.EachEntity(fsm.EntityQuery{Account: r.account, Part: r.part, Type: r.entityType}, func(v *fsm.View, e *schema.Entity) bool {
			if e.Archived == archived {
				r.add(v, e.ID)
			}
			return !r.hasMore
		})
	}
}

// add gives the report a team that it lacks, if the reader may see it.
func (r *teamReport) add(v *fsm.View, id string) {
	e := v.Entity(r.account, id)
	switch {
	case e == nil || r.teams[id] != nil || !r.may(v, "entity:read", id):
	case len(r.teams) == maxTeams:
		r.hasMore = true
	default:
		r.teams[id] = r.newTeam(v, e)
	}
}

func (r *teamReport) newTeam(v *fsm.View, e *schema.Entity) *client.TeamSpend {
	t := &client.TeamSpend{ID: e.ID, Name: e.Name, Parent: e.Parent, Archived: e.Archived}
	if r.may(v, "ledger:read", e.ID) {
		t.Spend = &client.MonthSpend{}
	}
	if r.may(v, "member:read", e.ID) {
		t.Leads = []string{}
	}
	if r.may(v, "assignment:read", e.ID) {
		t.Budget = r.budgetOf(v, e.ID)
	}
	return t
}

// budgetOf returns a team's dollar budget for all its calls: the monthly one, or else the one that has the least left.
func (r *teamReport) budgetOf(v *fsm.View, team string) *client.TeamBudget {
	var all []*client.TeamBudget
	for _, a := range v.Assignments(r.account, team) {
		isForAllCalls := len(a.Models) == 0 && len(a.Scope) == 0 && a.Subject == ""
		if a.Capability != schema.CapUSD || a.Unlimited || !isForAllCalls {
			continue
		}
		start, _ := v.Period(a.Cadence, r.now)
		b := v.Budget(a, start)
		all = append(all, &client.TeamBudget{Limit: b.Limit, Used: b.Used, Period: wire.Cadence(a.Cadence).Period(), Soft: a.Enforcement == schema.Soft})
	}
	isMonthly := func(b *client.TeamBudget) bool { return b.Period == string(schema.EveryMonth) }
	if slices.ContainsFunc(all, isMonthly) {
		all = slices.DeleteFunc(all, func(b *client.TeamBudget) bool { return !isMonthly(b) })
	}
	if len(all) == 0 {
		return nil
	}
	return slices.MinFunc(all, func(a, b *client.TeamBudget) int { return cmp.Compare(a.Limit-a.Used, b.Limit-b.Used) })
}

// addPeople counts each member once in every team at or below which they have a role.
func (r *teamReport) addPeople() {
	var ids []string
	r.m.View(func(v *fsm.View) { ids = people.Of(v).MemberIDs(r.account) })
	for some := range slices.Chunk(ids, membersPerView) {
		r.m.View(func(v *fsm.View) {
			for _, id := range some {
				if m := people.Of(v).Member(r.account, id); m != nil && !m.Removed && m.Status != people.Suspended {
					r.addMember(v, m)
				}
			}
		})
	}
	for _, t := range r.teams {
		sorting.Strings(t.Leads)
	}
}

func (r *teamReport) addMember(v *fsm.View, m *people.Member) {
	counted := map[string]bool{}
	for _, g := range m.UnsuspendedGrants() {
		leads := g.Role == people.TeamLead || g.Role == people.ProjectAdmin
		if t := r.teams[g.Entity]; t != nil && t.Leads != nil && leads {
			t.Leads = slices.Compact(append(t.Leads, api.MemberOrKeyName(v, r.account, m.ID)))
		}
		for e := v.Entity(r.account, g.Entity); e != nil; e = v.Entity(r.account, e.Parent) {
			if t := r.teams[e.ID]; t != nil && !counted[e.ID] {
				counted[e.ID] = true
				t.People++
			}
		}
	}
}

// addSpend gives the teams their amounts, and the remainder what they leave of the total.
func (r *teamReport) addSpend(ctx context.Context, remainder *client.MonthSpend) error {
	thisMonth, _ := schema.BucketMonth.Period(r.zone, r.now)
	lastMonth, _ := schema.BucketMonth.Period(r.zone, thisMonth-1)
	return cmp.Or(
		r.addMonth(ctx, thisMonth, remainder, func(s *client.MonthSpend) *int64 { return &s.Month }),
		r.addMonth(ctx, lastMonth, remainder, func(s *client.MonthSpend) *int64 { return &s.LastMonth }),
		r.addForecasts(ctx, remainder),
	)
}

func (r *teamReport) addMonth(ctx context.Context, start int64, remainder *client.MonthSpend, field func(*client.MonthSpend) *int64) error {
	total := fsmledger.UsageQuery{Capability: schema.CapUSD}
	byTeam := fsmledger.UsageQuery{Capability: schema.CapUSD, GroupBy: []schema.Dimension{fsmledger.ByEntity}, EntityType: r.entityType}
	month := []ledger.UsageSpan{{Bucket: schema.BucketMonth, From: start, To: start + 1}}
	rows, err := r.sums.GroupsWithin(ctx, r.account, r.places, month, byTeam, total)
	if err != nil {
		return err
	}
	left := field(remainder)
	for _, row := range rows[1] {
		*left = saturate.Add(*left, row.Usage[0].Amount)
	}
	for _, row := range rows[0] {
		r.m.View(func(v *fsm.View) { r.add(v, row.Entity) }) // a team that has moved away is found by its spend
		if t := r.teams[row.Entity]; t != nil && t.Spend != nil {
			*field(t.Spend) = row.Usage[0].Amount
			*left = saturate.Sub(*left, row.Usage[0].Amount)
		}
	}
	return nil
}

// addForecasts forecasts each team by itself, and the remainder from what the teams leave of each day.
func (r *teamReport) addForecasts(ctx context.Context, remainder *client.MonthSpend) error {
	forecaster, err := r.sums.NewForecaster(r.m, r.account, r.zone, r.now)
	if err != nil {
		return err
	}
	places, left := r.places, ledger.Trend{}
	if places == nil {
		places = []string{r.account}
	}
	for _, place := range places {
		trend, err := forecaster.Trend(ctx, fsmledger.UsageQuery{Entity: place, Capability: schema.CapUSD})
		if err != nil {
			return err
		}
		left.Add(trend, 1)
	}
	for id, t := range r.teams {
		if t.Spend == nil {
			continue
		}
		trend, err := forecaster.Trend(ctx, fsmledger.UsageQuery{Entity: id, Capability: schema.CapUSD})
		if err != nil {
			return err
		}
		t.Spend.Forecast = forecaster.Forecast(trend, t.Spend.Month).Total
		left.Add(trend, -1)
	}
	remainder.Forecast = forecaster.Forecast(left, remainder.Month).Total
	return nil
}
