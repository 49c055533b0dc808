package schema

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// The lines of an account's ledger form a hash chain: each line's hash covers the line and the previous line's hash. A
// line that is later altered, removed or inserted breaks the chain from there on. So one hash proves all earlier lines.
//
//	hash = SHA-256(hash of the previous line, or 32 zeros for the first line | content)
//
// The content includes only fields that an export of the ledger shows, so anybody can recompute the hashes from an
// export. A number has 8 bytes, big-endian, in two's complement if it is negative. A text is its length as a number,
// then its bytes. A flag is the number 0 or 1. A list is the number of its elements, then the elements. Names are
// sorted by their bytes. A field that the line lacks is an empty text, an empty list or 0. The fields, in order:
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
//	list    charges: number assignment_number, number period_start in Unix milliseconds, number amount,
//	                 number drawn, number drawn_on
//	number  corrects
//	text    correction, reason
//
// The billing fields follow only if the line has any of them, so that lines without them keep their earlier hashes:
//
//	text    requested_model
//	text    speed, region, size, quality, price_factor
//	flag    cost_stated
//	list    uncertain: text
//	list    provider_usage, ascending by name: text name, text number
//	list    parts: text model, service_tier, speed, region, size, quality, price_factor, list usage,
//	               number price_version, text price_model, list price_terms, flag unpriced
//
// The subjects come last, and only if the line has any:
//
//	number  -1, which cannot be the length of a text
//	list    subjects, ascending by name: text name, text value
//
// price_as, price_source and price_revision only say where the prices were found, and are not hashed.

// chainForm is the version of the format in which a ledger line is hashed. The hashed content begins with it.
const chainForm = 1

// LedgerChain is the current end of the hash chain of one account's ledger.
type LedgerChain struct {
	// Head is the hash of the account's last ledger line.
	Head [32]byte
}

// ChainHash computes the line's hash, given the hash prev of the previous line. prev is zero for an account's first
// line. The line's own Hash field is ignored.
func (line *Line) ChainHash(prev [32]byte) [32]byte {
	var s ChainScratch
	return s.Hash(&prev, line, false)
}

// ChainScratch holds buffers that are reused for hashing ledger lines. The zero value is ready to use.
type ChainScratch struct {
	content []byte
	names   []string
}

// Hash computes a line's hash as Line.ChainHash does, but reuses buffers. If legacy is true, Hash uses the format of
// the first release, which leaves out the event's Basis if the usage was reported (Told).
func (s *ChainScratch) Hash(prev *[32]byte, line *Line, legacy bool) [32]byte {
	s.content = s.appendContent(append(s.content[:0], prev[:]...), line, legacy)
	return sha256.Sum256(s.content)
}

// appendContent appends the fields of a ledger line that the line's hash covers.
func (s *ChainScratch) appendContent(b []byte, line *Line, legacy bool) []byte {
	event := &line.Event
	b = AppendNumber(b, chainForm)
	b = AppendText(b, event.Account)
	b = AppendNumber(b, line.Seq)
	b = AppendText(b, line.Kind)
	b = AppendText(b, event.ID)
	b = append(b, event.Hash[:]...)
	b = AppendTexts(b, event.Entities)
	b = AppendTexts(b, event.Chain)
	b = AppendText(b, event.Key)
	b = AppendText(b, event.Member)
	b = AppendText(b, event.Model)
	b = AppendText(b, event.Tier.String())
	if !legacy || event.Basis != Told {
		b = AppendText(b, event.Basis.String())
	}
	b = appendPricing(b, event.Pricing)
	b = appendUsage(b, event.Usage)
	b = AppendNumber(b, uint64(event.At))
	b = AppendNumber(b, uint64(event.ReceivedAt))
	b = AppendNumber(b, uint64(line.Settled))
	b = AppendNumber(b, uint64(event.Node))
	b = AppendNumber(b, line.Index)
	b = AppendText(b, event.Reservation)
	b = appendFlag(b, line.Overage)
	b = appendFlag(b, line.Late)
	b = appendFlag(b, event.Unattributed)
	b = s.appendMetadata(b, event.Metadata)
	b = AppendNumber(b, uint64(len(event.Charges)))
	for i := range event.Charges {
		charge := &event.Charges[i]
		b = AppendNumber(b, charge.Budget.Assignment)
		b = AppendNumber(b, uint64(charge.Budget.Start))
		b = AppendNumber(b, uint64(charge.Amount))
		b = AppendNumber(b, uint64(charge.Drawn))
		b = AppendNumber(b, uint64(charge.On))
	}
	b = AppendNumber(b, line.Corrects)
	b = AppendText(b, line.Correction)
	b = AppendText(b, line.Reason)
	b = appendBilling(b, event.Billing)
	return appendSubjects(b, event.Subjects)
}

