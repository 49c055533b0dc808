package routetest

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// spendSeries scrapes a fresh collector, as a node has after a restart.
func spendSeries(p *admintest.Plane, shown string) map[string]float64 {
	p.T.Helper()
	c := ops.SpendMetrics(p.Machine, slog.Default())
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(c)
	series := map[string]float64{}
	for try := 0; len(series) == 0 && try < 30; try++ { // a scrape does not wait for a slow reading
		families, err := ops.WithoutSpend(reg, shown).Gather()
		if err != nil {
			p.T.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.Metric {
				name := f.GetName()
				for _, l := range m.Label {
					name += " " + l.GetValue()
				}
				series[name] = m.Gauge.GetValue()
			}
		}
	}
	return series
}

func TestSpendMetricsEqualTheLedgerAndNameNoTenant(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	want := map[string]float64{"bursar_spend_usd": 0, "bursar_model_spend_usd (other)": 0}
	if diff := cmp.Diff(want, spendSeries(p, ops.SpendModels)); diff != "" {
		t.Errorf("without prices and events: %s", diff)
	}

	p.Must("PUT", "/v1/prices", `{"gpt":{"input_cost_per_token":0.000003}}`)
	p.Used("old", "2025-01-10T10:00:00Z", "gpt", 2e9)
	p.Used("tuned", "2025-02-10T10:00:00Z", "ft:gpt:acme-merger", 5e8)
	p.Priced("today", "gpt", 1000, 4e9, 1)
	want = map[string]float64{"bursar_spend_usd": 6.5, "bursar_model_spend_usd gpt": 6, "bursar_model_spend_usd (other)": 0.5}
	if diff := cmp.Diff(want, spendSeries(p, ops.SpendModels)); diff != "" {
		t.Error(diff)
	}

	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"today","kind":"void"}`)
	want = map[string]float64{
		"bursar_spend_usd": 2.5, "bursar_model_spend_usd gpt": 2, "bursar_model_spend_usd (other)": 0.5,
		"bursar_account_spend_usd acme": 2.5, "bursar_account_spend_usd (other)": 0,
	}
	if diff := cmp.Diff(want, spendSeries(p, ops.SpendAccounts)); diff != "" {
		t.Errorf("after a void, by account: %s", diff)
	}
}

func TestMetricsHaveMoneyOnlyForATokenThatReadsAllAccounts(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	money := []string{"bursar_spend_usd", "bursar_model_spend_usd", "bursar_account_spend_usd", "bursar_overspent_total", "bursar_gateway_overrun_dollars_total"}
	reg := prometheus.NewRegistry()
	for _, name := range append(money, "bursar_other") {
		reg.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: name}))
	}
	config := p.Config()
	config.Gatherer = reg
	handler := admintest.NewHandler(config)
	for token, sees := range map[string]bool{
		"": false, "bt_unknown": false, p.Token(schema.RoleAdmin, "acme"): false, p.Token(schema.RoleService, ""): false, p.Token(schema.RoleBackup, ""): false,
		p.Token(schema.RoleAuditor, ""): true,
	} {
		r, w := httptest.NewRequest("GET", "/metrics", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		handler.ServeHTTP(w, r)
		for _, name := range money {
			if text := w.Body.String(); strings.Contains(text, name) != sees || !strings.Contains(text, "bursar_other") {
				t.Errorf("a token that should see %s (%v) gets %d:\n%s", name, sees, w.Code, text)
			}
		}
	}
}
