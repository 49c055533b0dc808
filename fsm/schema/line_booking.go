package schema

import (
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
)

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

// BookingIDPrefix and the number of its first line are a booking's event id. Erasure does not reach ids.
const BookingIDPrefix = "booked~"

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
	Corrects uint64         `msgpack:"s,omitempty"`
	At       int64          `msgpack:"t,omitempty"`
	Undoes   bool           `msgpack:"n,omitempty"` // it makes Charges, and no others
	Charges  []lease.Charge `msgpack:"h,omitempty"`
}

// IsBooking reports whether a line is from a vendor's bill or a manual entry.
func (l *Line) IsBooking() bool { return l.Kind == KindBill || l.Kind == KindManual }

// Booking returns what a line has booked, as a correction of it begins.
func (l *Line) Booking() Booking {
	e := &l.Event
	first, last, _ := strings.Cut(e.Metadata[MetadataDays], "/")
	return Booking{
		Kind: l.Kind, Provider: e.Metadata[MetadataProvider], Chain: e.Chain, Member: e.Member, Model: e.Model,
		Days: Days{first, last}, USD: AmountOf(e.Usage, CapUSD), Corrects: BookingLine(e.ID), At: e.At,
		Exempt: HasCapability(e.Usage, CapExemptUSD),
	}
}

// BookingLine returns the first line of the booking with an event id, or 0.
func BookingLine(id string) uint64 {
	number, isBooking := strings.CutPrefix(id, BookingIDPrefix)
	seq, err := strconv.ParseUint(number, 10, 64)
	if !isBooking || err != nil {
		return 0
	}
	return seq
}

// Spenders returns those whose budgets a booking concerns. member is its member's name.
func (b *Booking) Spenders(member string) (all []Spender) {
	if b.Exempt {
		return nil
	}
	for _, id := range b.Chain {
		all = append(all, Spender{Entity: id})
		if member != "" {
			all = append(all, Spender{id, NormalSubject(SubjectMember + ":" + member)})
		}
	}
	return all
}

// AmountInPeriod returns how much of a sum counts in a new budget's period. Sums do not say which days a booking has, so a period
// that is shorter than a month takes none.
func AmountInPeriod(usage []Quantity, capability string, start, end int64) (amount int64) {
	leftOut := CapExemptUSD
	if IsBookedAs(capability) && !HoldsAMonth(start, end) {
		leftOut = CapBookedUSD
	}
	for _, q := range usage {
		if q.Capability == capability {
			amount += q.Amount
		}
		if q.Capability == leftOut && IsDollars(capability) {
			amount -= q.Amount
		}
	}
	return amount
}

// HoldsAMonth reports whether a period is at least as long as some month.
func HoldsAMonth(start, end int64) bool { return end-27*MsPerDay > start }

// IsDollars reports whether a capability counts what providers cost.
func IsDollars(capability string) bool { return IsBookedAs(capability) || capability == CapExemptUSD }

// IsBookedAs reports whether every booking has its amount in a capability.
func IsBookedAs(capability string) bool { return capability == CapUSD || capability == CapBookedUSD }
