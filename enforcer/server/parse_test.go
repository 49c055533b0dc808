package server

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// summary is what a schema made of a body, for comparing encodings.
func summary(p *requestParser, c *enforcer.Call, err error) string {
	if err != nil {
		return "malformed"
	}
	if len(p.problems) > 0 {
		return fmt.Sprint("problems ", p.problems)
	}
	return fmt.Sprintf("%q %q %v %q %q %v %q %q %d %v", c.Account, c.Entities, c.Usage, c.Key, c.Model, c.Tier, c.Member, c.Subjects, c.ReserveTTL, c.Explain)
}

// TestPlainChecksAreReadInOnePass has both readers read the same, and says which
// bodies the faster one takes.
func TestPlainChecksAreReadInOnePass(t *testing.T) {
	check := func(more string) string { return `{"account":"acme","entities":["alice"]` + more + `}` }
	for _, tc := range []struct {
		body  string
		plain bool
	}{
		{check(``), true},
		{` { "account" : "acme" , "entities" : [ "b" , "a" ] , "usage" : { "tokens" : 7 , "requests" : 1 } } ` + "\r\n\t", true},
		{check(`,"usage":{"requests":1,"tokens":1200},"model":"gpt-4o","ip":"203.0.113.7","member":"m","reserve_ttl_ms":60000,"wait_ms":250,"explain":true`), true},
		{check(`,"service_tier":"flex","explain":false,"reserve_ttl_ms":0`), true},
		{check(`,"usage":{"usd":999999999999999999}`), true},
		{check(`,"usage":{"tokens":0}`), true},
		{check(`,"subjects":{"session":"s","end_user":"u"}`), true},
		{check(`,"subjects":{"a":"1","a":"2"}`), false},
		{check(`,"subjects":{"a":"1",}`), false},
		{check(`,"subjects":}`), false},
		{check(`,"usage":{}`), false},
		{check(`,"usage":{"usd":1000000000000000000}`), false},
		{check(`,"usage":{"tokens":-0}`), false},
		{check(`,"usage":{"tokens":00}`), false},
		{check(`,"usage":{"tokens":1.0}`), false},
		{check(`,"usage":{"tokens":1e0}`), false},
		{check(`,"usage":{"tokens":1,"tokens":1}`), false},
		{check(`,"usage":{"tokens":1,}`), false},
		{check(`,"model":null`), false},
		{check(`,"model":"\u0041"`), false},
		{check(`,"model":"ü"`), false},
		{check(`,"model":"` + "\x7f" + `"`), false},
		{check(`,"ip":"300.1.1.1"`), false},
		{check(`,"service_tier":"turbo"`), false},
		{check(`,"reserve_ttl_ms":999`), false},
		{check(`,"reserve_ttl_ms":172800001`), false},
		{check(`,"explain":"true"`), false},
		{check(`,"account":"acme"`), false},
		{check(`,"more":1`), false},
		{check(`,`), false},
		{check(``) + `x`, false},
		{check(``) + "\x00", false},
		{check(``) + check(``), false},
		{`{"account":"acme","entities":["alice"]`, false},
		{`{"account":"acme","entities":["alice",]}`, false},
		{`{"account":"acme","entities":[` + list(`"a"`, 16) + `]}`, true},
		{`{"account":"acme","entities":[` + list(`"a"`, 17) + `]}`, false},
		{`{"account":"` + strings.Repeat("x", 128) + `","entities":["alice"]}`, true},
		{`{"account":"` + strings.Repeat("x", 129) + `","entities":["alice"]}`, false},
		{`{"account":"","entities":["alice"]}`, false},
		{`{"account":"acme"}`, false},
		{`{"entities":["alice"]}`, false},
		{`{"key":"bk_x"}`, true},
		{check(`,"key":"bk_x"`), true},
		{`{}`, false},
		{``, false},
	} {
		p, g := acquireParser(), acquireParser()
		var plain, general enforcer.Call
		if got := p.plainCheck([]byte(tc.body), &plain); got != tc.plain {
			t.Errorf("%q: read in one pass %v, want %v", tc.body, got, tc.plain)
		} else if err := g.anyCheck([]byte(tc.body), false, &general); got && summary(p, &plain, nil) != summary(g, &general, err) {
			t.Errorf("%q: read as %s, by the general reader as %s", tc.body, summary(p, &plain, nil), summary(g, &general, err))
		}
		releaseParser(p)
		releaseParser(g)
	}
}

