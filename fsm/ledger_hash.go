package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
)

// The lines of an account's ledger are chained: the hash of each line covers the line and the hash
// of the line before. A line that is altered, removed or inserted later breaks the chain from there
// on. One hash proves all lines up to it.
//
//	hash = SHA-256(hash of the line before, 32 zeros for the first of the chain | content)
//
// The content has only what an export of the ledger shows, so anybody can compute it from one. It
// is the fields below, in this order. A number has 8 bytes, big-endian, in two's complement if it
// is negative. A text is its length as a number, then its bytes. A flag is the number 0 or 1. A
// list is the number of its elements, then the elements. A field that the line does not have is an
// empty text, an empty list or 0.
//
//	number  1: the form of the content
//	text    account
//	number  seq
//	text    kind
//	text    event_id
//	bytes   body_hash, 32
//	list    entities: text
//	list    chain: text
//	text    key, member, model, service_tier
//	text    basis; left out in lines of the first release, which are all "told"
//	number  price_version
//	text    price_model
//	list    price_terms: text usage, text field, number quantity, number decimals, text price
//	flag    unpriced
//	list    usage, ascending by capability: text capability, number amount
//	number  at, received_at, settled_at: Unix milliseconds
//	number  node_number
//	number  index
//	text    reservation
//	flag    overage, late, unattributed
//	list    metadata, ascending by name: text name, text value
//	list    charges: number assignment_number, number period_start in Unix milliseconds, number amount, number drawn, number drawn_on
//	number  corrects
//	text    correction, reason
//	        and, only in a line that has any of them, the fields of appendBilling
//	        and, only in a line that has subjects:
//	number  -1, which no text has as its length
//	list    subjects, ascending by name: text name, text value
//
// Lists are sorted by bytes.

// chainForm is the form of a line's content.
const chainForm = 1

// ledgerMark is what is stored about an account's ledger as a whole.
type ledgerMark struct {
	Dropped     uint64   `msgpack:"d,omitempty"` // lines up to this one were dropped by retention
	DroppedHash [32]byte `msgpack:"h"`           // the hash of that line
	DroppedLast int64    `msgpack:"l,omitempty"` // the latest time of a dropped event, Unix milliseconds

	Retention Retention `msgpack:"r"`
	Exported  uint64    `msgpack:"e,omitempty"` // lines up to this one were acknowledged as exported

	Sealed  uint64 `msgpack:"s,omitempty"` // lines up to this one are in segments; see ledger_seal.go
	Evicted uint64 `msgpack:"v,omitempty"` // lines up to this one have left the store

	Filtered uint64 `msgpack:"f,omitempty"` // the first line whose block has a filter; 0: none. See ledger_index.go

	BrokenDown uint64 `msgpack:"b,omitempty"` // the first line that the breakdowns have; 0: none. See ledger_rollup_breakdown.go
	Gap        int64  `msgpack:"n,omitempty"` // the latest time of an event that was gone before it could be broken down

	Forgotten   uint64 `msgpack:"g,omitempty"` // the IDs of events up to this line may have left the store; see event_ids.go
	ForgottenAt int64  `msgpack:"t,omitempty"` // the latest time of such an event, Unix milliseconds

	PrunedBefore int64 `msgpack:"p,omitempty"` // budgets of periods before this time may be gone; see store_prune.go

	WriteOffs []WriteOff `msgpack:"w,omitempty"` // ascending, and no two adjacent; see ledger_write_off.go
	Closed    []timeSpan `msgpack:"x,omitempty"` // the times of written-off events whose IDs had left the store; "c" is legacyMark's
}

// lostUntil returns the latest time of an event that was dropped or written off, or the earliest time there is.
func (k *ledgerMark) lostUntil() int64 {
	until := int64(period.MinTime)
	if k.Dropped > 0 {
		until = k.DroppedLast
	}
	for _, w := range k.WriteOffs {
		until = max(until, w.LastAt)
	}
	return until
}

// ledgerChain is the present end of the chain of one account's lines.
type ledgerChain struct {
	head [32]byte // hash of the last line
}

