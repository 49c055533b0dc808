package policy

import (
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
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
		{models("gpt-4o*", "gpt-*"), []string{"Every allowed model is also blocked, so calls are refused."}},
		{models("", "*"), []string{"Every allowed model is also blocked"}},
		{models("claude", "claude"), []string{"Every allowed model is also blocked"}},
		{models("", "gpt-4o"), []string{`Blocking "gpt-4o" does not block gpt-4o-mini. Write "gpt-4o*"`}},
		{models("", "gpt-4o gpt-4o-mini"), nil},
		{models("gtp-4o", ""), []string{`The price book has no model "gtp-4o"`}},
		{ips("10.0.0.0/8", "10.1.0.0/16"), nil},
		{ips("10.1.0.0/16 10.2.3.4", "10.0.0.0/8"), []string{"Every allowed IP address is also blocked"}},
		{ips("", "0.0.0.0/0"), nil},
		{ips("", "0.0.0.0/0 ::/0"), []string{"Every allowed IP address is also blocked"}},
		{ips("10.1.2.3/8", ""), []string{"The IP range 10.1.2.3/8 covers all of 10.0.0.0/8"}},
		{access.Policy{Observe: true, Concurrent: 1}, nil},
		{access.Policy{Budgets: []schema.Assignment{{Limit: 20}}}, nil},
		{access.Policy{Budgets: []schema.Assignment{{Limit: 20}}, Default: true}, []string{"The whole account shares"}},
		{access.Policy{Observe: true, Models: access.Lists{Block: []string{"claude"}}}, nil},
		{access.Policy{RateLimits: []access.RateLimit{{Capability: "requests", Every: "day"}}}, []string{"The rate limit on requests is 0, so calls are refused."}},
	} {
		got := Advise(&tc.policy, book)
		if !slices.EqualFunc(got, tc.want, strings.HasPrefix) {
			t.Errorf("%+v: %q, want %q", tc.policy, got, tc.want)
		}
	}
}
