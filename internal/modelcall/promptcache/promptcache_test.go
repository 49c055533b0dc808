package promptcache

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestTheLastReportSaysWhatIsCached(t *testing.T) {
	const all = 4000
	miss, hit := provider.Usage{Input: all}, provider.Usage{Input: all, Cached: all - 100}
	some, write := provider.Usage{Input: all, Cached: 1500}, provider.Usage{Input: all, CacheCreation: 3000}
	r, err := provider.Read(provider.Find("/v1/responses"), []byte(`{"model":"m","input":"`+strings.Repeat("word ", all)+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		reports  []provider.Usage
		cached   int64
		unproven bool
	}{
		"a first call":     {[]provider.Usage{miss}, all, true},
		"no cache":         {[]provider.Usage{miss, miss}, 0, true},
		"still none":       {[]provider.Usage{miss, miss, miss}, 0, true},
		"a hit":            {[]provider.Usage{miss, hit}, all, false},
		"a lost cache":     {[]provider.Usage{miss, hit, miss}, 0, true},
		"found again":      {[]provider.Usage{miss, miss, hit}, all, false},
		"always a part":    {[]provider.Usage{miss, some, some}, 1500, false},
		"a reported write": {[]provider.Usage{write}, 3000, false},
	} {
		var m Prefixes
		call := meter.Call{Request: r, Account: "acme", Provider: "p"}
		for _, u := range c.reports {
			m.Learn(&call, &provider.Answer{Usage: u})
			call.Known = m.Known(&call)
		}
		if call.Known.Cached != c.cached || call.Known.Unproven != c.unproven {
			t.Errorf("%s: %+v", name, call.Known)
		}
		for _, other := range []meter.Call{{Request: r, Account: "other", Provider: "p"}, {Request: r, Account: "acme", Provider: "other"}} {
			if known := m.Known(&other); known != (meter.Prefix{}) {
				t.Errorf("%s: %s at %s knows %+v", name, other.Account, other.Provider, known)
			}
		}
	}
}

func TestASpenderHasOneBet(t *testing.T) {
	call, session, another := &provider.Request{}, &provider.Request{Tentative: true, Standing: "a"}, &provider.Request{Tentative: true, Standing: "b"}
	ada := Spender{"acme", "team", "ada"}
	for name, c := range map[string]struct {
		first, second *provider.Request
		at            Spender
		placed        bool
	}{
		"another subject's call":    {call, call, Spender{"acme", "team", "bo"}, false},
		"another entity's call":     {call, call, Spender{"acme", "other", "ada"}, true},
		"the same session":          {session, session, ada, true},
		"another session":           {session, another, ada, false},
		"another subject's session": {session, another, Spender{"acme", "team", "bo"}, true},
	} {
		var bets Bets
		var first, second Stake
		if !bets.Place(&first, ada, c.first) || bets.Place(&second, c.at, c.second) != c.placed {
			t.Errorf("%s: want placed %t", name, c.placed)
		}
		first.Withdraw(0)
		second.Withdraw(0)
		if len(bets.open) > 0 {
			t.Errorf("%s: a bet is left", name)
		}
	}
}
