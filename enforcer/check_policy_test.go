package enforcer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// policies stores policies of acme and binds each to the entities named.
func (n *soloNode) policies(bound map[string][]string, policies ...access.Policy) {
	n.t.Helper()
	for i, p := range policies {
		p.Account = "acme"
		for j := range p.RateLimits {
			if l := &p.RateLimits[j]; l.Burst == 0 {
				l.Burst = l.Limit
			}
		}
		n.commit(access.Body(access.PutPolicy{Seed: access.Seed{byte(i), 1}, Policy: p}))
	}
	for id, entities := range bound {
		n.commit(access.Body(access.BindPolicy{Account: "acme", ID: id, Entities: entities, Seed: access.Seed{byte(len(id)), 2}}))
	}
}

func blocks(id string, models ...string) access.Policy {
	return access.Policy{ID: id, Models: access.Lists{Block: models}}
}

func allows(id string, models ...string) access.Policy {
	return access.Policy{ID: id, Models: access.Lists{Allow: models}}
}

// The first policy that refuses decides, from the key up the tree, and the account's default last.
func TestPoliciesAreAskedInTurn(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	floor := blocks("floor", "m1", "m2", "m3", "m4", "m5")
	floor.Default = true
	n.policies(map[string][]string{"a-team": {"team"}, "b-key": {"key_1"}, "c-alice": {"alice"}, "d-root": {"acme"}},
		blocks("a-team", "m1", "m2", "m3"), blocks("b-key", "m1"), blocks("c-alice", "m1", "m2"), blocks("d-root", "m1", "m2", "m3", "m4"), floor)
	secret, _ := testSecret(1)
	for _, tc := range []struct{ model, policy, bound string }{
		{"m1", "b-key", "key_1"}, {"m2", "c-alice", "alice"}, {"m3", "a-team", "team"}, {"m4", "d-root", "acme"}, {"m5", "floor", "acme"}, {"m6", "", ""},
	} {
		a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"model":%q}`, secret, tc.model))
		want := fmt.Sprintf(`{"allowed":false,"code":"model_blocked","policy":%q,"bound_to":%q,`+
			`"message":"This call is refused: model \"%[3]s\" is blocked.","detail":"model \"%[3]s\" is blocked","index":I}`, tc.policy, tc.bound, tc.model)
		if tc.policy == "" {
			want = `{"allowed":true,"code":"ok","remaining":{"requests":100},"warnings":[],"index":I}`
		}
		if got := mask(a.text); got != want {
			t.Errorf("%s: %s, want %s", tc.model, got, want)
		}
	}
	reply := RefusalsReply{Refusals: n.refusals(RefusalsRequest{Account: "acme", Key: "key_1", Limit: 2})}
	if len(reply.Refusals) != 2 || reply.Refusals[0].Policy != "floor" || reply.Refusals[1].Policy != "d-root" || reply.Refusals[0].Entities[0] != "alice" {
		t.Errorf("the latest refusals: %+v", reply.Refusals)
	}
}

func TestListsOfSeveralPoliciesAreNotMerged(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	book := []price.Entry{{Name: "gpt-4o", Provider: "openai", Aliases: []string{"omni"}}}
	n.commit(fsm.PutPrices{Entries: book})
	n.policies(map[string][]string{"a": {"alice"}, "b": {"team"}}, allows("a", "openai/*", "claude"), allows("b", "gpt-*"))
	for model, want := range map[string]string{"gpt-4o": "ok", "OMNI": "ok", "openai/gpt-4o": "ok", "claude": "b", "gpt-5": "a", "": "a"} {
		a := n.post("/v1/check", fmt.Sprintf(`{"account":"acme","entities":["alice"]%s}`, map[bool]string{true: "", false: `,"model":"` + model + `"`}[model == ""]))
		if got := a.json["policy"]; a.code() != want && got != want {
			t.Errorf("%q: %s, want %s", model, a.text, want)
		}
	}
}

func TestAddressesAndMembersAreJudged(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.policies(map[string][]string{"p": {"team"}},
		access.Policy{ID: "p", IPs: access.Lists{Allow: []string{"10.0.0.0/8"}}, Members: access.Lists{Block: []string{"eve@*"}}})
	for rest, want := range map[string]string{
		`"ip":"10.1.2.3"`: "ok", `"ip":"::ffff:10.1.2.3"`: "ok", `"ip":"11.1.2.3"`: "ip_blocked", `"model":"x"`: "ip_blocked",
		`"ip":"10.1.2.3","member":"Eve@acme.test"`: "member_blocked", `"ip":"10.1.2.3","member":"ada@acme.test"`: "ok",
	} {
		if a := n.post("/v1/check", `{"account":"acme","entities":["alice"],`+rest+`}`); a.code() != want {
			t.Errorf("%s: %s, want %s", rest, a.text, want)
		}
	}
}

func TestAnObservingPolicyRefusesNothingAndSaysWhatItWouldHave(t *testing.T) {
	day := schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}
	budget := func(limit int64) []schema.Assignment {
		return []schema.Assignment{{Capability: schema.CapRequests, Limit: limit, Cadence: day, Enforcement: schema.Hard, Mode: schema.Cap}}
	}
	for name, tc := range map[string]struct {
		policy access.Policy
		want   []Code // what two calls that reserve would have met, newest first
	}{
		"lists": {blocks("p", "*"), []Code{CodeModelBlocked, CodeModelBlocked}},
		"rate": {
			access.Policy{ID: "p", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 1, Every: "day"}}}, []Code{CodeRateLimited},
		},
		"concurrency": {access.Policy{ID: "p", Concurrent: 1}, []Code{CodeRateLimited}},
		"budget":      {access.Policy{ID: "p", Budgets: budget(1)}, []Code{CodeBudgetExhausted}},
		"no budget":   {access.Policy{ID: "p", Budgets: budget(0)}, []Code{CodeExceedsLimit, CodeExceedsLimit}},
	} {
		t.Run(name, func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				n := newSoloNode(t)
				p := tc.policy
				p.Observe = true
				n.policies(map[string][]string{"p": {"alice"}}, p)
				const call = `{"account":"acme","entities":["alice"],"model":"m","reserve_ttl_ms":60000}`
				for i := range 2 {
					if a := n.post("/v1/check", call); a.code() != "ok" || !strings.Contains(a.text, `"warnings":[]`) {
						t.Fatalf("%s", a.text)
					}
					if i == 0 && len(p.Budgets) > 0 { // a running call holds nothing of an observed budget
						n.post("/v1/ingest", events(event("e", `,"usage":{"requests":1}`)))
					}
				}
				var got []Code
				for _, x := range n.refusals(RefusalsRequest{Account: "acme", Limit: 9}) {
					if got = append(got, x.Code); !x.Observed || x.Policy != "p" || x.BoundTo != "alice" {
						t.Errorf("%+v", x)
					}
				}
				counted := 0
				for _, times := range n.e.Observed() {
					counted += int(times)
				}
				if !slices.Equal(got, tc.want) || counted != len(tc.want) {
					t.Errorf("observed %q and counted %d, want %q", got, counted, tc.want)
				}
				if p.Concurrent+int64(len(p.RateLimits)) == 0 {
					return
				}
				p.Observe = false // from now on it is enforced, and has not been used yet
				n.policies(nil, p)
				for _, want := range []string{"ok", "rate_limited"} {
					if a := n.post("/v1/check", call); a.code() != want {
						t.Errorf("enforced: %s, want %s", a.text, want)
					}
				}
			})
		})
	}
}

// A policy is asked with all that it has before the next one is.
func TestARateLimitIsAskedBeforeTheListsOfTheNextPolicy(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n := newSoloNode(t)
		n.policies(map[string][]string{"fast": {"alice"}, "lists": {"team"}},
			access.Policy{ID: "fast", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 1, Every: "day"}}}, blocks("lists", "m"))
		for i, step := range []struct{ model, code, policy string }{
			{"m", "model_blocked", "lists"}, {"m", "model_blocked", "lists"}, // and what was refused has cost nothing
			{"x", "ok", ""}, {"m", "rate_limited", "fast"}, {"x", "rate_limited", "fast"},
		} {
			a := n.post("/v1/check", `{"account":"acme","entities":["alice"],"model":"`+step.model+`"}`)
			if policy, _ := a.json["policy"].(string); a.code() != step.code || policy != step.policy {
				t.Errorf("call %d: %s, want %s by %q", i, a.text, step.code, step.policy)
			}
		}
	})
}

func TestBudgetsAndRateLimitsOfAPolicyNameIt(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	n.commit(makeKey("acme", "alice", "key_2", 2))
	day := schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}
	n.policies(map[string][]string{"budget": {"team"}, "fast": {"key_1", "key_2"}},
		access.Policy{
			ID: "budget", Budgets: []schema.Assignment{{Capability: schema.CapTokens, Limit: 5, Cadence: day, Enforcement: schema.Hard, Mode: schema.Cap}},
		},
		access.Policy{ID: "fast", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 3, Every: "hour"}}})
	first, _ := testSecret(1)
	second, _ := testSecret(2)
	a := n.post("/v1/check", `{"key":"`+first+`","usage":{"tokens":6}}`)
	if a.code() != "exceeds_limit" || a.json["policy"] != "budget" || a.json["bound_to"] != "team" {
		t.Errorf("%s", a.text)
	}
	for i, want := range []string{"ok", "ok", "ok", "rate_limited"} { // what the budget refused has cost nothing
		if a = n.post("/v1/check", `{"key":"`+first+`"}`); a.code() != want {
			t.Fatalf("call %d: %s, want %s", i, a.text, want)
		}
	}
	if retry, _ := a.json["retry_after_ms"].(float64); a.json["policy"] != "fast" || a.json["bound_to"] != "key_1" || retry < 1_000_000 || retry > 1_300_000 || !strings.Contains(a.text, "3 requests an hour") {
		t.Errorf("%s", a.text)
	}
	if a := n.post("/v1/check", `{"key":"`+second+`"}`); a.code() != "ok" {
		t.Errorf("another key shares the bucket: %s", a.text)
	}
}

func TestNamesThatAreMadeUpShareARateLimit(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.policies(nil, access.Policy{ID: "floor", Default: true, RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 2, Every: "day"}}})
	for i, step := range []struct{ entity, want string }{{"x1", "ungoverned"}, {"x2", "ungoverned"}, {"x3", "rate_limited"}, {"alice", "ok"}, {"alice", "ok"}, {"alice", "rate_limited"}} {
		if a := n.post("/v1/check", `{"account":"acme","entities":["`+step.entity+`"]}`); a.code() != step.want {
			t.Errorf("call %d, of %s: %s, want %s", i, step.entity, a.text, step.want)
		}
	}
}

func TestAMembersOwnKeyStandsForHimWhomeverTheCallNames(t *testing.T) {
	n := newSoloNode(t)
	n.commit(people.Body(people.Invite{
		By: people.Cluster, Account: "acme", Member: "mem_eve", Person: people.Person{ID: "per_eve", Email: "eve@acme.test"},
		Grants: []people.Grant{{Role: people.ProjectAdmin, Entity: "team"}}, Invitation: people.Invitation{Digest: [32]byte{1}, ExpiresAt: schema.Forever},
	}))
	secret, digest := testSecret(1)
	n.commit(access.Body(access.MakeKey{Key: access.Key{ID: "key_1", Account: "acme", Entity: "alice", Member: "mem_eve", Secrets: []access.Secret{{Digest: digest}}}}))
	check := func(member, want string) {
		t.Helper()
		if a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"member":%q}`, secret, member)); a.code() != want {
			t.Errorf("eve's key names %s: %s, want %s", member, a.text, want)
		}
	}
	n.policies(map[string][]string{"p": {"team"}}, access.Policy{ID: "p", Members: access.Lists{Block: []string{"eve@*"}}})
	check("ada@acme.test", "member_blocked")

	n.policies(nil, access.Policy{ID: "p", Members: access.Lists{Allow: []string{"eve@*"}}})
	call, d := &Call{Key: []byte(secret), Usage: oneRequest}, new(Decision)
	n.decides(t, call, d)
	if allocs := testing.AllocsPerRun(10_000, func() { n.decides(t, call, d) }); allocs != 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}

	n.policies(nil, access.Policy{ID: "p", RateLimits: []access.RateLimit{
		{Capability: schema.CapRequests, Limit: 1, Every: "day", Per: access.PerMember},
		{Capability: schema.CapTokens, Limit: 1000, Every: "day", Per: access.PerMember},
	}})
	check("ada@acme.test", "ok")
	check("bob@acme.test", "rate_limited")

	usage := []schema.Quantity{{Capability: schema.CapTokens, Amount: 1}}
	byKey := n.e.limitsUsed(&schema.Event{Account: "acme", Key: "key_1", Member: "ada@acme.test", Usage: usage, At: n.e.now()})
	byName := n.e.limitsUsed(&schema.Event{Account: "acme", Entities: []string{"alice"}, Member: "eve@acme.test", Usage: usage, At: n.e.now()})
	if byKey[0].Pool != byName[0].Pool {
		t.Error("the tokens of eve's key are not taken from her limit")
	}
}

