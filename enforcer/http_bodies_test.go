package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func list(item string, n int) string { return strings.TrimSuffix(strings.Repeat(item+",", n), ",") }

func TestWrongChecksAreRefusedByField(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	// %s stands for what is added to a check that is right.
	check := func(more string) string { return `{"account":"acme","entities":["alice"]` + more + `}` }
	usages := make([]string, schema.MaxCallUsage+1)
	for i := range usages {
		usages[i] = fmt.Sprintf(`"c%d":1`, i)
	}
	for _, tc := range []struct{ name, body, field string }{
		{"empty", ``, "body"},
		{"no JSON", `{"account":`, "body"},
		{"bare word", `hello`, "body"},
		{"a list", `[]`, "body"},
		{"trailing garbage", check("") + `x`, "body"},
		{"two documents", check("") + check(""), "body"},
		{"invalid UTF-8", check(`,"model":"` + "\xff" + `"`), "body"},
		{"control character", check(",\"model\":\"a\nb\""), "body"},
		{"control character in a key with an escape", "{\"\x02\\b\":[]}", "body"},
		{"escaped control character", check(`,"model":"a\nb"`), "model"},
		{"half a surrogate", check(`,"model":"\ud800"`), "body"},
		{"surrogates the wrong way", check(`,"model":"\udc00\ud800"`), "body"},
		{"too deep", check(`,"usage":` + strings.Repeat("[", 9) + strings.Repeat("]", 9)), "body"},
		{"leading zero", check(`,"usage":{"tokens":01}`), "body"},
		{"NaN", check(`,"usage":{"tokens":NaN}`), "body"},
		{"unknown field", check(`,"acount":"x"`), "acount"},
		{"standing without a reservation", check(`,"standing":"s"`), "standing"},
		{"repeated field", check(`,"account":"acme"`), "account"},
		{"account missing", `{"entities":["alice"]}`, "account"},
		{"account null", `{"account":null,"entities":["alice"]}`, "account"},
		{"account no string", `{"account":1,"entities":["alice"]}`, "account"},
		{"account empty", `{"account":"","entities":["alice"]}`, "account"},
		{"account too long", `{"account":"` + strings.Repeat("x", 129) + `","entities":["alice"]}`, "account"},
		{"entities missing", `{"account":"acme"}`, "entities"},
		{"entities no list", `{"account":"acme","entities":"alice"}`, "entities"},
		{"entities empty", `{"account":"acme","entities":[]}`, "entities"},
		{"too many entities", `{"account":"acme","entities":[` + list(`"a"`, 17) + `]}`, "entities"},
		{"entity no string", `{"account":"acme","entities":["a",1]}`, "entities[1]"},
		{"entity empty", `{"account":"acme","entities":[""]}`, "entities[0]"},
		{"key too long", `{"key":"` + strings.Repeat("x", 257) + `"}`, "key"},
		{"usage no object", check(`,"usage":[1]`), "usage"},
		{"too many usages", check(`,"usage":{` + strings.Join(usages, ",") + `}`), "usage"},
		{"repeated capability", check(`,"usage":{"tokens":1,"tokens":2}`), "usage.tokens"},
		{"unknown capability", check(`,"usage":{"smiles":1}`), "usage.smiles"},
		{"amount negative", check(`,"usage":{"tokens":-1}`), "usage.tokens"},
		{"amount fractional", check(`,"usage":{"tokens":1.5}`), "usage.tokens"},
		{"amount with a point", check(`,"usage":{"tokens":1.0}`), "usage.tokens"},
		{"amount in exponent form", check(`,"usage":{"tokens":1e3}`), "usage.tokens"},
		{"amount over 10^18", check(`,"usage":{"tokens":1000000000000000001}`), "usage.tokens"},
		{"amount over int64", check(`,"usage":{"tokens":9223372036854775808}`), "usage.tokens"},
		{"amount over uint64", check(`,"usage":{"tokens":18446744073709551617}`), "usage.tokens"},
		{"amount a string", check(`,"usage":{"tokens":"1"}`), "usage.tokens"},
		{"amount null", check(`,"usage":{"tokens":null}`), "usage.tokens"},
		{"model no string", check(`,"model":7`), "model"},
		{"model too long", check(`,"model":"` + strings.Repeat("m", 257) + `"`), "model"},
		{"ip no address", check(`,"ip":"300.1.1.1"`), "ip"},
		{"ip with port", check(`,"ip":"10.0.0.1:80"`), "ip"},
		{"ip with zone", check(`,"ip":"fe80::1%eth0"`), "ip"},
		{"ip empty", check(`,"ip":""`), "ip"},
		{"member no string", check(`,"member":{}`), "member"},
		{"wait too long", check(`,"wait_ms":10001`), "wait_ms"},
		{"wait negative", check(`,"wait_ms":-1`), "wait_ms"},
		{"wait fractional", check(`,"wait_ms":0.5`), "wait_ms"},
		{"ttl too short", check(`,"reserve_ttl_ms":999`), "reserve_ttl_ms"},
		{"nothing that could expire", check(`,"on_expiry":{"event_id":"e"}`), "on_expiry"},
		{"no event to record", check(`,"reserve_ttl_ms":1000,"on_expiry":{}`), "on_expiry.event_id"},
		{"something else to record", check(`,"reserve_ttl_ms":1000,"on_expiry":{"event_id":"e","x":1}`), "on_expiry.x"},
		{"ttl too long", check(`,"reserve_ttl_ms":172800001`), "reserve_ttl_ms"},
		{"ttl negative", check(`,"reserve_ttl_ms":-1`), "reserve_ttl_ms"},
		{"ttl fractional", check(`,"reserve_ttl_ms":1000.5`), "reserve_ttl_ms"},
		{"ttl a string", check(`,"reserve_ttl_ms":"1000"`), "reserve_ttl_ms"},
		{"explain no bool", check(`,"explain":1`), "explain"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := n.post("/v1/check", tc.body)
			if a.status != 400 || a.code() != "invalid_request" || a.field() != tc.field {
				t.Errorf("want 400 on %s, got %d: %s", tc.field, a.status, a.text)
			}
		})
	}
	for name, body := range map[string]string{
		"the largest amount":  check(`,"usage":{"usd":1000000000000000000}`),
		"zero":                check(`,"usage":{"tokens":0}`),
		"minus zero":          check(`,"usage":{"tokens":-0}`),
		"16 entities":         `{"account":"acme","entities":[` + list(`"a"`, 16) + `]}`,
		"IPv6":                check(`,"ip":"2001:db8::1"`),
		"no reservation":      check(`,"reserve_ttl_ms":0`),
		"no wait":             check(`,"wait_ms":0`),
		"the longest wait":    check(`,"wait_ms":10000`),
		"an emoji, escaped":   check(`,"member":"\ud83d\ude00"`),
		"an escaped name":     `{"acc\u006funt":"acme","entities":["alice"]}`,
		"blanks":              " \t\r\n" + check("") + "\n",
		"an id of 128 bytes":  `{"account":"acme","entities":["` + strings.Repeat("x", 128) + `"]}`,
		"a backslash at last": check(`,"model":"a\\"`),
	} {
		if a := n.post("/v1/check", body); a.status != 200 {
			t.Errorf("%s: %d %s", name, a.status, a.text)
		}
	}
}

