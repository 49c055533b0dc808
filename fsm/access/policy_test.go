package access

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func policy(id string, budgets ...schema.Assignment) PutPolicy {
	return PutPolicy{Seed: Seed{byte(len(id))}, Policy: Policy{Account: "acme", ID: id, Budgets: budgets}}
}

// budgets lists what policies have given to entities, as "entity policy capability limit".
func (r *rig) budgets() (out []string) {
	r.t.Helper()
	all, _, err := r.m.ListAssignments("acme", fsm.AssignmentFilter{}, "", 1000)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, a := range all {
		soft := ""
		if a.Enforcement == schema.Soft {
			soft = " soft"
		}
		out = append(out, fmt.Sprintf("%s %s %s %d%s", a.Entity, a.Policy, a.Capability, a.Limit, soft))
	}
	slices.Sort(out)
	return out
}

func TestBudgetsOfAPolicyComeAndGoWithItsBindings(t *testing.T) {
	r := newRig(t)
	r.must(Body(newKey("key_1", 1, monthly(schema.CapUSD, 9))))
	r.must(Body(policy("strict", monthly(schema.CapUSD, 5), monthly(schema.CapTokens, 7))))
	own := "key_1  usd 9"
	for _, step := range []struct {
		name    string
		command Command
		want    []string
	}{
		{"bound to nothing", policy("strict", monthly(schema.CapUSD, 5)), []string{own}},
		{"bound", BindPolicy{Account: "acme", ID: "strict", Keys: []string{"key_1"}, Entities: []string{"team"}}, []string{own, "key_1 strict usd 5", "team strict usd 5"}},
		{
			"changed", policy("strict", monthly(schema.CapUSD, 6), monthly(schema.CapTokens, 7)), []string{
				own, "key_1 strict tokens 7", "key_1 strict usd 6", "team strict tokens 7", "team strict usd 6",
			},
		},
		{"one budget less", policy("strict", monthly(schema.CapUSD, 6)), []string{own, "key_1 strict usd 6", "team strict usd 6"}},
		{
			"observing", PutPolicy{Policy: Policy{
				Account: "acme", ID: "strict", Observe: true, Budgets: []schema.Assignment{monthly(schema.CapUSD, 6)},
			}}, []string{own, "key_1 strict usd 6 soft", "team strict usd 6 soft"},
		},
		{
			"the default", PutPolicy{Policy: Policy{
				Account: "acme", ID: "strict", Default: true, Budgets: []schema.Assignment{monthly(schema.CapUSD, 6)},
			}}, []string{"acme strict usd 6", own, "key_1 strict usd 6", "team strict usd 6"},
		},
		{
			"another default", PutPolicy{Policy: Policy{
				Account: "acme", ID: "floor", Default: true, Budgets: []schema.Assignment{monthly(schema.CapUSD, 8)},
			}}, []string{"acme floor usd 8", own, "key_1 strict usd 6", "team strict usd 6"},
		},
		{"unbound from the team", BindPolicy{Account: "acme", ID: "strict", Keys: []string{"key_1"}}, []string{"acme floor usd 8", own, "key_1 strict usd 6"}},
		{"the key has another", ChangeKey{Account: "acme", ID: "key_1", Policies: &[]string{"floor"}}, []string{"acme floor usd 8", own, "key_1 floor usd 8"}},
		{"deleted", DeletePolicy{Account: "acme", ID: "floor"}, []string{own}},
	} {
		r.now += 1000 // the ids of what is made are of the time and the seed
		r.must(Body(step.command))
		if got := r.budgets(); !slices.Equal(got, step.want) {
			t.Errorf("%s: %q, want %q", step.name, got, step.want)
		}
	}
	if d := r.state().Default("acme"); d != nil {
		t.Errorf("the default was deleted, and is %+v", d)
	}
}

// A write is as large as what it changes, not as what the policy is bound to.
func TestAPolicyWithManyBudgetsCanBeRenamed(t *testing.T) {
	r := newRigAt(t, schema.Version5) // which refuses a large write; later versions defer it
	var budgets []schema.Assignment
	for i := range MaxBudgets {
		b := monthly([]string{schema.CapUSD, schema.CapTokens, schema.CapRequests, schema.CapInputTokens}[i%4], 5)
		b.Cadence.Every = []schema.Every{schema.EveryMonth, schema.EveryDay, schema.EveryHour, schema.EveryWeek}[i/4]
		budgets = append(budgets, b)
	}
	r.must(Body(policy("strict", budgets...)))
	const half = MaxSpread / MaxBudgets
	var users []schema.Entity
	var ids []string
	for i := range 2 * half {
		ids = append(ids, fmt.Sprint("u", i))
		users = append(users, schema.Entity{ID: ids[i], Type: "user"})
	}
	for part := range slices.Chunk(users, 1000) {
		r.must(fsm.PutEntities{Account: "acme", Items: part})
	}
	for i := range 2 {
		r.now += 1000
		r.must(Body(BindPolicy{Account: "acme", ID: "strict", Entities: ids[:(i+1)*half]}))
	}
	renamed := policy("strict", budgets...)
	renamed.Policy.Name = "Strict"
	r.must(Body(renamed))
	budgets[0].Limit++
	r.must(Body(policy("strict", budgets...)))
	budgets[1].Limit, budgets[2].Limit, budgets[3].Limit = 1, 1, 1
	budgets = budgets[:4]
	if err := r.apply(Body(policy("strict", budgets...))); err == nil || err.Numbers["requested"] != 2*half*15 {
		t.Errorf("%v", err)
	}
}

