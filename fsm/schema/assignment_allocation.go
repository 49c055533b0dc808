package schema

import (
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// A pool is an assignment of which shares, called allocations, are given to descendant entities. A pool that reserves
// those shares has a "rest": a hidden assignment with a hard limit, which only calls without an allocation match.
// fsm/budget_allocation_guarantee.go maintains the rest, and gives the formulas for the rest's limit and usage.

// RestSuffix is appended to a budget's ID to form the ID of the hidden assignment that limits the part of the budget
// that is not allocated to descendant entities.
const RestSuffix = ":unallocated"

// ConfiguredID returns the ID by which users know the assignment. For the hidden assignment that limits the unallocated
// part of another budget, ConfiguredID returns that budget's ID.
func (a *Assignment) ConfiguredID() string {
	if a.RestOf == 0 {
		return a.ID
	}
	return strings.TrimSuffix(a.ID, RestSuffix)
}

// HasGuaranteeSetting reports whether guaranteed allocations were ever turned on or off for the assignment.
func (a *Assignment) HasGuaranteeSetting() bool { return a.Guarantee || a.NoGuarantee }

// SetGuarantee sets whether the shares that are allocated from the budget are reserved for their entities. The
// guarantee stays off for a budget without a hard limit.
func (a *Assignment) SetGuarantee(on bool) {
	a.Guarantee = on && a.Leased()
	a.NoGuarantee = !a.Guarantee
}

// KeepAllocationSettingsOf copies SharesCredits from old, the stored assignment that a replaces. It also copies old's
// choice of whether allocated shares are reserved (Guarantee), unless a makes that choice itself.
func (a *Assignment) KeepAllocationSettingsOf(old *Assignment) {
	a.SharesCredits = old.SharesCredits
	if old.HasGuaranteeSetting() && !a.HasGuaranteeSetting() {
		a.SetGuarantee(old.Guarantee)
	}
}

// GuaranteeFault explains why the assignment may not guarantee allocations. It returns nil if the guarantee is valid or
// off.
func (a *Assignment) GuaranteeFault() *message.Text {
	switch {
	case !a.Guarantee:
	case !a.Leased():
		return message.New("Only a budget with a hard limit can keep what is set aside from other calls. Give it a hard limit first.")
	case a.Subject != "":
		return message.New("This budget is for a person or a tag, so it cannot be divided into allocations. Turn off guaranteed allocations.")
	}
	return nil
}
