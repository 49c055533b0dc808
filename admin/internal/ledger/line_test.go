package ledger

import (
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestStreamTypeFollowsAccept(t *testing.T) {
	for accept, want := range map[string]string{
		"": "", "*/*": "", "application/json": "", "text/html": "", "text/csv": api.TypeCSV, "TEXT/CSV; charset=utf-8": api.TypeCSV,
		"application/x-ndjson": api.TypeNDJSON, "text/html, application/x-ndjson;q=0.9, */*": api.TypeNDJSON, "application/json, text/csv": "",
	} {
		if got := streamType(accept); got != want {
			t.Errorf("streamType(%q) = %q, want %q", accept, got, want)
		}
	}
}

func TestLineSaysWhatItsCostIsMadeOf(t *testing.T) {
	line := wireLine(&schema.Line{Seq: 1, Settled: 7, Event: schema.Event{ID: "e", Tier: price.Batch, Pricing: &schema.Pricing{
		Version: 3, Model: "gpt-*", Unpriced: true,
		Terms: []price.Term{{Usage: price.CachedTokens, Field: 2, Quantity: 800, Price: price.Decimal{Coef: 125, Scale: 8}}},
	}}}, &lineNames{})
	got := admintest.MustJSON(t, []any{line.PriceVersion, line.PriceModel, line.PriceTerms, line.ServiceTier, line.Unpriced, line.SettledAt})
	const want = `[3,"gpt-*",[{"usage":"cached_tokens","field":"cache_read_input_token_cost","quantity":800,"decimals":0,"price":"0.00000125"}],"batch",true,"1970-01-01T00:00:00.007Z"]`
	if string(got) != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	line = wireLine(&schema.Line{Event: schema.Event{Pricing: &schema.Pricing{Unpriced: true}}}, &lineNames{})
	if line.PriceVersion != nil || !line.Unpriced || line.ServiceTier != "standard" || line.PriceTerms == nil {
		t.Errorf("%+v", line)
	}
}
