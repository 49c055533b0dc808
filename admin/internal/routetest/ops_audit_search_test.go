package routetest

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestASearchOfTheAuditTrailFindsEveryWordAcrossPages(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for i := range 30 {
		name := []string{"Okapi", "Zebra", "Gnu"}[i%3]
		p.Must("PUT", "/v1/accounts/acme/entities", fmt.Sprintf(`{"entities":[{"id":"t%02d","type":"team","name":"%s %02d"}]}`, i, name, i))
	}
	for _, path := range []string{"/v1/audit", "/v1/accounts/acme/audit"} {
		for search, want := range map[string]string{
			"OKAPI":     "t27 t24 t21 t18 t15 t12 t09 t06 t03 t00",
			" 04 zebra": "t04",
			"t05":       "t05",
			"okapi gnu": "",
		} {
			var got []string
			for after, more := "", true; more; {
				page := p.Must("GET", path+"?limit=2&search="+url.QueryEscape(search)+"&after="+after, "")
				got = append(got, page.Items("target")...)
				after, more = page.JSON["next"].(string)
			}
			got = slices.DeleteFunc(got, func(target string) bool { return len(target) != len("t00") }) // a generated id may have "t05"
			if !slices.Equal(got, strings.Fields(want)) {
				t.Errorf("%s, %q: got %v, want %s", path, search, got, want)
			}
		}
	}
}

func TestTheCallsOfARepricingShareOneAuditEntry(t *testing.T) {
	t.Parallel()
	for version, want := range map[schema.Version][]string{
		schema.Version14 - 1: {"repriced the call evt-2", "repriced the call evt-1", "repriced the call evt-0"},
		schema.Version14:     {"repriced 3 calls of gpt"},
	} {
		p := admintest.NewPlaneAt(t, version)
		p.Company()
		for i := range 3 {
			p.Priced(fmt.Sprint("evt-", i), "gpt", 1_000_000, 0, 0)
		}
		lastYear := time.Now().UTC().AddDate(-1, 0, 0).Format(time.RFC3339)
		p.Must("PUT", "/v1/prices?effective_at="+lastYear, `{"gpt":{"input_cost_per_token":0.000002}}`)
		p.Must("POST", "/v1/accounts/acme/adjustments/reprice", `{"model":"gpt"}`)

		trail := p.Must("GET", "/v1/accounts/acme/audit?action=ledger.reprice", "")
		sentences, authors := trail.Items("sentence"), trail.Items("author")
		if len(sentences) != len(want) {
			t.Fatalf("version %d: got %q, want %q", version, sentences, want)
		}
		const summary = `"to":{"calls":3,"usage":{"usd":6000000000}}`
		if version == schema.Version14 && !strings.Contains(string(trail.Body), summary) {
			t.Errorf("the entry lacks %s: %s", summary, trail.Body)
		}
		for i, sentence := range sentences {
			if !strings.HasPrefix(sentence, authors[i]+" "+want[i]) {
				t.Errorf("version %d: got %q by %q, want %q", version, sentence, authors[i], want[i])
			}
		}
	}
}