func TestWrongListsAreRefusedByPath(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	good := `{"account":"acme","entities":["alice"]}`
	event := `{"id":"e","account":"acme","entities":["alice"]}`
	for _, tc := range []struct{ path, body, field string }{
		{"/v1/checks", `{}`, "checks"},
		{"/v1/checks", `{"checks":null}`, "checks"},
		{"/v1/checks", `{"checks":[]}`, "checks"},
		{"/v1/checks", `{"checks":{}}`, "checks"},
		{"/v1/checks", `{"checks":[` + list(good, 101) + `]}`, "checks"},
		{"/v1/checks", `{"checks":[` + good + `],"more":1}`, "more"},
		{"/v1/checks", `{"checks":[` + good + `],"checks":[` + good + `]}`, "checks"},
		{"/v1/checks", `{"checks":[` + good + `,7]}`, "checks[1]"},
		{"/v1/checks", `{"checks":[` + good + `,{"account":"acme","entities":["a",""]}]}`, "checks[1].entities[1]"},
		{"/v1/checks", `{"checks":[` + good + `,{"account":"acme","entities":["a"],"usage":{"tokens":-1}}]}`, "checks[1].usage.tokens"},
		{"/v1/checks", `{"checks":[` + good + `,{"account":"acme","entities":["a"],"x":1}]}`, "checks[1].x"},
		{"/v1/ingest", ``, "body"},
		{"/v1/ingest", `{"events":[]}`, "events"},
		{"/v1/ingest", `{"events":[` + list(event, 1001) + `]}`, "events"},
		{"/v1/ingest", `{"events":[` + event + `,null]}`, "events[1]"},
		{"/v1/ingest", `{"events":[` + event + `,{"id":"f","account":"acme","entities":["alice"],"tokens":1}]}`, "events[1].tokens"},
		{"/v1/ingest", `{"events":[` + event + `,{"id":"f","id":"g","account":"acme","entities":["alice"]}]}`, "events[1].id"},
		{"/v1/ingest", `{"events":[` + event + `,{"id":"f","account":"acme","entities":["alice"],"usage":{"a":1,"a":1}}]}`, "events[1].usage.a"},
		{"/v1/ingest", `{"events":[` + event + `,{"id":"f","account":"acme","entities":["alice"],"metadata":{"a":"1","a":"1"}}]}`, "events[1].metadata.a"},
		{"/v1/ingest", `{"events":[` + event + `]} {}`, "body"},
	} {
		if a := n.post(tc.path, tc.body); a.status != 400 || a.code() != "invalid_request" || a.field() != tc.field {
			t.Errorf("%s %.200s: want 400 on %s, got %d: %.300s", tc.path, tc.body, tc.field, a.status, a.text)
		}
	}
	if used := n.used(schema.CapRequests); used != 0 {
		t.Errorf("something of a refused body was kept: used %d", used)
	}
}

