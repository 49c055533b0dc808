package enforcer

import (
	"strings"
	"testing"
)

func TestQuoteSaysWhatAnEventWillCost(t *testing.T) {
	n := newSoloNode(t)
	n.commit(prices(t, gpt, 0))
	const usage = `"model":"gpt","usage":{"requests":1,"input_tokens":800,"cached_tokens":300,"output_tokens":400}`
	if a := n.post("/v1/ingest", `{"events":[{"id":"e","account":"acme","entities":["alice"],`+usage+`}]}`); a.status != 200 {
		t.Fatal(a.text)
	}
	for _, tc := range []struct{ body, want string }{
		{`{` + usage + `}`, `{"usd":5625000,"priced":true,"price_version":1,"price_model":"gpt"}`},
		{`{"service_tier":"batch",` + usage + `}`, `{"usd":3000000,"priced":true,"price_version":1,"price_model":"gpt"}`},
		{`{"model":"other","usage":{"input_tokens":1}}`, `{"usd":0,"priced":false,"price_version":1,"unpriced":"model","unpriced_model":"other"}`},
		{`{"usage":{"input_tokens":1}}`, `"field":"model"`},
		{`{"model":"gpt"}`, `"field":"usage"`},
		{`{"model":"gpt","usage":{"input_tokens":-1}}`, `"field":"usage.input_tokens"`},
		{`{"account":"acme",` + usage + `}`, `"field":"account"`},
	} {
		if a := n.post("/v1/quote", tc.body); !strings.Contains(a.text, tc.want) {
			t.Errorf("%s: %s, want %s", tc.body, a.text, tc.want)
		}
	}
	if got := usd(n.line("e")); got != 5625000 {
		t.Errorf("the event costs %d", got)
	}
}
