package routetest

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const partPrices = `{"small":{"input_cost_per_token":%[1]de-9},"large":{"input_cost_per_token":%[1]de-8}}`

// recordBilling records a call of bob with 10 tokens of a model, priced as a node prices it.
func recordBilling(p *admintest.Plane, id, model string, b schema.Billing) {
	p.T.Helper()
	at := time.Now().UnixMilli()
	e := schema.Event{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{"bob"}, Chain: []string{"bob", "acme"}, At: at, ReceivedAt: at, Node: 1,
		Model: model, Usage: []schema.Quantity{{Capability: schema.CapInputTokens, Amount: 10}, {Capability: schema.CapRequests, Amount: 1}}, Billing: &b,
	}
	var edition schema.PriceEdition
	p.Machine.View(func(v *fsm.View) { edition = v.PriceEditionAt(at) })
	book, err := p.Machine.Book(edition)
	pricer := schema.Pricer{Book: book, Version: edition.Version, Revision: edition.Revision, Decimals: func(string) uint8 { return 0 }}
	if err != nil || e.JoinParts() != nil || pricer.Price(&e) != nil {
		p.T.Fatalf("%+v cannot be priced: %v", e, err)
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{e}}}})
}

func planeWithParts(t *testing.T) *admintest.Plane {
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/prices", fmt.Sprintf(partPrices, 1))
	recordBilling(p, "plain", "small", schema.Billing{})
	recordBilling(p, "named", "own", schema.Billing{Conditions: schema.Conditions{PriceAs: []string{"large"}}})
	recordBilling(p, "advised", "small", schema.Billing{Parts: []schema.CallPart{{
		Model: "large", Conditions: schema.Conditions{Region: "global"}, Usage: []schema.Quantity{{Capability: schema.CapInputTokens, Amount: 3}},
	}}})
	recordBilling(p, "odd", "new", schema.Billing{Uncertain: []string{"usage.foo"}, Reported: []schema.ReportedNumber{{Name: "foo", Value: "1.50"}}})
	return p
}

func ledgerLines(p *admintest.Plane) []client.LedgerLine {
	var list client.List[client.LedgerLine]
	if err := json.Unmarshal(p.Must("GET", "/v1/accounts/acme/ledger?order=asc", "").Body, &list); err != nil {
		p.T.Fatal(err)
	}
	return list.Items
}

func TestPartsAndDoubtsAreShownAndHashed(t *testing.T) {
	t.Parallel()
	p := planeWithParts(t)
	p.Must("PUT", "/v1/prices", fmt.Sprintf(partPrices, 2))
	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"advised","kind":"reprice","price_version":2}`)
	lines, prev := ledgerLines(p), ""
	for i := range lines {
		if hash, err := lines[i].ChainHash(prev); err != nil || hash != *lines[i].Hash {
			t.Fatalf("a client computes %s for %+v: %v", hash, lines[i], err)
		}
		prev = *lines[i].Hash
	}
	for i, want := range map[int]map[string]client.Usage{
		2: {"small": {"requests": 1, "input_tokens": 10, "tokens": 10, "usd": 10}, "large": {"input_tokens": 3, "tokens": 3, "usd": 30}},
		4: {"small": {"usd": 10}, "large": {"usd": 30}},
	} {
		if diff := cmp.Diff(want, lines[i].UsageByModel()); diff != "" {
			t.Errorf("line %d (-want +got):\n%s", i+1, diff)
		}
	}
	for name, change := range map[string]func(l []client.LedgerLine) int{
		"the model of a part": func(l []client.LedgerLine) int { l[2].Parts[1].Model = "small"; return 2 },
		"the usd of a part":   func(l []client.LedgerLine) int { l[2].Parts[1].Usage["usd"]--; return 2 },
		"a region":            func(l []client.LedgerLine) int { l[2].Parts[1].Region = ""; return 2 },
		"a stated cost":       func(l []client.LedgerLine) int { l[1].CostStated = true; return 1 },
		"doubts":              func(l []client.LedgerLine) int { l[3].Uncertain, l[3].ProviderUsage = nil, nil; return 3 },
		"a reported number":   func(l []client.LedgerLine) int { l[3].ProviderUsage["foo"] = "1"; return 3 },
	} {
		lines := ledgerLines(p)
		i := change(lines)
		if hash, _ := lines[i].ChainHash(*lines[i-1].Hash); hash == *lines[i].Hash {
			t.Errorf("%s can be changed under the same hash", name)
		}
	}
	records, err := csv.NewReader(bytes.NewReader(p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger?order=asc", "", map[string]string{"Accept": api.TypeCSV}).Body)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	cell := func(line int, column string) string { return records[line][slices.Index(records[0], column)] }
	if cell(1, "parts") != "" || !strings.Contains(cell(3, "parts"), `"model":"large"`) || cell(4, "provider_usage") != `{"foo":1.50}` {
		t.Errorf("CSV: %q", records)
	}
}

func TestUncertainLinesAreFoundAndSummed(t *testing.T) {
	t.Parallel()
	p := planeWithParts(t)
	for query, want := range map[string][]string{"uncertain=true": {"odd"}, "model=large": {"advised"}} {
		if got := p.Must("GET", "/v1/accounts/acme/ledger?"+query, "").Items("event_id"); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", query, got, want)
		}
	}
	for _, path := range []string{"/v1/accounts/acme/uncertain", "/v1/uncertain"} {
		var got client.Uncertain
		if err := json.Unmarshal(p.Must("GET", path, "").Body, &got); err != nil {
			t.Fatal(err)
		}
		if got.Events != 1 || got.Truncated || len(got.Reasons) != 2 || got.Reasons[1].Reason != "usage.foo" ||
			len(got.UnpricedModels) != 1 || got.UnpricedModels[0].Model != "new" || got.UnpricedModels[0].Account != "acme" {
			t.Errorf("%s: %+v", path, got)
		}
	}
}

func TestWhatIfJudgesTheModelOfEachPart(t *testing.T) {
	t.Parallel()
	p := planeWithParts(t)
	to := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	r := p.Must("POST", "/v1/accounts/acme/simulations", `{"to":"`+to+`","policies":[{"id":"no-large","policy":{"models":{"block":["large"]}},"bindings":{"entities":["bob"]}}]}`)
	if r.JSON["calls"] != 4.0 || r.JSON["refused"] != 2.0 {
		t.Errorf("want the call with a part of large refused, and the one that is priced as large: %s", r.Body)
	}
}
