package ledger

import (
	"context"
	"math/big"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// forecastDays is how many whole days a forecast looks back. Whole weeks have weekdays and weekends in proportion.
const forecastDays = 14

func (h *Handlers) forecastRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/forecast", ID: "get-forecast", Tag: "ledger",
		Summary: "Forecast this month's usage from that of the last 14 days, of which the highest counts as the second highest; vendors' usage goes on as on its known days",
		Reach:   api.OfAccount, Needs: "ledger:read", Or: api.OrUsage, At: "query.entity", Own: people.KeyOwn}, h.getForecast)
}

type forecastInput struct {
	Account    string `path:"account"`
	Capability string `query:"capability" default:"usd"`
	Entity     string `query:"entity" doc:"only events charged to this entity"`
	Model      string `query:"model"`
}

func (h *Handlers) getForecast(ctx context.Context, in *forecastInput) (*api.Response[client.Forecast], error) {
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	if _, err := h.capabilityOf(ctx, in.Capability); err != nil {
		return nil, err
	}
	forecaster, err := h.NewForecaster(h.Machine(), in.Account, zone, api.Now())
	if err != nil {
		return nil, err
	}
	trend, err := forecaster.Trend(ctx, ledger.UsageQuery{Entity: in.Entity, Model: in.Model, Capability: in.Capability})
	f := forecaster.Forecast(trend, trend.month)
	f.Capability = in.Capability
	h.Machine().View(func(v *fsm.View) {
		a, b := v.PlanBudget(in.Account, in.Entity, forecaster.now)
		s, isOpen := b.Credits.PlanStanding(b.Used)
		if !isOpen || a.Capability != in.Capability || in.Model != "" {
			return
		}
		if may := api.Sees(ctx, v, in.Account, "assignment:read"); may == nil || may(in.Entity) {
			f.Plan = forecastPlan(&s, f.Daily, forecaster.now)
		}
	})
	return &api.Response[client.Forecast]{Index: index, Body: f}, err
}

// forecastPlan extends a plan's period by a usual day for each that remains.
func forecastPlan(s *credit.PlanStanding, daily, now int64) *client.PlanForecast {
	if daily == 0 { // a new customer has too few whole days
		daily = share(max(0, s.Used), api.DayMS, max(api.DayMS, now-s.Start))
	}
	toCome := share(daily, max(0, s.End-now), api.DayMS)
	f := &client.PlanForecast{Start: api.Moment(s.Start), End: api.Moment(s.End), Used: s.Used, Limit: s.Limit(), Total: saturate.Add(s.Used, toCome)}
	switch {
	case s.Balance <= 0:
		f.RunsOutAt = new(api.Moment(now))
	case toCome > s.Balance:
		f.RunsOutAt = new(api.Moment(now + share(s.Balance, api.DayMS, daily)))
	}
	return f
}

// Forecaster forecasts the parts of one account at one time.
type Forecaster struct {
	sums    *Sums
	account string
	zone    period.Zone
	now     int64

	bills   map[string]knownDays // by report
	entries []schema.Booking     // manual ones, since the first of those days
}

// Trend is what a forecast extends. The zero value is no usage.
type Trend struct {
	calls map[int64]int64 // by the starts of their days
	month int64           // so far, with bookings

	billedDaily, stillToBill int64
}

// Add adds another trend, or with the sign -1 takes it away.
func (t *Trend) Add(other Trend, sign int64) {
	if t.calls == nil {
		t.calls = map[int64]int64{}
	}
	for start, amount := range other.calls {
		t.calls[start] = saturate.Add(t.calls[start], sign*amount)
	}
	t.billedDaily = saturate.Add(t.billedDaily, sign*other.billedDaily)
	t.stillToBill = saturate.Add(t.stillToBill, sign*other.stillToBill)
}

// firstForecastDay returns the start of the first day that a forecast looks back on.
func firstForecastDay(zone period.Zone, now int64) int64 {
	today, _ := schema.BucketDay.Period(zone, now)
	first, _ := schema.BucketDay.Period(zone, today-forecastDays*api.DayMS+api.DayMS/2)
	return first
}

// Trend reads the recent usage for the capability and the filters of a query.
func (f *Forecaster) Trend(ctx context.Context, q ledger.UsageQuery) (Trend, error) {
	monthStart, monthEnd := schema.BucketMonth.Period(f.zone, f.now)
	t, capability := Trend{calls: map[int64]int64{}}, q.Capability
	if err := f.extendBills(ctx, q, &t); err != nil {
		return t, err
	}
	q = ledger.UsageQuery{Entity: q.Entity, Model: q.Model, Bucket: schema.BucketDay, Limit: ledger.MaxPage}
	spans := []UsageSpan{{Bucket: q.Bucket, From: min(firstForecastDay(f.zone, f.now), monthStart), To: monthEnd}}
	err := f.sums.SourceWithin(ctx, f.account, nil, q).Each(ctx, spans, q, func(row *ledger.UsageRow) error {
		amounts := api.AmountsOf(row.Usage)
		if row.Bucket >= monthStart {
			t.month = saturate.Add(t.month, amounts[capability])
		}
		switch {
		case capability == schema.CapUSD:
			t.calls[row.Bucket] = fsm.CostOfCalls(row.Usage)
		case !schema.IsDollars(capability):
			t.calls[row.Bucket] = amounts[capability]
		}
		return nil
	})
	return t, err
}

// Forecast returns where the month is heading, of which so much has been used.
func (f *Forecaster) Forecast(t Trend, soFar int64) client.Forecast {
	today, _ := schema.BucketDay.Period(f.zone, f.now)
	_, monthEnd := schema.BucketMonth.Period(f.zone, f.now)
	var whole []int64
	for start := firstForecastDay(f.zone, f.now); start < today; _, start = schema.BucketDay.Period(f.zone, start) {
		whole = append(whole, max(0, t.calls[start]))
	}
	daily := usualDay(whole)
	toCome := saturate.Add(share(daily, monthEnd-f.now, api.DayMS), max(0, t.stillToBill))
	return client.Forecast{SoFar: soFar, Daily: saturate.Add(daily, max(0, t.billedDaily)), Total: saturate.Add(soFar, toCome)}
}

// usualDay returns the mean of some days, from the first that has usage. The highest counts as the second highest, so
// that one spike does not become every future day. A single day cannot be told from a spike, and gives 0.
func usualDay(days []int64) int64 {
	begin := slices.IndexFunc(days, func(amount int64) bool { return amount > 0 })
	if begin < 0 || begin == len(days)-1 {
		return 0
	}
	days = slices.Sorted(slices.Values(days[begin:]))
	days[len(days)-1] = days[len(days)-2]
	var sum int64
	for _, amount := range days {
		sum = saturate.Add(sum, amount)
	}
	return sum / int64(len(days))
}

// share returns amount · part / whole, for numbers that are not negative. It is at most schema.MaxAmount.
func share(amount, part, whole int64) int64 {
	product := new(big.Int).Mul(big.NewInt(amount), big.NewInt(part))
	if product.Quo(product, big.NewInt(whole)); !product.IsInt64() {
		return schema.MaxAmount
	}
	return min(product.Int64(), schema.MaxAmount)
}
