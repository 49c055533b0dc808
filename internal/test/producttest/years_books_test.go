package producttest

import (
	"maps"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// accountLife is an account with the judge's own list of what it has used.
type accountLife struct {
	*life
	id, metric string
	zone       *time.Location
	uses       []use
	openMonth  time.Time // the middle of the first month without a statement
}

type use struct {
	at     time.Time
	amount int64
	stated bool
}

func newAccountLife(l *life, id, metric string, zone *time.Location) *accountLife {
	now := time.Now().In(zone)
	a := &accountLife{life: l, id: id, metric: metric, zone: zone, openMonth: now.AddDate(0, 0, 15-now.Day())}
	l.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
	a.do("PUT ", object{"name": id, "timezone": zone.String()})
	return a
}

// do is install.do below the account's path.
func (a *accountLife) do(request string, body any) httpReply {
	a.t.Helper()
	return a.install.do(strings.Replace(request, " ", " /v1/accounts/"+a.id, 1), body)
}

func (a *accountLife) fail(format string, args ...any) {
	a.t.Helper()
	a.t.Fatalf("%s on %v: "+format, append([]any{a.id, time.Now().In(a.zone)}, args...)...)
}

func (a *accountLife) calendar(every string) schedule {
	return schedule{every: every, count: 1, zone: a.zone}
}

// addBudget gives an entity a hard budget, and returns its path.
func (a *accountLife) addBudget(entity string, limit int64, cadence any) string {
	if entity != a.id {
		a.do("PUT /entities", object{"entities": []object{{"id": entity, "type": "team"}}})
	}
	budget := object{"entity": entity, "capability": a.metric, "limit": limit, "cadence": cadence}
	made := decoded[struct{ Assignments []client.Assignment }](a.do("PUT /assignments", object{"assignments": []object{budget}}))
	return "/assignments/" + made.Assignments[0].ID
}

func (a *accountLife) balances() map[string]client.Balance {
	byPath := map[string]client.Balance{}
	for _, b := range decoded[client.List[client.Balance]](a.do("GET /balances?capability="+a.metric, nil)).Items {
		byPath["/assignments/"+b.Assignment] = b
	}
	return byPath
}

func (a *accountLife) event(entity string, amount int64, at time.Time) object {
	a.uses = append(a.uses, use{at: at, amount: amount})
	return object{"id": a.newID(), "account": a.id, "entities": []string{entity}, "usage": object{a.metric: amount}, "at": at}
}

func (a *accountLife) record(events ...object) {
	if r := a.ingest(events...); r.Accepted != len(events) {
		a.fail("of %d new events: %+v", len(events), r)
	}
}

// call is refused one more than is left, and then spends an amount of that.
func (a *accountLife) call(entity string, left, amount int64) {
	reserve := func(n int64) client.CheckResponse {
		return a.check(object{"account": a.id, "entities": []string{entity}, "usage": object{a.metric: n}, "reserve_ttl_ms": 5000})
	}
	if reserve(left + 1).Allowed {
		a.fail("%s has %d left, and gets more", entity, left)
	}
	if left == 0 {
		return
	}
	d := reserve(left)
	if !d.Allowed {
		a.fail("%s has %d left, and is refused that: %s", entity, left, d.Message)
	}
	e := a.event(entity, amount, time.Now())
	e["reservation"] = d.Reservation
	a.record(e)
}

// sums adds up the uses by period.
func (a *accountLife) sums(s schedule) map[int64]int64 {
	sums := map[int64]int64{}
	for _, u := range a.uses {
		sums[s.number(u.at)] += u.amount
	}
	return sums
}

// closeMonths finalizes the months that are over. Each use is in the first statement that ends after it.
func (a *accountLife) closeMonths() {
	month := a.calendar("month")
	for ; month.number(a.openMonth) < month.number(time.Now().Add(-3*oneDay)); a.openMonth = a.openMonth.AddDate(0, 1, 0) {
		var got, want int64
		for i, u := range a.uses {
			if !u.stated && month.number(u.at) <= month.number(a.openMonth) {
				a.uses[i].stated, want = true, want+u.amount
			}
		}
		s := decoded[client.Statement](a.do("POST /statements", object{"month": a.openMonth.Format("2006-01")}))
		for _, total := range s.Totals {
			if total.Capability == a.metric {
				got = total.Total
			}
		}
		if got != want || !month.endsAt(a.openMonth, s.To) {
			a.fail("statement %s ends at %v with %d, want %d", *s.ID, s.To, got, want)
		}
	}
}

// audit compares the sums of the whole life, sealed or not, and asks for each report.
func (a *accountLife) audit() {
	for _, every := range []string{"hour", "day", "month"} {
		got, s := map[int64]int64{}, a.calendar(every)
		for after := new(""); after != nil; {
			page := decoded[client.List[client.UsageSum]](a.do("GET /usage?limit=1000&bucket="+every+strings.TrimSuffix("&after="+*after, "&after="), nil))
			for _, sum := range page.Items {
				got[s.number(sum.Bucket)] += sum.Usage[a.metric]
			}
			after = page.Next
		}
		if want := a.sums(s); !maps.Equal(got, want) {
			a.fail("the sums by %s are\n%v, want\n%v", every, got, want)
		}
	}
	for report := range strings.FieldsSeq("usage/top?group_by=entity usage/forecast usage/change usage/export tree member-spend team-spend statements/preview credit-statements") {
		a.do("GET /"+report, nil)
	}
	if decoded[object](a.do("GET /audit/verify", nil))["valid"] != true {
		a.fail("the audit trail is not valid")
	}
	a.verify(a.id)
}
