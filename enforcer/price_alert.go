package enforcer

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Callers choose the names of models, so the alerts for missing prices are bounded.
const (
	maxPriceAlerts        = 5    // of one account at one node, within notice.ReportEvery
	maxPriceAlertAccounts = 1024 // within that time
)

// priceAlerts remembers for which models this node has raised price.missing.
type priceAlerts struct {
	mu     sync.Mutex
	since  int64
	models map[string][]string // by account
}

// isNews reports whether an alert is due for a model, and then takes it as raised.
func (p *priceAlerts) isNews(account, model string, now int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.models == nil || now-p.since >= notice.ReportEvery.Milliseconds() {
		p.since, p.models = now, map[string][]string{}
	}
	raised := p.models[account]
	if len(raised) == maxPriceAlerts || raised == nil && len(p.models) == maxPriceAlertAccounts || slices.Contains(raised, model) {
		return false
	}
	p.models[account] = append(raised, model)
	return true
}

// alertIfUnpriced queues the alert for a call that was refused for lack of a price. No check waits for it.
func (e *Enforcer) alertIfUnpriced(account string, x *Refusal) {
	if x.Code == CodeModelUnpriced && x.Model != "" && e.priceAlerts.isNews(account, x.Model, x.At) {
		e.queuePriceAlert(account, map[string]string{"model": x.Model, "fix": "bursar prices set MODEL --in USD --out USD"})
	}
}

// alertIfStandIn queues the alert for an event that a stand-in has priced.
func (e *Enforcer) alertIfStandIn(ev *schema.Event) {
	if ev.Pricing == nil || ev.Billing == nil || !slices.Contains(ev.Pricing.Doubts, price.MarkStandIn) {
		return
	}
	whole := schema.CallPart{Model: ev.Model, Conditions: ev.Billing.Conditions, Pricing: ev.Pricing}
	for _, p := range append([]schema.CallPart{whole}, ev.Parts()...) {
		borrows := p.Pricing != nil && slices.ContainsFunc(p.Pricing.Names, modelname.IsStandIn)
		if borrows && e.priceAlerts.isNews(ev.Account, p.Model, e.now()) {
			details := map[string]string{"model": p.Model, "stand_in": p.Pricing.Model, "fix": "bursar prices refresh --now"}
			e.queuePriceAlert(ev.Account, details)
		}
	}
}

func (e *Enforcer) queuePriceAlert(account string, details map[string]string) {
	alert := &schema.Alert{Event: schema.EventPriceMissing, Account: account, Target: details["model"]}
	alert.Details, _ = json.Marshal(details) // strings can be encoded
	select {
	case e.firstRefusals.queue <- firstRefusal{unpriced: alert}:
	default:
	}
}

func (e *Enforcer) raisePriceAlert(ctx context.Context, a *schema.Alert) {
	_ = e.Propose(ctx, notice.Body(notice.Command{Report: &notice.Report{Alert: *a}})) // a refusal in the next hour raises it again
}
