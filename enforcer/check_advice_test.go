package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestOnlyABudgetForSomeModelsNamesAFallback(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	n.commit(prices(t, strings.Replace(lineup, `"cloud/own"`, `"medium"`, 1), 0))
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_large", Entity: "team", Capability: schema.CapInputTokens, Models: schema.Models{"large", "medium"}, Limit: 5,
		Cadence: schema.Cadence{Every: schema.EveryDay}, Enforcement: schema.Hard, Mode: schema.Cap,
	}}}})
	n.policies(map[string][]string{"trial": {"alice"}, "near": {"team"}, "far": {"acme"}},
		access.Policy{ID: "trial", Observe: true, Fallbacks: []access.Fallback{{From: "*", To: "observed"}}},
		access.Policy{ID: "near", Fallbacks: []access.Fallback{{From: "LAR*", To: "Medium"}, {From: "*", To: "medium"}}},
		access.Policy{ID: "far", Fallbacks: []access.Fallback{{From: "*", To: "small"}}})
	for call, want := range map[string]any{
		`"model":"large","usage":{"input_tokens":6}`:  "Medium",
		`"model":"medium","usage":{"input_tokens":6}`: "small", // the nearer policy leads to the same model
		`"model":"large","usage":{"usd":10001}`:       nil,
	} {
		if a := n.checkOf(call); a.json["allowed"] != false || a.json["fallback"] != want {
			t.Errorf("%s: %s, want the fallback %v", call, a.text, want)
		}
	}
}

func TestOnlyAMemberIsToldWhereToRequestMore(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	n.e.c.ConsoleURL = "https://b.test/console/"
	n.commit(makeKey("acme", "team", "key_4", 4, lifetimeTokens(1)...))
	for _, tc := range []struct {
		key     byte
		tokens  int
		refuser string
		link    bool
	}{{1, 501, "key_1", true}, {2, 501, "key_1", true}, {3, 101, "key_3", false}, {4, 2, "key_4", false}} {
		a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"tokens":%d}}`, secretOf(tc.key), tc.tokens))
		by, _ := a.json["denied_by"].(map[string]any)
		link, _ := a.json["request_url"].(string)
		if by["entity"] != tc.refuser || strings.HasPrefix(link, "https://b.test/console/#/acme/home?budget=asg_") != tc.link || tc.key == 4 && by["name"] != "key_4" {
			t.Errorf("key_%d: %s", tc.key, a.text)
		}
	}
}

func TestARefusalEndsWithItsAccountsHelp(t *testing.T) {
	t.Parallel()
	n := newEvesNode(t)
	n.commit(gateway.Body(gateway.Command{PutSettings: &gateway.Settings{Account: "acme", HelpText: "Ask us.", HelpURL: "https://wiki.example/ai"}}))
	expect := func(key byte, tokens int, wantsHelp bool) {
		t.Helper()
		a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"usage":{"tokens":%d}}`, secretOf(key), tokens))
		message, _ := a.json["message"].(string)
		if strings.HasSuffix(message, ". Ask us. https://wiki.example/ai") != wantsHelp || (a.json["help"] != nil) != wantsHelp {
			t.Errorf("key_%d, %d tokens: %s", key, tokens, a.text)
		}
	}
	expect(1, 501, true)
	expect(1, 1, false)
	expect(9, 1, false) // an unknown key
	n.commit(access.Body(access.RevokeKey{Account: "acme", ID: "key_1"}))
	expect(1, 1, true)
}
