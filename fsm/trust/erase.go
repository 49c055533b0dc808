package trust

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var _ fsm.Eraser = (*State)(nil)

// PlanErasure implements fsm.Eraser. It only reports, because a trust that lost a claim would accept more tokens.
func (s *State) PlanErasure(_ fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	for _, t := range s.Trusts(x.Account) {
		if slices.ContainsFunc(t.Claims, func(claim Pair) bool { return x.Is(claim.Value) || x.Mentions(claim.Value) }) {
			x.Keep("trust %s requires the name in a claim: change or delete the trust, and erase again", t.ID)
		} else {
			x.KeepIfIn("trust "+t.ID, t)
		}
	}
	return nil
}
