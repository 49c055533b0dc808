package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// An exemption is an exception without a limit. A limit of $5 a month replaces a default of $0.10 a day as two budgets:
// the monthly limit, and an exemption from the daily one.
//
// The hazard: deleting the monthly limit alone would leave the spender with no limit at all. So exemptions end with the
// last limit that stood in for them.

// endExemptions returns a spender to the defaults that a deleted limit stood in for. Nothing changes while the spender
// has another limit of its own on the same calls.
func (t *txn) endExemptions(tn *accountState, deleted *schema.Assignment) {
	isOfProvider := deleted.Spender().SubjectName() == schema.SubjectProvider
	if deleted.Unlimited || isOfProvider || t.old(replay.ExemptionsOutliveLimits) {
		return
	}
	var exemptions []string
	for _, sp := range tn.spendersInLine(deleted.Spender()) {
		for r := range tn.records(sp) {
			own := t.s.assignment(r)
			if !isSetByHand(own) || !countSameCalls(own, deleted) {
				continue
			}
			if !own.Unlimited {
				return
			}
			if _, isException := t.s.dueLike(tn, own); isException {
				exemptions = append(exemptions, own.ID)
			}
		}
	}
	for _, id := range exemptions {
		// An exemption that the actor may not delete stays, such as a vendor's in an embedded view.
		_ = t.applyDeleteAssignment(DeleteAssignment{Account: tn.ID, ID: id})
	}
}

// spendersInLine returns a spender. For a member, it adds the same member at each entity above or below that has a
// default for members, because each of those defaults takes its own exemption.
func (tn *accountState) spendersInLine(sp schema.Spender) []schema.Spender {
	all := []schema.Spender{sp}
	if _, isMember := sp.MemberEmail(); !isMember {
		return all
	}
	for _, d := range sortedDefaults(tn.defaults.ofMembers) {
		other := schema.Spender{Entity: d.Under, Subject: sp.Subject}
		isInLine := tn.within(d.Under, sp.Entity) || tn.within(sp.Entity, d.Under)
		if isInLine && !slices.Contains(all, other) {
			all = append(all, other)
		}
	}
	return all
}

// isSetByHand reports whether a budget comes from no default, policy or pool.
func isSetByHand(a *schema.Assignment) bool {
	return a.Default == "" && a.Policy == "" && a.RestOf == 0
}

// countSameCalls reports whether two budgets count one metric of the same calls, in whichever periods.
func countSameCalls(a, b *schema.Assignment) bool {
	return a.Capability == b.Capability && slices.Equal(a.Scope, b.Scope) && slices.Equal(a.Models, b.Models)
}
