package report

import (
	"context"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// countUnpriced sets a draft's Unpriced. It returns the same count for each of some entities that has such calls.
func (d *draft) countUnpriced(head *schema.StatementHead, entities []string) (map[string]*schema.UnpricedCalls, error) {
	isPart := make(map[string]bool, len(entities))
	for _, id := range entities {
		isPart[id] = true
	}
	var whole schema.UnpricedCalls
	parts := map[string]*schema.UnpricedCalls{}
	err := d.m.EachUnpricedCall(d.ledger, head, func(call fsm.UnpricedCall) {
		whole.Add(call.Models, call.IsAllowed)
		for _, id := range call.Chain {
			if !isPart[id] {
				continue
			}
			if parts[id] == nil {
				parts[id] = new(schema.UnpricedCalls)
			}
			parts[id].Add(call.Models, call.IsAllowed)
		}
	})
	if whole.Calls > 0 {
		head.Unpriced = &whole
	}
	return parts, err
}

// unpricedOfPart counts an entity's share of the calls whose cost a finalized statement lacks. It returns nil for none.
func unpricedOfPart(ctx context.Context, m *fsm.Machine, whole *schema.Statement, entity string) (*schema.UnpricedCalls, error) {
	if whole.Unpriced == nil {
		return nil, nil
	}
	head := whole.StatementHead
	head.Entity = entity
	head.Unpriced = nil
	err := m.ReadLedger(ctx, whole.Account, func(r *ledger.Reader) error {
		counter := draft{m: m, ledger: r}
		_, err := counter.countUnpriced(&head, nil)
		return err
	})
	return head.Unpriced, err
}

// checkPriced refuses a draft that lacks the cost of calls which no policy has allowed to go without a price.
func (d *draft) checkPriced(head *schema.StatementHead) error {
	u := head.Unpriced
	if u == nil || u.Calls == u.Allowed {
		return nil
	}
	billsCost := head.Invoice.Capability == schema.CapUSD
	d.m.View(func(v *fsm.View) {
		if c := v.Capability(head.Invoice.Capability); c != nil && c.FromCost != nil {
			billsCost = true
		}
	})
	if !billsCost { // an invoice for tokens, say, lacks nothing
		return nil
	}
	calls := u.Calls - u.Allowed
	refusal := schema.Conflict("%s cannot be finalized yet, because its invoice would charge nothing for calls without a price (calls: %d; models: %s). "+
		"Set the prices and reprice those calls. To invoice the month without their cost, finalize with --accept-unpriced (accept_unpriced in the API), "+
		"or store that choice in the invoice settings.", message.Month(head.ID), calls, strings.Join(u.Models, ", "))
	return refusal.WithNumbers(map[string]int64{"unpriced_calls": calls})
}
