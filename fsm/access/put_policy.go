package access

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Limits of policies. They are checked when a command is planned, so no replica ever holds more.
const (
	MaxPolicies     = 1_000  // of one account
	MaxListed       = 1_000  // items of one list
	MaxPatternBytes = 256    // of one item
	MaxRateLimits   = 16     // of one policy
	MaxBudgets      = 16     // of one policy
	MaxBound        = 16     // policies bound to one entity
	MaxBindings     = 10_000 // of one policy, under replay.BindingsAreBounded
	MaxRebound      = 25_000 // bindings that one write makes or removes
	MaxSpread       = 10_000 // assignments that one write makes, changes or deletes: a policy's budgets times its bindings; some 20 µs each
)

// PutPolicy creates or replaces a policy. Its bindings stay.
type PutPolicy struct {
	Policy Policy `msgpack:"p"` // without version and times
	Seed   Seed   `msgpack:"s"`
}

func (PutPolicy) kind() kind { return kindPutPolicy }

func (c PutPolicy) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p := &c.Policy
	if v.Account(p.Account) == nil {
		return plan, notFound("There is no account %q.", p.Account)
	}
	if err := checkPolicy(p, v); err != nil {
		return plan, err
	}
	old := s.Policy(p.Account, p.ID)
	if p.CreatedAt = v.Now(); old != nil {
		p.CreatedAt, p.Home = old.CreatedAt, old.Home
	} else if n := s.policyCount[p.Account]; n >= MaxPolicies {
		e := conflict("The account %s has %d policies, which is the limit. Delete an unused policy first.", message.Account(p.Account), n)
		e.Numbers = map[string]int64{"limit": MaxPolicies}
		return plan, e
	}
	if a := p.Allowance; a != nil && a.OveragePrice.Known {
		a.OveragePrice.Decimals = int(v.Capability(a.Capability).Decimals)
	}
	if err := checkSubscribers(v, old, p.Allowance); err != nil {
		return plan, err
	}
	p.ObservedUntil = observedUntil(v, old, p)
	hasNewTerms := dateAllowance(old, p, v.Now())
	p.Version, p.UpdatedAt = v.Index(), v.Now()
	writes := spread{s: s, v: v, seed: c.Seed, plan: &plan}
	var before *Policy // the default until now, which p replaces
	if d := s.Default(p.Account); p.Default && d != nil && d.ID != p.ID {
		next := *d
		next.Default, next.Version, next.UpdatedAt = false, v.Index(), v.Now()
		before = &next
		writes.change(d, before)
	}
	writes.change(old, p)
	if err := writes.err(); err != nil {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		if before != nil {
			s.storePolicy(t, before)
		}
		s.storePolicy(t, p)
		if hasNewTerms {
			t.Defer(p.Account)
		}
	}
	return plan, nil
}

