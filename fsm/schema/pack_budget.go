package schema

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// The flags of a packed budget. Each flag either is a boolean field, or announces a field that is not zero.
const (
	budgetUnlimited byte = 1 << iota
	budgetLeased
	budgetForfeited
	budgetAlerts
	budgetRaised
	budgetCarried
	budgetOpen
	budgetAllowed
)

// The flags in a packed budget's second flag byte. Each says that the Budget field of the same name is not zero and
// follows. Bit 0 of the byte, which has no constant, holds Budget.Asked.
const (
	budgetUnrelieved = 2
	budgetBooked     = 4
)

// The smallest packed sizes of the elements of a budget's lists. A reader uses them to reject impossible list lengths.
const (
	minLeaseBytes = 2
	minAckBytes   = 1
)

// AppendBudget appends the stored form of a budget to dst.
func AppendBudget(dst []byte, b *lease.Budget) []byte {
	var flags byte
	if b.Unlimited {
		flags |= budgetUnlimited
	}
	if b.Leased {
		flags |= budgetLeased
	}
	if b.Forfeited != 0 {
		flags |= budgetForfeited
	}
	if b.Alerts != nil {
		flags |= budgetAlerts
	}
	if b.Raised != 0 {
		flags |= budgetRaised
	}
	if b.Carried != 0 {
		flags |= budgetCarried
	}
	if b.Allowed != 0 {
		flags |= budgetAllowed
	}
	if b.Open {
		flags |= budgetOpen
	}
	dst = appendBudgetKey(append(dst, PackedVersion, flags), b.Key)
	dst = binary.AppendVarint(dst, b.Limit)
	dst = binary.AppendVarint(dst, b.Used)
	if b.Forfeited != 0 {
		dst = binary.AppendVarint(dst, b.Forfeited)
	}
	if b.Raised != 0 {
		dst = binary.AppendVarint(dst, b.Raised)
	}
	if b.Carried != 0 {
		dst = binary.AppendVarint(dst, b.Carried)
	}
	if b.Allowed != 0 {
		dst = binary.AppendVarint(dst, b.Allowed)
	}
	dst = binary.AppendVarint(dst, b.Avg)
	dst = binary.AppendUvarint(dst, uint64(b.Holder))
	dst = binary.AppendUvarint(dst, uint64(b.Gen))
	dst = binary.AppendUvarint(dst, uint64(len(b.Leases)))
	for _, l := range b.Leases {
		dst = binary.AppendVarint(binary.AppendUvarint(dst, uint64(l.Node)), l.Amount)
	}
	dst = binary.AppendUvarint(dst, uint64(len(b.Acks)))
	for _, n := range b.Acks {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	if b.Alerts != nil {
		dst = appendAlertState(dst, b.Alerts)
	}
	// No flag announces the fields below, because the first flag byte is full. A reader expects them if bytes remain.
	if b.Held != 0 || b.TightAt != 0 || HasVersion5Fields(b) {
		dst = binary.AppendVarint(binary.AppendVarint(dst, b.Held), b.TightAt)
	}
	if HasVersion5Fields(b) {
		dst = binary.AppendUvarint(binary.AppendVarint(dst, b.CarriedOut), uint64(b.Round))
		dst = binary.AppendUvarint(dst, uint64(len(b.Awaited)))
		for _, n := range b.Awaited {
			dst = binary.AppendUvarint(dst, uint64(n))
		}
		last := len(dst)
		dst = append(dst, 0)
		if b.Asked {
			dst[last] = 1
		}
		if b.Unrelieved != 0 {
			dst[last] |= budgetUnrelieved
			dst = binary.AppendVarint(dst, b.Unrelieved)
		}
		if b.Booked != 0 {
			dst[last] |= budgetBooked
			dst = binary.AppendVarint(dst, b.Booked)
		}
	}
	return dst
}

// HasVersion5Fields reports whether a budget needs the last, optional section of its packed encoding. Cluster version 5
// added that section.
func HasVersion5Fields(b *lease.Budget) bool {
	return b.CarriedOut != 0 || b.Round != 0 || len(b.Awaited) > 0 || b.Asked || b.Unrelieved != 0 || b.Booked != 0
}

// The flags of a packed lease.AlertState.
const (
	alertsPace = 1 << iota
	alertsExhaustion
	alertsShortfall
)

func appendAlertState(dst []byte, t *lease.AlertState) []byte {
	var flags byte
	if t.Pace {
		flags |= alertsPace
	}
	if t.Exhaustion != nil {
		flags |= alertsExhaustion
	}
	if t.Shortfall != nil {
		flags |= alertsShortfall
	}
	dst = binary.AppendVarint(append(dst, flags), t.Peak)
	dst = binary.AppendUvarint(dst, uint64(len(t.Limits)))
	for _, limit := range t.Limits {
		dst = binary.AppendVarint(dst, limit)
	}
	if t.Exhaustion != nil {
		dst = binary.AppendVarint(dst, t.Exhaustion.Level)
		dst = binary.AppendVarint(dst, int64(t.Exhaustion.Period))
	}
	if t.Shortfall != nil {
		dst = binary.AppendVarint(dst, t.Shortfall.Needed)
		dst = binary.AppendVarint(dst, t.Shortfall.Spent)
	}
	return dst
}

// UnpackBudget reads a packed budget into b. The unpacker must be positioned after the version byte. The memory of
// b.Leases and b.Acks is reused.
func UnpackBudget(b *lease.Budget, u *Unpacker) {
	flags := u.flags(budgetUnlimited | budgetLeased | budgetForfeited | budgetAlerts |
		budgetRaised | budgetCarried | budgetOpen | budgetAllowed)
	b.Unlimited, b.Leased, b.Open = flags&budgetUnlimited != 0, flags&budgetLeased != 0, flags&budgetOpen != 0
	b.Key = u.budgetKey()
	b.Limit, b.Used, b.Forfeited, b.Raised, b.Carried = u.Varint(), u.Varint(), 0, 0, 0
	if flags&budgetForfeited != 0 {
		b.Forfeited = u.Varint()
		u.Require(b.Forfeited != 0)
	}
	if flags&budgetRaised != 0 {
		b.Raised = u.Varint()
		u.Require(b.Raised != 0)
	}
	if flags&budgetCarried != 0 {
		b.Carried = u.Varint()
		u.Require(b.Carried != 0)
	}
	if b.Allowed = 0; flags&budgetAllowed != 0 {
		b.Allowed = u.Varint()
		u.Require(b.Allowed != 0)
	}
	b.Avg = u.Varint()
	b.Holder, b.Gen = lease.NodeNum(u.Number(16)), uint32(u.Number(32))
	n := u.Count(minLeaseBytes)
	b.Leases = slices.Grow(b.Leases[:0], n)[:n]
	for i := range b.Leases {
		b.Leases[i] = lease.Lease{Node: lease.NodeNum(u.Number(16)), Amount: u.Varint()}
	}
	n = u.Count(minAckBytes)
	b.Acks = slices.Grow(b.Acks[:0], n)[:n]
	for i := range b.Acks {
		b.Acks[i] = lease.NodeNum(u.Number(16))
	}
	b.Alerts = nil
	if flags&budgetAlerts != 0 {
		b.Alerts = new(lease.AlertState)
		unpackAlertState(b.Alerts, u)
	}
	if b.Held, b.TightAt = 0, 0; u.left() > 0 {
		b.Held, b.TightAt = u.Varint(), u.Varint()
		u.Require(b.Held != 0 || b.TightAt != 0 || u.left() > 0)
	}
	b.Unrelieved = 0
	b.Booked = 0
	if b.CarriedOut, b.Round, b.Awaited, b.Asked = 0, 0, nil, false; u.left() > 0 {
		b.CarriedOut, b.Round = u.Varint(), uint32(u.Number(32))
		for n := u.Count(minAckBytes); n > 0; n-- {
			b.Awaited = append(b.Awaited, lease.NodeNum(u.Number(16)))
		}
		last := u.flags(1 | budgetUnrelieved | budgetBooked)
		b.Asked = last&1 != 0
		if last&budgetUnrelieved != 0 {
			b.Unrelieved = u.Varint()
			u.Require(b.Unrelieved != 0)
		}
		if last&budgetBooked != 0 {
			b.Booked = u.Varint()
			u.Require(b.Booked != 0)
		}
		u.Require(HasVersion5Fields(b))
	}
}

func unpackAlertState(t *lease.AlertState, u *Unpacker) {
	flags := u.flags(alertsPace | alertsExhaustion | alertsShortfall)
	t.Pace = flags&alertsPace != 0
	t.Peak = u.Varint()
	if n := u.Count(1); n > 0 {
		t.Limits = make([]int64, n)
	}
	for i := range t.Limits {
		t.Limits[i] = u.Varint()
	}
	if flags&alertsExhaustion != 0 {
		t.Exhaustion = &lease.Exhaustion{Level: u.Varint(), Period: uint64(u.Varint())}
	}
	if flags&alertsShortfall != 0 {
		t.Shortfall = &lease.Shortfall{Needed: u.Varint(), Spent: u.Varint()}
	}
	u.Require(!t.IsEmpty())
}

// packedBudget adds the method unpack to lease.Budget, whose own package knows nothing of the stored form.
type packedBudget struct{ *lease.Budget }

func (p packedBudget) unpack(u *Unpacker) { UnpackBudget(p.Budget, u) }
