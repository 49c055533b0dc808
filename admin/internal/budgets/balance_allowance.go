package budgets

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Allowances reads lists of budgets at one index, with what is reserved of them. Of the shared budgets in
// a list it keeps those that would refuse a call before the others do.
func (h *Handlers) Allowances(ctx context.Context, pick func(*fsm.View) [][]api.HeldBudget) (index uint64, out [][]client.Allowance, err error) {
	var lists [][]api.HeldBudget
	var balances []client.Balance
	err = retryReserved(ctx, func() (err error) {
		var rows []budgetRow
		var known api.Nodes
		at := api.Now()
		h.Machine().View(func(v *fsm.View) {
			index, known, lists = v.Index(), api.NodesOf(v), pick(v)
			for _, held := range slices.Concat(lists...) {
				start, end := h.Machine().ZoneRules().Period(held.Cadence, at)
				x := cmp.Or(held.Rest(), held.Assignment)
				rows = append(rows, budgetRow{*x, cloneBudget(v.UpcomingBudget(x, start)), start, end})
			}
		})
		balances, err = h.balances(ctx, rows, known)
		return err
	})
	if err != nil {
		return 0, nil, err
	}
	for _, list := range lists {
		var own, shared []client.Allowance
		for i, held := range list {
			if x := wireAllowance(held, &balances[i]); held.Whose() != client.OfShared {
				if x.CreditRemaining != nil {
					if x.CreditGrants, err = h.ownGrants(held.Assignment); err != nil {
						return 0, nil, err
					}
				}
				own = append(own, x)
			} else if !x.Soft && x.Remaining != nil {
				shared = append(shared, x)
			}
		}
		shared = slices.DeleteFunc(shared, func(s client.Allowance) bool {
			return slices.ContainsFunc(own, func(o client.Allowance) bool { return endsFirst(&o, &s) })
		})
		out, balances = append(out, api.OrNone(append(own, shared...))), balances[len(list):]
	}
	return index, out, nil
}

// endsFirst reports whether a refuses every call that b would.
func endsFirst(a, b *client.Allowance) bool {
	return !a.Soft && a.Remaining != nil && a.Capability == b.Capability && *a.Remaining <= *b.Remaining &&
		(len(a.Models) == 0 || slices.Equal(a.Models, b.Models))
}

func wireAllowance(h api.HeldBudget, b *client.Balance) client.Allowance {
	x := client.Allowance{
		Name: h.HolderName(), Of: h.Whose(), Capability: h.Capability, Decimals: h.Decimals(), Models: h.Models, Remaining: b.Available, ResetsAt: b.ResetsAt,
		Soft: h.Enforcement == schema.Soft, Assignment: h.Reference(), CreditBalance: b.CreditBalance,
		OverdraftParts: b.OverdraftParts,
	}
	if h.Whose() != client.OfShared {
		x.Limit, x.Used, x.Reserved, x.Every = b.Limit, &b.Used, &b.Reserved, b.Cadence.Period()
		for _, raise := range h.Raises {
			if raise.Until > api.Now() {
				x.Raises = append(x.Raises, client.Granted{Amount: raise.Amount, Until: api.Moment(raise.Until)})
			}
		}
	}
	return x
}