var oneRequest = []Usage{{Capability: []byte(schema.CapRequests), Amount: 1}}

func TestARefusalNamesWhatIsArchivedAndNothingAboveACustomer(t *testing.T) {
	t.Parallel()
	const own = "This call is refused, because the customer Shop Ltd is archived."
	const budget = "A spending limit of this service has been reached."
	empty := []schema.Assignment{{
		Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}}
	for _, c := range []struct{ caller, cause, at, want string }{
		{"alice", "archive", "team", "This call is refused, because the team team is archived."},
		{"shop", "archive", "shop", own},
		{"shop", "archive", "reseller", own},
		{"shop", "archive", "team", own},
		{"shop", "budget", "shop", "Daily budget exceeded for customer Shop Ltd"},
		{"shop", "budget", "reseller", budget},
		{"shop", "budget", "acme", budget},
		{"alice", "budget", "team", "Daily budget exceeded for team team"},
		{"shop", "policy", "team", "This call is refused: "},
		{"alice", "policy", "team", `The policy \"p\" refuses this call: `},
	} {
		n := newSoloNode(t)
		n.commit(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: fsm.TypeCustomer}}})
		n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{
			{ID: "reseller", Type: fsm.TypeCustomer, Parent: "team"}, {ID: "shop", Name: "Shop Ltd", Type: fsm.TypeCustomer, Parent: "reseller"},
		}})
		switch bound := map[string][]string{"p": {c.at}}; c.cause {
		case "archive":
			n.commit(fsm.ArchiveEntity{Account: "acme", ID: c.at, Archived: true})
		case "budget":
			n.policies(bound, access.Policy{ID: "p", Budgets: slices.Clone(empty)})
		case "policy":
			n.policies(bound, access.Policy{ID: "p", IPs: access.Lists{Allow: []string{"10.0.0.0/8"}}})
		}
		if a := n.post("/v1/check", `{"account":"acme","entities":["`+c.caller+`"]}`); !strings.Contains(a.text, `"message":"`+c.want) {
			t.Errorf("%+v: %s", c, a.text)
		}
	}
}
