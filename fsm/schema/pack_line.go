package schema

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// Packed values of the store, each after the byte PackedVersion:
//
//	line     flags | [kind] | sequence | index | settled at | [corrects | correction | reason] | [hash, 32 bytes] | event (see pack_event.go)
//	event id hash, 32 bytes | sequence of its line
//	budget   flags | assignment | start | limit | used | [forfeited] | mean | holder | generation | leases: node, amount | acknowledgements: node

// PackedVersion is the first byte of a packed value.
const PackedVersion = 2

// The flags of a line.
const (
	lineOverage byte = 1 << iota
	lineLate
	lineOfKind  // other than usage
	lineCorrect // it has a corrected line, a correction or a reason
	lineHash
)

// The flags of a budget.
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

const (
	minLeaseBytes = 2
	minAckBytes   = 1
)

// AppendLedgerLine appends a ledger line as it is stored.
func AppendLedgerLine(b []byte, p *EventPacker, l *Line) []byte {
	var flags byte
	set := func(flag byte, is bool) {
		if is {
			flags |= flag
		}
	}
	set(lineOverage, l.Overage)
	set(lineLate, l.Late)
	set(lineOfKind, l.Kind != KindUsage)
	set(lineCorrect, l.Corrects != 0 || l.Correction != "" || l.Reason != "")
	set(lineHash, l.Hash != [32]byte{})
	b = append(b, PackedVersion, flags)
	if flags&lineOfKind != 0 {
		b = AppendString(b, l.Kind)
	}
	b = binary.AppendUvarint(b, l.Seq)
	b = binary.AppendUvarint(b, l.Index)
	b = binary.AppendVarint(b, l.Settled)
	if flags&lineCorrect != 0 {
		b = AppendString(AppendString(binary.AppendUvarint(b, l.Corrects), l.Correction), l.Reason)
	}
	if flags&lineHash != 0 {
		b = append(b, l.Hash[:]...)
	}
	p.tables, p.near.n, p.start, p.received = nil, 0, 0, 0
	return p.event(b, &l.Event)
}

// unpackHead reads the fields before a line's event.
func (l *Line) unpackHead(u *Unpacker) {
	flags := u.flags(lineOverage | lineLate | lineOfKind | lineCorrect | lineHash)
	l.Overage, l.Late = flags&lineOverage != 0, flags&lineLate != 0
	l.Kind = KindUsage
	if flags&lineOfKind != 0 {
		l.Kind = u.String()
		u.Must(l.Kind != KindUsage)
	}
	l.Seq, l.Index, l.Settled = u.uvarint(), u.uvarint(), u.Varint()
	if flags&lineCorrect != 0 {
		l.Corrects, l.Correction, l.Reason = u.uvarint(), u.String(), u.String()
		u.Must(l.Corrects != 0 || l.Correction != "" || l.Reason != "")
	}
	if flags&lineHash != 0 {
		l.Hash = u.hash()
		u.Must(l.Hash != [32]byte{})
	}
}

func (l *Line) unpack(u *Unpacker) {
	l.unpackHead(u)
	x := eventUnpacker{Unpacker: u, mem: &UnpackMemory{}, near: &near{}}
	x.event(&l.Event)
}

func (d *EventRow) Append(b []byte) []byte {
	return binary.AppendUvarint(append(append(b, PackedVersion), d.Hash[:]...), d.Seq)
}

