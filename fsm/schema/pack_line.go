package schema

import "encoding/binary"

// The flags of a packed ledger line. lineOfKind says that Line.Kind is written; ordinary usage omits the kind.
// lineCorrect says that the fields of a correction are written: the corrected line, the correction's ID and the reason.
const (
	lineOverage byte = 1 << iota
	lineLate
	lineOfKind
	lineCorrect
	lineHash
)

// AppendLedgerLine appends the stored form of a ledger line to b. The packer is only scratch memory.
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

// unpackHead reads the fields of a packed ledger line that come before the line's event.
func (l *Line) unpackHead(u *Unpacker) {
	flags := u.flags(lineOverage | lineLate | lineOfKind | lineCorrect | lineHash)
	l.Overage, l.Late = flags&lineOverage != 0, flags&lineLate != 0
	l.Kind = KindUsage
	if flags&lineOfKind != 0 {
		l.Kind = u.String()
		u.Require(l.Kind != KindUsage)
	}
	l.Seq, l.Index, l.Settled = u.uvarint(), u.uvarint(), u.Varint()
	if flags&lineCorrect != 0 {
		l.Corrects, l.Correction, l.Reason = u.uvarint(), u.String(), u.String()
		u.Require(l.Corrects != 0 || l.Correction != "" || l.Reason != "")
	}
	if flags&lineHash != 0 {
		l.Hash = u.hash()
		u.Require(l.Hash != [32]byte{})
	}
}

func (l *Line) unpack(u *Unpacker) {
	l.unpackHead(u)
	x := eventUnpacker{Unpacker: u, mem: &UnpackMemory{}, near: &near{}}
	x.event(&l.Event)
}

// Append appends the stored form of an event's deduplication record to b.
func (d *EventRow) Append(b []byte) []byte {
	return binary.AppendUvarint(append(append(b, PackedVersion), d.Hash[:]...), d.Seq)
}

func (d *EventRow) unpack(u *Unpacker) { d.Hash, d.Seq = u.hash(), u.uvarint() }
