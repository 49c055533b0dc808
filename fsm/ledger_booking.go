package fsm

import (
	"strconv"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A booking is a line with a signed amount of dollars that is no call: a row of a vendor's bill, or a manual entry.
// It has its amount twice, as usd and as booked_usd. So every sum says how much of it no call has cost, and the index
// finds these lines. Only a further booking changes one.
//
// The hazard: a budget's Used stops at zero. If a fee is undone after its refund, and then the refund, that leaves spend behind.
//
// Invariant: Used − Unrelieved is the sum of a budget's calls and bookings, in any order, and neither is negative. Only
// bookings draw on Unrelieved. A line's charges are exactly what it has added to Used. It touches no credits.

// MaxBookings bounds the lines of one command, which then takes some milliseconds.
const MaxBookings = 500

// CostOfCalls returns the usd of some usage without what was booked.
func CostOfCalls(usage []schema.Quantity) int64 {
	return saturate.Sub(schema.AmountOf(usage, schema.CapUSD), schema.AmountOf(usage, schema.CapBookedUSD))
}

// CheckBookable refuses days whose earlier bookings the ledger may have lost, since they would be booked twice.
func (v *View) CheckBookable(account string, d schema.Days) *schema.Error {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return schema.NotFound("There is no account %q.", account)
	}
	zone := v.s.zone(account)
	first, last := d.Noons(zone)
	if first <= 0 || last < first {
		return schema.Invalid("days", "The dates %q to %q are not a valid range. Use dates from 1970 on, the earlier one first.", d.First, d.Last)
	}
	start, _ := zone.Day(first)
	kept := int64(tn.mark.Retention.Days)
	if kept > 0 && first < v.s.now-kept*schema.DayMS {
		return schema.Conflict("Nothing can be booked on %s, because the account keeps its ledger for only %d days. Book the amount on a later day.", d.First, kept)
	}
	if tn.refusesNew(start) {
		return schema.Conflict("Nothing can be booked on %s, because the ledger's records for that day have expired or were lost. Book the amount on a later day.", d.First)
	}
	return nil
}

// book writes bookings, all or none.
func (t *txn) book(account string, all []schema.Booking) *schema.Error {
	tn, err := t.account(account)
	if err != nil {
		return err
	}
	if len(all) > MaxBookings {
		return schema.Invalid("lines", "The booking has %d lines. Send at most %d at a time.", len(all), MaxBookings)
	}
	for i := range all {
		if err := t.checkBooking(tn, &all[i]); err != nil {
			return err
		}
	}
	t.books = true
	names := t.names(tn)
	for i := range all {
		t.appendBooking(tn, &all[i], names)
	}
	t.s.rollups.expand(t.s.now)
	return nil
}

func (t *txn) checkBooking(tn *accountState, b *schema.Booking) *schema.Error {
	var f schema.Faults
	f.ID("provider", "provider's ID", b.Provider)
	f.Check("reason", schema.NameFault("reason", b.Reason))
	if b.USD < -schema.MaxAmount || b.USD > schema.MaxAmount {
		f.Add("amount", "The amount cannot be more than %s, whether positive or negative.",
			t.s.amounts(schema.CapUSD).Text(schema.MaxAmount, ""))
	}
	if len(b.Chain) == 0 {
		f.Add("entity", "The booking does not say who spent the amount. Choose a team or customer.")
	}
	if err := f.Err(); err != nil {
		return err
	}
	if b.Key != "" {
		if known, _ := t.Get(schema.CorrectionIDKey(tn.ID, b.Key), &schema.CorrectionRow{}); known { // t has the error
			return schema.Conflict("An entry with the ID %q is already booked.", b.Key)
		}
	}
	return (&View{s: t.s}).CheckBookable(tn.ID, b.Days)
}

func (t *txn) appendBooking(tn *accountState, b *schema.Booking, names *ledger.Names) {
	line := schema.Line{Kind: b.Kind, Index: t.index, Settled: t.s.now, Corrects: b.Corrects, Correction: b.Key}
	line.Reason = t.concealReason(tn, b.Reason)
	line.Event = schema.Event{
		Account: tn.ID, Entities: b.Chain[:1], Chain: b.Chain, Member: b.Member, Model: b.Model, At: b.At, ReceivedAt: t.s.now,
		Usage: []schema.Quantity{
			{Capability: schema.CapBookedUSD, Amount: b.USD}, {Capability: schema.CapUSD, Amount: b.USD},
		},
		Billing: &schema.Billing{Stated: true},
		Metadata: map[string]string{
			schema.MetadataProvider: b.Provider, schema.MetadataDays: b.Days.First + "/" + b.Days.Last,
		},
	}
	e, first := &line.Event, b.Corrects
	if b.Exempt {
		e.Usage = schema.AddUsage(e.Usage, schema.CapExemptUSD, b.USD)
	}
	if first == 0 {
		noon, _ := b.Days.Noons(t.s.zone(tn.ID))
		e.At, first = min(noon, t.s.now), tn.ledgerSeq+1
		t.concealEvent(tn, e)
	}
	e.ID = schema.BookingIDPrefix + strconv.FormatUint(first, 10)
	t.chargeBooking(tn, &line, t.chargesOf(tn, b, names.Name(schema.SubjectMember, b.Member)))
	t.appendLine(tn, &line)
	t.rollUp(tn, e, 0)
	if b.Corrects != 0 {
		t.put(schema.CorrectionKey(tn.ID, b.Corrects, line.Seq), true)
	}
	if b.Key != "" {
		t.put(schema.CorrectionIDKey(tn.ID, b.Key), schema.CorrectionRow{Seq: line.Seq})
	}
}
