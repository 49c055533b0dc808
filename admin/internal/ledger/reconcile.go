package ledger

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
)

// maxBillDifferences bounds the items of an answer.
const maxBillDifferences = 1_000

// maxBillBytes bounds what an uploaded bill unpacks to.
const maxBillBytes = 32 << 20

func (h *Handlers) reconciliationRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/reconciliations", ID: "reconcile", Tag: "ledger", Reads: true,
		Summary: "Compare a provider's bill with the ledger, by day and model; nothing is stored", Reach: api.OfAccount, Needs: "ledger:read"}, h.reconcile)
}

type reconcileInput struct {
	Account string `path:"account"`
	Body    client.Bill
}

// billComparison is the work of one request.
type billComparison struct {
	read     bill.Options
	sheet    bill.Sheet
	allowed  bill.Tolerance
	decimals map[string]int // of the capabilities that the bill has
}

func (h *Handlers) reconcile(ctx context.Context, in *reconcileInput) (*api.Response[client.Reconciliation], error) {
	release, err := h.BeginReading("reconciliations")
	if err != nil {
		return nil, err
	}
	defer release()
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	c, err := newBillComparison(&in.Body)
	if err != nil {
		return nil, err
	}
	c.read.Units = func(id string) (_ int, err error) {
		h.Machine().View(func(v *fsm.View) {
			if known := v.Capability(id); known != nil {
				c.decimals[id] = int(known.Decimals)
			} else {
				err = fmt.Errorf("%q is not a capability", id)
			}
		})
		return c.decimals[id], err
	}
	field, file := "csv", io.Reader(strings.NewReader(in.Body.CSV))
	if in.Body.File != "" {
		if in.Body.CSV != "" {
			return nil, api.InvalidField("file", "cannot be given together with csv")
		}
		field, file = "file", base64.NewDecoder(base64.StdEncoding, strings.NewReader(in.Body.File))
	}
	read, err := bill.Read(file, &c.read, func(row *bill.Row, columns []bill.Column) error {
		return cmp.Or(ctx.Err(), c.sheet.Bill(row, columns)) // a client that has left frees its place
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, api.InvalidField(field, "cannot be read: %v", err)
	}
	if err := h.addLedger(ctx, c, in.Account, zone); err != nil {
		return nil, err
	}
	return &api.Response[client.Reconciliation]{Index: index, Body: c.wire(read)}, nil
}

// newBillComparison reads everything of a request but the file.
func newBillComparison(b *client.Bill) (*billComparison, error) {
	name := cmp.Or(b.Timezone, "UTC")
	zone, err := period.Location(name)
	if err != nil {
		return nil, api.InvalidField("timezone", "is invalid: %v", err)
	}
	days := bill.Calendar{Zone: zone, Day: period.Newest().Zone(name).Day}
	c := &billComparison{
		read:     bill.Options{Days: days, MaxBytes: maxBillBytes, Shift: bill.Shifts[b.CostUnit], Comma: bill.Commas[b.Delimiter], Decimal: bill.Decimals[b.Decimal]},
		sheet:    bill.Sheet{Days: days, Names: bill.Names{Only: b.Only}},
		decimals: map[string]int{},
	}
	if len(b.Map) > 0 {
		if c.read.Map, err = bill.ParseMapping(b.Map); err != nil {
			return nil, api.InvalidField("map", "is invalid: %v", err)
		}
	}
	if b.DateFormat != "" {
		if c.read.Layout, err = bill.DateLayout(b.DateFormat); err != nil {
			return nil, api.InvalidField("date_format", "is invalid: %v", err)
		}
	}
	if c.read.Rates, err = bill.ParseRates(b.ExchangeRates); err != nil {
		return nil, api.InvalidField("exchange_rates", "are invalid: %v", err)
	}
	for _, text := range b.Aliases {
		alias, err := bill.ParseAlias(text)
		if err != nil {
			return nil, api.InvalidField("aliases", "are invalid: %v", err)
		}
		c.sheet.Names.Aliases = append(c.sheet.Names.Aliases, alias)
	}
	if c.allowed.Cost, err = bill.ParseAmount(cmp.Or(b.Tolerance, "0"), 0); err != nil || c.allowed.Cost.Sign() < 0 {
		return nil, api.InvalidField("tolerance", "must be a number of dollars, such as 0.01")
	}
	return c, nil
}

// maxSplitHours bounds the hours of one bill that are summed from ledger lines.
const maxSplitHours = 40

// addLedger adds our side, hour by hour. If a day of the provider begins within an hour of the
// account, that hour is added minute by minute.
func (h *Handlers) addLedger(ctx context.Context, c *billComparison, account string, zone period.Zone) error {
	from, to, ok := c.sheet.Span()
	if !ok {
		return api.InvalidField("csv", "has no rows")
	}
	from, _ = zone.Period(fsm.EveryHour, from)
	q := fsm.UsageQuery{GroupBy: []fsm.Dimension{fsm.ByModel}, Limit: fsm.MaxPage}
	split, splits := int64(0), 0 // start of the hour that was split last, and how many were
	return UsageSource(report.Stored(ctx, h.Machine(), account)).Each(ctx, []UsageSpan{{Bucket: fsm.BucketHour, From: from, To: to}}, q, func(row *fsm.UsageRow) error {
		start, end := zone.Period(fsm.EveryHour, row.Bucket)
		if _, dayEnds := c.sheet.Days.Day(start); end <= dayEnds {
			return c.add(row)
		}
		if start == split {
			return nil
		}
		if split, splits = start, splits+1; splits > maxSplitHours {
			return api.InvalidField("csv", "has more than %d days that begin within an hour of the account; send a month at a time", maxSplitHours)
		}
		minutes := UsageSource(h.reports.Source(ctx, account, fsm.UsageQuery{Bucket: fsm.BucketMinute, From: start, To: end}))
		return minutes.Each(ctx, []UsageSpan{{Bucket: fsm.BucketMinute, From: start, To: end}}, q, c.add)
	})
}

func (c *billComparison) add(row *fsm.UsageRow) error {
	for _, u := range row.Usage {
		if err := c.sheet.Ours(row.Bucket, row.Model, u.Capability, u.Amount, c.decimals[u.Capability]); err != nil {
			return api.InvalidField("csv", "is too large: %v", err)
		}
	}
	return nil
}

func (c *billComparison) wire(read *bill.Summary) client.Reconciliation {
	amounts := func(capability string, ours, theirs, difference *bill.Amount) client.BillAmounts {
		return client.BillAmounts{Capability: capability, Ours: ours.Text(0), Theirs: theirs.Text(0), Difference: difference.Text(0)}
	}
	lines, totals := c.sheet.Lines(&c.allowed)
	out := client.Reconciliation{Format: read.Format, Notes: read.Notes, Compared: len(lines), LeftOut: c.sheet.LeftOut().Rows, Items: []client.BillDifference{}}
	for i := range totals {
		t := &totals[i]
		out.Beyond += t.Beyond
		out.Totals = append(out.Totals, amounts(t.Capability, &t.Ours, &t.Theirs, &t.Difference))
	}
	for i := range lines {
		l := &lines[i]
		if l.Within || len(out.Items) == maxBillDifferences {
			continue
		}
		item := client.BillDifference{
			Day: c.sheet.Days.Label(l.Day), From: api.Moment(l.Day), To: api.Moment(l.End), Model: l.Model, OurModels: api.OrNone(l.OurNames),
			Amounts: amounts(l.Capability, &l.Ours, &l.Theirs, &l.Difference),
		}
		if l.OnlyOurs {
			item.Only = "ours"
		} else if l.OnlyTheirs {
			item.Only = "theirs"
		}
		out.Items = append(out.Items, item)
	}
	return out
}
