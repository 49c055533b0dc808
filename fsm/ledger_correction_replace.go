package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// An event on expiry stands in for usage that nobody has reported. If the report comes after all, one entry voids that
// line and records the report, so no budget ever has both or neither. An adjustment would not do: it keeps the line's
// model, period and budgets.

// Names in an event's metadata that say what is to happen if its id is taken.
const (
	MetadataSupersedes = "bursar.supersedes" // with the value held: it replaces an event on expiry
	MetadataResent     = "bursar.resent"     // with the value ledger: it was rebuilt from its line, so it is a duplicate whatever its body
)

// ReplacedPrefix begins the id of the correction that voids a replaced event.
const ReplacedPrefix = "reported-"

// LateID returns the id of the event that replaces the one with an id.
func LateID(id string) string {
	const suffix = "-late"
	if len(id)+len(suffix) > schema.MaxIDBytes {
		digest := sha256.Sum256([]byte(id))
		id = hex.EncodeToString(digest[:16])
	}
	return id + suffix
}

// Replace returns the command by which a resolved event replaces the event on expiry with the id taken. It counts once.
func Replace(taken string, e schema.Event) Correct {
	e.ID = LateID(taken)
	e.Charges = slices.Clone(e.Charges)
	for i := range e.Charges {
		e.Charges[i].Drawn, e.Charges[i].On = 0, 0 // no node has it pending
		e.Charges[i].Admitted = 0                  // the grants that have paid for the line that it replaces pay
	}
	return Correct{Account: e.Account, Replacement: &e, Items: []Correction{{
		ID: ReplacedPrefix + hex.EncodeToString(e.Hash[:16]), Event: taken, Kind: schema.KindVoid,
		Reason: "the call was reported after its reservation had expired",
	}}}
}

// replace voids the one event of todo, and settles e.
func (t *txn) replace(tn *accountState, todo []correction, e *schema.Event) *schema.Error {
	switch x := &todo[0]; {
	case len(todo) > 1 || x.c.Kind != schema.KindVoid || e.Account != tn.ID:
		return schema.Invalid("replacement", "The call was not replaced. To replace a call, send exactly one correction, of the kind \"void\". The old and new calls must be in the same account.")
	case x.event.times > 0: // an operator's word stands
		return schema.Conflict("The call %q has been corrected in the ledger, so this late usage report was not applied. The correction stays in effect.", x.c.Event)
	case !e.Replaces(&x.event.line.Event):
		return schema.Conflict("Your usage report was not applied, because the call %q is already recorded. A late report can only replace the charge for one of your own expired reservations. To change this call's usage, correct the call in the ledger.", x.c.Event)
	case t.screenEvent(e) != 0:
		return schema.Conflict("Your usage report for the call %q was not applied, because the report is a duplicate or arrived too late. The call was already charged when its reservation expired. To change the charge, correct the call in the ledger.", e.ID)
	}
	t.correct(tn, &todo[0])
	t.settleEvent(e, settlement{replaces: todo[0].event.line.Seq})
	return nil
}
