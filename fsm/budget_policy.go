package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A policy's budgets are ordinary assignments of the entities that it is bound to. Two things about them need the
// core.
//
// An entity that changes its policy keeps what it has used: an assignment passes from one policy to the other with its
// id, its periods, its leases and its reservations (Plan.Transfers).
//
// A policy may be bound to more entities than one entry can change. Its write then changes no assignment, and its
// entities are behind as they are after the write of a default: INV5 holds, and ApplyDefaults brings them up to date.

// PolicySource is the module that has the policies.
type PolicySource interface {
	// Deferred calls f for each policy of an entity whose last write has left its entities behind, with the budgets
	// that it gives. The order is the same on every replica.
	Deferred(account, entity string, f func(policy string, budgets []schema.Assignment))
	// Budgets returns the budgets of a policy.
	Budgets(account, policy string) []schema.Assignment
	// Allowance returns a policy's allowance, or nil.
	Allowance(account, policy string) *plan.Allowance
	// ObservesUntil returns Forever for a policy that only observes, or else when it ceased to, or 0.
	ObservesUntil(account, policy string) int64
	// Swap plans that the policy to.Bound replaces another of an entity's. Either may be empty.
	Swap(v ModuleView, entity schema.EntityID, from string, to *credit.CustomerPlan) Plan
}

// Transfer passes the assignment with a number to another policy.
type Transfer struct {
	Num    uint64
	Policy string
	Budget schema.Assignment // of that policy, and Alike but for the billing day
}

// Defer leaves the entities of an account behind their policies; see PolicySource.
func (x *Txn) Defer(account string) { x.t.defaultsChanged(x.t.s.accounts[account], account) }

// policyBudget returns a budget of a policy as an entity has it.
func (tn *accountState) policyBudget(entity, policy string, budget schema.Assignment) *schema.Assignment {
	(&assignmentPut{tn: tn}).normalize(&budget)
	budget.Entity, budget.Policy, budget.Default = entity, policy, ""
	return &budget
}

// adoptPolicy gives an assignment the policy and the terms of a budget that is Alike. All else stays.
func (t *txn) adoptPolicy(tn *accountState, r *assignmentRecord, budget *schema.Assignment) {
	old := t.s.assignment(r)
	next := old.WithTermsOf(budget)
	next.UpdatedAt = t.s.now
	t.changeAssignment(tn, old, next)
}

func (t *txn) transfer(tn *accountState, x Transfer) {
	r := t.s.records.get(x.Num)
	if r == nil || r.account() != tn.ID {
		return
	}
	budget := tn.policyBudget(r.of.ID, x.Policy, x.Budget)
	if r.terms.Cadence != budget.Cadence && !t.old(replay.NewCadencesForgetUsage) {
		t.replaceBudget(tn, r, budget, t.s.now)
		return
	}
	if t.countsLessThanLeft(r, budget) { // it was bound later than the plan that was left, so it must not stand in for it
		t.deleteAssignment(tn, r)
		t.createUnnamedBudget(tn, budget)
		return
	}
	t.adoptPolicy(tn, r, budget)
}

// createUnnamedBudget stores a budget to which no request has given an id.
func (t *txn) createUnnamedBudget(tn *accountState, a *schema.Assignment) {
	a.ID = schema.GeneratedAssignmentID(t.s.now, t.s.nextAssignment)
	a.BirthFrom, a.CreatedAt, a.UpdatedAt = t.s.now, t.s.now, t.s.now
	a.Backfill = a.Backfill || t.s.backfillsGiven(a)
	t.createAssignment(tn, a, 0)
}

// policyStep is one difference between an entity's assignments and its policies.
type policyStep struct {
	r      *assignmentRecord  // nil: budget is to be made
	budget *schema.Assignment // nil: r is to be deleted
}

// policySteps returns what a spender is behind its policies by.
func (s *state) policySteps(tn *accountState, sp schema.Spender) (steps []policyStep) {
	source := s.policySource()
	if source == nil || sp.Subject != "" || tn.entities[sp.Entity] == nil {
		return nil
	}
	source.Deferred(tn.ID, sp.Entity, func(policy string, budgets []schema.Assignment) {
		var missing []*schema.Assignment
		for _, b := range (&View{s: s}).PolicyBudgets(tn.ID, sp.Entity, policy, budgets) {
			if due := tn.policyBudget(sp.Entity, policy, b); !slices.ContainsFunc(missing, due.Alike) {
				missing = append(missing, due)
			}
		}
		for r := range tn.records(sp) {
			if r.terms.Policy != policy {
				continue
			}
			i := slices.IndexFunc(missing, r.measures)
			if i < 0 {
				steps = append(steps, policyStep{r: r})
				continue
			}
			if !s.assignment(r).HasSameTerms(missing[i]) {
				steps = append(steps, policyStep{r, missing[i]})
			}
			missing = slices.Delete(missing, i, i+1)
		}
		for _, due := range missing {
			steps = append(steps, policyStep{budget: due})
		}
	})
	return steps
}

// policyModule is the number of the module that is the PolicySource.
const policyModule = 1

func (s *state) policySource() PolicySource {
	source, _ := s.modules[policyModule].(PolicySource)
	return source
}

// followPolicies brings a spender's assignments in line with its policies. It cannot fail, because nothing is allocated
// from a policy's budget.
func (t *txn) followPolicies(tn *accountState, sp schema.Spender) {
	for _, step := range t.s.policySteps(tn, sp) {
		switch a := step.budget; {
		case a == nil:
			t.deleteAssignment(tn, step.r)
		case step.r == nil:
			t.createUnnamedBudget(tn, a)
		default:
			t.adoptPolicy(tn, step.r, a)
		}
	}
}
