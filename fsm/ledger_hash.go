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
	"github.com/bursar-dev/bursar/fsm/replay"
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
	// Dropped is the last line that retention has dropped, or 0.
	Dropped uint64 `msgpack:"d,omitempty"`
	// DroppedHash is the hash of that line, from which the chain continues.
	DroppedHash [32]byte `msgpack:"h"`
	// DroppedLast is the latest time of a dropped event, in Unix milliseconds.
	DroppedLast int64 `msgpack:"l,omitempty"`

	// Retention says how long the account keeps its lines.
	Retention Retention `msgpack:"r"`
	// Exported is the last line whose export was acknowledged.
	Exported uint64 `msgpack:"e,omitempty"`

	// Sealed is the last line that is in a segment; see ledger_seal.go.
	Sealed uint64 `msgpack:"s,omitempty"`
	// Evicted is the last line that has left the store, and so is only in a segment.
	Evicted uint64 `msgpack:"v,omitempty"`

	// Filtered is the first line whose block has a filter, or 0; see ledger_index.go.
	Filtered uint64 `msgpack:"f,omitempty"`

	// BrokenDown is the first line that the breakdowns include, or 0; see ledger_rollup_breakdown.go.
	BrokenDown uint64 `msgpack:"b,omitempty"`
	// Gap is the latest time of an event that was gone before the breakdowns could include it.
	Gap int64 `msgpack:"n,omitempty"`

	// Forgotten is the last line whose event ID may have left the store; see event_ids.go.
	Forgotten uint64 `msgpack:"g,omitempty"`
	// ForgottenAt is the latest time of such an event, in Unix milliseconds.
	ForgottenAt int64 `msgpack:"t,omitempty"`

	// PrunedBefore is the time before which the budgets of old periods may be gone; see store_prune.go.
	PrunedBefore int64 `msgpack:"p,omitempty"`

	// WriteOffs lists the ranges of lines that were written off, ascending, with no two adjacent; see
	// ledger_write_off.go.
	WriteOffs []WriteOff `msgpack:"w,omitempty"`
	// Closed lists the times of written-off events whose IDs had left the store. Its tag is "x" because legacyMark uses
	// "c".
	Closed []timeSpan `msgpack:"x,omitempty"`
}

// lostUntil returns the latest time of an event that was dropped or written off. If there is none, it returns
// period.MinTime.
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
	// head is the hash of the last line.
	head [32]byte
}

// chainScratch is working memory for the hashes of lines.
type chainScratch struct {
	content []byte
	names   []string
}

// chainLine sets the hash of a line that has just been given its number.
func (t *txn) chainLine(account *accountState, line *Line) {
	chain := t.chainOf(account)
	if t.old(replay.FirstLedgerForm) && line.Seq == 1 {
		t.putMark(account)
	}
	line.Hash = t.s.chain.hash(&chain.head, line, t.old(replay.FirstLedgerForm))
	chain.head = line.Hash
}

// chainOf returns the end of the chain of an account's lines. The first time, it reads the last
// line from the store. If the store fails, so does the whole Apply call.
func (t *txn) chainOf(account *accountState) *ledgerChain {
	if account.chain != nil {
		return account.chain
	}
	chain := &ledgerChain{}
	// ledgerSeq already counts the line that is being appended.
	if before := account.ledgerSeq - 1; before > 0 {
		var last Line
		if before == account.mark.Dropped {
			chain.head = account.mark.DroppedHash
			account.chain = chain
			return chain
		}
		ok, err := t.get(ledgerKey(account.ID, before), &last)
		if err == nil && !ok {
			t.fail(fmt.Errorf("line %d of account %q is missing", before, account.ID))
		}
		if err != nil || !ok {
			return chain
		}
		chain.head = last.Hash
	}
	account.chain = chain
	return chain
}

// ChainHash returns the hash that a line has after a line with the hash prev. prev is zero for the
// first line of a chain. Every field but Hash counts.
func (line *Line) ChainHash(prev [32]byte) [32]byte {
	var s chainScratch
	return s.hash(&prev, line, false)
}

