package schema

import (
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
)

// The kinds of ledger lines that are bookings: costs from a provider's bill or a manual entry, and not from a call.
const (
	KindBill   = "bill"
	KindManual = "manual"
)

// CapBookedUSD counts the part of CapUSD that comes from bills and manual entries, and not from calls.
const CapBookedUSD = "booked_usd"

// CapExemptUSD counts the costs from bills and manual entries that are exempt from every budget. The exemption is
// recorded as an amount, so that a new budget can subtract it from the stored totals of earlier usage.
const CapExemptUSD = "booked_exempt_usd"

// MetadataDays is the metadata key under which a booking's ledger line records the dates it covers, as "FIRST/LAST".
const MetadataDays = "bursar.days"

// BookingIDPrefix, followed by the number of a booking's first ledger line, is the booking's event ID. The ID contains
// no name, because erasing a person does not change IDs.
const BookingIDPrefix = "booked~"

// Booking describes a ledger line to write for a cost that is not a call: a row of a provider's bill, or a manual
// entry. USD is in nano-dollars, and may be negative. See fsm/ledger_booking.go.
type Booking struct {
	Kind string `msgpack:"k"`
	// Key is an idempotency key: a booking is written once for each Key. fsm.Machine.Correction looks up its line.
	Key      string `msgpack:"i,omitempty"`
	Provider string `msgpack:"p"`
	// Chain lists the entity that is charged, followed by the entity's ancestors.
	Chain []string `msgpack:"c"`
	// Member is the member who is charged. If Corrects is set, Member is the name or pseudonym in the earlier line.
	Member string `msgpack:"m,omitempty"`
	Model  string `msgpack:"o,omitempty"`
	Days   Days   `msgpack:"d"`
	USD    int64  `msgpack:"u"`
	Reason string `msgpack:"r,omitempty"`
	// Exempt is true if no budget counts the booking.
	Exempt bool `msgpack:"x,omitempty"`

	// Corrects is the first ledger line of an earlier booking that this booking changes. In a booking that changes no
	// earlier one, Corrects, At, Undoes and Charges are zero.
	Corrects uint64 `msgpack:"s,omitempty"`
	At       int64  `msgpack:"t,omitempty"`
	// Undoes is true if the booking takes back an amount booked earlier. It then changes only budgets in Charges.
	Undoes  bool           `msgpack:"n,omitempty"`
	Charges []lease.Charge `msgpack:"h,omitempty"`
}

// Spenders returns the owners of the budgets that the booking may charge: the charged entity, its ancestors, and the
// given member at each of those entities. It returns nil for a booking that is exempt from budgets.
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

// IsBooking reports whether the ledger line comes from a provider's bill or a manual entry.
func (l *Line) IsBooking() bool { return l.Kind == KindBill || l.Kind == KindManual }

// Booking rebuilds the Booking that a ledger line records, with Corrects set to the booking's first ledger line.
func (l *Line) Booking() Booking {
	e := &l.Event
	first, last, _ := strings.Cut(e.Metadata[MetadataDays], "/")
	return Booking{
		Kind: l.Kind, Provider: e.Metadata[MetadataProvider], Chain: e.Chain, Member: e.Member, Model: e.Model,
		Days: Days{first, last}, USD: AmountOf(e.Usage, CapUSD), Corrects: BookingLine(e.ID), At: e.At,
		Exempt: HasCapability(e.Usage, CapExemptUSD),
	}
}

// BookingLine returns the number of a booking's first ledger line, given its event ID. It returns 0 for any other ID.
func BookingLine(id string) uint64 {
	number, isBooking := strings.CutPrefix(id, BookingIDPrefix)
	seq, err := strconv.ParseUint(number, 10, 64)
	if !isBooking || err != nil {
		return 0
	}
	return seq
}

// Days is a range of dates in the account's time zone, each written as 2026-01-31. Both ends are included.
type Days struct {
	First string `msgpack:"f"`
	Last  string `msgpack:"l"`
}

// Contains reports whether this range of dates contains the whole of the other range.
func (d Days) Contains(other Days) bool { return d.First <= other.First && other.Last <= d.Last }

// Overlaps reports whether the two ranges of dates have a day in common.
func (d Days) Overlaps(other Days) bool { return d.First <= other.Last && other.First <= d.Last }

// Noons returns noon of the first and of the last day, in Unix milliseconds. Unlike midnight, noon has the same date in
// most other time zones.
func (d Days) Noons(zone period.Zone) (first, last int64) {
	noon := func(date string) int64 {
		// A malformed date yields the zero time, which CheckBookable refuses.
		t, _ := time.ParseInLocation(time.DateTime, date+" 12:00:00", zone.Location())
		return t.UnixMilli()
	}
	return noon(d.First), noon(d.Last)
}

// AmountInPeriod returns how much of a capability in usage, a stored total, counts towards a new budget for the period
// [start, end). It subtracts the bookings (costs from bills and manual entries) that are exempt from budgets. For a
// period shorter than a month it subtracts all bookings, because totals do not record which days a booking covers.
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

// HoldsAMonth reports whether the period [start, end), in Unix milliseconds, is longer than 27 days, as any month is.
func HoldsAMonth(start, end int64) bool { return end-27*DayMS > start }

// IsDollars reports whether a capability counts providers' costs in dollars: CapUSD, CapBookedUSD or CapExemptUSD.
func IsDollars(capability string) bool { return IsBookedAs(capability) || capability == CapExemptUSD }

// IsBookedAs reports whether a capability is CapUSD or CapBookedUSD. Every booking records its amount under both.
func IsBookedAs(capability string) bool { return capability == CapUSD || capability == CapBookedUSD }
