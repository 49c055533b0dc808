package server

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer"
)

// usageCase is a case of the table that the clients share: what a client sends, and what the node makes of it.
type usageCase struct {
	Name  string
	Sent  object
	Event object
}

func usageCases(t testing.TB) (cases []usageCase) {
	text, err := os.ReadFile("../../client/testdata/provider_usage.json")
	if err == nil {
		err = json.Unmarshal(text, &cases)
	}
	if err != nil {
		t.Fatal(err)
	}
	return cases
}

// parseEvent reads an event that has further fields.
func parseEvent(t *testing.T, more object, asMsgpack bool) enforcer.IngestItem {
	t.Helper()
	event := object{"id": "e", "account": "acme", "entities": []any{"alice"}, "model": "m"}
	for name, value := range more {
		event[name] = value
	}
	marshal := json.Marshal
	if asMsgpack {
		marshal = msgpack.Marshal // which writes maps in a random order, and the numbers of a usage object as floats
	}
	body, err := marshal(object{"events": []any{event}})
	mustDo(t, err)
	p := new(requestParser)
	items, err := p.events(body, asMsgpack, sampleTime.UnixMilli())
	if err != nil || len(p.problems) > 0 {
		t.Fatalf("%v: %v, %v", more, err, p.problems)
	}
	return items[0]
}

