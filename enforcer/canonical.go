package enforcer

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
)

// CanonicalHash identifies the content of an event as its sender sent it. Two events with the same
// id are duplicates if their hashes are equal, and a conflict if they are not. The hash does not
// depend on the encoding, on the order of fields, or on how a time is written. It does not cover
// what this node adds: derived amounts, prices, the time of receipt. given says whether the sender
// gave a time; if not, the time is left out, because each retry would have another.
//
// The hash is SHA-256 over a version byte and the fields in fixed order. Each field has its length,
// each list and map its count, and maps are sorted by key. The ledger keeps the hash as long as the
// line, so its form never changes.
func CanonicalHash(ev *fsm.Event, given bool) [32]byte {
	b := make([]byte, 0, 512)
	b = append(b, canonicalVersion)
	b = appendSized(b, ev.Account)
	b = appendSized(b, ev.ID)
	b = binary.AppendUvarint(b, uint64(len(ev.Entities)))
	for _, id := range ev.Entities {
		b = appendSized(b, id)
	}
	b = binary.AppendUvarint(b, uint64(len(ev.Usage)))
	for _, q := range ev.Usage {
		b = appendSized(b, q.Capability)
		b = binary.AppendVarint(b, q.Amount)
	}
	b = appendSized(b, ev.Key)
	b = appendSized(b, ev.Member)
	b = appendSized(b, ev.Model)
	b = appendSized(b, ev.Reservation)
	if given {
		b = binary.AppendVarint(append(b, 1), ev.At)
	} else {
		b = append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(ev.Metadata)))
	for _, k := range slices.Sorted(maps.Keys(ev.Metadata)) {
		b = appendSized(b, k)
		b = appendSized(b, ev.Metadata[k])
	}
	if ev.Tier != price.Standard {
		b = append(b, byte(ev.Tier)) // the standard tier, which callers do not name, adds nothing
	}
	if ev.Basis != fsm.Told {
		b = append(b, 0, byte(ev.Basis)) // a tier is never 0
	}
	return sha256.Sum256(b)
}

const canonicalVersion = 1

func appendSized(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}
