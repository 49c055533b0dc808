package server

import (
	"encoding/json"
	"testing"

	"github.com/vmihailenco/msgpack/v5"
)

// eachEncoding calls try with a body in JSON and in MessagePack.
func eachEncoding(t *testing.T, body object, try func(body []byte, packed bool)) {
	text, err := json.Marshal(body)
	mustDo(t, err)
	try(text, false)
	packed, err := msgpack.Marshal(body)
	mustDo(t, err)
	try(packed, true)
}

func TestACheckWithoutAnAccountIsOfItsTokens(t *testing.T) {
	call := object{"entities": []any{"ada"}}
	eachEncoding(t, call, func(body []byte, packed bool) {
		p := new(requestParser)
		allocations := testing.AllocsPerRun(20, func() {
			p.reset()
			p.account = "acme"
			_, _ = p.check(body, packed)
		})
		if len(p.problems) > 0 || string(p.calls[0].Account) != "acme" || allocations > 0 {
			t.Errorf("%q: account %q, problems %v, %v allocations", body, p.calls[0].Account, p.problems, allocations)
		}
		p.reset() // the next request has a token of all accounts
		if _, err := p.check(body, packed); err != nil || len(p.problems) != 1 || p.problems[0].Field != "account" {
			t.Errorf("%q with a token of all accounts: %v, %v", body, p.problems, err)
		}
	})
	list := object{"checks": []any{call, withField(call, "account", "other"), call}}
	eachEncoding(t, list, func(body []byte, packed bool) {
		p := &requestParser{account: "acme"}
		calls, err := p.checks(body, packed)
		if err != nil || len(p.problems) > 0 {
			t.Fatalf("%q: %v, %v", body, p.problems, err)
		}
		for i, want := range []string{"acme", "other", "acme"} {
			if string(calls[i].Account) != want {
				t.Errorf("%q: check %d is of %q, want %s", body, i, calls[i].Account, want)
			}
		}
	})
}

func TestAnEventIsTheSameWithAndWithoutItsAccount(t *testing.T) {
	for _, event := range []object{
		{"id": "e", "entities": []any{"ada"}},
		{"id": "e", "entities": []any{"ada"}, "model": "m", "usage": object{"input_tokens": 5}},
		{"id": "e", "key": "key_1"},
	} {
		eachEncoding(t, object{"events": []any{event, withField(event, "account", "acme")}}, func(body []byte, packed bool) {
			p := &requestParser{account: "acme"}
			items, err := p.events(body, packed, sampleTime.UnixMilli())
			if err != nil || len(p.problems) > 0 {
				t.Fatalf("%q: %v, %v", body, p.problems, err)
			}
			without, with := items[0], items[1]
			if without.Code != "" || without.Event.Account != "acme" || without.Event.Hash != with.Event.Hash {
				t.Errorf("%q: %q, account %q, hashes %x and %x", body, without.Detail, without.Event.Account, without.Event.Hash, with.Event.Hash)
			}
		})
	}
}
