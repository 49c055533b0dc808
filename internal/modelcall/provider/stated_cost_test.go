package provider

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

var statedCosts = []struct{ with, without string }{
	{`{"id":"a","usage":{"prompt_tokens":3,"cost":0.25,"cost_details":{"upstream_inference_cost":1}}}`, `{"id":"a","usage":{"prompt_tokens":3}}`},
	{`{"usage":{"cost":{"total_cost":1}, "total_tokens":2}}`, `{"usage":{"total_tokens":2}}`},
	{`{"usage":{"cost_in_usd_ticks":5,"estimated_cost":1,"pydantic_ai_gateway":{"cost_estimate":1}}}`, `{"usage":{}}`},
	{`{"content":[{"input":{"usage":{"cost":3}}}],"text":"\"usage\":{\"cost\":3}"}`, ""},
	{`{"usage":null, "text":"the cost"}`, ""},
	{`["cost"`, ""},
}

func TestAStatedCostIsTakenOutAndNothingElse(t *testing.T) {
	for _, c := range statedCosts {
		want := c.without
		if want == "" {
			want = c.with
		}
		if got := WithoutCost([]byte(c.with)); string(got) != want {
			t.Errorf("%s becomes %s", c.with, got)
		}
		const result = `{"custom_id":"cost","response":{"status_code":200,"body":X}}` + "\n"
		if got := ResultWithoutCost([]byte(strings.Replace(result, "X", c.with, 1))); string(got) != strings.Replace(result, "X", want, 1) {
			t.Errorf("in a batch's output, %s becomes %q", c.with, got)
		}
		for _, form := range []string{"data: X\n\n", "event: cost\r\ndata:{\"response\":X}\r\n\r\n", "data: {\"message\":X}\n\ndata: [DONE]\n\n"} {
			if got := EventsWithoutCost([]byte(strings.Replace(form, "X", c.with, 1))); string(got) != strings.Replace(form, "X", want, 1) {
				t.Errorf("in an event, %s becomes %q", c.with, got)
			}
		}
	}
}

func FuzzWithoutCost(f *testing.F) {
	for _, c := range statedCosts {
		f.Add([]byte(c.with))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		before := bytes.Clone(body)
		got := WithoutCost(body)
		EventsWithoutCost(body)
		ResultWithoutCost(body)
		if !bytes.Equal(body, before) || json.Valid(body) && !json.Valid(got) || !bytes.Equal(WithoutCost(got), got) {
			t.Errorf("%q becomes %q", before, got)
		}
	})
}