func (s *ChainScratch) appendMetadata(b []byte, metadata map[string]string) []byte {
	b = AppendNumber(b, uint64(len(metadata)))
	s.names = s.names[:0]
	for name := range metadata {
		s.names = append(s.names, name)
	}
	sorting.Strings(s.names)
	for _, name := range s.names {
		b = AppendText(b, name)
		b = AppendText(b, metadata[name])
	}
	// s.names is reused, so clear it to let the garbage collector free the metadata's keys.
	clear(s.names)
	return b
}

// appendPricing appends the hashed fields price_version, price_model, price_terms and unpriced.
func appendPricing(b []byte, p *Pricing) []byte {
	if p == nil {
		b = AppendNumber(b, 0)
		b = AppendText(b, "")
		b = AppendNumber(b, 0)
		return appendFlag(b, false)
	}
	b = AppendNumber(b, p.Version)
	b = AppendText(b, p.Model)
	b = AppendNumber(b, uint64(len(p.Terms)))
	// 64 bytes hold the name of any price field and the text of any price, so the buffer never has to grow.
	var scratch [64]byte
	for i := range p.Terms {
		t := &p.Terms[i]
		b = AppendText(b, t.Usage.String())
		b = AppendText(b, t.Field.Append(scratch[:0]))
		b = AppendNumber(b, uint64(t.Quantity))
		b = AppendNumber(b, uint64(t.Decimals))
		b = AppendText(b, t.Price.Append(scratch[:0]))
	}
	return appendFlag(b, p.Unpriced)
}

func appendUsage(b []byte, usage []Quantity) []byte {
	b = AppendNumber(b, uint64(len(usage)))
	for i := range usage {
		b = AppendText(b, usage[i].Capability)
		b = AppendNumber(b, uint64(usage[i].Amount))
	}
	return b
}

func appendBilling(b []byte, billing *Billing) []byte {
	if billing.plain() {
		return b
	}
	b = AppendText(b, billing.Requested)
	b = appendConditions(b, &billing.Conditions)
	b = appendFlag(b, billing.Stated)
	b = AppendTexts(b, billing.Uncertain)
	b = AppendNumber(b, uint64(len(billing.Reported)))
	for _, n := range billing.Reported {
		b = AppendText(b, n.Name)
		b = AppendText(b, n.Value)
	}
	b = AppendNumber(b, uint64(len(billing.Parts)))
	for i := range billing.Parts {
		p := &billing.Parts[i]
		b = AppendText(b, p.Model)
		b = AppendText(b, p.Tier.String())
		b = appendConditions(b, &p.Conditions)
		b = appendUsage(b, p.Usage)
		b = appendPricing(b, p.Pricing)
	}
	return b
}

func appendConditions(b []byte, c *Conditions) []byte {
	for _, s := range [...]string{c.Speed, c.Region, c.Size, c.Quality, c.FactorText()} {
		b = AppendText(b, s)
	}
	return b
}

func appendSubjects(b []byte, s Subjects) []byte {
	if len(s) == 0 {
		return b
	}
	b = AppendNumber(b, math.MaxUint64)
	b = AppendNumber(b, uint64(bytes.Count(s, []byte("\n"))))
	for name, value := range s.All() {
		b = AppendText(b, name)
		b = AppendText(b, value)
	}
	return b
}

// AppendNumber appends a number to content that will be hashed, as 8 big-endian bytes.
func AppendNumber(b []byte, n uint64) []byte { return binary.BigEndian.AppendUint64(b, n) }

// AppendText appends a text to content that will be hashed: the text's length in 8 bytes, and then its bytes.
func AppendText[T ~string | ~[]byte](b []byte, s T) []byte {
	return append(AppendNumber(b, uint64(len(s))), s...)
}

// AppendTexts appends a list to content that will be hashed: the number of texts in 8 bytes, and then each text.
func AppendTexts(b []byte, list []string) []byte {
	b = AppendNumber(b, uint64(len(list)))
	for _, s := range list {
		b = AppendText(b, s)
	}
	return b
}

func appendFlag(b []byte, f bool) []byte {
	if f {
		return AppendNumber(b, 1)
	}
	return AppendNumber(b, 0)
}
