package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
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
	var prepaid []client.Balance
	var holders []string
	for x, err := range b.s.Balances(ctx, b.Account, client.AssignmentFilter{}) {
		b.fail(err)
		if x.CreditRemaining == nil {
			continue
		}
		prepaid = append(prepaid, x)
		if x.Subject == "" {
			holders = append(holders, x.Entity)
		}
	}
	grants := recordEach(ctx, b, "credit-grants", prepaid, func(ctx context.Context, x client.Balance) ([]grantRecord, error) {
		all, err := client.Collect(b.s.CreditGrants(ctx, b.Account, x.Assignment))
		record := func(g client.CreditGrant) grantRecord {
			return grantRecord{x.Assignment, x.Entity, x.Subject, x.Capability, g}
		}
		return cli.Mapped(all, record), err
	})
	recordEach(ctx, b, "credit-debits", b.withDebits(ctx, prepaid), func(ctx context.Context, x client.Balance) ([]debitRecord, error) {
		all, err := client.Collect(b.s.CreditDebits(ctx, b.Account, x.Assignment))
		return cli.Mapped(all,
			func(d client.CreditDebit) debitRecord { return debitRecord{x.Assignment, d} }), unlessGone(err)
	})
	if live := slices.DeleteFunc(grants, func(g grantRecord) bool { return g.Remaining == 0 && g.RenewsAt == nil }); len(live) > 0 {
		b.notApplied("credit grants that still have a balance or will renew (%d); their balances are in records/credit-grants.ndjson", len(live))
	}
	slices.Sort(holders)
	b.plans(ctx, slices.Compact(holders))
}

// withDebits leaves out the budgets of those spenders who are known to have had no debit.
func (b *specBuilder) withDebits(ctx context.Context, prepaid []client.Balance) []client.Balance {
	if len(prepaid) <= maxReadSingly {
		return prepaid
	}
	debits := map[[2]string]uint64{}
	for p, err := range b.s.CreditPositions(ctx, b.Account, client.AssignmentFilter{}) {
		if err != nil { // each budget is asked, then
			return prepaid
		}
		debits[[2]string{p.Entity, p.Subject}] += p.Debits
	}
	return slices.DeleteFunc(slices.Clone(prepaid), func(x client.Balance) bool {
		n, isKnown := debits[[2]string{x.Entity, x.Subject}]
		return isKnown && n == 0
	})
}

// exportReaders is how many requests an export has under way, for what the API lists only by customer.
const exportReaders = 8

// readEach reads something of each owner, and returns all in the order of the owners.
func readEach[Owner, T any](ctx context.Context, owners []Owner, read func(context.Context, Owner) ([]T, error)) ([]T, error) {
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(exportReaders)
	results := make([][]T, len(owners))
	for i, owner := range owners {
		readers.Go(func() (err error) {
			results[i], err = read(ctx, owner)
			return err
		})
	}
	err := readers.Wait()
	return slices.Concat(results...), err
}

// recordEach is readEach, and writes the result to a file of records.
func recordEach[Owner, T any](
	ctx context.Context, b *specBuilder, name string, owners []Owner, read func(context.Context, Owner) ([]T, error),
) []T {
	if b.err != nil {
		return nil
	}
	all, err := readEach(ctx, owners, read)
	if err != nil {
		b.fail(fmt.Errorf("%s: %w", name, err))
		return nil
	}
	b.fail(writeRecords(b.accountExport, name, all))
	return all
}

// unlessGone drops the error of an object that has been deleted since it was listed.
func unlessGone(err error) error {
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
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
	plans := recordEach(ctx, b, "plans", entities, func(ctx context.Context, id string) ([]client.EntityPlan, error) {
		p, err := b.s.EntityPlan(ctx, b.Account, id)
		if err != nil || p.Status == "none" {
			return nil, unlessGone(err)
		}
		return []client.EntityPlan{p}, nil
	})
	if len(plans) == 0 {
		return
	}
	closed, errList := b.closedPeriods(ctx)
	recordEach(ctx, b, "plan-periods", plans, func(ctx context.Context, p client.EntityPlan) (_ []periodRecord, err error) {
		all := closed[p.Entity]
		if errList != nil { // after an upgrade, the cluster takes a while to make that list
			all, err = client.Collect(b.s.PlanPeriods(ctx, b.Account, p.Entity))
		}
		return cli.Mapped(all, func(x client.PlanPeriod) periodRecord { return periodRecord{p.Entity, x} }), err
	})
	recordEach(ctx, b, "period-totals", plans, func(ctx context.Context, p client.EntityPlan) ([]totalRecord, error) {
		all, err := client.Collect(b.s.PeriodTotals(ctx, b.Account, p.Entity))
		return cli.Mapped(all,
			func(x client.PeriodTotal) totalRecord { return totalRecord{p.Entity, x} }), unlessGone(err)
	})
	b.notApplied("customers' plans (%d); their terms, periods and balances are in records/plans.ndjson", len(plans))
}

// closedPeriods returns those of each customer, newest first.
func (b *specBuilder) closedPeriods(ctx context.Context) (map[string][]client.PlanPeriod, error) {
	all, err := client.Collect(b.s.ClosedPeriods(ctx, b.Account, time.Time{}))
	byCustomer := map[string][]client.PlanPeriod{}
	for _, p := range slices.Backward(all) {
		byCustomer[p.Entity] = append(byCustomer[p.Entity], p.PlanPeriod)
	}
	return byCustomer, err
}
