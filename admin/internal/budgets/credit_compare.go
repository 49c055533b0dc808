package budgets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
)

// comparedAtOnce lets the grants of many customers share a write to the log.
const comparedAtOnce = 32

type differences = client.List[client.BalanceDifference]

type compareBalancesInput struct{ Body client.BalanceComparison }

func (h *Handlers) compareBalances(ctx context.Context, in *compareBalancesInput) (*api.Response[differences], error) {
	positions := in.Body.Positions
	budgets := make([]*fsm.Assignment, len(positions))
	if _, err := h.View(func(v *fsm.View) error {
		for i := range positions {
			s := &positions[i]
			if err := checkPrecedesRestore(v, i, s); err != nil {
				return err
			}
			budgets[i] = v.PrepaidBudget(s.Account, fsm.Spender{Entity: s.Entity, Subject: s.Subject}, s.Capability, s.Scope, s.Models)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	if err := h.replay(ctx, budgets, positions[0].IDsSince); err != nil {
		return nil, err
	}
	all := make([]client.BalanceDifference, len(positions))
	var work errgroup.Group
	work.SetLimit(comparedAtOnce)
	for i := range positions {
		work.Go(func() (err error) {
			all[i], err = h.compare(ctx, &positions[i], budgets[i], in.Body.DryRun)
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	isAsBefore := func(d client.BalanceDifference) bool { return d.Returned+d.Gained == 0 && d.Problem == "" }
	return &api.Response[differences]{Index: h.Applied(), Body: differences{Items: slices.DeleteFunc(all, isAsBefore)}}, nil
}

// checkPrecedesRestore refuses a position that is not of the time which the latest restore has lost.
func checkPrecedesRestore(v *fsm.View, i int, s *client.CreditPosition) error {
	settings, _ := v.Settings()
	field := fmt.Sprintf("positions[%d]", i)
	switch {
	case s.Cluster == settings.ClusterID:
		return api.InvalidField(field+".cluster", "is this cluster itself; give the balances from before the restore")
	case !settings.Lineage.Has(s.Cluster):
		return api.InvalidField(field+".cluster", "is %q, another cluster than the one that this was restored from", api.Shown(s.Cluster))
	case s.At.UnixMilli() < settings.BackupAt:
		return api.InvalidField(field+".at", "is before the backup of %s; give balances that were exported after it", api.Moment(settings.BackupAt).Format(time.RFC3339))
	case s.At.UnixMilli() > api.Now():
		return api.InvalidField(field+".at", "is in the future; give the balances as they were exported")
	}
	return nil
}

// replay has the calls that were sent again paid by the credits of their time, as the end of the hold would.
func (h *Handlers) replay(ctx context.Context, budgets []*fsm.Assignment, idsSince *time.Time) error {
	var seriesSince int64
	if idsSince != nil {
		seriesSince = idsSince.UnixMilli()
	}
	found := slices.DeleteFunc(slices.Clone(budgets), func(a *fsm.Assignment) bool { return a == nil })
	replays, err := h.Machine().ReplaysOf(found, seriesSince)
	for i := 0; i < len(replays) && err == nil; i++ {
		err = h.Propose(ctx, replays[i])
	}
	return err
}

// compare makes one customer whole, as far as credits can. a is nil if its budget is missing.
func (h *Handlers) compare(ctx context.Context, was *client.CreditPosition, a *fsm.Assignment, isDryRun bool) (client.BalanceDifference, error) {
	d := client.BalanceDifference{Account: was.Account, Entity: was.Entity, Subject: was.Subject, Capability: was.Capability}
	if a == nil {
		d.Missing = max(0, was.Balance)
		d.Problem, d.Detail = "no_budget", "It has no prepaid budget: repeat its first plan or grant."
		h.Machine().View(func(v *fsm.View) {
			if v.Entity(was.Account, was.Entity) == nil {
				d.Problem, d.Detail = "no_customer", "It does not exist: repeat its sign-up."
			}
		})
		return d, nil
	}
	short, err := h.makeWhole(ctx, a, domainPosition(was), isDryRun)
	var refusal *fsm.Error
	if err != nil && !errors.As(err, &refusal) {
		return d, err
	}
	d.Returned, d.Gained, d.Missing = short.Returned, short.Gained, short.Rest()
	var details []string
	if d.Missing > 0 {
		d.Problem = "grant_refused"
		details = append(details, "Grant what is missing by hand.")
	}
	if refusal != nil {
		details = append(details, "Its grant is refused: "+refusal.Message+".")
	}
	for _, problem := range short.Problems {
		d.Problem = cmp.Or(d.Problem, string(problem))
		details = append(details, h.describe(problem, was, &short))
	}
	mayGetTwice := d.Problem != "" || d.Gained > 0
	if mayGetTwice && d.Returned > 0 && !isDryRun {
		details = append(details, "Once a lost sale is repeated, void the grant "+credit.ReturnedPrefix+"… that stands for it.")
	}
	d.Detail = strings.Join(details, " ")
	return d, nil
}

// describe returns a problem and its remedy.
func (h *Handlers) describe(problem credit.Problem, was *client.CreditPosition, short *credit.Shortfall) string {
	switch problem {
	case credit.Archived:
		return "It is archived, and was not: unarchive it."
	case credit.OtherPlan:
		return h.describePlan(was)
	case credit.MoreOverage:
		return "Its restored periods have " + h.amountText(was, short.NewOverage) + " more overage than before: do not invoice that."
	case credit.LostRefund:
		return "It has a new refund beside a write that nobody has repeated: repeat its sales and the file's latest_refunds, or check that refund."
	case credit.NoRenewal:
		return "One of its grants no longer renews: repeat it."
	case credit.LowerLimit:
		return "Its permitted overdraft was " + h.amountText(was, was.Overdraft) + ": repeat its limit or its raise."
	}
	return h.amountText(was, short.EndsEarlier) + " expire earlier than before: compare its grants with the file."
}

func (h *Handlers) makeWhole(ctx context.Context, a *fsm.Assignment, was *credit.Position, isDryRun bool) (credit.Shortfall, error) {
	if !isDryRun {
		return h.Machine().MakeWhole(a, was, api.Now, func(grant fsm.Body) error { return h.Propose(ctx, grant) })
	}
	short, err := h.Machine().Shortfall(a, was, api.Now())
	short.Returned, short.Balances = short.Returned+short.Rest(), nil
	return short, err
}

func (h *Handlers) describePlan(was *client.CreditPosition) string {
	p := was.Plan
	if p.Plan == "" {
		return "Its plan was cancelled: cancel it again, unless it has changed since."
	}
	words := fmt.Sprintf("Its plan was %q × %d, with a period until %s and then %s", p.Plan, p.Quantity, p.PeriodEnd.UTC().Format(time.RFC3339), h.amountText(was, p.NextAllowance))
	if p.Paused {
		words += ", paused"
	}
	if p.OverageLimit > 0 {
		words += ", overage up to " + h.amountText(was, p.OverageLimit)
	}
	return words + ": set it again, unless it has changed since."
}

func (h *Handlers) amountText(of *client.CreditPosition, amount int64) (text string) {
	h.Machine().View(func(v *fsm.View) { text = v.Amount(of.Capability, amount).String() })
	return text
}