// checkPolicy checks a policy by itself. The control plane has checked the addresses.
func checkPolicy(p *Policy, v fsm.ModuleView) *schema.Error {
	var f schema.Faults
	f.ID("id", "policy's ID", p.ID)
	f.Name("name", "policy's name", p.Name)
	for _, l := range []struct {
		field, noun string
		items       []string
	}{
		{"models.allow", "allowed models", p.Models.Allow}, {"models.block", "blocked models", p.Models.Block},
		{"ips.allow", "allowed IP addresses", p.IPs.Allow}, {"ips.block", "blocked IP addresses", p.IPs.Block},
		{"members.allow", "allowed members", p.Members.Allow}, {"members.deny", "blocked members", p.Members.Block},
		{"tools.allow", "allowed tools", p.ToolLists().Allow}, {"tools.block", "blocked tools", p.ToolLists().Block},
		{"providers.allow", "allowed providers", p.ProviderLists().Allow}, {"providers.block", "blocked providers", p.ProviderLists().Block},
	} {
		if len(l.items) > MaxListed {
			f.Add(l.field, "The list of %[3]s has %[1]d entries. Keep at most %[2]d, or use patterns.", len(l.items), MaxListed, l.noun)
			continue
		}
		for i, x := range l.items {
			if len(x) == 0 || len(x) > MaxPatternBytes {
				f.Add(fmt.Sprintf("%s[%d]", l.field, i), "An entry in the list of %[3]s has %[1]d bytes. Each entry must have 1 to %[2]d bytes.", len(x), MaxPatternBytes, l.noun)
			}
		}
	}
	checkModelsExcept(&f, p, v)
	checkAllowance(&f, p.Allowance, v)
	checkFallbacks(&f, p.Fallbacks)
	CheckTools(&f, p.ToolLists())
	checkGuardrails(&f, p, v)
	if p.MaxKeyDays < 0 || p.MaxKeyDays > maxKeyDays {
		f.Add("max_key_days", "The maximum lifetime of a key's secret must be 1 to %d days, or 0 for no limit.", maxKeyDays)
	}
	if p.WaitForApproval < 0 || p.WaitForApproval > MaxWaitForApproval {
		f.Add("wait_for_approval_ms", "The time that a call waits for approval must be from 0 to 30 minutes.")
	}
	if p.RefuseUnpriced && p.AllowUnpriced {
		f.Add("refuse_unpriced", "A policy cannot both allow and refuse calls without a price. Choose one.")
	}
	if p.ConfineObjects && p.ShareObjects {
		f.Add("confine_objects", "This policy is set both to keep files stored at a provider private and to share them between teams. Turn off one of the two settings.")
	}
	if p.Strict && p.AllowUnpriced {
		f.Add("strict", "A policy with strict limits cannot allow calls without a price, because their cost cannot be counted against a limit. Turn off one of the two settings.")
	}
	if len(p.RateLimits) > MaxRateLimits {
		f.Add("rate_limits", "The policy has %d rate limits. Keep at most %d.", len(p.RateLimits), MaxRateLimits)
	} else {
		for i := range p.RateLimits {
			l, field := &p.RateLimits[i], fmt.Sprintf("rate_limits[%d]", i)
			checkRateLimit(&f, field, l, v)
			same := func(x RateLimit) bool { return x.Capability == l.Capability && x.Every == l.Every && x.Per == l.Per }
			if first := slices.IndexFunc(p.RateLimits, same); first < i {
				f.Add(field, "This rate limit duplicates rate limit %[2]d in the list. Both have the same metric and period, and count the same calls. Keep only one.", first, first+1)
			}
		}
	}
	if p.Concurrent < 0 || p.Concurrent > schema.MaxAmount {
		f.Add("concurrent", "The concurrency limit cannot be %d. Enter 1 or more, or leave it empty for no limit.", p.Concurrent)
	}
	if len(p.Budgets) > MaxBudgets {
		f.Add("budgets", "The policy has %d budgets. Keep at most %d.", len(p.Budgets), MaxBudgets)
	}
	for i := range p.Budgets {
		b, field := &p.Budgets[i], fmt.Sprintf("budgets[%d]", i)
		checkBudget(&f, field, b, v)
		if first := slices.IndexFunc(p.Budgets, func(x schema.Assignment) bool {
			return x.Capability == b.Capability && x.Cadence == b.Cadence && slices.Equal(x.Models, b.Models)
		}); first < i {
			f.Add(field, "This budget has the same metric, period and models as budget %[2]d in the policy's list. Remove one of the two.", first, first+1)
		}
	}
	return f.Err()
}

func checkRateLimit(f *schema.Faults, field string, l *RateLimit, v fsm.ModuleView) {
	switch l.Capability {
	case schema.CapRequests, schema.CapTokens, schema.CapUSD:
	default:
		f.Add(field+".capability", "A rate limit cannot count %q. Choose requests, tokens or dollars (usd).", l.Capability)
	}
	if Periods[l.Every] == 0 {
		f.Add(field+".every", "A rate limit's period cannot be %q. Choose second, minute, hour or day, or use a budget for a longer period.", l.Every)
	}
	if l.Limit < 0 || l.Limit > schema.MaxAmount {
		f.Add(field+".limit", "A rate limit cannot be negative, or more than %[3]s.", l.Limit, schema.MaxAmount,
			v.Amount(l.Capability, schema.MaxAmount))
	}
	if l.Burst < 0 || l.Burst > schema.MaxAmount {
		f.Add(field+".burst", "The burst must be between 0 and %[3]s. Leave it empty to make it equal to the rate limit.", l.Burst, schema.MaxAmount, v.Amount(l.Capability, schema.MaxAmount))
	}
	switch l.Per {
	case "", PerKey, PerBinding, PerMember:
	default:
		f.Add(field+".per", "A rate limit cannot be counted per %q. Choose \"key\" for a limit on each key, or \"member\" for a limit on each member. Choose \"binding\" for one limit that the whole team or customer shares.", l.Per)
	}
}

