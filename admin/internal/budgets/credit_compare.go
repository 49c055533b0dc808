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
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// comparedAtOnce lets the grants of many customers share a write to the log.
const comparedAtOnce = 32

type differences = client.List[client.BalanceDifference]

type compareBalancesInput struct{ Body client.BalanceComparison }

func (h *Handlers) compareBalances(ctx context.Context, in *compareBalancesInput) (*api.Response[differences], error) {
	positions := in.Body.Positions
	budgets := make([]*schema.Assignment, len(positions))
	if _, err := h.View(func(v *fsm.View) error {
		for i := range positions {
			s := &positions[i]
			if err := checkPrecedesRestore(v, i, s); err != nil {
				return err
			}
			budgets[i] = v.PrepaidBudget(s.Account, schema.Spender{Entity: s.Entity, Subject: s.Subject}, s.Capability, s.Scope, s.Models)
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
		return api.InvalidField(field+".cluster", "These balances were exported after the cluster was restored, so they cannot show what the restore lost. Use balances that were exported before the restore.")
	case !settings.Lineage.Has(s.Cluster):
		return api.InvalidField(field+".cluster", "These balances were exported from the cluster %q, but the backup that you restored came from a different cluster. Use balances from the same cluster as the backup.", api.Shown(s.Cluster))
	case s.At.UnixMilli() < settings.BackupAt:
		return api.InvalidField(field+".at", "These balances are older than the backup that was restored, which was made on %s. Use balances that were exported after that time.", message.Time(settings.BackupAt))
	case s.At.UnixMilli() > api.Now():
		return api.InvalidField(field+".at", "These balances are dated in the future. Use the file as it was exported.")
	}
	return nil
}

// replay has the calls that were sent again paid by the credits of their time, as the end of the hold would.
func (h *Handlers) replay(ctx context.Context, budgets []*schema.Assignment, idsSince *time.Time) error {
	var seriesSince int64
	if idsSince != nil {
		seriesSince = idsSince.UnixMilli()
	}
	found := slices.DeleteFunc(slices.Clone(budgets), func(a *schema.Assignment) bool { return a == nil })
	replays, err := h.Machine().ReplaysOf(found, seriesSince)
	for i := 0; i < len(replays) && err == nil; i++ {
		err = h.Propose(ctx, replays[i])
	}
	return err
}

// compare makes one customer whole, as far as credits can. a is nil if its budget is missing.
func (h *Handlers) compare(ctx context.Context, was *client.CreditPosition, a *schema.Assignment, isDryRun bool) (client.BalanceDifference, error) {
	d := client.BalanceDifference{Account: was.Account, Entity: was.Entity, Subject: was.Subject, Capability: was.Capability}
	if a == nil {
		d.Missing = max(0, was.Balance)
		d.Problem, d.Detail = "no_budget", "The customer has no prepaid budget. Set its plan again, or repeat its first credit grant."
		h.Machine().View(func(v *fsm.View) {
			if v.Entity(was.Account, was.Entity) == nil {
				d.Problem, d.Detail = "no_customer", "The customer does not exist. Create it again."
			}
		})
		return d, nil
	}
	short, err := h.makeWhole(ctx, a, domainPosition(was), isDryRun)
	var refusal *schema.Error
	if err != nil && !errors.As(err, &refusal) {
		return d, err
	}
	d.Returned, d.Gained, d.Missing = short.Returned, short.Gained, short.Rest()
	var details []string
	if d.Missing > 0 {
		d.Problem = "grant_refused"
		details = append(details, "Grant the missing credits by hand.")
	}
	if refusal != nil {
		details = append(details, "The grant was refused. "+h.Words(ctx, was.Account, api.ProblemOf(refusal).Text()))
	}
	for _, problem := range short.Problems {
		d.Problem = cmp.Or(d.Problem, string(problem))
		details = append(details, h.describe(problem, was, &short))
	}
	mayGetTwice := d.Problem != "" || d.Gained > 0
	if mayGetTwice && d.Returned > 0 && !isDryRun {
		details = append(details, "If you enter a sale again that the restore lost, void the grant that replaced it, whose ID begins with "+credit.ReturnedPrefix+".")
	}
	d.Detail = strings.Join(details, " ")
	return d, nil
}

// describe returns a problem and its remedy.
func (h *Handlers) describe(problem credit.Problem, was *client.CreditPosition, short *credit.Shortfall) string {
	switch problem {
	case credit.Archived:
		return "The customer is archived, but was not before the restore. Unarchive it."
	case credit.OtherPlan:
		return h.describePlan(was)
	case credit.MoreOverage:
		return "The customer's restored periods have " + h.amountText(was, short.NewOverage) + " more overage than before the restore. Do not invoice the difference."
	case credit.LostRefund:
		return "The customer's new refund may be wrong, because the restore lost an earlier sale or refund. Enter the customer's lost sales again, and the refunds under latest_refunds in the file, or check the new refund by hand."
	case credit.NoRenewal:
		return "One of the customer's grants no longer renews. Grant it again."
	case credit.LowerLimit:
		return "The customer's permitted overdraft was " + h.amountText(was, was.Overdraft) + " before the restore, and is lower now. Set the limit of its prepaid budget again, or repeat the temporary raise."
	}
	return h.amountText(was, short.EndsEarlier) + " expire earlier than before. Compare the customer's grants with the file."
}

func (h *Handlers) makeWhole(ctx context.Context, a *schema.Assignment, was *credit.Position, isDryRun bool) (credit.Shortfall, error) {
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
		return "The customer's plan was cancelled before the restore. Cancel it again, unless the customer has changed plans since."
	}
	words := fmt.Sprintf("The customer's plan was %q × %d before the restore, with a period that ends on %s and a next allowance of %s", p.Plan, p.Quantity, message.Time(p.PeriodEnd.UnixMilli()), h.amountText(was, p.NextAllowance))
	if p.Paused {
		words += ". The plan was paused"
	}
	if p.OverageLimit > 0 {
		words += ". Overage was allowed up to " + h.amountText(was, p.OverageLimit)
	}
	return words + ". Set the plan again, unless the customer has changed it since."
}

func (h *Handlers) amountText(of *client.CreditPosition, amount int64) (text string) {
	h.Machine().View(func(v *fsm.View) { text = v.Amount(of.Capability, amount).String() })
	return text
}
