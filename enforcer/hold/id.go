package hold

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// ID identifies a reservation. It says which node made the reservation, and in which of its
// boots. Rnd makes the id hard to guess.
type ID struct {
	Node lease.NodeNum
	Boot uint32
	Seq  uint64
	Rnd  uint32
}

// IDLen is the length of the text form.
const IDLen = len(prefix) + 2*rawBytes

// The text form is prefix, followed by the fields in big-endian order as lower-case hex.
const (
	prefix   = "rsv_"
	rawBytes = 2 + 4 + 8 + 4
)

// ParseID reads the text form. Each id has exactly one.
func ParseID(text []byte) (id ID, ok bool) {
	if len(text) != IDLen || string(text[:len(prefix)]) != prefix {
		return ID{}, false
	}
	for _, c := range text[len(prefix):] {
		if c >= 'A' && c <= 'F' {
			return ID{}, false
		}
	}
	var raw [rawBytes]byte
	if _, err := hex.Decode(raw[:], text[len(prefix):]); err != nil {
		return ID{}, false
	}
	return ID{
		Node: lease.NodeNum(binary.BigEndian.Uint16(raw[0:])),
		Boot: binary.BigEndian.Uint32(raw[2:]),
		Seq:  binary.BigEndian.Uint64(raw[6:]),
		Rnd:  binary.BigEndian.Uint32(raw[14:]),
	}, true
}

// AppendText appends the text form, which is IDLen bytes long.
func (id ID) AppendText(b []byte) []byte {
	var raw [rawBytes]byte
	binary.BigEndian.PutUint16(raw[0:], uint16(id.Node))
	binary.BigEndian.PutUint32(raw[2:], id.Boot)
	binary.BigEndian.PutUint64(raw[6:], id.Seq)
	binary.BigEndian.PutUint32(raw[14:], id.Rnd)
	b = append(b, prefix...)
	return hex.AppendEncode(b, raw[:])
}

// String returns the text form.
func (id ID) String() string { return string(id.AppendText(nil)) }

// Compare orders ids by node, boot and sequence, so those of one node by age.
func (id ID) Compare(o ID) int {
	return cmp.Or(cmp.Compare(id.Node, o.Node), cmp.Compare(id.Boot, o.Boot),
		cmp.Compare(id.Seq, o.Seq), cmp.Compare(id.Rnd, o.Rnd))
}