func TestAProblemNeverShowsTheBody(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	for _, body := range []string{`{"key":"bk_secret"`, `{"key":"bk_secret","account":1}`, `{"key":{"bk_secret":1}}`, `"bk_secret"`, `{"key":"bk_secret\q"}`} {
		if a := n.post("/v1/check", body); a.status != 400 || strings.Contains(a.text, "secret") {
			t.Errorf("%s: %d %s", body, a.status, a.text)
		}
	}
}

func TestOneMoreThanALimitIsRefusedByThatLimit(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	values := func(n int) string { return `{"x":[` + list("0", n-2) + `]}` }
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/v1/ingest", `{"events":[` + list("{}", 1001) + `]}`, 400, "events has 1001 items. Send 1 to 1000"},
		{"/v1/gateway/costs", `{"events":[` + list("{}", 1001) + `]}`, 400, "events has 1001 items. Send 1 to 1000"},
		{"/v1/checks", `{"checks":[` + list("{}", 101) + `]}`, 400, "checks has 101 items. Send 1 to 100"},
		{"/v1/gateway/quotes", `{"items":[` + list("{}", 101) + `]}`, 400, "items has 101 items. Send 1 to 100"},
		{"/v1/check", `{"parts":[` + list("{}", 33) + `]}`, 400, "at most 32"},
		{"/v1/check", strings.Repeat("[", 10), 400, "more than 9 levels"},
		{"/v1/ingest", values(262_145), 413, "262145 values, and the limit is 262144"},
		{"/v1/checks", values(262_145), 413, "262145 values, and the limit is 262144"},
		{"/v1/gateway/put-responses", values(262_145), 413, "262145 values, and the limit is 262144"},
	} {
		if a := n.post(c.path, c.body); a.status != c.status || !strings.Contains(a.text, c.want) {
			t.Errorf("%s %.30s: %d %.200s, want %d with %q", c.path, c.body, a.status, a.text, c.status, c.want)
		}
	}
}
