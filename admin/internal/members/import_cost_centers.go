package members

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// costCenters has those that a sheet gives to teams without one. A cost center never makes a row wrong.
type costCenters map[string]*teamCenter

type teamCenter struct {
	team    *schema.Entity
	center  string
	isMixed bool // its rows disagree
}

// costCenterIn returns "" for a cell without a value.
func costCenterIn(cell string) string {
	if len(cell) > maxCellBytes || bill.LacksValue(cell) || slices.Contains(placeholders, teamKey(cell)) {
		return ""
	}
	return tidy(cell)
}

// note takes in a row. team may be nil.
func (all costCenters) note(team *schema.Entity, center string) {
	if team == nil || center == "" || team.Metadata[api.CostCenterKey] == center {
		return
	}
	if all[team.ID] == nil {
		all[team.ID] = &teamCenter{team: team, center: center}
	}
	if all[team.ID].center != center {
		all[team.ID].isMixed = true
	}
}

// settleCostCenters drops those that cannot be set, and says why.
func (h *Handlers) settleCostCenters(ctx context.Context, p *importPlan) {
	skip := func(why string, applies func(*teamCenter) bool) {
		var names []string
		for _, x := range p.centers.sorted() {
			if applies(x) {
				names = append(names, nameOf(x.team))
				delete(p.centers, x.team.ID)
			}
		}
		if len(names) > 0 {
			p.sheet.notes = append(p.sheet.notes, fmt.Sprintf("The sheet's cost center is not used for %s, because %s.", change.Some(names), why))
		}
	}
	skip("a different cost center is already set", func(x *teamCenter) bool { return x.team.Metadata[api.CostCenterKey] != "" })
	skip("the rows name different cost centers", func(x *teamCenter) bool { return x.isMixed })
	skip("the cell is too long or not plain text", func(x *teamCenter) bool {
		var faults schema.Faults
		faults.Name("cost center", "cost center", x.center)
		return faults.Err() != nil
	})
	skip("you do not have the permission to set one there", func(x *teamCenter) bool {
		return h.AllowLabels(ctx, api.WithCostCenter(*x.team, x.center), x.team.Parent) != nil
	})
}

func (all costCenters) sorted() (sorted []*teamCenter) {
	for _, id := range sorting.Keys(all) {
		sorted = append(sorted, all[id])
	}
	return sorted
}

func (all costCenters) texts() (texts []string) {
	for _, x := range all.sorted() {
		texts = append(texts, x.center+" for "+nameOf(x.team))
	}
	return texts
}

// writeCostCenters reads each team again, so that it undoes no change that was made since the plan.
func (h *Handlers) writeCostCenters(ctx context.Context, p *importPlan) {
	for some := range slices.Chunk(p.centers.sorted(), maxNewTeams) {
		put := fsm.PutEntities{Account: p.account}
		h.Machine().View(func(v *fsm.View) {
			for _, x := range some {
				if e := v.Entity(p.account, x.team.ID); e != nil && e.Metadata[api.CostCenterKey] == "" {
					put.Items = append(put.Items, api.WithCostCenter(*e, x.center))
				}
			}
		})
		if len(put.Items) == 0 {
			continue
		}
		if err := h.Propose(ctx, put); err != nil {
			p.sheet.notes = append(p.sheet.notes, "The cost centers were not set. "+h.Words(ctx, p.account, textOf(err)))
			for _, x := range some {
				delete(p.centers, x.team.ID)
			}
		}
	}
}
