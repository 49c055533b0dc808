package producttest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// judgeFigures checks that each row equals its plan, or else the usage report for its period. The rows of budgets judge
// the limit and the utilization.
func (o *orchard) judgeFigures(all []client.EntityRow) {
	o.t.Helper()
	budgets := decoded[client.List[client.TreeRow]](o.do("GET "+orchardPath+"/tree?limit=1000&scope=unscoped", nil)).Items
	var report client.ListUsageSum
	var plan client.EntityPlan
	for i := range all {
		r := &all[i]
		if i == 0 || all[i-1].ID != r.ID {
			report = o.usageInPeriod(r.ID)
			plan = decoded[client.EntityPlan](o.do("GET "+orchardPath+"/entities/"+r.ID+"/plan", nil))
		}
		if !r.PeriodStart.Equal(report.Period.Start) {
			o.t.Errorf("%s begins at %v, and its period at %v", describeRow(r), r.PeriodStart, report.Period.Start)
		}
		if plan.Period != nil && plan.Capability == r.Capability {
			o.judgePlansRow(r, &plan)
		} else {
			o.judgeReportsRow(r, &report)
		}
		for _, b := range budgets {
			isOwn := b.ID == r.ID && b.Capability == r.Capability && len(b.Models) == 0
			// A default's or a policy's stored budget may be out of date, and a plan is measured by its period.
			isComparable := b.Default == "" && b.Policy == "" && b.Assignment != plan.Assignment
			if isOwn && isComparable && b.Limit != nil && *b.Limit > 0 {
				o.judgeByBudget(r, &b, report.Period)
			}
		}
	}
}

// usageInPeriod returns an entity's usage report for its billing period, or else for the account's month.
func (o *orchard) usageInPeriod(entity string) client.ListUsageSum {
	target := orchardPath + "/usage?bucket=month&entity=" + entity
	if reply := o.send(httpCall{method: "GET", target: target + "&period=current"}); reply.ok() {
		return decoded[client.ListUsageSum](reply)
	}
	zone := must(time.LoadLocation(decoded[struct{ Timezone string }](o.do("GET "+orchardPath, nil)).Timezone))
	year, month, _ := time.Now().In(zone).Date()
	start := time.Date(year, month, 1, 0, 0, 0, 0, zone)
	report := decoded[client.ListUsageSum](o.do("GET "+target+"&from="+start.UTC().Format(time.RFC3339), nil))
	report.Period = &client.UsagePeriod{Start: start, End: start.AddDate(0, 1, 0)}
	return report
}

func (o *orchard) judgePlansRow(r *client.EntityRow, plan *client.EntityPlan) {
	o.t.Helper()
	used, limit := plan.Period.Used, max(0, plan.Period.Used+plan.Balance)
	if r.Used != used || r.Limit == nil || *r.Limit != limit {
		o.t.Errorf("%s has used %d of %s, and its plan %d of %d", describeRow(r), r.Used, asJSON(r.Limit), used, limit)
	}
}

func (o *orchard) judgeReportsRow(r *client.EntityRow, report *client.ListUsageSum) {
	o.t.Helper()
	var used int64
	for _, sum := range report.Items {
		used += sum.Usage[r.Capability]
	}
	if r.Used != used {
		o.t.Errorf("%s has used %d, and its report has %d", describeRow(r), r.Used, used)
	}
	switch {
	case r.Limit == nil:
	case r.CreditRemaining != nil:
		if balance := *r.CreditRemaining - *cmp.Or(r.Overdraft, new(int64)); *r.Limit != max(0, r.Used+balance) {
			o.t.Errorf("%s has used %d of %d, and has the balance %d", describeRow(r), r.Used, *r.Limit, balance)
		}
	case r.ResetsAt == nil || !r.ResetsAt.Equal(report.Period.End):
		o.t.Errorf("the limit of %s resets at %v, and its period ends at %v", describeRow(r), r.ResetsAt, report.Period.End)
	}
}

// judgeByBudget compares a row with one of its entity's budgets.
func (o *orchard) judgeByBudget(r *client.EntityRow, b *client.TreeRow, period *client.UsagePeriod) {
	o.t.Helper()
	if r.Utilization == nil || *r.Utilization < *b.Utilization {
		o.t.Errorf("%s has the utilization %s, and a budget with %v", describeRow(r), asJSON(r.Utilization), *b.Utilization)
	}
	isOfPeriod := b.PeriodStart.Equal(period.Start) && b.ResetsAt != nil && b.ResetsAt.Equal(period.End)
	if isOfPeriod && r.Limit == nil {
		o.t.Errorf("%s has no limit, but a budget of %d for its period", describeRow(r), *b.Limit)
	}
}

