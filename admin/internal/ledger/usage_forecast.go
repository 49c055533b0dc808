package ledger

import (
	"context"
	"math/big"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// forecastDays is how many whole days a forecast looks back. Whole weeks have weekdays and weekends in proportion.
const forecastDays = 14

func (h *Handlers) forecastRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/forecast", ID: "get-forecast", Tag: "ledger",
		Summary: "Forecast this month's usage from that of the last 14 days, of which the highest counts as the second highest",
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
	now := api.Now()
	days, err := h.RecentDays(ctx, in.Account, zone, now, fsm.UsageQuery{Entity: in.Entity, Model: in.Model, Capability: in.Capability})
	monthStart, _ := fsm.BucketMonth.Period(zone, now)
	var soFar int64
	for start, amount := range days {
		if start >= monthStart {
			soFar = saturate.Add(soFar, amount)
		}
	}
	f := days.Forecast(zone, now, soFar)
	f.Capability = in.Capability
	return &api.Response[client.Forecast]{Index: index, Body: f}, err
}

// Days are amounts by the starts of their days.
type Days map[int64]int64

// firstForecastDay returns the start of the first day that a forecast looks back on.
func firstForecastDay(zone period.Zone, now int64) int64 {
	today, _ := fsm.BucketDay.Period(zone, now)
	first, _ := fsm.BucketDay.Period(zone, today-forecastDays*api.DayMS+api.DayMS/2)
	return first
}

// RecentDays returns the days of this month and those that a forecast needs, for the capability and the filters of a query.
func (s *Sums) RecentDays(ctx context.Context, account string, zone period.Zone, now int64, q fsm.UsageQuery) (Days, error) {
	monthStart, monthEnd := fsm.BucketMonth.Period(zone, now)
	days := Days{}
	q.Bucket, q.Limit = fsm.BucketDay, fsm.MaxPage
	spans := []UsageSpan{{Bucket: q.Bucket, From: min(firstForecastDay(zone, now), monthStart), To: monthEnd}}
	return days, s.SourceWithin(ctx, account, nil, q).Each(ctx, spans, q, func(row *fsm.UsageRow) error {
		days[row.Bucket] = api.AmountsOf(row.Usage)[q.Capability]
		return nil
	})
}

// Forecast returns where the month of a time is heading, of which so much has been used.
func (d Days) Forecast(zone period.Zone, now, soFar int64) client.Forecast {
	today, _ := fsm.BucketDay.Period(zone, now)
	_, monthEnd := fsm.BucketMonth.Period(zone, now)
	var whole []int64
	for start := firstForecastDay(zone, now); start < today; _, start = fsm.BucketDay.Period(zone, start) {
		whole = append(whole, max(0, d[start]))
	}
	daily := usualDay(whole)
	return client.Forecast{SoFar: soFar, Daily: daily, Total: saturate.Add(soFar, share(daily, monthEnd-now, api.DayMS))}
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

// share returns amount · part / whole, for numbers that are not negative. It is at most fsm.MaxAmount.
func share(amount, part, whole int64) int64 {
	product := new(big.Int).Mul(big.NewInt(amount), big.NewInt(part))
	if product.Quo(product, big.NewInt(whole)); !product.IsInt64() {
		return fsm.MaxAmount
	}
	return min(product.Int64(), fsm.MaxAmount)
}