// chainScratch is working memory for the hashes of lines.
type chainScratch struct {
	content []byte
	names   []string
}

// chainLine sets the hash of a line that has just been given its number.
func (t *txn) chainLine(tn *tenant, l *Line) {
	c := t.chainOf(tn)
	if t.legacy && l.Seq == 1 {
		t.putMark(tn)
	}
	l.Hash = t.s.chain.hash(&c.head, l, t.legacy)
	c.head = l.Hash
}

// chainOf returns the end of the chain of an account's lines. The first time, it reads the last
// line from the store. If the store fails, so does the whole Apply call.
func (t *txn) chainOf(tn *tenant) *ledgerChain {
	if tn.chain != nil {
		return tn.chain
	}
	c := &ledgerChain{}
	if before := tn.ledgerSeq - 1; before > 0 { // the line being applied has the next number
		var last Line
		if before == tn.mark.Dropped {
			c.head, tn.chain = tn.mark.DroppedHash, c
			return c
		}
		ok, err := t.get(ledgerKey(tn.ID, before), &last)
		if err == nil && !ok {
			t.fail(fmt.Errorf("line %d of account %q is missing", before, tn.ID))
		}
		if err != nil || !ok {
			return c
		}
		c.head = last.Hash
	}
	tn.chain = c
	return c
}

// ChainHash returns the hash that a line has after a line with the hash prev. prev is zero for the
// first line of a chain. Every field but Hash counts.
func (l *Line) ChainHash(prev [32]byte) [32]byte {
	var s chainScratch
	return s.hash(&prev, l, false)
}

// hash is ChainHash without allocation. legacy gives the hash of the first release.
func (s *chainScratch) hash(prev *[32]byte, l *Line, legacy bool) [32]byte {
	s.content = s.appendContent(append(s.content[:0], prev[:]...), l, legacy)
	return sha256.Sum256(s.content)
}

// appendContent appends what the hash of a line covers.
func (s *chainScratch) appendContent(b []byte, l *Line, legacy bool) []byte {
	e := &l.Event
	b = appendNumber(b, chainForm)
	b = appendText(b, e.Account)
	b = appendNumber(b, l.Seq)
	b = appendText(b, l.Kind)
	b = appendText(b, e.ID)
	b = append(b, e.Hash[:]...)
	b = appendTexts(b, e.Entities)
	b = appendTexts(b, e.Chain)
	b = appendText(b, e.Key)
	b = appendText(b, e.Member)
	b = appendText(b, e.Model)
	b = appendText(b, e.Tier.String())
	if !legacy || e.Basis != Told {
		b = appendText(b, e.Basis.String())
	}
	b = appendPricing(b, e.Pricing)
	b = appendUsage(b, e.Usage)
	b = appendNumber(b, uint64(e.At))
	b = appendNumber(b, uint64(e.ReceivedAt))
	b = appendNumber(b, uint64(l.Settled))
	b = appendNumber(b, uint64(e.Node))
	b = appendNumber(b, l.Index)
	b = appendText(b, e.Reservation)
	b = appendFlag(b, l.Overage)
	b = appendFlag(b, l.Late)
	b = appendFlag(b, e.Unattributed)
	b = s.appendMetadata(b, e.Metadata)
	b = appendNumber(b, uint64(len(e.Charges)))
	for i := range e.Charges {
		c := &e.Charges[i]
		b = appendNumber(b, c.Budget.Assignment)
		b = appendNumber(b, uint64(c.Budget.Start))
		b = appendNumber(b, uint64(c.Amount))
		b = appendNumber(b, uint64(c.Drawn))
		b = appendNumber(b, uint64(c.On))
	}
	b = appendNumber(b, l.Corrects)
	b = appendText(b, l.Correction)
	return appendSubjects(appendBilling(appendText(b, l.Reason), e.Billing), e.Subjects)
}

func appendSubjects(b []byte, s Subjects) []byte {
	if len(s) == 0 {
		return b
	}
	b = appendNumber(appendNumber(b, math.MaxUint64), uint64(bytes.Count(s, []byte("\n"))))
	for name, value := range s.All() {
		b = appendText(appendText(b, name), value)
	}
	return b
}

