package budgets

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A budget's overspend is read from the latest of its ledger lines.
const (
	overspendPage  = 1_000
	overspendPages = 20
)

func (h *Handlers) getOverspend(ctx context.Context, in *assignmentInput) (*api.Response[client.Overspend], error) {
	x, err := h.Assignment(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	index, rows, _ := h.budgetRows([]schema.Assignment{x})
	if len(rows) == 0 {
		return nil, api.NotFound("There is no budget with the ID %q.", in.ID)
	}
	row := &rows[0]
	sum := overspendSum{Capability: x.Capability, PeriodStart: time.UnixMilli(row.start).UTC(), Causes: []client.OverspendCause{}}
	known, err := knownUsage(ctx, rows)
	if err != nil {
		return nil, err
	}
	if used, isFenced := known[0]; isFenced {
		row.budget.Used = used
	}
	if !row.budget.Unlimited {
		sum.Passed = max(0, row.budget.Used-row.budget.Limit)
	}
	sum.unexplained = sum.Passed
	h.Machine().View(func(v *fsm.View) { sum.nodes = slices.Clone(v.Nodes()) })
	filter, key := ledger.Filter{Entity: x.Entity, From: row.start}, lease.BudgetKey{Assignment: x.Num, Start: row.start}
	for page, after := 0, uint64(0); page < overspendPages && !sum.Complete && ctx.Err() == nil; page++ {
		var lines []schema.Line
		if lines, after, err = h.ListLines(ctx, in.Account, filter, after, overspendPage); err != nil {
			return nil, err
		}
		for i := range lines {
			if lines[i].Index <= index {
				sum.add(&lines[i], key)
			}
		}
		sum.Complete = after == 0
	}
	if sum.unexplained > 0 {
		sum.of(enforcer.OverspentOtherwise).Passed += sum.unexplained
	}
	sorting.StablyBy(sum.Causes, func(x, y client.OverspendCause) int {
		return cmp.Or(cmp.Compare(y.Passed, x.Passed), cmp.Compare(y.Overrun, x.Overrun))
	})
	return &api.Response[client.Overspend]{Index: index, Body: sum.Overspend}, nil
}

type overspendSum struct {
	client.Overspend
	unexplained int64 // of Passed

	// nodes has every node that the cluster has had.
	nodes []*schema.Node
}

// wasSilent reports whether a line's node had lost its leases before the line was written.
func (s *overspendSum) wasSilent(l *schema.Line) bool {
	return slices.ContainsFunc(s.nodes, func(n *schema.Node) bool {
		return n.Num == l.Event.Node && n.WasSilentAbout(&l.Event, l.Settled)
	})
}

// add takes in the lines of a budget, newest first. Those that came last have passed its limit.
func (s *overspendSum) add(l *schema.Line, budget lease.BudgetKey) {
	i := slices.IndexFunc(l.Event.Charges, func(c lease.Charge) bool { return c.Budget == budget })
	isSpend := l.Kind == schema.KindUsage || l.IsBooking()
	if i < 0 || !isSpend || l.Event.Charges[i].Amount < 0 {
		return
	}
	charged, passed := l.Event.Charges[i].Amount, int64(0)
	if l.Overage {
		passed = min(charged, s.unexplained)
	}
	overrun, exceeded := client.OverrunOf(l.Event.Metadata)
	if passed == 0 && !exceeded {
		return
	}
	cause := s.of(enforcer.OverspendCause(&l.Event, passed > 0 && s.wasSilent(l)))
	cause.Calls, cause.Passed, s.unexplained = cause.Calls+l.EventDelta(), cause.Passed+passed, s.unexplained-passed
	switch {
	case !exceeded:
	case s.Capability == schema.CapUSD:
		cause.Overrun += min(charged, overrun.USD)
	case s.Capability == schema.CapTokens:
		cause.Overrun += min(charged, overrun.Tokens)
	}
}

func (s *overspendSum) of(cause string) *client.OverspendCause {
	i := slices.IndexFunc(s.Causes, func(c client.OverspendCause) bool { return c.Cause == cause })
	if i < 0 {
		i, s.Causes = len(s.Causes), append(s.Causes, client.OverspendCause{Cause: cause})
	}
	return &s.Causes[i]
}