// checkBudget checks a policy's budget. It may not be bound to anything yet, so it is no assignment
// that the core would check.
func checkBudget(f *schema.Faults, field string, b *schema.Assignment, v fsm.ModuleView) {
	if v.Capability(b.Capability) == nil {
		f.Add(field+".capability", "There is no metric %q. Choose an existing metric, or create it first.", b.Capability)
	}
	if b.Limit < 0 || b.Limit > schema.MaxAmount {
		f.Add(field+".limit", "A budget's limit must be between 0 and %[3]s. For no limit, leave it empty.", b.Limit,
			schema.MaxAmount, v.Amount(b.Capability, schema.MaxAmount))
	}
	if len(b.Scope) > 0 || b.Mode != schema.Cap {
		f.Add(field, "This budget is part of a policy, so it cannot have a scope or be an allocation from another budget. Remove the scope or allocation, or create the budget directly on a team or customer.")
	}
	f.Cadence(field+".cadence", b.Cadence)
	f.Models(field+".models", b.Models)
	f.Thresholds(field+".alert_thresholds", b.Thresholds)
	f.CarryOver(field+".carry_over", b)
	if b.LowBalance != 0 {
		f.Add(field+".low_balance", "Low-balance alerts are only for prepaid credits, and a budget in a policy cannot hold credits. Remove the alert from this budget.")
	}
}

// DeletePolicy deletes a policy, its bindings, and the budgets that came with them.
type DeletePolicy struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (DeletePolicy) kind() kind { return kindDeletePolicy }

func (c DeletePolicy) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.findPolicy(c.Account, c.ID)
	if err != nil {
		return plan, err
	}
	if err := checkSubscribers(v, p, nil); err != nil {
		return plan, err
	}
	writes := spread{s: s, v: v, plan: &plan}
	writes.change(p, nil)
	if err := writes.err(); err != nil {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		for _, e := range s.Bindings(p.Account, p.ID) {
			s.unbind(t, p.Account, Binding{Policy: p.ID, Entity: e})
		}
		s.dropPolicy(t, p)
	}
	return plan, nil
}

func (s *State) findPolicy(account, id string) (*Policy, *schema.Error) {
	if p := s.Policy(account, id); p != nil {
		return p, nil
	}
	return nil, notFound("There is no policy %[2]q.", account, id)
}

// storePolicy writes a policy, and makes every node read its bound entities again.
func (s *State) storePolicy(t *fsm.Txn, p *Policy) {
	var from any
	old := s.Policy(p.Account, p.ID)
	if old != nil {
		from = old.document()
	}
	if p.Deferred {
		t.Defer(p.Account) // which touches all its entities
	} else {
		s.touch(t, old)
		s.touch(t, p)
	}
	s.keepPolicy(p)
	t.Put(policyRow(p.Account, p.ID), p)
	t.Audit("policy.put", p.Account, p.ID, from, p.document())
}

func (s *State) dropPolicy(t *fsm.Txn, p *Policy) {
	s.touch(t, p)
	delete(s.policies, schema.EntityID{Account: p.Account, ID: p.ID})
	if s.policyCount[p.Account]--; s.policyCount[p.Account] == 0 {
		delete(s.policyCount, p.Account)
	}
	if s.defaults[p.Account] == p.ID {
		delete(s.defaults, p.Account)
	}
	t.Delete(policyRow(p.Account, p.ID))
	t.Audit("policy.delete", p.Account, p.ID, p.document(), nil)
}

func (s *State) touch(t *fsm.Txn, p *Policy) {
	if p == nil {
		return
	}
	for e := range s.targets(p) {
		t.Touch(p.Account, e) // collected in a set: their order does not matter
	}
}

// Check says what is wrong with a policy that is not to be stored, as PutPolicy would.
func Check(p *Policy, v fsm.ModuleView) error {
	if err := checkPolicy(p, v); err != nil {
		return err
	}
	return nil
}
