package ctl

import (
	"context"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/client"
)

// grantRecord is a credit grant with the budget that has it.
type grantRecord struct {
	Assignment string `json:"assignment"`
	Entity     string `json:"entity"`
	Subject    string `json:"subject,omitempty"`
	Capability string `json:"capability"`
	client.CreditGrant
}

// debitRecord is a debit with the budget that has it.
type debitRecord struct {
	Assignment string `json:"assignment"`
	client.CreditDebit
}

// creditGrants records the grants and debits of all budgets. They were paid for, so what remains of them must not get lost unseen.
func (b *specBuilder) creditGrants(ctx context.Context) {
	var prepaid, holders []string
	grants := recorded(b, "credit-grants", func(yield func(grantRecord, error) bool) {
		for x, err := range b.s.Balances(ctx, b.Account, client.AssignmentFilter{}) {
			if err != nil {
				yield(grantRecord{}, err)
				return
			}
			if x.CreditRemaining == nil {
				continue
			}
			for g, err := range b.s.CreditGrants(ctx, b.Account, x.Assignment) {
				if !yield(grantRecord{x.Assignment, x.Entity, x.Subject, x.Capability, g}, err) {
					return
				}
			}
			prepaid = append(prepaid, x.Assignment)
			if x.Subject == "" {
				holders = append(holders, x.Entity)
			}
		}
	})
	recorded(b, "credit-debits", func(yield func(debitRecord, error) bool) {
		for _, budget := range prepaid {
			for d, err := range b.s.CreditDebits(ctx, b.Account, budget) {
				if errors.Is(err, client.ErrNotFound) { // the budget has been deleted meanwhile
					break
				}
				if !yield(debitRecord{budget, d}, err) {
					return
				}
			}
		}
	})
	if live := slices.DeleteFunc(grants, func(g grantRecord) bool { return g.Remaining == 0 && g.RenewsAt == nil }); len(live) > 0 {
		b.notApplied("credit grants that can be spent or will renew (%d): records/credit-grants.ndjson has what remains of each", len(live))
	}
	slices.Sort(holders)
	b.plans(ctx, slices.Compact(holders))
}

type periodRecord struct {
	Entity string `json:"entity"`
	client.PlanPeriod
}

type totalRecord struct {
	Entity string `json:"entity"`
	client.PeriodTotal
}

// plans records the plans of some entities, with their closed periods.
func (b *specBuilder) plans(ctx context.Context, entities []string) {
	plans := recorded(b, "plans", func(yield func(client.EntityPlan, error) bool) {
		for _, id := range entities {
			p, err := b.s.EntityPlan(ctx, b.Account, id)
			hasNone := p.Status == "none" || errors.Is(err, client.ErrNotFound)
			if !hasNone && !yield(p, err) {
				return
			}
		}
	})
	recorded(b, "plan-periods", func(yield func(periodRecord, error) bool) {
		for _, p := range plans {
			for closed, err := range b.s.PlanPeriods(ctx, b.Account, p.Entity) {
				if !yield(periodRecord{p.Entity, closed}, err) {
					return
				}
			}
		}
	})
	recorded(b, "period-totals", func(yield func(totalRecord, error) bool) {
		for _, p := range plans {
			for total, err := range b.s.PeriodTotals(ctx, b.Account, p.Entity) {
				if errors.Is(err, client.ErrNotFound) || !yield(totalRecord{p.Entity, total}, err) {
					return
				}
			}
		}
	})
	if len(plans) > 0 {
		b.notApplied("customers' plans (%d): records/plans.ndjson has each one's terms, period and balance", len(plans))
	}
}
