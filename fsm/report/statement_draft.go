package report

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// DraftStatement adds up an account's lines as a statement that is not finalized. The month that is
// next in the account's chain is drafted as it would be finalized. So is any range, as long as
// there is no chain. Any other range is loose: it has only its own lines.
//
// It adds up the range from one consistent point: segments by their subtotals where those can tell,
// and the rest line by line. It does so without holding up Apply. ctx ends
// it. Errors: *Error with CodeNotFound for an unknown account, CodeInvalid, CodeTooLarge beyond
// MaxStatementRows or MaxStatementBytes, and CodeConflict for a sum beyond int64, or if there is
// neither a line nor a range.
func DraftStatement(
	ctx context.Context, m *fsm.Machine, account string, q fsm.StatementQuery,
) (out *schema.Statement, err error) {
	err = m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		d := &draft{m: m, ledger: l, account: account, timezone: l.Zone()}
		if d.Position, err = l.Position(); err == nil {
			out, err = d.draft(&q)
		}
		return err
	})
	return out, err
}

// draft is a statement that is being drafted.
type draft struct {
	ledger.Position
	m        *fsm.Machine
	ledger   *ledger.Reader
	account  string
	timezone period.Zone
}

func (d *draft) draft(q *fsm.StatementQuery) (*schema.Statement, error) {
	settings, latest, err := d.ledger.Billing()
	if err != nil {
		return nil, err
	}
	head := schema.StatementHead{
		Account: d.account, Timezone: d.timezone.Name, ZoneRules: d.timezone.Rules,
		Through: d.Last, Index: d.Index, Layout: settings.Layout, Invoice: settings.DraftInvoice(),
	}
	if q.Layout != nil {
		head.Layout = *q.Layout
	}
	if err := d.m.CheckLayout(head.Layout); err != nil {
		return nil, err
	}
	if err := d.span(&head, q, latest); err != nil {
		return nil, err
	}
	var opening []schema.StatementTotal
	if latest != nil {
		if head.Loose = head.From != latest.To; !head.Loose {
			head.Previous, head.After, opening = latest.ID, latest.Through, latest.Totals
		}
	}
	var billed []string
	d.m.View(func(v *fsm.View) {
		if e := v.Entity(d.account, q.Entity); e != nil {
			head.EntityName = e.Name
		}
		if q.FinalizeAt != 0 {
			billed = v.BilledEntities(d.account, settings.Buyers)
		}
	})
	if q.Entity != "" {
		address(&head, q.Entity, head.EntityName, settings.Buyers)
		head.Loose, opening = head.Previous == "", nil
	}
	if q.FinalizeAt != 0 {
		if err := d.mayFinalize(&head, latest, &settings, q.FinalizeAt); err != nil {
			return nil, err
		}
	}
	if err := d.kept(&head); err != nil {
		return nil, err
	}
	d.m.View(func(v *fsm.View) {
		if c := v.Capability(settings.Capability); c != nil {
			head.Payable = payableTerms(&settings, c.Decimals)
		}
	})
	head.WrittenOff = d.ledger.WriteOffsOf(&head)
	key, _ := head.Layout.GroupBy.Metadata()
	sum := newStatementSum(head, d.under(head.Layout), presentCenters(d.m, d.account, key))
	if q.ForExport {
		sum.maxRows, sum.maxAmounts = schema.MaxExportRows, maxExportAmounts
	}
	sum.keepParts(billed)
	if err := sum.read(d.ledger); err != nil {
		return nil, err
	}
	out, err := sum.finish(opening)
	if err != nil {
		return nil, err
	}
	if q.FinalizeAt != 0 && latest == nil && !q.OpeningBalance {
		if err := d.checkSkipsNoUsage(&out.StatementHead); err != nil {
			return nil, err
		}
	}
	unpriced, err := d.countUnpriced(&out.StatementHead, billed)
	if err != nil {
		return nil, err
	}
	acceptsUnpriced := q.AcceptUnpriced || settings.AcceptUnpriced
	if q.FinalizeAt != 0 && !acceptsUnpriced {
		if err := d.checkPriced(&out.StatementHead); err != nil {
			return nil, err
		}
	}
	if q.FinalizeAt != 0 && d.m.Version() < schema.Version14 { // older nodes cannot store the counts
		out.Unpriced = nil
		unpriced = nil
	}
	out.Centers = sum.centers.used()
	addNames(d.m, out)
	d.m.View(func(v *fsm.View) { fsm.SetInvoiceStyle(&out.StatementHead, v, &settings) })
	if q.ForExport {
		return out, nil
	}
	if err := out.CheckSize(); err != nil { // names included, so that no draft is proposed that could not be stored
		return nil, err
	}
	out.Parts, err = draftParts(d.m, sum, out, billed, unpriced)
	return out, err
}

// kept refuses a range of which lines have been dropped. That cannot happen to a draft that
// continues the chain, because only lines in a finalized statement are dropped.
func (d *draft) kept(head *schema.StatementHead) error {
	if until, dropped := d.ledger.DroppedUntil(); head.Loose && dropped && head.From <= until {
		return conflict("You cannot preview a statement for this time range, because the calls up to %s were deleted when their retention period ended. Choose a later start, or open a finalized statement.", message.Time(until))
	}
	return nil
}

