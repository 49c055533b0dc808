package ledger

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxLabeledEntities bounds the rows' entities whose vendors are looked up. Further ones get those of the whole statement.
const maxLabeledEntities = 200

// bookedBy returns the providers of the bookings in a query's sums, by model. A label is not worth a failure, so it returns
// none if the sums cannot be read.
func (h *Handlers) bookedBy(
	ctx context.Context, account string, places []string, spans []UsageSpan, q ledger.UsageQuery,
) map[string][]string {
	vendors := map[string][]string{}
	if api.Caller(ctx).IsView() { // a vendor's own suppliers are not its customers' business
		return vendors
	}
	q.Capability = schema.CapBookedUSD
	q.GroupBy = append(q.GroupBy, ledger.ByProvider)
	groups, err := h.GroupsWithin(ctx, account, places, spans, q)
	if err != nil {
		return vendors
	}
	for _, row := range groups[0] {
		if api.AmountsOf(row.Usage)[schema.CapBookedUSD] != 0 {
			vendors[row.Model] = append(vendors[row.Model], row.Provider)
			sorting.Strings(vendors[row.Model])
		}
	}
	return vendors
}

// labelBookings names the vendors in a ranking of models.
func (r *ranking) labelBookings(ctx context.Context) {
	if r.by != ledger.ByModel || r.top.Total.Usage[schema.CapBookedUSD] == 0 {
		return
	}
	vendors := r.h.bookedBy(ctx, r.in.Account, r.places, r.spans, r.grouped())
	for i, item := range r.top.Items {
		r.top.Items[i].BookedBy = vendors[api.OrEmpty(item.ID)]
	}
	if r.top.Remainder != nil {
		r.top.Remainder.BookedBy = vendors[""]
	}
}

// labelBookings names the vendors in a statement's rows.
func (h *Handlers) labelBookings(ctx context.Context, s *schema.Statement, rows []client.StatementUsage) {
	spans := report.Spans(s.From, s.To, s.Zone())
	byEntity := map[string]map[string][]string{}
	for i, row := range rows {
		if row.Usage[schema.CapBookedUSD] == 0 {
			continue
		}
		q := ledger.UsageQuery{Entity: s.Entity}
		if row.Entity != nil && len(byEntity) < maxLabeledEntities {
			q.Entity = *row.Entity
		}
		if !s.Layout.MergeModels {
			q.GroupBy = []schema.Dimension{ledger.ByModel}
		}
		if byEntity[q.Entity] == nil {
			byEntity[q.Entity] = h.bookedBy(ctx, s.Account, nil, spans, q)
		}
		rows[i].BookedBy = byEntity[q.Entity][api.OrEmpty(row.Model)]
	}
}