// hash is ChainHash without allocation. If legacy is true, it computes the hash as the first release did.
func (s *chainScratch) hash(prev *[32]byte, line *Line, legacy bool) [32]byte {
	s.content = s.appendContent(append(s.content[:0], prev[:]...), line, legacy)
	return sha256.Sum256(s.content)
}

// appendContent appends what the hash of a line covers.
func (s *chainScratch) appendContent(b []byte, line *Line, legacy bool) []byte {
	event := &line.Event
	b = appendNumber(b, chainForm)
	b = appendText(b, event.Account)
	b = appendNumber(b, line.Seq)
	b = appendText(b, line.Kind)
	b = appendText(b, event.ID)
	b = append(b, event.Hash[:]...)
	b = appendTexts(b, event.Entities)
	b = appendTexts(b, event.Chain)
	b = appendText(b, event.Key)
	b = appendText(b, event.Member)
	b = appendText(b, event.Model)
	b = appendText(b, event.Tier.String())
	if !legacy || event.Basis != Told {
		b = appendText(b, event.Basis.String())
	}
	b = appendPricing(b, event.Pricing)
	b = appendUsage(b, event.Usage)
	b = appendNumber(b, uint64(event.At))
	b = appendNumber(b, uint64(event.ReceivedAt))
	b = appendNumber(b, uint64(line.Settled))
	b = appendNumber(b, uint64(event.Node))
	b = appendNumber(b, line.Index)
	b = appendText(b, event.Reservation)
	b = appendFlag(b, line.Overage)
	b = appendFlag(b, line.Late)
	b = appendFlag(b, event.Unattributed)
	b = s.appendMetadata(b, event.Metadata)
	b = appendNumber(b, uint64(len(event.Charges)))
	for i := range event.Charges {
		charge := &event.Charges[i]
		b = appendNumber(b, charge.Budget.Assignment)
		b = appendNumber(b, uint64(charge.Budget.Start))
		b = appendNumber(b, uint64(charge.Amount))
		b = appendNumber(b, uint64(charge.Drawn))
		b = appendNumber(b, uint64(charge.On))
	}
	b = appendNumber(b, line.Corrects)
	b = appendText(b, line.Correction)
	b = appendText(b, line.Reason)
	b = appendBilling(b, event.Billing)
	return appendSubjects(b, event.Subjects)
}

func appendSubjects(b []byte, s Subjects) []byte {
	if len(s) == 0 {
		return b
	}
	b = appendNumber(b, math.MaxUint64)
	b = appendNumber(b, uint64(bytes.Count(s, []byte("\n"))))
	for name, value := range s.All() {
		b = appendText(b, name)
		b = appendText(b, value)
	}
	return b
}

// appendPricing appends price_version, price_model, price_terms and unpriced.
func appendPricing(b []byte, p *Pricing) []byte {
	if p == nil {
		b = appendNumber(b, 0)
		b = appendText(b, "")
		b = appendNumber(b, 0)
		return appendFlag(b, false)
	}
	b = appendNumber(b, p.Version)
	b = appendText(b, p.Model)
	b = appendNumber(b, uint64(len(p.Terms)))
	// The buffer is longer than any field's name and any price.
	var scratch [64]byte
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
		b = appendText(b, name)
		b = appendText(b, metadata[name])
	}
	// Clearing the names lets the garbage collector free them.
	clear(s.names)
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

func appendBilling(b []byte, billing *Billing) []byte {
	if billing.plain() {
		return b
	}
	b = appendText(b, billing.Requested)
	b = appendConditions(b, &billing.Conditions)
	b = appendFlag(b, billing.Stated)
	b = appendTexts(b, billing.Uncertain)
	b = appendNumber(b, uint64(len(billing.Reported)))
	for _, n := range billing.Reported {
		b = appendText(b, n.Name)
		b = appendText(b, n.Value)
	}
	b = appendNumber(b, uint64(len(billing.Parts)))
	for i := range billing.Parts {
		p := &billing.Parts[i]
		b = appendText(b, p.Model)
		b = appendText(b, p.Tier.String())
		b = appendConditions(b, &p.Conditions)
		b = appendUsage(b, p.Usage)
		b = appendPricing(b, p.Pricing)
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
		b = appendText(b, usage[i].Capability)
		b = appendNumber(b, uint64(usage[i].Amount))
	}
	return b
}
