package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a decision shows the budgets of its call, and a caller chooses whom a call names. So a token that may read
// only customers could learn any team's limit and spend from a check.
//
// For such a token, a budget outside customers decides as always, but has neither a name nor amounts in the answer. The
// budget's row stays, because a client must know that a hard limit applies to a model without a price.

// isOfCustomer reports whether an entity of the call's path is a customer, or is below one.
func (sc *scratch) isOfCustomer(entity string) bool {
	for n := range sc.named {
		chain := sc.chainAt(n)
		at := slices.IndexFunc(chain, func(level *compiled) bool { return level.id == entity })
		if at >= 0 && fromTypedCustomer(chain[at:]) != nil {
			return true
		}
	}
	return false
}

// conceals reports whether the caller may not read a budget at an entity. tag is the name of the budget's tag, or empty.
// The budget of a name without an entity is the caller's own, because that name is usually a customer who has not signed up.
func (sc *scratch) conceals(c *Call, entity, tag string) bool {
	return c.ReadsOnlyCustomers && !schema.IsUnknownSubject(tag) && !sc.isOfCustomer(entity)
}

func (sc *scratch) concealsLevel(c *Call, level *compiled) bool {
	if level.tag == nil {
		return sc.conceals(c, level.id, "")
	}
	return sc.conceals(c, level.id, level.tag.name)
}

func (sc *scratch) concealsRow(c *Call, row *Row) bool {
	return sc.conceals(c, row.Assignment.Entity, row.Assignment.Spender().SubjectName())
}

// conceal takes out of a decision what its caller may not read. Call it after the refusal has been recorded.
func (sc *scratch) conceal(c *Call, d *Decision) {
	if !c.ReadsOnlyCustomers {
		return
	}
	d.Warnings = slices.DeleteFunc(d.Warnings, func(row Row) bool { return !row.Unpriced && sc.concealsRow(c, &row) })
	for _, rows := range [...][]Row{d.Warnings, d.Chain} {
		for i := range rows {
			if sc.concealsRow(c, &rows[i]) {
				rows[i] = rows[i].concealed()
			}
		}
	}
	sc.concealCause(c, d)
	if d.WouldRefuse != nil {
		sc.concealCause(c, d.WouldRefuse)
	}
}

// concealCause conceals the budget or the policy that has refused a call, if that is outside customers.
func (sc *scratch) concealCause(c *Call, d *Decision) {
	isByBudget := d.Denied.Assignment != nil
	switch {
	case isByBudget && sc.concealsRow(c, &d.Denied):
		d.Denied = d.Denied.concealed()
		d.DeniedName = ""
		d.RequestURL = ""
		d.Own = 0
		d.Standing = 0
		d.OutputLimits = 0
	case isByBudget, d.BoundTo == "", !sc.conceals(c, d.BoundTo, ""):
		return
	}
	d.AboveCustomer = true
	d.Policy = ""
	d.BoundTo = ""
}

// concealed returns a row that says only what kind of budget it is about, and when that budget resets.
func (r *Row) concealed() Row {
	a := r.Assignment
	kind := &schema.Assignment{
		Capability: a.Capability, Enforcement: a.Enforcement, Unlimited: a.Unlimited, Cadence: a.Cadence, Models: a.Models,
	}
	return Row{Assignment: kind, Start: r.Start, End: r.End, Allowed: r.Allowed, Unpriced: r.Unpriced, Requested: r.Requested}
}