// appendPricing appends price_version, price_model, price_terms and unpriced.
func appendPricing(b []byte, p *Pricing) []byte {
	if p == nil {
		return appendFlag(appendNumber(appendText(appendNumber(b, 0), ""), 0), false)
	}
	b = appendNumber(b, p.Version)
	b = appendText(b, p.Model)
	b = appendNumber(b, uint64(len(p.Terms)))
	var scratch [64]byte // longer than any field's name and any price
	for i := range p.Terms {
		t := &p.Terms[i]
		b = appendText(b, t.Usage.String())
		b = appendText(b, t.Field.Append(scratch[:0]))
		b = appendNumber(b, uint64(t.Quantity))
		b = appendNumber(b, uint64(t.Decimals))
		b = appendText(b, t.Price.Append(scratch[:0]))
	}
	return appendFlag(b, p.Unpriced)
}

func (s *chainScratch) appendMetadata(b []byte, metadata map[string]string) []byte {
	b = appendNumber(b, uint64(len(metadata)))
	s.names = s.names[:0]
	for name := range metadata {
		s.names = append(s.names, name)
	}
	slices.Sort(s.names)
	for _, name := range s.names {
		b = appendText(appendText(b, name), metadata[name])
	}
	clear(s.names) // do not keep the texts in memory
	return b
}

func appendNumber(b []byte, n uint64) []byte { return binary.BigEndian.AppendUint64(b, n) }

func appendText[T ~string | ~[]byte](b []byte, s T) []byte {
	return append(appendNumber(b, uint64(len(s))), s...)
}

func appendTexts(b []byte, list []string) []byte {
	b = appendNumber(b, uint64(len(list)))
	for _, s := range list {
		b = appendText(b, s)
	}
	return b
}

func appendFlag(b []byte, f bool) []byte {
	if f {
		return appendNumber(b, 1)
	}
	return appendNumber(b, 0)
}

// The content of a line (see above) goes on with these fields if the line has any of them. So the
// hash of every other line is what it has always been.
//
//	text    requested_model
//	text    speed, region, size, quality, price_factor
//	flag    cost_stated
//	list    uncertain: text
//	list    provider_usage, ascending by name: text name, text number
//	list    parts: text model, service_tier, speed, region, size, quality, price_factor, list usage,
//	               number price_version, text price_model, list price_terms, flag unpriced
//
// price_as, price_source and price_revision only say where the terms were found, and are left out.

func appendBilling(b []byte, x *Billing) []byte {
	if x.plain() {
		return b
	}
	b = appendText(b, x.Requested)
	b = appendConditions(b, &x.Conditions)
	b = appendFlag(b, x.Stated)
	b = appendTexts(b, x.Uncertain)
	b = appendNumber(b, uint64(len(x.Reported)))
	for _, n := range x.Reported {
		b = appendText(appendText(b, n.Name), n.Value)
	}
	b = appendNumber(b, uint64(len(x.Parts)))
	for i := range x.Parts {
		p := &x.Parts[i]
		b = appendText(appendText(b, p.Model), p.Tier.String())
		b = appendPricing(appendUsage(appendConditions(b, &p.Conditions), p.Usage), p.Pricing)
	}
	return b
}

func appendConditions(b []byte, c *Conditions) []byte {
	for _, s := range [...]string{c.Speed, c.Region, c.Size, c.Quality, c.FactorText()} {
		b = appendText(b, s)
	}
	return b
}

// FactorText returns the factor in plain decimal notation, or "" if there is none.
func (c *Conditions) FactorText() string {
	if c.Factor == (price.Decimal{}) {
		return ""
	}
	return c.Factor.String()
}

func appendUsage(b []byte, usage []Quantity) []byte {
	b = appendNumber(b, uint64(len(usage)))
	for i := range usage {
		b = appendNumber(appendText(b, usage[i].Capability), uint64(usage[i].Amount))
	}
	return b
}
