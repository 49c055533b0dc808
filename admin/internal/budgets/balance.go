package budgets

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	reservedChunk = 500                    // budgets in one question to the nodes
	reservedWait  = time.Second            // that the nodes have to answer it
	reservedRetry = 100 * time.Millisecond // before the read starts again
)

func (h *Handlers) balanceRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/balances", ID: "list-balances", Tag: "budgets",
		Summary: "List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "query.entity", Parts: true}, h.listBalances)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/assignments/{id}/overspend", ID: "get-overspend", Tag: "budgets",
		Summary: "Show by how much calls exceeded their reservations and the budget's limit in this period, by cause",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "path.id"}, h.getOverspend)
}

type listBalancesInput struct {
	Account    string `path:"account"`
	Entity     string `query:"entity" doc:"only for this entity"`
	Capability string `query:"capability" doc:"only for this capability"`
	Subject    string `query:"subject" address:"subject" doc:"only for this value of a subject, such as end_user:u-17"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string `query:"after" doc:"the next cursor of the previous page"`
}

func (in *listBalancesInput) filter() fsm.AssignmentFilter {
	return fsm.AssignmentFilter{Entity: in.Entity, Capability: in.Capability, Subject: schema.NormalSubject(in.Subject)}
}

// budgetRow is an assignment with its present budget, both from one view.
type budgetRow struct {
	assignment schema.Assignment
	budget     lease.Budget
	start, end int64
}

func (h *Handlers) listBalances(ctx context.Context, in *listBalancesInput) (*api.Response[client.List[client.Balance]], error) {
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
		return nil, err
	}
	items, next, err := h.assignmentsSeen(ctx, in.Account, in.filter(), in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	index, balances, err := h.BalancesOf(ctx, items)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.Balance]]{Index: index, Body: client.List[client.Balance]{Items: balances, Next: api.OrNull(next)}}, nil
}

// BalancesOf returns the present balances of the assignments that exist, and the index at which they were read.
func (h *Handlers) BalancesOf(ctx context.Context, items []schema.Assignment) (index uint64, balances []client.Balance, err error) {
	err = retryReserved(ctx, func() (err error) {
		var rows []budgetRow
		var known api.Nodes
		index, rows, known = h.budgetRows(items)
		balances, err = h.balances(ctx, rows, known)
		return err
	})
	return index, balances, err
}

// budgetRows reads the present budgets of assignments in one view. It leaves out assignments that
// were deleted since the list was read.
func (h *Handlers) budgetRows(items []schema.Assignment) (index uint64, rows []budgetRow, known api.Nodes) {
	at := api.Now()
	h.Machine().View(func(v *fsm.View) {
		index, known = v.Index(), api.NodesOf(v)
		for i := range items {
			if x := v.AssignmentByNum(items[i].Num); x != nil {
				start, end := h.Machine().ZoneRules().Period(x.Cadence, at)
				rows = append(rows, budgetRow{*x, cloneBudget(v.Budget(x, start)), start, end})
			}
		}
	})
	return index, rows, known
}

// retryReserved repeats a read until every live node has said what it has set aside. A node that
// has just died counts as live until the leader notices, which takes a second. After that its part
// is in doubt.
func retryReserved(ctx context.Context, read func() error) error {
	ctx, cancel := context.WithTimeout(ctx, api.BarrierWait)
	defer cancel()
	for {
		err := read()
		if !errors.Is(err, api.ErrNotAllSaid) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(reservedRetry):
		}
	}
}

// cloneBudget copies the part of a budget that views share.
func cloneBudget(b lease.Budget) lease.Budget {
	b.Leases = slices.Clone(b.Leases)
	return b
}

// balances completes rows with what the live nodes have set aside just now. For a stale read, the
// nodes that answer are enough.
func (h *Handlers) balances(ctx context.Context, rows []budgetRow, known api.Nodes) ([]client.Balance, error) {
	out := make([]client.Balance, 0, len(rows))
	for chunk := range slices.Chunk(rows, reservedChunk) {
		reserved, err := h.reservedOf(ctx, chunk)
		if err != nil && !api.Caller(ctx).AcceptsStale() {
			return nil, fmt.Errorf("%w: %w", api.ErrNotAllSaid, err)
		}
		for i := range chunk {
			out = append(out, balanceOf(&chunk[i], reserved[i], known, h.Machine().ZoneRules()))
		}
	}
	for i := range out {
		if out[i].Refusing {
			h.Machine().View(func(v *fsm.View) { out[i].Refusing = !v.IsObserved(&rows[i].assignment) })
		}
	}
	usage, err := knownUsage(ctx, rows)
	for i, used := range usage {
		out[i].Used = used
	}
	return out, err
}

// reservedOf asks the live nodes what they have set aside. If it returns an error, the amounts are
// those of the nodes that have answered.
func (h *Handlers) reservedOf(ctx context.Context, rows []budgetRow) ([]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, reservedWait)
	defer cancel()
	keys := make([]lease.BudgetKey, len(rows))
	for i := range rows {
		keys[i] = rows[i].budget.Key
	}
	return h.reserved(ctx, keys)
}

// balanceOf converts a budget for the wire.
//
//	available = max(0, limit − used − reserved − in_doubt)
//
// Leases of live nodes do not reduce available, because a node gives up what another one needs.
// Those of nodes in doubt do, because no call can spend them until they are freed.
func balanceOf(r *budgetRow, reserved int64, known api.Nodes, zones period.Rules) client.Balance {
	x := &r.assignment
	at := api.Now()
	r.budget = r.budget.WithCreditsAt(zones, at)
	credits := enforcer.CreditBalanceOf(r.budget, zones, at)
	b := client.Balance{
		Assignment: x.ID, Entity: x.Entity, Capability: x.Capability, Scope: api.OrNone(x.Scope),
		Cadence: wire.Cadence(x.Cadence), Enforcement: string(x.Enforcement), Policy: x.Policy, Models: x.Models, Subject: x.Subject, Default: x.Default,
		Limit: wireLimit(r.budget.Limit, r.budget.Unlimited), Raised: r.budget.Raised, Carried: r.budget.Carried, Used: r.budget.Used, Reserved: reserved,
		Leased: map[string]int64{}, PeriodStart: api.Moment(r.start), GuaranteeAllocations: x.Guarantee,
		Allocated:     x.Mode == schema.Allocated,
		CreditBalance: wire.CreditBalance(credits), LowBalance: x.LowBalance, CreditKept: r.budget.CreditsKept(),
		Forfeited: r.budget.Forfeited, Counting: x.Count.IsUnfinished(),
		OperatorManaged: x.OfOperator,
		OverdraftParts:  wire.OverdraftParts(credits),
		Refusing:        x.Leased() && isRefusing(&r.budget),
	}
	b.OverdraftLimit = overdraftLimit(&r.budget)
	if x.CountsFrom > r.start {
		b.CountsFrom = new(api.Moment(x.CountsFrom))
	}
	if r.end != schema.Forever {
		t := api.Moment(r.end)
		b.ResetsAt = &t
	}
	for _, l := range r.budget.Leases {
		b.Leased[known.Name(l.Node)] += l.Amount // a node that was removed and came back has two numbers
		if known.InDoubt(l.Node) {
			b.InDoubt += l.Amount // cannot overflow: Σ leases ≤ limit ≤ 10^18
		}
	}
	if b.Limit != nil {
		left := Remaining(*b.Limit, b.Used, reserved, b.InDoubt)
		b.Available = &left
	}
	return b
}

// Remaining subtracts without wrapping. It can stop as soon as the result is below zero, because
// amounts are not negative.
func Remaining(limit int64, taken ...int64) int64 {
	for _, t := range taken {
		if t >= limit {
			return 0
		}
		limit -= max(0, t)
	}
	return limit
}
