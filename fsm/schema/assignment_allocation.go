package schema

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Meter is what an assignment measures, without the entity.
type Meter struct {
	capability string
	scope      string // ids, each ended by a NUL
	cadence    Cadence
	policy     string
	models     string
}

func (a *Assignment) Meter() Meter {
	return NewMeter(a.Capability, a.Scope, a.Cadence, a.Policy, a.Models)
}

func NewMeter(capability string, scope []string, c Cadence, policy string, models Models) Meter {
	m := Meter{capability: capability, cadence: c, policy: policy, models: models.Key()}
	if len(scope) > 0 {
		m.scope = strings.Join(scope, "\x00") + "\x00"
	}
	return m
}

// MeasuresSame reports whether a and b have the same meter.
func (a *Assignment) MeasuresSame(b *Assignment) bool {
	return a.Capability == b.Capability && a.Cadence == b.Cadence && slices.Equal(a.Scope, b.Scope) && a.Policy == b.Policy &&
		slices.Equal(a.Models, b.Models)
}

// HasGuaranteeSetting reports whether the guarantee was ever turned on or off.
func (a *Assignment) HasGuaranteeSetting() bool { return a.Guarantee || a.NoGuarantee }

// SetGuarantee turns the guarantee on or off. A budget without a hard limit has none.
func (a *Assignment) SetGuarantee(on bool) {
	a.Guarantee = on && a.Leased()
	a.NoGuarantee = !a.Guarantee
}

// KeepDivisionOf gives a budget what the stored one knows of its allocations, as far as its write does not say.
func (a *Assignment) KeepDivisionOf(old *Assignment) {
	a.SharesCredits = old.SharesCredits
	if old.HasGuaranteeSetting() && !a.HasGuaranteeSetting() {
		a.SetGuarantee(old.Guarantee)
	}
}

// GuaranteeFault says why an assignment cannot guarantee allocations, or returns nil.
func (a *Assignment) GuaranteeFault() *message.Text {
	switch {
	case !a.Guarantee:
	case !a.Leased():
		return message.New("Only a budget with a hard limit can guarantee allocations. Give it a hard limit first.")
	case a.Subject != "":
		return message.New("This budget is for a person or a tag, so it cannot be divided into allocations. Turn off guaranteed allocations.")
	}
	return nil
}

// A pool that guarantees its allocations has a rest: a hard assignment that the state machine keeps beside
// it, and that only calls without one of the pool's allocations match. Nodes lease it like any other. In
// each period
//
//	rest.Limit = pool.Limit − Σ allocation.Limit                 with raises and what was carried over
//	rest.Used  = pool.Used − Σ min(allocation.Used, its Limit)   what no allocation covers; at least 0
//
// so the rest has room for what the pool has left, less what the allocations have left. With a pool of 100
// that has used 30, and an allocation of 60 that has used 10, the rest has used 20 of 40.
//
// An entry that changes one of these limits, or which allocations there are, counts the rest anew at its
// end. A charge updates it by its difference. All calls still match the pool, so its limit holds whatever
// the rest says.
//
// A rest is in no entity's list of assignments and in no index by id, so lists do not show it. Its raises
// mirror those of the pool and the allocations, so that nodes can derive its future periods.

// RestSuffix follows the pool's id in the id of its rest.
const RestSuffix = ":unallocated"

// ConfiguredID returns the id under which users know the assignment: for a rest, its pool's.
func (a *Assignment) ConfiguredID() string {
	if a.RestOf == 0 {
		return a.ID
	}
	return strings.TrimSuffix(a.ID, RestSuffix)
}
