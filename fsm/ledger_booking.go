package fsm

import (
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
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

// The kinds of lines that are bookings.
const (
	KindBill   = "bill"
	KindManual = "manual"
)

// CapBookedUSD is the part of CapUSD that bookings have.
const CapBookedUSD = "booked_usd"

// CapExemptUSD is the part of CapBookedUSD that no budget counts. It is an amount, so that a backfill finds it in sums.
const CapExemptUSD = "booked_exempt_usd"

// MetadataDays is the name under which a booking's line has its Days.
const MetadataDays = "bursar.days"

// MaxBookings bounds the lines of one command, which then takes some milliseconds.
const MaxBookings = 500

// bookingIDPrefix and the number of its first line are a booking's event id. Erasure does not reach ids.
const bookingIDPrefix = "booked~"

// Days are consecutive dates of an account, each as 2026-01-31. Both ends are included.
type Days struct {
	First string `msgpack:"f"`
	Last  string `msgpack:"l"`
}

// Holds reports whether all of some other days are among these.
func (d Days) Holds(o Days) bool { return d.First <= o.First && o.Last <= d.Last }

// Overlaps reports whether any of them is.
func (d Days) Overlaps(o Days) bool { return d.First <= o.Last && o.First <= d.Last }

// Noons returns noon of the first and of the last day. Unlike midnight, noon has the same date in most other zones.
func (d Days) Noons(zone period.Zone) (first, last int64) {
	noon := func(date string) int64 {
		t, _ := time.ParseInLocation(time.DateTime, date+" 12:00:00", zone.Location()) // CheckBookable refuses the zero time
		return t.UnixMilli()
	}
	return noon(d.First), noon(d.Last)
}

// Booking is one line to book.
type Booking struct {
	Kind     string   `msgpack:"k"`
	Key      string   `msgpack:"i,omitempty"` // counts once, and finds the line by Machine.Correction
	Provider string   `msgpack:"p"`
	Chain    []string `msgpack:"c"`           // its entity, and that one's ancestors
	Member   string   `msgpack:"m,omitempty"` // with Corrects: as that line has it
	Model    string   `msgpack:"o,omitempty"`
	Days     Days     `msgpack:"d"`
	USD      int64    `msgpack:"u"`
	Reason   string   `msgpack:"r,omitempty"`
	Exempt   bool     `msgpack:"x,omitempty"` // from every budget

	// Of one that changes an earlier booking.
	Corrects uint64   `msgpack:"s,omitempty"`
	At       int64    `msgpack:"t,omitempty"`
	Undoes   bool     `msgpack:"n,omitempty"` // it makes Charges, and no others
	Charges  []Charge `msgpack:"h,omitempty"`
}

// IsBooking reports whether a line is from a vendor's bill or a manual entry.
func (l *Line) IsBooking() bool { return l.Kind == KindBill || l.Kind == KindManual }

// Booking returns what a line has booked, as a correction of it begins.
func (l *Line) Booking() Booking {
	e := &l.Event
	first, last, _ := strings.Cut(e.Metadata[MetadataDays], "/")
	return Booking{
		Kind: l.Kind, Provider: e.Metadata[MetadataProvider], Chain: e.Chain, Member: e.Member, Model: e.Model,
		Days: Days{first, last}, USD: amountOf(e.Usage, CapUSD), Corrects: bookingLine(e.ID), At: e.At,
		Exempt: has(e.Usage, CapExemptUSD),
	}
}

// CostOfCalls returns the usd of some usage without what was booked.
func CostOfCalls(usage []Quantity) int64 {
	return saturate.Sub(amountOf(usage, CapUSD), amountOf(usage, CapBookedUSD))
}

// bookingLine returns the first line of the booking with an event id, or 0.
func bookingLine(id string) uint64 {
	number, isBooking := strings.CutPrefix(id, bookingIDPrefix)
	seq, err := strconv.ParseUint(number, 10, 64)
	if !isBooking || err != nil {
		return 0
	}
	return seq
}

// CheckBookable refuses days whose earlier bookings the ledger may have lost, since they would be booked twice.
func (v *View) CheckBookable(account string, d Days) *Error {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return notFound("There is no account %q.", account)
	}
	zone := v.s.zone(account)
	first, last := d.Noons(zone)
	if first <= 0 || last < first {
		return Invalid("days", "The dates %q to %q are not a valid range. Use dates from 1970 on, the earlier one first.", d.First, d.Last)
	}
	start, _ := zone.Day(first)
	kept := int64(tn.mark.Retention.Days)
	if kept > 0 && first < v.s.now-kept*msPerDay {
		return conflict("Nothing can be booked on %s, because the account keeps its ledger for only %d days. Book the amount on a later day.", d.First, kept)
	}
	if tn.refusesNew(start) {
		return conflict("Nothing can be booked on %s, because the ledger's records for that day have expired or were lost. Book the amount on a later day.", d.First)
	}
	return nil
}

