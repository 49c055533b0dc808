package ctl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/resend"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a call was invoiced as overage, and refunded in credits afterwards. An export sends it net of that refund, so
// its period closes again with less overage than the customer has paid. Only the operator has the invoice.

// refundedCall is a call of the export that a correction has lowered.
type refundedCall struct {
	id         string
	calledAt   time.Time
	refundedAt time.Time
}

// noteRefund remembers a call if its correction lowers it. c may be nil.
func (r *ledgerResend) noteRefund(l *client.LedgerLine, c *resend.Correction) {
	if c == nil || !c.Lowers() {
		return
	}
	for _, id := range resend.Payers(l) {
		entity := resend.Name{Account: l.Account, ID: id}
		r.refunded[entity] = append(r.refunded[entity], refundedCall{l.EventID, l.At, c.At})
	}
}

// nameLateRefunds names the calls that were refunded after their plan's period had ended.
func (r *ledgerResend) nameLateRefunds(ctx context.Context) {
	const remedy = "Refunded calls are resent with the refund already deducted, so the revenue report may show less overage than you invoiced. Check each affected billing period after it closes again. If its overage is too low, add the difference to the period's total, and record the new total with `bursar entity paid ACCOUNT CUSTOMER --at TIME_OF_CALL --total AMOUNT`."
	byName := func(a, b resend.Name) int { return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.ID, b.ID)) }
	needsRemedy := false
	for _, entity := range sorting.CollectBy(maps.Keys(r.refunded), byName) {
		var periods []client.PeriodTotal
		_ = r.lookUp(ctx, func(ctx context.Context) (err error) { // an entity that is missing has no periods
			periods, err = client.Collect(r.conn.PeriodTotals(ctx, entity.Account, entity.ID))
			return err
		})
		if r.cannotRead {
			fmt.Fprintln(r.progress, "Warning: The file contains refunds. Some of them may have been made after the call's billing period had ended.")
			needsRemedy = true
			break
		}
		for _, call := range r.refunded[entity] {
			endsBetween := func(p client.PeriodTotal) bool { return p.End.After(call.calledAt) && !p.End.After(call.refundedAt) }
			if slices.ContainsFunc(periods, endsBetween) {
				fmt.Fprintf(r.progress, "Warning: Call %s, made by %s at %s, was refunded after the call's billing period had ended.\n",
					cli.Visible(call.id), cli.Visible(entity.ID), call.calledAt.Format(time.RFC3339))
				needsRemedy = true
			}
		}
	}
	if needsRemedy {
		fmt.Fprintln(r.progress, remedy)
	}
}
