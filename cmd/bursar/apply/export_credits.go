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
	"github.com/bursar-dev/bursar/internal/sorting"
)

// grantRecord is an exported credit grant, with the budget that holds the grant.
type grantRecord struct {
	Assignment string `json:"assignment"`
	Entity     string `json:"entity"`
	Subject    string `json:"subject,omitempty"`
	Capability string `json:"capability"`
	client.CreditGrant
}

// debitRecord is an exported debit of credits, with the ID of the debited budget.
type debitRecord struct {
	Assignment string `json:"assignment"`
	client.CreditDebit
}

type periodRecord struct {
	Entity string `json:"entity"`
	client.PlanPeriod
}

type totalRecord struct {
	Entity string `json:"entity"`
	client.PeriodTotal
}

// creditGrants exports the credit grants and debits of all budgets, and customers' plans. Credits were paid for and
// apply does not restore them, so the export reports the grants that still have a balance or will renew.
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
	sorting.Strings(holders)
	b.plans(ctx, slices.Compact(holders))
}

// withDebits returns the prepaid budgets that may have debits, so that no request is spent on reading the debits of the
// others. A short list is returned unfiltered.
func (b *specBuilder) withDebits(ctx context.Context, prepaid []client.Balance) []client.Balance {
	if len(prepaid) <= maxReadSingly {
		return prepaid
	}
	debits := map[[2]string]uint64{}
	for p, err := range b.s.CreditPositions(ctx, b.Account, client.AssignmentFilter{}) {
		if err != nil { // The debit counts are unavailable, so keep every budget.
			return prepaid
		}
		debits[[2]string{p.Entity, p.Subject}] += p.Debits
	}
	return slices.DeleteFunc(slices.Clone(prepaid), func(x client.Balance) bool {
		n, isKnown := debits[[2]string{x.Entity, x.Subject}]
		return isKnown && n == 0
	})
}

// plans exports the plans of the given entities, with each plan's closed periods and period totals.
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
		// The account-wide list of closed periods failed, as it may while it is being built after an upgrade. Request
		// this customer's periods directly.
		if errList != nil {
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

// closedPeriods returns the closed plan periods of each customer, newest first.
func (b *specBuilder) closedPeriods(ctx context.Context) (map[string][]client.PlanPeriod, error) {
	all, err := client.Collect(b.s.ClosedPeriods(ctx, b.Account, time.Time{}))
	byCustomer := map[string][]client.PlanPeriod{}
	for _, p := range slices.Backward(all) {
		byCustomer[p.Entity] = append(byCustomer[p.Entity], p.PlanPeriod)
	}
	return byCustomer, err
}

// exportReaders is the number of concurrent requests for records that the API lists only per customer.
const exportReaders = 8

// readEach calls read concurrently for each element of owners, and concatenates the results in the same order.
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

// recordEach calls read for each budget or customer in owners. It writes the results to records/NAME.ndjson, and
// returns them.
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

// unlessGone turns ErrNotFound into nil, because an object may be deleted after the export has listed it.
func unlessGone(err error) error {
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
}
