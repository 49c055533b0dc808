package routetest

import (
	"encoding/csv"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const companyZone = "Asia/Kolkata"

// randomCompany has teams in two orgs, some of them in other teams, and 70 days of calls.
type randomCompany struct {
	*admintest.Plane
	t      *testing.T
	events []schema.Event
}

func newRandomCompany(t *testing.T, seed uint64) *randomCompany {
	c, dice := &randomCompany{Plane: admintest.NewPlane(t), t: t}, rand.New(rand.NewPCG(seed, 0))
	c.Must("PUT", "/v1/accounts/acme", `{"name":"Acme","timezone":"`+companyZone+`"}`)
	c.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"org"},{"id":"team"}]}`)
	c.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"o0","type":"org"},{"id":"o1","type":"org"}]}`)
	chains := [][]string{{"acme"}, {"o0", "acme"}, {"o1", "acme"}}
	for i := range 3 + dice.IntN(4) {
		team, above := fmt.Sprint("t", i), chains[1+dice.IntN(len(chains)-1)]
		c.Must("PUT", "/v1/accounts/acme/entities", fmt.Sprintf(`{"entities":[{"id":%q,"type":"team","parent":%q,"name":"=1+1"}]}`, team, above[0]))
		chains = append(chains, append([]string{team}, above...))
	}
	members := []string{"", "", "stranger@example.test"}
	for i, chain := range slices.Clone(chains[3:]) {
		key := c.Must("POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":"shared","entity":%q}`, chain[0])).JSON["id"].(string)
		chains = append(chains, append([]string{key}, chain...))
		email := fmt.Sprintf("m%d@acme.test", i)
		c.Must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":%q,"roles":[{"role":"member","entity":%q}]}`, email, chain[0]))
		members = append(members, email, strings.ToUpper(email))
	}
	for i := range 150 {
		pick := func(from ...string) string { return from[dice.IntN(len(from))] }
		id, at := fmt.Sprint("e", i), api.Now()-dice.Int64N(70*api.DayMS)
		e := schema.Event{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Node: 1, At: at, ReceivedAt: at, Chain: chains[dice.IntN(len(chains))],
			Member: pick(members...), Model: pick("", "small", "large"), Subjects: []byte(pick("", "project:a\n", "project:b\n")),
			Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 1 + dice.Int64N(5e9)}},
		}
		if provider := pick("", "openai", "groq"); provider != "" {
			e.Metadata = map[string]string{schema.MetadataProvider: provider}
		}
		c.events = append(c.events, e)
	}
	c.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: c.events}}})
	return c
}

func (c *randomCompany) total(place string, from, to int64) (usd int64) {
	for _, e := range c.events {
		if e.At >= from && e.At < to && slices.Contains(e.Chain, place) {
			usd += e.Usage[0].Amount
		}
	}
	return usd
}

func (c *randomCompany) get(token, path string) []byte {
	c.t.Helper()
	r := c.Call(token, "GET", "/v1/accounts/acme/"+path, "")
	if r.Status != 200 {
		c.t.Fatalf("%s: %d %s", path, r.Status, r.Body)
	}
	return r.Body
}

func (c *randomCompany) ranked(token, query string) (usd, before int64) {
	top := admintest.Decoded[client.Top](c.t, c.get(token, "usage/top?limit=5000&"+query))
	if top.Remainder != nil {
		top.Items = append(top.Items, *top.Remainder)
	}
	for _, item := range top.Items {
		usd += item.Usage[schema.CapUSD]
	}
	if top.Overall != nil {
		top.Total = *top.Overall
	}
	return usd, top.Total.Before.Usage[schema.CapUSD]
}

func (c *randomCompany) listed(token, query string) (usd int64) {
	for after := ""; ; {
		page := admintest.Decoded[client.ListUsageSum](c.t, c.get(token, "usage?limit=11&"+query+after))
		for _, sum := range append(page.Items, page.Remainder...) {
			usd += sum.Usage[schema.CapUSD]
		}
		if page.Next == nil {
			return usd
		}
		after = "&after=" + url.QueryEscape(*page.Next)
	}
}

func (c *randomCompany) exported(token, query string) int64 {
	rows, err := csv.NewReader(strings.NewReader(string(c.get(token, "usage/export?"+query)))).ReadAll()
	if err != nil {
		c.t.Fatal(err)
	}
	sum, column := new(big.Rat), slices.Index(rows[0], schema.CapUSD)
	for _, row := range rows[1:] {
		usd, isNumber := new(big.Rat).SetString(row[column])
		if !isNumber || slices.Contains(row, "=1+1") {
			c.t.Fatalf("%s: a spreadsheet would misread %q", query, row)
		}
		sum.Add(sum, usd)
	}
	return sum.Mul(sum, big.NewRat(1e9, 1)).Num().Int64()
}