// book writes bookings, all or none.
func (t *txn) book(account string, all []Booking) *Error {
	tn, err := t.account(account)
	if err != nil {
		return err
	}
	if len(all) > MaxBookings {
		return Invalid("lines", "The booking has %d lines. Send at most %d at a time.", len(all), MaxBookings)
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

func (t *txn) checkBooking(tn *accountState, b *Booking) *Error {
	var f Faults
	f.ID("provider", "provider's ID", b.Provider)
	f.check("reason", nameFault("reason", b.Reason))
	if b.USD < -MaxAmount || b.USD > MaxAmount {
		f.Add("amount", "The amount cannot be more than %s, whether positive or negative.",
			t.s.amounts(CapUSD).text(MaxAmount, ""))
	}
	if len(b.Chain) == 0 {
		f.Add("entity", "The booking does not say who spent the amount. Choose a team or customer.")
	}
	if err := f.Err(); err != nil {
		return err
	}
	if b.Key != "" {
		if known, _ := t.get(correctionIDKey(tn.ID, b.Key), &corrected{}); known { // t has the error
			return conflict("An entry with the ID %q is already booked.", b.Key)
		}
	}
	return (&View{s: t.s}).CheckBookable(tn.ID, b.Days)
}

func (t *txn) appendBooking(tn *accountState, b *Booking, names *Names) {
	line := Line{Kind: b.Kind, Index: t.index, Settled: t.s.now, Corrects: b.Corrects, Correction: b.Key}
	line.Reason = t.concealReason(tn, b.Reason)
	line.Event = Event{
		Account: tn.ID, Entities: b.Chain[:1], Chain: b.Chain, Member: b.Member, Model: b.Model, At: b.At, ReceivedAt: t.s.now,
		Usage:    []Quantity{{CapBookedUSD, b.USD}, {CapUSD, b.USD}},
		Billing:  &Billing{Stated: true},
		Metadata: map[string]string{MetadataProvider: b.Provider, MetadataDays: b.Days.First + "/" + b.Days.Last},
	}
	e, first := &line.Event, b.Corrects
	if b.Exempt {
		e.Usage = plus(e.Usage, CapExemptUSD, b.USD)
	}
	if first == 0 {
		noon, _ := b.Days.Noons(t.s.zone(tn.ID))
		e.At, first = min(noon, t.s.now), tn.ledgerSeq+1
		t.concealEvent(tn, e)
	}
	e.ID = bookingIDPrefix + strconv.FormatUint(first, 10)
	t.chargeBooking(tn, &line, t.chargesOf(tn, b, names.Name(SubjectMember, b.Member)))
	t.appendLine(tn, &line)
	t.rollUp(tn, e, 0)
	if b.Corrects != 0 {
		t.put(correctionKey(tn.ID, b.Corrects, line.Seq), true)
	}
	if b.Key != "" {
		t.put(correctionIDKey(tn.ID, b.Key), corrected{Seq: line.Seq})
	}
}
