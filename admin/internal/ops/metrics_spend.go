package ops

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"regexp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Bounds of the spend metrics.
const (
	maxSpendSeries = 100       // models, and accounts, with a series of their own
	spendRest      = 20        // after a reading, the next waits this many times as long as it took
	otherSpend     = "(other)" // no id has parentheses
)

// Gauges and not counters, because voids and corrections lower them.
var (
	descSpend        = prometheus.NewDesc("bursar_spend_usd", "Dollars in the ledgers of all accounts, since the cluster began. Every node has the same value: take the maximum.", nil, nil)
	descModelSpend   = prometheus.NewDesc("bursar_model_spend_usd", "bursar_spend_usd by model, for the 100 models of the price book that have cost most.", []string{"model"}, nil)
	descAccountSpend = prometheus.NewDesc("bursar_account_spend_usd", "bursar_spend_usd by account, for the 100 accounts that have spent most.", []string{"account"}, nil)
)

// The values of --spend-metrics. Without one, only a token sees spend.
const (
	SpendOff      = "off"      // no token sees the ledger's sums either
	SpendModels   = "models"   // anybody sees spend, but not by account
	SpendAccounts = "accounts" // anybody sees all
)

// spendName matches the names of the metrics that have amounts of money.
var spendName = regexp.MustCompile(`_(usd|dollars|overspent)(_|$)`)

// WithoutSpend returns what a caller without a token gets of all metrics. shown is the value of --spend-metrics.
func WithoutSpend(all prometheus.Gatherer, shown string) prometheus.Gatherer {
	isHidden := func(family *dto.MetricFamily) bool {
		switch shown {
		case SpendAccounts:
			return false
		case SpendModels:
			return family.GetName() == "bursar_account_spend_usd"
		}
		return spendName.MatchString(family.GetName())
	}
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		return slices.DeleteFunc(families, isHidden), err
	})
}

// SpendMetrics returns a collector of what the ledger adds up to. It reads the replicated sums, so no restart or
// retention changes its values. It names a model only if the price book lists it, because a tenant can choose any other name.
func SpendMetrics(m *fsm.Machine, log *slog.Logger) prometheus.Collector {
	read := func() *spend {
		s, err := readSpend(m)
		if err != nil {
			log.Warn("the spend metrics cannot be read", "error", err)
		}
		return s
	}
	return &spendCollector{read: read, rest: spendRest}
}

type spendCollector struct{ paced[spend] }

// spend has sums in nano-dollars. They are floats as in Prometheus, which keeps the sum of all accounts from overflowing.
type spend struct {
	total            float64
	models, accounts map[string]float64
}

// Describe implements prometheus.Collector.
func (*spendCollector) Describe(to chan<- *prometheus.Desc) {
	to <- descSpend
	to <- descModelSpend
	to <- descAccountSpend
}

// Collect implements prometheus.Collector.
func (c *spendCollector) Collect(to chan<- prometheus.Metric) {
	s := c.latest()
	if s == nil {
		return
	}
	gauge := func(d *prometheus.Desc, nano float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, nano/1e9, labels...)
	}
	gauge(descSpend, s.total)
	for model, nano := range s.models {
		gauge(descModelSpend, nano, model)
	}
	for account, nano := range s.accounts {
		gauge(descAccountSpend, nano, account)
	}
}

func readSpend(m *fsm.Machine) (*spend, error) {
	var edition schema.PriceEdition
	m.View(func(v *fsm.View) { edition = v.PriceEditionAt(api.Now()) })
	book, err := m.Book(edition)
	if err != nil {
		return nil, err
	}
	s := &spend{models: map[string]float64{}, accounts: map[string]float64{}}
	for after := ""; ; {
		accounts, next, err := m.ListAccounts(after, api.PageMax)
		if err != nil {
			return nil, err
		}
		for i := range accounts {
			if err := s.add(m, accounts[i].ID, book.Has); err != nil {
				return nil, err
			}
		}
		if after = next; next == "" {
			s.models, s.accounts = largest(s.models), largest(s.accounts)
			return s, nil
		}
	}
}

// add adds the monthly sums of an account.
func (s *spend) add(m *fsm.Machine, account string, listed func(model string) bool) error {
	q := ledger.UsageQuery{
		Bucket: schema.BucketMonth, From: period.MinTime, To: period.MaxTime, GroupBy: []schema.Dimension{ledger.ByModel}, Capability: schema.CapUSD,
		Limit: ledger.MaxPage,
	}
	for {
		rows, next, err := report.Stored(context.Background(), m, account)(q)
		if err != nil {
			return err
		}
		for _, row := range rows {
			model := row.Model
			if !listed(model) {
				model = otherSpend
			}
			for _, usd := range row.Usage {
				s.total += float64(usd.Amount)
				s.models[model] += float64(usd.Amount)
				s.accounts[account] += float64(usd.Amount)
			}
		}
		if q.After = next; next == "" {
			return nil
		}
	}
}

// largest keeps the maxSpendSeries largest sums and adds the rest to otherSpend, which is always present.
func largest(sums map[string]float64) map[string]float64 {
	kept := map[string]float64{otherSpend: sums[otherSpend]}
	delete(sums, otherSpend)
	names := sorting.CollectBy(maps.Keys(sums), func(a, b string) int { return cmp.Or(cmp.Compare(sums[b], sums[a]), cmp.Compare(a, b)) })
	for i, name := range names {
		if i < maxSpendSeries {
			kept[name] = sums[name]
		} else {
			kept[otherSpend] += sums[name]
		}
	}
	return kept
}
