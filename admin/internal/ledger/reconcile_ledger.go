package ledger

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// maxSplitHours bounds the hours of one bill that are summed from ledger lines.
const maxSplitHours = 40

// storedLedger is a bill.Ledger on a node.
type storedLedger struct {
	machine  *fsm.Machine
	account  string
	sums     *Sums
	reads    int // of lines
	decimals map[string]int
}

func newStoredLedger(m *fsm.Machine, sums *Sums, account string) *storedLedger {
	return &storedLedger{machine: m, account: account, sums: sums, decimals: map[string]int{}}
}

func (l *storedLedger) Hours(ctx context.Context, from, to int64, byProvider bool, visit func(bill.Usage) error) error {
	q := ledger.UsageQuery{Bucket: schema.BucketHour, From: from, To: to, GroupBy: []schema.Dimension{ledger.ByModel}, Limit: ledger.MaxPage}
	if byProvider {
		q.GroupBy = append(q.GroupBy, ledger.ByProvider)
	}
	source := UsageSource(l.sums.reports.Source(ctx, l.account, q))
	return source.Each(ctx, []UsageSpan{{Bucket: q.Bucket, From: from, To: to}}, q, func(r *ledger.UsageRow) error {
		return visit(bill.Usage{At: r.Bucket, Provider: r.Provider, Model: r.Model, Events: r.Events, Amounts: api.AmountsOf(r.Usage)})
	})
}

// Lines has a correction with the time and metadata of its event, so it counts where the event does.
func (l *storedLedger) Lines(ctx context.Context, from, to int64, visit func(bill.Usage) error) error {
	if l.reads++; l.reads > maxSplitHours {
		return api.InvalidField("csv", "The bill covers more than %d days, which is too many to compare at once. Compare one month at a time.", maxSplitHours)
	}
	return eachLine(ctx, l.machine, l.account, ledger.Filter{From: from, To: to}, func(line *schema.Line) (err error) {
		line.Event.EachShare(line.EventDelta(), func(e *schema.Event, events int64) {
			u := bill.Usage{At: e.At, Model: e.Model, Events: events, Amounts: api.AmountsOf(e.Usage)}
			u.Provider, u.Scope = e.Metadata[schema.MetadataProvider], e.Metadata["provider_scope"]
			err = cmp.Or(err, visit(u))
		})
		return err
	})
}

func (l *storedLedger) DroppedUntil(context.Context) (_ int64, err error) {
	var kept fsm.RetentionState
	l.machine.View(func(v *fsm.View) { kept, err = v.Retention(l.account) })
	return kept.DroppedUntil, err
}

func (l *storedLedger) Decimals(_ context.Context, id string) (int, error) {
	if _, known := l.decimals[id]; !known {
		var c *schema.Capability
		l.machine.View(func(v *fsm.View) { c = v.Capability(id) })
		if c == nil {
			return 0, message.New("There is no metric %q. Map the column to a metric such as input_tokens.", id)
		}
		l.decimals[id] = int(c.Decimals)
	}
	return l.decimals[id], nil
}

// eachLine visits the lines that pass a filter, the oldest first. visit may keep them.
func eachLine(ctx context.Context, m *fsm.Machine, account string, f ledger.Filter, visit func(*schema.Line) error) error {
	f.OldestFirst = true
	for after := uint64(0); ; {
		lines, next, err := m.ListLedger(ctx, account, f, after, ledger.MaxPage)
		for i := 0; i < len(lines) && err == nil; i++ {
			err = visit(&lines[i])
		}
		if err != nil || next == 0 {
			return err
		}
		after = next
	}
}
