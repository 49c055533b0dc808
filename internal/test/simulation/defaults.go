package simulation

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// In some seeds alice's limit comes from a default. Her budget is then made in mid-run, by her first calls
// on whichever nodes they reach, and each write of her limit is a change of the default. To the oracle it is
// a limit like any other.

// defaultsFrom is the first seed whose scenario may have defaults; see moreFrom.
const defaultsFrom = 3_000_000_000

// Where alice's limit comes from, if not from her own assignment.
const (
	byType    = "type"
	bySubject = "subject"
)

const (
	aliceType    = "lead" // nobody else has it
	aliceSession = "s-1"
)

func (c *Scenario) defaults(d *dice) {
	if c.Raised != "alice" { // a raise needs the id of an assignment
		c.Default = pick(d, "", "", byType, bySubject, bySubject)
	}
}

// limitOf returns the command that sets an entity's hard limit.
func (w *World) limitOf(entity string, limit int64) fsm.Body {
	put := w.budgetOf(entity, limit)
	d := schema.Default{Account: account, ID: "alice", Budgets: []schema.Assignment{put.Assignment}}
	switch {
	case entity != "alice" || w.c.Default == "":
		return fsm.PutAssignments{Account: account, Items: []fsm.AssignmentPut{put}}
	case w.c.Default == byType:
		d.Type = aliceType
	default:
		d.Under, d.Subject = entity, "session"
	}
	return fsm.PutDefault{Default: d}
}

// subjectsOf returns the field that an entity's calls and events have, with a comma before it.
func subjectsOf(entity string) string {
	if entity != "alice" {
		return ""
	}
	return `,"subjects":{"session":"` + aliceSession + `"}`
}

// assignmentsOf returns the assignments that calls of an entity charge at the entity itself.
func assignmentsOf(v *fsm.View, entity string) []*schema.Assignment {
	return append(v.BudgetsOf(account, schema.Spender{Entity: entity}),
		v.BudgetsOf(account, schema.Spender{Entity: entity, Subject: "session:" + aliceSession})...)
}
