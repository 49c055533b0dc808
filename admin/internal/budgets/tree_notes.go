package budgets

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Two true figures of a row can mislead. An entity that has moved keeps its usage, so it may have more than its parent. And
// a budget that was made in the middle of its period may lack the usage before that. A row says so in fields of its own.

// lastMoves has the time of each entity's latest move.
type lastMoves map[string]int64

// lastMovesSince returns those from a time on. While the audit trail's archive is down, rows do without.
func (h *Handlers) lastMovesSince(ctx context.Context, account string, since int64) (lastMoves, error) {
	moves, err := h.Moves().Since(ctx, account, since)
	if _, isUnavailable := errors.AsType[*segment.UnavailableError](err); isUnavailable {
		return nil, nil
	}
	last := lastMoves{}
	for _, move := range moves {
		last[move.Entity] = move.At
	}
	return last, err
}

// since returns when an entity has last moved, or nil if it has not since a time.
func (m lastMoves) since(entity string, start time.Time) *time.Time {
	if at, hasMoved := m[entity]; hasMoved && at >= start.UnixMilli() {
		return new(api.Moment(at))
	}
	return nil
}

// noteRows adds the notes of some rows of the tree.
func (h *Handlers) noteRows(ctx context.Context, account string, rows []treeRow) error {
	balances, earliest := make([]*client.Balance, len(rows)), int64(math.MaxInt64)
	for i := range rows {
		balances[i], earliest = &rows[i].Balance, min(earliest, rows[i].PeriodStart.UnixMilli())
	}
	moves, err := h.lastMovesSince(ctx, account, earliest)
	if err != nil {
		return err
	}
	for i := range rows {
		if r := &rows[i]; r.Subject == "" {
			r.MovedAt = moves.since(r.ID, r.PeriodStart)
		}
	}
	return h.noteLateStarts(ctx, account, balances)
}

// noteKin adds the notes of some entities, whose period is the month unless they have another.
func (h *Handlers) noteKin(ctx context.Context, account string, month int64, items []client.Kin) error {
	startOf := func(k *client.Kin) time.Time {
		if k.Period != nil {
			return k.Period.Start
		}
		return api.Moment(month)
	}
	var balances []*client.Balance
	earliest := month
	for i := range items {
		earliest = min(earliest, startOf(&items[i]).UnixMilli())
		for j := range items[i].Budgets {
			balances = append(balances, &items[i].Budgets[j])
		}
	}
	moves, err := h.lastMovesSince(ctx, account, earliest)
	if err != nil {
		return err
	}
	for i := range items {
		items[i].MovedAt = moves.since(items[i].ID, startOf(&items[i]))
	}
	return h.noteLateStarts(ctx, account, balances)
}

// noteLateStarts says of each budget that lacks some of its period's usage since when it counts.
func (h *Handlers) noteLateStarts(ctx context.Context, account string, balances []*client.Balance) error {
	now := api.Now()
	// One reading of the ledger has each entity once, so an entity's further budgets wait for the next.
	for len(balances) > 0 {
		var late, waiting []*client.Balance
		var ranges []report.EntityRange
		isAsked := map[string]bool{}
		for _, b := range balances {
			if isAsked[b.Entity] {
				waiting = append(waiting, b)
			} else if h.mayStartLate(account, b) {
				end := now + api.DayMS // no event is later
				if b.ResetsAt != nil {
					end = b.ResetsAt.UnixMilli()
				}
				late, isAsked[b.Entity] = append(late, b), true
				ranges = append(ranges, report.EntityRange{Entity: b.Entity, Within: b.Entity, From: max(0, b.PeriodStart.UnixMilli()), To: end})
			}
		}
		if len(late) == 0 {
			return nil
		}
		sums, err := report.RangeSums(ctx, h.Machine(), account, ranges)
		if err != nil {
			return err
		}
		for i, b := range late {
			h.noteLateStart(account, b, &sums[i], now)
		}
		balances = waiting
	}
	return nil
}

// mayStartLate reports whether a budget counts all of its entity's calls, but perhaps not those from its period's start.
func (h *Handlers) mayStartLate(account string, b *client.Balance) bool {
	isOfSomeCalls := len(b.Models) > 0 || len(b.Scope) > 0 || b.Subject != ""
	hasNoBudget := b.Limit == nil && b.Assignment == ""
	isFromLedger := hasNoBudget || b.CreditRemaining != nil
	if isOfSomeCalls || isFromLedger {
		return false
	}
	stored, err := h.Machine().Assignment(account, b.Assignment)
	if isStillToBeMade := err != nil; isStillToBeMade {
		return true
	}
	return !stored.Backfill && stored.CreatedAt > b.PeriodStart.UnixMilli()
}

func (h *Handlers) noteLateStart(account string, b *client.Balance, period *ledger.Sum, now int64) {
	whole, counted, from := report.AmountOf(period, b.Capability), int64(0), now
	if b.Capability == schema.CapUSD {
		whole -= report.AmountOf(period, schema.CapExemptUSD)
	}
	// The budget is read again, or a call since its balance was read would look like one that it has missed.
	if stored, err := h.Machine().Assignment(account, b.Assignment); err == nil {
		from = stored.CreatedAt
		h.Machine().View(func(v *fsm.View) {
			if a := v.AssignmentByNum(stored.Num); a != nil {
				counted = v.Budget(a, b.PeriodStart.UnixMilli()).Used
			}
		})
	}
	if whole > counted {
		b.CountsFrom = new(api.Moment(from))
	}
}
