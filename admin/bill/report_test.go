package bill

import (
	"strings"
	"testing"
)

const reportPage = `{"data":[{"start_time":1772323200,"end_time":1772409600,"starting_at":"2026-03-01T00:00:00Z","ending_at":"2026-03-02T00:00:00Z",` +
	`"results":[{"line_item":"m, input","amount":{"value":1.5,"currency":"usd"}}]}],"has_more":false,"next_page":null}`

func TestAReportThatCouldBeMisreadIsRefused(t *testing.T) {
	for _, c := range [][3]string{
		{`"usd"`, `"eur"`, "a currency other than USD"},
		{`1.5`, `"much"`, "not a cost report"},
		{`1.5`, `1e40`, "digits before the decimal point"},
		{`1772409600`, `1772496000`, "is not broken down by day in UTC"},
		{`false`, `true`, "not a cost report"},
		{`"has_more"`, `"more"`, "not a cost report"},
		{`"data"`, `"error"`, "not a cost report"},
		{`"data"`, `"padding":[` + strings.Repeat("0,", maxReportValues) + `0],"data"`, "not a cost report"},
	} {
		s := Sheet{Days: options().Days}
		if _, err := s.OpenAIPage([]byte(strings.Replace(reportPage, c[0], c[1], 1))); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%.40s for %s: %v, want %q", c[1], c[0], err, c[2])
		}
	}
}

func FuzzReport(f *testing.F) {
	f.Add([]byte(reportPage))
	f.Add([]byte(strings.Replace(reportPage, `{"value":1.5,"currency":"usd"}`, `"150"`, 1)))
	f.Fuzz(func(t *testing.T, page []byte) {
		for _, add := range []func(*Sheet, []byte) (string, error){(*Sheet).OpenAIPage, (*Sheet).AnthropicPage} {
			if next, err := add(&Sheet{Days: options().Days}, page); err != nil && next != "" {
				t.Errorf("%v, and a next page", err)
			}
		}
	})
}

func TestMissingAmountsAreListed(t *testing.T) {
	got := understood("date,model,cost\n2026-03-01,a,1\n2026-03-01,b,null\n2026-03-01,c,\n2026-03-02,,\n", options())
	if want := "|Skipped missing amounts on lines 3, 4."; !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want it to end in %s", got, want)
	}
}

func TestReportedAmountsMayBeMissingOrOfAnyPrecision(t *testing.T) {
	for amount, want := range map[string]string{
		`null`: "0", `{}`: "0", `{"value":null,"currency":"usd"}`: "0", `{"value":0E-6176}`: "0", `{"value":5e-324}`: "0", `{"value":"-1.5e-3"}`: "-0.0015",
		`{"value":0.006666666666666666666666666666666667}`: "0.006666666666666666666666666667",
	} {
		s := Sheet{Days: options().Days}
		_, err := s.OpenAIPage([]byte(strings.Replace(reportPage, `{"value":1.5,"currency":"usd"}`, amount, 1)))
		var sum Amount
		for _, c := range s.cells {
			sum.Add(&c.theirs)
		}
		if got := sum.Text(0); got != want || err != nil {
			t.Errorf("%s is %s, want %s: %v", amount, got, want, err)
		}
	}
	cents := strings.Replace(reportPage, `{"value":1.5,"currency":"usd"}`, `"0.3333333333333333333333333333333333"`, 1)
	if _, err := (&Sheet{Days: options().Days}).AnthropicPage([]byte(cents)); err != nil {
		t.Errorf("a third of a cent: %v", err)
	}
}
