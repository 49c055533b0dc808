package routetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestAnEventIsVoidedAdjustedAndPricedAnew(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/prices", `{"gpt":{"input_cost_per_token":0.000003}}`)
	p.Priced("evt-1", "gpt", 1000, 9_000_000, 1)
	const path = "/v1/accounts/acme/adjustments"

	dry := p.Must("POST", path, `{"event_id":"evt-1","kind":"reprice","dry_run":true}`)
	if got := dry.JSON["counts_as"].(map[string]any)["usd"]; got != 3_000_000.0 || dry.JSON["seq"] != nil {
		t.Errorf("dry run: %s", dry.Body)
	}
	if n := len(p.Must("GET", "/v1/accounts/acme/ledger", "").Items("seq")); n != 1 {
		t.Fatalf("a dry run left %d lines", n)
	}
	const adjust = `{"id":"adj-1","event_id":"evt-1","kind":"reprice","reason":"the map was wrong"}`
	first := p.Must("POST", path, adjust)
	again := p.Must("POST", path, adjust)
	for _, r := range []admintest.Reply{first, again} {
		want := map[string]any{
			"id": "adj-1", "event_id": "evt-1", "kind": "reprice", "reason": "the map was wrong", "dry_run": false, "seq": 2.0,
			"counts_as": map[string]any{"input_tokens": 1000.0, "tokens": 1000.0, "usd": 3_000_000.0},
		}
		if diff := cmp.Diff(want, r.JSON); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
	}
	r := p.Must("POST", path, `{"event_id":"evt-1","kind":"adjust","usage":{"usd":5}}`)
	if got := r.JSON["counts_as"].(map[string]any)["usd"]; got != 5.0 || r.JSON["id"] == "" {
		t.Errorf("adjusted: %s", r.Body)
	}
	r = p.Must("POST", path, `{"event_id":"evt-1","kind":"void"}`)
	if got := r.JSON["counts_as"].(map[string]any)["tokens"]; got != 0.0 {
		t.Errorf("voided: %s", r.Body)
	}
	lines := p.Must("GET", "/v1/accounts/acme/ledger?order=asc", "")
	if diff := cmp.Diff([]string{"usage", "reprice", "adjust", "void"}, lines.Items("kind")); diff != "" {
		t.Error(diff)
	}
	correction := lines.JSON["items"].([]any)[1].(map[string]any)
	if correction["corrects"] != 1.0 || correction["correction"] != "adj-1" || correction["reason"] != "the map was wrong" ||
		correction["usage"].(map[string]any)["usd"] != -6_000_000.0 || correction["price_version"] != 1.0 {
		t.Errorf("line: %v", correction)
	}
	for body, want := range map[string]struct {
		status int
		field  string
	}{
		`{"event_id":"evt-1","kind":"void"}`:                      {409, ""},
		`{"event_id":"evt-9","kind":"void"}`:                      {404, ""},
		`{"id":"adj-1","event_id":"evt-1","kind":"void"}`:         {409, ""},
		`{"event_id":"evt-1","kind":"undo"}`:                      {400, "kind"},
		`{"event_id":"evt-1","kind":"adjust"}`:                    {400, "usage"},
		`{"event_id":"evt-1","kind":"adjust","usage":{"nope":1}}`: {400, "usage.nope"},
		`{"event_id":"evt-1","kind":"adjust","usage":{"usd":-1}}`: {400, "usage.usd"},
		`{"event_id":"evt-1","kind":"void","price_version":1}`:    {400, "price_version"},
		`{"event_id":"evt-1","kind":"reprice","usage":{"usd":1}}`: {400, "usage"},
		`{"kind":"void"}`: {400, "event_id"},
	} {
		if r := p.Call(p.Root, "POST", path, body); r.Status != want.status || want.field != "" && r.Field() != want.field {
			t.Errorf("%s: %d %s", body, r.Status, r.Body)
		}
	}
}

func TestAModelIsPricedAnewPageByPage(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for i := range 5 {
		p.Priced(fmt.Sprint("evt-", i), "gpt", int64(i), 0, 0)
	}
	p.Priced("other", "claude", 1, 0, 0)
	lastYear := time.Now().UTC().AddDate(-1, 0, 0).Format(time.RFC3339)
	p.Must("PUT", "/v1/prices?effective_at="+lastYear, `{"gpt":{"input_cost_per_token":0.000000002}}`)
	reprice := func(dry bool) (from, to, events int) {
		for after := ""; ; {
			r := p.Must("POST", "/v1/accounts/acme/adjustments/reprice", fmt.Sprintf(`{"model":"gpt","limit":2,"dry_run":%t,"after":%q}`, dry, after))
			for _, x := range r.JSON["items"].([]any) {
				m := x.(map[string]any)
				from, to, events = from+int(m["from"].(float64)), to+int(m["to"].(float64)), events+1
			}
			next, ok := r.JSON["next"].(string)
			if !ok {
				return from, to, events
			}
			after = next
		}
	}
	for _, dry := range []bool{true, false} {
		if from, to, events := reprice(dry); from != 0 || to != 2*(1+2+3+4) || events != 4 {
			t.Errorf("dry %v: from %d to %d in %d events", dry, from, to, events)
		}
	}
	if _, _, events := reprice(false); events != 0 {
		t.Errorf("once more: %d events differ", events)
	}
	sum := p.Must("GET", "/v1/accounts/acme/usage?bucket=month&group_by=model&model=gpt", "")
	if got := sum.JSON["items"].([]any)[0].(map[string]any); got["usage"].(map[string]any)["usd"] != 20.0 || got["events"] != 5.0 {
		t.Errorf("usage: %v", got)
	}
}