func TestABudgetOfAPolicyIsNotDeletedAlone(t *testing.T) {
	r := newRig(t)
	r.must(Body(policy("strict", monthly(schema.CapUSD, 5))))
	r.must(Body(BindPolicy{Account: "acme", ID: "strict", Entities: []string{"team"}}))
	all, _, _ := r.m.ListAssignments("acme", fsm.AssignmentFilter{Entity: "team"}, "", 10)
	if err := r.apply(fsm.DeleteAssignment{Account: "acme", ID: all[0].ID}); err == nil || !strings.Contains(err.Message, "strict") {
		t.Errorf("%v", err)
	}
	r.must(fsm.PutAssignments{
		Account: "acme", Items: []fsm.AssignmentPut{{Assignment: func() schema.Assignment { a := all[0]; a.ID, a.Limit = "asg_own", 4; return a }()}},
	})
	if got, want := r.budgets(), []string{"team  usd 4", "team strict usd 5"}; !slices.Equal(got, want) {
		t.Errorf("an equal assignment besides: %q, want %q", got, want)
	}
}

func TestTheAuditTrailNamesOnlyTheBindingsThatChange(t *testing.T) {
	r := newRig(t)
	r.must(Body(policy("strict")))
	r.must(Body(BindPolicy{Account: "acme", ID: "strict", Entities: []string{"acme", "alice"}}))
	r.must(Body(BindPolicy{Account: "acme", ID: "strict", Entities: []string{"acme", "team"}}))
	audit, _, err := r.m.ListAudit(fsm.AuditFilter{Action: "policy.bind"}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	from, to := string(audit[0].From), string(audit[0].To)
	if from != `{"bindings":2,"unbound":["alice"]}` || to != `{"bindings":2,"bound":["team"]}` {
		t.Errorf("from %s to %s", from, to)
	}
}

func TestWrongPoliciesAreRefusedByField(t *testing.T) {
	r := newRig(t)
	r.must(Body(policy("strict")))
	for _, tc := range []struct {
		field   string
		command Command
	}{
		{"id", policy("no/slash")},
		{"models.allow", PutPolicy{Policy: Policy{Account: "acme", ID: "p", Models: Lists{Allow: make([]string, MaxListed+1)}}}},
		{"members.deny[1]", PutPolicy{Policy: Policy{Account: "acme", ID: "p", Members: Lists{Block: []string{"a", strings.Repeat("x", MaxPatternBytes+1)}}}}},
		{"rate_limits[0].capability", PutPolicy{Policy: Policy{Account: "acme", ID: "p", RateLimits: []RateLimit{{Capability: "smiles", Every: "day"}}}}},
		{"rate_limits[0].every", PutPolicy{Policy: Policy{Account: "acme", ID: "p", RateLimits: []RateLimit{{Capability: "usd", Every: "month"}}}}},
		{"rate_limits[0].per", PutPolicy{Policy: Policy{Account: "acme", ID: "p", RateLimits: []RateLimit{{Capability: "usd", Every: "day", Per: "team"}}}}},
		{"rate_limits[1]", PutPolicy{Policy: Policy{Account: "acme", ID: "p", RateLimits: []RateLimit{{Capability: "usd", Every: "day"}, {Capability: "usd", Every: "day", Limit: 5}}}}},
		{"budgets[0].capability", policy("p", monthly("smiles", 1))},
		{"budgets[1]", policy("p", monthly(schema.CapUSD, 1), monthly(schema.CapUSD, 2))},
		{
			"budgets[0].alert_thresholds", policy("p", schema.Assignment{
				Capability: schema.CapUSD, Cadence: monthly(schema.CapUSD, 1).Cadence, Mode: schema.Cap, Thresholds: []int{5000},
			}),
		},
		{"keys[0]", BindPolicy{Account: "acme", ID: "strict", Keys: []string{"team"}}},
		{"entities[1]", BindPolicy{Account: "acme", ID: "strict", Entities: []string{"team", "nobody"}}},
		{"policies[0]", ChangeKey{Account: "acme", ID: "key_1", Policies: &[]string{"nothing"}}},
	} {
		if tc.field == "policies[0]" {
			r.must(Body(newKey("key_1", 1)))
		}
		before := r.everything()
		if err := r.apply(Body(tc.command)); err == nil || len(err.Fields) != 1 || err.Fields[0].Field != tc.field {
			t.Errorf("%+v: %v, want a fault of %s", tc.command, err, tc.field)
		}
		if before != r.everything() {
			t.Errorf("%s: something changed", tc.field)
		}
	}
}

func TestAsManyPoliciesAsAKeyCanHaveAreReplacedAtOnce(t *testing.T) {
	r := newRig(t)
	r.must(Body(newKey("key_1", 1)))
	for _, kind := range []string{"old", "new"} {
		var ids []string
		for i := range MaxBound {
			ids = append(ids, fmt.Sprintf("%s-%d", kind, i))
			r.must(Body(policy(ids[i])))
		}
		r.must(Body(ChangeKey{Account: "acme", ID: "key_1", Policies: &ids}))
	}
	r.must(Body(policy("more")))
	if err := r.apply(Body(BindPolicy{Account: "acme", ID: "more", Keys: []string{"key_1"}})); err == nil || err.Code != schema.CodeConflict {
		t.Errorf("one more than a key can have: %v", err)
	}
}

func TestNoErrorRepeatsASecret(t *testing.T) {
	r := newRig(t)
	r.must(Body(policy("strict")))
	secret := NewSecret([32]byte{1})
	if err := r.apply(Body(BindPolicy{Account: "acme", ID: "strict", Keys: []string{secret}})); err == nil || strings.Contains(fmt.Sprintf("%+v", *err), secret) {
		t.Errorf("%+v", err)
	}
}

// Whatever commands come, memory is what the store holds, the budgets of policies are those of its bindings, and a
// rejected command changes nothing.
func TestRandomCommandsKeepMemoryAndStoreAlike(t *testing.T) {
	for seed := range uint64(20) {
		r := newRig(t)
		rng := rand.New(rand.NewPCG(seed, 1))
		pick := func(from ...string) string { return from[rng.IntN(len(from))] }
		some := func(from ...string) (out []string) {
			for _, x := range from {
				if rng.IntN(2) == 0 {
					out = append(out, x)
				}
			}
			return out
		}
		capabilities := []string{schema.CapUSD, schema.CapTokens, "smiles"}
		rejected := 0
		for n := range 150 {
			r.now += 1000
			var c Command
			key, id := pick("key_1", "key_2", "key_3"), pick("p1", "p2", "p3")
			switch rng.IntN(8) {
			case 0:
				m := newKey(key, byte(n), monthly(pick(capabilities...), int64(n)))
				m.Policies = some("p1", "p2", "p3")
				c = m
			case 1:
				policies := some("p1", "p2", "p3")
				c = ChangeKey{Account: "acme", ID: key, Policies: &policies, Seed: Seed{byte(n), 1}}
			case 2:
				c = RotateKey{Account: "acme", ID: key, Digest: digest(byte(n)), OverlapMS: rng.Int64N(5000)}
			case 3:
				c = DeletePolicy{Account: "acme", ID: id}
			case 4:
				c = BindPolicy{Account: "acme", ID: id, Keys: some("key_1", "key_2", "key_3"), Entities: some("acme", "team", "alice"), Seed: Seed{byte(n), 2}}
			case 5:
				c = ChangeKey{Account: "acme", ID: key, Disabled: new(rng.IntN(2) == 0)}
			default:
				p := policy(id, monthly(pick(capabilities...), int64(n)))
				p.Policy.Default, p.Policy.Observe, p.Seed = rng.IntN(3) == 0, rng.IntN(4) == 0, Seed{byte(n), 3}
				c = p
			}
			before := r.everything()
			if err := r.apply(Body(c)); err != nil {
				if rejected++; before != r.everything() {
					t.Fatalf("seed %d, command %d, %+v was rejected (%v) and changed something", seed, n, c, err)
				}
			}
		}
		r.checkBudgets()
		was := r.state()
		if err := r.m.Close(); err != nil {
			t.Fatal(err)
		}
		r.open()
		if !reflect.DeepEqual(was, r.state()) {
			t.Fatalf("seed %d: memory had\n%+v\nand the store has\n%+v", seed, was, r.state())
		}
		if rejected == 0 || rejected > 120 {
			t.Errorf("seed %d: %d of 150 commands were rejected", seed, rejected)
		}
	}
}

// checkBudgets compares the assignments of policies with what they are bound to.
func (r *rig) checkBudgets() {
	r.t.Helper()
	var want, got []string
	s := r.state()
	for _, p := range s.policies {
		soft := ""
		if p.Observe {
			soft = " soft"
		}
		for e := range s.targets(p) {
			for _, b := range p.Budgets {
				want = append(want, fmt.Sprintf("%s %s %s %d%s", e, p.ID, b.Capability, b.Limit, soft))
			}
		}
	}
	for _, b := range r.budgets() {
		if strings.Fields(b)[1][0] == 'p' {
			got = append(got, b)
		}
	}
	slices.Sort(want)
	if !slices.Equal(want, got) {
		r.t.Fatalf("budgets of policies: %q, want %q", got, want)
	}
}