// span sets the range of a draft.
func (d *draft) span(head *schema.StatementHead, q *fsm.StatementQuery, latest *schema.StatementHead) (err error) {
	switch {
	case q.Month != "":
		head.From, head.To, err = schema.MonthOf(d.timezone, q.Month)
		head.ID = q.Month
		return err
	case q.From != 0 || q.To != 0:
		if q.From >= q.To {
			return invalid("to", "The end date must be after the start date.")
		}
		head.From, head.To = q.From, q.To
		if id, from, to := period.MonthAt(d.timezone, q.From); from == q.From && to == q.To {
			head.ID = id
		}
		return nil
	case latest != nil:
		head.ID, head.From, head.To = period.MonthAt(d.timezone, latest.To)
		return nil
	}
	first, ok, err := d.firstMonth()
	if err == nil && !ok {
		err = conflict("%s has no usage yet, so there is nothing to put on a statement.", message.Account(d.account))
	}
	if err == nil {
		head.ID, head.From, head.To = period.MonthAt(d.timezone, first)
	}
	return err
}

// mayFinalize refuses what applying would refuse, an invoice without its exchange rate, and a chain that would begin with
// empty months. Applying refuses a draft whose rate has changed since.
func (d *draft) mayFinalize(head, latest *schema.StatementHead, settings *schema.InvoiceSettings, at int64) error {
	if err := head.CheckFinalize(latest, settings.CloseLagMS, at); err != nil {
		return err
	}
	if settings.LacksExchangeRate() {
		return conflict("The invoice is in %s and has no exchange rate. In the invoice settings, enter what 1 USD is worth in %[1]s, "+
			"or 1 if your prices are already in %[1]s.", settings.Currency)
	}
	if latest != nil {
		return nil
	}
	first, ok, err := d.firstMonth()
	if err == nil && (!ok || head.To <= first) {
		err = conflict("%s had no usage by the end of %s, so there is nothing to finalize. Choose a later month.", message.Account(d.account), message.Month(head.ID))
	}
	return err
}

// checkSkipsNoUsage refuses a first statement that has an opening balance, because earlier months could never be finalized.
func (d *draft) checkSkipsNoUsage(head *schema.StatementHead) error {
	if !slices.ContainsFunc(head.Totals, func(t schema.StatementTotal) bool { return t.Opening != 0 }) {
		return nil
	}
	start, _, err := d.firstMonth()
	if err != nil {
		return err
	}
	first, _, _ := period.MonthAt(d.timezone, start)
	return conflict("%s cannot be finalized yet, because earlier months have usage that is not invoiced. Finalize %s first. If you never want to invoice that usage, such as after a trial, finalize with --opening-balance (opening_balance in the API).", message.Month(head.ID), message.Month(first))
}

// firstMonth returns the start of the first month with a line.
func (d *draft) firstMonth() (start int64, ok bool, err error) {
	it, err := d.ledger.Sums(schema.BucketMonth, ledger.SumByEntity, math.MinInt64, math.MaxInt64)
	if err != nil {
		return 0, false, err
	}
	ok = it.Seek(ledger.SumKey{Start: math.MinInt64})
	return it.Key().Start, ok, it.Close()
}

// under returns a function that says to which entity a line belongs. It ignores entities that were
// made after the draft began. Otherwise lines that were read before and after that could belong to
// different ones.
func (d *draft) under(y schema.StatementLayout) func(e *schema.Event) string {
	if y.EntityType == "" {
		return byDepth(y)
	}
	return func(e *schema.Event) (id string) {
		d.m.View(func(v *fsm.View) {
			id = firstOfChain(e, func(id string) bool {
				x := v.Entity(d.account, id)
				return x != nil && x.Type == y.EntityType && x.CreatedAt <= d.Now
			})
		})
		return id
	}
}

// read adds all lines that may belong to the statement: first those of its range, up to the end of
// the statement before, then everything before the end of its range.
func (s *StatementSum) read(reader *ledger.Reader) error {
	head := &s.head
	whole := func(x *schema.Segment) (bool, error) { return s.addSegment(reader, x) }
	add := func(l *schema.Line) error { return cmp.Or(s.Add(l), s.err()) }
	inRange := ledger.Filter{From: head.From, To: head.To, Entity: head.Entity, SkipWrittenOff: true}
	if head.Loose || head.Entity != "" && head.Previous == "" { // a part has no opening
		return reader.Walk(&inRange, 0, head.Through, whole, add)
	}
	if err := reader.Walk(&inRange, 0, head.After, whole, add); err != nil {
		return err
	}
	return reader.Walk(&ledger.Filter{To: head.To, Entity: head.Entity, SkipWrittenOff: true}, head.After, head.Through,
		whole, add)
}

// addNames adds what the lines do not have: units of capabilities and names of entities.
func addNames(m *fsm.Machine, s *schema.Statement) {
	m.View(func(v *fsm.View) {
		for i := range s.Totals {
			if c := v.Capability(s.Totals[i].Capability); c != nil {
				s.Totals[i].Unit, s.Totals[i].Decimals = c.Unit, c.Decimals
			}
		}
		nameRows(v, s.Account, s.Usage, s.Adjustments)
	})
}

func nameRows(v *fsm.View, account string, lists ...[]schema.StatementRow) {
	for _, rows := range lists {
		for i := range rows {
			if e := v.Entity(account, rows[i].Entity); e != nil {
				rows[i].Name = e.Name
			}
		}
	}
}