func FuzzCheckJSON(f *testing.F) {
	for _, s := range []string{
		`{"account":"acme","entities":["alice"],"usage":{"requests":1,"tokens":1200},"model":"gpt-4o","ip":"203.0.113.7","member":"m","reserve_ttl_ms":60000,"explain":false}`,
		`{"key":"bk_x"}`, `{"account":"\ud83d\ude00","entities":["\u0041"]}`, `{"usage":{"a":1e3}}`, `[]`, `{`, `{"a":-}`, `{"account":1.}`,
		`{"key":"k","subjects":{"b":"1","a":"2"}}`,
		`{"checks":[{"account":"a","entities":["b"]}]}`,
		`{"key":"k","model":"a","price_as":["p/a"],"speed":"fast","region":"us","size":"1x1","quality":"hd","price_factor":"0.5",
			"alternatives":[{"model":"b","service_tier":"flex"}],"parts":[{"model":"c","price_as":["p/c"],"usage":{"output_tokens":1}}]}`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		p := acquireParser()
		defer releaseParser(p)
		c, err := p.check(body, false)
		if err == nil && !json.Valid(body) {
			t.Fatalf("%q is not JSON and was read", body)
		}
		g := acquireParser()
		defer releaseParser(g)
		var general enforcer.Call
		generalErr := g.anyCheck(body, false, &general)
		if a, b := summary(p, c, err), summary(g, &general, generalErr); a != b {
			t.Fatalf("%q\nread   %s\ngeneral reader %s", body, a, b)
		}
		if err != nil || len(p.problems) > 0 {
			return
		}
		// What was read is what encoding/json reads.
		var ref struct {
			Account, Key, Model, Member *string
			Entities                    []string
			Usage                       map[string]int64
			IP                          *string
			ReserveTTL                  *int64 `json:"reserve_ttl_ms"`
			Explain                     *bool
		}
		if err := json.Unmarshal(body, &ref); err != nil {
			t.Fatalf("%q: %v", body, err)
		}
		if ref.Account != nil && *ref.Account != string(c.Account) || len(ref.Entities) != len(c.Entities) {
			t.Fatalf("%q: %q %q, want %+v", body, c.Account, c.Entities, ref)
		}
		for i, id := range ref.Entities {
			if id != string(c.Entities[i]) {
				t.Fatalf("%q: entity %d is %q, want %q", body, i, c.Entities[i], id)
			}
		}
		for _, u := range c.Usage {
			if n, ok := ref.Usage[string(u.Capability)]; ok && n != u.Amount || !ok && len(ref.Usage) > 0 {
				t.Fatalf("%q: usage %v", body, c.Usage)
			}
		}
		// The same in msgpack is read the same.
		var doc any
		if json.Unmarshal(body, &doc) != nil {
			return
		}
		packed, err := msgpack.Marshal(integers(doc))
		if err != nil {
			t.Fatal(err)
		}
		q := acquireParser()
		defer releaseParser(q)
		c2, err := q.check(packed, true)
		if a, b := summary(p, c, nil), summary(q, c2, err); a != b {
			t.Fatalf("JSON   %s\nmsgpack %s", a, b)
		}
	})
}

