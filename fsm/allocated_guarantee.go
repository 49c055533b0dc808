package fsm

// A pool is an assignment that others are allocated from. By default an allocation is only a ceiling, and
// calls without one may use up the pool. A pool with Guarantee keeps each allocation for its entity.
// budget_allocation_guarantee.go has the mechanism; this file has the rules for writing one.

// SetGuarantee turns an assignment's Guarantee on or off, and changes nothing else.
type SetGuarantee struct {
	Account    string `msgpack:"a"`
	Assignment string `msgpack:"i"`
	On         bool   `msgpack:"o"`
}

func (SetGuarantee) kind() kind { return kindSetGuarantee }

// Needs implements Versioned.
func (SetGuarantee) Needs() Version { return Version5 }

func (t *txn) applySetGuarantee(c SetGuarantee) *Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	r, err := t.assignmentNamed(tn, c.Assignment)
	if err != nil || r.terms.Guarantee == c.On {
		return err
	}
	a := t.s.assignment(r)
	if a.Guarantee = c.On; a.Policy != "" || a.Default != "" {
		return conflict("budget %q comes from a policy or a default, so nothing can be allocated from it", a.ID)
	}
	if fault := a.guaranteeFault(); fault != "" {
		return invalid("guarantee_allocations", "%s", fault)
	}
	return t.applyPutAssignments(PutAssignments{Account: c.Account, Items: []AssignmentPut{{Assignment: *a}}})
}

// guaranteeFault says why an assignment cannot guarantee allocations, or returns "".
func (a *Assignment) guaranteeFault() string {
	switch {
	case !a.Guarantee:
	case !a.Leased():
		return "needs a hard limit to divide; give the budget one, or leave it out"
	case a.Subject != "":
		return "is for an entity's budget, because nothing can be allocated from a subject's; leave it out"
	}
	return ""
}

// softAllocation refuses an allocation that could use up what is guaranteed to others.
func softAllocation(a, pool *Assignment) *Error {
	return conflict("%q has a soft allocation of %s from %q, which guarantees its allocations: it could spend what others were allocated; give it a hard limit, or use mode cap",
		a.Entity, a.Capability, pool.Entity)
}
