package routetest

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const onePrice = `{"gpt": {"litellm_provider": "openai", "input_cost_per_token": 2.5e-06, "max_tokens": 5,
	"search_context_cost_per_query": {"search_context_size_low": 0.01}, "input_dbu_cost_per_token": 1}, "claude-*": {"output_cost_per_token": 1}}`

// onePriceStored is onePrice as it is answered.
const onePriceStored = `{"claude-*":{"output_cost_per_token":1},"gpt":{"litellm_provider":"openai","input_cost_per_token":0.0000025,` +
	`"search_context_cost_per_query":{"search_context_size_low":0.01}}}`

func TestPricesAreAnsweredAsStored(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	r := p.Must("GET", "/v1/prices", "")
	if r.JSON["version"] != nil || len(r.Items("version")) != 0 || string(admintest.MustJSON(t, r.JSON["prices"])) != "{}" {
		t.Errorf("before any: %s", r.Body)
	}
	r = p.Must("PUT", "/v1/prices", onePrice)
	if !strings.Contains(string(r.Body), onePriceStored) || r.JSON["version"] != 1.0 || r.JSON["effective_at"] != nil || r.JSON["models"] != 2.0 {
		t.Errorf("PUT: %s", r.Body)
	}
	if d := cmp.Diff([]any{map[string]any{"field": "input_dbu_cost_per_token", "models": 1.0}}, r.JSON["ignored"]); d != "" {
		t.Error(d)
	}
	digest := r.JSON["digest"]
	if r = p.Must("PUT", "/v1/prices", onePriceStored); r.JSON["version"] != 1.0 || r.JSON["digest"] != digest {
		t.Errorf("the same again: %s", r.Body)
	}
	next := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	if r = p.Must("PUT", "/v1/prices?effective_at="+next.Format(time.RFC3339), `{"gpt": {}}`); r.JSON["version"] != 2.0 || r.JSON["effective_at"] != next.Format(time.RFC3339) {
		t.Errorf("scheduled: %s", r.Body)
	}
	r = p.Must("GET", "/v1/prices", "")
	var book client.PriceBook
	if err := json.Unmarshal(r.Body, &book); err != nil {
		t.Fatal(err)
	}
	if *book.Version != 1 || string(book.Prices.Prices) != onePriceStored || len(book.Versions) != 2 || book.Versions[0].Version != 2 {
		t.Errorf("GET: %s", r.Body)
	}
	if r = p.Must("GET", "/v1/prices?version=2", ""); string(admintest.MustJSON(t, r.JSON["prices"])) != `{"gpt":{}}` {
		t.Errorf("version 2: %s", r.Body)
	}
	for query, name := range map[string]string{"openai/gpt": "gpt", "claude-9": "claude-*"} {
		models, _ := p.Must("GET", "/v1/prices?model="+query, "").JSON["prices"].(map[string]any)
		if _, ok := models[name]; !ok || len(models) != 1 {
			t.Errorf("model %s: %v", query, models)
		}
	}
	for _, query := range []string{"?version=3", "?model=nope", "?version=2&model=claude-9"} {
		if r := p.Call(p.Root, "GET", "/v1/prices"+query, ""); r.Status != 404 {
			t.Errorf("%s: %d %s", query, r.Status, r.Body)
		}
	}
	if r := p.Call(p.Root, "GET", "/v1/prices?version=0", ""); r.Status != 400 {
		t.Errorf("version 0: %d %s", r.Status, r.Body)
	}
}

func TestMalformedPricesAreRefusedByModelAndField(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/prices", onePrice)
	for _, tc := range []struct{ name, query, body, field string }{
		{"nothing", "", "", "prices"},
		{"no object", "", "[]", "body"},
		{"no JSON", "", "{", "body"},
		{"model no object", "", `{"gpt": 5}`, "gpt"},
		{"price no number", "", `{"gpt": {"input_cost_per_token": "1e-6"}}`, "gpt.input_cost_per_token"},
		{"price negative", "", `{"gpt": {"output_cost_per_token_batches": -1e-6}}`, "gpt.output_cost_per_token_batches"},
		{"nested price", "", `{"gpt": {"search_context_cost_per_query": {"search_context_size_high": []}}}`, "gpt.search_context_cost_per_query.search_context_size_high"},
		{"field twice", "", `{"gpt": {"input_cost_per_token": 1, "input_cost_per_token": 1}}`, "gpt.input_cost_per_token"},
		{"model twice", "", `{"gpt": {}, "gpt": {}}`, "gpt"},
		{"long ago", "?effective_at=1969-01-01T00:00:00Z", `{"gpt": {}}`, "effective_at"},
		{"far off", "?effective_at=2999-01-01T00:00:00Z", `{"gpt": {}}`, "effective_at"},
		{"no time", "?effective_at=soon", `{"gpt": {}}`, "effective_at"},
		{"unknown parameter", "?from=x", `{"gpt": {}}`, "from"},
	} {
		if r := p.Call(p.Root, "PUT", "/v1/prices"+tc.query, tc.body); r.Status != 400 || r.Field() != tc.field {
			t.Errorf("%s: %d %s", tc.name, r.Status, r.Body)
		}
	}
	if r := p.Call(p.Root, "PUT", "/v1/prices", `{"x":`+strings.Repeat(" ", price.MaxMapBytes)+`{}}`); r.Status != 413 {
		t.Errorf("too large: %d %s", r.Status, r.Body)
	}
	if r := p.Must("GET", "/v1/prices", ""); r.JSON["version"] != 1.0 {
		t.Errorf("something changed: %s", r.Body)
	}
}

func TestRealPriceMapGoesInAndComesOut(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../../../fsm/price/testdata/model_prices.json")
	if err != nil {
		t.Fatal(err)
	}
	p := admintest.NewPlane(t)
	if r := p.Must("PUT", "/v1/prices", string(data)); r.JSON["models"] != 218.0 {
		t.Fatalf("%.500s", r.Body)
	}
	var book client.PriceBook
	if err := json.Unmarshal(p.Must("GET", "/v1/prices", "").Body, &book); err != nil {
		t.Fatal(err)
	}
	want, err := price.ParseMap(data)
	if err != nil {
		t.Fatal(err)
	}
	got, err := price.ParseMap(book.Prices.Prices)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want.Entries, got.Entries); d != "" {
		t.Error(d)
	}
}

func TestPricesAreForAllAccountsTogether(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for _, tc := range []struct {
		role    schema.Role
		account string
		get     int
		put     int
	}{
		{schema.RoleAdmin, "", 200, 200}, {schema.RoleAdmin, "acme", 200, 403}, {schema.RoleAuditor, "", 200, 403},
		{schema.RoleAuditor, "acme", 200, 403}, {schema.RoleService, "", 403, 403},
	} {
		token := p.Token(tc.role, tc.account)
		if r := p.Call(token, "GET", "/v1/prices", ""); r.Status != tc.get {
			t.Errorf("%s of %q gets %d", tc.role, tc.account, r.Status)
		}
		for _, write := range [][3]string{{"PUT", "", onePrice}, {"PATCH", "", onePrice}, {"PUT", "/overrides/m", `{"input_cost_per_token": 1}`}} {
			if r := p.Call(token, write[0], "/v1/prices"+write[1], write[2]); r.Status != tc.put {
				t.Errorf("%s of %q: %v is %d", tc.role, tc.account, write[:2], r.Status)
			}
		}
	}
}
