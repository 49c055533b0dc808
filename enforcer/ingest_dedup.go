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
// line, so its form never changes. An event with parts must have been joined.
func CanonicalHash(ev *fsm.Event, given bool) [32]byte {
	b := make([]byte, 0, 512)
	b = append(b, canonicalVersion)
	b = appendSized(b, ev.Account)
	b = appendSized(b, ev.ID)
	b = appendList(b, ev.Entities)
	b = appendQuantities(b, ev.Usage)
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
	if ev.Billing != nil {
		b = appendBilling(append(b, 0, 0), ev.Billing) // nor is a basis here
	}
	if len(ev.Subjects) > 0 {
		b = appendSized(append(b, 0, canonicalSubjects), string(ev.Subjects))
	}
	return sha256.Sum256(b)
}

const (
	canonicalVersion  = 1
	canonicalSubjects = 0xff // no basis has this number
)

func appendSized(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendList(b []byte, list []string) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, s := range list {
		b = appendSized(b, s)
	}
	return b
}

func appendQuantities(b []byte, usage []fsm.Quantity) []byte {
	b = binary.AppendUvarint(b, uint64(len(usage)))
	for _, q := range usage {
		b = binary.AppendVarint(appendSized(b, q.Capability), q.Amount)
	}
	return b
}

func appendBilling(b []byte, x *fsm.Billing) []byte {
	conditions := func(c *fsm.Conditions) {
		b = appendList(appendList(b, c.PriceAs), []string{c.Served, c.Speed, c.Region, c.Size, c.Quality, c.FactorText()})
	}
	conditions(&x.Conditions)
	b = binary.AppendUvarint(b, uint64(len(x.Parts)))
	for i := range x.Parts {
		p := &x.Parts[i]
		b = appendQuantities(append(appendSized(b, p.Model), byte(p.Tier)), p.Usage)
		conditions(&p.Conditions)
	}
	b = binary.AppendUvarint(appendList(b, x.Uncertain), uint64(len(x.Reported)))
	for _, n := range x.Reported {
		b = appendSized(appendSized(b, n.Name), n.Value)
	}
	if x.Stated {
		b = append(b, 1)
	}
	return b
}