// useAt records a seat's or a customer's requests at a time.
func (s *seller) useAt(at time.Time, n int64, entity string) {
	s.events++
	s.ingest(object{"id": fmt.Sprint("e", s.events), "account": "seller", "at": at, "entities": []string{entity}, "usage": object{"requests": n}})
	time.Sleep(2 * time.Second)
}

// describeRows returns "id used/limit utilization" for each row of requests.
func (s *seller) describeRows(query string) string {
	var all []string
	for _, r := range decoded[client.List[client.EntityRow]](s.do("GET "+sellerPath+"/tree?rows=entities&capabilities=requests&"+query, nil)).Items {
		all = append(all, fmt.Sprintf("%s %d/%s %s", r.ID, r.Used, asJSON(r.Limit), asJSON(r.Utilization)))
	}
	return strings.Join(all, ", ")
}

func TestADailyCapLeavesARowItsBillingPeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, time.Date(2027, 3, 5, 9, 0, 0, 0, time.UTC))
		s.customer("c")
		s.put("/entities/c/plan", object{"plan": "big", "anchor": time.Now().Add(-12 * oneDay).Truncate(time.Second)})
		s.put("/assignments", object{"assignments": []object{
			{"entity": "c-ada", "capability": "requests", "limit": 1000, "cadence": "month"},
			{"entity": "c-ada", "capability": "requests", "limit": 100, "cadence": "day"},
			{"entity": "c-ben", "capability": "requests", "limit": 100, "cadence": "day"},
		}})
		s.useAt(time.Now().Add(-2*oneDay), 855, "c-ada")
		s.useAt(time.Now().Add(-2*oneDay), 10, "c-ben")
		s.use(90, "c-ben")
		const ada, ben = "c-ada 855/1000 0.855", "c-ben 100/null 0.9"
		for query, want := range map[string]string{
			"sort_by=used&order=desc":        ada + ", " + ben,
			"sort_by=utilization&order=desc": ben + ", " + ada,
			"sort_by=limit":                  ada + ", " + ben,
			"min_utilization=0.8":            ada + ", " + ben,
			"min_utilization=0.86":           ben,
		} {
			if got := s.describeRows("entity_types=seat&" + query); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
	})
}

func TestAFirstPlanChargesNoEarlierUsageAndSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dice := rand.New(rand.NewPCG(*firstSeed, 0))
		s := newSeller(t, time.Date(2027, 3, 20, 9, 0, 0, 0, time.UTC))
		anchor := time.Now().Add(-12 * oneDay).Truncate(time.Second)
		warnsOf := func(reply httpReply, text string) bool {
			return slices.ContainsFunc(decoded[client.EntityPlan](reply).Warnings, func(w string) bool { return strings.Contains(w, text) })
		}
		for id, plan := range map[string]object{"anchored": {"plan": "big", "anchor": anchor}, "plain": {"plan": "big"}} {
			earlier := 100 + dice.Int64N(900)
			s.customer(id)
			s.useAt(time.Now().Add(-3*oneDay), earlier, id+"-ada")
			// The CLI prints the warnings of the preview, and not those of the write.
			write := object{"method": "PUT", "path": sellerPath + "/entities/" + id + "/plan", "body": plan}
			preview := decoded[client.Preview](s.do("POST /v1/preview", write))
			namesEarlier := func(w client.WriteWarning) bool {
				return !w.Expected && strings.Contains(w.Detail, fmt.Sprint(" used ", earlier, " "))
			}
			if !slices.ContainsFunc(preview.Warnings, namesEarlier) {
				t.Errorf("%s: no warning of %d in the preview: %+v", id, earlier, preview.Warnings)
			}
			if reply := s.put("/entities/"+id+"/plan", plan); !warnsOf(reply, fmt.Sprint(earlier, " ")) {
				t.Errorf("%s: no warning of %d in %s", id, earlier, reply.body)
			}
			if reply := s.put("/entities/"+id+"/plan", plan); warnsOf(reply, "before its first plan") {
				t.Errorf("%s: a repeat warns again: %s", id, reply.body)
			}
			if got, want := s.describeRows("depth=0&subtree="+id), id+" 0/10000 0"; got != want {
				t.Errorf("%s, want %s", got, want)
			}
			s.hasLeft("after the first plan", id, 10_000)
		}
		s.customer("stated")
		s.useAt(time.Now().Add(-3*oneDay), 500, "stated")
		if reply := s.put("/entities/stated/plan", object{"plan": "big", "anchor": anchor, "used": 500}); warnsOf(reply, "before its first plan") {
			t.Errorf("a plan that states its earlier usage warns: %s", reply.body)
		}
	})
}