func TestEveryGroupingTableAndExportHasTheLedgersTotal(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		c := newRandomCompany(t, seed)
		tomorrow := func() int64 {
			_, end := schema.BucketDay.Period(period.Newest().Zone(companyZone), api.Now())
			return end
		}()
		from, earlier := tomorrow-40*api.DayMS, tomorrow-60*api.DayMS
		stamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
		span := "from=" + stamp(from)
		thisMonth, _ := schema.BucketMonth.Period(period.Newest().Zone(companyZone), api.Now())
		for place, token := range map[string]string{"acme": c.Root, "o0": c.Holding(people.OrgAdmin, "o0"), "t0": c.Holding(people.TeamLead, "t0")} {
			want := c.total(place, from, tomorrow)
			check := func(what string, got, want int64) {
				if got != want {
					t.Errorf("seed %d, %s, %s: %d, and the ledger has %d", seed, place, what, got, want)
				}
			}
			for _, by := range []string{"model", "provider", "member", "spender", "key", "entity&entity_type=team", "subject:project"} {
				query := span + "&group_by=" + by
				now, before := c.ranked(token, query+"&before_from="+stamp(earlier)+"&before_to="+stamp(from))
				check("top by "+by, now, want)
				check("the time before, by "+by, before, c.total(place, earlier, from))
				check("usage by "+by, c.listed(token, query), want)
				check("export by "+by, c.exported(token, query+"&bucket=month"), want)
			}
			for _, by := range []string{"spender,model", "model,member", "entity:team,key", "entity:org,entity:team", "model,entity:team"} {
				check("export by "+by, c.exported(token, span+"&group_by="+by), want)
			}
			teams := admintest.Decoded[client.TeamReport](t, c.get(token, "team-spend"))
			sum := teams.Remainder.Month
			for _, team := range teams.Items {
				if team.Spend != nil {
					sum += team.Spend.Month
					check("team "+team.ID, team.Spend.Month, c.total(team.ID, thisMonth, tomorrow))
				}
			}
			check("teams", sum, c.total(place, thisMonth, tomorrow))
			members := admintest.Decoded[client.ListMemberSpend](t, c.get(token, "member-spend"))
			if sum = 0; members.Remainder != nil {
				sum = members.Remainder.Month
			}
			for _, m := range members.Items {
				if m.Month != nil {
					sum += *m.Month
				}
			}
			check("members", sum, c.total(place, thisMonth, tomorrow))
		}
	}
}

func TestASmallSpenderWhoJumpsIsTheFirstMover(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	for i := range int64(60) {
		w.Spent(fmt.Sprintf("p%d@acme.test", i), "large", 1000+i, 5)
		w.Spent(fmt.Sprintf("p%d@acme.test", i), "large", 1001+i, 2)
	}
	w.Spent("quiet@acme.test", "large", 2, 5)
	w.Spent("quiet@acme.test", "large", 542, 2)
	w.Spent("gone@acme.test", "large", 300, 5)
	ago := func(days int) string { return time.Now().AddDate(0, 0, -days).UTC().Format(time.RFC3339) }
	query := fmt.Sprintf("?group_by=spender&limit=1&from=%s&before_from=%s&before_to=%[1]s", ago(3), ago(6))
	movers := admintest.Decoded[client.Top](t, w.Must("GET", "/v1/accounts/acme/usage/top"+query, "").Body).Movers
	if len(movers) != 10 || *movers[0].ID != "quiet@acme.test" || movers[0].Before.Usage["usd"] != 2 || *movers[1].ID != "gone@acme.test" {
		t.Errorf("the movers are %+v", movers)
	}
}

