package bill

import (
	"strings"
	"testing"
)

const reportPage = `{"data":[{"start_time":1772323200,"end_time":1772409600,"starting_at":"2026-03-01T00:00:00Z","ending_at":"2026-03-02T00:00:00Z",` +
	`"results":[{"line_item":"m, input","amount":{"value":1.5,"currency":"usd"}}]}],"has_more":false,"next_page":null}`

func TestAReportThatCouldBeMisreadIsRefused(t *testing.T) {
	for _, c := range [][3]string{
		{`"usd"`, `"eur"`, "not in USD"},
		{`1.5`, `null`, "not a number"},
		{`1772409600`, `1772496000`, "not by UTC day"},
		{`false`, `true`, "not a cost report"},
		{`"has_more"`, `"more"`, "not a cost report"},
		{`"data"`, `"error"`, "not a cost report"},
	} {
		s := Sheet{Days: options().Days}
		if _, err := s.OpenAIPage([]byte(strings.Replace(reportPage, c[0], c[1], 1))); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s for %s: %v, want %q", c[1], c[0], err, c[2])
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
	if want := "|skipped missing amounts: line 3, 4"; !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want it to end in %s", got, want)
	}
}
