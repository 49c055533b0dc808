package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAUsageObjectIsChargedOnceAtItsQuote(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(prices(t, gpt, 0))
	n.commit(makeKey("acme", "alice", "key_1", 1))
	secret, _ := testSecret(1)
	for i, c := range []struct {
		raw  string
		nano int64
	}{
		{`{"inputTokens":20,"cacheReadInputTokens":80,"outputTokens":10,"totalTokens":110}`, 20*2_500 + 80*1_250 + 10*10_000},
		{`{"input_tokens":100,"output_tokens":10,"service_tier":"batch"}`, 100*1_250 + 10*5_000},
		{`{"prompt_tokens":100,"completion_tokens":10,"cost_in_usd_ticks":770}`, 77},
	} {
		id, priced := fmt.Sprint("e", i), `"model":"gpt","usage":{},"raw_usage":`+c.raw
		if a := n.post("/v1/quote", "{"+priced+"}"); a.json["usd"] != float64(c.nano) || a.json["priced"] != true {
			t.Errorf("%s: the quote is %s, want %d", c.raw, a.text, c.nano)
		}
		body := events(fmt.Sprintf(`{"id":%q,"key":%q,%s}`, id, secret, priced))
		for _, count := range []string{"accepted", "duplicates"} {
			if a := n.post("/v1/ingest", body); a.json[count] != 1.0 {
				t.Errorf("%s: want one of %s: %s", c.raw, count, a.text)
			}
		}
		if a := n.post("/v1/ingest", strings.Replace(body, `"raw_usage":{`, `"raw_usage":{"other":0,`, 1)); !strings.Contains(a.text, RejectConflict) {
			t.Errorf("%s: another object under the same id: %s", c.raw, a.text)
		}
		if got := usd(n.line(id)); got != c.nano {
			t.Errorf("%s: the ledger has %d, want %d", c.raw, got, c.nano)
		}
	}
	n.verified()
}

func TestAnUnknownUsageObjectLeavesItsIDAndReservationToTheEstimate(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	reservation := n.post("/v1/check", allTokens).json["reservation"]
	settle := func(more string) response {
		return n.post("/v1/ingest", events(event("e", fmt.Sprintf(`,"reservation":%q,%s`, reservation, more))))
	}
	if a := settle(`"raw_usage":{"eval_count":7}`); !strings.Contains(a.text, `"code":"usage_unknown"`) || n.used(schema.CapTokens) != 0 {
		t.Fatal(a.text)
	}
	if a := n.post("/v1/quote", `{"model":"gpt","raw_usage":{"eval_count":7}}`); a.status != 400 || a.field() != "raw_usage" {
		t.Error(a.text)
	}
	if a := settle(`"usage":{"tokens":100},"basis":"held"`); a.json["accepted"] != 1.0 || n.used(schema.CapTokens) != 100 {
		t.Fatal(a.text)
	}
}
