package preview

import (
	"reflect"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

const overageLimit = "overage_limit"

// endsOverage reports whether an edit moves a customer to a plan on which overage would be free, and names no limit for it.
// An edit from an earlier form names what it changes.
func (t *target) endsOverage(a *api.API, customer string, item, earlier object) (ends bool) {
	names := func(field string) bool {
		if len(t.Only) > 0 {
			return slices.Contains(t.Only, field)
		}
		return !reflect.DeepEqual(item[field], earlier[field])
	}
	if t.kind != kindPlan || !names("plan") || names(overageLimit) {
		return false
	}
	a.Machine().View(func(v *fsm.View) { ends = access.LosesOveragePrice(v, t.account, customer, change.Text(item["plan"])) })
	return ends
}