// expectSameCharge fails unless two events differ in nothing but their hashes.
func expectSameCharge(t *testing.T, name string, sent, plain object) {
	t.Helper()
	got, want := parseEvent(t, sent, false), parseEvent(t, plain, false)
	if got.Code != "" || want.Code != "" {
		t.Fatalf("%s is rejected: %s%s", name, got.Detail, want.Detail)
	}
	got.Event.Hash = want.Event.Hash
	if diff := cmp.Diff(want.Event, got.Event, cmp.Exporter(func(reflect.Type) bool { return true })); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

func TestUsageObjectsAreChargedAsTheTableSays(t *testing.T) {
	for _, c := range usageCases(t) {
		if c.Sent != nil {
			expectSameCharge(t, c.Name, object{"raw_usage": c.Sent}, c.Event)
		}
	}
}

// respelled returns a value with other names for its fields.
func respelled(v any, spell func(string) string) any {
	switch v := v.(type) {
	case object:
		out := object{}
		for name, field := range v {
			if name != "raw" && name != "requests" {
				name = spell(name)
			}
			out[name] = respelled(field, spell)
		}
		return out
	case []any:
		var out []any
		for _, item := range v {
			out = append(out, respelled(item, spell))
		}
		return out
	}
	return v
}

func TestTheCaseOfAUsageObjectsNamesChangesNoAmount(t *testing.T) {
	pascal := func(name string) (out string) {
		for word := range strings.SplitSeq(name, "_") {
			out += strings.ToUpper(word[:1]) + word[1:]
		}
		return out
	}
	for _, c := range usageCases(t) {
		if c.Sent != nil && c.Event["uncertain"] == nil { // a mark keeps the spelling of its field
			expectSameCharge(t, c.Name, object{"raw_usage": respelled(c.Sent, pascal)}, c.Event)
		}
	}
}

func TestAnEventsHashCoversItsUsageObjectInAnyEncoding(t *testing.T) {
	hashes := map[[32]byte]string{}
	for _, c := range usageCases(t) {
		if c.Sent == nil {
			continue
		}
		asJSON, asMsgpack := parseEvent(t, object{"raw_usage": c.Sent}, false), parseEvent(t, object{"raw_usage": c.Sent}, true)
		if asJSON.Event.Hash != asMsgpack.Event.Hash {
			t.Errorf("%s: the hash depends on the encoding", c.Name)
		}
		sent := fmt.Sprint(c.Sent)
		if other, isTaken := hashes[asJSON.Event.Hash]; isTaken && other != sent { // several cases have the same amounts
			t.Errorf("%s has the hash of %s", c.Name, other)
		}
		hashes[asJSON.Event.Hash] = sent

		asJSON.Event.Usage, asJSON.Event.Billing = nil, nil // as if another release had read other amounts
		if asJSON.Hash() != asMsgpack.Event.Hash {
			t.Errorf("%s: the hash depends on what was read", c.Name)
		}
	}
}

func TestStatedAmountsAndEarlierReportsCombineWithAUsageObject(t *testing.T) {
	const advised = `{"input_tokens":8,"output_tokens":2,"iterations":[{"type":"advisor_message","model":"big","input_tokens":7}]}`
	for name, c := range map[string]struct{ sent, plain string }{
		"a stated amount wins": {
			`{"usage":{"points":5,"output_tokens":3},"raw_usage":{"prompt_tokens":8,"completion_tokens":2}}`,
			`{"usage":{"requests":1,"input_tokens":8,"output_tokens":3,"points":5}}`},
		"a fixed price covers an advisor": {
			`{"usage":{"credits":1},"raw_usage":` + advised + `}`,
			`{"usage":{"requests":1,"input_tokens":8,"output_tokens":2,"credits":1},"parts":[{"model":"big","usage":{"input_tokens":7,"credits":0}}]}`},
		"the standard tier leaves the event's": {
			`{"service_tier":"batch","usage":{},"raw_usage":{"input_tokens":8,"service_tier":"standard"}}`,
			`{"service_tier":"batch","usage":{"requests":1,"input_tokens":8}}`},
		"only the rest is charged": {
			`{"usage":{"credits":4},"raw_usage":{"prompt_tokens":8,"completion_tokens":9},
			  "already_charged":{"usage":{"credits":4},"raw_usage":{"prompt_tokens":8,"completion_tokens":2}}}`,
			`{"usage":{"output_tokens":7,"credits":0}}`},
		"only the later parts are charged": {
			`{"raw_usage":` + advised + `,"already_charged":{"usage":{},"raw_usage":` + advised + `}}`,
			`{"usage":{"requests":0}}`},
		"an estimate was charged": {
			`{"raw_usage":{"prompt_tokens":8,"completion_tokens":9},"already_charged":{"usage":{"requests":1,"input_tokens":20,"output_tokens":4}}}`,
			`{"usage":{"output_tokens":5}}`},
		"a stated cost does not repeat priced tokens": {
			`{"raw_usage":{"prompt_tokens":8,"completion_tokens":9,"cost_in_usd_ticks":900},"already_charged":{"raw_usage":{"prompt_tokens":8,"completion_tokens":2}}}`,
			`{"usage":{"output_tokens":7}}`},
	} {
		expectSameCharge(t, name, decoded(t, []byte(c.sent)).(object), decoded(t, []byte(c.plain)).(object))
	}
}

func TestAUsageObjectOfAnUnknownFormIsRejected(t *testing.T) {
	for _, raw := range []string{
		`{}`, `[]`, `7`, `{"prompt_eval_count":8,"eval_count":2}`, `{"billed_units":{"input_tokens":8}}`, `{"usage":{"prompt_tokens":8}}`,
		`{"prompt_tokens":-8}`, `{"prompt_tokens":1e30}`, `{"inputTokens":{"total":8}}`, `{"total_tokens":0,"units":8}`,
	} {
		if it := parseEvent(t, object{"raw_usage": decoded(t, []byte(raw))}, false); it.Code != enforcer.RejectRawUsage {
			t.Errorf("%s gets %q, with the usage %v", raw, it.Code, it.Event.Usage)
		}
	}
}

// What the node makes of a usage object is an event that a caller could have sent.
func FuzzRawUsage(f *testing.F) {
	for _, c := range usageCases(f) {
		raw, _ := json.Marshal(c.Sent)
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		var sent object
		if json.Unmarshal(raw, &sent) != nil || sent == nil {
			return
		}
		p := new(requestParser)
		body := `{"events":[{"id":"e","account":"acme","entities":["alice"],"model":"m","raw_usage":` + string(raw) + `}]}`
		items, err := p.events([]byte(body), false, sampleTime.UnixMilli())
		if err != nil || items[0].Code == enforcer.RejectRawUsage {
			return
		}
		if items[0].Code != "" {
			t.Fatalf("%s is rejected with %s: %s", raw, items[0].Code, items[0].Detail)
		}
		for _, q := range items[0].Event.Usage {
			if q.Amount < 0 {
				t.Fatalf("%s has %d of %s", raw, q.Amount, q.Capability)
			}
		}
		if again := parseEvent(t, object{"raw_usage": sent}, true); again.Event.Hash != items[0].Event.Hash {
			t.Fatalf("%s has another hash in msgpack: %s", raw, again.Detail)
		}
	})
}
