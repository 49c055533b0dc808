package policy

import (
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
)

func TestAnAuthorIsToldWhatAPolicyDoes(t *testing.T) {
	book, err := price.NewBook([]price.Entry{{Name: "gpt-4o"}, {Name: "gpt-4o-mini"}, {Name: "claude"}})
	if err != nil {
		t.Fatal(err)
	}
	models := func(allow, block string) access.Policy {
		return access.Policy{Models: access.Lists{Allow: strings.Fields(allow), Block: strings.Fields(block)}}
	}
	ips := func(allow, block string) access.Policy {
		return access.Policy{IPs: access.Lists{Allow: strings.Fields(allow), Block: strings.Fields(block)}}
	}
	for _, tc := range []struct {
		policy access.Policy
		want   []string // how the warnings begin
	}{
		{models("gpt-*", "gpt-4o*"), nil},
		{models("gpt-4o*", "gpt-*"), []string{"models: everything that is allowed is blocked"}},
		{models("", "*"), []string{"models: everything"}},
		{models("claude", "claude"), []string{"models: everything"}},
		{models("", "gpt-4o"), []string{`models.block: "gpt-4o" does not cover gpt-4o-mini; write "gpt-4o*"`}},
		{models("", "gpt-4o gpt-4o-mini"), nil},
		{models("gtp-4o", ""), []string{`models.allow: the price book has no model "gtp-4o"`}},
		{ips("10.0.0.0/8", "10.1.0.0/16"), nil},
		{ips("10.1.0.0/16 10.2.3.4", "10.0.0.0/8"), []string{"ips: every address"}},
		{ips("", "0.0.0.0/0"), nil},
		{ips("", "0.0.0.0/0 ::/0"), []string{"ips: every address"}},
		{ips("10.1.2.3/8", ""), []string{"ips: 10.1.2.3/8 is the range 10.0.0.0/8"}},
		{access.Policy{Observe: true, Concurrent: 1}, nil},
		{access.Policy{Budgets: []fsm.Assignment{{Limit: 20}}}, nil},
		{access.Policy{Budgets: []fsm.Assignment{{Limit: 20}}, Default: true}, []string{"budgets: the whole account shares"}},
		{access.Policy{Observe: true, Models: access.Lists{Block: []string{"claude"}}}, nil},
		{access.Policy{RateLimits: []access.RateLimit{{Capability: "requests", Every: "day"}}}, []string{"rate_limits[0]: the limit is 0, so no call passes"}},
	} {
		got := Advise(&tc.policy, book)
		if !slices.EqualFunc(got, tc.want, strings.HasPrefix) {
			t.Errorf("%+v: %q, want %q", tc.policy, got, tc.want)
		}
	}
}
