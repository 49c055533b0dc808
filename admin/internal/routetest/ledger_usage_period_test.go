package routetest

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// billedCustomer has a plan, a user, and events around the boundaries of its periods.
type billedCustomer struct {
	id    string
	start map[string]time.Time // by period, as the next
	used  map[string]int64
}

func newBilledCustomer(p *admintest.Plane, r *rand.Rand, id string) billedCustomer {
	const week = 7 * 24 * time.Hour
	grain := []time.Duration{time.Second, time.Second, 30 * time.Minute}[r.IntN(3)]
	start := time.Now().Add(-2*time.Hour - time.Duration(r.Int64N(int64(week/2)))).Truncate(grain)
	c := billedCustomer{id, map[string]time.Time{"current": start, "previous": start.Add(-week)}, map[string]int64{}}
	p.Must("PUT", "/v1/accounts/acme/entities", fmt.Sprintf(`{"entities":[{"id":%q,"type":"customer"},{"id":"%[1]s-seat","type":"seat","parent":%[1]q}]}`, id))
	p.Must("PUT", "/v1/accounts/acme/entities/"+id+"/plan", fmt.Sprintf(`{"plan":"pro","anchor":%q}`, start.Format(time.RFC3339)))
	var events []schema.Event
	for i := range 40 {
		offsets := []time.Duration{0, -time.Millisecond, time.Duration(r.IntN(7200)-3600) * time.Second, -time.Duration(r.IntN(168)) * time.Hour}
		at, amount := start.Add(offsets[r.IntN(4)]-time.Duration(r.IntN(2))*week), 1+r.Int64N(1000)
		for period, from := range c.start {
			if !at.Before(from) && at.Before(from.Add(week)) {
				c.used[period] += amount
			}
		}
		chain, event := []string{id + "-seat", id, "acme"}[r.IntN(2):], fmt.Sprint(id, "-", i)
		events = append(events, schema.Event{
			Account: "acme", ID: event, Hash: api.TokenDigest(event), Entities: chain[:1], Chain: chain, Model: fmt.Sprint("m", i%3),
			Usage: []schema.Quantity{{Capability: "tokens", Amount: amount}}, At: at.UnixMilli(), ReceivedAt: api.Now(), Node: 1,
		})
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: events}}})
	return c
}

// reportedTotals returns the tokens that each report has for a query, and the period that …/usage names.
func reportedTotals(t *testing.T, p *admintest.Plane, query string) (map[string]int64, *client.UsagePeriod) {
	totals := map[string]int64{}
	page := client.ListUsageSum{Next: new("")}
	for page.Next != nil {
		page = admintest.Decoded[client.ListUsageSum](t, p.Must("GET", "/v1/accounts/acme/usage?limit=4&after="+*page.Next+"&"+query, "").Body)
		for _, sum := range slices.Concat(page.Items, page.Remainder) {
			totals["usage"] += sum.Usage["tokens"]
		}
	}
	top := admintest.Decoded[client.Top](t, p.Must("GET", "/v1/accounts/acme/usage/top?"+query, "").Body)
	totals["top"] = top.Total.Usage["tokens"]
	for _, b := range top.Series {
		totals["series"] += b.Total
	}
	rows, _ := csv.NewReader(bytes.NewReader(p.Must("GET", "/v1/accounts/acme/usage/export?"+query, "").Body)).ReadAll()
	for _, row := range rows[1:] {
		amount, _ := strconv.ParseInt(row[slices.Index(rows[0], "tokens")], 10, 64)
		totals["export"] += amount
	}
	return totals, page.Period
}

func TestEveryReportCoversExactlyTheBillingPeriod(t *testing.T) {
	t.Parallel()
	p, r := admintest.NewPlane(t), rand.New(rand.NewPCG(1, 2))
	p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme","timezone":"Asia/Kolkata"}`)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"seat"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/pro", `{"allowance":{"capability":"tokens","amount":1000,"cadence":"week"}}`)
	var customers []billedCustomer
	for i := range 12 {
		customers = append(customers, newBilledCustomer(p, r, fmt.Sprint("c", i)))
	}
	groups := []string{"", "&group_by=model", "&group_by=entity&entity_type=seat", "&group_by=subject:end_user"}
	for _, period := range []string{"current", "previous"} {
		for i, c := range customers {
			query := fmt.Sprintf("capability=tokens&entity=%s&period=%s&bucket=%s%s", c.id, period, []string{"hour", "day", "month"}[i%3], groups[i%4])
			totals, named := reportedTotals(t, p, query)
			n := c.used[period]
			if !maps.Equal(totals, map[string]int64{"usage": n, "top": n, "series": n, "export": n}) || !named.Start.Equal(c.start[period]) {
				t.Errorf("%s: %v from %v, want %d from %v", query, totals, named.Start, n, c.start[period])
			}
			chain := admintest.Decoded[client.List[client.Kin]](t, p.Must("GET", "/v1/accounts/acme/entities/"+c.id+"/chain?period=current", "").Body)
			if got := chain.Items[1].Usage["tokens"]; got != c.used["current"] {
				t.Errorf("the chain of %s has %d, want %d", c.id, got, c.used["current"])
			}
		}
		for order, sign := range map[string]int64{"asc": 1, "desc": -1} {
			var got, want []int64
			for _, c := range customers {
				want = append(want, sign*c.used[period])
			}
			path := "/v1/accounts/acme/entity-summaries?capability=tokens&sort_by=spend&limit=2&period=" + period + "&order=" + order
			for page := (client.List[client.Summary]{Next: new("")}); page.Next != nil; {
				page = admintest.Decoded[client.List[client.Summary]](t, p.Must("GET", path+"&after="+*page.Next, "").Body)
				for _, row := range page.Items {
					got = append(got, sign**row.Spend)
				}
			}
			if slices.Sort(want); !slices.Equal(got, want) {
				t.Errorf("%s: %v, want %v", path, got, want)
			}
		}
	}
	for _, query := range []string{"", "&entity=c1&bucket=minute", "&entity=c1&from=2026-01-01T00:00:00Z"} {
		p.Fails(400, "GET", "/v1/accounts/acme/usage?period=current"+query)
	}
}
