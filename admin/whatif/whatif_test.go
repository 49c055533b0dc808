package whatif

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	start  = int64(1795341600000) // 2026-11-22T10:00:00Z
	minute = int64(60_000)
)

// call is one of alice's, some minutes after the start.
func call(after int64, model string, usd int64) *schema.Event {
	return &schema.Event{
		At: start + after*minute, Model: model, Chain: []string{"alice", "team", "acme"}, Usage: []schema.Quantity{
			{Capability: "requests", Amount: 1}, {Capability: "usd", Amount: usd},
		},
	}
}

func daily(entity string, limit int64) schema.Assignment {
	return schema.Assignment{
		Entity: entity, Capability: schema.CapUSD, Limit: limit, Cadence: schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}, Enforcement: schema.Hard,
		Mode: schema.Cap,
	}
}

func TestOnlyTheProposalRefusesAndWhatItRefusesUsesNothing(t *testing.T) {
	calls := []*schema.Event{call(0, "m", 4), call(1, "gpt-4o", 9), call(2, "m", 4), call(3, "m", 3), call(4, "m", 2), call(24*60, "m", 8)}
	for _, tc := range []struct {
		name     string
		proposal Proposal
		want     []Refused
	}{
		{"nothing", Proposal{}, []Refused{}},
		{"a budget", Proposal{Assignments: []schema.Assignment{daily("team", 10)}}, []Refused{ // 4, then not 9, 4, not 3, 2; another day
			{Entity: "alice", BoundTo: "team", Capability: "usd", Calls: 2, USD: 12, FirstAt: start + minute}}},
		{
			"a scope that no call has", Proposal{Assignments: []schema.Assignment{func() schema.Assignment {
				a := daily("team",
					1)
				a.Scope = []string{"project"}
				return a
			}()}}, []Refused{},
		},
		{
			"a soft budget", Proposal{Assignments: []schema.Assignment{func() schema.Assignment {
				a := daily("team",
					1)
				a.Enforcement = schema.Soft
				return a
			}()}}, []Refused{},
		},
		{"a policy before a budget", Proposal{Assignments: []schema.Assignment{daily("alice",
			8)}, Policies: []Policy{{&access.Policy{ID: "p", Models: access.Lists{Block: []string{"gpt-*"}}}, []string{"team"}}}}, []Refused{
			{Entity: "alice", BoundTo: "alice", Capability: "usd", Calls: 2, USD: 5, FirstAt: start + 3*minute},
			{Entity: "alice", Policy: "p", BoundTo: "team", Calls: 1, USD: 9, FirstAt: start + minute}}},
		{"a rate", Proposal{Policies: []Policy{{&access.Policy{ID: "slow", Default: true, RateLimits: []access.RateLimit{{Capability: "requests", Limit: 30, Every: "hour", Burst: 1}}}, nil}}}, []Refused{ // one each two minutes
			{Entity: "alice", Policy: "slow", BoundTo: "acme", Capability: "requests", Calls: 2, USD: 12, FirstAt: start + minute}}},
		{"one that observes", Proposal{Policies: []Policy{{&access.Policy{ID: "p", Observe: true, Default: true, Models: access.Lists{Block: []string{"*"}}}, nil}}}, []Refused{}},
	} {
		r := New("acme", tc.proposal)
		for _, c := range calls {
			r.Call(c)
		}
		if d := cmp.Diff(tc.want, r.Refused()); d != "" || r.Calls != int64(len(calls)) {
			t.Errorf("%s: %d calls, (-want +got)\n%s", tc.name, r.Calls, d)
		}
	}
}

func TestALongRestFillsAnyBucket(t *testing.T) {
	for _, l := range []access.RateLimit{
		{
			Limit: schema.MaxAmount, Every: "second", Burst: schema.MaxAmount,
		}, {Limit: 1, Every: "day", Burst: schema.MaxAmount}, {Limit: 1, Every: "second", Burst: 1}, {Limit: 0, Every: "day", Burst: 5},
	} {
		r := rate{RateLimit: l, buckets: map[string]*bucket{}}
		r.fill("x", 0).level = -l.Limit
		for _, at := range []int64{1, 999, 100_000, 1 << 40, 1 << 41} {
			if b := r.fill("x", at); b.level > l.Burst || b.at > at {
				t.Errorf("%+v at %d: %+v", l, at, b)
			}
		}
		if b := r.fill("x", 1<<41); b.level != l.Burst && l.Limit > 0 && l.Burst < schema.MaxAmount {
			t.Errorf("%+v: %+v after years", l, b)
		}
	}
}

func TestLateLinesAreNoBurst(t *testing.T) {
	limit := access.RateLimit{Capability: "requests", Limit: 2, Every: "minute", Burst: 2}
	r := New("acme", Proposal{Policies: []Policy{{&access.Policy{ID: "slow", Default: true, RateLimits: []access.RateLimit{limit}}, nil}}})
	for _, at := range []int64{600, 0, 10, 20, 30, 30, 30} {
		r.Call(call(at, "m", 1))
	}
	if r.Refusals != 1 {
		t.Errorf("%d calls were refused, want only the third of minute 30", r.Refusals)
	}
}
