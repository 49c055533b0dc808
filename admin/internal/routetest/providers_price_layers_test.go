package routetest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// priceSources lists a page of models, each with its layer and those that it hides.
func priceSources(p *admintest.Plane, query string) string {
	p.T.Helper()
	var page client.List[client.ModelPrice]
	if err := json.Unmarshal(p.Must("GET", "/v1/prices/models"+query, "").Body, &page); err != nil {
		p.T.Fatal(err)
	}
	var rows []string
	for _, m := range page.Items {
		rows = append(rows, fmt.Sprint(m.Model, ":", m.Source, m.Hides))
	}
	if page.Next != nil {
		rows = append(rows, "next="+*page.Next)
	}
	return strings.Join(rows, " ")
}

func TestLayersOfThePriceBook(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Apply(fsm.PutPriceCatalog{Serial: 3, Source: "test", Text: "@acme in=1\n\ta\n\tb\n"})
	if r := p.Must("GET", "/v1/prices", ""); r.JSON["version"] != nil {
		t.Errorf("the catalog is a version: %s", r.Body)
	}
	p.Must("PATCH", "/v1/prices", `{"b": {"input_cost_per_token": 2}, "c": {"input_cost_per_token": 2}}`)
	if r := p.Must("PATCH", "/v1/prices", "\ufeff"+`{"d": {"input_cost_per_token": 2}}`); r.JSON["version"] != 2.0 || r.JSON["models"] != 3.0 || r.JSON["dropped"] != 0.0 {
		t.Errorf("merged: %s", r.Body)
	}
	if r := p.Must("PUT", "/v1/prices/overrides/b", `{"input_cost_per_token": 3}`); r.JSON["effective_at"] == nil {
		t.Errorf("a change of price counts for the past: %s", r.Body)
	}
	if r := p.Must("PUT", "/v1/prices/overrides/my/model:1", `{"alias_of": "a"}`); r.JSON["effective_at"] != nil || r.JSON["model"] != "my/model:1" {
		t.Errorf("a first price: %s", r.Body)
	}
	for query, want := range map[string]string{
		"":                 "a:builtin[] b:override[imported builtin] c:imported[] d:imported[] my/model:1:override[]",
		"?source=imported": "c:imported[] d:imported[]",
		"?q=ACME":          "a:builtin[]",
		"?after=b&limit=1": "c:imported[] next=c",
	} {
		if got := priceSources(p, query); got != want {
			t.Errorf("%q: %s, want %s", query, got, want)
		}
	}
	if r := p.Must("GET", "/v1/prices?model=my/model:1", ""); r.JSON["source"] != "builtin" || !strings.Contains(string(r.Body), `"prices":{"a":`) {
		t.Errorf("by its alias: %s", r.Body)
	}
	var layers client.PriceLayers
	if err := json.Unmarshal(p.Must("GET", "/v1/prices/layers", "").Body, &layers); err != nil || layers.Overrides != 2 || layers.Imported.Models != 3 || layers.Builtin.Serial != 3 {
		t.Errorf("%+v, %v", layers, err)
	}
	p.Must("DELETE", "/v1/prices/overrides/my%2Fmodel:1", "")
	p.Must("DELETE", "/v1/prices/overrides/b", "")
	if r := p.Must("PUT", "/v1/prices", `{"d": {"input_cost_per_token": 2}}`); r.JSON["dropped"] != 2.0 || r.JSON["unpriced"] != 1.0 {
		t.Errorf("replaced: %s", r.Body)
	}
	if got := priceSources(p, ""); got != "a:builtin[] b:builtin[] d:imported[]" {
		t.Error(got)
	}
	if r := p.Must("GET", "/v1/audit?action=price_override.delete", ""); len(r.Items("target")) != 2 {
		t.Errorf("audit: %s", r.Body)
	}
}

func TestBadOverridesAreRefusedByField(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for body, field := range map[string]string{
		`{}`: "m", `{"mode": "chat"}`: "m", `[]`: "body", `{"alias_of": "nothing"}`: "alias_of",
		`{"input_cost_per_tokn": 1}`:                    "m.input_cost_per_tokn",
		`{"input_cost_per_token": "1"}`:                 "m.input_cost_per_token",
		`{"input_cost_per_token": 1, "aliases": ["n"]}`: "aliases",
	} {
		if r := p.Call(p.Root, "PUT", "/v1/prices/overrides/m", body); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s", body, r.Status, r.Body)
		}
	}
	if r := p.Call(p.Root, "DELETE", "/v1/prices/overrides/m", ""); r.Status != 404 {
		t.Errorf("DELETE: %d %s", r.Status, r.Body)
	}
}

func TestPriceMapMayBeLargerThanOtherBodies(t *testing.T) {
	t.Parallel()
	admintest.NewPlane(t).Must("PATCH", "/v1/prices", `{"x":`+strings.Repeat(" ", 4<<20)+`{}}`) // the limit of other bodies
}

func TestAnImportNamesTheEntriesWithoutAPrice(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Apply(fsm.PutPriceCatalog{Serial: 3, Source: "test", Text: "@acme in=1\n\tmini\n"})
	r := p.Must("PATCH", "/v1/prices", `{"mini": {"input": 0.15}, "empty": {}, "own": {"input_cost_per_token": 2}, "free": {"input_cost_per_token": 0}}`)
	if !strings.Contains(string(r.Body), `"without_price":["mini","empty"]`) {
		t.Errorf("%s", r.Body)
	}
}

func TestPricesAreReadAsWindowsSavesThem(t *testing.T) {
	p := admintest.NewPlane(t)
	const prices = `{"m": {"input_cost_per_token": 2}}`
	wide := "\xff\xfe" + strings.Join(strings.Split(prices, ""), "\x00") + "\x00"
	for _, body := range []string{"\ufeff" + prices, wide} {
		if r := p.Must("PUT", "/v1/prices", body); r.JSON["models"] != 1.0 {
			t.Errorf("%q: %s", body, r.Body)
		}
	}
	r := p.Call(p.Root, "PUT", "/v1/prices", strings.Replace(prices, "m", "\xe9", 1))
	if r.Status != 400 || !strings.Contains(string(r.Body), "save the file as UTF-8") {
		t.Errorf("Windows-1252: %d %s", r.Status, r.Body)
	}
}
