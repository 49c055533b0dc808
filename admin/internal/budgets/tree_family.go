package budgets

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) familyRoutes() {
	const path = "/v1/accounts/{account}/entities/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/children", ID: "list-children", Tag: "entities",
		Summary: "List an entity's children by id, with or without budgets; archived entities are included", Reach: api.OfAccount, Needs: "entity:read", At: "path.id"}, h.listChildren)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/chain", ID: "get-chain", Tag: "entities",
		Summary: "Get an entity and its ancestors, root first, with every budget that its calls are charged to", Reach: api.OfAccount, Needs: "entity:read", At: "path.id"}, h.getChain)
}

type listChildrenInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Period  string `query:"period" enum:"current" doc:"add the billing period of each entity that has one, and its usage in that"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listChildren(ctx context.Context, in *listChildrenInput) (*api.Response[client.List[client.Kin]], error) {
	return h.family(ctx, in.Account, in.ID, in.Period, func() ([]fsm.Kin, string) {
		return h.Machine().Children(in.Account, in.ID, in.After, in.Limit, api.Now())
	})
}

type getChainInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Period  string `query:"period" enum:"current" doc:"add the billing period of each entity that has one, and its usage in that"`
}

func (h *Handlers) getChain(ctx context.Context, in *getChainInput) (*api.Response[client.List[client.Kin]], error) {
	out, err := h.family(ctx, in.Account, in.ID, in.Period, func() (items []fsm.Kin, next string) {
		h.Machine().View(func(v *fsm.View) { items = v.Chain(in.Account, in.ID, api.Now()) })
		return items, ""
	})
	if err == nil {
		h.addUnallocated(ctx, in.Account, out.Body.Items)
	}
	if who := api.Caller(ctx); err == nil && who.IsView() && who.In(in.Account).Within == in.ID && len(out.Body.Items) > 0 {
		h.addAssigned(in.Account, out.Body.Items[len(out.Body.Items)-1].Budgets)
	}
	return out, err
}

// family answers with what read returns about an entity that must be there.
func (h *Handlers) family(ctx context.Context, account, id, billing string, read func() ([]fsm.Kin, string)) (*api.Response[client.List[client.Kin]], error) {
	out, zone := &api.Response[client.List[client.Kin]]{}, period.Zone{}
	err := retryReserved(ctx, func() error {
		var known api.Nodes
		var err error
		out.Index, err = h.View(func(v *fsm.View) error {
			known = api.NodesOf(v)
			if err := api.MustHaveAccount(v, account); err != nil {
				return err
			}
			if v.Entity(account, id) == nil {
				return api.NoEntity(account, id)
			}
			zone = v.Zone(account)
			return nil
		})
		if err != nil {
			return err
		}
		items, next := read()
		out.Body.Next = api.OrNull(next)
		if out.Body.Items, err = h.wireKin(ctx, items, known); err != nil {
			return err
		}
		return h.addSpending(ctx, account, out.Body.Items)
	})
	if err != nil {
		return nil, err
	}
	month, nextMonth := zone.Period(schema.EveryMonth, api.Now())
	err = h.addThisMonth(ctx, account, month, nextMonth, out.Body.Items)
	if err == nil && billing != "" {
		err = h.addThisPeriod(ctx, account, out.Body.Items)
	}
	if err == nil {
		err = h.noteKin(ctx, account, month, out.Body.Items)
	}
	h.Machine().View(func(v *fsm.View) {
		may := api.Sees(ctx, v, account, "assignment:read")
		for i := range out.Body.Items {
			if x := &out.Body.Items[i]; may != nil && !may(x.ID) { // of those above his part, the caller sees their names
				x.Budgets, x.ThisMonth, x.EventsThisMonth, x.Children = []client.Balance{}, map[string]int64{}, 0, 0
				x.Spending, x.Stopped, x.MovedAt = nil, false, nil
			}
			out.Body.Items[i].Stop = stopSeen(ctx, h.API, v, account, out.Body.Items[i].ID)
		}
	})
	return out, err
}

// addSpending adds what each entity can spend, as its rows in the tree say it.
func (h *Handlers) addSpending(ctx context.Context, account string, items []client.Kin) error {
	spenders := make([]schema.Spender, len(items))
	for i := range items {
		spenders[i].Entity = items[i].ID
	}
	limits, err := h.readLimits(ctx, account, spenders)
	if err != nil {
		return err
	}
	for i := range items {
		items[i].Spending = limits.all(i)
		addBeyondBalance(&items[i])
		items[i].Stopped = limits.spenders[i].isStopped
	}
	return nil
}

// addThisMonth adds what each entity has used in the present month, which is [start, end).
func (h *Handlers) addThisMonth(ctx context.Context, account string, start, end int64, items []client.Kin) error {
	ranges := make([]report.EntityRange, len(items))
	for i := range items {
		ranges[i] = report.EntityRange{Entity: items[i].ID, Within: items[i].ID, From: start, To: end}
	}
	sums, err := report.RangeSums(ctx, h.Machine(), account, ranges)
	for i := range sums {
		items[i].ThisMonth, items[i].EventsThisMonth = amountsOf(&sums[i]), sums[i].Events()
	}
	return err
}

func amountsOf(sum *ledger.Sum) map[string]int64 {
	amounts := map[string]int64{}
	for _, a := range sum.Amounts() {
		amounts[a.Capability] = report.AmountOf(sum, a.Capability)
	}
	return amounts
}

// addThisPeriod adds the billing periods, and what was used in them, as far as the caller may read budgets.
func (h *Handlers) addThisPeriod(ctx context.Context, account string, items []client.Kin) error {
	var billed []*client.Kin
	var ranges []report.EntityRange
	h.Machine().View(func(v *fsm.View) {
		may, now := api.Sees(ctx, v, account, "assignment:read"), api.Now()
		for i := range items {
			isSeen := may == nil || may(items[i].ID)
			if _, found := v.BillingPeriod(account, items[i].ID, now); found && isSeen {
				billed, ranges = append(billed, &items[i]), append(ranges, api.PeriodRange(v, account, items[i].ID, "current", now))
			}
		}
	})
	if len(ranges) == 0 {
		return nil
	}
	sums, err := report.RangeSums(ctx, h.Machine(), account, ranges)
	if err != nil {
		return err
	}
	h.Machine().View(func(v *fsm.View) {
		for i, x := range billed {
			x.Period, x.Usage, x.Events = api.WirePeriod(v, account, ranges[i]), amountsOf(&sums[i]), sums[i].Events()
		}
	})
	return nil
}

// wireKin converts entities for the wire. It asks for the balances of all their budgets at once.
func (h *Handlers) wireKin(ctx context.Context, items []fsm.Kin, known api.Nodes) ([]client.Kin, error) {
	var budgets []budgetRow
	for i := range items {
		for _, r := range items[i].Rows {
			budgets = append(budgets, budgetRow{r.Assignment, r.Budget, r.Start, r.End})
		}
	}
	balances, err := h.balances(ctx, budgets, known)
	if err != nil {
		return nil, err
	}
	out := make([]client.Kin, len(items))
	for i := range items {
		e, n := &items[i].Entity, len(items[i].Rows)
		out[i] = client.Kin{
			ID: e.ID, Type: e.Type, Parent: api.OrNull(e.Parent), Name: e.Name, Archived: e.Archived, Depth: items[i].Depth,
			Children: items[i].Children, CreatedAt: api.MomentOrNull(e.CreatedAt), Budgets: balances[:n:n],
		}
		out[i].Observe, out[i].ObserveSince = api.SwitchOf(e)
		balances = balances[n:]
	}
	return out, nil
}