func TestTheReportOnTeamsShowsEachReaderTheirPart(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"web","type":"team"},{"id":"ops","type":"team"}]}`)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"web","capability":"usd","limit":900,"cadence":"month"},{"entity":"web","capability":"usd","limit":50,"cadence":"day"}]}`)
	p.Must("POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"member","entity":"web"},{"role":"member","entity":"ops"}]}`)
	lead := p.Ada(people.TeamLead, "web")
	for want, token := range map[string]string{
		"ops [] 1 <nil>, web [Ada] 2 &{900 0 month false}": p.Root,
		"web [Ada] 2 &{900 0 month false}":                 lead,
		"ops [] 1 <nil>, web [] 2 &{900 0 month false}":    p.Holding(people.Finance, "acme"),
	} {
		var got []string
		for _, x := range admintest.Decoded[client.TeamReport](t, p.Call(token, "GET", "/v1/accounts/acme/team-spend", "").Body).Items {
			if x.ID == "web" || x.ID == "ops" {
				got = append(got, fmt.Sprint(x.ID, " ", x.Leads, " ", x.People, " ", x.Budget))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestAMemberReadsTheirOwnCallsAndNobodyElses(t *testing.T) {
	t.Parallel()
	c := newRandomCompany(t, 2)
	ada := c.Ada(people.Ordinary, "t0")
	var own []schema.Event
	for i, e := range c.events[:20] {
		e.ID, e.Member, e.Subjects = "own-"+e.ID, "Ada@acme.test", fmt.Appendf(nil, "session:s%d\n", i%3)
		e.Usage = []schema.Quantity{{Capability: schema.CapUSD, Amount: 7}}
		own = append(own, e)
	}
	c.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: own}}})
	const mine, before = "member=ada@acme.test", "&before_from=2020-01-01T00:00:00Z&before_to=2020-01-02T00:00:00Z"
	for _, by := range []string{"model", "provider", "member", "spender", "key", "entity&entity_type=team", "subject:session", "subject:project"} {
		query := mine + "&group_by=" + by
		ranked, _ := c.ranked(ada, query+before)
		if got := fmt.Sprint(ranked, c.listed(ada, query), c.exported(ada, query)); got != "140 140 140" {
			t.Errorf("by %s: her ranking, list and export have %s, want 140", by, got)
		}
	}
	for _, more := range []string{"group_by=entity", "group_by=entity_type", "group_by=entity&entity=o0", "entity_type=team", "group_by=subject:project&subject=project:a"} {
		for _, sum := range admintest.Decoded[client.ListUsageSum](t, c.Call(ada, "GET", "/v1/accounts/acme/usage?bucket=month&"+mine+"&"+more, "").Body).Items {
			if sum.Usage[schema.CapUSD] > 140 {
				t.Errorf("%s: she reads %+v", more, sum)
			}
		}
	}
	for query, want := range map[string]int{"": 20, "&subject=session:s0": 7, "&event_id=e1": 0} {
		if lines := admintest.Decoded[client.List[client.LedgerLine]](t, c.get(ada, "ledger?"+mine+query)).Items; len(lines) != want {
			t.Errorf("%q: she reads %d lines, want %d", query, len(lines), want)
		}
	}
	for path, want := range map[string]int{
		"ledger?member=m0@acme.test": 403, "ledger": 403, "usage/top?member=": 403,
		"usage?" + mine + "&member=m0@acme.test": 400, "usage/forecast?" + mine: 400,
	} {
		admintest.WantStatus(t, path, c.Call(ada, "GET", "/v1/accounts/acme/"+path, ""), want)
	}
}

func TestAnArchivedTeamKeepsItsRow(t *testing.T) {
	t.Parallel()
	c := newRandomCompany(t, 1)
	c.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"spent","type":"team"},{"id":"idle","type":"team"}]}`)
	e := c.events[0]
	e.ID, e.At, e.Chain = "last", api.Now(), []string{"spent", "acme"}
	c.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{e}}}})
	if kin := admintest.Decoded[client.List[client.Kin]](t, c.get(c.Root, "entities/spent/chain")).Items; kin[1].EventsThisMonth != 1 {
		t.Errorf("an event without requests counts as %d", kin[1].EventsThisMonth)
	}
	c.Must("POST", "/v1/accounts/acme/entities/spent/archive", "")
	c.Must("POST", "/v1/accounts/acme/entities/idle/archive", "")
	teams := admintest.Decoded[client.TeamReport](t, c.get(c.Root, "team-spend")).Items
	archived := slices.DeleteFunc(teams, func(x client.TeamSpend) bool { return !x.Archived })
	if len(archived) != 2 || archived[0].ID != "idle" || archived[1].Spend.Month != e.Usage[0].Amount {
		t.Errorf("the archived teams are %+v", archived)
	}
}

func TestAReportRefusesNamesThatWouldMatchNothing(t *testing.T) {
	t.Parallel()
	c := newRandomCompany(t, 1)
	for _, path := range []string{"usage/export?group_by=entity:nope", "usage/export?capability=nope", "usage/forecast?capability=nope"} {
		admintest.WantStatus(t, path, c.Call(c.Root, "GET", "/v1/accounts/acme/"+path, ""), 400)
	}
	toNobody := `{"type":"email","to_concerned":true,"events":["summary.weekly"]}`
	admintest.WantStatus(t, "a summary for nobody", c.Call(c.Root, "PUT", "/v1/accounts/acme/channels/none", toNobody), 400)
}

func TestTheReportOnTeamsSaysWhenItLeavesSomeOut(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
	report := func() client.TeamReport {
		return admintest.Decoded[client.TeamReport](t, p.Must("GET", "/v1/accounts/acme/team-spend", "").Body)
	}
	for made := len(report().Items); made <= 2000; {
		var teams []schema.Entity
		for range max(1, min(500, 2000-made)) {
			made++
			teams = append(teams, schema.Entity{ID: fmt.Sprint("team-", made), Type: people.TypeTeam, Parent: "acme"})
		}
		p.Apply(fsm.PutEntities{Account: "acme", Items: teams})
		if got := report(); len(got.Items) != min(made, 2000) || got.Truncated != (made > 2000) {
			t.Errorf("of %d teams, it has %d; truncated is %v", made, len(got.Items), got.Truncated)
		}
	}
}