// integers turns the floats that encoding/json makes of numbers into integers.
func integers(v any) any {
	switch v := v.(type) {
	case float64:
		return int64(v)
	case []any:
		for i := range v {
			v[i] = integers(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = integers(v[k])
		}
	}
	return v
}

func FuzzMsgpack(f *testing.F) {
	for _, v := range []any{
		map[string]any{"account": "acme", "entities": []string{"alice"}, "usage": map[string]int64{"tokens": 1 << 40}, "explain": true, "model": nil},
		map[string]any{"events": []any{map[string]any{"id": "e", "account": "a", "entities": []string{"b"}, "metadata": map[string]string{"k": "v"}}}},
		map[string]any{"events": []any{map[string]any{"id": "e", "key": "key_1", "uncertain": []string{"x"}, "provider_usage": map[string]any{"a": 1.5, "b": "2", "c": float32(1)},
			"parts": []any{map[string]any{"model": "m", "price_factor": "1.1", "usage": map[string]int{"input_tokens": 1}}}}}},
		map[string]any{"usage": map[string]any{"a": -1, "b": 1.5, "c": uint64(1 << 63)}},
	} {
		b, err := msgpack.Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Add([]byte{0xdf, 0xff, 0xff, 0xff, 0xff})
	f.Add([]byte{0xdb, 0xff, 0xff, 0xff, 0xff, 'x'})
	f.Add([]byte{0x81, 0xc4, 0x01, 'a', 0xc0})
	f.Fuzz(func(t *testing.T, body []byte) {
		p := acquireParser()
		defer releaseParser(p)
		v, err := parseMsgpack(body)
		if err == nil {
			var ref any
			if err := msgpack.Unmarshal(body, &ref); err != nil {
				t.Fatalf("%x was read and is no msgpack: %v", body, err)
			}
			if rest := msgpackSkip(v.msgpack); len(rest) != 0 {
				t.Fatalf("%x: %d bytes are left", body, len(rest))
			}
		}
		_, _ = p.check(body, true)
		p.reset()
		_, _ = p.events(body, true, 1e12)
		p.reset()
		_, _ = p.quote(body, true)
		p.reset()
		_, _ = p.extend(body, true)
	})
}

func FuzzIngestJSON(f *testing.F) {
	f.Add([]byte(`{"events":[{"id":"evt-1","account":"acme","entities":["alice"],"usage":{"requests":1,"input_tokens":800},"model":"gpt-4o","at":"2026-11-22T10:00:00Z","reservation":"rsv_000100000000000000000000000000000000","metadata":{"trace":"…"}}]}`))
	f.Add([]byte(`{"events":[{"id":"e","account":"a","entities":["b"],"model":"m","served_model":"s","price_as":["p/s"],"speed":"fast","price_factor":"0.9",
		"usage":{"input_tokens":1,"usd":5},"cost_stated":true,"uncertain":["usage.x"],"provider_usage":{"x":1.5e-3},"parts":[{"region":"us","usage":{"output_tokens":2}}]}]}`))
	f.Add([]byte(`{"events":[{"id":"","at":"x","usage":{"a":-1},"metadata":{"a":1}}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		const now = 1_795_000_000_000
		p := acquireParser()
		defer releaseParser(p)
		items, err := p.events(body, false, now)
		if err != nil || len(p.problems) > 0 {
			return
		}
		if len(items) == 0 || len(items) > enforcer.MaxIngestEvents {
			t.Fatalf("%d items", len(items))
		}
		for _, it := range items {
			if it.Code != "" {
				continue
			}
			ev := it.Event
			if ev.ID == "" || ev.Account == "" || len(ev.Entities) == 0 || len(ev.Usage) == 0 || ev.At <= 0 || ev.Hash == [32]byte{} {
				t.Fatalf("accepted: %+v", ev)
			}
			for i, q := range ev.Usage {
				if q.Amount < 0 || q.Amount > schema.MaxAmount || i > 0 && ev.Usage[i-1].Capability >= q.Capability {
					t.Fatalf("usage %+v", ev.Usage)
				}
			}
			if ev.Reservation != "" && !maySettle(body, false) {
				t.Fatalf("%q would lose its precedence", body)
			}
			packed := schema.AppendEvents(nil, []*schema.Event{ev})
			again, err := schema.DecodeEvents(packed)
			if err != nil || enforcer.CanonicalHash(&again[0], it.Timed) != ev.Hash {
				t.Fatalf("%q is not the same event once it has been stored: %v", body, err)
			}
		}
	})
}

func list(item string, n int) string { return strings.Join(slices.Repeat([]string{item}, n), ",") }
