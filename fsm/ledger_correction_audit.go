package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// repricingDocument is the audit trail's record of several calls that one command has repriced. The ledger has a line
// for each call, and those lines have the audit entry's log index.
type repricingDocument struct {
	Calls int              `json:"calls"`
	Usage map[string]int64 `json:"usage"`
}

// correctAll makes a command's corrections. Each correction has an audit entry of its own, except that the calls of a
// repricing share one entry. Otherwise a new price would bury every other change in the trail.
func (t *txn) correctAll(tn *accountState, todo []correction) {
	hasOtherKind := slices.ContainsFunc(todo, func(x correction) bool { return x.c.Kind != schema.KindReprice })
	sharesEntry := len(todo) > 1 && !hasOtherKind && !t.old(replay.EachRepricedCallIsAudited)
	for i := range todo {
		todo[i].sharesAuditEntry = sharesEntry
		t.correct(tn, &todo[i])
	}
	if sharesEntry {
		t.auditRepricing(tn, todo)
	}
}

// auditRepricing records how many calls were repriced, and their cost before and after. The entry's target is the
// calls' model, or empty if their models differ.
func (t *txn) auditRepricing(tn *accountState, todo []correction) {
	var calls int
	var model string
	var before, after int64
	for _, x := range todo {
		if len(x.delta) == 0 && !x.moved {
			continue
		}
		calls++
		if calls == 1 {
			model = x.event.line.Event.Model
		} else if model != x.event.line.Event.Model {
			model = ""
		}
		cost := x.event.usage[schema.CapUSD]
		before = saturate.Add(before, cost)
		after = saturate.Add(after, cost+schema.AmountOf(x.delta, schema.CapUSD))
	}
	if calls == 0 {
		return
	}
	t.audit(schema.ActionLedgerPrefix+schema.KindReprice, tn.ID, model,
		repricingDocument{Calls: calls, Usage: map[string]int64{schema.CapUSD: before}},
		repricingDocument{Calls: calls, Usage: map[string]int64{schema.CapUSD: after}})
}