func (d *EventRow) unpack(u *Unpacker) { d.Hash, d.Seq = u.hash(), u.uvarint() }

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
	if b.Held != 0 || b.TightAt != 0 || HasVersion5Fields(b) { // no flag is left for them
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

// The flags, beside that of Asked, which say that a number follows.
const (
	budgetUnrelieved = 2
	budgetBooked     = 4
)

func HasVersion5Fields(b *lease.Budget) bool {
	return b.CarriedOut != 0 || b.Round != 0 || len(b.Awaited) > 0 || b.Asked || b.Unrelieved != 0 || b.Booked != 0
}

func appendAlertState(dst []byte, t *lease.AlertState) []byte {
	var pace byte
	if t.Pace {
		pace = 1
	}
	dst = binary.AppendVarint(append(dst, pace), t.Peak)
	dst = binary.AppendUvarint(dst, uint64(len(t.Limits)))
	for _, limit := range t.Limits {
		dst = binary.AppendVarint(dst, limit)
	}
	return dst
}

func unpackAlertState(t *lease.AlertState, u *Unpacker) {
	t.Pace = u.flags(1) != 0
	t.Peak = u.Varint()
	if n := u.Count(1); n > 0 {
		t.Limits = make([]int64, n)
	}
	for i := range t.Limits {
		t.Limits[i] = u.Varint()
	}
	u.Must(t.Pace || t.Peak != 0 || len(t.Limits) > 0)
}

func UnpackBudget(b *lease.Budget, u *Unpacker) {
	flags := u.flags(budgetUnlimited | budgetLeased | budgetForfeited | budgetAlerts |
		budgetRaised | budgetCarried | budgetOpen | budgetAllowed)
	b.Unlimited, b.Leased, b.Open = flags&budgetUnlimited != 0, flags&budgetLeased != 0, flags&budgetOpen != 0
	b.Key = u.budgetKey()
	b.Limit, b.Used, b.Forfeited, b.Raised, b.Carried = u.Varint(), u.Varint(), 0, 0, 0
	if flags&budgetForfeited != 0 {
		b.Forfeited = u.Varint()
		u.Must(b.Forfeited != 0)
	}
	if flags&budgetRaised != 0 {
		b.Raised = u.Varint()
		u.Must(b.Raised != 0)
	}
	if flags&budgetCarried != 0 {
		b.Carried = u.Varint()
		u.Must(b.Carried != 0)
	}
	if b.Allowed = 0; flags&budgetAllowed != 0 {
		b.Allowed = u.Varint()
		u.Must(b.Allowed != 0)
	}
	b.Avg = u.Varint()
	b.Holder, b.Gen = lease.NodeNum(u.Number(16)), uint32(u.Number(32))
	n := u.Count(minLeaseBytes)
	b.Leases = slices.Grow(b.Leases[:0], n)[:n] // reuse the memory of the lists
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
		u.Must(b.Held != 0 || b.TightAt != 0 || u.left() > 0)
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
			u.Must(b.Unrelieved != 0)
		}
		if last&budgetBooked != 0 {
			b.Booked = u.Varint()
			u.Must(b.Booked != 0)
		}
		u.Must(HasVersion5Fields(b))
	}
}

// packable is a value that has a packed form.
type packable interface{ unpack(u *Unpacker) }

// packedBudget makes a Budget packable. Package lease knows nothing of the stored form, so Budget has no method unpack.
type packedBudget struct{ *lease.Budget }

func (p packedBudget) unpack(u *Unpacker) { UnpackBudget(p.Budget, u) }

// unpackValue decodes a packed value. The result does not refer to v.
func unpackValue(v []byte, into any) error {
	if b, ok := into.(*lease.Budget); ok {
		into = packedBudget{b}
	}
	p, ok := into.(packable)
	if !ok {
		return fmt.Errorf("stored value is packed, and %T is not read so", into)
	}
	u := &Unpacker{B: v, Pos: 1}
	if _, numbers := into.(*EventRow); !numbers {
		u.Text = string(v)
	}
	p.unpack(u)
	if !u.Done() {
		return fmt.Errorf("stored value of %d bytes is damaged", len(v))
	}
	return nil
}

// PackedLine is the memory into which a LineReader reads packed lines.
type PackedLine struct {
	Unpacker
	mem  UnpackMemory
	near near
	line Line
}

// readPacked is read for a packed line.
func (l *LineReader) readPacked(value []byte) error {
	if l.packed == nil {
		l.packed = &PackedLine{}
	}
	p := l.packed
	p.Unpacker = Unpacker{B: value, Pos: 1, Text: StringView(value)}
	p.line.unpackHead(&p.Unpacker)
	p.mem.Reset()
	p.near.n = 0
	x := eventUnpacker{Unpacker: &p.Unpacker, mem: &p.mem, near: &p.near, passMetadata: true}
	head, e := &p.line, &p.line.Event
	x.event(e)
	if !p.Done() {
		return ErrLine
	}
	l.Settled, l.At, l.Chain, l.Usage = head.Settled, e.At, e.Chain, e.Usage
	l.Model, l.Key, l.Member, l.Unattributed = e.Model, e.Key, e.Member, e.Unattributed
	l.Unpriced, l.Basis = e.Pricing != nil && e.Pricing.Unpriced, e.Basis
	l.Parts, l.Uncertain, l.Subjects = e.Parts(), e.Uncertain(), e.Subjects
	return nil
}
