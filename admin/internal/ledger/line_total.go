package ledger

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	// maxTotals is how many totals a node adds up at once. Further requests wait.
	maxTotals = 2
	// maxTotalSealedLines bounds the sealed lines that one total reads. A segment's subtotals do not count.
	maxTotalSealedLines = 2_000_000
)

func (h *Handlers) totalRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/ledger/total", ID: "get-ledger-total", Tag: "ledger",
		Summary: "The sum of all ledger lines that match the list's filters, corrections included",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity,key", Own: people.KeyOwn, Mine: true}, h.getTotal)
}

func (h *Handlers) getTotal(ctx context.Context, in *LinesInput) (*api.Response[client.LedgerTotal], error) {
	filter, err := in.filter()
	if err = cmp.Or(err, checkShown(ctx, in.Capability)); err != nil {
		return nil, err
	}
	out := &api.Response[client.LedgerTotal]{Body: client.LedgerTotal{Usage: map[string]int64{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		out.Body.LacksWrittenOff = len(v.WriteOffs(in.Account, &filter)) > 0
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	// A filter that skips lost lines cannot use the segments' subtotals.
	filter.SkipWrittenOff = out.Body.LacksWrittenOff

	sum, events, err := h.addUpLines(ctx, in.Account, filter)
	if errors.Is(err, ledger.ErrTooManyLines) {
		return nil, api.Conflict("There are too many calls to add up with these filters. Choose a shorter time.")
	}
	if err != nil {
		return nil, err
	}
	out.Body.Events = events
	for _, amount := range sum.Amounts() {
		if api.Caller(ctx).Screen().Hides(amount.Capability) {
			continue
		}
		if amount.TooLarge {
			return nil, ErrSumTooLarge(amount.Capability)
		}
		out.Body.Usage[amount.Capability] = amount.Amount
	}
	return out, nil
}

// addUpLines adds up the lines that pass a filter and the caller's fence. If the filter has a model, a call of several
// models counts once, with that model's share of its usage.
func (h *Handlers) addUpLines(ctx context.Context, account string, f ledger.Filter) (sum *ledger.Sum, events int64, err error) {
	select {
	case h.totals <- struct{}{}:
		defer func() { <-h.totals }()
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
	filters, err := h.Machine().StoredFilters(account, f)
	if err != nil {
		return nil, 0, err
	}
	sum = new(ledger.Sum)
	fence := report.FenceOf(ctx)
	addShare := func(share *schema.Event, shareEvents int64) {
		if f.Model == "" || share.Model == f.Model {
			sum.Add(share, shareEvents)
		}
	}
	add := func(l *schema.Line, lines int64) error {
		if !fence.Hides(&l.Event) {
			events += lines * l.EventDelta()
			l.Event.EachShare(lines*l.EventDelta(), addShare)
		}
		return nil
	}
	err = h.Machine().ReadLedger(ctx, account, func(r *ledger.Reader) error {
		if f.EventID != "" {
			lines, _, err := r.List(filters, 0, ledger.MaxPage) // an event's lines fit on a page; see fsm.MaxCorrections
			for i := range lines {
				err = cmp.Or(err, add(&lines[i], 1))
			}
			return err
		}
		r.LimitSealedLines(maxTotalSealedLines)
		for i := range filters {
			if err := r.EachTotal(&filters[i], ledger.AllLines, add); err != nil {
				return err
			}
		}
		return nil
	})
	return sum, events, err
}
